"""Copies between the host and a device. On CUDA, they go through pinned memory, so the host doesn't wait."""

from __future__ import annotations

from typing import TYPE_CHECKING

from scenivid.machine.lazy import torch

if TYPE_CHECKING:
    from torch import Tensor


def upload(tensor: Tensor, device: torch.device) -> Tensor:
    """Copy a tensor to the device."""
    if device.type == "cuda":
        return tensor.pin_memory().to(device, non_blocking=True)
    return tensor if device.type == "cpu" else tensor.to(device)


def download(tensor: Tensor) -> Tensor:
    """Copy a tensor to the host. On CUDA, the copy is complete only after the stream's next event."""
    if tensor.is_cuda:
        host = torch.empty(tensor.shape, dtype=tensor.dtype, pin_memory=True)
        return host.copy_(tensor, non_blocking=True)
    return tensor.cpu()


def record_event(device: torch.device) -> torch.cuda.Event:
    """Mark the end of the current stream's work. Waiting for it sleeps, whereas `Tensor.cpu` spins."""
    event = torch.cuda.Event(blocking=True)  # type: ignore[no-untyped-call]
    event.record(torch.cuda.current_stream(device))
    return event
