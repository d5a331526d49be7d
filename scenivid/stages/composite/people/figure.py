"""The rest of a person: flat skin on hands and arms, and one outline around the figure."""

from __future__ import annotations

from collections.abc import Iterator

import cv2
import numpy as np

from scenivid.stages.composite.canvas import Box, Canvas
from scenivid.stages.composite.people.face import Face
from scenivid.stages.composite.people.geometry import (
    Array,
    blurred,
    bounds,
    chained,
    ellipse,
    inverted,
    mapped,
    ramps,
    warped,
)
from scenivid.stages.composite.people.matte import Matte
from scenivid.stages.composite.people.palette import Palette
from scenivid.stages.composite.people.regions import LUMA, relative_tones
from scenivid.stages.composite.scene import Scene
from scenivid.stages.plane_tools import cv, resized

_JAW_REACH = 2.0
"""Head units on each side of the chin that `shape_jaw` moves."""
_BAND = 32
"""Rows of the matte that are drawn at a time, so that only the pixels near what is drawn are touched."""


def draw_outline(result: Canvas, matte: Matte, unit: float, opacity: float) -> None:
    """Draw the outline; `unit` is the size of the largest head. It fades out where the matte is vague."""
    zoom = result.size[1] / matte.values.shape[1]
    smooth = blurred(matte.values, float(np.clip(0.022 * unit / zoom, 0.7, 2.4)))
    slope = cv.magnitude(*(cv.Sobel(smooth, -1, *order, scale=1 / 8) for order in ((1, 0), (0, 1))))
    distance = ((smooth - 0.5) / (slope + 1e-3)).clip(-6, 6) * zoom
    sure = ramps(slope * max(0.03 * unit / zoom, 1), 0.06, 0.14) * (0.85 * opacity)
    half = float(np.clip(0.013 * unit, 0.55, 1.4 * zoom))
    for box, to_matte, size in _patches((abs(distance) < half + zoom) & (sure > 0), matte, result.size):
        alpha = ramps(abs(warped(distance, to_matte, size)), half + 0.5, half - 0.5) * warped(
            sure, to_matte, size
        )
        # Ink darkens what is there, which keeps it in the scene's light and the style's colours.
        result.over(box, result.read(box) * np.float32(0.25), alpha)


def flatten_skin(
    scene: Scene, matte: Matte, faces: list[Face], skin: Array, palette: Palette, opacity: float
) -> None:
    """Paint skin away from the heads in the face's two tones; lines between fingers stay.

    Args:
        skin: its colour in the source.
    """
    source = resized(scene.small, matte.values[::2, ::2].shape)
    tones = relative_tones(source, skin)
    distance = cv.transform(tones**2, np.array([[1 / 0.55**2, 1 / 0.085**2, 1 / 0.085**2]], np.float32))
    found = ramps(distance, 4, 1.5) * matte.values[::2, ::2]
    for face in faces:
        head = (
            mapped(chained(matte.to_values(scene.result.size), face.matrix), ellipse((0, -0.2), 2.1, 2.7)) / 2
        )
        cv.fillPoly(found, [head.astype(np.int32)], 0)
    weight = resized(ramps(blurred(found, 1.2), 0.45, 0.8), matte.values.shape) * ramps(
        matte.values, 0.6, 0.9
    )
    light = resized(blurred(tones[..., 0] * found, 1.5) / (blurred(found, 1.5) + 1e-3), matte.values.shape)
    paints = np.column_stack([palette.shade - palette.skin, palette.skin])
    paints = palette.saturation * paints + (1 - palette.saturation) * (LUMA @ paints)
    for box, to_matte, size in _patches(weight > 0.02, matte, scene.result.size):
        luma = scene.result.luma[box[1] : box[3], box[0] : box[2]]
        plain = ramps(luma / (cv.blur(luma, (9, 9)) + 0.01), 0.86, 0.95)
        shaded = ramps(warped(light, to_matte, size), -0.24, -0.27)
        colours = cv.merge([shaded * float(slope) + float(base) for slope, base in paints])
        scene.result.over(box, colours, warped(weight, to_matte, size) * plain * (0.85 * opacity))


def shape_jaw(result: Canvas, face: Face, amount: float) -> None:
    """Narrow the jaw and shorten the chin a little, as character designs do, by warping what has been drawn.

    Every face changes by the same few percent, so that faces differ as much as before.
    """
    mesh = face.mesh
    middle, chin = float(mesh[[172, 397, 152], 0].mean()), float(mesh[152, 1])
    corners = np.array([(x + middle, y) for x in (-_JAW_REACH, _JAW_REACH) for y in (0.1, chin + 1.1)])
    box = bounds(mapped(face.matrix, corners), result.size)
    if box is None:
        return
    for plane in (result.luma, *result.chroma):
        step = result.size[0] // len(plane)
        region = plane[box[1] // step : box[3] // step, box[0] // step : box[2] // step]
        if not region.size:
            continue
        cells = (np.mgrid[:32, :32][::-1].transpose(1, 2, 0) + 0.5) / 32
        x, y = mapped(inverted(face.matrix), box[:2] + cells * region.shape[::-1] * step).transpose(2, 0, 1)
        x = x - middle
        near = np.interp(abs(x), [0, 1.0, _JAW_REACH - 0.1], [1, 1, 0])
        narrower = x * near * np.interp(y, [0.2, 1.2, chin, chin + 1.0], [0, 0.085, 0.13, 0])
        shorter = near * np.interp(y, [0.2, 0.8, chin, chin + 1.0], [0, 0.035, 0.13, 0])
        shift = np.dstack([narrower, shorter]) @ face.matrix[:, :2].T * (amount / step)
        shift = resized(blurred(shift.astype(np.float32), 0.9), region.shape)
        how = (cv2.INTER_CUBIC if plane is result.luma else cv2.INTER_LINEAR) | cv2.WARP_RELATIVE_MAP
        region[:] = cv.remap(region, shift, None, how, borderMode=cv2.BORDER_REPLICATE)


def _patches(
    where: Array, matte: Matte, size: tuple[int, int]
) -> Iterator[tuple[Box, Array, tuple[int, int]]]:
    """Disjoint boxes of the frame that cover `where`, each with its map to the matte and its size."""
    scale = np.array(size[::-1]) / where.shape[::-1]
    for top in range(0, len(where), _BAND):
        used = cv.dilate(where[top : top + _BAND].any(0).astype(np.uint8)[None], np.ones((1, 7), np.uint8))[0]
        for left, right in np.flatnonzero(np.diff(used, prepend=0, append=0)).reshape(-1, 2):
            corners = np.array([(left, top), (right, top + _BAND)]) * scale
            x0, y0, x1, y1 = np.minimum(np.rint(corners / 2) * 2, size[::-1]).astype(int).ravel().tolist()
            if x0 < x1 and y0 < y1:
                to_matte = chained(matte.to_values(size), np.array([[1.0, 0, x0], [0, 1, y0]]))
                yield (x0, y0, x1, y1), to_matte, (y1 - y0, x1 - x0)
