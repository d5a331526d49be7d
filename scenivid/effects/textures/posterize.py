"""Cel paint: flat tones from a limited set of brightnesses and hues."""

from __future__ import annotations

import math

import cv2
import numpy as np

from scenivid.effects.textures.inputs import TextureInput
from scenivid.effects.textures.parameters import Posterize
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.filters import blend, gaussian_blur, sobel_magnitude, stairs, to_uint8, wide_blur
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize, resize_linear

_HUES = 6, math.radians(-40)
"""The number of paints around the colour wheel, and the angle of one of them, sky blue, from the Cb axis."""
_SHADE = 0.042
"""Cb that is added to shadows, which cel painters take from a cooler paint."""


def draw_flat_tones(inputs: TextureInput, posterize: Posterize) -> Canvas:
    """The frame in flat paints, at the working size. Skin keeps its own hue and mean brightness."""
    luma = np.maximum(inputs.history.filter("paint", _tones(inputs, round(posterize.tones))), 0)
    small = resize(luma, inputs.skin.shape)
    blue, red = _even_skin(inputs, small)
    saturation, angle = np.sqrt(blue * blue + red * red), np.arctan2(red, blue)
    angle -= 0.9 * np.sin(_HUES[0] * (angle - _HUES[1])) / _HUES[0]
    saturation *= 1.25 * smoothstep(saturation, 0.0, 0.05)
    spared = inputs.figure * smoothstep(small, 0.4, 0.2)  # shadows on dark skin would turn blue
    shade = smoothstep(small, 1.05, 0.45) * smoothstep(small, 0.0, 0.15) * smoothstep(saturation, 0.35, 0.05)
    shade *= _SHADE * (1 - inputs.colourless) * (1 - spared)
    depth = small + np.float32(0.15)
    paints = saturation * np.cos(angle) * depth + shade, saturation * np.sin(angle) * depth + 0.15 * shade
    chroma = [
        inputs.history.filter(name, paint + inputs.skin * (1.06 * own * depth - paint))
        for name, paint, own in zip(("paint Cb", "paint Cr"), paints, (blue, red), strict=True)
    ]
    return Canvas(luma, np.stack(chroma), inputs.image.matrix)


def _tones(inputs: TextureInput, count: int) -> Plane:
    """The luma in steps, which are closer in the shadows, where the eye is more sensitive."""
    size, skin = inputs.image.size, inputs.skin
    luma = gaussian_blur(inputs.image.luma, 0.6 * inputs.scale)
    small = cv.bilateralFilter(resize(luma, skin.shape), 5, 0.06, 3)
    detail = luma - resize_linear(small, size)
    luma -= np.clip(detail, -0.04, 0.04)  # faint detail would fray the borders between tones
    shading = small - inputs.surface
    gentle = smoothstep(np.abs(shading / (inputs.surface + 0.01) - 0.03), 0.58, 0.22)
    luma -= resize_linear(
        0.85 * skin * gentle * shading, size
    )  # a face has one tone, and another for its shadows
    # Bright details among skin, which are the whites of the eyes, take a lighter paint.
    peaks = cv.morphologyEx(
        small, cv2.MORPH_TOPHAT, np.ones((2 * round(4 * inputs.scale) + 1,) * 2, np.uint8)
    )
    paler = smoothstep(wide_blur(inputs.hues[1], 6 * inputs.scale) - inputs.hues[1], 0.0, 0.035)
    glints = np.clip(peaks - 0.025, 0, 0.12) * paler
    luma += resize_linear(1.8 * glints * cv.erode(inputs.figure, None, iterations=8), size)
    paints = ((np.arange(count) + 0.85) / count) ** 1.4 / inputs.exposure**0.5
    paints = np.concatenate([[0], paints, [1]])
    edges, level = ((paints[1:] + paints[:-1]) / 2).tolist(), to_uint8(luma)
    hard, airbrushed = (
        cv.LUT(level, stairs(edges, paints.tolist(), width)) for width in (0.012, 0.55 / count)
    )
    # In wide, even areas one tone fades into the next, since a hard border would wander across them.
    slope = sobel_magnitude(small)
    share = smoothstep(wide_blur(np.minimum(slope, 0.08), 6 * inputs.scale) * inputs.scale, 0.003, 0.013)
    error = 0.92 * (blend(airbrushed, hard, share) - luma)
    bias = skin * wide_blur(resize(error, skin.shape) * skin, 25 * inputs.scale)
    luma += error
    lighter = (0.4 - 0.2 * skin) * smoothstep(
        small, 0.1, 0.5
    )  # paint on a lit cel is brighter than the scene
    return np.asarray(
        luma + resize_linear(lighter, size) * luma * (1 - luma) - resize_linear(0.8 * bias, size)
    )


def _even_skin(inputs: TextureInput, luma: Plane) -> list[Plane]:
    """`TextureInput.hues`, with the small variations within skin removed."""
    weight = inputs.skin * luma * luma + np.float32(1e-4)
    total = wide_blur(weight, 14 * inputs.scale)
    offsets = [wide_blur(hue * weight, 14 * inputs.scale) / total - hue for hue in inputs.hues]
    alike = inputs.skin * smoothstep(np.abs(offsets[0]) + np.abs(offsets[1]), 0.11, 0.06)
    return [
        gaussian_blur(hue + alike * offset, inputs.scale)
        for hue, offset in zip(inputs.hues, offsets, strict=True)
    ]
