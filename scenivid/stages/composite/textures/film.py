"""Colour film: a soft lens, halation, faded dyes and grain."""

from __future__ import annotations

import numpy as np

from scenivid.stages.composite.canvas import Canvas
from scenivid.stages.composite.filters import blurred, smoothstep, soft
from scenivid.stages.composite.textures.ground import Ground
from scenivid.stages.composite.textures.parameters import Film
from scenivid.stages.plane_tools import cv, enlarged, resized
from scenivid.stages.planes import Plane

_HALO = "#ff6030"
"""Light that the film's base reflects exposes mainly its red layer."""
_FADED = "#141a2a", "#f4e0d4"
"""Black and white of a fully faded print."""


def draw_film(canvas: Canvas, ground: Ground, film: Film) -> None:
    """Photograph the frame. The grain moves with the scene, since new grain in each frame would boil."""
    scale, size = ground.scale, ground.image.size
    pixel = scale * canvas.size[0] / size[0]
    luma = resized(ground.image.luma, ground.skin.shape)
    spared = 1 - 0.75 * ground.figure  # dark skin would turn pale and violet
    halo = film.halation * spared * _halo(luma * np.float32(ground.exposure**0.5), scale)
    # Both effects are linear at a given place: value · gain + offset.
    black, white = (np.float32(film.fade) * np.array(canvas.planes_of(code), np.float32) for code in _FADED)
    glow = canvas.planes_of(_HALO)
    gain = float(1 - film.fade + white[0])
    for index, plane in enumerate(canvas.chroma, 1):
        tint = (1.2 * glow[index] * halo + black[index] * spared) * (1 - luma) + white[index] * luma
        tint = enlarged(tint * (1 - ground.colourless), plane.shape)
        cv.addWeighted(soft(plane, pixel / canvas.step), 0.92 * gain, tint, 1, 0, dst=plane)
    lifted = 1 - ground.skin * smoothstep(luma, 0.06, 0.25)
    veil = enlarged(glow[0] * halo + black[0] * lifted, size)
    offset = enlarged(veil + ground.tooth("scene") * (0.02 * film.grain), canvas.size)
    np.multiply(
        soft(canvas.luma, min(0.3 + 0.5 * pixel, 1.3)), enlarged(gain - veil, canvas.size), out=canvas.luma
    )
    np.add(canvas.luma, offset, out=canvas.luma)


def _halo(luma: Plane, scale: float) -> Plane:
    """The light that spreads around highlights, 0..1. It saturates, so that small lamps have a halo too."""
    bright = smoothstep(luma, 0.5, 0.95)
    spread = 0.4 * blurred(bright, 3 * scale) + 0.6 * blurred(bright, 10 * scale)
    # A wide, pale surface is no highlight: a dark coat in front of it would turn red.
    share = 1 - 0.75 * smoothstep(blurred(bright, 30 * scale), 0.15, 0.45)
    return np.asarray(share * spread / (spread + 0.3) * (1 - soft(bright, 2 * scale)), np.float32)
