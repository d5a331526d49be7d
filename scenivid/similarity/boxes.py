"""Crops of images and feature maps. Boxes are (left, top, right, bottom) as fractions of width and height."""

from __future__ import annotations

import torch
import torch.nn.functional as F
from torch import Tensor


def crop_boxes(x: Tensor, boxes: Tensor, size: int) -> Tensor:
    """Crop the same boxes, [K, 4], from each image, differentiably, and resize them: [N·K, C, size, size]."""
    from torchvision.ops import roi_align  # slow to import

    height, width = x.shape[-2:]
    left, top, right, bottom = boxes.to(x).unbind(1)
    scaled = torch.stack([left * width, top * height, right * width, bottom * height], 1)
    cropped: Tensor = roi_align(x, [scaled] * x.shape[0], size, aligned=True)
    return cropped


def pool_boxes(maps: list[Tensor], boxes: Tensor) -> Tensor:
    """Average each box in maps of any sizes, [N, C, H, W] each, and concatenate: [N, K, ΣC], normalised."""
    parts = []
    for features in maps:
        pooled = crop_boxes(features, boxes, 1).view(features.shape[0], -1, features.shape[1])
        parts.append(F.normalize(pooled, dim=2))
    return F.normalize(torch.cat(parts, dim=2), dim=2)
