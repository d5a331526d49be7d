"""The new sky's light on the ground: haze, and the colours of light and shade."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.effects.light import regrade, skin_likeness
from scenivid.effects.scene import Scene
from scenivid.effects.sky.matte import SkyMatte
from scenivid.effects.sky.palettes import SkyPalette
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import luma_of
from scenivid.imaging.filters import wide_blur
from scenivid.imaging.placement import to_host
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.pointwise import Range
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize
from scenivid.motion.consistency import working_size

SIDE = 192
"""Long side at which light is computed, in pixels."""


@dataclass(frozen=True)
class _Haze:
    """The sky's colour on what lies next to it. Lengths are fractions of the long side."""

    opacity: float = 0.26
    """It is multiplied by the share of sky within `reach`."""
    reach: float = 1 / 30
    distant: Range = (0.85, 0.5)
    """That share. What the sky surrounds, such as a title, is near and gets no haze."""
    colour_reach: float = 1 / 14
    """Radius over which the sky's colour is averaged, so that single clouds don't show."""
    mean_weight: float = 0.02
    """Weight of the whole sky's colour, which takes over far from the sky."""


@dataclass(frozen=True)
class _Sunlight:
    """Light and shade on the ground; their colours are in `palettes`."""

    lit: Range = (0.3, 0.85)
    """The luma of full shade and of full light."""
    scatter: float = 0.07
    """Share of the ground's light that the air diffuses; it offsets the contrast that light and shade add."""
    scatter_reach: float = 1 / 100
    """Its radius, as a fraction of the long side."""
    sunshine: float = 0.52
    """`Skylight.sunshine` for the dullest footage."""


_HAZE = _Haze()
_SUNLIGHT = _Sunlight()


@dataclass(frozen=True, eq=False)
class Skylight:
    """What the sky casts on the ground."""

    colour: Plane
    """The colour of the nearest sky, RGB, [h, w, 3]."""
    haze: Plane
    """Share of that colour in what lies next to the sky, [h, w]."""
    sunshine: float
    """Gain added to the midtones of dull footage, so that it suits a clear sky."""


def skylight(scene: Scene, matte: SkyMatte, sky: Canvas, dullness: float) -> Skylight:
    """The light of `sky`, which covers the matte's rows; `dullness`, 0..1, brightens the ground."""
    height, width = size = working_size(*scene.display_size, SIDE)
    rows = max(1, round(sky.size[0] * height / scene.source.size[0]))
    alpha = np.zeros(size, np.float32)
    alpha[:rows] = to_host(resize(matte.alphas[1], (rows, width)))
    colour = np.zeros((*size, 3), np.float32)
    colour[:rows] = sky.read(size=(rows, width))
    colour *= _as_rgb(alpha)
    mean = np.array(cv.sumElems(colour)[:3], np.float32) / max(float(alpha.sum()), 1e-3)
    reach = max(size) * _HAZE.colour_reach
    colour = wide_blur(colour, reach) + _HAZE.mean_weight * mean
    colour /= _as_rgb(wide_blur(alpha, reach) + _HAZE.mean_weight)
    beside = wide_blur(alpha, max(size) * _HAZE.reach)
    haze = _HAZE.opacity * beside * smoothstep(beside, *_HAZE.distant)
    return Skylight(colour, haze, _SUNLIGHT.sunshine * dullness)


def relight(
    canvas: Canvas,
    display_size: tuple[int, int],
    palette: SkyPalette,
    amount: float,
    sky: Skylight | None = None,
) -> None:
    """Tint light and shade by `amount`, 0..1, and add the sky's light. Skin is only scaled."""
    rgb = canvas.read(size=working_size(*display_size, SIDE))
    skin = cv.blur(skin_likeness(rgb), (3, 3))
    luma = luma_of(rgb)
    lit = smoothstep(luma, *_SUNLIGHT.lit)
    shares = cv.merge([(1 - skin) * (1 - lit), (1 - skin) * lit, skin])
    gain = cv.transform(shares, 1 + amount * (np.stack([palette.shade, palette.light, palette.skin], 1) - 1))
    if sky is None:
        regrade(canvas, rgb, gain, np.zeros_like(gain))
        return
    # Sunshine brightens regions rather than pixels, so that it doesn't amplify noise and flicker.
    diffused = _SUNLIGHT.scatter + amount * sky.sunshine * (1 - luma)
    scattered = wide_blur(rgb * gain * _as_rgb(diffused), max(luma.shape) * _SUNLIGHT.scatter_reach)
    offset = scattered * _as_rgb(1 - sky.haze) + _as_rgb(sky.haze) * sky.colour
    lost = (1 - skin) * (sky.haze + _SUNLIGHT.scatter * (1 - sky.haze))
    regrade(canvas, rgb, gain * _as_rgb(1 - lost), _as_rgb(1 - skin) * offset)


def _as_rgb(plane: Plane) -> Plane:
    """Repeat [h, w] in three channels. NumPy is slow to broadcast along so short an axis."""
    return np.asarray(cv.merge([plane] * 3))
