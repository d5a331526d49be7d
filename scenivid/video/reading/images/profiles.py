"""ICC colour profiles of images, and conversion to sRGB."""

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
from PIL import Image, ImageCms, ImageOps, UnidentifiedImageError

from scenivid.pixels import Clip, Pixels, interleave
from scenivid.video.headers.heif import heif_profile
from scenivid.video.reading.images.cutouts import fill_transparent

DECODE_ERRORS = (OSError, ValueError, SyntaxError, Image.DecompressionBombError)
_SRGB_TOLERANCE = 2
"""A profile within this many 8-bit levels of sRGB counts as sRGB, since its values are rounded."""


class _Conversion(NamedTuple):
    """The transforms that convert pixels from one ICC profile to sRGB."""

    transform: ImageCms.ImageCmsTransform
    """Used for 8-bit images."""
    curves: npt.NDArray[np.float32] | None
    """Linear light for each 16-bit value, [3, 65536]; None unless it is a matrix/TRC profile."""
    matrix: npt.NDArray[np.float32]
    """From the profile's linear RGB to linear sRGB, [3, 3]."""


@contextmanager
def quiet_open(path: Path | io.BytesIO) -> Iterator[Image.Image]:
    """Open an image with Pillow, without its warning about large images: we check sizes ourselves."""
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        with Image.open(path) as image:
            yield image


def read_profile(path: Path) -> bytes:
    """The ICC profile of an image file; empty if it has none, or if it is not for RGB."""
    try:
        with quiet_open(path) as header:
            profile = header.info.get("icc_profile") or b""
    except UnidentifiedImageError:
        profile = heif_profile(path)
    except DECODE_ERRORS:
        return b""
    return profile if profile[16:20] == b"RGB " else b""


def clip_to_srgb(clip: Clip, profile: bytes) -> Clip:
    """Convert each frame of a clip from the ICC profile `profile` to sRGB."""
    converted = np.stack([to_srgb(interleave(frame), profile) for frame in clip.array])
    return Clip(np.moveaxis(converted, 3, 1), clip.pts, clip.durations, clip.opacity)


def decode_srgb(data: bytes, fill: bool = False) -> Image.Image:
    """Decode an image to upright 8-bit sRGB, or raise one of `DECODE_ERRORS`.

    Args:
        fill: whether transparent pixels are replaced by `fill_transparent`, rather than by white.
    """
    with Image.open(io.BytesIO(data)) as image:
        profile = image.info.get("icc_profile") or b""
        rgb = _to_rgb(ImageOps.exif_transpose(image), fill)
    return Image.fromarray(to_srgb(np.asarray(rgb), profile)) if profile[16:20] == b"RGB " else rgb


def to_srgb(image: Pixels, profile: bytes) -> Pixels:
    """Convert an image to sRGB; it is returned unchanged if the ICC profile is sRGB, empty or damaged.

    Args:
        image: RGB or RGBA, [H, W, 3 or 4], uint8 or uint16.
    """
    conversion = _conversion(profile) if profile else None
    if conversion is None:
        return image
    colour = image[..., :3]
    if image.dtype == np.uint8:
        converted = _convert_8bit(conversion, colour)
    elif conversion.curves is None:
        converted = _convert_8bit(conversion, (colour >> 8).astype(np.uint8)).astype(np.uint16) * 257
    else:
        light = np.stack(
            [np.take(conversion.curves[plane], colour[..., plane]) for plane in range(3)], axis=-1
        )
        linear = np.rint((light @ conversion.matrix.T).clip(0, 1) * 65535).astype(np.uint16)
        converted = np.take(_srgb_encoding_table(), linear)
    return converted if image.shape[2] == 3 else np.concatenate([converted, image[..., 3:]], axis=2)


def _convert_8bit(conversion: _Conversion, colour: Pixels) -> Pixels:
    image = Image.fromarray(np.ascontiguousarray(colour))
    converted = ImageCms.applyTransform(image, conversion.transform)
    return np.asarray(converted)


@lru_cache(maxsize=8)
def _conversion(profile: bytes) -> _Conversion | None:
    """Build the conversion to sRGB; None if it is unnecessary or the profile is invalid."""
    try:
        source, srgb = ImageCms.ImageCmsProfile(io.BytesIO(profile)), ImageCms.createProfile("sRGB")
        transform = ImageCms.buildTransform(source, srgb, "RGB", "RGB")
    except (ImageCms.PyCMSError, OSError, ValueError):
        return None
    steps = np.linspace(0, 255, 9).astype(np.uint8)
    colours = np.stack(np.meshgrid(steps, steps, steps), axis=-1).reshape(1, -1, 3)
    conversion = _Conversion(transform, None, np.eye(3, dtype=np.float32))
    if np.abs(_convert_8bit(conversion, colours).astype(int) - colours).max() <= _SRGB_TOLERANCE:
        return None
    try:
        with np.errstate(all="ignore"):
            curves = [_sample_curve(_read_tag(profile, name)) for name in (b"rTRC", b"gTRC", b"bTRC")]
    except ValueError:  # a truncated curve
        return conversion
    if any(curve is None for curve in curves) or not source.profile.is_matrix_shaper:
        return conversion
    matrix = (np.linalg.inv(_colorants(srgb)) @ _colorants(source.profile)).astype(np.float32)
    return _Conversion(transform, np.stack([curve for curve in curves if curve is not None]), matrix)


def _colorants(profile: Any) -> npt.NDArray[np.float32]:
    """The XYZ coordinates of the red, green and blue primaries, as columns."""
    colours = (profile.red_colorant, profile.green_colorant, profile.blue_colorant)
    return np.array([xyz for xyz, _ in colours], np.float32).T


def _read_tag(profile: bytes, name: bytes) -> bytes:
    """The data of a tag (ICC.1, 7.3); empty where there is none."""
    for pos in range(132, 132 + 12 * min(100, int.from_bytes(profile[128:132], "big")), 12):
        if profile[pos : pos + 4] == name:
            begin, size = (int.from_bytes(profile[pos + skip : pos + skip + 4], "big") for skip in (4, 8))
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


def _sample_curve(tag: bytes) -> npt.NDArray[np.float32] | None:
    """Evaluate a tone curve at every 16-bit value (ICC.1, 10.6 and 10.18)."""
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
    table: npt.NDArray[np.float32] = np.nan_to_num(light).clip(0, 1).astype(np.float32)
    return table


@lru_cache(maxsize=1)
def _srgb_encoding_table() -> npt.NDArray[np.uint16]:
    """The 16-bit sRGB value for each 16-bit linear value (IEC 61966-2-1)."""
    light = np.arange(65536) / 65535
    value = np.where(light <= 0.0031308, 12.92 * light, 1.055 * light ** (1 / 2.4) - 0.055)
    table: npt.NDArray[np.uint16] = np.rint(value * 65535).astype(np.uint16)
    return table


def _to_rgb(image: Image.Image, fill: bool) -> Image.Image:
    if image.mode.startswith("I"):  # 16-bit grey, as I;16 or as 32-bit integers
        grey = np.asarray(image).astype(np.float64) / 257
        return Image.fromarray(grey.round().clip(0, 255).astype(np.uint8)).convert("RGB")
    if image.has_transparency_data:
        layer = image.convert("RGBA")
        if fill and layer.getbbox() is None:
            raise ValueError("it is entirely transparent")
        if fill:
            return Image.fromarray(fill_transparent(np.asarray(layer)))
        white = Image.new("RGBA", layer.size, (255, 255, 255, 255))
        return Image.alpha_composite(white, layer).convert("RGB")
    return image.convert("RGB")
