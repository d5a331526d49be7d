"""What all nodes share: batch conversion, and ComfyUI's progress bar and cancel button."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

import numpy as np
import torch
from torch import Tensor

from scenivid.options import OPTIONS, SettingsFields

STYLE_DEFAULT = "style default"
UNSET = -1.0
"""The value of a slider that selects the style's default."""


def widget(name: str) -> tuple[Any, dict[str, Any]]:
    """ComfyUI's declaration of an input for one of scenivid's options that is a number or a choice."""
    option, default = OPTIONS[name], getattr(SettingsFields, name)
    tooltip = option.help.removesuffix(" [default: from the style]")
    if not option.is_numeric:
        return [STYLE_DEFAULT, *option.choices], {"tooltip": tooltip}
    limits = {"default": default, "min": option.minimum, "max": option.maximum}
    if default is None:
        limits |= {"default": UNSET, "min": UNSET}
        tooltip += " Below 0, the style's own."
    if option.kind == "integer":
        return "INT", limits | {"tooltip": tooltip}
    return "FLOAT", limits | {"step": 0.05, "tooltip": tooltip}


CONSISTENCY = widget("consistency")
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
