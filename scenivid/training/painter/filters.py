"""The painter's filters on batches, [N, C, H, W], and its measures of Oklab chroma and hue."""

from __future__ import annotations

import math

import torch
import torch.nn.functional as F
from torch import Tensor


def gaussian(image: Tensor, sigma: float) -> Tensor:
    """Separable Gaussian blur with replicated borders; wide blurs are computed at a lower resolution."""
    if sigma > 4:
        height, width = image.shape[-2:]
        padded_even = F.pad(image, (0, width % 2, 0, height % 2), mode="replicate")
        small = gaussian(F.avg_pool2d(padded_even, 2), sigma / 2)
        size = padded_even.shape[-2:]
        return F.interpolate(small, size=size, mode="bilinear", align_corners=False)[..., :height, :width]
    radius = max(1, math.ceil(2.5 * sigma))
    offsets = torch.arange(-radius, radius + 1, dtype=image.dtype, device=image.device)
    kernel = torch.exp(-0.5 * (offsets / sigma) ** 2)
    kernel = kernel / kernel.sum()
    channels = image.shape[1]
    padded = F.pad(image, (radius, radius, radius, radius), mode="replicate")
    rows = F.conv2d(padded, kernel.view(1, 1, 1, -1).expand(channels, 1, 1, -1), groups=channels)
    return F.conv2d(rows, kernel.view(1, 1, -1, 1).expand(channels, 1, -1, 1), groups=channels)


def gradient_magnitude(image: Tensor) -> Tensor:
    """Length of the gradient over all channels, per pixel, [N, 1, H, W]."""
    padded = F.pad(image, (1, 1, 1, 1), mode="replicate")
    dx = (padded[..., 1:-1, 2:] - padded[..., 1:-1, :-2]) / 2
    dy = (padded[..., 2:, 1:-1] - padded[..., :-2, 1:-1]) / 2
    return ((dx * dx + dy * dy).sum(1, keepdim=True) + 1e-12).sqrt()


def step_height(image: Tensor, sigma: float) -> Tensor:
    """Edge strength at scale `sigma`: A in the middle of a straight step of height A, for every `sigma`.

    Texture and lines finer than `sigma` fade out, so comparing two scales separates edges from stripes.
    """
    return gradient_magnitude(gaussian(image, sigma)) * (sigma * math.sqrt(2 * math.pi))


