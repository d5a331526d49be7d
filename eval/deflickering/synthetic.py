"""Synthetic clips with exact optical flow: a camera moves over a photograph, optionally behind a disc.

Each frame samples the photograph through a similarity transform. The flow between any two frames follows from
their transforms, so the warping error contains no error of a flow estimator.
"""

from __future__ import annotations

import math
from dataclasses import dataclass

import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.errors import ConfigError


@dataclass(frozen=True)
class Trajectory:
    """Motion at constant speed, with optional camera shake."""

    pan: tuple[float, float] = (0.0, 0.0)
    """Pixels per frame, to the right and down. A camera that pans right moves its image to the left."""
    start: tuple[float, float] = (0.0, 0.0)
    """The initial position, in pixels from the centre."""
    zoom: float = 1.0
    """Magnification per frame."""
    rotation: float = 0.0
    """Rotation in degrees per frame."""
    shake_px: float = 0.0
    """Amplitude of the shake, in pixels."""

    def at(self, t: int) -> Tensor:
        """Return the similarity transform of frame `t` about its centre, float64 [2, 3]: p ↦ M·(p, 1)."""
        scale, angle = self.zoom**-t, math.radians(self.rotation * t)
        c, s = scale * math.cos(angle), scale * math.sin(angle)
        # Two slow incommensurate waves in each direction: smooth like a hand, and never the same twice.
        shake = [
            self.shake_px * (math.sin(0.9 * t + a) + 0.6 * math.sin(2.3 * t + 2 * a)) for a in (0.3, 1.9)
        ]
        x, y = (self.start[i] + self.pan[i] * t + shake[i] for i in (0, 1))
        return torch.tensor([[c, -s, x], [s, c, y]], dtype=torch.float64)


@dataclass(frozen=True, eq=False)
class SyntheticClip:
    """A rendered clip of `frames` frames; frame and flow are functions of the frame number."""

    photo: Tensor
    """The photograph, [1, 3, H, W] in [0, 1]; reflected where the camera leaves it."""
    size: tuple[int, int]
    """(H, W) of the frames."""
    frames: int
    camera: Trajectory
    disc: Trajectory | None = None
    """Motion of a disc in front, within the frame: pan (2, 0) moves it to the right."""
    radius: float = 0.2
    """Radius of the disc, as a fraction of the frame's height."""
    noise: float = 0.0
    """Standard deviation of the sensor's noise, fixed for each frame number; 0.004 is a good camera."""

    def __post_init__(self) -> None:
        if self.frames < 2 or min(self.size) < 16:
            raise ConfigError(f"a scene needs 2 frames of 16×16 pixels, got {self.frames} of {self.size}")

    def frame(self, t: int) -> Tensor:
        """Render frame `t`, [1, 3, H, W] in [0, 1]."""
        image = _sample(self.photo, _apply(self.camera.at(t), _grid(self.size)))
        if self.disc is not None:
            position = self._on_disc(t)
            # The disc shows another part of the photograph, upside down and in other colours.
            texture = _sample(self.photo.flip(2).roll(1, dims=1), position)
            image = torch.lerp(image, texture, self._coverage(position))
        if self.noise:
            generator = torch.Generator().manual_seed(1000 + t)
            image = image + self.noise * torch.randn(image.shape, generator=generator)
        return image.clamp(0, 1)

    def flow(self, first: int, second: int) -> Tensor:
        """Return the exact flow from frame `first` to frame `second`, float32 [1, 2, H, W] in pixels."""
        points = _grid(self.size)
        targets = _apply(_inverse(self.camera.at(second)), _apply(self.camera.at(first), points))
        if self.disc is not None:
            position = self._on_disc(first)
            on_disc = _apply(self.disc.at(second), position)
            targets = torch.where(self._coverage(position)[0, 0, ..., None] > 0.5, on_disc, targets)
        return (targets - points).permute(2, 0, 1)[None].float()

    def occluded(self, first: int, second: int) -> Tensor:
        """Return the pixels of frame `first` that the disc occludes in frame `second`, bool [1, 1, H, W]."""
        if self.disc is None:
            return torch.zeros(1, 1, *self.size, dtype=torch.bool)
        behind = self._coverage(self._on_disc(first)) <= 0.5
        background = _apply(_inverse(self.camera.at(second)), _apply(self.camera.at(first), _grid(self.size)))
        covered = self._coverage(_apply(_inverse(self.disc.at(second)), background)) > 0.5
        return behind & covered

    def _on_disc(self, t: int) -> Tensor:
        assert self.disc is not None
        return _apply(_inverse(self.disc.at(t)), _grid(self.size))

    def _coverage(self, position: Tensor) -> Tensor:
        """How much of each pixel the disc covers, [1, 1, H, W] 0..1; its edge is one pixel wide."""
        distance = position.square().sum(dim=-1).sqrt()
        return (self.radius * self.size[0] - distance + 0.5).clamp(0, 1)[None, None].float()


def _grid(size: tuple[int, int]) -> Tensor:
    """(x, y) of each pixel relative to the frame's centre, float64 [H, W, 2]."""
    height, width = size
    y = torch.arange(height, dtype=torch.float64) - (height - 1) / 2
    x = torch.arange(width, dtype=torch.float64) - (width - 1) / 2
    return torch.stack(torch.meshgrid(y, x, indexing="ij")[::-1], dim=-1)


def _apply(similarity: Tensor, points: Tensor) -> Tensor:
    return points @ similarity[:, :2].T + similarity[:, 2]


def _inverse(similarity: Tensor) -> Tensor:
    linear = torch.linalg.inv(similarity[:, :2])
    return torch.cat([linear, -(linear @ similarity[:, 2:])], dim=1)


def _sample(photo: Tensor, points: Tensor) -> Tensor:
    """Sample the image at `points` (pixels from its centre, [H, W, 2]), bicubic, reflected at its border."""
    height, width = photo.shape[-2:]
    scale = points.new_tensor([width / 2, height / 2])
    grid = (points / scale)[None].to(photo.dtype)
    mirrored = F.grid_sample(photo, grid, mode="bicubic", padding_mode="reflection", align_corners=False)
    return mirrored.clamp(0, 1)
