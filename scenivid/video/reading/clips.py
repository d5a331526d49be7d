"""Converting decoded frames to clips of one orientation, size and bit depth."""

from __future__ import annotations

from collections.abc import Generator, Iterator
from fractions import Fraction
from typing import Any, NamedTuple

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
from scenivid.video.rgb import Plane, RgbConverter, over_black, plane_view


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
    pixels: npt.NDArray[Any] = np.empty(0, np.uint16 if info.bit_depth > 8 else np.uint8)
    rotation: tuple[int, bool] | None = None
    pts: list[Fraction] = []
    durations: list[Fraction | None] = []
    for frame in frames:
        if rotation is None:  # only once: reading side data keeps a frame alive until garbage collection
            rotation = orientation(frame, info.path, info.codec)
        if not pts:
            pixels = np.empty((batch, 3 + info.alpha, *size), pixels.dtype)
        order = -1 if rotation[0] % 180 else 1
        scale_directly = size != source_size and (frame.height, frame.width)[::order] == source_size
        planes = _match_channels(
            _orient(convert.planes(frame, size[::order] if scale_directly else None), rotation), pixels
        )
        box = _Crop(0, 0, *size)
        if not scale_directly:
            scaled = zip(
                _letterbox(planes[0], frame, info, diagnostics), 2 * size, 2 * source_size, strict=True
            )
            top, left, *sides = (value * new // old for value, new, old in scaled)
            box = _Crop(top, left, *(max(1, side) for side in sides))
        for target, plane in zip(pixels[len(pts)], planes, strict=True):
            _paste_scaled(plane, target, box, 0)
        assert frame.pts is not None
        pts.append(frame.pts * info.time_base)
        durations.append(frame.duration * info.time_base if frame.duration else None)
        if len(pts) == batch:
            yield _make_clip(pixels, pts, durations)
            pts, durations = [], []
    if pts:
        yield _make_clip(pixels[: len(pts)], pts, durations)


def supports_stored_clips(info: VideoInfo) -> bool:
    """Whether frames can be passed on without conversion to RGB: opaque 8-bit 4:2:0 SDR.

    Motion JPEG is excluded: its chroma is sited between two columns, while the output codecs site it left.
    """
    if info.codec == "mjpeg":
        return False
    is_8bit_420 = info.chroma == "420" and info.bit_depth == 8 and not info.alpha and not info.color.hdr
    return is_8bit_420 and info.width % 2 == info.height % 2 == 0 and info.color.matrix in MATRICES


def frames_to_stored_clips(
    frames: Iterator[VideoFrame], info: VideoInfo, batch: int, diagnostics: ReadDiagnostics
) -> Generator[StoredClip, None, None]:
    """Group frames into 4:2:0 clips; `supports_stored_clips` must hold for `info`."""
    layout = Layout(info.color.matrix, info.color.full_range)
    height, width = info.height, info.width
    convert: VideoReformatter | None = None
    rotation: tuple[int, bool] | None = None
    luma = chroma = np.empty(0, np.uint8)
    pts: list[Fraction] = []
    durations: list[Fraction | None] = []

    def clip() -> StoredClip:
        count = len(pts)
        return StoredClip(luma[:count], chroma[:count], layout, tuple(pts), tuple(durations))

    for frame in frames:
        if rotation is None:
            rotation = orientation(frame, info.path, info.codec)
        if not pts:
            luma = np.empty((batch, height, width), np.uint8)
            chroma = np.empty((batch, 2, height // 2, width // 2), np.uint8)
        converted = frame
        if frame.format.name not in ("yuv420p", "yuvj420p"):
            convert = convert or VideoReformatter()
            converted = convert.reformat(frame, format="yuv420p")
        planes = _orient([plane_view(plane) for plane in converted.planes], rotation)
        box = _letterbox(planes[0], frame, info, diagnostics)
        _paste_scaled(planes[0], luma[len(pts)], box, 0 if layout.full_range else 16)
        for target, plane in zip(chroma[len(pts)], planes[1:], strict=True):
            _paste_scaled(plane, target, _Crop(*(side // 2 for side in box)), 128)
        assert frame.pts is not None
        pts.append(frame.pts * info.time_base)
        durations.append(frame.duration * info.time_base if frame.duration else None)
        if len(pts) == batch:
            yield clip()
            pts, durations = [], []
    if pts:
        yield clip()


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
    degrees, mirrored = rotation
    return [np.rot90(plane[:, ::-1] if mirrored else plane, -(degrees // 90)) for plane in planes]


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


def _make_clip(pixels: npt.NDArray[Any], pts: list[Fraction], durations: list[Fraction | None]) -> Clip:
    alpha = pixels[:, 3:] if pixels.shape[1] == 4 else None
    return Clip(pixels[:, :3], tuple(pts), tuple(durations), alpha)