def bilateral(image: Tensor, guide: Tensor, tolerance: float, reach: int, stride: int = 1) -> Tensor:
    """A separable bilateral filter: along the rows, then along the columns.

    Args:
        guide: [N, G, H, W]; its colour distances weight the neighbours.
        tolerance: sigma of the range kernel.
        reach: number of neighbours on each side, `stride` pixels apart.
    """
    for axis in (-1, -2):
        total, weight = image.clone(), torch.ones_like(guide[:, :1])
        length = image.shape[axis]
        for tap in range(1, min(reach, (length - 1) // stride) + 1):
            offset = tap * stride
            rest = length - offset
            difference = guide.narrow(axis, offset, rest) - guide.narrow(axis, 0, rest)
            similarity = difference.square_().sum(1, keepdim=True)
            similarity = similarity.mul_(-0.5 / tolerance**2).sub_(0.5 * (tap / (0.7 * reach)) ** 2).exp_()
            total.narrow(axis, 0, rest).addcmul_(image.narrow(axis, offset, rest), similarity)
            total.narrow(axis, offset, rest).addcmul_(image.narrow(axis, 0, rest), similarity)
            weight.narrow(axis, 0, rest).add_(similarity)
            weight.narrow(axis, offset, rest).add_(similarity)
        filtered = total.div_(weight)
        guide = filtered if guide is image else guide
        image = filtered
    return image


def kuwahara(image: Tensor, radius: float) -> Tensor:
    """A Kuwahara filter with eight round windows around each pixel; those of low variance dominate.

    Each window is a Gaussian offset from the pixel (cf. Papari et al. 2007), so one blur serves all eight.
    Texture becomes flat patches, and edges stay at least as crisp as before.
    """
    sigma, offset = 0.42 * radius, 0.62 * radius
    reach = math.ceil(offset)
    squared = (image * image).sum(1, keepdim=True)
    moments = gaussian(torch.cat([image, squared], 1), sigma)
    height, width = image.shape[-2:]
    variance = moments[:, -1:] - moments[:, :-1].square().sum(1, keepdim=True)
    weight = variance.clamp_(min=0).mul_(40000).add_(1.0).pow_(-1.5)
    padded = F.pad(torch.cat([moments[:, :-1] * weight, weight], 1), (reach,) * 4, mode="replicate")
    total = torch.zeros_like(padded[..., :height, :width])
    for direction in range(8):
        angle = direction * math.pi / 4
        y = reach + round(offset * math.sin(angle))
        x = reach + round(offset * math.cos(angle))
        total += padded[..., y : y + height, x : x + width]
    return total[:, :-1] / total[:, -1:]


def dark_lines(image: Tensor, across: float, along: float) -> Tensor:
    """The response to dark lines at each pixel: the maximum over eight oriented, elongated filters.

    Long filters average along the edge, so noise and short dashes stay weak, and the maximum changes
    smoothly where the edge turns.

    Args:
        image: [N, C, H, W]; each channel is filtered separately.
        across: half width (sigma) of a line.
        along: half length (sigma) of a filter.

    Returns:
        [N, C, H, W]: about 1 at the dark side of a step of height 1, negative next to lines.
    """
    bank = _line_kernels(across, along).to(image)
    reach = bank.shape[-1] // 2
    n, channels, height, width = image.shape
    padded = F.pad(image, (reach,) * 4, mode="replicate")
    flat = padded.reshape(n * channels, 1, *padded.shape[-2:])
    return F.conv2d(flat, bank[:, None]).amax(1).view(n, channels, height, width)


def chroma(lab: Tensor) -> Tensor:
    """Oklab chroma, the distance from grey, [N, 1, H, W]."""
    return (lab[:, 1:].square().sum(1, keepdim=True) + 1e-9).sqrt()


def hue(lab: Tensor) -> Tensor:
    """Oklab hue in degrees: red 29, skin 55, yellow 110, green 142, cyan 195, blue 264, magenta 328."""
    return torch.rad2deg(torch.atan2(lab[:, 2:], lab[:, 1:2]))


def hue_weight(degrees: Tensor, centre: float, width: float, power: int = 2) -> Tensor:
    """1 at the hue `centre`, 1/e at `width` degrees from it; a higher (even) power flattens the top."""
    distance = torch.remainder(degrees - centre + 180, 360) - 180
    return torch.exp(-((distance / width) ** power))


def _line_kernels(across: float, along: float) -> Tensor:
    """Eight zero-sum kernels, [8, K, K]: a difference of Gaussians across the line, a Gaussian along it."""
    wide = 1.7 * across
    reach = math.ceil(max(2.4 * wide, 2.0 * along))
    offsets = torch.arange(-reach, reach + 1, dtype=torch.float32)
    y, x = torch.meshgrid(offsets, offsets, indexing="ij")
    kernels = []
    for direction in range(8):
        angle = direction * math.pi / 8
        u = math.cos(angle) * x + math.sin(angle) * y
        v = math.cos(angle) * y - math.sin(angle) * x
        length = torch.exp(-0.5 * (u / along) ** 2)
        outer = length * torch.exp(-0.5 * (v / wide) ** 2)
        inner = length * torch.exp(-0.5 * (v / across) ** 2)
        kernels.append(outer / outer.sum() - inner / inner.sum())
    # Next to a unit step, the difference of the two Gaussian edges peaks at 0.127 for this ratio of widths.
    return torch.stack(kernels) / 0.127
