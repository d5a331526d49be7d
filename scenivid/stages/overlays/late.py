"""Keeps captions in a run with inbetweens, in which the network sees only some of the frames."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from operator import call
from typing import Any

from scenivid.stages.analyse.content import ContentReader
from scenivid.stages.frame import Frame
from scenivid.stages.overlays.stage import KeepCaptions, find_own_faces
from scenivid.stages.overlays.tracking import anticipate_overlays, lacks_strokes
from scenivid.stages.pipeline import BufferingStage, Step


class KeepLateCaptions(BufferingStage):
    """Hold the frames that reuse their overlays, until the network has seen a later one.

    What it finds there is traced back to the frame in which it appeared. The stage saves no state, since the
    network sees the first and the last frame of a segment.
    """

    name = KeepCaptions.name
    provides = KeepCaptions.provides
    needs = KeepCaptions.needs
    uses = KeepCaptions.uses

    def __init__(self, keep: KeepCaptions, reader: ContentReader) -> None:
        self.workers = keep.workers
        self._keep = keep
        self._reader = reader
        self._previous: Frame | None = None
        self._held: list[Frame] = []

    def steps(self) -> list[Step]:
        return [Step(self._collect, ordered=True), Step(call)]

    def flush(self) -> list[Frame]:
        held, self._held = self._held, []
        return self._complete(held, self._previous, None)

    def restore(self, state: Any) -> None:
        self._previous = None
        self._held = []

    def _collect(self, frame: Frame) -> Callable[[], list[Any]]:
        if frame.reuses_overlays:
            self._held.append(frame)
            return list
        complete = partial(self._complete, self._held, self._previous, None if frame.cut else frame)
        self._previous, self._held = replace(frame, result=None), []
        return lambda: [*complete(), self._keep(frame)]

    def _complete(self, held: list[Frame], previous: Frame | None, following: Frame | None) -> list[Any]:
        """An inbetween has no people of its own, so it gets the faces of the nearest frames that do."""
        if not held:
            return []
        finished = []
        later = following.own_overlays if following else None
        for index, frame in reversed(list(enumerate(held))):
            overlays = frame.own_overlays
            if later is not None and lacks_strokes(overlays, later):
                overlays = anticipate_overlays(overlays, later, self._reader.read(frame.source).overlays)
            later = overlays
            if overlays is not None and not frame.casts:
                before = next((one for one in reversed(held[:index]) if one.casts), previous)
                after = next((one for one in held[index:] if one.casts), following)
                faces = (face for one in (before, after) if one for face in find_own_faces(one))
                overlays = replace(overlays, faces=tuple(faces))
            finished.append(self._keep(replace(frame, overlays=(overlays,))))
        return finished[::-1]
