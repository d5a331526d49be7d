"""Finds and reads the images of every training program, and reports what it skips.

`scan` reads only headers, so that a large data set opens quickly. Damage shows only when an image is
decoded: `read_each` and `keep_decodable` skip such an image, and name it once.
"""

from __future__ import annotations

import logging
import tarfile
import tempfile
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import lru_cache, partial
from pathlib import Path
from typing import TypeVar

import numpy as np
from PIL import Image, UnidentifiedImageError

from scenivid.errors import DataError, InputError, count_noun
from scenivid.imaging.letterbox import detect_bars, rgb_luma_sampler
from scenivid.pixels import convert_depth, interleave
from scenivid.training.data.files import HEIC_SUFFIXES, ImageEntry, list_files
from scenivid.video.open import open_video, probe
from scenivid.video.reading.images.profiles import DECODE_ERRORS, decode_srgb

_log = logging.getLogger(__name__)
T = TypeVar("T")

_MIN_SIDE = 32
"""Shorter side, in pixels, of the smallest image that is worth training on."""
_FFMPEG_SUFFIXES = (*HEIC_SUFFIXES, ".avif")
"""Formats that the reader of `stylize` decodes if Pillow can't."""
_DECODE_ERRORS = (*DECODE_ERRORS, tarfile.TarError, InputError, RuntimeError)
"""Pillow's AVIF decoder raises the last one."""


def scan(folder: Path, min_side: int = _MIN_SIDE) -> tuple[ImageEntry, ...]:
    """List the images among the `list_files` of a folder.

    Files that are not images, are animated or have a side below `min_side` pixels are skipped. One warning
    names them, and counts those that need conversion (CMYK, 16-bit, transparent).

    Raises:
        DataError: the folder doesn't exist, or contains no usable image.
    """
    if not folder.is_dir():
        raise DataError(f"{folder} is not a folder; it should contain the training images")
    candidates, skipped = list_files(folder)
    with ThreadPoolExecutor(8) as pool:
        verdicts = list(pool.map(partial(_inspect, min_side=min_side), candidates))
    usable = []
    for entry, (reason, _) in zip(candidates, verdicts, strict=True):
        if reason is None:
            usable.append(entry)
        else:
            skipped.add(entry.name, reason)
    if not usable:
        raise DataError(f"{folder} contains no usable image ({skipped or 'it is empty'})")
    notes = [f"{len(skipped)} skipped ({skipped})"] if skipped else []
    if converted := Counter(conversion for _, conversion in verdicts if conversion):
        kinds = ", ".join(f"{count} {kind}" for kind, count in converted.most_common())
        notes.append(f"{converted.total()} converted to 8-bit RGB ({kinds})")
    if notes:
        _warn_once(f"{folder}: {count_noun(len(usable), 'image')} used, {', '.join(notes)}")
    return tuple(usable)


def decode(entry: ImageEntry, fill: bool = False) -> Image.Image:
    """Decode an image to 8-bit sRGB, applying its orientation. `fill` is as for `decode_srgb`.

    Raises:
        DataError: the bytes can't be decoded.
    """
    try:
        return _decode(entry, fill)
    except _DECODE_ERRORS as exc:
        label = entry.path if entry.offset is None else f"{entry.path} ({entry.name})"
        reason = "unknown format" if isinstance(exc, UnidentifiedImageError) else exc
        raise DataError(f"{label} can't be decoded: {reason}") from exc


def decode_without_bars(entry: ImageEntry) -> Image.Image:
    """Like `decode`, but without black bars, white margins or a transparent ground, which are no paint.

    This is for unpaired images: the two images of a pair would no longer be aligned.
    """
    image = decode(entry, fill=True)
    if not (bars := detect_bars(rgb_luma_sampler(np.asarray(image).transpose(2, 0, 1)))):
        return image
    rows, columns = bars.content((image.height, image.width))
    content = image.crop((columns.start, rows.start, columns.stop, rows.stop))
    if min(content.size) < _MIN_SIDE:
        return image
    _warn_once(f"{entry.folder}: black bars or white margins around its images are left out")
    return content


def read_each(entries: Iterable[ImageEntry], read: Callable[[ImageEntry], T]) -> Iterator[T]:
    """Yield `read(entry)` for each image that can be decoded, and warn of the others.

    Raises:
        DataError: there are images, but none can be decoded.
    """
    failed: ImageEntry | None = None
    any_read = False
    for entry in entries:
        try:
            result = read(entry)
        except DataError as exc:
            report_skipped(exc)
            failed = entry
        else:
            any_read = True
            yield result
    if failed is not None and not any_read:
        raise DataError(f"{failed.folder} contains no usable image: replace the damaged files")


def keep_decodable(entries: Iterable[ImageEntry]) -> list[ImageEntry]:
    """Return the images that can be decoded and show anything, which may be none, and warn of the others."""
    kept = []
    for entry in entries:
        try:
            decode(entry, fill=True)
        except DataError as exc:
            report_skipped(exc)
        else:
            kept.append(entry)
    return kept


def report_skipped(error: DataError) -> None:
    """Warn that an image is skipped because `decode` raised `error`."""
    _warn_once(f"{error}; it is skipped")


@lru_cache(maxsize=1000)
def _warn_once(message: str) -> None:
    """Every epoch, and every stage of a chain, meets the same files again."""
    _log.warning("%s", message)


def _decode(entry: ImageEntry, fill: bool) -> Image.Image:
    try:
        return decode_srgb(entry.read(), fill)
    except UnidentifiedImageError:
        if entry.suffix not in _FFMPEG_SUFFIXES:
            raise
    with _as_file(entry) as path, open_video(path) as reader:
        planes = next(reader.sdr_clips(1)).array[0]
    return Image.fromarray(interleave(convert_depth(planes, np.uint8)))


@contextmanager
def _as_file(entry: ImageEntry) -> Iterator[Path]:
    """The path of an image, or of a temporary copy if it is inside a tar file."""
    if entry.offset is None:
        yield entry.path
        return
    with tempfile.TemporaryDirectory(prefix="scenivid-") as folder:
        path = Path(folder, f"image{entry.suffix}")
        path.write_bytes(entry.read())
        yield path


def _inspect(entry: ImageEntry, min_side: int) -> tuple[str | None, str | None]:
    """Return the reason to skip an image, or None, and the conversion it needs, or None."""
    try:
        side, is_animated, conversion = _read_header(entry)
    except PermissionError:
        return "unreadable", None
    except Image.DecompressionBombError:
        return "too large", None
    except _DECODE_ERRORS:
        return "not an image", None
    if is_animated:
        return "animated", None
    if side < min_side:
        return f"smaller than {min_side} px", None
    return None, conversion


def _read_header(entry: ImageEntry) -> tuple[int, bool, str | None]:
    """Return an image's shorter side, whether it is animated, and the conversion it needs."""
    try:
        with entry.open() as file, Image.open(file) as image:
            is_animated = getattr(image, "is_animated", False) and image.format != "MPO"
            return min(image.size), is_animated, _name_conversion(image)
    except UnidentifiedImageError:
        if entry.suffix not in _FFMPEG_SUFFIXES:
            raise
    with _as_file(entry) as path:
        info = probe(path)
    return min(info.width, info.height), (info.frames or 1) > 1, None


def _name_conversion(image: Image.Image) -> str | None:
    if image.mode == "CMYK":
        return "CMYK"
    if image.mode.startswith("I"):
        return "16-bit"
    return "transparent" if image.has_transparency_data else None
