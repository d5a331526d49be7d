"""Flattens the steep parts of a LUT.

The LUT of a drawn style follows deflickering, so its slope multiplies whatever drift the drawing has left.
Colour transfer gives slopes of up to 6, between the colours of a palette and around protected skin tones.
Blurring the LUT enough to remove them would also remove the palette.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import product

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.pixels import luma
from scenivid.training.style.filters import Array

_SLOPE_WEIGHT = 0.04
"""Weight of the slopes against the squared colour error. More gives less drift, but a duller palette."""
_LUMA_WEIGHT = 0.1
"""Weight of luma in that error. A palette is recognized mainly by its chroma."""
_PROTECTED_WEIGHT = 30.0
"""Weight of the additional error of protected colours."""
_MIN_FREQUENCY = 0.2
"""Frequency of a colour that the images lack, relative to the mean. Other footage may have it."""
_BLANK_VARIANCE = 1e-4
"""Added to the variance of images, so that blank ones have a contrast."""
_STEPS = 100
_LEARNING_RATE = 0.012
_NEIGHBOURS = [offset for offset in product((0, 1), repeat=3) if any(offset)]


def limit_slopes(cube: Array, images: Sequence[Array], protected: Array) -> Array:
    """Return a similar LUT that hardly amplifies small changes of the common colours.

    Slopes are relative to the contrast that the LUT keeps, since a change shows more in a faded image.

    Args:
        cube: sRGB in [0, 1], [blue, green, red, 3].
        images: typical inputs, sRGB in [0, 1], [3, h, w].
        protected: how far each node must keep its value, 0..1, [blue, green, red].
    """
    side = len(cube)
    histograms = torch.stack([_histogram(image, side) for image in images])
    frequency = side**3 * histograms.mean(0) + _MIN_FREQUENCY
    identity = torch.from_numpy(np.indices(cube.shape[:3], np.float32)) / (side - 1)
    own_contrast = _contrast(identity, histograms)
    target = torch.from_numpy(cube).permute(3, 0, 1, 2).contiguous()
    lut = target.clone().requires_grad_()
    optimizer = torch.optim.Adam([lut], _LEARNING_RATE)
    schedule = torch.optim.lr_scheduler.LinearLR(optimizer, 1.0, 0.0, _STEPS)
    for _ in range(_STEPS):
        kept = (_contrast(lut, histograms) / own_contrast).clamp(max=1)
        # Vivid colours are rare, but they show the palette most.
        error = (1 + frequency) * _colour_error(lut - target, torch.from_numpy(protected))
        loss = error.sum() + _SLOPE_WEIGHT * _excess_slope(lut / kept, frequency)
        (lut.grad,) = torch.autograd.grad(loss, lut)
        optimizer.step()
        schedule.step()
        lut.detach().clamp_(0, 1)
    return np.asarray(lut.detach().permute(1, 2, 3, 0).numpy(), np.float32)


def _histogram(image: Array, side: int) -> Tensor:
    """The fraction of the pixels that are near each node, [blue, green, red]."""
    red, green, blue = np.rint(image.reshape(3, -1) * (side - 1)).astype(int)
    counts = np.bincount((blue * side + green) * side + red, minlength=side**3)
    shares = torch.from_numpy(counts / len(red)).float().reshape(1, side, side, side)
    # Without a blur, single nodes would move to gain contrast, which draws bands into a sky.
    return F.avg_pool3d(F.pad(shares, (1,) * 6, "replicate"), 3, 1)[0]


def _contrast(lut: Tensor, histograms: Tensor) -> Tensor:
    """The RMS contrast of images with these histograms after a LUT, [3, blue, green, red]."""
    colours, shares = lut.flatten(1).T, histograms.flatten(1)
    variances = shares @ colours.square() - (shares @ colours).square()
    return (variances.mean() + _BLANK_VARIANCE).sqrt()


def _colour_error(change: Tensor, protected: Tensor) -> Tensor:
    """The weighted square of each node's change, given as [3, blue, green, red]."""
    light = luma(change.transpose(0, 1))[:, 0]
    error = (change - light).square().sum(0) + _LUMA_WEIGHT * light.square()
    return error + _PROTECTED_WEIGHT * protected * change.square().mean(0)


def _excess_slope(lut: Tensor, frequency: Tensor) -> Tensor:
    """The weighted sum of the amounts by which the steepest channel's slope exceeds 1."""
    side, sums = len(frequency), []
    for blue, green, red in _NEIGHBOURS:
        steps = lut[:, blue:, green:, red:] - lut[:, : side - blue, : side - green, : side - red]
        slopes = (side - 1) * steps.abs().amax(0)
        sums.append((frequency[blue:, green:, red:] * (slopes - 1).relu()).sum())
    return torch.stack(sums).sum()
