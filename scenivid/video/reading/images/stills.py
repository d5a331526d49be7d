"""Reading still images, and image sequences as videos."""

from __future__ import annotations

import io
import itertools
import os
import re
from collections.abc import Generator, Iterator, Sequence
from fractions import Fraction
from functools import lru_cache, partial
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import numpy.typing as npt
from PIL import ExifTags, Image

from scenivid.errors import InputError, count_noun, join_names
from scenivid.imaging.planes import Plane
from scenivid.machine import cloud
from scenivid.machine.file_version import file_version
from scenivid.machine.hidden import is_hidden
from scenivid.pixels import Clip
from scenivid.video.container import too_large_error
from scenivid.video.dated_names import MAX_NUMBER_STEP
from scenivid.video.formats import STILL_SUFFIXES
from scenivid.video.headers.animation import read_header
from scenivid.video.headers.pixel_aspect import read_pixel_aspect
from scenivid.video.image_order import DEFAULT_READING, UNSIGNED, frame_numbers, list_readings, sort_names
from scenivid.video.info import ColorInfo, VideoInfo
from scenivid.video.patterns import is_pattern, match_pattern
from scenivid.video.reading.clips import batched
from scenivid.video.reading.diagnostics import ReadDiagnostics
from scenivid.video.reading.images.cutouts import fill_transparent
from scenivid.video.reading.images.likeness import choose_order, make_thumbnail
from scenivid.video.reading.images.profiles import DECODE_ERRORS, quiet_open, read_profile, to_srgb
from scenivid.video.reading.reader import VideoReader, thumbnail_info, thumbnail_size
from scenivid.video.reading.resize import Resizer
from scenivid.video.reading.settings import MAX_PIXELS, ReadSettings
from scenivid.video.rgb import over_black
from scenivid.video.sequences import describe_sequences, find_sequences, select_sequence
from scenivid.video.tonemap import as_sdr

_MAX_LISTED = 5
"""Files that a message lists."""
_CACHED_THUMBNAILS = 512
"""Enough for the folders of one run, which opens each of them many times."""

RATE_HZ = Fraction(24)
"""The default frame rate of an image sequence."""

_SRGB = ColorInfo(matrix="gbr", full_range=True, primaries="bt709", transfer="iec61966-2-1", tagged=True)
image_info = partial(
    VideoInfo, rotation=0, start=Fraction(0), chroma="rgb", stream_index=0, color=_SRGB, audio=(), subtitles=0
)
"""Builds a `VideoInfo` with the fields that all images have in common."""


def frame_paths(folder: Path) -> list[Path]:
    """The images in a folder, those that match a pattern, or a single file, in the order of `sort_names`.

    Raises:
        InputError: it can't be read or holds no image.
    """
    directory = folder if folder.is_dir() else folder.parent
    return [directory / name for name in sort_names(_list_names(folder))]


def _list_names(folder: Path) -> list[str]:
    if folder.is_file():
        return [folder.name]
    pattern = folder if is_pattern(folder) else None
    try:
        with os.scandir(folder if pattern is None else folder.parent) as entries:
            names = [entry.name for entry in entries if not is_hidden(entry) and Path(entry).is_file()]
    except FileNotFoundError as exc:
        raise InputError(f"{folder}: no such folder") from exc
    except PermissionError as exc:
        raise InputError(f"{folder}: no permission to read it") from exc
    if pattern is not None:
        names = match_pattern(pattern, names)
    if frames := [name for name in names if Path(name).suffix.lower() in STILL_SUFFIXES]:
        return frames
    if pattern is None:
        raise InputError(f"{folder}: contains no frames (looked for {', '.join(STILL_SUFFIXES)})")
    if not names:
        raise InputError(f"{pattern}: no file matches this pattern")
    matches = join_names(sorted(names), _MAX_LISTED)
    raise InputError(
        f"{pattern}: a pattern selects images, but this one matches {matches}: "
        "name one video in full, or give its folder to `scenivid batch`"
    )


def _sequence_names(folder: Path) -> list[str]:
    """The frames of a folder's one image sequence, or all that a pattern matches."""
    directory, pattern = (folder, None) if folder.is_dir() else (folder.parent, folder)
    if not folder.is_file():
        absent = [
            name for name in cloud.undownloaded_files(directory) if name.lower().endswith(STILL_SUFFIXES)
        ]
        if absent := absent if pattern is None else match_pattern(pattern, absent):
            raise InputError(f"{directory}: {join_names(absent, _MAX_LISTED)}: {cloud.NOT_DOWNLOADED}")
    names = _list_names(folder)
    return names if pattern else select_sequence(folder, sort_names(names))


