"""The rest of a person: flat skin on hands and arms, and one outline around the figure."""

from __future__ import annotations

from collections.abc import Iterator

import cv2
import numpy as np

from scenivid.stages.composite.canvas import Box, Canvas
from scenivid.stages.composite.people.face import Face
from scenivid.stages.composite.people.geometry import (
    Array,
    View,
    blurred,
    bounds,
    chained,
    ellipse,
    gradient,
    inverted,
    mapped,
    ramps,
    translation,
    warped,
)
from scenivid.stages.composite.people.matte import Matte
from scenivid.stages.composite.people.regions import relative_tones
from scenivid.stages.composite.scene import Scene
from scenivid.stages.plane_tools import cv, resized

_JAW_REACH = 2.0
"""Head units on each side of the chin that `shape_jaw` moves."""
_SKIN_SPREAD = np.array([[0.55, 0.085, 0.1]], np.float32) ** -2
"""How far `relative_tones` of a hand may lie from the face's, as weights of their squares."""
_BAND = 48
"""Rows of the matte that are drawn at a time, so that only the pixels near what is drawn are touched."""


def draw_outline(result: Canvas, matte: Matte, unit: float, opacity: float) -> None:
    """Draw the outline; `unit` is the size of the largest head. It fades out where the matte is vague."""
    zoom = result.size[1] / matte.values.shape[1]
    window = matte.window()
    smooth = blurred(matte.values[window], float(np.clip(0.022 * unit / zoom, 0.7, 2.4)))
    slope = gradient(smooth)
    distance = (smooth - 0.5) * zoom / (slope + 1e-3)
    sure = ramps(slope * max(0.03 * unit / zoom, 1), 0.06, 0.14) * (0.66 * opacity)
    half = float(np.clip(0.013 * unit, 0.55, 1.4 * zoom))
    both = cv.merge([distance.clip(-6 * zoom, 6 * zoom), sure, sure])
    for box, matrix in _patches((abs(distance) < half + zoom) & (sure > 0), window, matte, result.size):
        luma, chroma = _planes(result, box)
        distance, sure, _ = cv.split(warped(both, matrix, luma.shape))
        # Ink darkens what is there, which keeps it in the scene's light and the style's colours.
        kept = 1 - ramps(abs(distance), half + 0.5, half - 0.5) * sure
        luma *= kept
        chroma *= resized(kept, chroma.shape[1:])


def flatten_skin(scene: Scene, matte: Matte, faces: list[Face], skin: Array, opacity: float) -> None:
    """Reduce the skin of hands and arms to two tones. Edges and lines stay those of the stylized frame.

    Args:
        skin: the colour of a face in the source.
    """
    size, (rows, columns) = scene.result.size, (window := matte.window())
    person = matte.values[window]
    to_frame = chained(inverted(matte.to_values(size)), translation(columns.start, rows.start))
    to_frame = chained(to_frame, np.array([[2, 0, 0.5], [0, 2, 0.5]]))
    view = View(to_frame, ((len(person) + 1) // 2, (person.shape[1] + 1) // 2))
    distance = cv.transform(relative_tones(view.read(scene.source), skin) ** 2, _SKIN_SPREAD)
    found = ramps(distance, 4, 1.5) * person[::2, ::2]
    for face in faces:
        head = mapped(chained(inverted(to_frame), face.matrix), ellipse((0, -0.2), 2.1, 2.7))
        cv.fillPoly(found, [head.astype(np.int32)], 0)
    found = ramps(blurred(found, 1.0), 0.35, 0.7)
    if found.sum() < 4:
        return
    luma = warped(scene.result.luma, to_frame, view.size)
    level = float((luma * found).sum() / found.sum())
    # A tone curve with two plateaus, as the change that it makes to each of 256 levels.
    places = np.array([0.5, 0.62, 0.85, 0.89, 1.3, 1.5]) * level
    change = np.interp(
        np.linspace(0, 1, 256), places, np.array([0.5, 0.78, 0.78, 1.05, 1.05, 1.5]) * level - places
    )
    table = (change * 0.9 * opacity).astype(np.float32)
    weight = resized(found, person.shape) * person
    for box, matrix in _patches(weight > 0.05, window, matte, size):
        luma, _ = _planes(scene.result, box)
        luma += cv.LUT(cv.convertScaleAbs(luma, alpha=255), table) * warped(weight, matrix, luma.shape)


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
    box = box[0] & ~1, box[1] & ~1, box[2] & ~1, box[3] & ~1
    luma, chroma = _planes(result, box)
    if not chroma.size:
        return
    cells = (np.mgrid[:32, :32][::-1].transpose(1, 2, 0) + 0.5) / 32
    x, y = mapped(inverted(face.matrix), box[:2] + cells * luma.shape[::-1]).transpose(2, 0, 1)
    near = np.interp(abs(x - middle), [0, 1.0, _JAW_REACH - 0.1], [1, 1, 0])
    narrower = (x - middle) * near * np.interp(y, [0.2, 1.2, chin, chin + 1.0], [0, 0.085, 0.13, 0])
    shorter = near * np.interp(y, [0.2, 0.8, chin, chin + 1.0], [0, 0.035, 0.13, 0])
    shift = blurred((np.dstack([narrower, shorter]) @ face.matrix[:, :2].T * amount).astype(np.float32), 0.9)
    for planes, step, how in (([luma], 1, cv2.INTER_CUBIC), (list(chroma), result.step, cv2.INTER_LINEAR)):
        field = cv.resize(shift / step, planes[0].shape[::-1])
        for plane in planes:
            plane[:] = cv.remap(
                plane, field, None, how | cv2.WARP_RELATIVE_MAP, borderMode=cv2.BORDER_REPLICATE
            )


def _planes(canvas: Canvas, box: Box) -> tuple[Array, Array]:
    """Views of the luma and the chroma in a box with even sides."""
    left, top, right, bottom = box
    step = canvas.step
    return canvas.luma[top:bottom, left:right], canvas.chroma[
        :, top // step : bottom // step, left // step : right // step
    ]


def _patches(
    where: Array, window: tuple[slice, slice], matte: Matte, size: tuple[int, int]
) -> Iterator[tuple[Box, Array]]:
    """Disjoint boxes of the frame that cover `where`, a window of the matte, each with its map to `where`."""
    rows, columns = window[0].start, window[1].start
    to_where = chained(translation(-columns, -rows), matte.to_values(size))
    scale = np.array(size[::-1]) / matte.values.shape[::-1]
    bands = np.logical_or.reduceat(where, np.arange(0, len(where), _BAND)).astype(np.uint8)
    used = cv.morphologyEx(
        cv.dilate(bands, np.ones((1, 3), np.uint8)), cv2.MORPH_CLOSE, np.ones((1, 15), np.uint8)
    )
    for (band, left), (_, right) in np.argwhere(np.diff(used, prepend=0, append=0)).reshape(-1, 2, 2):
        corners = np.array([(left, band * _BAND), (right, min((band + 1) * _BAND, len(where)))])
        corners = np.rint((corners + np.array([columns, rows])) * scale / 2) * 2
        x0, y0, x1, y1 = np.minimum(corners, size[::-1]).astype(int).ravel().tolist()
        if x0 < x1 and y0 < y1:
            yield (x0, y0, x1, y1), chained(to_where, translation(x0, y0))
