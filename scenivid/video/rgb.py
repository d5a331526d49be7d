"""Converting decoded frames to full-range RGB."""

from __future__ import annotations

from functools import lru_cache
from typing import Any

import numpy as np
import numpy.typing as npt
from av.error import FFmpegError
from av.video.format import VideoFormat
from av.video.frame import VideoFrame
from av.video.plane import VideoPlane
from av.video.reformatter import Interpolation, VideoReformatter

from scenivid.errors import InputError
from scenivid.video.colour_tags import FULL, LIMITED, MATRIX_TAGS, SWSCALE_MATRICES, component_bits, has_alpha
from scenivid.video.filters import left_siting_filter
from scenivid.video.info import ColorInfo

Plane = npt.NDArray[Any]
"""uint8 or uint16, [H, W]."""

ACCURATE = Interpolation.ACCURATE_RND | Interpolation.FULL_CHR_H_INP | Interpolation.FULL_CHR_H_INT
"""Without these flags, swscale floors each term of the matrix (about -1, -1.5, -1 of 255 in R, G, B), and
repeats or drops chroma samples instead of filtering them."""
_EXACT = Interpolation.BICUBIC | ACCURATE


class RgbConverter:
    """Turn decoded frames into planar full-range RGB, by the matrix and range of `color`."""

    def __init__(self, color: ColorInfo) -> None:
        """Raises InputError for a matrix that swscale can't invert."""
        if color.matrix not in {"gbr", *SWSCALE_MATRICES}:
            known = ", ".join(sorted({"gbr", *SWSCALE_MATRICES}))
            raise InputError(
                f"the colour matrix {color.matrix} can't be decoded (known: {known}): convert first"
            )
        self._matrix = next(code for code, name in MATRIX_TAGS.items() if name == color.matrix)
        self._full = color.full_range
        self._scaler = VideoReformatter()
        self._site_left = left_siting_filter()

    def planes(self, frame: VideoFrame, size: tuple[int, ...] | None = None) -> list[Plane]:
        """Convert `frame` to planes [H, W] of uint8, or of uint16 if it has more than 8 bits.

        They are R, G, B and, if the format has it, straight alpha; fully transparent pixels are black. If
        `size` (height, width) is given, they are scaled to it.
        """
        pix_fmt = frame.format
        depth = component_bits(pix_fmt)
        alpha = has_alpha(pix_fmt)
        # The stream's own tags may be wrong or missing: what `color` says holds for every frame.
        if not (pix_fmt.is_rgb or pix_fmt.has_palette):
            frame.colorspace = self._matrix
            frame.color_range = FULL if self._full else LIMITED
        if _is_422(pix_fmt):
            frame = self._site_left(frame)
        name = ("gbrap" if alpha else "gbrp") + ("16le" if depth > 8 else "")
        height, width = size or (None, None)
        try:
            converted = self._scaler.reformat(
                frame, width, height, name, interpolation=_EXACT, dst_color_range=FULL
            )
        except (FFmpegError, ValueError) as exc:
            raise InputError(f"the pixel format {pix_fmt.name} can't be converted to RGB ({exc})") from exc
        dtype = np.uint16 if depth > 8 else np.uint8
        green, blue, red, *rest = (plane_view(plane, dtype) for plane in converted.planes)
        planes = [red, green, blue]
        gray = pix_fmt.name.startswith(("gray", "ya"))  # never expanded by swscale
        if gray and not self._full:
            table = _range_expansion_table(depth)
            planes = [np.take(table, plane) for plane in planes]
        elif depth > 8:
            table = _full_scale_table(depth, self._full or pix_fmt.is_rgb)
            planes = [np.take(table, plane) for plane in planes]
        if rest:
            opacity = np.take(_full_scale_table(depth, True), rest[0]) if depth > 8 else rest[0]
            transparent = opacity == 0
            planes = [*(np.where(transparent, 0, plane).astype(dtype) for plane in planes), opacity]
        return planes


def _is_422(pix_fmt: VideoFormat) -> bool:
    """Whether the format is non-JPEG 4:2:2, which is always left-sited, though FFmpeg omits that for HEVC."""
    subsampled = not pix_fmt.is_rgb and pix_fmt.chroma_width(4) == 2 and pix_fmt.chroma_height(4) == 4
    return subsampled and not pix_fmt.name.startswith("yuvj")


def plane_view(plane: VideoPlane, dtype: type[np.generic] = np.uint8) -> Plane:
    """One plane of a frame as an array, without the padding of its rows and without a copy."""
    rows: Plane = np.frombuffer(memoryview(plane), dtype).reshape(plane.height, -1)
    return rows[:, : plane.width]


@lru_cache
def _full_scale_table(depth: int, full_range: bool) -> npt.NDArray[np.uint16]:
    """Table that stretches swscale's 16-bit white to 65535.

    swscale shifts: white becomes 255·256 from limited range, (2^b - 1)·2^(16-b) from full range.
    """
    white = ((1 << depth) - 1) << (16 - depth) if full_range else 255 << 8
    values = np.arange(65536, dtype=np.float64) * (65535 / white)
    return np.rint(np.minimum(values, 65535)).astype(np.uint16)


@lru_cache
def _range_expansion_table(depth: int) -> npt.NDArray[Any]:
    """Table from limited to full range, for grey as swscale leaves it: 8 bits, or shifted to 16."""
    count, dtype = (65536, np.uint16) if depth > 8 else (256, np.uint8)
    unit = count // 256
    values = (np.arange(count) - 16.0 * unit) * ((count - 1) / (219.0 * unit))
    table: npt.NDArray[Any] = np.rint(values.clip(0, count - 1)).astype(dtype)
    return table


def over_black(plane: Plane, alpha: Plane) -> Plane:
    """Composite colour over black: plane·alpha, rounded, with the same dtype and shape."""
    white = int(np.iinfo(plane.dtype).max)
    product = plane.astype(np.uint32) * alpha
    composite: Plane = ((product + white // 2) // white).astype(plane.dtype)
    return composite