def _order_frames(directory: Path, names: list[str], settings: ReadSettings) -> tuple[list[str], str]:
    """Return the names in their order, and the value of `VideoInfo.order`."""
    readings = list_readings(names)

    def read(name: str) -> Plane | None:
        try:
            return _read_thumbnail(directory / name, file_version(directory / name), settings.max_pixels)
        except (InputError, OSError):  # reading the frames reports it
            return None

    wanted = [next(iter(readings.orders)) if one == DEFAULT_READING else one for one in settings.known_orders]
    known = next((one for one in (settings.order, *wanted) if one in readings.orders), None)
    plausible = [one for one in readings.plausible if one != "value" or UNSIGNED not in wanted]
    reading = known or choose_order({one: readings.orders[one] for one in plausible}, read)
    is_unexpected = len(names) > 1 and settings.order not in ("auto", reading)
    return readings.orders[reading], reading if readings.is_disputed or is_unexpected else ""


@lru_cache(maxsize=_CACHED_THUMBNAILS)
def _read_thumbnail(path: Path, state: tuple[int, ...], max_pixels: int) -> Plane:
    """`state` only keys the cache."""
    return make_thumbnail(decode_image(path, max_pixels))


def describe_frames(folder: Path, settings: ReadSettings) -> VideoInfo:
    """Describe an image sequence from its first frame; frame i is at i / rate seconds.

    Raises:
        InputError: no frames, or the first can't be read or is too large.
    """
    directory = folder if folder.is_dir() else folder.parent
    names, reading = _order_frames(directory, _sequence_names(folder), settings)
    paths = [directory / name for name in names]
    first = decode_image(paths[0], settings.max_pixels)
    height, width = first.shape[:2]
    rate = settings.rate_hz or RATE_HZ
    return image_info(
        path=folder,
        width=width,
        height=height,
        sample_aspect=read_pixel_aspect(paths[0]),
        rate_hz=rate,
        frames=len(paths),
        duration=len(paths) / rate,
        time_base=1 / rate,
        bit_depth=16 if first.dtype == np.uint16 else 8,
        codec=paths[0].suffix.lower().lstrip("."),
        container="frames",
        alpha=first.shape[2] == 4,
        names=tuple(names),
        order=reading,
        profiles=settings.keep_profiles,
    )


def images_reader(info: VideoInfo, window: range, settings: ReadSettings) -> VideoReader:
    """Read the frames `window` of the folder (or single image) `info.path`."""
    initial = ReadDiagnostics(info.path, settings.strict)
    if absent := missing_numbers([info.names[index] for index in window]):
        initial.note(absent)
    strays = sorted({*_list_names(info.path)} - {*info.names})
    if strays:
        initial.note(f"omitted, as not part of the image sequence: {join_names(strays, _MAX_LISTED)}")
    if not info.path.is_dir() and len(sequences := find_sequences(info.names)) > 1:
        initial.note(f"the pattern matches {describe_sequences(sequences)}: they are joined")
    for note in order_notes(info):
        initial.note(note)

    def report_added_frames(diagnostics: ReadDiagnostics) -> None:
        """Report frames that another program has added in the meantime."""
        if window.stop < len(info.names) or info.path.is_file():
            return
        added = len({*_list_names(info.path)} - {*info.names, *strays})
        if added:
            frames = "1 frame was" if added == 1 else f"{added} frames were"
            diagnostics.loss(f"{frames} added to the folder while it was being read: run again", added)

    reader = listed_images_reader(info, window, settings, initial)
    reader.ended = report_added_frames
    return reader


