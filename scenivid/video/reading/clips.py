"""Converting decoded frames to clips of one orientation, size and bit depth."""

from __future__ import annotations

from collections.abc import Generator, Iterator
from fractions import Fraction
from itertools import chain, islice
from typing import Any, NamedTuple, TypeVar

import cv2
import numpy as np
import numpy.typing as npt
from av.video.frame import VideoFrame
from av.video.reformatter import VideoReformatter

from scenivid.imaging.colour import MATRICES
from scenivid.pixels import Clip, Layout, StoredClip, convert_depth
from scenivid.video.describe import orientation
from scenivid.video.info import VideoInfo
from scenivid.video.reading.diagnostics import ReadDiagnostics
from scenivid.video.reading.resize import Resizer
from scenivid.video.rgb import Plane, RgbConverter, over_black, plane_view
from scenivid.video.tonemap import as_sdr, tonemap_planes, tonemap_planes_to_rgb
from scenivid.video.yuv import DecodedClip, round_to_stored

T = TypeVar("T")

_PLANAR_FORMATS = {8: ("yuv420p", "yuvj420p"), 10: ("yuv420p10le",), 12: ("yuv420p12le",)}
"""For each bit depth, the 4:2:0 formats whose planes are used as they are."""
_ROTATIONS = {90: cv2.ROTATE_90_CLOCKWISE, 180: cv2.ROTATE_180, 270: cv2.ROTATE_90_COUNTERCLOCKWISE}


def batched(items: Iterator[T], size: int) -> Iterator[Iterator[T]]:
    """Split `items` into batches without collecting them; each must be used up before the next."""
    for first in items:
        yield chain([first], islice(items, size - 1))


