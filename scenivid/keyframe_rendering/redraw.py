"""Redraws what tracking can't propagate from a keyframe: closed eyes, an open mouth, disoccluded background.

The keyframe's source is warped exactly as its paint is. Wherever the frame differs from that, the paint is
replaced by the prediction of a `ColourRegressor`. No state is kept, so the keyframe's own pixels return as
soon as the source looks like the keyframe again.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.imaging.filters import square_kernel
from scenivid.imaging.planes import Plane, cv
from scenivid.keyframe_rendering.correspondences import (
    Correspondences,
    Mask,
    in_bounds,
    sample_exemplars,
    warp,
)
from scenivid.keyframe_rendering.flow import figure_mask
from scenivid.keyframe_rendering.regression import CONTEXT_PX, ColourRegressor
from scenivid.pixels import Bitmap

NEUTRAL_TEXTURE = 128
"""The value of the brush texture in `Exemplar.guide` that leaves a colour unchanged."""
OPAQUE_LABEL = 128
"""`Exemplar.labels` from this value on are opaque strokes of one colour, which hide changes beneath them."""
_NOISE_FLOOR = 3.5
"""Difference, in 8-bit levels, that noise and compression leave in `detect_change`."""
_ACTIVITY_GAIN = 1.2
"""Factor on the mean difference of a wide neighbourhood that is added to the noise floor: in water or foliage
everything differs a little, and redrawing it in every frame would flicker."""
_MAX_LIGHTING = 20
"""Largest smooth change of brightness or colour, in 8-bit levels, that counts as lighting."""
_DOWNSCALE = 8
"""Factor by which images are reduced to average over wide neighbourhoods."""
_GROW_PX = 11
"""Diameter by which changes are grown, to include the lines that were painted around them."""
_MAX_STRETCH = 0.5
"""Gradient of the offsets, in pixels per pixel, from which paint near a change is redrawn too."""
_FEATURE_CHANGED = 0.2
"""Fraction of a painted feature, such as an eye, that must change to redraw all of it."""
_STROKE_CHANGED = 0.6
"""The same for an opaque stroke."""
_LAYER_MARGIN = 0.08
"""Distance from a transparent keyframe's paint, as a fraction of the frame, in which paint may be added."""
_RING_PX = 7
"""Width of the unchanged ring to which the colours of a redrawn area are matched."""
_CROSS = cv2.getStructuringElement(cv2.MORPH_CROSS, (3, 3))


@dataclass(frozen=True, eq=False)
class Exemplar:
    """A painted or synthesized keyframe, with the data needed to redraw parts of it."""

    paint: Bitmap
    """RGB, [H, W, 3], or premultiplied RGBA, [H, W, 4]."""
    guide: Bitmap | None = None
    """The source's RGB, and the brightness of the brush texture plus `NEUTRAL_TEXTURE`, [H, W, 4]."""
    labels: Bitmap | None = None
    """Labels of the connected areas of paint that the source doesn't explain, [H, W]; 0 elsewhere."""


