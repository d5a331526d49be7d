"""Ways in which painted frames flicker, put on frames that hardly do."""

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
"""`flicker(source, painted, draw)`: the painted frames, spoilt."""


def strength(source: Frames, painted: Frames, draw: np.random.Generator) -> Frames:
    """Each frame takes more or less of the style: from 0.7 to 1.3 of the way from the source."""
    share = draw.uniform(0.7, 1.3, (len(painted), 1, 1, 1)).astype(np.float32)
    return np.clip(source + share * (painted - source), 0, 1)


def hue(source: Frames, painted: Frames, draw: np.random.Generator) -> Frames:
    """Each frame has a tint of its own."""
    tint = 1 + 0.1 * draw.standard_normal((len(painted), 3, 1, 1)).astype(np.float32)
    return np.clip(painted * tint, 0, 1)


def strokes(source: Frames, painted: Frames, draw: np.random.Generator) -> Frames:
    """Blots of three sizes, drawn anew in each frame, that also push edges about."""
    spoilt = np.empty_like(painted)
    height, width = painted.shape[2:]
    down, across = np.mgrid[:height, :width].astype(np.float32)
    for frame, out in zip(painted, spoilt, strict=True):
        blots = sum(_noise(draw, (height, width, 3), side) for side in (6, 16, 48))
        push = _noise(draw, (height, width, 2), 24)
        moved = cv2.remap(
            np.moveaxis(frame, 0, 2),
            across + push[..., 0],
            down + push[..., 1],
            cv2.INTER_LINEAR,
            borderMode=cv2.BORDER_REFLECT,
        )
        out[:] = np.moveaxis(np.clip(moved + np.float32(0.03) * blots, 0, 1), 2, 0)
    return spoilt


def codec(source: Frames, painted: Frames, draw: np.random.Generator) -> Frames:
    """H.264 at few bits, with a key frame every eight frames."""
    file = io.BytesIO()
    with av.open(file, "w", "matroska") as video:
        stream = video.add_stream("libx264", 24, options={"crf": "36", "g": "8", "preset": "veryfast"})
        stream.codec_context.height, stream.codec_context.width = painted.shape[2:]
        stream.codec_context.pix_fmt = "yuv420p"
        for number, frame in enumerate(painted):
            pixels = np.ascontiguousarray(np.moveaxis(np.rint(frame * 255).astype(np.uint8), 0, 2))
            shown = av.VideoFrame.from_ndarray(pixels, "rgb24").reformat(format="yuv420p")
            shown.pts, shown.time_base = number, Fraction(1, 24)
            video.mux(stream.encode(shown))
        video.mux(stream.encode())
    file.seek(0)
    with av.open(file, "r") as coded:
        shots = np.stack([frame.to_ndarray(format="rgb24") for frame in coded.decode(video=0)])
    return np.float32(1 / 255) * np.moveaxis(shots, 3, 1).astype(np.float32)


FLICKERS: dict[str, Flicker] = {"strength": strength, "hue": hue, "strokes": strokes, "codec": codec}


def _noise(draw: np.random.Generator, shape: tuple[int, int, int], side: int) -> NDArray[np.float32]:
    """Smooth noise of standard deviation near 1, with blots of `side` pixels."""
    height, width, planes = shape
    coarse = draw.standard_normal((height // side + 2, width // side + 2, planes)).astype(np.float32)
    return np.asarray(cv2.resize(coarse, (width, height), interpolation=cv2.INTER_CUBIC), np.float32)
