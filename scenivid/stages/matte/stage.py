"""The matte stage. It tracks on the host, for single frames and for CUDA batches alike."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from scenivid.imaging.geometry import lerp
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.reduced_rgb import read_rgb
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.handover import Handover
from scenivid.perception import people_parser
from scenivid.perception.faces.headroom import measure_headroom
from scenivid.perception.matte import Matte, matte_planes, parser_input_size
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.frame import Frame, Part, with_state
from scenivid.stages.matte.tracking import INTERVAL, PRECISE_INTERVAL, MatteTrack, advance, start, update
from scenivid.stages.pipeline import Stage

_FACES_WEIGHT = 0.3
"""The weight of an observation in `Matte.faces`."""


class EstimateMatte(Stage):
    """Give each frame its `Matte`. The people parser sees the whole frame, at cuts and every few frames."""

    name = "matte"
    provides = "matte"
    needs = ("analysis",)
    _state: MatteTrack | None = None

    def __init__(
        self,
        size: tuple[int, int],
        pixel_aspect: float = 1.0,
        precise: bool = False,
        allow_bf16: bool = False,
        holds: bool = False,
        meters_faces: bool = False,
        parser: people_parser.Parser | None = None,
        is_painted: bool = False,
        marks_faces: bool = False,
    ) -> None:
        """`size` is the frames' height and width, and `pixel_aspect` is as in `Scene`.

        With `precise`, the parser runs twice as often, so the matte lags less behind fast limbs.
        `allow_bf16` is as in `Segmenter`. `holds` keeps unsure decisions until the footage changes, and
        `meters_faces` measures `Matte.face_headroom`. `parser` replaces the one that runs on the CPU.
        `is_painted` says that the skin gets a paint, so that the parser also runs whenever a hand is fast.
        `marks_faces` adds `Matte.faces`.

        Raises:
            CheckpointError, DependencyError: the parser can't be loaded.
        """
        self._parser = parser or people_parser.people_parser(allow_bf16)
        self._holds = holds
        self._is_painted = is_painted
        self._marks_faces = marks_faces
        self._meters_faces = meters_faces
        self._interval = PRECISE_INTERVAL if precise else INTERVAL
        self._input_size = parser_input_size(size[0], size[1] * pixel_aspect)
        self._matte_size = self._input_size[0] // 2, self._input_size[1] // 2

    def __call__(self, part: Part) -> Part:
        if not isinstance(part, Frame):
            sources = (part.source.part(index, index + 1) for index in range(len(part.cuts)))
            mattes = tuple(map(self.step, sources, part.cuts, part.download_motion(), part.handovers))
        elif part.skipped and part.step_motion is None:
            mattes = (self._hold(ages=bool(part.choice and part.choice.camera)),)
        else:
            mattes = (self.step(part.source, part.cut, part.tracking_motion, part.handover),)
        return with_state(replace(part, mattes=mattes), self)

    def step(
        self,
        source: Clip | StoredClip,
        cut: bool,
        motion: PlaneMotion | None,
        handover: Handover | None = None,
    ) -> Matte:
        """Return the matte of the next frame. `motion` leads to the frame of the previous call."""
        image = read_rgb(source, self._matte_size)
        if cut or motion is None or self._state is None:
            # There is no history to average with, so the parser also sees the mirror image.
            observed, headroom, faces = self._observe(source, with_mirror_image=True)
            self._state = replace(start(image, observed, self._holds), face_headroom=headroom, faces=faces)
        elif not (handover and handover.flash):
            track = advance(self._state, image, motion)
            # A dissolve changes too little in each frame for the flow to fail.
            if handover and handover.content:
                track = replace(track, stale=np.maximum(track.stale, np.float32(handover.content)))
            if track.needs_observation(self._interval, self._is_painted):
                observed, headroom, faces = self._observe(source)
                if faces is not None and track.faces is not None:
                    faces = lerp(track.faces, faces, _FACES_WEIGHT)
                track = replace(track, face_headroom=headroom, faces=faces)
                self._state = update(track, observed, self._interval, self._is_painted)
            else:
                self._state = update(track, None, self._interval)
        return self._state.matte

    def _hold(self, ages: bool) -> Matte:
        """Repeat the matte of the last drawing. It ages with `--twos`, which holds fast motion too."""
        assert self._state is not None
        self._state = replace(self._state, age=self._state.age + (ages or self._state.is_early))
        return self._state.matte

    def _observe(
        self, source: Clip | StoredClip, with_mirror_image: bool = False
    ) -> tuple[Plane, float | None, Plane | None]:
        """Return the parser's `matte_planes`, and `face_headroom` and `faces` as in `Matte`."""
        rgb = cv.merge(list(read_rgb(source, self._input_size)))
        classes = self._parser(rgb)
        planes = matte_planes(classes)
        headroom = measure_headroom(rgb, classes[people_parser.FACE]) if self._meters_faces else None
        if with_mirror_image:
            planes = (planes + matte_planes(self._parser(cv.flip(rgb, 1)))[..., ::-1]) / 2
        return planes, headroom, classes[people_parser.FACE].copy() if self._marks_faces else None
