"""Keeps captions in a run with inbetweens, in which the network sees only some of the frames."""

from __future__ import annotations

from dataclasses import replace
from typing import Any, cast

from scenivid.stages.analyse.content import ContentReader
from scenivid.stages.frame import Frame
from scenivid.stages.gaps import GapStage
from scenivid.stages.overlays.faces import exclude_persons
from scenivid.stages.overlays.stage import KeepCaptions, find_own_faces
from scenivid.stages.overlays.tracking import Overlays, anticipate_overlays, lacks_strokes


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
                overlays = self._anticipate(frame, later)
            later = overlays
            if overlays is not None and not frame.casts:
                before = next((one for one in reversed(frames[:index]) if one.casts), previous)
                after = next((one for one in frames[index:] if one.casts), following)
                overlays = _adopt_faces(overlays, [one for one in (before, after) if one])
            finished.append(self._keep(replace(frame, overlays=(overlays,))))
        return finished[::-1]

    def _anticipate(self, frame: Frame, later: Overlays) -> Overlays | None:
        """Add what a frame already shows of later overlays, and search that for faces."""
        content = self._reader.read(frame.source)
        overlays = anticipate_overlays(frame.own_overlays, later, content.overlays)
        if overlays is None or (search := content.search_faces(overlays.opacity)) is None:
            return overlays
        return replace(overlays, searched_faces=overlays.searched_faces + search.faces)


def _adopt_faces(overlays: Overlays, drawings: list[Frame]) -> Overlays:
    """Add the faces of these drawings. They also know which of the faces in the overlays the user keeps."""
    searched = overlays.searched_faces
    for cast_of_drawing in (one for drawing in drawings for one in drawing.casts):
        searched = exclude_persons(searched, cast_of_drawing)
    faces = tuple(face for drawing in drawings for face in find_own_faces(drawing))
    return replace(overlays, faces=faces, searched_faces=searched)
