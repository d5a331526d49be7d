"""Registration of paintings: whether one shows a frame, and how it must be moved to lie exactly on it.

Paintings don't share light or colours with their frames, but edges: the gradient at each place, relative to
its surroundings. Such edge maps are aligned by maximising their correlation (ECC, Evangelidis & Psarakis
2008), from several guesses of how a painting of another shape was cropped.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import product
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.keyframes.frame import resize_image
from scenivid.pixels import Bitmap

Map = NDArray[np.float32]
Move = NDArray[np.float32]
"""Affine map [2, 3] from places in the frame to places in the painting, as shares of width and height."""
MIN_CORRELATION = 0.25
"""Correlation from which a painting shows a frame: of the same shot 0.4 to 0.95, of others at most 0.15."""
SIDES = (96, 256)
"""Longer sides, in pixels, at which edge maps are aligned: first roughly, then exactly."""
_STRETCHED = 1.02
"""Ratio of two aspect ratios up to which a painting counts as stretched rather than cropped."""
_SHAPE = 1.35
"""Ratio of two aspect ratios that cropping may explain, at most."""
_STILL = 0.6
"""Displacement, in pixels of the frame, below which a painting counts as unmoved."""
_ALL: Any = None
"""No mask, which OpenCV takes and its stubs don't know."""
_MOST_SCALE, _MOST_TURN, _MOST_SHIFT = 1.3, 0.06, 0.2
"""Largest scale, shear or rotation, and shift (as a share of the side) that a painting may have on its
frame."""
_WHOLE: Move = np.eye(2, 3, dtype=np.float32)


@dataclass(frozen=True, eq=False)
class Alignment:
    """The place of a painting on a frame."""

    correlation: float
    """Correlation of edges, up to 1."""
    move: Move


def aspect_ratios_match(before: Bitmap, after: Bitmap) -> bool:
    """Whether the shapes allow that both show the same picture, one of them slightly cropped."""
    return max(ratio := _shape_ratio(before, after), 1 / ratio) <= _SHAPE


def align(before: Bitmap, after: Bitmap) -> Alignment:
    """Find a painting's place on a frame."""
    rough, exact = ((edges_of(before, side), edges_of(after, side)) for side in SIDES)
    found = max(
        (_refined(*rough, guess) for guess in _guesses(before, after)), key=lambda one: one.correlation
    )
    return _refined(*exact, found.move)


def likeness(before: Map, after: Map, move: Move = _WHOLE) -> float:
    """Correlation of two edge maps where both are known."""
    moved, known = _moved(after, before.shape, move)
    if known.mean() < 0.5:
        return 0.0
    first, second = before[known], moved[known]
    first, second = first - first.mean(), second - second.mean()
    power = float(np.vdot(first, first)) * float(np.vdot(second, second))
    return float(np.vdot(first, second)) / math.sqrt(max(1e-9, power))


def crop_to_overlap(
    before: Bitmap, after: Bitmap, found: Alignment
) -> tuple[Bitmap, Bitmap, tuple[slice, slice] | None]:
    """Frame and painting aligned pixel by pixel, cropped to what both show.

    Returns:
        Both, of one size; and if the painting had to be moved, the rows and columns of the frame that remain.
    """
    height, width = before.shape[:2]
    corners = _matrix([[0, 0, 1], [1, 0, 1], [0, 1, 1], [1, 1, 1]])
    apart = (found.move - _WHOLE) @ corners.T * _matrix([[width], [height]])
    if float(np.abs(apart).max()) < _STILL + 0.002 * max(height, width):
        return before, resize_image(after, (height, width)), None
    scale = np.sqrt(abs(np.linalg.det(found.move[:, :2])))
    size = round(height / scale), round(width / scale)
    if size[0] < after.shape[0]:
        after = resize_image(after, size)
    moved, known = _moved(after, (height, width), found.move, cv2.INTER_CUBIC)
    rows, columns = _inside(known)
    return before[rows, columns], np.ascontiguousarray(moved[rows, columns]), (rows, columns)


def edges_of(picture: Bitmap, side: int) -> Map:
    """Edge map of a picture: its gradient relative to the surroundings, with `side` pixels on the longer
    side."""
    scale = side / max(picture.shape[:2])
    size = tuple(max(8, round(length * scale)) for length in picture.shape[:2])
    lab = cv2.cvtColor(resize_image(picture, size).astype(np.float32) / 255, cv2.COLOR_RGB2Lab)
    lab = cv2.GaussianBlur(lab, (0, 0), 1.0)
    steep = np.hypot(cv2.Sobel(lab, -1, 1, 0), cv2.Sobel(lab, -1, 0, 1)).max(2)
    steep = cv2.GaussianBlur(steep, (0, 0), 1.0)
    return np.asarray(steep / (cv2.GaussianBlur(steep, (0, 0), side / 12) + 2.0), np.float32)


