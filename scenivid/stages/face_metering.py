"""The stage that limits the exposure by the main face, in a run that doesn't follow people."""

from __future__ import annotations

from dataclasses import replace

from scenivid.imaging.planes import cv
from scenivid.imaging.reduced_rgb import read_rgb
from scenivid.perception.faces.headroom import measure_headroom
from scenivid.stages.frame import Part, with_state
from scenivid.stages.pipeline import Stage


class MeterFaces(Stage):
    """Measure `Matte.face_headroom` in the frames that the parser has seen, and hold it in the others."""

    name = "face metering"
    provides = "headroom"
    needs = ("matte",)
    uses = ("overlays",)
    _state: float | None = None

    def __call__(self, part: Part) -> Part:
        mattes = []
        for index, matte in enumerate(part.mattes):
            if matte.observed_faces is not None:
                height, width = matte.size
                rgb = read_rgb(part.source.part(index, index + 1), (2 * height, 2 * width))
                self._state = measure_headroom(cv.merge(list(rgb)), matte.observed_faces, matte.overlays)
            mattes.append(replace(matte, face_headroom=self._state))
        return with_state(replace(part, mattes=tuple(mattes)), self)