def listed_images_reader(
    info: VideoInfo, indices: Sequence[int], settings: ReadSettings, initial: ReadDiagnostics | None = None
) -> VideoReader:
    """Read these frames of `info.names`, without listing their folder."""
    folder = info.path if info.path.is_dir() else info.path.parent

    def read_frames(diagnostics: ReadDiagnostics) -> Iterator[tuple[int, npt.NDArray[Any]]]:
        for index in indices:
            try:
                yield index, _read_frame(folder / info.names[index], info, settings.max_pixels)
            except InputError as exc:
                if settings.on_error == "stop":
                    raise
                diagnostics.damage(str(exc), 1)

    def to_thumbnails(frames: Iterator[tuple[int, npt.NDArray[Any]]]) -> Iterator[Clip]:
        resize = Resizer(thumbnail_size(info))
        return (as_sdr(resize(_make_clip([frame], info)), thumbnail_info(info)) for frame in frames)

    def produce(batch: int, diagnostics: ReadDiagnostics) -> Generator[Clip, None, None]:
        frames = reader.show_to_watcher(read_frames(diagnostics), to_thumbnails)
        return (_make_clip(list(group), info) for group in batched(frames, batch))

    reader = VideoReader(info, "images", len(indices), produce, initial, settings.strict, seeks=True)
    reader.seconds = np.arange(len(info.names)) / float(info.rate_hz)
    return reader


def order_notes(*sources: VideoInfo) -> list[str]:
    """The distinct notes on those image sequences whose order is in doubt."""
    notes = (list_readings(info.names).describe(info.order) for info in sources if info.order)
    return list(dict.fromkeys(notes))


def missing_numbers(names: Sequence[str]) -> str:
    """Describe the gaps in the numbering of `names`, which are in order; empty if there are none."""
    indices = frame_numbers(names)
    jumps = [(a + 1, b - 1) for a, b in itertools.pairwise(indices) if b - a > 1]
    if not jumps or indices != sorted(indices) or indices[-1] - indices[0] > MAX_NUMBER_STEP * len(names):
        return ""  # numbers that don't count frames
    gaps = ", ".join(str(a) if a == b else f"{a}-{b}" for a, b in jumps[:4]) + (", ..." if jumps[4:] else "")
    total = sum(b - a + 1 for a, b in jumps)
    return f"{count_noun(total, 'number')} missing from the image sequence: {gaps}"


def is_animated(path: Path) -> bool:
    """Whether an image file is animated, whatever its suffix; it is then read as a video."""
    head = read_header(path, 4096)
    if head[:4] == b"GIF8":
        return True
    if head[:4] == b"RIFF":
        return head[12:16] == b"VP8X" and bool(head[20] & 2)
    return head[:4] == b"\x89PNG" and b"acTL" in head


def read_image_size(path: Path) -> tuple[int, int] | None:
    """Width and height of an image after EXIF rotation, from its header; None if that is unreadable."""
    try:
        with quiet_open(path) as header:
            width, height = header.size
            is_jpeg = header.format in ("JPEG", "MPO")
            rotated = is_jpeg and header.getexif().get(ExifTags.Base.Orientation, 1) in (5, 6, 7, 8)
    except DECODE_ERRORS:
        return None
    return (height, width) if rotated else (width, height)


def read_image(path: Path) -> npt.NDArray[Any]:
    """Read a reference image as sRGB [H, W, 3], uint8 or uint16, with `fill_transparent` applied.

    Raises:
        InputError: missing, not permitted, or not an image.
    """
    image = to_srgb(decode_image(path), read_profile(path))
    return image if image.shape[2] == 3 else fill_transparent(image)


def decode_image(path: Path, max_pixels: int = MAX_PIXELS) -> npt.NDArray[Any]:
    """Read an image without applying its colour profile: RGB(A) [H, W, 3 or 4], uint8 or uint16.

    Grey is expanded to RGB. Alpha is straight, and fully transparent pixels are black.

    Raises:
        InputError: missing, not permitted, not an image, or larger than `max_pixels`.
    """
    try:
        _check_size(path, max_pixels)
        data = np.frombuffer(path.read_bytes(), np.uint8)
    except FileNotFoundError as exc:
        raise InputError(f"{path}: no such file") from exc
    except PermissionError as exc:
        raise InputError(f"{path}: no permission to read it") from exc
    image = _decode(data) if data.size else None
    if image is None:
        raise InputError(f"{path}: not a readable image (damaged or empty)")
    if image.dtype not in (np.uint8, np.uint16):
        raise InputError(f"{path}: {image.dtype} samples; 8 and 16 bits are supported")
    if image.ndim == 2:
        image = cv2.cvtColor(image, cv2.COLOR_GRAY2RGB)
    elif image.shape[2] == 4:
        image = cv2.cvtColor(image, cv2.COLOR_BGRA2RGBA)
        image[image[..., 3] == 0] = 0
    else:
        image = cv2.cvtColor(image, cv2.COLOR_BGR2RGB)
    return np.ascontiguousarray(image)


