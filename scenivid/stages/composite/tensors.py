"""Copies a frame to a CUDA device as a canvas, and back."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import torch

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import RGB_MATRIX, RGB_TO_YCBCR, YCBCR_TO_RGB
from scenivid.imaging.fields import transform_channels
from scenivid.imaging.placement import to_host
from scenivid.machine.transfers import upload
from scenivid.pixels import Clip, to_float, to_pixels


def upload_canvas(frame: Clip, device: str) -> Canvas:
    """As `Canvas.of`, with the planes on the device."""
    planes: Any = transform_channels(to_float(upload(frame.pixels, torch.device(device))), RGB_TO_YCBCR)[0]
    return Canvas(planes[0], planes[1:], RGB_MATRIX)


def download_clip(canvas: Canvas, like: Clip) -> Clip:
    """As `Canvas.as_clip`, for a result of `upload_canvas`."""
    planes: Any = canvas.luma[None], canvas.chroma
    rgb = transform_channels(torch.cat(planes)[None], YCBCR_TO_RGB)
    return replace(like, array=to_host(to_pixels(rgb, like.pixels.dtype)))
