"""Continues a run with less memory after the GPU has run out of it.

The other batches in the queues hold most of that memory, so retrying the failed stage alone could fail again.
Instead, all stages stop and return to their state after the last finished batch. The unfinished frames, whose
sources are still on the host, then pass them again.
"""

from __future__ import annotations

import gc
from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, closing
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING

from scenivid.errors import is_out_of_memory
from scenivid.machine.lazy import torch
from scenivid.stages.batches import Batch
from scenivid.stages.pipeline import Stage

if TYPE_CHECKING:
    from scenivid.stages.tensor_backend import TensorBackend


@dataclass(eq=False)
class MemoryFallback:
    """After each failure, it halves the batch, then stops overlapping the stages, and then uses tiles."""

    backend: TensorBackend
    serial: bool
    """Whether one batch at a time passes all stages."""
    tiles: list[int]
    """The sides of the tiles that remain to be tried, from the largest."""
    notes: list[str]
    _note: str | None = None

    def run(
        self,
        batches: Iterable[Batch],
        stages: Sequence[Stage],
        start: Callable[..., AbstractContextManager[Iterator[Batch]]],
    ) -> Generator[Batch, None, None]:
        """Yield the finished batches. `start` is `run_stages`, lacking the parts, `serial` and `wrap`."""
        # The last stage is never ahead of the results. It has no state, or changes it only on the host.
        rewound = stages[:-1]
        steps = {
            stage: self.backend.wrap(partial(_run_and_save, stage) if stage in rewound else stage)
            for stage in stages
        }
        states = tuple(stage.state() for stage in rewound)
        with closing(_Replay(iter(batches))) as replay:
            while True:
                try:
                    inputs = replay.unfinished(self.backend.batch_size)
                    with start(inputs, serial=self.serial, wrap=steps.__getitem__) as results:
                        for batch in results:
                            replay.finish_oldest()
                            states = batch.stage_states
                            yield batch
                    return
                except RuntimeError as error:
                    if not (is_out_of_memory(error) and self._use_less_memory()):
                        raise
                for stage, state in zip(rewound, states, strict=True):
                    stage.restore(state)
                gc.collect()  # the error's traceback refers to the failed stage's tensors
                torch.cuda.empty_cache()  # cuDNN and cuBLAS can't use what PyTorch has cached

    def _use_less_memory(self) -> bool:
        """Take the next step, and say so in the notes. Returns False if none is left."""
        if self.backend.batch_size > 1:
            self.backend.batch_size //= 2
        elif not self.serial:
            self.serial = True
        elif self.tiles:
            self.backend.tile = self.tiles.pop(0)
        else:
            return False
        options = f"--batch {self.backend.batch_size}"
        options += f" --tile {self.backend.tile}" if self.backend.tile else ""
        options += ", one stage at a time" if self.serial else ""
        if self._note is not None:
            self.notes.remove(self._note)
        self._note = f"the GPU ran out of memory, so the run continued with {options}; no frame was lost"
        self.notes.append(self._note)
        return True


class _Replay:
    """Reads batches, and keeps each until it is finished."""

    def __init__(self, source: Iterator[Batch]) -> None:
        self._source = source
        self._started: deque[Batch] = deque()
        self._waiting: deque[Batch] = deque()
        self._read_error: Exception | None = None

    def unfinished(self, size: int) -> Generator[Batch, None, None]:
        """Yield the frames after the last finished batch, in batches of at most `size`."""
        self._waiting.extendleft(reversed(self._started))
        self._started.clear()
        while batch := (self._waiting.popleft() if self._waiting else self._read()):
            first, *rest = batch.split(size)
            self._waiting.extendleft(reversed(rest))
            self._started.append(first)
            yield first

    def finish_oldest(self) -> None:
        self._started.popleft()

    def close(self) -> None:
        if isinstance(self._source, Generator):
            self._source.close()

    def _read(self) -> Batch | None:
        """An error is repeated, since stopping the stages discards it and the source then seems complete."""
        if self._read_error is None:
            try:
                return next(self._source, None)
            except Exception as error:
                self._read_error = error
        raise self._read_error


def _run_and_save(stage: Stage, batch: Batch) -> Batch:
    result: Batch = stage(batch)
    return replace(result, stage_states=(*result.stage_states, stage.state()))
