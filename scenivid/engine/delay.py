"""Delays finished frames until the colour memory has seen the frames after them.

This follows the stages instead of being one, so that waiting frames hold neither their sources nor memory
of the GPU. Each frame keeps the states of its segment, which are therefore saved only when it is written.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Protocol

from scenivid.engine.spool import Spool
from scenivid.imaging.letterbox import Bars
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.bars import Letterboxed, restore_bars
from scenivid.stages.colour_memory.stage import NAME
from scenivid.stages.frame import Part
from scenivid.stages.pipeline import Stopwatch
from scenivid.stages.shots import SegmentEdges

_Finished = tuple[Clip | StoredClip, int, SegmentEdges]
"""The fields of `FinishedFrames`."""


class Future(Protocol):
    """The queue of observations from which waiting frames are corrected; see `LookAhead`."""

    @property
    def ready(self) -> int: ...

    def add(self, first: int, observations: Sequence[Any]) -> None: ...

    def correct(self, clip: Clip | StoredClip) -> Clip | StoredClip: ...


@dataclass(frozen=True, eq=False)
class _Waiting:
    take: Callable[[], Clip | StoredClip]
    """Returns the uncorrected frames, with the bars of their source."""
    number: int
    segment: SegmentEdges
    bars: list[Bars]
    """Of each frame."""


@dataclass(frozen=True)
class Delay:
    """Completes the work of a `RememberColour` that looks ahead, or of `MeasureLight`."""

    new_future: Callable[[], Future]
    folder: Path | None
    """As in `Spool`."""

    def run(self, parts: Iterator[Part], watch: Stopwatch) -> Generator[_Finished, None, None]:
        """Yield the corrected frames. An error discards those that wait, as their future is incomplete."""
        future, queue = self.new_future(), deque[_Waiting]()
        with closing(Spool(self.folder)) as spool:
            for part in parts:
                with watch.stage(NAME):
                    future.add(part.number, part.observations)
                    queue.append(_hold(part, spool))
                while future.ready >= len(queue[0].bars):
                    yield _release(queue.popleft(), future, watch)
            while queue:
                yield _release(queue.popleft(), future, watch)


def _hold(part: Part, spool: Spool) -> _Waiting:
    assert part.result is not None
    bars = [one.bars if one else Bars() for one in part.letterboxed or [None] * len(part.result)]
    return _Waiting(spool.put(restore_bars(part.result, part.letterboxed)), part.number, part.segment, bars)


def _release(waiting: _Waiting, future: Future, watch: Stopwatch) -> _Finished:
    with watch.stage(NAME):
        clip = waiting.take()
        corrected = future.correct(clip)
        originals = [
            Letterboxed(clip.part(index, index + 1), bars) if bars else None
            for index, bars in enumerate(waiting.bars)
        ]
        return restore_bars(corrected, originals), waiting.number, waiting.segment
