"""Watercolour and paper: layered washes, pooled edges, backruns, granulation and bleeding colour."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.effects.textures import patterns
from scenivid.effects.textures.inputs import TextureInput
from scenivid.effects.textures.parameters import Paper, Wash
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.filters import gaussian_blur, sobel_magnitude, stairs, to_uint8, wide_blur
from scenivid.imaging.jit.kernels import clamp, pixelwise
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize, resize_linear
from scenivid.motion.sampler import displace

_GLAZES = stairs([0.06, 0.19, 0.37, 0.57, 0.76, 0.92], [0, 0.12, 0.28, 0.47, 0.67, 0.85, 1.02], 0.025)
"""The brightness of six layers of paint and of bare paper, by the brightness that they stand for."""
_DARKS = 0.038, -0.008
"""Cb and Cr that are added to deep shadows, which painters mix from blue rather than black."""


def draw_wash(image: Canvas, inputs: TextureInput, wash: Wash) -> Canvas:
    """An image of the working size as transparent washes on white."""
    scale, half = inputs.scale, inputs.skin.shape
    tooth, pigment, x, y = inputs.noise(wash.anchor, with_stains=True)
    beige = smoothstep(inputs.hues[1], 0.055, 0.03) * smoothstep(resize(image.luma, half), 0.35, 0.5)
    skin = np.maximum(inputs.skin * (1 - beige), 0.7 * inputs.colourless)
    skin = resize_linear(gaussian_blur(skin, 2 * scale), image.size)
    lit = float(smoothstep(image.luma.mean(), 0.005, 0.05))  # a fade to black ends in black
    value = _lighten(
        gaussian_blur(_displace(image.luma, x, y, 0.7 * scale), 0.35 + 0.7 * scale), inputs, skin, lit
    )
    glazed = _glaze(value, skin, scale)
    pooled = gaussian_blur(np.clip(gaussian_blur(glazed, 3.2 * scale) - glazed, 0, 0.024), 0.9 * scale + 0.3)
    painted = inputs.history.filter("wash", _pool(glazed, pooled, x, wash.pooling))
    painted = _granulate(painted, pigment, tooth, y, skin, wash.granulation)

    now, was, plain, x, y = (resize(plane, half) for plane in (painted, image.luma, value, x, y))
    # Colour is as strong as the pigment is dense.
    dense = np.clip((1.15 - now) / np.maximum(1.15 - plain, 0.15), 0, 1.5) * smoothstep(now, 1.1, 0.8)
    gain = dense * np.sqrt((plain + 0.1) / (was + 0.1)) * (1.2 - 0.15 * inputs.skin)
    tinted = lit * (1 - inputs.colourless)
    dark = tinted * smoothstep(now, 0.65, 0.2) * (1 - inputs.figure)
    mixed = 0.04 * tinted * np.minimum(1 - now, 0.3) * (1 - 0.7 * inputs.skin)
    chroma = []
    for name, plane, tint, noise in zip(("wash Cb", "wash Cr"), image.chroma, _DARKS, (x, y), strict=True):
        bled = _displace(gaussian_blur(plane, 1.5 * scale), y, x, 1.1 * scale) * gain + tint * dark
        separated = mixed * wide_blur(noise, 9 * scale)  # the pigments of a mixture settle apart
        chroma.append(inputs.history.filter(name, bled) + separated)
    return Canvas(painted, np.stack(chroma), image.matrix)


def draw_paper(canvas: Canvas, display_size: tuple[int, int], inputs: TextureInput, paper: Paper) -> None:
    """Multiply the frame by a sheet of paper that is lit from the upper left."""
    white, *tints = canvas.planes_of(paper.color)
    slope = np.array([[-1, -1, 0], [-1, 0, 1], [0, 1, 1]], np.float32) * (0.01 * paper.tooth)
    relief = cv.filter2D(inputs.noise(paper.anchor)[0], -1, slope, delta=white)
    luma = resize(canvas.luma, canvas.chroma.shape[1:])
    for plane, tint in zip(canvas.chroma, tints, strict=True):
        cv.addWeighted(plane, white, luma, tint, 0, dst=plane)
    relief = cv.resize(relief, canvas.size[::-1], interpolation=cv2.INTER_CUBIC)
    if canvas.size[0] > 2.7 * inputs.image.size[0]:  # without finer fibres, a large frame looks out of focus
        fibres = inputs.anchored(paper.anchor).rigid(patterns.tooth(0.6), display_size)
        fibres = cv.resize(fibres, canvas.size[::-1], interpolation=cv2.INTER_AREA)
        gain = 0.0009 * paper.tooth
        cv.addWeighted(relief, 1, fibres, gain, -128 * gain, dst=relief, dtype=cv2.CV_32F)
    np.multiply(canvas.luma, relief, out=canvas.luma)


def _lighten(luma: Plane, inputs: TextureInput, skin: Plane, lit: float) -> Plane:
    """Lighten the image, since the paper shines through the paint. Skin keeps most of its depth."""
    shadows = 0.15 * (1 - 0.7 * inputs.colourless) * (1 - gaussian_blur(inputs.figure, 3 * inputs.scale))
    return _lift(luma, skin, resize_linear(shadows, luma.shape), inputs.exposure**0.7, lit)


@pixelwise
def _lift(luma: Plane, skin: Plane, shadows: Plane, gain: float, lit: float) -> Plane:
    out = np.empty_like(luma)
    for i in range(len(out)):
        midtones = 0.5 * gain * (1.0 - skin[i] * min(1.2 - 0.5 * luma[i], 1.1))
        floor = lit * (0.075 + shadows[i] * (1.0 - luma[i]))
        out[i] = 0.97 * luma[i] + floor * (1.0 - luma[i]) + midtones * luma[i] * (1.1 - luma[i])
    return out


@pixelwise
def _pool(glazed: Plane, pooled: Plane, noise: Plane, amount: float) -> Plane:
    """Darken the edges of layers, where pigment collects."""
    out = np.empty_like(glazed)
    for i in range(len(out)):
        out[i] = clamp(glazed[i] * (1.0 - amount * 10.5 * pooled[i] * (1.0 + 0.3 * noise[i])), 0.0, 1.0)
    return out


@pixelwise
def _granulate(
    painted: Plane, pigment: Plane, tooth: Plane, noise: Plane, skin: Plane, amount: float
) -> Plane:
    """Vary the pigment's density d as in Bousseau et al. 2006: C' = C − (C − C²)(d − 1)."""
    out = np.empty_like(painted)
    for i in range(len(out)):
        value = clamp(painted[i], 0.0, 1.0)
        density = 0.3 * pigment[i] - amount * 0.105 * tooth[i] * (1.0 + 0.2 * noise[i])
        out[i] = value - value * (1.0 - value) * density * (1.0 - 0.3 * skin[i]) * (0.8 + 0.4 * value)
    return out


def _glaze(value: Plane, skin: Plane, scale: float) -> Plane:
    """Divide shading into layers with hard edges. Even areas and skin are painted wet in wet, without."""
    broad = gaussian_blur(value, 2 * scale)
    small = resize(broad, tuple(-(-side // 2) for side in broad.shape))
    dry = resize_linear(
        smoothstep(gaussian_blur(sobel_magnitude(small), scale) * scale, 0.01, 0.06), value.shape
    ) * (0.75 - 0.45 * skin)
    step = cv.LUT(to_uint8(broad), _GLAZES) - np.minimum(broad, 1.02)
    return np.asarray(np.clip(value + dry * step, 0, 1))


def _displace(plane: Plane, x: Plane, y: Plane, pixels: float) -> Plane:
    return displace(plane, (x * pixels, y * pixels))
