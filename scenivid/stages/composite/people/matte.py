"""A steady person matte.

The segmenter takes clouds and houses for people when nobody is there, and it misses people who are small in
its input. So it only sees crops around people, and only regions connected to a known head are kept.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.flow.consistency import working_size
from scenivid.perception.people import MATTE_SIDE, PeopleModels
from scenivid.stages.composite.canvas import Box
from scenivid.stages.composite.people.geometry import Array, View, blurred, bounds, chained, ramps, warped
from scenivid.stages.composite.scene import Scene
from scenivid.stages.plane_tools import cv

_SIDE = 640
"""Long side of the matte, in pixels."""
_MOST_CROPS = 8
_STALE_PER_FRAME, _STALE_PER_PIXEL = 0.26, 0.15
"""The segmenter runs in every fourth frame while people are still, and in each while they move fast."""
_PADDING = 8
"""Pixels by which a figure continues beyond the frame, so that it gets no edge there."""
_SUM = np.ones((1, 3), np.float32)


@dataclass(frozen=True, eq=False)
class Matte:
    """Where people are."""

    values: Array
    """float32 in 0..1, [h, w], covering the frame at a reduced size."""
    staleness: float = 0.0
    """Grows from 0 with every frame and every movement for which the matte was only warped."""

    def to_values(self, size: tuple[int, int]) -> Array:
        """Affine map from the pixels of a frame of this height and width to those of `values`."""
        scale = np.array(self.values.shape[::-1]) / size[::-1]
        return np.column_stack([np.diag(scale), scale / 2 - 0.5])

    def window(self) -> tuple[slice, slice]:
        """The rows and columns of `values` in which there are people, with a margin."""
        x, y, width, height = cv.boundingRect((self.values > 0.2).astype(np.uint8))
        return slice(max(y - 8, 0), y + height + 8), slice(max(x - 8, 0), x + width + 8)

    def on(self, view: View, size: tuple[int, int]) -> Array:
        """The matte sampled on a view into a frame of this height and width."""
        padded = cv.copyMakeBorder(self.values, *[_PADDING] * 4, cv2.BORDER_REPLICATE)
        matrix = chained(self.to_values(size) + np.array([0, 0, _PADDING]), view.matrix)
        return warped(padded, matrix, view.size, cv2.BORDER_CONSTANT)


def next_matte(models: PeopleModels, scene: Scene, before: Matte | None, heads: Array) -> Matte | None:
    """The matte of this frame, or None if nobody is in it.

    Args:
        before: that of the previous frame. People in it are followed even if their heads aren't known.
        heads: [n, 3]: the centre of each known head, and its distance between the eyes, in pixels.
    """
    size = scene.source.size
    small = working_size(*size, _SIDE)
    heads = heads * (small[1] / size[1])
    if before is None:
        if not len(heads):
            return None
        # A first pass finds the extent of the bodies, which gives the second one tighter crops.
        carried = _connected(
            _segmented(models, scene, _crops(heads, None, small), small, mirror=True), heads, None
        )
    else:
        carried = scene.carried(before.values)
        staleness = before.staleness + _STALE_PER_FRAME + _STALE_PER_PIXEL * _movement(scene, before.values)
        if staleness < 1:
            return Matte(carried, staleness) if carried.max() > 0.5 else None
    found = _connected(_segmented(models, scene, _crops(heads, carried, small), small), heads, carried)
    if before is None:  # the two passes err in different places
        found = np.sqrt(found * cv.max(carried, 0.3 * found))
    else:
        change = found - carried
        found = carried + change * (0.3 + 0.7 * ramps(blurred(abs(change), 3), 0.1, 0.35))
    return Matte(found) if found.max() > 0.5 else None


def _movement(scene: Scene, matte: Array) -> float:
    """How far the fastest part of the figures has moved, in pixels of the matte."""
    if scene.motion is None:
        return np.inf
    flow = scene.motion[::4, ::4]
    inside = cv.resize(matte, flow.shape[1::-1], interpolation=cv2.INTER_NEAREST) > 0.1
    return float(abs(flow[inside]).max(initial=0)) * len(matte) / len(scene.motion)


def _crops(heads: Array, known: Array | None, size: tuple[int, int]) -> list[Box]:
    """Boxes for the segmenter: around each head with its body, and around known figures without a head.

    Neighbours share a box as long as their heads are large enough in it.
    """
    figures = np.array([[(0, 0), size[::-1]]]) if known is None else _extents(known)
    wanted: list[tuple[Array, Array]] = []
    for x, y, unit in sorted(heads.tolist(), key=lambda head: -head[2]):
        head = np.array([x, y]) + unit * np.array([(-2.5, -3), (2.5, 3)])
        body = np.array([x, y]) + unit * np.array([(-9, -5), (9, 28)])
        corners = np.vstack([head, *(one.clip(*body) for one in figures if _holds(one, np.array([x, y])))])
        wanted.append((head, np.array([corners.min(0), corners.max(0)])))
    wanted += [(one, one) for one in figures if known is not None]

    frame = np.array([(0, 0), size[::-1]])
    crops: list[Array] = []
    for needed, extent in wanted:
        needed, extent = needed.clip(*frame), extent.clip(*frame)
        side = np.ptp(extent, axis=0).max()
        if not any(_holds(one, needed) and np.ptp(one, axis=0).max() < 1.5 * side for one in crops):
            margin = np.maximum(0.7 * side - np.ptp(extent, axis=0), 0.1 * side) / 2
            crops.append(extent + np.array([-margin, margin]))
    return [box for crop in crops[:_MOST_CROPS] if (box := bounds(crop, size))]


def _holds(box: Array, points: Array) -> bool:
    return bool((box[0] <= points).all() and (points <= box[1]).all())


def _extents(matte: Array) -> Array:
    """Two corners of a box around each figure, with room to move, [n, 2, 2]."""
    solid = (matte[::2, ::2] > 0.5).astype(np.uint8)
    contours, _ = cv.findContours(solid, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
    boxes = 2 * np.array([cv.boundingRect(contour) for contour in contours]).reshape(-1, 2, 2)
    corners, sizes = boxes[boxes[:, 1].min(1) > 6].transpose(1, 0, 2)
    room = 0.08 * sizes.max(1, keepdims=True)
    return np.stack([corners - room, corners + sizes + room], axis=1)


def _segmented(
    models: PeopleModels, scene: Scene, crops: list[Box], size: tuple[int, int], mirror: bool = False
) -> Array:
    """The mean of the crops' mattes, in which tighter crops and their middles weigh more."""
    total, weights = np.zeros((2, *size), np.float32)
    scale = np.array(scene.source.size[::-1]) / size[::-1]
    for left, top, right, bottom in crops:
        step = np.array([right - left, bottom - top]) / MATTE_SIDE
        to_matte = np.column_stack([np.diag(step), np.array([left, top]) + step / 2 - 0.5])
        view = View(
            chained(np.column_stack([np.diag(scale), scale / 2 - 0.5]), to_matte), (MATTE_SIDE, MATTE_SIDE)
        )
        image = view.read(scene.source)
        found = cv.flip(models.matte(cv.flip(image, 1)), 1) if mirror else models.matte(image)
        found = cv.resize(_refined(image, found), (right - left, bottom - top))
        if len(crops) == 1:
            total[top:bottom, left:right] = found
            return total
        # Missing somebody is the segmenter's usual error, so a crop weighs more where it sees a person.
        weight = np.outer(*(np.hanning(side + 2)[1:-1] ** 0.5 / side for side in found.shape)) * (0.3 + found)
        total[top:bottom, left:right] += weight * found
        weights[top:bottom, left:right] += weight
    return np.asarray(total / (weights + 1e-12))


