"""Instance normalisation, split into measuring the moments and applying them.

For video, the applied moments differ from a frame's own: they are smoothed over time and shared by tiles.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass

import torch
import torch.nn.functional as F
from torch import Tensor, nn

EPSILON = 1e-5
"""Added to the variance, so that flat channels don't divide by 0; PyTorch's default."""
_BLOCK = 4096
"""Pixels reduced at once on the CPU: a block of features stays in the cache."""


@dataclass(frozen=True, eq=False)
class Moments:
    """Mean and biased variance of every channel of every image."""

    mean: Tensor
    """float32, [N, C]."""
    variance: Tensor
    """float32, [N, C], ≥ 0."""


class InstanceNorm(nn.Module):
    """Normalises each channel of each image to mean 0 and variance 1; no affine or running statistics."""

    def forward(self, x: Tensor) -> Tensor:
        if torch.is_grad_enabled() and x.requires_grad:  # equivalent, with a quarter of the saved memory
            return F.instance_norm(x, eps=EPSILON)
        return normalise(x, moments(x))


def moments(x: Tensor) -> Moments:
    """Moments over the pixels of [N, C, H, W], in float32 whatever the dtype of `x`."""
    if _use_fast_path(x):
        return _blockwise_moments(x)
    variance, mean = torch.var_mean(x.float(), dim=(2, 3), correction=0)
    return Moments(mean, variance)


def normalise(x: Tensor, statistics: Moments) -> Tensor:
    """(x − mean) / √(variance + ε), ε = 1e-5; computed in float32, returned in the dtype of `x`."""
    if _use_fast_path(x):  # bit-identical, and four times as fast
        frames = zip(torch.split(x, 1), statistics.mean, statistics.variance, strict=True)
        return torch.cat(
            [F.batch_norm(frame, mean, variance, eps=EPSILON) for frame, mean, variance in frames]
        )
    scale = torch.rsqrt(statistics.variance + EPSILON)[:, :, None, None]
    shift = -statistics.mean[:, :, None, None] * scale
    return torch.addcmul(shift, x.float(), scale).to(x.dtype)


def merge(parts: Sequence[Moments], sizes: Sequence[int]) -> Moments:
    """Combine the moments of disjoint regions of `sizes` pixels into their union's (Chan et al. 1979)."""
    device = parts[0].mean.device
    dtype = torch.float32 if device.type == "mps" else torch.float64  # MPS has no float64
    weights = torch.tensor([size / sum(sizes) for size in sizes], dtype=dtype, device=device)
    means = torch.stack([part.mean.to(dtype) for part in parts], -1)
    variances = torch.stack([part.variance.to(dtype) for part in parts], -1)
    mean = (means * weights).sum(-1)
    variance = ((variances + (means - mean[..., None]) ** 2) * weights).sum(-1)
    return Moments(mean.float(), variance.float())


def smooth(
    current: Moments, previous: Moments | None, cuts: Sequence[bool], time_constant: float
) -> tuple[Moments, Moments]:
    """Exponential moving average along consecutive frames, causal, started afresh at each cut.

        s_t = a · s_{t−1} + (1 − a) · m_t,  a = exp(−1 / time_constant);  at a cut s_t = m_t

    Frames are processed in order, so the result doesn't depend on how a video is divided into batches.

    Args:
        current: The moments of N consecutive frames.
        previous: Smoothed moments of the frame before them, [1, C]; None at the start.
        cuts: Whether each of the N frames begins a new shot.
        time_constant: In frames; 0 turns smoothing off.

    Returns:
        The N smoothed moments, and the last of them ([1, C]) for the next call.
    """
    if time_constant <= 0:
        return current, Moments(current.mean[-1:], current.variance[-1:])
    decay = math.exp(-1 / time_constant)
    means, variances = [], []
    for index, cut in enumerate(cuts):
        mean, variance = current.mean[index : index + 1], current.variance[index : index + 1]
        if previous is not None and not cut:
            mean = torch.lerp(mean, previous.mean, decay)
            variance = torch.lerp(variance, previous.variance, decay)
        previous = Moments(mean, variance)
        means.append(mean)
        variances.append(variance)
    assert previous is not None, "a batch has at least one frame"
    return Moments(torch.cat(means), torch.cat(variances)), previous


def _use_fast_path(x: Tensor) -> bool:
    """Whether `x` is channels-last on the CPU and needs no gradient, where torch's own kernels are slow."""
    needs_grad = torch.is_grad_enabled() and x.requires_grad
    if x.device.type != "cpu" or torch.compiler.is_compiling() or needs_grad:
        return False
    return x.is_contiguous(memory_format=torch.channels_last)


def _blockwise_moments(x: Tensor) -> Moments:
    """Sums and sums of squares around a sampled mean, block by block: twenty times as fast as `var_mean`.

    Taking the squares around a value near the mean keeps float32 from cancelling (Chan et al. 1983).
    """
    pixels = x.permute(0, 2, 3, 1).flatten(1, 2)
    count = pixels.shape[1]
    pivot = pixels[:, :: max(count // _BLOCK, 1)].float().mean(1)
    total = torch.zeros_like(pivot)
    squares = torch.zeros_like(pivot)
    for block in torch.split(pixels, _BLOCK, 1):
        offset = block.float() - pivot[:, None]
        total += offset.sum(1)
        squares += offset.square_().sum(1)
    shift = total / count
    return Moments(pivot + shift, (squares / count - shift.square()).clamp_(min=0))
