"""Registers a painting to a frame: whether it shows the frame, and the affine transform that aligns them.

A painting shares its edges with its frame, but not its lighting or colours. Locally normalized edge maps are
therefore aligned by maximising their correlation (ECC, Evangelidis & Psarakis 2008), starting from several
guesses of how the painting was cropped.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, replace
from itertools import product
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.errors import DataError
from scenivid.imaging.planes import Plane, cv
from scenivid.keyframes.frame import resize_image
from scenivid.pixels import Bitmap

Affine = NDArray[np.float32]
"""Transform, [2, 3], from positions in the frame to the painting, both as fractions of width and height."""
MIN_CORRELATION = 0.25
"""Correlation from which a painting shows a frame. It is 0.4 to 0.95 in the same shot, about 0.3 under a busy
new sky, and usually below 0.15 in other shots."""
COARSE_SIDE = 96
"""Longer side, in pixels, of the edge maps in the first pass of the alignment."""
_FINE_SIDE = 256
"""Longer side, in pixels, of the edge maps in the second pass of the alignment."""
_MAX_STRETCH = 1.02
"""Ratio of the two aspect ratios up to which a painting counts as stretched rather than cropped."""
_MAX_CROP = 1.35
"""Largest ratio of the two aspect ratios that cropping may explain."""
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
_MIN_GAIN = 0.35
"""Fraction of the correlation that a centred placement lacks, which a shift or a zoom must gain."""
_CORRELATION_PER_SHIFT = 2.0
"""Correlation beyond `MIN_CORRELATION` that it needs, per side by which it moves a corner."""
_MIN_END_SHARE = 0.03
"""Share of its gain that must come from the first third of the longer side, and from the last."""
_CORNERS = np.array([[0, 1, 0, 1], [0, 0, 1, 1], [1, 1, 1, 1]], np.float32)
_IDENTITY: Affine = np.eye(2, 3, dtype=np.float32)


@dataclass(frozen=True, eq=False)
class Alignment:
    """The result of registering a painting to a frame."""

    correlation: float
    """The best correlation of the edge maps that was found, up to 1."""
    transform: Affine
    centred: Affine | None = None
    """A plain placement that is about as likely: an image model moves outlines without moving the image."""


@dataclass(frozen=True, eq=False)
class AlignedPair:
    """A frame and its painting, aligned pixel by pixel: uint8 RGB, [H, W, 3] each."""

    before: Bitmap
    after: Bitmap


def align_pair(
    original: Bitmap, painted: Bitmap, name: str, frame_name: str, alignment: Alignment | None = None
) -> tuple[AlignedPair, tuple[slice, slice] | None]:
    """Align a painting with its frame; also return the frame's rows and columns, if it had to be cropped.

    Args:
        name, frame_name: of the painting and the frame, for error messages.
        alignment: the painting's position on the frame, if it is already known.

    Raises:
        DataError: the painting has another aspect ratio, shows something else, or is too small.
    """
    if not aspect_ratios_match(original, painted):
        raise DataError(
            f"{name} ({_size(painted)}) has another aspect ratio than {frame_name} ({_size(original)}): "
            "paint over the whole frame"
        )
    alignment = alignment or align(original, painted)
    if alignment.correlation < MIN_CORRELATION:
        raise DataError(f"{name} doesn't match {frame_name}: paint over the frame and keep its outlines")
    before, after, area = crop_to_overlap(original, painted, alignment)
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
    """Register a painting to a frame, both RGB. Without a strong correlation, it stays centred."""
    coarse, fine = ((edge_map(frame, side), edge_map(painting, side)) for side in (COARSE_SIDE, _FINE_SIDE))
    centred = centred_guesses(frame, painting)
    guesses = list(centred)
    for scale, dx, dy in product((0.92, 1.08), (-0.04, 0.04), (-0.04, 0.04)):
        guesses.append(_centred(scale, scale, dx, dy))
    best = max((_refine(*coarse, guess) for guess in guesses), key=lambda result: result.correlation)
    # Large added shapes, such as clouds, can mislead the coarse pass, so its result competes with no shift.
    start = max((best.transform, *centred), key=lambda guess: edge_correlation(*fine, guess))
    refined = _refine(*fine, start)
    plain = max(
        (Alignment(edge_correlation(*fine, guess), guess) for guess in centred),
        key=lambda one: one.correlation,
    )
    shift = min(float(np.abs((refined.transform - guess) @ _CORNERS).max()) for guess in centred)
    is_better = refined.correlation - plain.correlation > _MIN_GAIN * (1 - plain.correlation)
    if refined.correlation <= MIN_CORRELATION + _CORRELATION_PER_SHIFT * shift:
        return Alignment(refined.correlation, plain.transform)
    if is_better and _gains_throughout(*fine, plain.transform, refined.transform):
        return refined
    return replace(refined, centred=plain.transform)


def edge_correlation(frame: Plane, painting: Plane, transform: Affine) -> float:
    """Correlate two edge maps where they overlap; the result is 0 if that is less than half of the frame."""
    warped, overlap = _warp_affine(painting, frame.shape, transform)
    if overlap.mean() < 0.5:
        return 0.0
    first, second = frame[overlap], warped[overlap]
    first, second = first - first.mean(), second - second.mean()
    power = float(np.vdot(first, first)) * float(np.vdot(second, second))
    return float(np.vdot(first, second)) / math.sqrt(max(1e-9, power))


def crop_to_overlap(
    frame: Bitmap, painting: Bitmap, alignment: Alignment
) -> tuple[Bitmap, Bitmap, tuple[slice, slice] | None]:
    """Warp a painting onto its frame, and crop both to their overlap.

    Returns:
        Both images, of one size, and the frame's rows and columns that remain; None if nothing was warped.
    """
    height, width = frame.shape[:2]
    displacement = (alignment.transform - _IDENTITY) @ _CORNERS * np.array([[width], [height]], np.float32)
    if float(np.abs(displacement).max()) < _ALIGNED_PX + 0.002 * max(height, width):
        return frame, resize_image(painting, (height, width)), None
    scale = np.sqrt(abs(np.linalg.det(alignment.transform[:, :2])))
    size = round(height / scale), round(width / scale)
    if size[0] < painting.shape[0]:
        painting = resize_image(painting, size)
    warped, overlap = _warp_affine(painting, (height, width), alignment.transform, cv2.INTER_CUBIC)
    box = _inner_rectangle(overlap)
    return frame[box], np.ascontiguousarray(warped[box]), box


def edge_map(image: Bitmap, long_side: int) -> Plane:
    """Return the gradient magnitude of an RGB image, resized to `long_side`, divided by its local mean."""
    scale = long_side / max(image.shape[:2])
    size = tuple(max(8, round(length * scale)) for length in image.shape[:2])
    lab = cv2.cvtColor(resize_image(image, size).astype(np.float32) / 255, cv2.COLOR_RGB2Lab)
    lab = cv2.GaussianBlur(lab, (0, 0), 1.0)
    edges = cv2.GaussianBlur(np.hypot(cv2.Sobel(lab, -1, 1, 0), cv2.Sobel(lab, -1, 0, 1)).max(2), (0, 0), 1.0)
    return np.asarray(edges / (cv2.GaussianBlur(edges, (0, 0), long_side / 12) + 2.0), np.float32)


def warp_to_frame(frame: Bitmap, painting: Bitmap, transform: Affine) -> Bitmap:
    """Warp a painting onto a frame, without cropping; the result has the frame's size."""
    size = frame.shape[:2]
    return np.asarray(_warp_affine(resize_image(painting, size), size, transform)[0], np.uint8)


