"""Registers a painting to a frame: whether it shows the frame, and the affine transform that aligns them.

A painting shares its outlines with its frame, but not its lighting or colours. An image model also moves
outlines without moving the image, so a plain placement holds unless a shift or a zoom fits much better. That
is found by a search, and refined by maximising the correlation of edges (ECC, Evangelidis & Psarakis 2008).
"""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.errors import DataError
from scenivid.imaging.planes import Plane, cv
from scenivid.keyframes.borders import crop, find_content
from scenivid.keyframes.frame import resize_image
from scenivid.keyframes.outlines import correlate_shifts, outline_map
from scenivid.motion.consistency import working_size
from scenivid.pixels import Bitmap

Affine = NDArray[np.float32]
"""Transform, [2, 3], from positions in the frame to the painting, both as fractions of width and height."""
_MIN_CORRELATION = 0.25
"""Correlation of the edge maps from which a painting shows a frame. It is 0.4 to 0.95 in the same shot, about
0.3 under a busy new sky, and usually below 0.15 in other shots."""
_MIN_OUTLINES = 0.14
"""Correlation of the outline maps that it needs as well. A search finds about 0.1 in unrelated images."""
_MIN_SIGNIFICANCE = 5.0
"""A painting with many invented details also does if its outlines agree by this many standard deviations."""
_SEARCH_SIDE = 160
_FINE_SIDE = 256
"""Longer sides, in pixels, at which a shift is searched, and at which it is refined and judged."""
_ZOOMS = 1.03 ** np.arange(-8, 9)
_MAX_STRETCH = 1.02
"""Ratio of the two aspect ratios up to which a painting counts as stretched rather than cropped."""
_MAX_CROP = 1.35
"""Largest ratio of the two aspect ratios that slight cropping explains."""
_ALIGNED_PX = 0.6
"""Displacement, in pixels of the frame, below which a painting counts as already aligned."""
_MAX_SCALE = 1.3
"""Largest plausible scale of a painting."""
_MAX_SHEAR = 0.06
"""Largest plausible shear or rotation."""
_MAX_SHIFT = 0.2
"""Largest plausible shift, as a fraction of the side."""
_MIN_SIDE = 64
"""Minimum shorter side of an aligned pair, in pixels."""
_MIN_COVERED = 0.5
"""Fraction of the frame that a cropped painting must cover, and of a painting's side that isn't padding."""
_MAX_CONTENT = 0.95
"""Fraction of a padded painting that its frame may fill. A thinner border was painted over the frame."""
_PADDING_BLEED = 0.004
"""Fraction of a padded frame that is left out, because the padding has tinted its edge."""
_TRACED = 0.45
"""Correlation of the outlines from which a painting was traced from its frame, so a close fit is reliable."""
_MIN_GAIN = 0.15
_MIN_SHIFTED = 0.24
"""The correlation of the outlines that a shift or a zoom must gain over a plain placement, and must reach."""
_MIN_END_SHARE = 0.03
"""Share of its gain that must come from the first third of the longer side, and from the last."""
_CORNERS = np.array([[0, 1, 0, 1], [0, 0, 1, 1], [1, 1, 1, 1]], np.float32)
IDENTITY: Affine = np.eye(2, 3, dtype=np.float32)


@dataclass(frozen=True, eq=False)
class Alignment:
    """The result of registering a painting to a frame."""

    confidence: float
    """At least 1 if the painting shows the frame."""
    correlation: float
    """Of their outlines with `transform`, up to 1."""
    plain: Affine
    """The best of the `plain_placements`."""
    transform: Affine
    """Where the painting lies: that, unless the evidence for a shift or a zoom is strong."""
    closest: Affine
    """The same, but with the outlines of a traced painting fitted as closely as possible."""


@dataclass(frozen=True, eq=False)
class AlignedPair:
    """A frame and its painting, aligned pixel by pixel: uint8 RGB, [H, W, 3] each."""

    before: Bitmap
    after: Bitmap


@dataclass(frozen=True, order=True)
class _Fit:
    """A painting's outlines under one transform. A better fit is greater."""

    correlation: float
    transform: Affine = field(compare=False)
    outlines: Plane = field(compare=False)


