"""Watercolour and paper, after Bousseau et al. 2006, "Interactive watercolor rendering"."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.stages.composite.canvas import Canvas
from scenivid.stages.composite.filters import blurred, smoothstep, soft, stairs, steepness, to_bytes
from scenivid.stages.composite.textures import patterns
from scenivid.stages.composite.textures.ground import Ground
from scenivid.stages.composite.textures.parameters import Paper, Wash
from scenivid.stages.plane_tools import FETCH, cv, enlarged, resized
from scenivid.stages.planes import Plane

_GLAZES = stairs([0.19, 0.37, 0.57, 0.76, 0.92], [0.12, 0.28, 0.47, 0.67, 0.85, 1.02], 0.025)
"""The brightness of five layers of paint and of bare paper, by the brightness that they stand for."""
_DARKS = 0.038, -0.008
"""Cb and Cr that are added to deep shadows, which painters mix from blue rather than black."""


def washed(image: Canvas, ground: Ground, wash: Wash) -> Canvas:
    """An image of the working size as transparent washes on white."""
    scale, half = ground.scale, ground.skin.shape
    stains = ground.anchored(wash.anchor).advected(patterns.stains(scale), image.size)
    pigment, x, y = map(patterns.deviations, cv.split(stains))
    beige = smoothstep(ground.hues[1], 0.055, 0.03) * smoothstep(resized(image.luma, half), 0.35, 0.5)
    skin = enlarged(soft(ground.skin * (1 - beige), 2 * scale), image.size)
    luma = soft(_displaced(image.luma, x, y, 0.7 * scale), 0.35 + 0.7 * scale)
    # The paper shines through the paint, so all is lighter than in the source, but skin keeps its depth.
    value = (
        0.075
        + 0.905 * luma
        + (0.62 * ground.exposure**0.7) * (1 - skin * np.minimum(1.2 - 0.5 * luma, 1.1)) * luma * (1.1 - luma)
    )
    glazed = _glazed(value, skin, scale)
    pooled = soft(np.clip(soft(glazed, 3.2 * scale) - glazed, 0, 0.024), 0.9 * scale + 0.3)
    painted = np.clip(glazed * (1 - wash.pooling * 10.5 * pooled * (1 + 0.3 * x)), 0, 1)
    painted = np.clip(ground.history.steadied("wash", painted), 0, 1)
    # Bousseau's model of pigment density: C' = C − (C − C²)(d − 1)
    density = 0.3 * pigment - wash.granulation * 0.105 * ground.tooth(wash.anchor) * (1 + 0.2 * y)
    density *= (1 - 0.3 * skin) * (0.6 + 0.7 * painted)
    painted -= painted * (1 - painted) * density

    now, was, plain, x, y = (resized(plane, half) for plane in (painted, image.luma, value, x, y))
    # Colour is as strong as the pigment is dense.
    gain = np.sqrt((plain + 0.1) / (was + 0.1)) * np.clip(
        (1.15 - now) / np.maximum(1.15 - plain, 0.15), 0, 1.5
    )
    gain *= (1.2 - 0.15 * ground.skin) * smoothstep(now, 1.1, 0.8)
    dark = smoothstep(now, 0.65, 0.2) * (1 - ground.figure) * (1 - ground.colourless)
    mixed = 0.04 * np.minimum(1 - now, 0.3) * (1 - 0.7 * ground.skin) * (1 - ground.colourless)
    chroma = [
        ground.history.steadied(
            name, _displaced(soft(plane, 1.5 * scale), y, x, 1.1 * scale) * gain + tint * dark
        )
        + mixed * blurred(noise, 9 * scale)  # the pigments of a mixture separate
        for name, plane, tint, noise in zip(("wash Cb", "wash Cr"), image.chroma, _DARKS, (x, y), strict=True)
    ]
    return Canvas(painted, np.stack(chroma), image.matrix)


def draw_paper(canvas: Canvas, ground: Ground, paper: Paper) -> None:
    """Multiply the frame by a sheet of paper that is lit from the upper left."""
    white, *tints = canvas.planes_of(paper.color)
    slope = np.array([[-1, -1, 0], [-1, 0, 1], [0, 1, 1]], np.float32) * (0.01 * paper.tooth)
    relief = cv.filter2D(ground.tooth(paper.anchor), -1, slope, delta=white)
    luma = resized(canvas.luma, canvas.chroma.shape[1:])
    for plane, tint in zip(canvas.chroma, tints, strict=True):
        cv.addWeighted(plane, white, luma, tint, 0, dst=plane)
    relief = cv.resize(relief, canvas.size[::-1], interpolation=cv2.INTER_CUBIC)
    if canvas.size[0] > 2.7 * ground.image.size[0]:  # without finer fibres, a large frame looks out of focus
        fibres = ground.anchored(paper.anchor).rigid(patterns.tooth(0.6), canvas.size)
        gain = 0.0009 * paper.tooth
        cv.addWeighted(relief, 1, fibres, gain, -128 * gain, dst=relief, dtype=cv2.CV_32F)
    np.multiply(canvas.luma, relief, out=canvas.luma)


def _glazed(value: Plane, skin: Plane, scale: float) -> Plane:
    """Divide shading into layers with hard edges. Even areas and skin are painted wet in wet, without."""
    broad = soft(value, 2 * scale)
    small = resized(broad, tuple(-(-side // 2) for side in broad.shape))
    slope = steepness(small)
    dry = enlarged(smoothstep(soft(slope, scale) * scale, 0.01, 0.06), value.shape) * (0.75 - 0.45 * skin)
    return np.asarray(
        np.clip(value + dry * (cv.LUT(to_bytes(broad), _GLAZES) - np.minimum(broad, 1.02)), 0.05, 1)
    )


def _displaced(plane: Plane, x: Plane, y: Plane, pixels: float) -> Plane:
    return np.asarray(cv.remap(plane, x * pixels, y * pixels, FETCH, borderMode=cv2.BORDER_REPLICATE))
