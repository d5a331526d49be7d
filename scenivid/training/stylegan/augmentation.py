"""Differentiable augmentations of the discriminator's inputs: ADA and DiffAugment.

Adaptive discriminator augmentation (ADA; Karras et al. 2020, "Training GANs with Limited Data") uses that
paper's "bgc" set (figure 4): pixel blitting, geometry and colour, in the order and with the distributions of
its appendix B. Each is applied with probability p to real and generated images alike, and p follows how much
the discriminator overfits. All random numbers are drawn on the images' device, nothing synchronizes with it,
and the double backward pass of R1 is supported.
"""

from __future__ import annotations

import math

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from scenivid.training.stylegan.resample import warp_affine

_SHIFT = 1 / 8
"""Maximum integer shift, and standard deviation of the fractional shift, as fractions of the side."""
_SCALE = 0.2
"""Standard deviation of log₂ of the scale factors, and of the brightness offset."""
_CONTRAST = 0.5
"""Standard deviation of log₂ of the contrast. That of the saturation is 1."""
_TRANSLATION = 1 / 8
"""DiffAugment's maximum shift, as a fraction of the side; the paper's value."""
_CUTOUT = 1 / 2
"""Side of DiffAugment's cutout square, as a fraction of the image's; the paper's value."""


class AdaptiveProbability(nn.Module):
    """ADA's probability p, which rises while the discriminator is overconfident and falls otherwise.

    r = mean sign(D(real)) over `interval` batches is held at `target`; p moves by batch·interval/images.
    """

    value: Tensor
    signs: Tensor
    seen: Tensor

    def __init__(self, start: float = 0.0) -> None:
        super().__init__()
        self.register_buffer("value", torch.tensor(float(start), dtype=torch.float64))
        self.register_buffer("signs", torch.tensor(0.0, dtype=torch.float64))
        self.register_buffer("seen", torch.tensor(0, dtype=torch.int64))

    @torch.no_grad()
    def update(self, sign: Tensor, count: int, target: float, images: int, interval: int = 4) -> None:
        """Record the discriminator's outputs for a batch of real images, without synchronizing the device.

        Args:
            sign: mean of sign(D(real)) over the batch, a scalar.
            count: images in the batch.
            target: r to hold, 0.6 in the paper.
            images: the number of images over which p can go from 0 to 1; 500,000 in the paper.
            interval: batches between two updates of p.
        """
        self.signs += count * sign.double()
        self.seen += count
        due = self.seen >= interval * count
        up = torch.where(self.signs / self.seen > target, 1.0, -1.0)
        updated = (self.value + up * self.seen / images).clamp(0, 1)
        self.value.copy_(torch.where(due, updated, self.value))
        self.signs.mul_(~due)
        self.seen.mul_(~due)


def augment(images: Tensor, probability: Tensor, rng: torch.Generator) -> Tensor:
    """Apply blitting, geometry and colour augmentations to each image independently; twice differentiable.

    Args:
        images: [N, 3, H, W] in [-1, 1], H = W.
        probability: p, a scalar on the images' device.
        rng: generator of that device; every draw comes from it.
    """
    sampler = _Sampler(len(images), probability.float(), rng, images.device)
    with torch.autocast(images.device.type, enabled=False):
        warped = warp_affine(images.float(), _geometry(sampler, images.shape[-1]))
        colour = _colour(sampler)
        return torch.einsum("nij,njhw->nihw", colour[:, :3, :3], warped) + colour[:, :3, 3, None, None]


class _Sampler:
    """Draws one random number per image."""

    def __init__(self, count: int, p: Tensor, rng: torch.Generator, device: torch.device) -> None:
        self.count, self.p, self.rng, self.device = count, p, rng, device

    def uniform(self, low: float = 0.0, high: float = 1.0) -> Tensor:
        return low + (high - low) * torch.rand(self.count, generator=self.rng, device=self.device)

    def normal(self, deviation: float) -> Tensor:
        return deviation * torch.randn(self.count, generator=self.rng, device=self.device)

    def maybe(self, value: Tensor, neutral: float, p: Tensor | None = None) -> Tensor:
        """`value` with probability p, else `neutral`."""
        return torch.where(self.uniform() < (self.p if p is None else p), value, neutral)


