"""A temporal consistency loss from still images: G(warp(x) + noise) should equal warp(G(x)), where visible.

No video is needed (as in Eilertsen et al. 2019, "Single-frame regularization for temporally stable CNNs").
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass

import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.errors import ConfigError
from scenivid.motion.sampler import ends_inside
from scenivid.motion.warp import warp
from scenivid.training.losses.adversarial import masked_mean
from scenivid.training.run.random_state import generator


@dataclass(frozen=True)
class MotionSettings:
    """Ranges of the synthetic motion, which imitates two nearby frames of a hand-held video."""

    shift: float = 0.03
    """Largest translation, as a fraction of the image's side."""
    turn: float = 2.0
    """Largest rotation, degrees."""
    scale: float = 0.03
    """Largest relative change of size."""
    bend: float = 0.01
    """Standard deviation of the smooth local displacement, as a fraction of the side."""
    noise: float = 0.02
    """Largest standard deviation of the sensor noise that is added, in [0, 1] units."""

    def __post_init__(self) -> None:
        if min(self.shift, self.turn, self.scale, self.bend, self.noise) < 0 or self.scale >= 1:
            raise ConfigError("motion: all values must be at least 0 and scale below 1")


@dataclass(frozen=True, eq=False)
class SyntheticMotion:
    """The random motion and noise of N images."""

    flow: Tensor
    """[N, 2, H, W], in pixels, from the warped image back to the original."""
    visible: Tensor
    """[N, 1, H, W]: 0 where the warped image has no source pixel, or is folded or torn."""
    noise: Tensor
    """Additive noise, [N, 3, H, W], for images in [0, 1]."""


def sample_motion(
    shape: Sequence[int],
    settings: MotionSettings,
    key: Sequence[int],
    first: int,
    device: torch.device | str = "cpu",
) -> SyntheticMotion:
    """Sample a motion for each image of [N, 3, H, W], on `device`; image i depends on `key` and first + i."""
    count, _, height, width = shape
    parts = [_sample_flow_and_noise(height, width, settings, (*key, first + i), device) for i in range(count)]
    flow = torch.stack([flow for flow, _ in parts])
    return SyntheticMotion(flow, visibility(flow), torch.stack([noise for _, noise in parts]))


def apply_motion(x: Tensor, motion: SyntheticMotion) -> Tensor:
    """Warp [N, 3, H, W] in [0, 1] and add the noise. Bicubic sampling blurs least."""
    moved = warp(x, motion.flow.to(x.device), "bicubic") + motion.noise.to(x.device)
    return moved.clamp(0, 1)


def temporal_loss(styled_moved: Tensor, styled: Tensor, motion: SyntheticMotion) -> Tensor:
    """Mean absolute difference of G(warp(x)) and warp(G(x)) over the visible pixels."""
    expected = warp(styled.float(), motion.flow.to(styled.device), "bicubic")
    return masked_mean((styled_moved.float() - expected).abs(), motion.visible.to(styled.device))


def visibility(flow: Tensor) -> Tensor:
    """1 where a motion points into the frame and keeps areas within a factor of two; [N, 1, H, W].

    The area a pixel covers in the still image is the determinant of the Jacobian of p + flow(p).
    """
    dx = F.pad(flow[..., :, 1:] - flow[..., :, :-1], (0, 1, 0, 0), mode="replicate")
    dy = F.pad(flow[..., 1:, :] - flow[..., :-1, :], (0, 0, 0, 1), mode="replicate")
    area = (1 + dx[:, :1]) * (1 + dy[:, 1:]) - dx[:, 1:] * dy[:, :1]
    is_inside: Tensor = ends_inside(flow)[:, None]
    return (is_inside & (area > 0.5) & (area < 2)).to(flow.dtype)


def _sample_flow_and_noise(
    height: int, width: int, settings: MotionSettings, key: Sequence[int], device: torch.device | str
) -> tuple[Tensor, Tensor]:
    side = min(height, width)
    rotation, scale, right, down, level = (torch.rand(5, generator=generator(*key)) * 2 - 1).tolist()
    random = generator(*key, 1, device=device)
    angle, size = math.radians(rotation * settings.turn), 1 + scale * settings.scale
    xs = torch.arange(width, dtype=torch.float32, device=device) - (width - 1) / 2
    ys = (torch.arange(height, dtype=torch.float32, device=device) - (height - 1) / 2)[:, None]
    u = (size * math.cos(angle) - 1) * xs - size * math.sin(angle) * ys + right * settings.shift * side
    v = size * math.sin(angle) * xs + (size * math.cos(angle) - 1) * ys + down * settings.shift * side
    coarse = torch.randn(1, 2, 5, 5, generator=random, device=device) * settings.bend * side
    bend = F.interpolate(coarse, size=(height, width), mode="bicubic", align_corners=True)[0]
    noise = torch.randn(3, height, width, generator=random, device=device) * abs(level) * settings.noise
    return torch.stack([u, v]) + bend, noise
