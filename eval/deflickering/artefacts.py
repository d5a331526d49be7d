"""Adds four kinds of artificial flicker to stylized frames that have little of their own."""

from __future__ import annotations

import io
from collections.abc import Callable
from fractions import Fraction

import av
import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.evaluation.warping import Frames

Flicker = Callable[[Frames, Frames, np.random.Generator], Frames]
"""`flicker(source, stylized, rng)` returns the stylized frames with flicker added."""


def strength(source: Frames, stylized: Frames, rng: np.random.Generator) -> Frames:
    """Give each frame a random style strength between 0.7 and 1.3."""
    gain = rng.uniform(0.7, 1.3, (len(stylized), 1, 1, 1)).astype(np.float32)
    return np.clip(source + gain * (stylized - source), 0, 1)


def hue(source: Frames, stylized: Frames, rng: np.random.Generator) -> Frames:
    """Give each frame a random tint."""
    tint = 1 + 0.1 * rng.standard_normal((len(stylized), 3, 1, 1)).astype(np.float32)
    return np.clip(stylized * tint, 0, 1)


def strokes(source: Frames, stylized: Frames, rng: np.random.Generator) -> Frames:
    """Add random blotches of three sizes to each frame, and displace its edges."""
    result = np.empty_like(stylized)
    height, width = stylized.shape[2:]
    y, x = np.mgrid[:height, :width].astype(np.float32)
    for frame, out in zip(stylized, result, strict=True):
        blotches = sum(_noise(rng, (height, width, 3), side) for side in (6, 16, 48))
        offset = _noise(rng, (height, width, 2), 24)
        warped = cv2.remap(
            np.moveaxis(frame, 0, 2),
            x + offset[..., 0],
            y + offset[..., 1],
            cv2.INTER_LINEAR,
            borderMode=cv2.BORDER_REFLECT,
        )
        out[:] = np.moveaxis(np.clip(warped + np.float32(0.03) * blotches, 0, 1), 2, 0)
    return result


def codec(source: Frames, stylized: Frames, rng: np.random.Generator) -> Frames:
    """Compress with H.264 at a low bit rate, with a GOP of eight frames."""
    file = io.BytesIO()
    with av.open(file, "w", "matroska") as video:
        stream = video.add_stream("libx264", 24, options={"crf": "36", "g": "8", "preset": "veryfast"})
        stream.codec_context.height, stream.codec_context.width = stylized.shape[2:]
        stream.codec_context.pix_fmt = "yuv420p"
        for number, frame in enumerate(stylized):
            pixels = np.ascontiguousarray(np.moveaxis(np.rint(frame * 255).astype(np.uint8), 0, 2))
            yuv = av.VideoFrame.from_ndarray(pixels, "rgb24").reformat(format="yuv420p")
            yuv.pts, yuv.time_base = number, Fraction(1, 24)
            video.mux(stream.encode(yuv))
        video.mux(stream.encode())
    file.seek(0)
    with av.open(file, "r") as container:
        decoded = np.stack([frame.to_ndarray(format="rgb24") for frame in container.decode(video=0)])
    return np.float32(1 / 255) * np.moveaxis(decoded, 3, 1).astype(np.float32)


FLICKERS: dict[str, Flicker] = {"strength": strength, "hue": hue, "strokes": strokes, "codec": codec}


def _noise(rng: np.random.Generator, shape: tuple[int, int, int], side: int) -> NDArray[np.float32]:
    """Return smooth noise with a standard deviation near 1 and features of `side` pixels."""
    height, width, planes = shape
    coarse = rng.standard_normal((height // side + 2, width // side + 2, planes)).astype(np.float32)
    return np.asarray(cv2.resize(coarse, (width, height), interpolation=cv2.INTER_CUBIC), np.float32)
