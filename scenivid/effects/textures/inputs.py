"""What the textures of one frame share: the stylized frame at their working size, and its analysis."""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from functools import cached_property

import numpy as np

from scenivid.effects.textures import patterns
from scenivid.effects.textures.anchors import Anchor
from scenivid.effects.textures.history import History
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.filters import wide_blur
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize, resize_linear

PIXELS = 1280 * 720
"""Largest working size: that at which the built-in models stylize, so there is no finer drawing."""
_SMALLEST = 0.6
"""Smallest `TextureInput.scale`: finer lines and grain would fall between the pixels."""


@dataclass(frozen=True, eq=False)
class TextureInput:
    """One frame before any texture is applied. All of its arrays are read only."""

    image: Canvas
    """At the working size, which has square pixels, with chroma at half of that."""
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
    _noise: dict[str, Plane] = field(default_factory=dict)

    @property
    def scale(self) -> float:
        """The size of lines and grain in working pixels, relative to that at 720p."""
        return max(_SMALLEST, round(math.sqrt(self.image.luma.size / PIXELS), 2))

    @cached_property
    def hues(self) -> list[Plane]:
        """Cb and Cr relative to the luma, which makes them nearly the same in light and in shade."""
        luma = resize(self.image.luma, self.skin.shape) + np.float32(0.15)
        return [plane / luma for plane in self.image.chroma]

    @cached_property
    def figure(self) -> Plane:
        """1 on and beside areas of skin, so that it includes eyes and shadows whose colour is lost."""
        return np.maximum(self.skin, smoothstep(wide_blur(self.skin, 8 * self.scale), 0.15, 0.5))

    @cached_property
    def surface(self) -> Plane:
        """The mean luma of the surface to which each pixel belongs, at the size of the chroma."""
        size = tuple(max(1, round(side / 5 / self.scale)) for side in self.skin.shape)
        luma, *hues = (resize(plane, size) for plane in (self.image.luma, *self.hues))
        colours = cv.merge([0.3 * np.log(luma + np.float32(0.1)), *hues])
        for _ in range(2):
            colours = cv.bilateralFilter(colours, 11, 0.11, 5)
        return resize_linear(np.maximum(np.exp(colours[..., 0] / 0.3) - 0.1, 0.005), self.skin.shape)

    def anchored(self, to: str) -> Anchor:
        """The anchor for a texture's `anchor` parameter."""
        return self.anchor if to == "scene" else Anchor()

    def noise(self, to: str, with_stains: bool = False) -> Plane:
        """The paper's height, and the three `patterns.stains` if they are asked for first, [4, h, w]."""
        if to not in self._noise:
            self._noise[to] = self.anchored(to).advected(
                patterns.noise_tile(self.scale, with_stains), self.image.size
            )
        return self._noise[to]
