"""Light: smooth changes of colour that are designed on a reduced frame and applied at full size; and glow."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.anime.drawing.exposure import Light
from scenivid.effects.scene import Scene
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import luma_of
from scenivid.imaging.fields import Field
from scenivid.imaging.filters import wide_blur
from scenivid.imaging.placement import add, scale_and_add, update
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.pointwise import minimum, pointwise
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize
from scenivid.motion.consistency import working_size
from scenivid.notes import Note

_GLOW_SIDE = 192
"""Long side at which glow is computed, in pixels; it has no finer detail."""
_ON_SUBJECTS = 0.25
"""Share of the glow that the cels of a drawing get; more would fade their lines."""
_HIGHLIGHT = (0.5, 0.8)
"""Luma from which a frame blooms, and the same for a drawing by day, whose midtones would veil the shade."""
NO_GLOW = f"{Note.NO_GLOW}: the input has no highlights"


@dataclass(frozen=True)
class _Gradient:
    """Coloured light that grows towards one corner of a drawing. Colours are RGB at full strength."""

    reach: tuple[float, float]
    """Where it begins and where it is full; 1 is the corner of the light, and −1 the opposite one."""
    gain: tuple[float, float, float]
    """Relative change of the darker colours. It tints them, and keeps their contrast."""


_GRADIENTS = (
    _Gradient(reach=(-0.4, 1.15), gain=(0.55, 0.33, 0.03)),
    _Gradient(reach=(0.1, -1.15), gain=(-0.35, -0.15, 0.4)),
)


def skin_likeness(rgb: Plane, cast: float = 0.0) -> Plane:
    """1 for the hues of skin, however dark or light it is, and 0 for other colours; [h, w, 3] to [h, w].

    Args:
        cast: widens the range of hues, for skin in coloured light; 1 is the distance from red to yellow.
    """
    red, green, blue = cv.split(rgb)
    warmth = red - blue
    hue = (green - blue) / np.maximum(warmth, 1e-3)  # 0 is red and 1 is yellow
    return np.asarray(
        smoothstep(warmth / (red + 0.04), 0.03, 0.13) * smoothstep(np.abs(hue - 0.26) - cast, 0.52, 0.36)
    )


def regrade(canvas: Canvas, rgb: Plane, gain: Plane, offset: Plane) -> None:
    """Apply `rgb * gain + offset` to a canvas, keeping its detail.

    Args:
        rgb: the canvas at a reduced size, [h, w, 3]; `gain` and `offset` have the same shape.
    """
    scale = luma_of(gain)
    rest = cv.transform(rgb * (gain - cv.merge([scale] * 3)) + offset, canvas.from_rgb)
    for plane, added in zip((canvas.luma, *canvas.chroma), cv.split(rest), strict=True):
        update(scale_and_add, plane, scale, added)


class Glow:
    """Bloom around highlights and a soft diffusion, as in anime, with a strength of 0..1.

    A drawing, whose light has been metered, gets a warm gradient from that side and a cool one opposite, in
    place of the diffusion.
    """

    def __init__(self, strength: float) -> None:
        self._strength = strength

    def __call__(self, scene: Scene) -> None:
        rgb = scene.result.read(size=working_size(*scene.display_size, _GLOW_SIDE))
        side = max(rgb.shape)
        daylight = 0.0 if scene.light is None else np.asarray(scene.light.daylight).item()
        highlights = smoothstep(luma_of(rgb), float(np.interp(daylight, (0, 1), _HIGHLIGHT)), 1.0)
        bright = rgb * cv.merge([highlights] * 3)
        bloom = 0.24 * wide_blur(bright, side / 110) + 0.3 * wide_blur(bright, side / 26)
        bloom = np.maximum(bloom - 0.42 * bright, 0)  # bright areas keep their shading, and don't wash out
        if scene.light is None:
            # Diffusion lets light spill into darker neighbours only, so even areas keep their tone.
            bloom += 0.3 * np.maximum(wide_blur(rgb * rgb, side / 70) - rgb * rgb, 0)
        if scene.light is not None and scene.matte is not None:
            spared = 1 - (1 - _ON_SUBJECTS) * resize(scene.matte.subjects, rgb.shape[:2])
        else:
            spared = 1 - 0.7 * wide_blur(skin_likeness(rgb), side / 240)
        light = wide_blur(bloom, side / 240) * cv.merge([self._strength * spared] * 3)
        screened: Plane = np.asarray(light * (1 - rgb))
        added = cv.transform(screened, scene.result.from_rgb)
        change = added[..., 0].max()
        if scene.light is None:
            for plane, part in zip((scene.result.luma, *scene.result.chroma), cv.split(added), strict=True):
                update(add, plane, part)
        else:
            gain = _gradients(scene.light, rgb, self._strength * wide_blur(spared, side / 26))
            change = max(change, float(np.max(rgb * (gain - 1))))
            regrade(scene.result, rgb, gain, screened)
        if change < 0.5 / 255:
            scene.skipped("glow", NO_GLOW)
        else:
            scene.applied("glow")
        update(_limit_to_white, scene.result.luma)


@pointwise
def _limit_to_white(luma: Field) -> Field:
    return minimum(luma, 1.0)


def _gradients(light: Light, rgb: Plane, strength: Plane) -> Plane:
    """The gain of `rgb`, [h, w, 3]. Night and black-and-white footage get none."""
    side, amount = (np.asarray(one).item() for one in (light.side, light.daylight * light.colour))
    down, across = (np.linspace(-1, 1, length, dtype=np.float32) for length in rgb.shape[:2])
    towards = (side * across - down[:, None]) / (1 + abs(side))
    headroom = 1 - wide_blur(cv.dilate(rgb, None), 1.5)  # so that whites don't clip
    gain = np.ones_like(rgb)
    for gradient in _GRADIENTS:
        weight = amount * strength * smoothstep(towards, *gradient.reach)
        gain += headroom * cv.merge([weight * one for one in gradient.gain])
    return gain
