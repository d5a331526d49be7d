"""Colour profiles of pictures (ICC): the same colours in sRGB, as videos have them."""

from __future__ import annotations

import io
import warnings
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import lru_cache
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt
from PIL import Image, ImageCms, UnidentifiedImageError

from scenivid.pixels import Clip, Pixels, interleave
from scenivid.video.headers.heif import heif_profile

_SAME = 2
"""Difference to sRGB, in levels of 255, up to which a profile counts as sRGB: its numbers are rounded."""


class _Conversion(NamedTuple):
    """From a profile to sRGB."""

    transform: ImageCms.ImageCmsTransform
    """For 8 bits."""
    curves: npt.NDArray[np.float32] | None
    """Light of each 16-bit value, [3, 65536]; None for a profile that is no matrix."""
    matrix: npt.NDArray[np.float32]
    """From that light to sRGB's, [3, 3]."""


@contextmanager
def quiet_open(path: Path | io.BytesIO) -> Iterator[Image.Image]:
    """A picture's header by Pillow, which warns of large ones: their size is checked where they are read."""
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        with Image.open(path) as image:
            yield image


def read_profile(path: Path) -> bytes:
    """The profile of a picture file; empty where it has none, or one of other colours than RGB."""
    try:
        with quiet_open(path) as header:
            profile = header.info.get("icc_profile") or b""
    except UnidentifiedImageError:
        profile = heif_profile(path)
    except (OSError, ValueError, SyntaxError, Image.DecompressionBombError):
        return b""
    return profile if profile[16:20] == b"RGB " else b""


def clip_to_srgb(clip: Clip, profile: bytes) -> Clip:
    """`to_srgb` for frames."""
    converted = np.stack([to_srgb(interleave(frame), profile) for frame in clip.array])
    return Clip(np.moveaxis(converted, 3, 1), clip.pts, clip.durations, clip.opacity)


def to_srgb(image: Pixels, profile: bytes) -> Pixels:
    """The picture as sRGB; itself where its profile is sRGB, none, or damaged.

    Args:
        image: RGB or RGBA, [H, W, 3 or 4], uint8 or uint16.
        profile: ICC.
    """
    conversion = _conversion(profile) if profile else None
    if conversion is None:
        return image
    colour = image[..., :3]
    if image.dtype == np.uint8:
        converted = _eight_bits(conversion, colour)
    elif conversion.curves is None:
        converted = _eight_bits(conversion, (colour >> 8).astype(np.uint8)).astype(np.uint16) * 257
    else:
        light = np.stack(
            [np.take(conversion.curves[plane], colour[..., plane]) for plane in range(3)], axis=-1
        )
        linear = np.rint((light @ conversion.matrix.T).clip(0, 1) * 65535).astype(np.uint16)
        converted = np.take(_encoded(), linear)
    return converted if image.shape[2] == 3 else np.concatenate([converted, image[..., 3:]], axis=2)


def _eight_bits(conversion: _Conversion, colour: Pixels) -> Pixels:
    picture = Image.fromarray(np.ascontiguousarray(colour))
    converted = ImageCms.applyTransform(picture, conversion.transform)
    return np.asarray(converted)


@lru_cache(maxsize=8)
def _conversion(profile: bytes) -> _Conversion | None:
    """None where nothing is to be done, or can be."""
    try:
        source, srgb = ImageCms.ImageCmsProfile(io.BytesIO(profile)), ImageCms.createProfile("sRGB")
        transform = ImageCms.buildTransform(source, srgb, "RGB", "RGB")
    except (ImageCms.PyCMSError, OSError, ValueError):
        return None
    steps = np.linspace(0, 255, 9).astype(np.uint8)
    colours = np.stack(np.meshgrid(steps, steps, steps), axis=-1).reshape(1, -1, 3)
    found = _Conversion(transform, None, np.eye(3, dtype=np.float32))
    if np.abs(_eight_bits(found, colours).astype(int) - colours).max() <= _SAME:
        return None
    try:
        with np.errstate(all="ignore"):
            curves = [_curve(_tag(profile, name)) for name in (b"rTRC", b"gTRC", b"bTRC")]
    except ValueError:  # shorter than they say
        return found
    if any(curve is None for curve in curves) or not source.profile.is_matrix_shaper:
        return found
    matrix = (np.linalg.inv(_colorants(srgb)) @ _colorants(source.profile)).astype(np.float32)
    return _Conversion(transform, np.stack([curve for curve in curves if curve is not None]), matrix)


def _colorants(profile: Any) -> npt.NDArray[np.float32]:
    """XYZ of full red, green and blue, one a column."""
    colours = (profile.red_colorant, profile.green_colorant, profile.blue_colorant)
    return np.array([xyz for xyz, _ in colours], np.float32).T


def _tag(profile: bytes, name: bytes) -> bytes:
    """The data of a tag (ICC.1, 7.3); empty where there is none."""
    for at in range(132, 132 + 12 * min(100, int.from_bytes(profile[128:132], "big")), 12):
        if profile[at : at + 4] == name:
            begin, size = (int.from_bytes(profile[at + skip : at + skip + 4], "big") for skip in (4, 8))
            return profile[begin : begin + size]
    return b""


_PARAMETRIC: tuple[Callable[..., Any], ...] = (
    lambda x, g: x**g,
    lambda x, g, a, b: np.where(x >= -b / a, (a * x + b).clip(0) ** g, 0),
    lambda x, g, a, b, c: np.where(x >= -b / a, (a * x + b).clip(0) ** g + c, c),
    lambda x, g, a, b, c, d: np.where(x >= d, (a * x + b).clip(0) ** g, c * x),
    lambda x, g, a, b, c, d, e, f: np.where(x >= d, (a * x + b).clip(0) ** g + e, c * x + f),
)
"""ICC.1, table 68, by the number of the function."""


def _curve(tag: bytes) -> npt.NDArray[np.float32] | None:
    """Light of each 16-bit value by a curve of a profile (ICC.1, 10.6 and 10.18)."""
    values = np.arange(65536) / 65535
    if tag[:4] == b"para" and tag[8:9] == b"\0" and tag[9] < len(_PARAMETRIC):
        function = _PARAMETRIC[tag[9]]
        count = function.__code__.co_argcount - 1
        light = function(values, *(np.frombuffer(tag, ">i4", count, 12) / 65536))
    elif tag[:4] == b"curv":
        points = np.frombuffer(tag, ">u2", int.from_bytes(tag[8:12], "big"), 12)
        if len(points) < 2:
            light = values ** (points[0] / 256 if len(points) else 1)
        else:
            light = np.interp(values, np.linspace(0, 1, len(points)), points / 65535)
    else:
        return None
    found: npt.NDArray[np.float32] = np.nan_to_num(light).clip(0, 1).astype(np.float32)
    return found


@lru_cache(maxsize=1)
def _encoded() -> npt.NDArray[np.uint16]:
    """sRGB's 16-bit value of each light (IEC 61966-2-1)."""
    light = np.arange(65536) / 65535
    value = np.where(light <= 0.0031308, 12.92 * light, 1.055 * light ** (1 / 2.4) - 0.055)
    table: npt.NDArray[np.uint16] = np.rint(value * 65535).astype(np.uint16)
    return table
