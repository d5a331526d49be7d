"""The architecture of AnimeGANv2's generator, untrained, for timing it in ONNX Runtime."""

from __future__ import annotations

import tempfile
import time
from pathlib import Path

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor, nn

from scenivid.styles.onnx.export import UnitRange, trace
from scenivid.styles.onnx.session import open_session


def _conv(
    in_channels: int, out_channels: int, kernel: int = 3, stride: int = 1, groups: int = 1
) -> nn.Sequential:
    padding = nn.ReflectionPad2d(kernel // 2)
    layer = nn.Conv2d(in_channels, out_channels, kernel, stride, groups=groups, bias=False)
    return nn.Sequential(padding, layer, nn.GroupNorm(1, out_channels), nn.LeakyReLU(0.2))


class _InvertedResidual(nn.Module):
    """Inverted residual block of twice the width."""

    def __init__(self, in_channels: int, out_channels: int) -> None:
        super().__init__()
        hidden = 2 * in_channels
        self.layers = nn.Sequential(
            _conv(in_channels, hidden, 1),
            _conv(hidden, hidden, 3, groups=hidden),
            nn.Conv2d(hidden, out_channels, 1, bias=False),
            nn.GroupNorm(1, out_channels),
        )
        self.residual = in_channels == out_channels

    def forward(self, x: Tensor) -> Tensor:
        y: Tensor = self.layers(x)
        return x + y if self.residual else y


class Generator(nn.Module):
    """[N, 3, H, W] to the same; H and W multiples of 4."""

    def __init__(self) -> None:
        super().__init__()
        self.down = nn.Sequential(
            _conv(3, 32, 7), _conv(32, 64, 3, 2), _conv(64, 64), _conv(64, 128, 3, 2), _conv(128, 128)
        )
        blocks = [_InvertedResidual(128, 256), *(_InvertedResidual(256, 256) for _ in range(3))]
        self.middle = nn.Sequential(_conv(128, 128), *blocks, _conv(256, 128))
        self.at_half = nn.Sequential(_conv(128, 128), _conv(128, 128))
        self.at_full = nn.Sequential(_conv(128, 64), _conv(64, 64), _conv(64, 32, 7))
        self.last = nn.Sequential(nn.Conv2d(32, 3, 1, bias=False), nn.Tanh())

    def forward(self, x: Tensor) -> Tensor:
        y = self.at_half(F.interpolate(self.middle(self.down(x)), scale_factor=2.0, mode="bilinear"))
        result: Tensor = self.last(self.at_full(F.interpolate(y, scale_factor=2.0, mode="bilinear")))
        return result


def animegan_fps(width: int, height: int) -> float:
    """Frames per second of inference alone, timed on one frame after a warm-up; sides are multiples of 4."""
    with tempfile.TemporaryDirectory(prefix="scenivid-") as scratch:
        path = Path(scratch) / "animegan.onnx"
        trace(UnitRange(Generator().eval()), 4, path)
        session = open_session(path, torch.device("cpu"))
        feed = {"image": np.random.default_rng(0).random((1, 3, height, width), np.float32)}
        session.run(None, feed)
        began = time.perf_counter()
        session.run(None, feed)
        return 1 / (time.perf_counter() - began)
