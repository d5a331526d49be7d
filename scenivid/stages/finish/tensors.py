"""Downscaling and guided upscaling of tensors; `guided` explains the method."""

from __future__ import annotations

from typing import Any

import cv2
import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.imaging.fields import resize_to, split
from scenivid.imaging.ink import DEFAULT_INK, compose
from scenivid.pixels import to_float
from scenivid.stages.finish.guided import fit_guide, narrow_edges, sharpening_radius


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
        [N, C, H, W], float32 in [0, 1].
    """
    size = full.shape[-2:]
    fits: Any = [resize_to(fit_guide(plane, guide.float()), size) for plane in split(stylized.float())]
    large = torch.cat([fit[:, :1] * full + fit[:, 1:] for fit in fits], 1)
    if line is not None:
        large = compose(large, resize_to(line.float(), size), ink)
    radius = sharpening_radius(size[0] / guide.shape[-2])
    planes: Any = [narrow_edges(plane, radius) for plane in split(large)]
    return torch.cat(planes, 1).clamp(0, 1)