def detect_change(image: Bitmap, expected: Bitmap) -> Bitmap:
    """Return how clearly two RGB images differ, 0 to 255, [H, W], ignoring lighting and one-pixel shifts."""
    height, width = image.shape[:2]
    coarse = max(1, width // _DOWNSCALE), max(1, height // _DOWNSCALE)
    image, expected = (cv.GaussianBlur(rgb, (3, 3), 0) for rgb in (image, expected))
    small = [cv2.resize(rgb, coarse).astype(np.int16) for rgb in (image, expected)]
    lighting = cv2.blur(np.clip(small[0] - small[1], -_MAX_LIGHTING, _MAX_LIGHTING), (9, 9)) + 128
    relit = cv.addWeighted(expected, 1, cv2.resize(lighting.astype(np.uint8), (width, height)), 1, -128)
    red, green, blue = cv2.split(cv2.max(outside_range(image, relit), outside_range(relit, image)))
    difference = cv2.blur(cv2.max(cv2.max(red, green), blue), (5, 5))
    activity = cv2.blur(cv2.resize(cv.min(difference, 16), coarse).astype(np.float32), (21, 21))
    floor = cv2.resize(_NOISE_FLOOR + _ACTIVITY_GAIN * activity, (width, height))
    return np.asarray(cv.convertScaleAbs(cv.max(difference / floor - 1.4, 0), alpha=450), np.uint8)


def grow_mask(mask: Bitmap, diameter: int = _GROW_PX) -> Bitmap:
    """Close the gaps of a soft mask, 0 to 255, dilate it and feather its border."""
    closed = cv2.morphologyEx(mask, cv2.MORPH_CLOSE, square_kernel(diameter // 2))
    wide = cv2.dilate(closed, np.ones((diameter - 4, diameter - 4), np.uint8))
    return np.asarray(cv2.blur(cv2.dilate(wide, _CROSS, iterations=2), (3, 3)), np.uint8)


def redraw(
    image: Bitmap,
    mapping: Correspondences,
    exemplars: Mapping[int, Exemplar],
    model: ColourRegressor,
    hidden: Mask | None = None,
) -> Bitmap:
    """Sample a frame's paint from the keyframes, and redraw it where their sources differ from the frame.

    Args:
        image: the frame, RGB, [H, W, 3].
        exemplars: the keyframes that `mapping` refers to, at the frame's size and with `guide` set.
        hidden: pixels that the caller will paint over, which needn't be redrawn.
    """
    paint = sample_exemplars({i: e.paint for i, e in exemplars.items()}, mapping, cv2.INTER_CUBIC)
    guide = sample_exemplars({i: e.guide for i, e in exemplars.items() if e.guide is not None}, mapping)
    change = detect_change(image, np.asarray(cv2.cvtColor(guide, cv2.COLOR_RGBA2RGB), np.uint8))
    inside = in_bounds(mapping.offset)
    tracked = None
    if paint.shape[2] == 4:  # what moves behind a transparent layer leaves its paint alone
        paint[~inside], change[~inside] = 0, 255
        tracked, alpha = paint.copy(), np.ascontiguousarray(paint[..., 3])
        near_paint = cv2.dilate(alpha, square_kernel(_LAYER_MARGIN * max(alpha.shape))) > 127
        extension = grow_mask(change * near_paint) * (alpha < 128)
        change *= cv2.erode(alpha, square_kernel(2)) > 127
    weight = grow_mask(np.maximum(change, _stretch_near(change, mapping))) if change.any() else change
    if tracked is not None:
        weight = np.maximum(weight, extension)
    for index, exemplar in exemplars.items():
        if exemplar.labels is not None:
            labels = warp(exemplar.labels, mapping.offset, cv2.INTER_NEAREST)
            labels *= mapping.index == index
            weight = _keep_strokes_intact(weight, change, labels, inside)
    if hidden is not None:
        weight[hidden] = 0
    for box, region in _regions(weight):
        mask = region if hidden is None else region & ~hidden[box]
        _blend_prediction(paint[box], image[box], guide[box][..., 3], weight[box], mask, model)
    return paint if tracked is None else _despeckle(paint, tracked)


def add_brush_texture(colours: Plane, texture: Bitmap) -> Plane:
    """Add brush texture, [n], to predicted colours, [n, 3 or 4], in place, and harden their alpha."""
    added = texture.astype(np.float32)[:, None] - NEUTRAL_TEXTURE
    if colours.shape[1] == 4:
        alpha = np.clip(2 * colours[:, 3:] / 255 - 0.5, 0, 1)
        colours *= 255 * alpha / np.maximum(colours[:, 3:], 1)
        added *= alpha
    colours[:, :3] += added
    return colours


def context_box(left: int, top: int, width: int, height: int) -> tuple[slice, slice]:
    """Return the rows and columns of a rectangle, plus the margin that predicting its colours needs."""
    rows = slice(max(0, top - CONTEXT_PX), top + height + CONTEXT_PX)
    return rows, slice(max(0, left - CONTEXT_PX), left + width + CONTEXT_PX)


def outside_range(image: Bitmap, reference: Bitmap) -> Bitmap:
    """Return by how much each value lies outside the range of its 3 × 3 neighbours in `reference`."""
    low, high = cv2.erode(reference, square_kernel(1)), cv2.dilate(reference, square_kernel(1))
    return np.asarray(cv2.max(cv2.subtract(image, high), cv2.subtract(low, image)), np.uint8)


def _stretch_near(change: Bitmap, mapping: Correspondences) -> Bitmap:
    """Find stretched paint next to a change, 0 to 255: optical flow pulls closed lips over an open mouth."""
    gradients = []
    for plane in mapping.offset:
        coarse = np.ascontiguousarray(plane[1::3, 1::3])
        for axis in ((1, 0), (0, 1)):
            gradient = cv.Sobel(coarse, -1, *axis, scale=1 / 24)
            gradients.append(cv2.convertScaleAbs(gradient - np.mean(gradient), alpha=255 / _MAX_STRETCH))
    stretch = cv2.resize(np.maximum.reduce(gradients), change.shape[::-1])
    near = cv2.dilate(cv2.blur(change, (7, 7)), square_kernel(_GROW_PX))
    return np.asarray(cv2.addWeighted(cv2.min(stretch, near), 2, near, 0, -255), np.uint8)


def _despeckle(paint: Bitmap, tracked: Bitmap) -> Bitmap:
    """Restore the tracked paint where the per-pixel prediction left specks or cracks in a layer's alpha."""
    added = paint[..., 3].astype(np.int16) - tracked[..., 3]
    differs = (added > 16) | ((added < -16) & (figure_mask(tracked[..., 3]) > 0))
    solid = cv2.morphologyEx((np.abs(added) > 127).view(np.uint8), cv2.MORPH_OPEN, square_kernel(2))
    speck = differs & (cv2.dilate(solid, square_kernel(3)) == 0)
    paint[speck] = tracked[speck]
    return paint


def _keep_strokes_intact(weight: Bitmap, change: Bitmap, labels: Bitmap, inside: Mask) -> Bitmap:
    """Adjust the redrawing weight so that each labelled stroke is either kept or redrawn entirely."""
    if not len(pixels := np.flatnonzero(labels)):
        return weight
    label, visible = labels.take(pixels), inside.take(pixels)
    area = np.maximum(np.bincount(label, visible, 256), 1)
    changed = np.bincount(label, change.take(pixels) * visible / 255, 256) / area
    opaque = np.arange(256) >= OPAQUE_LABEL
    removed = (changed > np.where(opaque, _STROKE_CHANGED, _FEATURE_CHANGED))[label]
    removed |= ~visible  # beyond the keyframe's border, strokes would be mirrored
    weight.put(pixels[opaque[label]], 0)
    if removed.any():
        mask = np.zeros_like(weight)
        mask.put(pixels[removed], 255)
        weight = np.maximum(weight, grow_mask(mask, 5))
    return weight


def _regions(weight: Bitmap) -> Iterator[tuple[tuple[slice, slice], Mask]]:
    """Yield a padded bounding box for each connected area to redraw, and the area's dilated mask in it."""
    with_ring = cv2.dilate((weight > 0).view(np.uint8), square_kernel(_RING_PX))
    count, labels, stats, _ = cv2.connectedComponentsWithStats(with_ring)
    for label in range(1, count):
        box = context_box(*stats[label, :4])
        yield box, labels[box] == label


def _blend_prediction(
    paint: Bitmap, image: Bitmap, texture: Bitmap, weight: Bitmap, region: Mask, model: ColourRegressor
) -> None:
    """Blend the model's prediction for a region into `paint`, in place."""
    mask = weight > 0
    mask[::4, ::4] = True  # a sample of the ring
    mask &= region
    pixels, result = np.flatnonzero(mask), np.ascontiguousarray(paint)
    colours = result.reshape(-1, paint.shape[2])
    tracked, opacity = colours.take(pixels, axis=0).astype(np.float32), weight.take(pixels) / np.float32(255)
    delta = add_brush_texture(model.predict(image, mask), texture.take(pixels)) - tracked
    if len(ring := delta[opacity == 0]):  # the user may have coloured this area unlike similar ones
        delta -= np.sort(ring, axis=0)[len(ring) // 2]
    colours[pixels] = np.clip(tracked + opacity[:, None] * delta + 0.5, 0, 255)
    paint[:] = result