def frames_to_clips(
    frames: Iterator[VideoFrame],
    info: VideoInfo,
    batch: int,
    diagnostics: ReadDiagnostics,
    size: tuple[int, int] | None = None,
) -> Generator[Clip, None, None]:
    """Group frames into full-range RGB clips of `batch` frames.

    Args:
        frames: must have `pts`.
        info: size, depth and colour that every frame gets, whatever its own.
        diagnostics: receives a note if the frame size changes.
        size: height and width that the clips will be scaled to. Opaque frames get it while they are
            converted to RGB, which is much faster than converting a large frame first.

    Raises:
        InputError: a frame is larger than the settings allow, or its colours can't be converted.
    """
    convert, source_size = RgbConverter(info.color), (info.height, info.width)
    size = source_size if size is None or info.alpha else size
    depth = np.uint16 if info.bit_depth > 8 else np.uint8
    rotation: tuple[int, bool] | None = None
    for group in batched(frames, batch):
        pixels = np.empty((batch, 3 + info.alpha, *size), depth)
        timing = []
        for frame, image in zip(group, pixels, strict=False):
            # Only once: reading side data keeps a frame alive until garbage collection.
            rotation = rotation or orientation(frame, info.path, info.codec)
            order = -1 if rotation[0] % 180 else 1
            scale_directly = size != source_size and (frame.height, frame.width)[::order] == source_size
            planes = convert.planes(frame, size[::order] if scale_directly else None)
            planes = _match_channels(_orient(planes, rotation), pixels)
            box = _Crop(0, 0, *size)
            if not scale_directly:
                in_source = _letterbox(planes[0], frame, info, diagnostics)
                scaled = zip(in_source, 2 * size, 2 * source_size, strict=True)
                top, left, *sides = (value * new // old for value, new, old in scaled)
                box = _Crop(top, left, *(max(1, side) for side in sides))
            for target, plane in zip(image, planes, strict=True):
                _paste_scaled(plane, target, box, 0)
            timing.append(_timing(frame, info))
        pts, durations = zip(*timing, strict=True)
        pixels = pixels[: len(pts)]
        yield Clip(pixels[:, :3], pts, durations, pixels[:, 3:] if info.alpha else None)


def supports_stored_clips(info: VideoInfo) -> bool:
    """Whether frames can be passed on without conversion to RGB: opaque 4:2:0 of an even size.

    Motion JPEG is excluded: its chroma is sited between two columns, while the output codecs site it left.
    """
    if info.codec == "mjpeg":
        return False
    is_420 = info.chroma == "420" and info.bit_depth in _PLANAR_FORMATS and not info.alpha
    return is_420 and info.width % 2 == info.height % 2 == 0 and info.color.matrix in MATRICES


def frames_to_stored_clips(
    frames: Iterator[VideoFrame],
    info: VideoInfo,
    batch: int,
    diagnostics: ReadDiagnostics,
    size: tuple[int, int] | None = None,
) -> Generator[StoredClip, None, None]:
    """Like `frames_to_clips`, but yield 8-bit 4:2:0 SDR; `supports_stored_clips` must hold for `info`."""
    for clip in _decoded_clips(frames, info, batch, diagnostics, size):
        yield tonemap_planes(clip, info) if info.color.hdr else round_to_stored(clip)


def frames_to_sdr_clips(
    frames: Iterator[VideoFrame],
    info: VideoInfo,
    batch: int,
    diagnostics: ReadDiagnostics,
    size: tuple[int, int] | None = None,
) -> Generator[Clip, None, None]:
    """Like `frames_to_clips`, but HDR is tone-mapped, straight from its planes where that is possible."""
    if info.color.hdr and supports_stored_clips(info) and not any(side % 2 for side in size or ()):
        clips = _decoded_clips(frames, info, batch, diagnostics, size)
        return (tonemap_planes_to_rgb(clip, info) for clip in clips)
    return (as_sdr(clip, info) for clip in frames_to_clips(frames, info, batch, diagnostics, size))


def _decoded_clips(
    frames: Iterator[VideoFrame],
    info: VideoInfo,
    batch: int,
    diagnostics: ReadDiagnostics,
    size: tuple[int, int] | None,
) -> Iterator[DecodedClip]:
    """Group the planes of frames into upright clips of `size`. Only those of 8-bit SDR are uint8."""
    formats = _PLANAR_FORMATS[info.bit_depth]
    source_depth = np.uint16 if info.bit_depth > 8 else np.uint8
    depth = np.uint16 if info.color.hdr else source_depth
    step = 2 ** (info.bit_depth - 8)
    resize = Resizer(size or (info.height, info.width))
    layout = Layout(info.color.matrix, info.color.full_range)
    height, width = info.height, info.width
    convert = VideoReformatter()
    rotation: tuple[int, bool] | None = None
    for group in batched(frames, batch):
        luma = np.empty((batch, height, width), depth)
        chroma = np.empty((batch, 2, height // 2, width // 2), depth)
        timing = []
        for index, frame in enumerate(group):
            rotation = rotation or orientation(frame, info.path, info.codec)
            is_420 = frame.format.name in formats
            converted = frame if is_420 else convert.reformat(frame, format=formats[0])
            planes = _orient([plane_view(plane, source_depth) for plane in converted.planes], rotation)
            box = _letterbox(planes[0], frame, info, diagnostics)
            _paste_scaled(planes[0], luma[index], box, 0 if layout.full_range else 16 * step)
            for target, plane in zip(chroma[index], planes[1:], strict=True):
                _paste_scaled(plane, target, _Crop(*(side // 2 for side in box)), 128 * step)
            timing.append(_timing(frame, info))
        pts, durations = zip(*timing, strict=True)
        yield resize(
            DecodedClip(luma[: len(pts)], chroma[: len(pts)], info.bit_depth, layout, pts, durations)
        )


class _Crop(NamedTuple):
    """The area that a frame of a different size occupies in the clip, in even numbers of pixels."""

    top: int
    left: int
    height: int
    width: int


def _letterbox(plane: Plane, frame: VideoFrame, info: VideoInfo, diagnostics: ReadDiagnostics) -> _Crop:
    """Return the largest centred box of `plane`'s aspect ratio in the frame; report the first resize."""
    (height, width), size = plane.shape, (info.height, info.width)
    if (height, width) == size:
        return _Crop(0, 0, *size)
    if not diagnostics.resized:
        diagnostics.resized = True
        diagnostics.note(
            f"the frame size changes from {info.width}x{info.height} to {width}x{height} at "
            f"{float((frame.pts or 0) * info.time_base - info.start):.3f} s: scaled to fit the first size"
        )
    scale = min(info.height / height, info.width / width)
    sides = [
        limit if abs(side * scale - limit) < 2 else max(2, 2 * round(side * scale / 2))
        for side, limit in zip((height, width), size, strict=True)
    ]
    top, left = ((limit - side) // 4 * 2 for side, limit in zip(sides, size, strict=True))
    return _Crop(top, left, *sides)


def _paste_scaled(plane: Plane, target: Plane, box: _Crop, black: int) -> None:
    """Scale a plane into `box` of `target`, and fill the rest with `black`."""
    if plane.shape == target.shape:
        np.copyto(target, plane)
        return
    inside = target[box.top : box.top + box.height, box.left : box.left + box.width]
    if inside.shape != target.shape:
        target[:] = black
    interpolation = cv2.INTER_AREA if plane.size > inside.size else cv2.INTER_CUBIC
    size = (inside.shape[1], inside.shape[0])
    np.copyto(inside, cv2.resize(np.ascontiguousarray(plane), size, interpolation=interpolation))


def _orient(planes: list[Plane], rotation: tuple[int, bool]) -> list[Plane]:
    """Turn planes upright. OpenCV does that several times faster than NumPy copies a rotated view."""
    degrees, mirrored = rotation
    if mirrored:
        planes = [cv2.flip(plane, 1) for plane in planes]
    return [cv2.rotate(plane, _ROTATIONS[degrees]) for plane in planes] if degrees else planes


def _match_channels(planes: list[Plane], like: npt.NDArray[Any]) -> list[Plane]:
    """Convert planes to the bit depth and channel count of `like`, [T, C, H, W]."""
    channels = like.shape[1]
    if planes[0].dtype != like.dtype:
        planes = [convert_depth(plane, np.uint8 if like.dtype == np.uint8 else np.uint16) for plane in planes]
    if len(planes) > channels:
        planes = [over_black(plane, planes[3]) for plane in planes[:3]]
    elif len(planes) < channels:
        planes = [*planes, np.full_like(planes[0], np.iinfo(like.dtype).max)]
    return planes


def _timing(frame: VideoFrame, info: VideoInfo) -> tuple[Fraction, Fraction | None]:
    """The frame's presentation time and its duration, if known, in seconds."""
    assert frame.pts is not None
    return frame.pts * info.time_base, frame.duration * info.time_base if frame.duration else None
