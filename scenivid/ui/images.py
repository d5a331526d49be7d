"""Reads, resizes and encodes the single frames that the web UI shows."""

from __future__ import annotations

import io
from contextlib import suppress
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
from PIL import Image

from scenivid.engine.preview.footage import open_at, with_tone_map
from scenivid.errors import ConfigError, InputError
from scenivid.pixels import Clip, convert_depth, interleave
from scenivid.ui.choices import exact_time
from scenivid.ui.sources import SourceFile, cached_probe
from scenivid.video.colour_conversion import Lut
from scenivid.video.info import VideoInfo
from scenivid.video.open import open_video
from scenivid.video.reading.settings import ReadSettings
from scenivid.video.seek import seek_frame
from scenivid.video.tonemap import as_sdr

LONG_SIDE = 1280
"""Longer side of a preview, in pixels."""
_POSTER_LONG_SIDE = 640


def poster(path: Path) -> bytes:
    """Return a small JPEG of an image, or of a video frame that is not blank."""
    at = SourceFile.from_info("", path, cached_probe(path)).find_poster_time()
    return encode_jpeg(small_frame(path, at), quality=85)


def small_frame(path: Path, at: float, tone_map: str | None = None, order: str = "auto") -> Clip:
    """Read the frame at `at` seconds at the size of a poster, with square pixels."""
    info = cached_probe(path)
    source = SourceFile.from_info("", path, info, ReadSettings(order=order))
    return square_pixels(read_frame(source, at, _POSTER_LONG_SIDE, tone_map), info.sample_aspect)


def image_as_jpeg(path: Path, tone_map: str | None = None) -> bytes:
    """Convert an image to a JPEG for the browser; raise `InputError` if it can't be read."""
    with open_video(path) as reader:
        clip = as_sdr(next(iter(reader.clips(1))), with_tone_map(reader.info, tone_map))
    return encode_jpeg(fit_clip(clip, 2 * LONG_SIDE))


def decode_camera_frame(image: bytes) -> Clip:
    """Decode a JPEG, which may be at most as large as a preview."""
    try:
        with Image.open(io.BytesIO(image), formats=["JPEG"]) as opened:
            if max(opened.size) > LONG_SIDE:
                raise ConfigError(f"a camera frame may be at most {LONG_SIDE} pixels wide and high")
            pixels = np.asarray(opened.convert("RGB"))
    except (OSError, Image.DecompressionBombError) as exc:
        raise ConfigError("the body must be a JPEG image") from exc
    return Clip(np.ascontiguousarray(np.moveaxis(pixels, 2, 0))[None], (Fraction(0),))


def read_frame(
    source: SourceFile, at: float, long_side: int, tone_map: str | None = None, lut: Path | None = None
) -> Clip:
    """Read the frame at `at` seconds as 8-bit SDR that fits `long_side`, with the source's timestamp."""
    last = max(0.0, (source.duration or 0.0) - 1 / max(source.rate_hz, 1.0))
    begin = exact_time(min(at, last)) or Fraction(0)
    info = cached_probe(source.path)
    clip = seek_frame(info, begin)
    if clip is None:
        clip, info = _decode_frame(source, begin, last)
    return fit_clip(Lut(lut)(clip) if lut else as_sdr(clip, with_tone_map(info, tone_map)), long_side)


def fit_clip(clip: Clip, long_side: int) -> Clip:
    return downscale_clip(clip, long_side / max(clip.array.shape[2:]))


def downscale_clip(clip: Clip, scale: float) -> Clip:
    """Convert to 8 bits, and downscale if `scale` is below 1."""
    height, width = (min(side, max(2, round(side * scale))) for side in clip.array.shape[2:])
    return resize_clip(clip, width, height)


def resize_clip(clip: Clip, width: int, height: int) -> Clip:
    """Resize a clip and convert it to 8 bits."""
    planes = convert_depth(clip.array, np.uint8).reshape(-1, *clip.array.shape[2:])
    small = [cv2.resize(plane, (width, height), interpolation=cv2.INTER_AREA) for plane in planes]
    return Clip(np.stack(small).reshape(-1, 3, height, width), clip.pts, clip.durations)


def square_pixels(clip: Clip, aspect: Fraction) -> Clip:
    """Resample from the pixel aspect ratio `aspect` to square pixels, which browsers assume for images."""
    if aspect == 1:
        return clip
    height, width = clip.array.shape[2:]
    size = round(width * max(aspect, Fraction(1))), round(height / min(aspect, Fraction(1)))
    planes = [cv2.resize(plane, size, interpolation=cv2.INTER_LINEAR) for plane in clip.array[0]]
    return Clip(np.stack(planes)[None], clip.pts)


def encode_jpeg(clip: Clip, quality: int = 90) -> bytes:
    """The first frame of a clip as JPEG."""
    file = io.BytesIO()
    Image.fromarray(interleave(clip.array[0])).save(file, "JPEG", quality=quality)
    return file.getvalue()


def _decode_frame(source: SourceFile, begin: Fraction, last: float) -> tuple[Clip, VideoInfo]:
    """Decode the frame as a run would; fall back to earlier times, since the stated duration may be wrong."""
    for start in begin, exact_time(max(0.0, last - 1.0)):
        with suppress(InputError), open_at(source, start) as reader:
            return next(iter(reader.clips(1))), reader.info
    with open_at(source, None) as reader:
        return next(iter(reader.clips(1))), reader.info
