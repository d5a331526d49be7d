"""Guided upscaling: a stylized image is enlarged, and its edges come from the full-size source.

A plane p (luma or a colour) was stylized from a downscaled source with the luma s. S is the full-size luma.

    out = U(g)·S + U(p' − g·s),    U: linear upscaling

Where p correlates with the source, g is the ratio of their contrasts (the local linear model of the guided
filter, He et al. 2013; fast form by He & Sun 2015), raised slightly since U blurs. The source's own edge
then appears, and if S has no further detail, out = U(p'). Where the model has flattened something or drawn an
edge of its own, g falls to 0. p' is p with its edges steepened within the local range, which avoids halos.
g is computed for each 2×2 pixels of p. Outlines are upscaled linearly and drawn on top (`ink.compose`).

Finally, all edges are made as narrow as if they had been stylized at full size. With the minimum and maximum
within r pixels, three quarters of the upscaling factor:

    out ← clamp(out + 0.8·(out − (min + max) / 2), min, max)
"""

from __future__ import annotations

import cv2
import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.imaging.filters import sharpen
from scenivid.imaging.ink import DEFAULT_INK, TINT, compose
from scenivid.imaging.oklab import smooth_step
from scenivid.imaging.tensors import enlarge, mean3, range3
from scenivid.pixels import to_float
from scenivid.stages.finish import planes as cpu
from scenivid.stages.finish.planes import BOOST, CRISP, FOLLOWS, MOST, NOISE, STEEPEN, WINDOW


def downscale(pixels: Tensor, size: tuple[int, int]) -> Tensor:
    """Downscale frames with antialiasing, and convert them to float32 in [0, 1].

    Args:
        pixels: [N, C, H, W], uint8 or uint16, on any device.
        size: the new height and width. A larger size is interpolated linearly.
    """
    if tuple(pixels.shape[-2:]) == size:
        return to_float(pixels)
    if pixels.device.type != "cpu" or size[0] > pixels.shape[-2]:
        return F.interpolate(to_float(pixels), size, mode="bilinear", antialias=True, align_corners=False)
    planes = pixels.flatten(0, 1).numpy()
    small = np.stack([cv2.resize(plane, size[::-1], interpolation=cv2.INTER_AREA) for plane in planes])
    return to_float(torch.from_numpy(small).view(*pixels.shape[:2], *size))


def finish(
    stylized: Tensor, guide: Tensor, full: Tensor, line: Tensor | None = None, ink: float = DEFAULT_INK
) -> Tensor:
    """Upscale a stylized image to the size of the source, and draw its outlines.

    Args:
        stylized: [N, C, h, w], float in [0, 1]; RGB if there are outlines.
        guide: luma of the model's input, [N, 1, h, w], float in [0, 1].
        full: luma of the source at the output size, [N, 1, H, W], float in [0, 1].
        line: the line field, 1 in the middle of a full line, [N, 1, h, w]; None draws no outlines.
        ink: darkness of the outlines, 0 to 1.

    Returns:
        [N, C, H, W], float32 in [0, 1]. On the CPU, the faster `planes.finish_plane` computes it.
    """
    size = (full.shape[-2], full.shape[-1])
    if stylized.device.type != "cpu":
        gain, base = _fit(stylized.float(), guide.float())
        large = enlarge(gain, size) * full + enlarge(base, size)
        if line is not None:
            large = compose(large, enlarge(line.float(), size), ink)
        return _sharpen(large, cpu.sharpening_radius(size[0] / guide.shape[-2])).clamp(0, 1)
    out = np.empty((*stylized.shape[:2], *size), np.float32)
    for n, channels in enumerate(stylized.float().numpy()):
        small, luma = guide[n, 0].float().numpy(), full[n, 0].float().numpy()
        field = None if line is None else line[n, 0].float().numpy()
        for c, plane in enumerate(channels):
            pen = cpu.Ink() if field is None else cpu.Ink(ink, TINT[c], field)
            cpu.finish_plane(plane, small, luma, out[n, c], ink=pen)
    return torch.from_numpy(out).clamp_(0, 1)


def _fit(stylized: Tensor, guide: Tensor) -> tuple[Tensor, Tensor]:
    """Return g and p' − g·s of each plane, both [N, C, h, w]."""
    mean, stylized_mean = _mean(guide), _mean(stylized)
    variance = (_mean(guide * guide) - mean * mean).clamp(min=0)
    stylized_variance = (_mean(stylized * stylized) - stylized_mean * stylized_mean).clamp(min=0)
    covariance = _mean(stylized * guide) - stylized_mean * mean
    slope = covariance / (variance + NOISE)
    r_squared = slope * covariance / (stylized_variance + NOISE)
    cell_gain = slope.clamp(-MOST, MOST) * smooth_step(r_squared, *FOLLOWS)
    gain = enlarge(cell_gain, (guide.shape[-2], guide.shape[-1])) * BOOST
    return gain, _steepen(stylized) - gain * guide


def _steepen(image: Tensor) -> Tensor:
    """Apply an unsharp mask, clamped to the range of each 3×3 neighbourhood."""
    low, high = range3(image)
    return torch.minimum(torch.maximum(image + STEEPEN * (image - mean3(image)), low), high)


def _sharpen(image: Tensor, radius: int) -> Tensor:
    """The final sharpening; see the formula above."""
    low, high = image, image
    for _ in range(radius):
        low, high = range3(low)[0], range3(high)[1]
    return torch.minimum(torch.maximum(sharpen(image, low, high, CRISP), low), high)


def _mean(image: Tensor) -> Tensor:
    """Mean of the window around each cell of 2×2 pixels, [N, C, ⌈h/2⌉, ⌈w/2⌉]."""
    height, width = image.shape[-2:]
    half = F.avg_pool2d(F.pad(image, (0, width % 2, 0, height % 2), mode="replicate"), 2)
    return F.avg_pool2d(F.pad(half, (WINDOW // 2,) * 4, mode="replicate"), WINDOW, 1)
