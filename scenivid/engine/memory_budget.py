"""Estimates the GPU memory of a run, and chooses its batch size.

The estimate is an upper bound on the live tensors: every stage is at its peak, and every queue is full.
tests/stages/test_gpu_memory.py checks it against the real stages. It leaves out cuDNN's workspaces and
fragmentation, for which part of the free memory is kept.
"""

from __future__ import annotations

from dataclasses import dataclass
from math import prod

from scenivid.stages.formats import FULL_SIZE_PIXELS, FrameFormat
from scenivid.styles.tiling import MEMORY_FRACTION

_MAX_BATCH = 32
"""Limit of `--batch auto` in frames. A larger batch costs memory and gains no speed."""
_MAX_BATCH_PIXELS = 2**24
"""The same in pixels at the inference size."""
_NETWORKS = 128 * 2**20
"""Bytes of all weights, and of the people parser's features, which it computes for one frame at a time."""
_RAFT = 120 * 2**20
"""Bytes for each frame, with the large model on a square video."""
_FULL_SIZE_WORK = 155
"""Bytes for each output pixel that downscaling and finishing process at once."""
_EFFECTS = 200
"""Bytes for each output pixel of a frame whose sky and glow are being drawn."""


@dataclass(frozen=True)
class _PixelCosts:
    """Bytes per pixel over all stages and queues, without the model."""

    output: int
    """For each frame of a batch, at the output size."""
    inference: int
    """The same at the inference size."""
    history: int
    """At the inference size, for the steps that take one frame at a time, and for their states."""


_PLAIN = _PixelCosts(output=30, inference=150, history=220)
_DRAWING = _PixelCosts(output=72, inference=610, history=460)


@dataclass(frozen=True)
class MemoryEstimate:
    """The GPU memory of a run, in bytes."""

    fixed: int
    per_frame: int
    """For each frame of a batch."""

    def for_batch(self, frames: int) -> int:
        return self.fixed + frames * self.per_frame


def estimate_memory(format: FrameFormat, is_drawing: bool, model_bytes: float) -> MemoryEstimate:
    """Estimate a run whose model needs `model_bytes` for each frame."""
    costs = _DRAWING if is_drawing else _PLAIN
    output, inference = prod(format.size), prod(format.inference_size)
    return MemoryEstimate(
        fixed=_NETWORKS + _FULL_SIZE_WORK * max(output, FULL_SIZE_PIXELS) + costs.history * inference,
        per_frame=_RAFT + costs.output * output + costs.inference * inference + round(model_bytes),
    )


def limit_compositors(format: FrameFormat, free: int) -> int:
    """The frames whose effects may be drawn at once, in half of the memory that the batches leave."""
    return max(1, int((1 - MEMORY_FRACTION) / 2 * free) // (_EFFECTS * prod(format.size)))


def choose_batch(format: FrameFormat, estimate: MemoryEstimate, free: int | None) -> tuple[int, str]:
    """Resolve `--batch auto` for so many free bytes, or for any if that is None, and give the reason."""
    useful = max(1, min(_MAX_BATCH, _MAX_BATCH_PIXELS // prod(format.inference_size)))
    if free is None or estimate.for_batch(useful) <= MEMORY_FRACTION * free:
        return useful, f"{useful}, beyond which a batch costs memory and gains no speed"
    batch = max(1, int(MEMORY_FRACTION * free - estimate.fixed) // estimate.per_frame)
    return batch, f"{batch}, for {free / 2**30:.1f} GB of free memory"
