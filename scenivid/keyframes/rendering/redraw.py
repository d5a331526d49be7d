"""Redraws what tracking can't carry from a keyframe: shut eyes, an open mouth, uncovered background.

The keyframe's source is warped exactly as its paint is. Wherever the frame differs from that, the paint is
replaced by the prediction of `Regression`. Nothing is remembered, so the keyframe's own pixels return as soon
as the source looks like the keyframe again.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.imaging.planes import Plane, cv
from scenivid.keyframes.rendering.correspondences import (
    Correspondences,
    Mask,
    inside,
    sample_exemplars,
    sampled,
)
from scenivid.keyframes.rendering.figure import figures
from scenivid.keyframes.rendering.regression import REACH, Regression
from scenivid.pixels import Bitmap

NO_MARKS = 128
"""The value of `Exemplar.guide`'s fourth channel where brush marks change nothing."""
COVERING = 128
"""Labels from this value on are strokes of one colour, which hide what changes beneath them."""
_NOISE = 3.5
"""Difference, of 255, that noise and compression leave after the comparison's tolerance."""
_BUSY = 1.2
"""Factor on the mean difference of a wide neighbourhood that is added to the noise: in water or foliage
everything differs a little, and redrawing it in every frame would flicker."""
_LIGHT = 20
"""Largest slow change of brightness or colour, of 255, that counts as lighting."""
_COARSE = 8
"""Factor by which images are reduced for such wide averages."""
_GROW = 11
"""Diameter in pixels by which changes are widened, to include the lines that were painted around them."""
_STRETCH = 0.5
"""Change of the shift from one pixel to the next from which paint near a change is redrawn too."""
_REMOVED = 0.2, 0.6
"""Share of a feature (a painted eye) and of a covering stroke that must change for all of it to be
redrawn."""
_NEAR_LAYER = 0.08
"""Distance from a transparent keyframe's paint, as a share of the frame, within which paint may be added."""
_RING = 7
"""Width in pixels of the unchanged ring to which the colours of a redrawn area are matched."""
_CROSS = cv2.getStructuringElement(cv2.MORPH_CROSS, (3, 3))
Box = tuple[slice, slice]


@dataclass(frozen=True, eq=False)
class Exemplar:
    """A painted keyframe or a synthesized one, with what is needed to redraw parts of it."""

    paint: Bitmap
    """RGB, [H, W, 3]; or RGB multiplied by alpha, and alpha, [H, W, 4]."""
    guide: Bitmap | None = None
    """The source's RGB and the brightness of the brush marks plus `NO_MARKS`, [H, W, 4]."""
    labels: Bitmap | None = None
    """Connected areas of paint that the source doesn't explain, [H, W]; 0 elsewhere."""


