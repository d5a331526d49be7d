"""Colour film: a soft lens, halation, faded dyes and grain."""

from __future__ import annotations

import numpy as np

from scenivid.stages.composite.canvas import Canvas
from scenivid.stages.composite.filters import blurred, smoothstep, soft
from scenivid.stages.composite.textures.ground import Ground
from scenivid.stages.composite.textures.parameters import Film
from scenivid.stages.plane_tools import cv, enlarged, resized

_HALO = "#ff6030"
"""Light that the film's base reflects exposes mainly its red layer."""
_FADED = "#20283a", "#f4e0d4"
"""Black and white of a fully faded print."""


def draw_film(canvas: Canvas, ground: Ground, film: Film) -> None:
    """Photograph the frame. The grain moves with the scene, since new grain in each frame would boil."""
    scale, half = ground.scale, ground.skin.shape
    pixel = scale * canvas.size[0] / ground.image.size[0]
    small = resized(ground.image.luma, half)
    bright = smoothstep(small * np.float32(ground.exposure**0.5), 0.5, 0.95)
    spread = 0.4 * blurred(bright, 3 * scale) + 0.6 * blurred(bright, 10 * scale)
    halo = film.halation * spread / (spread + 0.35) * (1 - soft(bright, 2 * scale))  # beside highlights
    black, white = (film.fade * np.array(canvas.planes_of(code)) for code in _FADED)
    white[0] += 1 - film.fade
    span = (white - black).tolist()
    lit = 1 - ground.colourless
    glow, *tints = canvas.planes_of(_HALO)
    for index, plane in enumerate(canvas.chroma, 1):
        added = (
            halo * (1 - small) * tints[index - 1] * 1.2 + small * span[index] + float(black[index])
        ) * lit
        cv.addWeighted(
            soft(plane, 1.0 * pixel / canvas.step), span[0], enlarged(added, plane.shape), 1, 0, dst=plane
        )
    # The screen blend mode, followed by the fade: luma · gain + offset.
    light = enlarged(halo * glow, ground.image.size)
    gain = span[0] * (1 - light)
    offset = span[0] * light + float(black[0]) + ground.tooth("scene") * (0.02 * film.grain)
    np.multiply(soft(canvas.luma, 0.3 + 0.5 * pixel), enlarged(gain, canvas.size), out=canvas.luma)
    np.add(canvas.luma, enlarged(offset, canvas.size), out=canvas.luma)
