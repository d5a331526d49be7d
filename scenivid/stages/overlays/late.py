"""Keeps captions in a run with inbetweens, in which the network sees only some of the frames."""

from __future__ import annotations

from dataclasses import replace
from typing import Any, cast

from scenivid.stages.analyse.content import ContentReader
from scenivid.stages.frame import Frame
from scenivid.stages.gaps import GapStage
from scenivid.stages.overlays.stage import KeepCaptions, find_own_faces
from scenivid.stages.overlays.tracking import anticipate_overlays, lacks_strokes


class KeepLateCaptions(GapStage):
    """Hold the frames that reuse their overlays, until the network has seen a later one.

    What it finds there is traced back to the frame in which it appeared. The stage saves no state, since the
    network sees the first and the last frame of a segment.
    """

    provides = KeepCaptions.provides
    needs = KeepCaptions.needs
    uses = KeepCaptions.uses

    def __init__(self, keep: KeepCaptions, reader: ContentReader) -> None:
        super().__init__(keep.name, keep.workers)
        self._keep = keep
        self._reader = reader

    def _is_in_gap(self, frame: Frame) -> bool:
        return frame.reuses_overlays

    def _finish_key_frame(self, frame: Frame) -> Frame:
        return cast(Frame, self._keep(frame))

    def _as_neighbour(self, frame: Frame) -> Frame:
        return replace(frame, result=None)

    def _fill(self, frames: list[Frame], previous: Frame | None, following: Frame | None) -> list[Any]:
        """An inbetween has no people of its own, so it gets the faces of the nearest frames that do."""
        finished = []
        later = following.own_overlays if following else None
        for index, frame in reversed(list(enumerate(frames))):
            overlays = frame.own_overlays
            if later is not None and lacks_strokes(overlays, later):
                overlays = anticipate_overlays(overlays, later, self._reader.read(frame.source).overlays)
            later = overlays
            if overlays is not None and not frame.casts:
                before = next((one for one in reversed(frames[:index]) if one.casts), previous)
                after = next((one for one in frames[index:] if one.casts), following)
                faces = (face for one in (before, after) if one for face in find_own_faces(one))
                overlays = replace(overlays, faces=tuple(faces))
            finished.append(self._keep(replace(frame, overlays=(overlays,))))
        return finished[::-1]
