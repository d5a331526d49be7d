"""Turns the overlay network's second output into a steady matte of the print on cels.

The matte follows the flow, and fades in and out. It is empty near every face that the run draws, including
those that `copy_guard` finds within it, such as a portrait on a shirt. `anime.drawing.lettering` uses it.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial

import cv2
import numpy as np

from scenivid.imaging.filters import square_kernel
from scenivid.imaging.geometry import lerp
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.reduced_rgb import read_luma
from scenivid.imaging.resampling import resize
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.sampler import displace
from scenivid.perception.matte import Matte
from scenivid.perception.person import HeadPlace
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.analyse.content import TileSearch
from scenivid.stages.copy_guard import OverlaySearch, search_overlays
from scenivid.stages.frame import Frame, Part, with_state
from scenivid.stages.overlays.faces import map_heads
from scenivid.stages.overlays.stage import find_own_faces
from scenivid.stages.overlays.tracking import Overlays
from scenivid.stages.pipeline import Stage

_LIKELY = (0.85, 0.93)
_STILL_LIKELY = (0.45, 0.6)
"""The evidence over which print appears, and that over which it ends once it is shown. With less, patches
of patterned cloth would come and go."""
_SHOWN = (0.2, 0.6)
"""The opacity over which the second range replaces the first."""
_LEARNING_S = (0.1, 0.6)
"""The time constants with which the evidence rises and falls."""
_FADE_S = (0.12, 0.4)
"""The durations of a fade in and of a fade out."""
_NEAR = square_kernel(1)
_AROUND_CAPTIONS = square_kernel(2)
"""The margins around a line and around a caption, in pixels of the network's output."""
_CEL = 0.1
_FAINTEST = 0.02
"""The level from which a matte may show clothes or a thing, and that from which print is shown."""
_SEARCH_SCALE = 4
"""The factor by which the matte is enlarged for the search of faces."""


@dataclass(frozen=True, eq=False)
class PrintTrack:
    """What the next frame needs of this one. The planes are 0..1, at the size of `Lettering.printed`."""

    evidence: Plane
    """The network's probability, averaged along the flow."""
    opacity: Plane
    time_s: float
    observed_s: float
    """The timestamps of this frame, and of the last one that the network has seen."""
    search: OverlaySearch | None = None
    """None if the frame shows no print, or the run draws no faces."""


def track_print(
    before: PrintTrack | None, seen: Plane | None, motion: PlaneMotion | None, time_s: float
) -> PrintTrack | None:
    """Add a frame. `before` is None at the start of a shot, and `seen` if the network doesn't see it."""
    if before is None:
        return None if seen is None else PrintTrack(seen, ramp(seen, *_LIKELY), time_s, time_s)
    evidence, opacity = before.evidence, before.opacity
    if motion is not None:
        flow = motion.flow_at(evidence.shape)
        evidence, opacity = displace(evidence, flow), displace(opacity, flow)
    if seen is not None:
        rise, fall = (1 - math.exp(-abs(time_s - before.observed_s) / one) for one in _LEARNING_S)
        evidence = evidence + np.maximum(rise * (seen - evidence), fall * (seen - evidence))
    target = lerp(ramp(evidence, *_LIKELY), ramp(evidence, *_STILL_LIKELY), ramp(opacity, *_SHOWN))
    step_in, step_out = (abs(time_s - before.time_s) / one for one in _FADE_S)
    opacity = opacity + (target - opacity).clip(-step_out, step_in)
    return PrintTrack(evidence, opacity, time_s, before.observed_s if seen is None else time_s)


@dataclass(eq=False)
class FollowPrint(Stage):
    """Give the matte of each frame its `printed`. It runs on the host, for frames and CUDA batches alike."""

    face_finder: TileSearch | None = None
    """None if the run draws no faces."""
    keeps_captions: bool = False
    _state: PrintTrack | None = None
    name = "print"
    provides = "print"
    needs = ("matte", "overlays")
    uses = ("persons", "light", "objects")

    def __call__(self, part: Part) -> Part:
        if isinstance(part, Frame) and part.skipped and part.step_motion is None:
            return with_state(part, self)  # the next frame's flow leads to the last drawing
        motions = [part.tracking_motion] if isinstance(part, Frame) else part.download_motion()
        mattes = tuple(self._step(part, index, motion) for index, motion in enumerate(motions))
        return with_state(replace(part, mattes=mattes), self)

    def _step(self, part: Part, index: int, motion: PlaneMotion | None) -> Matte:
        matte, source = part.mattes[index], part.source.part(index, index + 1)
        before = None if part.cuts[index] else self._state
        seen = _remove_captions(matte.observed_print, part.overlays[index] if self.keeps_captions else None)
        track = self._state = track_print(before, seen, motion, float(source.pts[0]))
        if track is None:
            return matte
        size = track.opacity.shape
        is_cel = resize(matte.subjects - matte.skin - matte.hair, size) > _CEL
        shown = cv.dilate(track.opacity * is_cel, _NEAR)
        if shown.max() < _FAINTEST:
            return matte
        shown[shown < _FAINTEST] = 0
        search = self._search(source, shown, before.search if before else None, motion)
        faces: Sequence[HeadPlace] = (*find_own_faces(part, index), *(search.faces if search else ()))
        allowed = 1 - map_heads(faces, size)
        self._state = replace(track, opacity=np.minimum(track.opacity, allowed), search=search)
        return replace(matte, printed=np.minimum(shown, allowed))

    def _search(
        self,
        source: Clip | StoredClip,
        shown: Plane,
        before: OverlaySearch | None,
        motion: PlaneMotion | None,
    ) -> OverlaySearch | None:
        """Search the print and its surroundings for faces; None if the run draws none."""
        if self.face_finder is None:
            return None
        size = _SEARCH_SCALE * shown.shape[0], _SEARCH_SCALE * shown.shape[1]
        searched = cv.resize(cv.dilate((shown > 0).view(np.uint8), _NEAR), size[::-1])
        if before is not None and motion is not None:
            before = _carry_search(before, motion)
        found = search_overlays(before, searched, read_luma(source, size), partial(self.face_finder, source))
        return replace(found, misses=(0,) * len(found.faces))  # print would blink with a doubtful face


def _remove_captions(seen: Plane | None, overlays: Overlays | None) -> Plane | None:
    """They are copied anyway, and a cel that moves behind them would carry their evidence away."""
    if seen is None or overlays is None:
        return seen
    captions = cv.resize(overlays.certain, seen.shape[::-1], interpolation=cv2.INTER_AREA)
    return np.asarray(seen * (cv.dilate(captions, _AROUND_CAPTIONS) == 0))


def _carry_search(search: OverlaySearch, motion: PlaneMotion) -> OverlaySearch:
    """Move a search along the flow, so that a cel that merely moves isn't searched again."""
    size = search.luma.shape
    flow = motion.flow_at(size)
    sides = np.array(size[::-1])
    faces = tuple(
        replace(one, centre=one.centre - motion.sample(sides * one.centre[None], size)[0] / sides)
        for one in search.faces
    )
    searched = displace(search.searched, flow, cv2.INTER_NEAREST)
    return replace(search, searched=searched, luma=displace(search.luma, flow, cv2.INTER_CUBIC), faces=faces)