def laid_on(before: Bitmap, after: Bitmap, move: Move) -> Bitmap:
    """A painting as it lies on a frame, at the frame's size."""
    return np.asarray(_moved(resize_image(after, before.shape[:2]), before.shape[:2], move)[0], np.uint8)


def _matrix(rows: list[list[float]]) -> Move:
    return np.array(rows, np.float32)


def _shape_ratio(before: Bitmap, after: Bitmap) -> float:
    ratio: float = (after.shape[1] / after.shape[0]) / (before.shape[1] / before.shape[0])
    return ratio


def plain_guesses(before: Bitmap, after: Bitmap) -> list[Move]:
    """Places of an unmoved painting: stretched over the frame; or cropped, or extended, at two sides."""
    ratio, guesses = _shape_ratio(before, after), [_WHOLE]
    if max(ratio, 1 / ratio) > _STRETCHED:
        for across, down in ((1.0, ratio), (1 / ratio, 1.0)):
            guesses.append(_matrix([[across, 0, (1 - across) / 2], [0, down, (1 - down) / 2]]))
    return guesses


def _guesses(before: Bitmap, after: Bitmap) -> Iterator[Move]:
    yield from plain_guesses(before, after)
    for scale, right, down in product((0.92, 1.08), (-0.04, 0.04), (-0.04, 0.04)):
        yield _matrix([[scale, 0, (1 - scale) / 2 + right], [0, scale, (1 - scale) / 2 + down]])


def _refined(before: Map, after: Map, guess: Move) -> Alignment:
    """The guess, or what ECC makes of it if that is better and no more than a little movement."""
    start = Alignment(likeness(before, after, guess), guess)
    to_pixels, from_pixels = _units(after.shape), np.linalg.inv(_units(before.shape))
    warp = (to_pixels @ np.vstack([guess, [0, 0, 1]]) @ from_pixels)[:2].astype(np.float32)
    ends = (cv2.TERM_CRITERIA_EPS | cv2.TERM_CRITERIA_COUNT, 40, 1e-4)
    try:
        _, warp = cv2.findTransformECC(before, after, warp, cv2.MOTION_AFFINE, ends, _ALL, 3)
    except cv2.error:  # it doesn't converge
        return start
    whole = np.linalg.inv(to_pixels) @ np.vstack([warp, [0, 0, 1]]) @ np.linalg.inv(from_pixels)
    move = whole[:2].astype(np.float32)
    if not _little(move):
        return start
    found = Alignment(likeness(before, after, move), move)
    return found if found.correlation > start.correlation else start


def _little(move: Move) -> bool:
    scales = np.array([move[0, 0], move[1, 1]])
    middle = move @ np.array([0.5, 0.5, 1]) - 0.5
    turned = max(abs(move[0, 1]), abs(move[1, 0]))
    return bool(
        scales.min() > 1 / _MOST_SCALE / _SHAPE
        and scales.max() < _MOST_SCALE * _SHAPE
        and turned < _MOST_TURN
        and np.abs(middle).max() < _MOST_SHIFT
    )


def _units(shape: tuple[int, ...]) -> NDArray[np.float64]:
    """From shares of width and height to the middles of pixels."""
    return np.array([[shape[1], 0, -0.5], [0, shape[0], -0.5], [0, 0, 1.0]])


def _moved(
    picture: Any, size: tuple[int, ...], move: Move, how: int = cv2.INTER_LINEAR
) -> tuple[Any, NDArray[np.bool_]]:
    """A painting as it lies on a frame of a size, and where it does."""
    warp = _units(picture.shape) @ np.vstack([move, [0, 0, 1]]) @ np.linalg.inv(_units(size))
    flags, target = how | cv2.WARP_INVERSE_MAP, (size[1], size[0])
    moved = cv2.warpAffine(picture, warp[:2], target, flags=flags, borderMode=cv2.BORDER_REPLICATE)
    known = cv2.warpAffine(np.ones(picture.shape[:2], np.float32), warp[:2], target, flags=flags)
    return moved, known > 0.999


def _inside(known: NDArray[np.bool_]) -> tuple[slice, slice]:
    """Rows and columns of the large rectangle around the middle in which all is known."""
    top, left, bottom, right = 0, 0, *known.shape
    while top < bottom and left < right and not (area := known[top:bottom, left:right]).all():
        sides = [1 - side.mean() for side in (area[0], area[-1], area[:, 0], area[:, -1])]
        worst = int(np.argmax(sides))
        top, bottom = top + (worst == 0), bottom - (worst == 1)
        left, right = left + (worst == 2), right - (worst == 3)
    return slice(top, bottom), slice(left, right)
