"""A keyframe on its frame, which stays on disk until it is needed."""

from __future__ import annotations

import hashlib
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

import cv2
import numpy as np

from scenivid.imaging.planes import cv
from scenivid.keyframes.frame import resize_image
from scenivid.keyframes.scan import SampledFrame
from scenivid.keyframes.synthesis import ExamplePair

_MAX_STRETCHED = 0.06
"""The widest gap that is closed by stretching, as a fraction of the frame. A wider one was cropped off."""
_STRETCH_WIDTH = 4
"""Width of the stretched margin, as a multiple of the gap."""


@dataclass(frozen=True, eq=False)
class SampledKeyframe:
    """A painted image that is aligned with its frame."""

    path: Path
    panel: int | None
    name: str
    """Both as in `Painting`."""
    method: str
    """As in `KeyframeMatch`."""
    sample: SampledFrame
    file: Path
    """Holds the arrays of its `ExamplePair`."""
    has_alpha: bool
    size: tuple[int, int] = (0, 0)
    """Height and width at which it is used."""
    is_layer: bool = False
    """Whether it is used with alpha, because it or another keyframe has some."""

    @property
    def example(self) -> ExamplePair:
        """The frame and its painting, read from disk. The painting is extended to the frame's borders."""
        with np.load(self.file) as arrays:
            names = "source", "painting", "valid"
            source, painting, valid = (resize_image(arrays[name], self.size) for name in names)
        if self.is_layer and not self.has_alpha:
            painting = np.dstack([painting, np.full(self.size, 255, np.uint8)])
        example = ExamplePair(source, painting, valid == 255)
        return example if example.valid.all() else _extend(example)

    @cached_property
    def digest(self) -> bytes:
        """A hash of its time and its paint."""
        example = self.example
        return hashlib.sha256(
            self.sample.name.encode() + example.painting.tobytes() + example.valid.tobytes()
        ).digest()


def _extend(example: ExamplePair) -> ExamplePair:
    """Stretch a painting over narrow gaps at the frame's borders, and repeat its edge in wide ones."""
    left, top, width, height = cv.boundingRect(example.valid.view(np.uint8))
    positions, covered = [], []
    for start, length, side in zip((left, top), (width, height), example.valid.shape[::-1], strict=True):
        gaps = [gap * (gap <= _MAX_STRETCHED * side) for gap in (start, side - start - length)]
        first, last = start, start + length - 1
        inner = first + _STRETCH_WIDTH * gaps[0] + 0.5, last - _STRETCH_WIDTH * gaps[1] - 0.5
        knots, pixels = (first - gaps[0], *inner, last + gaps[1]), np.arange(side)
        positions.append(np.interp(pixels, knots, (first, *inner, last)).astype(np.float32))
        covered.append((pixels >= knots[0]) & (pixels <= knots[-1]))
    painting = cv.remap(example.painting, *np.meshgrid(*positions), cv2.INTER_CUBIC)
    return ExamplePair(example.source, painting, covered[1][:, None] & covered[0])