def _geometry(sampler: _Sampler, side: int) -> Tensor:
    """Draw affine matrices [N, 2, 3] from output to input pixels, both measured from the image centre."""
    matrix = torch.eye(3, device=sampler.device).expand(sampler.count, 3, 3)
    flip = sampler.maybe((sampler.uniform() * 2).floor(), 0)
    matrix = matrix @ _scaling(1 - 2 * flip, torch.ones_like(flip))
    quarters = sampler.maybe((sampler.uniform() * 4).floor(), 0)
    matrix = matrix @ _rotation(quarters * math.pi / 2)
    integer_shift = [sampler.uniform(-_SHIFT, _SHIFT) for _ in range(2)]
    applied = sampler.maybe(torch.ones_like(flip), 0)
    matrix = matrix @ _translation(*((shift * applied * side).round() for shift in integer_shift))
    size = sampler.maybe(torch.exp2(sampler.normal(_SCALE)), 1)
    matrix = matrix @ _scaling(size, size)
    p_rotation = 1 - (1 - sampler.p).sqrt()  # two rotations, so that one of them happens with probability p
    matrix = matrix @ _rotation(sampler.maybe(sampler.uniform(-math.pi, math.pi), 0, p_rotation))
    stretch = sampler.maybe(torch.exp2(sampler.normal(_SCALE)), 1)
    matrix = matrix @ _scaling(stretch, 1 / stretch)
    matrix = matrix @ _rotation(sampler.maybe(sampler.uniform(-math.pi, math.pi), 0, p_rotation))
    fractional_shift = [sampler.normal(_SHIFT) for _ in range(2)]
    applied = sampler.maybe(torch.ones_like(flip), 0)
    matrix = matrix @ _translation(*(shift * applied * side for shift in fractional_shift))
    return matrix[:, :2]


def _colour(sampler: _Sampler) -> Tensor:
    """Draw matrices [N, 4, 4] for homogeneous RGB: brightness, contrast, luma flip, hue and saturation."""
    count, device = sampler.count, sampler.device
    identity = torch.eye(4, device=device)
    grey = identity[:3].sum(0) / math.sqrt(3)
    luma = torch.outer(grey, grey)
    matrix = identity.expand(count, 4, 4).clone()
    matrix[:, :3, 3] = sampler.maybe(sampler.normal(_SCALE), 0)[:, None]
    contrast = sampler.maybe(torch.exp2(sampler.normal(_CONTRAST)), 1)
    matrix = torch.diag_embed(torch.stack([contrast] * 3 + [torch.ones_like(contrast)], 1)) @ matrix
    flip = sampler.maybe((sampler.uniform() * 2).floor(), 0)
    matrix = (identity - 2 * luma * flip[:, None, None]) @ matrix
    matrix = _hue_rotation(sampler.maybe(sampler.uniform(-math.pi, math.pi), 0)) @ matrix
    saturation = sampler.maybe(torch.exp2(sampler.normal(1.0)), 1)[:, None, None]
    return (luma + (identity - luma) * saturation) @ matrix


def _hue_rotation(angle: Tensor) -> Tensor:
    """Rotation [N, 4, 4] of homogeneous RGB about the grey axis, by Rodrigues' formula."""
    axis = torch.ones(3, device=angle.device) / math.sqrt(3)
    cross = torch.linalg.cross(torch.eye(3, device=angle.device), axis.expand(3, 3)).T
    cos, sin = angle.cos()[:, None, None], angle.sin()[:, None, None]
    rotation = cos * torch.eye(3, device=angle.device) + sin * cross + (1 - cos) * torch.outer(axis, axis)
    matrix = torch.eye(4, device=angle.device).repeat(len(angle), 1, 1)
    matrix[:, :3, :3] = rotation
    return matrix


def _affine(*entries: Tensor) -> Tensor:
    """Build affine matrices [N, 3, 3] from the six entries, each [N], of their upper two rows."""
    last = torch.eye(3, device=entries[0].device)[2].expand(len(entries[0]), 1, 3)
    return torch.cat([torch.stack(entries, 1).view(-1, 2, 3), last], 1)


