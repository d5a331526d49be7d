"""The stages of the overlays. They run on the host for single frames and for CUDA batches."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

import numpy as np

from scenivid.imaging.planes import Plane
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception.matte import Matte
from scenivid.perception.person import HeadPlace
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.analyse.content import Content, ContentReader
from scenivid.stages.backend import Backend
from scenivid.stages.copy_guard import OverlaySearch
from scenivid.stages.formats import concatenate_clips
from scenivid.stages.frame import Frame, Part, with_state
from scenivid.stages.overlays.cards import add_card, is_plain
from scenivid.stages.overlays.copying import Grade, copy_overlays
from scenivid.stages.overlays.faces import find_faces
from scenivid.stages.overlays.repainted import OldColours
from scenivid.stages.overlays.tracking import Overlays, OverlayTrack, carry_overlays, track_overlays
from scenivid.stages.pipeline import Stage, Step


class _Found(NamedTuple):
    overlays: Overlays | None = None
    marked: Plane | None = None
    printed: Plane | None = None
    """`Matte.overlays` and `Matte.observed_print`."""


@dataclass(eq=False)
class FindOverlays(Stage):
    """Give each frame its `Overlays`, and mark them in its matte.

    A skipped frame reuses the last result, and so may a drawing.
    """

    reader: ContentReader
    workers: int = 1
    _state: OverlayTrack | None = None
    name = "overlays"
    provides = "overlays"
    needs = ("analysis",)
    uses = ("matte",)

    def steps(self) -> list[Step]:
        return [Step(self._detect), Step(self._track, ordered=True)]

    def _detect(self, part: Part) -> tuple[Part, list[Content]]:
        if not isinstance(part, Frame):  # the network runs when a frame is tracked, which saves memory
            return part, [self.reader.read(part.source.part(i, i + 1)) for i in range(len(part.cuts))]
        content = part.content or self.reader.read(part.source)
        if not _is_carried(part):
            _ = content.overlays
        return replace(part, content=None), [content]

    def _track(self, detected: tuple[Part, list[Content]]) -> Part:
        part, contents = detected
        if isinstance(part, Frame) and _is_carried(part):
            return _with_overlays(replace(part, reuses_overlays=True), [self._carry(part, contents[0])])
        motions = [part.tracking_motion] if isinstance(part, Frame) else part.download_motion()
        found = [self._step(part, index, contents.pop(0), one) for index, one in enumerate(motions)]
        return with_state(_with_overlays(part, found), self)

    def _carry(self, frame: Frame, content: Content) -> _Found:
        before = self._state
        assert before is not None and frame.choice and frame.choice.match
        if frame.skipped and not (before.overlays or before.card):
            return _Found()
        track = carry_overlays(before, content.luma, frame.choice.match.flow)
        if frame.skipped:  # the next frame's flow leads to the last drawing
            searched, _ = _search(track.overlays, before, content)
            overlays, card = _add_card(searched, before.card, content, *frame.mattes)
            self._state = replace(before, card=card)
            return _Found(overlays)
        return self._finish(frame, 0, track, before, content)

    def _step(self, part: Part, index: int, content: Content, motion: PlaneMotion | None) -> _Found:
        before = None if part.cuts[index] else self._state
        flow = None if motion is None else np.moveaxis(motion.flow, 2, 0)
        track = track_overlays(before, content.luma, content.overlays, flow)
        return self._finish(part, index, track, before, content)._replace(printed=content.lettering.printed)

    def _finish(
        self, part: Part, index: int, track: OverlayTrack, before: OverlayTrack | None, content: Content
    ) -> _Found:
        """Search a frame's overlays for faces, add a card to them, and keep `track` as the state."""
        matte = part.mattes[index] if part.mattes else None
        searched, search = _search(track.overlays, before, content)
        overlays, card = _add_card(searched, None if before is None else before.card, content, matte)
        self._state = replace(track, card=card, search=search)
        return _Found(overlays, track.mark(matte.size) if matte else None)


@dataclass(eq=False)
class KeepCaptions(Stage):
    """Put the overlays in front of the result, at the output size."""

    backend: Backend[Any]
    grade: Grade | None = None
    workers: int = 1
    find_old_colours: Callable[[Clip | StoredClip, tuple[int, int]], OldColours | None] | None = None
    """Maps the colours of a frame that `--object` has painted over, at a height and width."""
    name = "captions"
    provides = "captions"
    needs = ("result", "overlays")
    uses = ("persons", "corrected", "composited", "gaps")

    def __call__(self, part: Part) -> Part:
        if part.result is None or not any(part.overlays):
            return part
        self.backend.wait(part)
        frames: list[Any] = [part.result.part(index, index + 1) for index in range(len(part.overlays))]
        for index, overlays in enumerate(part.overlays):
            if overlays and overlays.opacity.any():
                source = part.source.part(index, index + 1)
                faces = overlays.faces + find_own_faces(part, index)
                painted = self.find_old_colours(source, overlays.size) if self.find_old_colours else None
                frames[index] = copy_overlays(source, frames[index], overlays, faces, self.grade, painted)
        return replace(part, result=join_frames(part.result, frames))


def join_frames(result: Clip | StoredClip, frames: list[Any]) -> Clip | StoredClip:
    """Replace each frame of a part's result."""
    if isinstance(result, Clip):
        return concatenate_clips(frames)
    luma = np.concatenate([one.luma for one in frames])
    chroma = np.concatenate([one.chroma for one in frames])
    return replace(result, luma=luma, chroma=chroma)


def find_own_faces(part: Part, index: int = 0) -> tuple[HeadPlace, ...]:
    """The faces that are drawn in a frame of a part."""
    cast = part.casts[index] if part.casts else None
    matte = part.mattes[index] if part.mattes else None
    overlays = part.overlays[index] if part.overlays else None
    return find_faces(cast, matte, overlays.searched_faces if overlays else ())


def _search(
    overlays: Overlays | None, before: OverlayTrack | None, content: Content
) -> tuple[Overlays | None, OverlaySearch | None]:
    """The overlays with the faces in them, and the state of that search."""
    if overlays is None:
        return None, None
    if (search := content.search_faces(overlays.opacity, before.search if before else None)) is None:
        return overlays, None
    return replace(overlays, searched_faces=search.faces, has_new_face=search.has_new_face), search


def _add_card(
    overlays: Overlays | None, earlier: float | None, content: Content, matte: Matte | None = None
) -> tuple[Overlays | None, float]:
    """`add_card`, which saves reading the colours of most frames."""
    return (
        add_card(overlays, earlier, content.read_rgb(), matte) if is_plain(content.luma) else (overlays, 0.0)
    )


def _with_overlays(part: Part, found: list[_Found]) -> Part:
    mattes = tuple(
        replace(matte, overlays=one.marked, observed_print=one.printed)
        for matte, one in zip(part.mattes, found, strict=False)
    )
    return replace(part, overlays=tuple(one.overlays for one in found), mattes=mattes)


def _is_carried(frame: Frame) -> bool:
    if frame.choice is None or frame.step_motion is not None:
        return False
    return frame.skipped or frame.choice.reuses_overlays