def _refined(image: Array, matte: Array) -> Array:
    """Move the edge to where the colour changes from that of the person nearby to that of the background."""
    half = cv.resize(image, None, fx=0.5, fy=0.5, interpolation=cv2.INTER_AREA)
    coarse = cv.resize(matte, half.shape[1::-1], interpolation=cv2.INTER_AREA)
    means = []
    for sure in (ramps(coarse, 0.8, 0.98), ramps(coarse, 0.2, 0.02)):
        weight = cv.merge([sure + 1e-4] * 3)
        means.append(cv.resize(blurred(half * weight, 2.6) / blurred(weight, 2.6), image.shape[1::-1]))
    span = means[0] - means[1]
    contrast = cv.transform(span * span, _SUM)
    by_colour = (cv.transform((image - means[1]) * span, _SUM) / (contrast + 1e-4)).clip(0, 1)
    soft = blurred(matte, 1.6)
    matte = matte**1.4  # its doubts are mostly background
    trust = 0.75 * ramps(contrast, 0.005, 0.06) * ramps(abs(soft - 0.5), 0.49, 0.38)
    return blurred(matte + trust * (by_colour - matte), 0.7)


def _connected(matte: Array, heads: Array, known: Array | None) -> Array:
    """Only the regions that contain a head or overlap what is known to be a person."""
    count, labels = cv.connectedComponents((matte[::2, ::2] > 0.5).astype(np.uint8))
    keep = np.zeros(count, np.uint8)
    if known is not None:
        overlap = np.bincount(labels[known[::2, ::2] > 0.5], minlength=count)
        keep[overlap > 0.3 * np.bincount(labels.ravel(), minlength=count)] = 1
    places = (heads[:, :2] / 2).astype(int).clip(0, np.array(labels.shape[::-1]) - 1)
    keep[labels[places[:, 1], places[:, 0]]] = 1
    keep[0] = 0
    near = cv.dilate(keep[labels], np.ones((5, 5), np.uint8))
    return np.asarray(matte * cv.resize(near, matte.shape[::-1], interpolation=cv2.INTER_NEAREST))
