"""Oklab: a colour space where equal steps look alike and lightness is separate from colour.

Images are NumPy arrays or torch tensors, [..., 3, h, w], RGB in [0, 1].
"""

from __future__ import annotations

import math
from typing import Any

import cv2
import numpy as np

from scenivid.imaging.tensors import array_module

Image = Any
Rows = tuple[tuple[float, ...], ...]
# Björn Ottosson 2020, "A perceptual color space for image processing".
_TO_LMS = (
    (0.4122214708, 0.5363325363, 0.0514459929),
    (0.2119034982, 0.6806995451, 0.1073969566),
    (0.0883024619, 0.2817188376, 0.6299787005),
)
_TO_LAB = (
    (0.2104542553, 0.7936177850, -0.0040720468),
    (1.9779984951, -2.4285922050, 0.4505937099),
    (0.0259040371, 0.7827717662, -0.8086757660),
)
_FROM_LAB = np.linalg.inv(_TO_LAB).tolist()
_FROM_LMS = np.linalg.inv(_TO_LMS).tolist()


def rgb_to_oklab(rgb: Image) -> Image:
    """sRGB to (L, a, b)."""
    curved = power((rgb.clip(0.04045, None) + 0.055) / 1.055, 2.4)
    linear = array_module(rgb).where(rgb <= 0.04045, rgb / 12.92, curved)
    return _transform(power(_transform(linear, _TO_LMS).clip(1e-9, None), 1 / 3), _TO_LAB)


def oklab_to_linear(lab: Image) -> Image:
    """(L, a, b) to linear RGB; colours outside the gamut come out below 0 or above 1."""
    return _transform(cube(_transform(lab, _FROM_LAB)), _FROM_LMS)


def linear_to_srgb(linear: Image) -> Image:
    """Apply the sRGB transfer function."""
    curved = 1.055 * power(linear.clip(0.0031308, None), 1 / 2.4) - 0.055
    return array_module(linear).where(linear <= 0.0031308, 12.92 * linear, curved)


def oklab_to_rgb(lab: Image) -> Image:
    """(L, a, b) to sRGB; colours outside the gamut come out below 0 or above 1."""
    return linear_to_srgb(oklab_to_linear(lab))


def to_gamut(lab: Image) -> Image:
    """(L, a, b) to sRGB in [0, 1]: colours outside the gamut are desaturated, keeping hue and lightness."""
    light = lab[..., :1, :, :].clip(0, 1)
    return pull_into_gamut(oklab_to_rgb(lab), linear_to_srgb(cube(light)))


def pull_into_gamut(rgb: Image, grey: Image) -> Image:
    """Move colours towards the grey of their lightness, [..., 1, h, w], until they are within [0, 1]."""
    xp = array_module(rgb)
    above = (1 - grey) / (rgb - grey).clip(1e-6, None)
    below = grey / (grey - rgb).clip(1e-6, None)
    share = xp.minimum(above, below)
    share = xp.minimum(xp.minimum(share[..., :1, :, :], share[..., 1:2, :, :]), share[..., 2:, :, :])
    return (grey + (rgb - grey) * share.clip(0, 1)).clip(0, 1)


def power(base: Image, exponent: float) -> Image:
    """`base ** exponent` above 0, in a fifth of NumPy's time for it."""
    if not isinstance(base, np.ndarray):
        return base**exponent
    return exp(exponent * cv2.log(base.reshape(-1, base.shape[-1])).reshape(base.shape))


def off_hue(across: Image, up: Image, degrees: float, width: float) -> Image:
    """How far colours are from a hue: 0 at it, -1 at `width` degrees from it. Its exponential is a soft mask.

    Args:
        across, up: a and b divided by the chroma.
    """
    cosine = across * math.cos(math.radians(degrees)) + up * math.sin(math.radians(degrees))
    return (cosine - 1) / (1 - math.cos(math.radians(width)))


def exp(image: Image) -> Image:
    """The exponential, for arrays by OpenCV, in a fifth of NumPy's time."""
    if not isinstance(image, np.ndarray):
        return image.exp()
    # An array of three dimensions would be one with channels, of which OpenCV takes 512.
    return cv2.exp(image.reshape(-1, image.shape[-1])).reshape(image.shape)


def cube(image: Image) -> Image:
    """`image ** 3`, for which NumPy takes ten times as long."""
    return image * image * image


def _transform(image: Image, rows: Rows) -> Image:
    planes = [image[..., channel : channel + 1, :, :] for channel in range(3)]
    mixed = [sum(share * plane for share, plane in zip(row, planes, strict=True)) for row in rows]
    return array_module(image).concatenate(mixed, -3)