def centred_guesses(frame: Bitmap, painting: Bitmap) -> list[Affine]:
    """Return initial alignments for a centred painting: stretched, or cropped or extended at two sides."""
    ratio = _aspect_quotient(frame, painting)
    if max(ratio, 1 / ratio) <= _MAX_STRETCH:
        return [_IDENTITY]
    return [_IDENTITY, _centred(1.0, ratio), _centred(1 / ratio, 1.0)]


def _centred(sx: float, sy: float, dx: float = 0.0, dy: float = 0.0) -> Affine:
    """Return the transform that scales about the centre and then shifts."""
    return np.array([[sx, 0, (1 - sx) / 2 + dx], [0, sy, (1 - sy) / 2 + dy]], np.float32)


def _aspect_quotient(frame: Bitmap, painting: Bitmap) -> float:
    return float((painting.shape[1] / painting.shape[0]) / (frame.shape[1] / frame.shape[0]))


def _refine(frame: Plane, painting: Plane, guess: Affine) -> Alignment:
    """Refine a guess by ECC on two edge maps; keep the guess unless the result is better and plausible."""
    initial = Alignment(edge_correlation(frame, painting, guess), guess)
    to_pixels, from_pixels = _to_pixels(painting.shape), np.linalg.inv(_to_pixels(frame.shape))
    warp = (to_pixels @ np.vstack([guess, [0, 0, 1]]) @ from_pixels)[:2].astype(np.float32)
    criteria = (cv2.TERM_CRITERIA_EPS | cv2.TERM_CRITERIA_COUNT, 40, 1e-4)
    try:
        _, warp = cv.findTransformECC(frame, painting, warp, cv2.MOTION_AFFINE, criteria, None, 3)
    except cv2.error:  # it doesn't converge
        return initial
    normalized = np.linalg.inv(to_pixels) @ np.vstack([warp, [0, 0, 1]]) @ np.linalg.inv(from_pixels)
    transform = normalized[:2].astype(np.float32)
    if not _is_plausible(transform):
        return initial
    refined = Alignment(edge_correlation(frame, painting, transform), transform)
    return refined if refined.correlation > initial.correlation else initial


def _gains_throughout(frame: Plane, painting: Plane, before: Affine, after: Affine) -> bool:
    """Whether a transform fits both ends of the frame better, and not only a figure that was drawn larger."""
    first, second = (_warp_affine(painting, frame.shape, transform)[0] for transform in (before, after))
    gains = (frame * (second - first)).sum(int(np.argmin(frame.shape)))
    start, _, end = (float(third.sum()) for third in np.array_split(gains, 3))
    return min(start, end) > _MIN_END_SHARE * float(gains.sum())


def _is_plausible(transform: Affine) -> bool:
    scales, shift = transform.diagonal(), transform @ np.array([0.5, 0.5, 1]) - 0.5
    return bool(
        scales.min() > 1 / _MAX_SCALE / _MAX_CROP
        and scales.max() < _MAX_SCALE * _MAX_CROP
        and max(abs(transform[0, 1]), abs(transform[1, 0])) < _MAX_SHEAR
        and np.abs(shift).max() < _MAX_SHIFT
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