def _check_size(path: Path, max_pixels: int) -> None:
    """Reject an image that is too large according to its header."""
    try:
        with quiet_open(path) as header:
            width, height = header.size
    except Image.DecompressionBombError as exc:
        match = re.search(r"\((\d+) pixels\)", str(exc))
        width, height = int(match[1]) if match else max_pixels + 1, 1
        if width > max_pixels:
            raise InputError(
                f"{path}: an image of {width / 1e6:.0f} million pixels, more than the {max_pixels / 1e6:g} "
                "million allowed; raise --max-pixels if this is intended"
            ) from exc
    except (FileNotFoundError, PermissionError):
        raise
    except (OSError, ValueError, SyntaxError):
        return  # not known to Pillow: OpenCV will say whether it is an image
    if width * height > max_pixels:
        raise too_large_error(path, width, height, max_pixels)


def _make_clip(images: list[tuple[int, npt.NDArray[Any]]], info: VideoInfo) -> Clip:
    frames = np.stack([np.moveaxis(image, 2, 0) for _, image in images])
    pts = tuple(index / info.rate_hz for index, _ in images)
    return Clip(frames[:, :3], pts, (1 / info.rate_hz,) * len(pts), frames[:, 3:] if info.alpha else None)


def _decode(data: npt.NDArray[np.uint8]) -> npt.NDArray[Any] | None:
    if data[:4].tobytes() == b"\x89PNG" and b"IEND" not in data[-4096:].tobytes():
        return None  # libpng would complain on stderr
    # Only with a colour flag does OpenCV apply the EXIF orientation; JPEG has no alpha to lose.
    is_jpeg = data[:2].tobytes() == b"\xff\xd8"
    flags = cv2.IMREAD_COLOR | cv2.IMREAD_ANYDEPTH if is_jpeg else cv2.IMREAD_UNCHANGED
    level = cv2.utils.logging.getLogLevel()
    cv2.utils.logging.setLogLevel(cv2.utils.logging.LOG_LEVEL_SILENT)  # our own error reports a failure
    try:
        image: npt.NDArray[Any] | None = cv2.imdecode(data, flags)
    except cv2.error:
        return None
    finally:
        cv2.utils.logging.setLogLevel(level)
    if image is not None and image.ndim == 3 and image.shape[2] == 4 and image.dtype == np.uint8:
        return _tiff_colour(data, image) if data[:2].tobytes() in (b"II", b"MM") else image
    return image


def _tiff_colour(data: npt.NDArray[np.uint8], image: npt.NDArray[Any]) -> npt.NDArray[Any]:
    """A TIFF as BGR or straight BGRA: libtiff premultiplies alpha, and adds it where there is none."""
    try:
        with quiet_open(io.BytesIO(data.tobytes())) as tiff:
            if not {"A", "a"} & set(tiff.getbands()):
                return image[..., :3]
            straight = np.asarray(tiff.convert("RGBA"))[..., [2, 1, 0, 3]]
    except DECODE_ERRORS:
        return image  # of a kind that Pillow doesn't know
    return straight if straight.shape == image.shape else image


def _read_frame(path: Path, info: VideoInfo, max_pixels: int) -> npt.NDArray[Any]:
    image = decode_image(path, max_pixels)
    if not info.profiles:
        image = to_srgb(image, read_profile(path))
    height, width = image.shape[:2]
    if (width, height) != (info.width, info.height):
        raise InputError(
            f"{path}: {width}x{height}, while {info.names[0]} is {info.width}x{info.height}; all frames of "
            "an image sequence must have the same size; scenivid batch accepts images of any size"
        )
    if (image.dtype == np.uint16) != (info.bit_depth > 8):
        raise InputError(
            f"{path}: {image.dtype} samples, while {info.names[0]} has {info.bit_depth} bits; all frames of "
            "an image sequence must have the same bit depth"
        )
    if info.alpha and image.shape[2] == 3:
        opaque = np.full((height, width, 1), np.iinfo(image.dtype).max, image.dtype)
        return np.concatenate([image, opaque], axis=2)
    if not info.alpha and image.shape[2] == 4:
        return over_black(image[..., :3], image[..., 3:])
    return image
