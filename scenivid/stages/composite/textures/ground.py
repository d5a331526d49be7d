"""What the textures of one frame share: the stylized frame at their working size, and its analysis."""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from functools import cached_property

import cv2
import numpy as np

from scenivid.stages.composite.canvas import Canvas
from scenivid.stages.composite.filters import blurred, smoothstep, soft
from scenivid.stages.composite.textures import patterns
from scenivid.stages.composite.textures.anchors import Anchor
from scenivid.stages.composite.textures.history import History
from scenivid.stages.plane_tools import FETCH, cv, enlarged, resized
from scenivid.stages.planes import Plane

PIXELS = 1280 * 720
"""Largest working size: that at which the built-in models stylize, so there is no finer drawing."""
_SMALLEST = 0.6
"""Smallest `Ground.scale`: finer lines and grain would fall between the pixels."""


@dataclass(frozen=True, eq=False)
class Ground:
    """One frame before any texture is applied. All of its arrays are read only."""

    image: Canvas
    """At the working size, with chroma at half of that."""
    skin: Plane
    """1 where the source's colour could be skin, at the size of the chroma."""
    exposure: float
    """The gain that makes a dark shot readable; 1 for most shots."""
    haze: float
    """The luma of the shot's deepest shadows, up to 0.15."""
    colourless: float
    """1 for black-and-white footage, in which skin can't be recognized, and 0 for colour."""
    anchor: Anchor
    """The position of patterns that move with the scene."""
    history: History
    _teeth: dict[str, Plane] = field(default_factory=dict)

    @property
    def scale(self) -> float:
        """The size of lines and grain in working pixels, relative to that at 720p."""
        return max(_SMALLEST, round(math.sqrt(self.image.luma.size / PIXELS), 2))

    @cached_property
    def hues(self) -> list[Plane]:
        """Cb and Cr relative to the luma, which makes them nearly the same in light and in shade."""
        luma = resized(self.image.luma, self.skin.shape) + np.float32(0.15)
        return [plane / luma for plane in self.image.chroma]

    @cached_property
    def figure(self) -> Plane:
        """1 on and beside areas of skin, so that it includes eyes and shadows whose colour is lost."""
        return np.maximum(self.skin, smoothstep(blurred(self.skin, 8 * self.scale), 0.15, 0.5))

    @cached_property
    def surface(self) -> Plane:
        """The mean luma of the surface to which each pixel belongs, at the size of the chroma."""
        size = tuple(max(1, round(side / 5 / self.scale)) for side in self.skin.shape)
        luma, *hues = (resized(plane, size) for plane in (self.image.luma, *self.hues))
        colours = cv.merge([0.3 * np.log(luma + np.float32(0.1)), *hues])
        for _ in range(2):
            colours = cv.bilateralFilter(colours, 11, 0.11, 5)
        return enlarged(np.maximum(np.exp(colours[..., 0] / 0.3) - 0.1, 0.005), self.skin.shape)

    def stroked(self, plane: Plane, *reaches: float) -> Plane:
        """Smooth a plane along the edges of the frame, which joins fragments into strokes.

        Args:
            reaches: for each pass, how far the two neighbours of a pixel are, in pixels at 720p.
        """
        for reach in reaches:
            ahead, behind = (
                cv.remap(
                    plane, self._tangents * (way * self.scale), None, FETCH, borderMode=cv2.BORDER_REPLICATE
                )
                for way in (reach, -reach)
            )
            plane = cv.addWeighted(cv.add(ahead, behind, dst=ahead), 0.31, plane, 0.38, 0, dst=ahead)
        return plane

    def anchored(self, to: str) -> Anchor:
        """The anchor for a texture's `anchor` parameter."""
        return self.anchor if to == "scene" else Anchor()

    def tooth(self, to: str) -> Plane:
        """The height of the paper at the working size, with a mean of 0 and a variance of 1."""
        if to not in self._teeth:
            self._teeth[to] = patterns.deviations(
                self.anchored(to).advected(patterns.tooth(self.scale), self.image.size)
            )
        return self._teeth[to]

    @cached_property
    def _tangents(self) -> Plane:
        """The direction of edges, [h, w, 2]; its length, 0..1, is how well nearby edges agree on it."""
        light = np.sqrt(resized(self.image.luma, self.skin.shape) + np.float32(0.02))
        x, y = (cv.Sobel(light, -1, *axis) for axis in ((1, 0), (0, 1)))
        xx, yy = x * x, y * y
        # The structure tensor, as its trace and the cosine and sine of twice its angle.
        trace, cosine, sine = (soft(part, 2.2 * self.scale) for part in (xx + yy, yy - xx, -2 * x * y))
        length = np.sqrt(cosine * cosine + sine * sine)
        weight = length / np.square(trace + np.float32(1e-4)) / 2
        along, down = (np.sqrt(np.maximum(part * weight, 0)) for part in (length + cosine, length - cosine))
        tangents = cv.merge([along, np.copysign(down, sine)])
        # The sign of a tangent is arbitrary, so it can't be interpolated.
        return np.asarray(cv.resize(tangents, self.image.size[::-1], interpolation=cv2.INTER_NEAREST))
