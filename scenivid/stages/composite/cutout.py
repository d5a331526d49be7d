"""The last stage of `--outside transparent`, which removes the image from under transparent pixels."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any

import cv2
import numpy as np

from scenivid.imaging.letterbox import Bars
from scenivid.pixels import Clip, Pixels
from scenivid.stages.backend import Backend
from scenivid.stages.formats import concatenate_clips
from scenivid.stages.frame import Part
from scenivid.stages.pipeline import Stage

_INVISIBLE = 0.03
"""Opacity below which a pixel's colour is removed too. It can't be seen, but it could be recovered."""
_BLEED_WINDOW = (13, 13)
"""Visible colours continue for half of this, so that subsampling and scaling mix no black into an edge."""


@dataclass(eq=False)
class CutOut(Stage):
    """Give each frame an alpha channel, and leave nothing below its transparent pixels, such as a face."""

    backend: Backend[Any]
    workers: int = 1
    name = "cutout"
    provides = "cutout"
    needs = ("result",)
    uses = ("composited", "gaps", "captions", "holds")

    def __call__(self, part: Part) -> Part:
        result = part.result
        assert isinstance(result, Clip), "a run with alpha passes RGB"
        self.backend.wait(part)
        originals = part.letterboxed or [None] * len(result)
        frames = [
            _cut_out(result.part(index, index + 1), original.bars if original else None)
            for index, original in enumerate(originals)
        ]
        return replace(part, result=concatenate_clips(frames))


def _cut_out(frame: Clip, bars: Bars | None) -> Clip:
    pixels = frame.array[0]
    white = np.iinfo(pixels.dtype).max
    if frame.opacity is None:  # a shot without a mask
        return replace(frame, opacity=np.full_like(frame.array[:, :1], white))
    opacity = frame.opacity[0, 0]
    if bars is not None:  # they are never stylized, and their alpha is that of the mirrored image
        content = bars.content(opacity.shape)
        opacity = np.zeros_like(opacity)
        opacity[content] = frame.opacity[0, 0][content]
    is_visible = opacity >= _INVISIBLE * white
    pixels = np.where(is_visible, pixels, _bleed(pixels, is_visible))
    return replace(frame, array=pixels[None], opacity=opacity[None, None])


def _bleed(pixels: Pixels, is_visible: Any) -> Pixels:
    """The mean of the visible colours around each pixel of [3, H, W]; black where there are none."""

    def window_sum(plane: Any) -> Any:
        return cv2.boxFilter(plane, cv2.CV_32F, _BLEED_WINDOW, normalize=False)

    count = np.maximum(window_sum(is_visible.view(np.uint8)), 1)
    return np.stack([np.rint(window_sum(plane * is_visible) / count).astype(plane.dtype) for plane in pixels])
