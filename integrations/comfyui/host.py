"""What all nodes share: batch conversion, and ComfyUI's progress bar and cancel button."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

import numpy as np
import torch
from torch import Tensor

CONSISTENCY = ("FLOAT", {"default": 0.7, "min": 0.0, "max": 1.0, "step": 0.05,
                         "tooltip": "Amount of deflickering: 0 is off, 1 is the most stable"})  # fmt: skip
DEVICE = (["auto", "cpu", "cuda"],)
"""Inputs that several nodes have."""


def arrays(images: Tensor) -> Iterator[np.ndarray[Any, Any]]:
    """Convert a batch to 8-bit frames, the depth that nearly all images in ComfyUI came from."""
    for image in images:
        yield image.detach().float().clamp(0, 1).mul(255).round().to(torch.uint8).cpu().numpy()


def batch_of(frames: Iterable[np.ndarray[Any, Any]], like: Tensor) -> Tensor:
    """Collect frames into a batch with the shape and device of `like`, reporting progress to ComfyUI."""
    host = Host(len(like))
    batch = torch.empty(like.shape, dtype=torch.float32)
    for image, pixels in zip(batch, frames, strict=True):
        image.copy_(torch.from_numpy(pixels).float() / 255)
        host.step()
    return batch.to(like.device)


class Host:
    """ComfyUI's progress bar and cancel button; outside ComfyUI, it does nothing."""

    def __init__(self, total: int) -> None:
        """Show a bar of `total` steps."""
        self._bar: Any = None
        self._check_cancelled: Any = lambda: None
        try:
            from comfy.model_management import throw_exception_if_processing_interrupted
            from comfy.utils import ProgressBar
        except ImportError:
            return
        self._bar, self._check_cancelled = ProgressBar(total), throw_exception_if_processing_interrupted

    def step(self) -> None:
        """Advance the bar by one step, and raise if the user has cancelled."""
        self._check_cancelled()
        if self._bar is not None:
            self._bar.update(1)

    def at(self, done: int, total: int | None) -> None:
        """Set the bar to `done` of `total`, and raise if the user has cancelled."""
        self._check_cancelled()
        if self._bar is not None:
            self._bar.update_absolute(done, total)