def align_pair(
    original: Bitmap, painted: Bitmap, name: str, frame_name: str
) -> tuple[AlignedPair, tuple[slice, slice] | None]:
    """Align a painting with its frame; also return the frame's rows and columns, if it had to be cropped.

    Args:
        name, frame_name: of the painting and the frame, for error messages.

    Raises:
        DataError: the painting has another aspect ratio, shows something else, or is too small.
    """
    if not aspect_ratios_match(original, painted):
        raise DataError(
            f"{name} ({_size(painted)}) has another aspect ratio than {frame_name} ({_size(original)}): "
            "paint over the whole frame"
        )
    alignment = align(original, painted)
    if alignment.confidence < 1:
        raise DataError(f"{name} doesn't match {frame_name}: paint over the frame and keep its outlines")
    before, after, area = crop_to_overlap(original, painted, alignment.closest)
    check_size(after, name)
    return AlignedPair(before, after), area


def check_size(aligned: Bitmap, name: str) -> None:
    """Raise a `DataError` if too little of a painting remains after its alignment."""
    if min(aligned.shape[:2]) < _MIN_SIDE:
        raise DataError(f"{name} is too small: its shorter side must be at least {_MIN_SIDE} pixels")


def aspect_ratios_match(frame: Bitmap, painting: Bitmap) -> bool:
    """Return whether slight cropping can explain the difference between the two aspect ratios."""
    return max(ratio := _aspect_quotient(frame, painting), 1 / ratio) <= _MAX_CROP


def align(frame: Bitmap, painting: Bitmap) -> Alignment:
    """Register a painting to a frame, both RGB."""
    placements = plain_placements(frame, painting)
    painting = resize_image(painting, working_size(painting.shape[0], painting.shape[1], 3 * _FINE_SIDE))
    size = working_size(frame.shape[0], frame.shape[1], _FINE_SIDE)
    outlines = outline_map(frame, size)

    def fit(transform: Affine) -> _Fit:
        placed = _place_outlines(painting, size, transform)
        return _Fit(float(np.vdot(outlines, placed)), transform, placed)

    shifted = plain = max(map(fit, placements))
    if plain.correlation < _TRACED:
        shifted = max(plain, *(fit(_search(frame, painting, one)) for one in placements))
    edges = _edge_map(frame), _edge_map(painting)
    refined = _refine(*edges, shifted.transform)
    closest = max(shifted, fit(refined))
    is_better = shifted.correlation > max(plain.correlation + _MIN_GAIN, _MIN_SHIFTED)
    believed = closest if is_better and _gains_throughout(outlines, plain, closest) else plain
    chance = float(correlate_shifts(outlines, plain.outlines, _MAX_SHIFT).std()) + 1e-6
    confidence = max(
        min(_correlate_edges(*edges, refined) / _MIN_CORRELATION, closest.correlation / _MIN_OUTLINES),
        believed.correlation / _MIN_SHIFTED,
        plain.correlation / chance / _MIN_SIGNIFICANCE,
    )
    if closest.correlation < _TRACED:
        closest = believed
    return Alignment(confidence, believed.correlation, plain.transform, believed.transform, closest.transform)


def crop_to_overlap(
    frame: Bitmap, painting: Bitmap, transform: Affine
) -> tuple[Bitmap, Bitmap, tuple[slice, slice] | None]:
    """Warp a painting onto its frame, and crop both to their overlap.

    Returns:
        Both images, of one size, and the frame's rows and columns that remain; None if nothing was warped.
    """
    height, width = frame.shape[:2]
    displacement = (transform - IDENTITY) @ _CORNERS * np.array([[width], [height]], np.float32)
    if float(np.abs(displacement).max()) < _ALIGNED_PX + 0.002 * max(height, width):
        return frame, resize_image(painting, (height, width)), None
    painting = _shrink(painting, (height, width), transform)
    warped, overlap = _warp_affine(painting, (height, width), transform, cv2.INTER_CUBIC)
    box = _inner_rectangle(overlap)
    return frame[box], np.ascontiguousarray(warped[box]), box


def warp_to_frame(frame: Bitmap, painting: Bitmap, transform: Affine) -> Bitmap:
    """Warp a painting onto a frame, without cropping; the result has the frame's size."""
    size = frame.shape[:2]
    return np.asarray(_warp_affine(_shrink(painting, size, transform), size, transform)[0], np.uint8)