def _scaling(x: Tensor, y: Tensor) -> Tensor:
    """The output-to-input matrix that enlarges an image by the factors x and y."""
    zero = torch.zeros_like(x)
    return _affine(1 / x, zero, zero, zero, 1 / y, zero)


def _rotation(angle: Tensor) -> Tensor:
    cos, sin, zero = angle.cos(), angle.sin(), torch.zeros_like(angle)
    return _affine(cos, sin, zero, -sin, cos, zero)


def _translation(x: Tensor, y: Tensor) -> Tensor:
    one, zero = torch.ones_like(x), torch.zeros_like(x)
    return _affine(one, zero, -x, zero, one, -y)


def diff_augment(images: Tensor, probability: Tensor, rng: torch.Generator) -> Tensor:
    """Apply DiffAugment's colour, translation and cutout to each sample independently.

    Zhao et al. 2020, "Differentiable Augmentation for Data-Efficient GAN Training", uses probability 1. With
    an `AdaptiveProbability`, it is a cheap relative of ADA for small networks on CPUs.

    Args:
        images: [N, 3, H, W] in [-1, 1].
        probability: of each of the three, for each sample; a scalar on the images' device.
        rng: generator of that device; every draw comes from it.
    """
    for transform in (_jitter_colour, _translate, _cut_out):
        chosen = torch.rand(len(images), generator=rng, device=images.device) < probability
        images = transform(images, chosen, rng)
    return images


def _uniform(like: Tensor, rng: torch.Generator) -> Tensor:
    return torch.rand(len(like), 1, 1, 1, generator=rng, device=like.device).to(like.dtype)


def _randint(low: int, high: int, like: Tensor, rng: torch.Generator) -> Tensor:
    """[N, 1] integers from `low` to `high`."""
    return torch.randint(low, high + 1, (len(like), 1), generator=rng, device=like.device)


def _jitter_colour(images: Tensor, chosen: Tensor, rng: torch.Generator) -> Tensor:
    """Brightness ±0.5, saturation 0..2, contrast 0.5..1.5."""
    on = chosen.to(images.dtype)[:, None, None, None]
    images = images + on * (_uniform(images, rng) - 0.5)
    grey = images.mean(dim=1, keepdim=True)
    images = grey + (images - grey) * (1 + on * (2 * _uniform(images, rng) - 1))
    mean = images.mean(dim=(1, 2, 3), keepdim=True)
    return mean + (images - mean) * (1 + on * (_uniform(images, rng) - 0.5))


def _translate(images: Tensor, chosen: Tensor, rng: torch.Generator) -> Tensor:
    """Shift by up to an eighth of the side; new pixels are 0."""
    height, width = images.shape[-2:]
    tall, wide = max(1, round(height * _TRANSLATION)), max(1, round(width * _TRANSLATION))
    down = _randint(-tall, tall, images, rng) * chosen[:, None]
    right = _randint(-wide, wide, images, rng) * chosen[:, None]
    rows = torch.arange(height, device=images.device) - down + tall  # [N, H]
    columns = torch.arange(width, device=images.device) - right + wide
    padded = F.pad(images, (wide, wide, tall, tall)).permute(0, 2, 3, 1)
    sample = torch.arange(len(images), device=images.device)[:, None, None]
    return padded[sample, rows[:, :, None], columns[:, None, :]].permute(0, 3, 1, 2)


def _cut_out(images: Tensor, chosen: Tensor, rng: torch.Generator) -> Tensor:
    """Set a square of half the side, centred anywhere, to 0."""
    height, width = images.shape[-2:]
    tall, wide = round(height * _CUTOUT), round(width * _CUTOUT)
    top, left = _randint(0, height, images, rng) - tall // 2, _randint(0, width, images, rng) - wide // 2
    rows, columns = (torch.arange(size, device=images.device)[None] for size in (height, width))
    across = (columns >= left) & (columns < left + wide)
    hole = ((rows >= top) & (rows < top + tall))[:, :, None] & across[:, None]
    return images * ~(hole & chosen[:, None, None])[:, None]
