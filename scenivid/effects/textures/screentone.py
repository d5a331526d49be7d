"""Manga tones: white paper, three halftone screens, hatching and solid black."""

from __future__ import annotations

import math

import cv2
import numpy as np

from scenivid.effects.textures import patterns
from scenivid.effects.textures.anchors import tile_over
from scenivid.effects.textures.inputs import TextureInput
from scenivid.effects.textures.parameters import Screentone
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.filters import gaussian_blur, to_uint8, wide_blur
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize, resize_linear

_SCREENS = (0.75, 0.14), (0.62, 0.27), (0.5, 0.43)
"""The lightness below which each screen is used, and the share of the paper that its dots cover."""
_BLACK = 0.34
"""The lightness below which the ink is solid."""
_EDGE = 0.02
"""The range of lightness over which one tone fades into the next."""


def draw_screentone(canvas: Canvas, size: tuple[int, int], inputs: TextureInput, tone: Screentone) -> None:
    """Replace the frame with ink on white; `size` is its height and width in square pixels."""
    anchor = inputs.anchored(tone.anchor)
    # A whole number of pixels, so that the screen doesn't beat against the pixel grid.
    period = max(5, round(tone.size * math.sqrt(math.prod(size)) / 150))
    skin = np.maximum(inputs.skin, np.float32(inputs.colourless))
    light = resize_linear(inputs.history.filter("tone", _lightness(inputs, skin)), size)

    def above(lightness: float) -> Grey:
        return to_uint8(light, 255 / _EDGE, 128 - 255 * lightness / _EDGE)

    page = np.full(size, 255, np.uint8)
    shift = anchor.shift[0] * size[1] % period, anchor.shift[1] * size[1] % period
    for lightness, cover in _SCREENS:  # the dots of each screen contain those of the lighter ones
        screen = tile_over(patterns.dots(period, cover, shift), size)
        cv.min(page, cv.max(screen, above(lightness), dst=screen), dst=page)
    if tone.hatching > 0:
        top = _BLACK + 0.3 * tone.hatching
        bare = cv.resize(
            to_uint8(gaussian_blur(skin, 2 * inputs.scale), 2000, -300), size[::-1]
        )  # skin is never hatched
        plain = cv.max(above(top), bare)
        width = to_uint8(light, -420, 125 + 420 * top)
        strokes = anchor.rigid(patterns.hatching(1.2 * period), size)
        steep = 0.3 * period + 0.5
        lines = cv.max(cv.addWeighted(strokes, steep, width, -steep, 128), plain)
        cv.min(cv.max(page, ~plain), lines, dst=page)  # hatching over dots would make moiré
    page = cv.min(page, above(_BLACK))
    if size != canvas.size:
        page = cv.resize(page, canvas.size[::-1], interpolation=cv2.INTER_AREA)
    np.multiply(page, np.float32(1 / 255), out=canvas.luma)
    canvas.chroma[:] = 0


def _lightness(inputs: TextureInput, skin: Plane) -> Plane:
    """What selects the tone, about 0..1, at the working size.

    Light skin is left white and darker skin gets an even screen, as manga artists draw them.
    """
    scale, exposure = inputs.scale, np.float32(inputs.exposure)
    light = np.sqrt(gaussian_blur(inputs.image.luma, 0.9 * scale) * exposure)
    small, own = resize(light, skin.shape), np.sqrt(inputs.surface * exposure)
    around = wide_blur(small, 3.5 * scale)
    # Shadows on skin are lifted clear of black, but not eyes, brows and hair, which are darker than it.
    lift = smoothstep(small / own, 0.62, 0.82) * smoothstep(small, 0.2, 0.28) * smoothstep(around, 0.6, 0.28)
    change = 0.14 * lift + 0.07 * smoothstep(own, 0.66, 0.72) - 0.7 * np.maximum(small - own, 0)
    # A page needs solid blacks, even if the shot is hazy.
    deeper = inputs.haze * np.maximum(1 - around, 0) ** 2 * 3
    deeper += np.clip(inputs.hues[0], 0, 0.14) * smoothstep(around, 0.62, 0.8)  # a blue sky gets a screen
    detail = light - resize_linear(around, light.shape)
    light += resize_linear(skin * change - (1 - skin) * deeper, light.shape)
    light += 2 * detail - 1.5 * np.clip(detail, -0.04, 0.05)  # small features reach black and white
    return np.asarray(light)
