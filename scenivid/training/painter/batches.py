"""Training crops of painted pairs, with flips and with camera and codec artefacts on the input."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

import cv2
import numpy as np
import torch
from torch import Tensor

from scenivid.pixels import to_float
from scenivid.training.painter.pairs import PaintedPairs
from scenivid.training.run.random_state import generator


@dataclass(frozen=True)
class Degradation:
    """Defects of cameras and codecs that are added to the input, but not to the target."""

    blur: float = 0.3
    """Fraction of the crops that are blurred."""
    sigma: float = 1.1
    """Largest standard deviation of that blur, in pixels."""
    jpeg: float = 0.5
    """Fraction of the crops that are compressed."""
    quality: tuple[float, ...] = (30.0, 95.0)
    noise: float = 4.0
    """Largest standard deviation of noise in half of the crops, in levels of 255; the other half has none."""
    grain: float = 0.08
    """Fraction of the crops with coarse noise of three times that level, as from a phone in low light."""


@dataclass(frozen=True, eq=False)
class PairsByStrength:
    """Painted pairs for each strength, and the schedule by which the strengths are trained."""

    pairs: Mapping[float, PaintedPairs]
    every: int
    """Every n-th step trains one of the strengths below 1, in rotation."""

    def strength(self, step: int) -> float:
        """The strength that a step trains; 1 if the scheduled one has no pairs yet."""
        lower = [strength for strength in self.pairs if strength != 1]
        if not lower or step % self.every != self.every - 1:
            return 1.0
        scheduled = lower[step // self.every % len(lower)]
        return scheduled if len(self.pairs[scheduled]) else 1.0

    def counts(self) -> tuple[int, ...]:
        """Number of pairs for each strength."""
        return tuple(len(pairs) for pairs in self.pairs.values())


@dataclass(frozen=True, eq=False)
class PairCrops:
    """An endless sequence of crops, for `data.Stream`: crop i is a function of (seed, i)."""

    pairs_by_strength: PairsByStrength
    degrade: Degradation
    side: int
    """Side of a crop, in pixels; at most that of a pair."""
    batch: int
    """Crops per step, over all processes."""
    seed: int

    def __getitem__(self, index: int) -> dict[str, Tensor]:
        """The degraded source, float [3, C, C] in [0, 1], and its target, uint8 [4, C, C]."""
        pairs = self.pairs_by_strength.pairs[self.pairs_by_strength.strength(index // self.batch)]
        random = generator(self.seed, 32, index)
        number, top, left, flip = torch.rand(4, generator=random, dtype=torch.float64).tolist()
        offsets = pairs.size - self.side + 1
        y, x = int(top * offsets), int(left * offsets)
        pair = pairs[int(number * len(pairs))][:, y : y + self.side, x : x + self.side]
        pair = pair.flip(-1) if flip < 0.5 else pair
        return {"source": apply_degradation(pair[:3], self.degrade, random), "target": pair[3:].contiguous()}


def apply_degradation(pixels: Tensor, degrade: Degradation, random: torch.Generator) -> Tensor:
    """Add blur, noise and JPEG compression, in that order: uint8 [3, C, C] → float in [0, 1]."""
    blur, sigma, jpeg, quality, level, grain = torch.rand(6, generator=random).tolist()
    image = np.ascontiguousarray(pixels.permute(1, 2, 0).numpy())
    if blur < degrade.blur:
        image = cv2.GaussianBlur(image, (0, 0), 0.3 + (degrade.sigma - 0.3) * sigma)
    amount = degrade.noise * max(2 * level - 1, 0.0)
    if amount or grain < degrade.grain:
        noise = np.random.default_rng(int(sigma * 2**31)).normal(0, 1, image.shape).astype(np.float32)
        if grain < degrade.grain:
            amount = 3 * degrade.noise * (0.3 + 0.7 * level)
            coarse = cv2.resize(noise[::3, ::3], image.shape[1::-1], interpolation=cv2.INTER_LINEAR)
            noise = 0.6 * noise + 0.8 * coarse
        image = np.clip(image + amount * noise + 0.5, 0, 255).astype(np.uint8)
    if jpeg < degrade.jpeg:
        low, high = degrade.quality
        flags = [cv2.IMWRITE_JPEG_QUALITY, round(low + (high - low) * quality)]
        _, coded = cv2.imencode(".jpg", image[..., ::-1], flags)
        decoded = cv2.imdecode(coded, cv2.IMREAD_COLOR)
        assert decoded is not None, "a JPEG just encoded can be decoded"
        image = np.ascontiguousarray(decoded[..., ::-1])
    return to_float(torch.from_numpy(np.ascontiguousarray(image)).permute(2, 0, 1).to(torch.uint8))
