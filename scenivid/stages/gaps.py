"""The buffering of stages that complete a frame from the key frames before and after it."""

from __future__ import annotations

import logging
from abc import abstractmethod
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from operator import call
from typing import Any

from scenivid.stages.frame import Frame, with_state
from scenivid.stages.pipeline import BufferingStage, Step

_log = logging.getLogger(__name__)


class GapStage(BufferingStage):
    """Buffer the frames of a gap until the next key frame arrives. Any worker may then render them."""

    def __init__(self, name: str, workers: int) -> None:
        self.name = name
        self.workers = workers
        self._skipped = 0
        self.restore(None)

    def steps(self) -> list[Step]:
        return [Step(self._collect, ordered=True), Step(call)]

    def flush(self) -> list[Frame]:
        _log.debug("skipped frames: %d", self._skipped)
        return self._take_gap(None)()

    def restore(self, state: Any) -> None:
        self._previous: Any = None
        self._buffer: list[Frame] = []

    def _collect(self, frame: Frame) -> Callable[[], list[Frame]]:
        self._skipped += frame.skipped
        if self._is_in_gap(frame):
            self._buffer.append(frame)
            return list
        neighbour = self._as_neighbour(frame)
        render = self._take_gap(None if frame.cut else neighbour)
        self._previous = neighbour
        # The flow between key frames is of no use to the following stages, which get every frame.
        key_frame = with_state(replace(frame, choice=None, motion=None), self)
        return lambda: [*render(), self._finish_key_frame(key_frame)]

    def _take_gap(self, following: Any) -> Callable[[], list[Frame]]:
        frames, self._buffer = self._buffer, []
        return partial(self._fill, frames, self._previous, following) if frames else list

    def _is_in_gap(self, frame: Frame) -> bool:
        """Whether a frame must wait. All others are key frames."""
        return frame.skipped

    def _finish_key_frame(self, frame: Frame) -> Frame:
        return frame

    def _as_neighbour(self, frame: Frame) -> Any:
        """What `_fill` needs of a key frame."""
        return frame

    @abstractmethod
    def _fill(self, frames: list[Frame], previous: Any, following: Any) -> list[Frame]:
        """Render the frames of a gap. `following` is None at the end of a shot."""