def changed(picture: Bitmap, expected: Bitmap) -> Bitmap:
    """How clearly a frame differs from what was expected, 0 to 255, [H, W]; a pixel's offset is tolerated."""
    height, width = picture.shape[:2]
    coarse = max(1, width // _COARSE), max(1, height // _COARSE)
    now, then = (cv.GaussianBlur(one, (3, 3), 0) for one in (picture, expected))
    small = [cv2.resize(one, coarse).astype(np.int16) for one in (now, then)]
    light = cv2.blur(np.clip(small[0] - small[1], -_LIGHT, _LIGHT), (9, 9)) + 128
    then = cv2.addWeighted(then, 1, cv2.resize(light.astype(np.uint8), (width, height)), 1, -128)
    red, green, blue = cv2.split(cv2.max(_beyond(now, then), _beyond(then, now)))
    apart = cv2.blur(cv2.max(cv2.max(red, green), blue), (5, 5))
    usual = cv2.blur(cv2.resize(cv.min(apart, 16), coarse).astype(np.float32), (21, 21))
    floor = cv2.resize(_NOISE + _BUSY * usual, (width, height))
    return np.asarray(cv.convertScaleAbs(cv.max(apart / floor - 1.4, 0), alpha=450), np.uint8)


def widened(change: Bitmap, diameter: int = _GROW) -> Bitmap:
    """Changes with their gaps closed and a soft border, 0 to 255."""
    closed = cv2.morphologyEx(change, cv2.MORPH_CLOSE, np.ones((diameter, diameter), np.uint8))
    wide = cv2.dilate(closed, np.ones((diameter - 4, diameter - 4), np.uint8))
    return np.asarray(cv2.blur(cv2.dilate(wide, _CROSS, iterations=2), (3, 3)), np.uint8)


def redrawn(
    picture: Bitmap, places: Correspondences, artworks: Mapping[int, Exemplar], model: Regression
) -> Bitmap:
    """The paint at `places`, redrawn where it doesn't show the frame.

    Args:
        picture: the frame, RGB, [H, W, 3].
        artworks: those that `places` name, at the frame's size and with guides.
    """
    made = sample_exemplars({key: one.paint for key, one in artworks.items()}, places, cv2.INTER_CUBIC)
    guide = sample_exemplars(
        {key: one.guide for key, one in artworks.items() if one.guide is not None}, places
    )
    change = changed(picture, np.asarray(cv2.cvtColor(guide, cv2.COLOR_RGBA2RGB), np.uint8))
    within = inside(places.shift)
    tracked = None
    if made.shape[2] == 4:  # what moves behind a transparent layer leaves its paint alone
        made[~within], change[~within] = 0, 255
        tracked, alpha = made.copy(), np.ascontiguousarray(made[..., 3])
        beside = widened(change * _near(alpha)) * (alpha < 128)
        change *= cv2.erode(alpha, np.ones((5, 5), np.uint8)) > 127
    share = widened(np.maximum(change, _stretched_near(change, places))) if change.any() else change
    if tracked is not None:
        share = np.maximum(share, beside)
    for key, one in artworks.items():
        if one.labels is not None:
            labels = sampled(one.labels, places.shift, cv2.INTER_NEAREST)
            labels *= places.key == key
            share = _around_strokes(share, change, labels, within)
    for box, where in _areas(share):
        _redraw(made[box], picture[box], guide[box][..., 3], share[box], where, model)
    return made if tracked is None else _without_specks(made, tracked)


def _beyond(one: Bitmap, other: Bitmap) -> Bitmap:
    """By how much each value lies outside the range of its 3 x 3 neighbours in another image."""
    square = np.ones((3, 3), np.uint8)
    above, below = cv2.subtract(one, cv2.dilate(other, square)), cv2.subtract(cv2.erode(other, square), one)
    return np.asarray(cv2.max(above, below), np.uint8)


def _stretched_near(change: Bitmap, places: Correspondences) -> Bitmap:
    """Where paint beside a change is stretched, 0 to 255: optical flow pulls shut lips over an open mouth."""
    size = change.shape[::-1]
    slopes = []
    for part in places.shift:
        coarse = np.ascontiguousarray(part[1::3, 1::3])
        for way in ((1, 0), (0, 1)):
            slope = cv.Sobel(coarse, -1, *way, scale=1 / 24)
            slopes.append(cv2.convertScaleAbs(slope - np.mean(slope), alpha=255 / _STRETCH))
    stretch = cv2.resize(np.maximum.reduce(slopes), size)
    near = cv2.dilate(cv2.blur(change, (7, 7)), np.ones((2 * _GROW + 1,) * 2, np.uint8))
    return np.asarray(cv2.addWeighted(cv2.min(stretch, near), 2, near, 0, -255), np.uint8)


def _near(alpha: Bitmap) -> Mask:
    side = 2 * round(_NEAR_LAYER * max(alpha.shape)) + 1
    return np.asarray(cv2.dilate(alpha, np.ones((side, side), np.uint8)) > 127)


def _without_specks(made: Bitmap, tracked: Bitmap) -> Bitmap:
    """A redrawn layer without the specks and cracks in its alpha that come from classifying single pixels."""
    added = made[..., 3].astype(np.int16) - tracked[..., 3]
    differs = (added > 16) | ((added < -16) & (figures(tracked[..., 3]) > 0))
    solid = cv2.morphologyEx((np.abs(added) > 127).view(np.uint8), cv2.MORPH_OPEN, np.ones((5, 5), np.uint8))
    speck = differs & (cv2.dilate(solid, np.ones((7, 7), np.uint8)) == 0)
    made[speck] = tracked[speck]
    return made


def _around_strokes(share: Bitmap, change: Bitmap, labels: Bitmap, within: Mask) -> Bitmap:
    """The share to redraw, adjusted so that the painter's own additions stay or go as a whole."""
    at = np.flatnonzero(labels)
    if not len(at):
        return share
    own, seen = labels.take(at), within.take(at)
    covered = np.bincount(own, change.take(at) * seen / 255, 256) / np.maximum(np.bincount(own, seen, 256), 1)
    covering = np.arange(256) >= COVERING
    removed = covered > np.where(covering, _REMOVED[1], _REMOVED[0])
    gone = removed[own] | ~seen  # beyond the keyframe's border, strokes would be mirrored
    share.put(at[covering[own]], 0)
    if gone.any():
        mask = np.zeros_like(share)
        mask.put(at[gone], 255)
        share = np.maximum(share, widened(mask, 5))
    return share


def _areas(share: Bitmap) -> Iterator[tuple[Box, Mask]]:
    """Connected areas to redraw, each with its ring, and a box that also holds what the network looks at."""
    ringed = cv2.dilate((share > 0).view(np.uint8), np.ones((2 * _RING + 1,) * 2, np.uint8))
    count, labels, boxes, _ = cv2.connectedComponentsWithStats(ringed)
    for label in range(1, count):
        left, top, width, height = boxes[label, :4]
        box = np.s_[max(0, top - REACH) : top + height + REACH, max(0, left - REACH) : left + width + REACH]
        yield box, labels[box] == label


def _redraw(
    made: Bitmap, picture: Bitmap, marks: Bitmap, share: Bitmap, where: Mask, model: Regression
) -> None:
    """Blend the prediction into `made`, in place."""
    asked = share > 0
    asked[::4, ::4] = True  # a sample of the ring
    asked &= where
    at, area = np.flatnonzero(asked), np.ascontiguousarray(made)
    pixels = area.reshape(-1, made.shape[2])
    tracked, weight = pixels.take(at, axis=0).astype(np.float32), share.take(at) / np.float32(255)
    step = with_marks(model.paint(picture, asked), marks.take(at)) - tracked
    if len(ring := step[weight == 0]):  # the painter may have coloured this area unlike similar ones
        step -= np.sort(ring, axis=0)[len(ring) // 2]
    pixels[at] = np.clip(tracked + weight[:, None] * step + 0.5, 0, 255)
    made[:] = area


def with_marks(colours: Plane, marks: Bitmap) -> Plane:
    """Predicted colours, [n, 3 or 4], with brush marks, [n], added in place; alpha is made decisive."""
    added = marks.astype(np.float32)[:, None] - NO_MARKS
    if colours.shape[1] == 4:
        alpha = np.clip(2 * colours[:, 3:] / 255 - 0.5, 0, 1)
        colours *= 255 * alpha / np.maximum(colours[:, 3:], 1)
        added *= alpha
    colours[:, :3] += added
    return colours
