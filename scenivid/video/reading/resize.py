"""Scales decoded clips to the output size, before anything else works on them."""

from __future__ import annotations

from dataclasses import replace
from typing import TypeVar

import cv2
import numpy as np
from av.video.frame import VideoFrame
from av.video.reformatter import Interpolation, VideoReformatter

from scenivid.pixels import Clip, Pixels, StoredClip
from scenivid.video.yuv import DecodedClip

AnyClip = TypeVar("AnyClip", Clip, StoredClip, DecodedClip)


class Resizer:
    """Scales clips with swscale's low-pass bicubic filter; OpenCV's bicubic aliases, and its area is slow."""

    def __init__(self, size: tuple[int, int]) -> None:
        """`size` is (height, width), and must be even for 4:2:0 clips."""
        self._size = size
        self._scalers = VideoReformatter(), VideoReformatter()  # each keeps the filter of one size

    def __call__(self, clip: AnyClip) -> AnyClip:
        """Resize a clip, unless it already has the target size."""
        size = self._size
        if not isinstance(clip, Clip):
            if clip.luma.shape[1:] == size:
                return clip
            chroma = _scale_planes(clip.chroma, (size[0] // 2, size[1] // 2), self._scalers[1])
            return replace(clip, luma=_scale_planes(clip.luma, size, self._scalers[0]), chroma=chroma)
        if clip.array.shape[2:] == size:
            return clip
        if clip.opacity is None:
            return Clip(_scale_planes(clip.array, size, self._scalers[0]), clip.pts, clip.durations)
        pixels, opacity = _scale_with_alpha(clip.array, clip.opacity, size)
        return Clip(pixels, clip.pts, clip.durations, opacity)


def _scale_planes(planes: Pixels, size: tuple[int, int], scaler: VideoReformatter) -> Pixels:
    """Resize images, [..., H, W] of uint8 or uint16, to the height and width `size`."""
    height, width = size
    result = np.empty((*planes.shape[:-2], *size), planes.dtype)
    name = "gray" if planes.dtype == np.uint8 else "gray16le"
    for index in np.ndindex(planes.shape[:-2]):
        plane = np.ascontiguousarray(planes[index])
        if plane.shape == (2 * height, 2 * width):  # an exact half takes OpenCV a tenth of the time
            cv2.resize(plane, (width, height), result[index], interpolation=cv2.INTER_AREA)
            continue
        # PyAV doesn't recognise an array with a single row or column as contiguous
        wrap = VideoFrame.from_ndarray if 1 in plane.shape else VideoFrame.from_numpy_buffer
        frame = scaler.reformat(
            wrap(plane, name), width, height, interpolation=Interpolation.BICUBIC, threads=1
        )
        result[index] = frame.to_ndarray()
    return result


def _scale_with_alpha(pixels: Pixels, opacity: Pixels, size: tuple[int, int]) -> tuple[Pixels, Pixels]:
    """Scale premultiplied colours, so that the black of transparent pixels doesn't darken edges."""
    interpolation = cv2.INTER_AREA if size[0] * size[1] < pixels[0, 0].size else cv2.INTER_CUBIC
    white = np.iinfo(pixels.dtype).max
    result = np.empty((len(pixels), 4, *size), pixels.dtype)
    for colour, (alpha,), out in zip(pixels, opacity.astype(np.float32), result, strict=True):
        weight = cv2.resize(alpha, size[::-1], interpolation=interpolation)
        out[3] = np.rint(weight.clip(0, white))
        for plane, target in zip(colour, out, strict=False):
            total = cv2.resize(plane * alpha, size[::-1], interpolation=interpolation)
            target[:] = np.rint((total / weight.clip(0.5)).clip(0, white)) * (out[3] > 0)
    return result[:, :3], result[:, 3:]