def plain_placements(frame: Bitmap, painting: Bitmap) -> list[Affine]:
    """Return the usual ways in which a painting holds its frame: whole or stretched, padded, or cropped."""
    placements = [IDENTITY]
    ratio = _aspect_quotient(frame, painting)
    if (factor := max(ratio, 1 / ratio)) > _MAX_STRETCH:
        padded, cropped = ((1 / factor, 1), (1, factor)) if ratio > 1 else ((1, 1 / factor), (factor, 1))
        placements.append(_centred(*np.multiply(padded, 1 - _PADDING_BLEED)))
        if factor < 1 / _MIN_COVERED:
            placements.append(_centred(*cropped))
    if (box := find_content(painting)) and (
        content := crop(painting, box)
    ).size < _MAX_CONTENT * painting.size:
        low, high = np.reshape(box, (2, 2)) / painting.shape[1::-1]
        ratio = _aspect_quotient(frame, content)
        if max(ratio, 1 / ratio) < _MAX_STRETCH and (high - low).max() > _MIN_COVERED:
            placements.append(_centred(*(high - low) * (1 - _PADDING_BLEED), *(low + high - 1) / 2))
    return placements


def _search(frame: Bitmap, painting: Bitmap, start: Affine) -> Affine:
    """Find the zoom and the shift of a placement with which the outlines agree best."""
    size = working_size(frame.shape[0], frame.shape[1], _SEARCH_SIDE)
    ours, theirs = outline_map(frame, size), _place_outlines(painting, size, start)
    found = []
    for zoom in _ZOOMS:
        zoomed = _restrict(*_warp_affine(theirs, size, _centred(zoom, zoom)))
        shifts = correlate_shifts(ours, zoomed, _MAX_SHIFT)
        _, peak, _, place = cv.minMaxLoc(shifts)
        shift = (place - np.array(shifts.shape[::-1]) // 2) / size[::-1]
        found.append((peak, _centred(zoom, zoom, *zoom * shift)))
    _, change = max(found, key=lambda one: one[0])
    return np.asarray(start @ np.vstack([change, [0, 0, 1]]), np.float32)


def _place_outlines(painting: Bitmap, size: tuple[int, ...], transform: Affine) -> Plane:
    """The `outline_map` of a painting on a frame of this height and width."""
    warped, overlap = _warp_affine(_shrink(painting, size, transform), size, transform, cv2.INTER_CUBIC)
    return _restrict(outline_map(warped, size), overlap)


def _restrict(outlines: Plane, mask: NDArray[np.bool_]) -> Plane:
    part = outlines * mask[..., None]
    return np.asarray(part / (np.linalg.norm(part) + np.float32(1e-3)))


def _shrink(painting: Bitmap, size: tuple[int, ...], transform: Affine) -> Bitmap:
    """Reduce a painting to the resolution at which it lies on a frame, so that warping it doesn't alias."""
    needed = np.rint(np.divide(size, transform.diagonal()[::-1])).astype(int)
    return resize_image(painting, tuple(needed.clip(1, painting.shape[:2]).tolist()))


def _edge_map(image: Bitmap) -> Plane:
    """Return the gradient magnitude of an RGB image, resized to `_FINE_SIDE`, divided by its local mean."""
    scale = _FINE_SIDE / max(image.shape[:2])
    size = tuple(max(8, round(length * scale)) for length in image.shape[:2])
    lab = cv2.cvtColor(resize_image(image, size).astype(np.float32) / 255, cv2.COLOR_RGB2Lab)
    lab = cv2.GaussianBlur(lab, (0, 0), 1.0)
    edges = cv2.GaussianBlur(np.hypot(cv2.Sobel(lab, -1, 1, 0), cv2.Sobel(lab, -1, 0, 1)).max(2), (0, 0), 1.0)
    return np.asarray(edges / (cv2.GaussianBlur(edges, (0, 0), _FINE_SIDE / 12) + 2.0), np.float32)


def _correlate_edges(frame: Plane, painting: Plane, transform: Affine) -> float:
    """Correlate two edge maps where they overlap; the result is 0 if that is less than half of the frame."""
    warped, overlap = _warp_affine(painting, frame.shape, transform)
    if overlap.mean() < 0.5:
        return 0.0
    first, second = frame[overlap], warped[overlap]
    first, second = first - first.mean(), second - second.mean()
    power = float(np.vdot(first, first)) * float(np.vdot(second, second))
    return float(np.vdot(first, second)) / math.sqrt(max(1e-9, power))


def _centred(sx: float, sy: float, dx: float = 0.0, dy: float = 0.0) -> Affine:
    """Return the transform that scales about the centre and then shifts."""
    return np.array([[sx, 0, (1 - sx) / 2 + dx], [0, sy, (1 - sy) / 2 + dy]], np.float32)


def _aspect_quotient(frame: Bitmap, painting: Bitmap) -> float:
    return float((painting.shape[1] / painting.shape[0]) / (frame.shape[1] / frame.shape[0]))


def _refine(frame: Plane, painting: Plane, guess: Affine) -> Affine:
    """Refine a guess by ECC on two edge maps; keep the guess unless the result is better and plausible."""
    to_pixels, from_pixels = _to_pixels(painting.shape), np.linalg.inv(_to_pixels(frame.shape))
    warp = (to_pixels @ np.vstack([guess, [0, 0, 1]]) @ from_pixels)[:2].astype(np.float32)
    criteria = (cv2.TERM_CRITERIA_EPS | cv2.TERM_CRITERIA_COUNT, 40, 1e-4)
    try:
        _, warp = cv.findTransformECC(frame, painting, warp, cv2.MOTION_AFFINE, criteria, None, 3)
    except cv2.error:  # it doesn't converge
        return guess
    normalized = np.linalg.inv(to_pixels) @ np.vstack([warp, [0, 0, 1]]) @ np.linalg.inv(from_pixels)
    transform = normalized[:2].astype(np.float32)
    is_better = _correlate_edges(frame, painting, transform) > _correlate_edges(frame, painting, guess)
    return transform if is_better and _is_plausible(transform, guess) else guess


def _gains_throughout(frame: Plane, before: _Fit, after: _Fit) -> bool:
    """Whether a transform fits both ends of the frame better, and not only a figure that was drawn larger."""
    gains = (frame * (after.outlines - before.outlines)).sum((int(np.argmin(frame.shape[:2])), 2))
    start, _, end = (float(third.sum()) for third in np.array_split(gains, 3))
    return min(start, end) > _MIN_END_SHARE * float(gains.sum())


def _is_plausible(transform: Affine, guess: Affine) -> bool:
    scales = transform.diagonal() / guess.diagonal()
    return bool(
        scales.min() > 1 / _MAX_SCALE
        and scales.max() < _MAX_SCALE
        and max(abs(transform[0, 1]), abs(transform[1, 0])) < _MAX_SHEAR
        and np.abs((transform - guess) @ np.array([0.5, 0.5, 1])).max() < _MAX_SHIFT
    )


def _to_pixels(shape: tuple[int, ...]) -> NDArray[np.float64]:
    """Return the matrix from fractions of width and height to the coordinates of pixel centres."""
    return np.array([[shape[1], 0, -0.5], [0, shape[0], -0.5], [0, 0, 1.0]])


def _warp_affine(
    image: Any, size: tuple[int, ...], transform: Affine, interpolation: int = cv2.INTER_LINEAR
) -> tuple[Any, NDArray[np.bool_]]:
    """Warp an image onto a frame of the given height and width; also return the mask that it covers."""
    warp = _to_pixels(image.shape) @ np.vstack([transform, [0, 0, 1]]) @ np.linalg.inv(_to_pixels(size))
    flags, target = interpolation | cv2.WARP_INVERSE_MAP, (size[1], size[0])
    warped = cv2.warpAffine(image, warp[:2], target, flags=flags, borderMode=cv2.BORDER_REPLICATE)
    coverage = cv2.warpAffine(np.ones(image.shape[:2], np.float32), warp[:2], target, flags=flags)
    return warped, coverage > 0.999


def _inner_rectangle(mask: NDArray[np.bool_]) -> tuple[slice, slice]:
    """Shrink the frame's rectangle, worst side first, until it lies entirely inside the mask."""
    top, left, bottom, right = 0, 0, *mask.shape
    while top < bottom and left < right and not (area := mask[top:bottom, left:right]).all():
        worst = int(np.argmax([1 - side.mean() for side in (area[0], area[-1], area[:, 0], area[:, -1])]))
        top, bottom = top + (worst == 0), bottom - (worst == 1)
        left, right = left + (worst == 2), right - (worst == 3)
    return slice(top, bottom), slice(left, right)


def _size(image: Bitmap) -> str:
    return f"{image.shape[1]}x{image.shape[0]}"
