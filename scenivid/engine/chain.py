"""Everything between reading and writing: the stages of a run, and with how many threads they work.

A chain's state at the end of a piece can be restored in another chain, which then continues as the first
would have. The results' `segment` say where pieces end, and carry that state.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

from scenivid.machine import cores
from scenivid.machine.cores import Threads
from scenivid.machine.lazy import torch
from scenivid.pixels import Clip, StoredClip
from scenivid.stages import pipeline
from scenivid.stages.bars import restore_bars
from scenivid.stages.frame import Frame
from scenivid.stages.pipeline import CURRENT_NAMES, QUEUE_DEPTH, Stage, Stopwatch
from scenivid.stages.shots import TRACKER_NAME, SegmentEdges, ShotTracker, frame_checksum

if TYPE_CHECKING:
    from scenivid.stages.batches import Batch


@dataclass(frozen=True, eq=False)
class FinishedFrames:
    """Consecutive frames that have passed all stages."""

    result: Clip | StoredClip
    """The frames as they are written, with their bars."""
    number: int
    """Number of the first frame, counted from 0."""
    segment: SegmentEdges


@dataclass(frozen=True, eq=False)
class Chain:
    """The stages of a run, in order."""

    stages: list[Stage]
    batch: int
    """Frames in a part: 1 for planes, where more cost memory and gain no speed."""
    threads: Threads
    device: torch.device | str
    serial: bool
    resolved: Mapping[str, Any] = field(default_factory=dict)
    """What 'auto' became, for the report."""
    depth: int = QUEUE_DEPTH
    """Parts that may wait between two stages."""
    kind: type[Frame] | type[Batch] = Frame
    """What the stages take."""
    shots: ShotTracker = field(default_factory=ShotTracker)
    stored: bool = False
    """Whether frames are passed as files store them, not as RGB."""
    scout: Stage | None = None
    """A stage that only finds shots and pieces, as the full chain would; None where `parts` finds them."""

    def parts(
        self, clips: Iterable[Clip | StoredClip], first: int = 0
    ) -> Generator[Frame | Batch, None, None]:
        """Clips as the stages take them.

        Args:
            clips: of `batch` frames each.
            first: number of the first frame, counted from 0.
        """
        try:
            if self.kind is not Frame:
                from scenivid.stages.batches import batches, rgb_of

                yield from batches(map(rgb_of, clips), first, self.batch, self.shots)
                return
            for number, clip in enumerate(clips, first):
                yield Frame(clip, number, SegmentEdges(frame_checksum(clip)))
        finally:
            if isinstance(clips, Generator):
                clips.close()

    @property
    def boundary_scan(self) -> Chain:
        """A chain that finds the same shots and pieces, and changes no frame."""
        return replace(self, stages=[] if self.scout is None else [self.scout])

    @contextmanager
    def running(self, parts: Iterable[Frame | Batch], watch: Stopwatch) -> Iterator[Iterator[FinishedFrames]]:
        """Send parts through the stages; see `pipeline.running`."""
        if self.kind is Frame:
            at_once = (
                cores.available_cores() + 1
            )  # with one for each core, a stage that waits would leave it idle
            with pipeline.running(
                parts, self.stages, watch, serial=self.serial, depth=self.depth, at_once=at_once
            ) as results:
                yield map(_complete, results)
            return
        from scenivid.stages import streams

        wrap = streams.on_streams(torch.device(self.device))
        with pipeline.running(
            parts, self.stages, watch, serial=self.serial, depth=self.depth, wrap=wrap
        ) as results:
            yield map(_complete, results if wrap is None else streams.arrived(results))

    def restore(self, states: Iterable[tuple[str, object]]) -> None:
        """Continue from the `states` that another chain reported at the end of a piece.

        They belong to a run with the same settings, style and sizes.
        """
        known: dict[str, Any] = {stage.name: stage for stage in self.stages}
        known[TRACKER_NAME] = self.shots
        for name, state in states:
            if (stage := known.get(CURRENT_NAMES.get(name, name))) is not None:
                stage.restore(state)


def _complete(part: Frame | Batch) -> FinishedFrames:
    result = part.source if part.result is None else part.result  # a scouting chain makes none
    return FinishedFrames(
        restore_bars(result, part.letterboxed) if part.letterboxed else result, part.number, part.segment
    )
