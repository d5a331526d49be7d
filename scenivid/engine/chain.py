"""The stages of a run, ready to process everything between decoding and encoding.

The states that a chain reports at the end of a segment can be restored in another chain, which then continues
exactly as the first would have.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator, Mapping
from contextlib import closing, contextmanager
from dataclasses import dataclass, replace
from functools import partial
from itertools import starmap
from typing import Any

from scenivid.engine.delay import Delay
from scenivid.engine.memory_fallback import MemoryFallback
from scenivid.engine.observer import serial_parts
from scenivid.engine.preview.shot_log import ShotLog
from scenivid.machine.cores import Threads
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.backend import Backend
from scenivid.stages.bars import restore_bars
from scenivid.stages.frame import Part
from scenivid.stages.pipeline import QUEUE_DEPTH, Stage, Stopwatch, run_stages
from scenivid.stages.shots import TRACKER_NAME, SegmentEdges


@dataclass(frozen=True, eq=False)
class FinishedFrames:
    """Consecutive frames that have passed all stages."""

    result: Clip | StoredClip
    number: int
    """Number of the first frame, counted from 0."""
    segment: SegmentEdges


@dataclass(frozen=True, eq=False)
class Chain:
    """The stages of a run, in order, and how they are executed."""

    stages: list[Stage]
    backend: Backend[Any]
    scan_stages: list[Stage]
    """The stages of `boundary_scan`."""
    threads: Threads
    resolved: Mapping[str, Any]
    """The values that automatic settings have taken, for the report and the journal."""
    serial: bool = False
    """Whether all stages run in the caller's thread."""
    batch: int = 1
    """Frames in a part."""
    queue_depth: int = QUEUE_DEPTH
    stages_per_thread: int = 1
    fallback: MemoryFallback | None = None
    """For batches on a GPU."""
    delay: Delay | None = None
    """For a colour memory that looks ahead."""
    characters: tuple[str, ...] = ()
    """As in `Report`."""
    log: ShotLog | None = None
    """Stores what was decided in each frame."""

    @property
    def stored(self) -> bool:
        """Whether the chain takes and returns YUV frames (`StoredClip`) instead of RGB."""
        return self.backend.format.layout is not None

    @property
    def stages_by_name(self) -> dict[str, Stage]:
        """Of stages that share a name, this has the first, which holds their state."""
        return {stage.name: stage for stage in reversed(self.stages)}

    @property
    def draws_faces(self) -> bool:
        return "persons" in self.stages_by_name

    @property
    def boundary_scan(self) -> Chain:
        """A chain that finds the same shots and segments, but stylizes nothing."""
        return replace(self, stages=self.scan_stages, delay=None, log=None)

    def parts(self, clips: Iterable[Clip | StoredClip], first: int = 0) -> Generator[Part, None, None]:
        """Turn clips of `batch` frames into input for the stages, numbering the frames from `first`."""
        try:
            yield from self.backend.split(clips, first)
        finally:
            if isinstance(clips, Generator):
                clips.close()

    @contextmanager
    def running(self, parts: Iterable[Any], watch: Stopwatch) -> Iterator[Iterator[FinishedFrames]]:
        """Send parts through the stages; see `pipeline.run_stages`."""
        start = partial(
            run_stages,
            stages=self.stages,
            watch=watch,
            queue_depth=self.queue_depth,
            max_active=self.backend.max_active,
            serial_parts=serial_parts.get(),
            stages_per_thread=self.stages_per_thread,
        )
        with (
            closing(self.fallback.run(parts, self.stages, start))
            if self.fallback
            else start(parts, serial=self.serial, wrap=self.backend.wrap)
        ) as results:
            if self.log is not None:
                results = self.log.record_all(results)
            if self.delay is None:
                yield map(self._collect, results)
            else:
                with closing(self.delay.run(results, watch)) as corrected:
                    yield starmap(FinishedFrames, corrected)

    def restore(self, states: Iterable[tuple[str, object]]) -> None:
        """Continue from the states that a chain with the same plan reported at the end of a segment."""
        by_name: dict[str, Any] = {**self.stages_by_name, TRACKER_NAME: self.backend.shots}
        for name, state in states:
            if (stage := by_name.get(name)) is not None:
                stage.restore(state)

    def _collect(self, part: Part) -> FinishedFrames:
        self.backend.wait(part)
        result = part.source if part.result is None else part.result  # a boundary scan computes none
        return FinishedFrames(restore_bars(result, part.letterboxed), part.number, part.segment)
