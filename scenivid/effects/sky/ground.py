"""The new sky's light on the ground: haze, and the colours of light and shade."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.effects.canvas import Canvas
from scenivid.effects.light import regrade, skin_likeness
from scenivid.effects.scene import Scene
from scenivid.effects.sky.matte import Matte
from scenivid.effects.sky.palettes import SkyPalette
from scenivid.imaging.colour import luma_of
from scenivid.imaging.filters import smoothstep, wide_blur
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import resize
from scenivid.motion.consistency import working_size

SIDE = 192
"""Long side at which light is computed, in pixels."""
_SCATTER = 0.07
"""Share of the ground's light that the air diffuses; it offsets the contrast that light and shade add."""


@dataclass(frozen=True, eq=False)
class Skylight:
    """What the sky casts on the ground."""

    colour: Plane
    """The colour of the nearest sky, RGB, [h, w, 3]."""
    haze: Plane
    """Share of that colour in what lies next to the sky, [h, w]."""
    sunshine: float
    """Gain added to the midtones of dull footage, so that it suits a clear sky."""


def skylight(scene: Scene, matte: Matte, sky: Canvas, dullness: float) -> Skylight:
    """The light of `sky`, which covers the matte's rows; `dullness`, 0..1, brightens the ground."""
    height, width = size = working_size(*scene.display_size, SIDE)
    side, rows = max(size), max(1, round(len(matte.alphas[0]) * height / scene.source.size[0]))
    alpha, colour = np.zeros(size, np.float32), np.zeros((*size, 3), np.float32)
    alpha[:rows], colour[:rows] = resize(matte.alphas[1], (rows, width)), sky.read(size=(rows, width))
    colour *= alpha[..., None]
    mean = colour.sum(axis=(0, 1)) / max(float(alpha.sum()), 1e-3)
    colour = (wide_blur(colour, side / 14) + 0.02 * mean) / (wide_blur(alpha, side / 14) + 0.02)[..., None]
    beside = wide_blur(alpha, side / 30)
    haze = 0.26 * beside * smoothstep(beside, 0.85, 0.5)  # what the sky surrounds, such as a title, is near
    return Skylight(colour, haze, 0.52 * dullness)


def relight(
    canvas: Canvas,
    display_size: tuple[int, int],
    palette: SkyPalette,
    amount: float,
    sky: Skylight | None = None,
) -> None:
    """Tint light and shade by `amount`, 0..1, and add the sky's light. Skin is only scaled."""
    rgb = canvas.read(size=working_size(*display_size, SIDE))
    skin, luma = cv.blur(skin_likeness(rgb), (3, 3)), luma_of(rgb)
    lit = smoothstep(luma, 0.3, 0.85)
    shares = cv.merge([(1 - skin) * (1 - lit), (1 - skin) * lit, skin])
    gain = cv.transform(shares, 1 + amount * (np.stack([palette.shade, palette.light, palette.skin], 1) - 1))
    if sky is None:
        regrade(canvas, rgb, gain, np.zeros_like(gain))
        return
    # Sunshine brightens regions rather than pixels, so that it doesn't amplify noise and flicker.
    relit, ground = rgb * gain, cv.merge([1 - skin] * 3)
    scattered = wide_blur(
        relit * (_SCATTER + amount * sky.sunshine * (1 - luma))[..., None], max(luma.shape) / 100
    )
    haze = sky.haze[..., None]
    offset = scattered * (1 - haze) + haze * sky.colour
    regrade(canvas, rgb, gain * (1 - ground * (haze + _SCATTER * (1 - haze))), ground * offset)
