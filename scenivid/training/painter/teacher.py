"""A style in place of the painter: a small network learns from a large one's results."""

from __future__ import annotations

import hashlib
from pathlib import Path

import torch
from torch import Tensor

from scenivid.machine.devices import resolve_device
from scenivid.styles.paths import find_local
from scenivid.styles.zoo import load_style
from scenivid.training.painter.painter import PaintedLayers


class StyleTeacher:
    """Any style, by name or file.

    Raises:
        ScenividError: as `load_style`.
    """

    def __init__(self, path: Path) -> None:
        self.device = resolve_device("auto")
        self.style = load_style(str(path), self.device, "fp32", smoothing=0.0)
        self.key = hashlib.sha256((find_local(str(path)) or path).read_bytes()).hexdigest()
        """Tells apart what different weights have painted."""

    @torch.no_grad()
    def paint(self, rgb: Tensor) -> PaintedLayers:
        """As `painter.paint`; no lines where the style has none. rgb: [N, 3, H, W] float in [0, 1]."""
        shown = self.style.translate(rgb.to(self.device), [True] * len(rgb), None, None)[0].float().cpu()
        shown = shown.clamp(0, 1)
        line = shown[:, 3:] if shown.shape[1] == 4 else torch.zeros_like(shown[:, :1])
        return PaintedLayers(shown[:, :3], line)
