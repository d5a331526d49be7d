"""Asynchronous execution on CUDA: a stream for each stage, and copies through pinned memory."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import torch
from torch import Tensor

from scenivid.stages.batches import Batch


def on_own_stream(stage: Callable[[Batch], Batch], device: torch.device) -> Callable[[Batch], Batch]:
    """Run a stage on a new CUDA stream. The stream waits for the previous stage; the host does not."""
    stream = torch.cuda.Stream(device)  # type: ignore[no-untyped-call]

    def run(batch: Batch) -> Batch:
        with torch.cuda.stream(stream):
            if batch.ready is not None:
                stream.wait_event(batch.ready)
            for tensor in batch.tensors():
                if tensor.is_cuda:  # or the allocator could reuse its memory while this stream still reads it
                    tensor.record_stream(stream)
            result = stage(batch)
            event = torch.cuda.Event(blocking=True)  # type: ignore[no-untyped-call]
            event.record(stream)
        return replace(result, ready=event)

    return run


def upload(pixels: Tensor, device: torch.device) -> Tensor:
    """Copy a tensor to the device; on CUDA without blocking the host."""
    if device.type == "cuda":
        return pixels.pin_memory().to(device, non_blocking=True)
    return pixels if device.type == "cpu" else pixels.to(device)


def download(pixels: Tensor) -> Tensor:
    """Copy a tensor to the host. On CUDA, the copy is complete only after the stream's next event."""
    if pixels.is_cuda:
        host = torch.empty(pixels.shape, dtype=pixels.dtype, pin_memory=True)
        return host.copy_(pixels, non_blocking=True)
    return pixels.cpu()
