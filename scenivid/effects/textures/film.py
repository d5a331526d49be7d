"""Colour film: a soft lens, halation, faded dyes and grain."""

from __future__ import annotations

import numpy as np

from scenivid.effects.textures.inputs import TextureInput
from scenivid.effects.textures.parameters import Film
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.filters import gaussian_blur, wide_blur
from scenivid.imaging.placement import evaluate, scale_and_add
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize, resize_linear

_HALO = "#ff6030"
"""Light that the film's base reflects exposes mainly its red layer."""
_FADED = "#141a2a", "#f4e0d4"
"""Black and white of a fully faded print."""


def draw_film(canvas: Canvas, inputs: TextureInput, film: Film) -> None:
    """Photograph the frame. The grain moves with the scene, since new grain in each frame would boil."""
    scale, size = inputs.scale, inputs.image.size
    pixel = scale * canvas.size[0] / size[0]
    luma = resize(inputs.image.luma, inputs.skin.shape)
    spared = 1 - 0.75 * inputs.figure  # dark skin would turn pale and violet
    halo = film.halation * spared * _halo(luma * np.float32(inputs.exposure**0.5), scale)
    # Both effects are linear at a given place: value · gain + offset.
    black, white = (np.float32(film.fade) * np.array(canvas.planes_of(code), np.float32) for code in _FADED)
    glow = canvas.planes_of(_HALO)
    gain = float(1 - film.fade + white[0])
    for index, plane in enumerate(canvas.chroma, 1):
        tint = (1.2 * glow[index] * halo + black[index] * spared) * (1 - luma) + white[index] * luma
        tint = resize_linear(tint * (1 - inputs.colourless), plane.shape)
        cv.addWeighted(gaussian_blur(plane, pixel / canvas.step), 0.92 * gain, tint, 1, 0, dst=plane)
    lifted = 1 - inputs.skin * smoothstep(luma, 0.06, 0.25)
    veil = resize_linear(glow[0] * halo + black[0] * lifted, size)
    offset = cv.scaleAdd(inputs.noise("scene")[0], 0.02 * film.grain, veil)
    softened = gaussian_blur(canvas.luma, min(0.3 + 0.5 * pixel, 1.3))
    canvas.luma[:] = evaluate(scale_and_add, softened, gain - veil, offset)


def _halo(luma: Plane, scale: float) -> Plane:
    """The light that spreads around highlights, 0..1. It saturates, so that small lamps have a halo too."""
    bright = smoothstep(luma, 0.5, 0.95)
    spread = 0.4 * wide_blur(bright, 3 * scale) + 0.6 * wide_blur(bright, 10 * scale)
    # A wide, pale surface is no highlight: a dark coat in front of it would turn red.
    share = 1 - 0.75 * smoothstep(wide_blur(bright, 30 * scale), 0.15, 0.45)
    return np.asarray(share * spread / (spread + 0.3) * (1 - gaussian_blur(bright, 2 * scale)), np.float32)
