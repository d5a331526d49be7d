"""Outlines in ink, by a difference of Gaussians that is smoothed along the edges."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.effects.textures.inputs import TextureInput
from scenivid.effects.textures.parameters import Pen
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.filters import gaussian_blur, wide_blur
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize, resize_linear
from scenivid.motion.sampler import displace

_REACHES = 3.8, 1.5
"""Distance of the two samples in each pass of smoothing along edges, in pixels at 720p."""
_FAINTEST = 0.0025, 0.0026
"""Depth of the faintest valley that is drawn, and what is added to that inside areas of skin."""


def draw_pen(canvas: Canvas, inputs: TextureInput, pen: Pen, opacity: float) -> None:
    """Draw the lines of the stylized frame, the dark side of its edges, and the borders between colours."""
    sigma, size = max(0.5, 0.62 * pen.weight * inputs.scale), inputs.image.size
    # The square root gives a feature on dark skin nearly the contrast that it has on light skin.
    light = gaussian_blur(np.sqrt(inputs.image.luma * np.float32(inputs.exposure) + np.float32(0.02)), sigma)
    inner = cv.erode(inputs.skin, np.ones((7, 7), np.uint8))  # a face has few lines, and none around shadows
    valley = gaussian_blur(light, 1.5 * sigma) - light
    valley += cv.resize(_borders(inputs) * (1 - inner), size[::-1], interpolation=cv2.INTER_CUBIC)
    valley = _join_strokes(np.clip(valley, -0.02, 0.06, out=valley), inputs)
    # Among many edges only the strongest are drawn, or foliage and distant streets would fill with ink.
    clutter = wide_blur(resize(np.abs(valley), inner.shape), 5 * inputs.scale)
    limit = (_FAINTEST[0] + _FAINTEST[1] * inner) * pen.weight**0.65 + 0.55 * clutter
    lines = np.clip(cv.addWeighted(valley, 200, resize_linear(limit, size), -200, 0.5), 0, 1)
    lines = inputs.history.filter("pen", gaussian_blur(lines, 0.9 * sigma))
    lines = cv.resize(lines, canvas.size[::-1], interpolation=cv2.INTER_CUBIC)
    # Thresholding after the enlargement gives sharp lines at any resolution.
    # A higher level gives thinner lines, which a small frame needs.
    level = 0.22 + (0.52 - 0.3 * inputs.scale) / max(pen.weight, 1) ** 1.5
    blur = size[0] / canvas.size[0] / 3.2
    canvas.tint(
        0,
        0,
        ramp(lines, level - blur, level + blur),
        opacity,
        np.outer(canvas.planes_of(pen.color), (0, 0, 1)),
    )


def _borders(inputs: TextureInput) -> Plane:
    """Ridges between areas of different hue, which luma alone may not show; at the size of the chroma."""
    hues = [gaussian_blur(hue, 0.8 * inputs.scale) for hue in inputs.hues]
    slope = np.sqrt(sum(np.square(cv.Sobel(hue, -1, *axis)) for hue in hues for axis in ((1, 0), (0, 1))))
    slope = np.minimum(slope, 0.6)
    return np.asarray(
        np.clip(0.13 * inputs.scale * (slope - 1.1 * gaussian_blur(slope, 1.3)), 0, 0.01), np.float32
    )


def _join_strokes(plane: Plane, inputs: TextureInput) -> Plane:
    """Smooth a plane along the edges of the frame, which joins fragments into strokes."""
    tangents = _tangents(inputs)
    for reach in _REACHES:
        ahead, behind = (displace(plane, tangents * (way * inputs.scale)) for way in (reach, -reach))
        plane = cv.addWeighted(cv.add(ahead, behind, dst=ahead), 0.31, plane, 0.38, 0, dst=ahead)
    return plane


def _tangents(inputs: TextureInput) -> Plane:
    """The direction of edges, [h, w, 2]; its length, 0..1, is how well nearby edges agree on it."""
    light = np.sqrt(resize(inputs.image.luma, inputs.skin.shape) + np.float32(0.02))
    x, y = (cv.Sobel(light, -1, *axis) for axis in ((1, 0), (0, 1)))
    xx, yy = x * x, y * y
    # The structure tensor, as its trace and the cosine and sine of twice its angle.
    trace, cosine, sine = (gaussian_blur(part, 2.2 * inputs.scale) for part in (xx + yy, yy - xx, -2 * x * y))
    length = np.sqrt(cosine * cosine + sine * sine)
    weight = length / np.square(trace + np.float32(1e-4)) / 2
    along, down = (np.sqrt(np.maximum(part * weight, 0)) for part in (length + cosine, length - cosine))
    tangents = cv.merge([along, np.copysign(down, sine)])
    # The sign of a tangent is arbitrary, so it can't be interpolated.
    return np.asarray(cv.resize(tangents, inputs.image.size[::-1], interpolation=cv2.INTER_NEAREST))
