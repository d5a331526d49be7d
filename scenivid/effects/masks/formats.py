"""How a mask's pixels are read: as a matte, an alpha channel, class numbers or class colours."""

from __future__ import annotations

from collections.abc import Iterable
from enum import IntEnum

import numpy as np

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import smoothstep
from scenivid.pixels import Clip, Pixels

_MARGIN = 0.02
"""Distance from black and from white that compression noise explains."""
_LAST_CLASS = 1 / 8
"""Grey level, with 1 for white, below which values may be class numbers: up to 31 in 8 bits."""
_COLOUR_DISTANCE = 0.08, 0.24
"""Distance from the background at which a class colour begins to count, and counts in full. The darkest
colours of the DAVIS and Pascal VOC palette are 0.25 from black."""
_VIRIDIS = np.array([68, 1, 84], np.float32)[:, None, None] / 255
"""The colour that Matplotlib gives to 0 when it saves an array as an image."""


class Format(IntEnum):
    """What selects a pixel. If frames suggest different formats, the highest holds for the whole mask."""

    BRIGHTNESS = 1
    """A coloured image that is no mask of classes; it is read like a matte."""
    CLASS_NUMBERS = 2
    """0 is the background, as segmentation models save it."""
    MATTE = 3
    """Shades of grey, with white for 1."""
    CLASS_COLOURS = 4
    """Flat colours on black, as in the palette images of SAM 2."""
    ALPHA = 5
    """A cutout, as rembg, After Effects and Photoshop export it."""


def format_of(frames: Iterable[Clip]) -> Format | None:
    """The format of a mask with these frames; None if they are too plain to tell."""
    return max(filter(None, map(_suggested_format, frames)), default=None)


def unselected(frame: Clip, known: Format | None) -> Plane:
    """The share of the source in each pixel, 0..1, [h, w]; `known` is `format_of` some frames of the mask."""
    alpha = _alpha(frame)
    if known is None or (known is not Format.ALPHA and alpha is not None and alpha.min() < 0.5):
        known = _suggested_format(frame) or known
    if known is Format.ALPHA and alpha is not None:
        values = alpha
    else:
        if known is Format.CLASS_NUMBERS:
            values = frame.array[0].any(axis=0).astype(np.float32)
        elif known is Format.CLASS_COLOURS:
            values = _off_background(_unit(frame.array[0]))
        else:
            values = Canvas.of(frame).luma
        values = values if alpha is None else values * alpha
    return np.asarray(np.clip((1 - _MARGIN - values) / (1 - 2 * _MARGIN), 0, 1), np.float32)


def _suggested_format(frame: Clip) -> Format | None:
    step = max(1, max(frame.array.shape[2:]) // 1000)
    pixels, alpha = frame.array[0, :, ::step, ::step], _alpha(frame)
    rgb = _unit(pixels)
    coloured = np.ptp(rgb, axis=0) > 0.15
    if alpha is not None and alpha.min() < 0.5:
        # Editors leave transparent borders around a black-and-white matte that doesn't fill their canvas.
        visible = rgb[1][alpha[::step, ::step] > 0.5]
        black, white = np.count_nonzero(visible < _MARGIN), np.count_nonzero(visible > 1 - _MARGIN)
        is_matte = min(black, white) > 0.01 * visible.size and black + white > 0.9 * visible.size
        return Format.MATTE if is_matte and not coloured.any() else Format.ALPHA
    if coloured.any() and _is_flat(rgb):
        return Format.CLASS_COLOURS
    if coloured.mean() > 0.01:
        return Format.BRIGHTNESS
    if _has_class_numbers(pixels[1]):
        return Format.CLASS_NUMBERS
    return Format.MATTE if np.ptp(rgb[1]) > 2 * _MARGIN else None


def _has_class_numbers(grey: Pixels) -> bool:
    """Whether areas of 0 and of small integers make up the image, rather than noise or a faint gradient."""
    white = np.iinfo(grey.dtype).max
    void = grey == white  # Pascal VOC and others outline their classes with 255
    classes = np.where(void, 0, grey).astype(np.int32)
    area = np.count_nonzero(classes)
    if classes.max() > _LAST_CLASS * white or area <= np.count_nonzero(void) or grey.all():
        return False
    steps = np.abs(np.concatenate([np.diff(classes, axis=axis).ravel() for axis in (0, 1)]))
    borders = np.count_nonzero(steps)
    is_gradient = len(np.unique(classes)) > 4 and np.count_nonzero(steps == 1) > 0.9 * borders
    return bool(borders < 0.5 * area and not is_gradient)


def _is_flat(rgb: Plane) -> bool:
    """Whether the image consists of the background and a few other colours, as no photograph does."""
    selected = _off_background(rgb) > 0.5
    if selected.all():
        return False
    codes = np.tensordot([256, 16, 1], (rgb[:, selected] * 15 + 0.5).astype(np.int32), 1)
    counts = np.sort(np.bincount(codes, minlength=1))
    even = np.abs(np.diff(rgb, axis=2)).max(axis=0)[selected[:, 1:]] < 0.006
    return bool(counts[-32:].sum() > 0.9 * len(codes) and np.count_nonzero(even) > 0.6 * even.size)


def _off_background(rgb: Plane) -> Plane:
    from_viridis = np.abs(rgb - _VIRIDIS).max(axis=0)
    is_viridis = (from_viridis < _MARGIN).mean() > 0.01
    return np.asarray(smoothstep(from_viridis if is_viridis else rgb.max(axis=0), *_COLOUR_DISTANCE))


def _alpha(frame: Clip) -> Plane | None:
    return None if frame.opacity is None else _unit(frame.opacity[0, 0])


def _unit(values: Pixels) -> Plane:
    return np.asarray(values * np.float32(1 / np.iinfo(values.dtype).max), np.float32)
