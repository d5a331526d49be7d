"""Decoded frames turned into clips: upright, full-range RGB, of one size and depth."""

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
    findings: ReadDiagnostics,
    size: tuple[int, int] | None = None,
) -> Generator[Clip, None, None]:
    """`batch` frames at a time.

    Args:
        frames: with `pts`.
        info: size, depth and colour that every frame gets, whatever its own.
        batch: frames a clip.
        findings: told of a change of size.
        size: height and width that the clips will be scaled to. Opaque frames get it while they are
            converted to RGB, which is much faster than converting a large frame first.

    Raises:
        InputError: a frame is larger than the settings allow, or its colours can't be converted.
    """
    convert, whole = RgbConverter(info.color), (info.height, info.width)
    size = whole if size is None or info.alpha else size
    pixels: npt.NDArray[Any] = np.empty(0, np.uint16 if info.bit_depth > 8 else np.uint8)
    turn: tuple[int, bool] | None = None
    pts: list[Fraction] = []
    durations: list[Fraction | None] = []
    for frame in frames:
        if turn is None:  # asked once: a frame asked for side data lives until the garbage collector comes
            turn = orientation(frame, info.path, info.codec)
        if not pts:
            pixels = np.empty((batch, 3 + info.alpha, *size), pixels.dtype)
        order = -1 if turn[0] % 180 else 1
        direct = size != whole and (frame.height, frame.width)[::order] == whole
        planes = _as_many(_upright(convert.planes(frame, size[::order] if direct else None), turn), pixels)
        place = _Place(0, 0, *size)
        if not direct:
            found = zip(_place(planes[0], frame, info, findings), 2 * size, 2 * whole, strict=True)
            top, left, *sides = (value * new // old for value, new, old in found)
            place = _Place(top, left, *(max(1, side) for side in sides))
        for target, plane in zip(pixels[len(pts)], planes, strict=True):
            _fit(plane, target, place, 0)
        assert frame.pts is not None
        pts.append(frame.pts * info.time_base)
        durations.append(frame.duration * info.time_base if frame.duration else None)
        if len(pts) == batch:
            yield _clip(pixels, pts, durations)
            pts, durations = [], []
    if pts:
        yield _clip(pixels[: len(pts)], pts, durations)


def supports_stored_clips(info: VideoInfo) -> bool:
    """Whether frames can be had as they are stored: 8 bits, 4:2:0, in light that needs no tone mapping.

    Motion JPEG can't: its chroma lies between two columns, that of the codecs written on even ones.
    """
    if info.codec == "mjpeg":
        return False
    plain = info.chroma == "420" and info.bit_depth == 8 and not info.alpha and not info.color.hdr
    return plain and info.width % 2 == info.height % 2 == 0 and info.color.matrix in MATRICES


def frames_to_stored_clips(
    frames: Iterator[VideoFrame], info: VideoInfo, batch: int, findings: ReadDiagnostics
) -> Generator[StoredClip, None, None]:
    """`frames_to_clips`, but as files store them; `info` is `supports_stored_clips`."""
    layout = Layout(info.color.matrix, info.color.full_range)
    height, width = info.height, info.width
    convert: VideoReformatter | None = None
    turn: tuple[int, bool] | None = None
    luma = chroma = np.empty(0, np.uint8)
    pts: list[Fraction] = []
    durations: list[Fraction | None] = []

    def clip() -> StoredClip:
        count = len(pts)
        return StoredClip(luma[:count], chroma[:count], layout, tuple(pts), tuple(durations))

    for frame in frames:
        if turn is None:
            turn = orientation(frame, info.path, info.codec)
        if not pts:
            luma = np.empty((batch, height, width), np.uint8)
            chroma = np.empty((batch, 2, height // 2, width // 2), np.uint8)
        shown = frame
        if frame.format.name not in ("yuv420p", "yuvj420p"):
            convert = convert or VideoReformatter()
            shown = convert.reformat(frame, format="yuv420p")
        planes = _upright([plane_view(plane) for plane in shown.planes], turn)
        place = _place(planes[0], frame, info, findings)
        _fit(planes[0], luma[len(pts)], place, 0 if layout.full_range else 16)
        for target, plane in zip(chroma[len(pts)], planes[1:], strict=True):
            _fit(plane, target, _Place(*(side // 2 for side in place)), 128)
        assert frame.pts is not None
        pts.append(frame.pts * info.time_base)
        durations.append(frame.duration * info.time_base if frame.duration else None)
        if len(pts) == batch:
            yield clip()
            pts, durations = [], []
    if pts:
        yield clip()


class _Place(NamedTuple):
    """Where a frame of another size than the first lies in it, in even numbers of pixels."""

    top: int
    left: int
    height: int
    width: int


def _place(plane: Plane, frame: VideoFrame, info: VideoInfo, findings: ReadDiagnostics) -> _Place:
    """As large as it fits in without a change of its proportions, in the middle."""
    (height, width), size = plane.shape, (info.height, info.width)
    if (height, width) == size:
        return _Place(0, 0, *size)
    if not findings.resized:
        findings.resized = True
        findings.note(
            f"the frame size changes from {info.width}x{info.height} to {width}x{height} at "
            f"{float((frame.pts or 0) * info.time_base - info.start):.3f} s: scaled to fit the first size"
        )
    scale = min(info.height / height, info.width / width)
    sides = [
        whole if abs(side * scale - whole) < 2 else max(2, 2 * round(side * scale / 2))
        for side, whole in zip((height, width), size, strict=True)
    ]
    top, left = ((whole - side) // 4 * 2 for side, whole in zip(sides, size, strict=True))
    return _Place(top, left, *sides)


def _fit(plane: Plane, target: Plane, place: _Place, black: int) -> None:
    """Lay a plane into its place, scaled if need be, with black beside it."""
    if plane.shape == target.shape:
        np.copyto(target, plane)
        return
    inside = target[place.top : place.top + place.height, place.left : place.left + place.width]
    if inside.shape != target.shape:
        target[:] = black
    how = cv2.INTER_AREA if plane.size > inside.size else cv2.INTER_CUBIC
    size = (inside.shape[1], inside.shape[0])
    np.copyto(inside, cv2.resize(np.ascontiguousarray(plane), size, interpolation=how))


def _upright(planes: list[Plane], turn: tuple[int, bool]) -> list[Plane]:
    degrees, mirrored = turn
    return [np.rot90(plane[:, ::-1] if mirrored else plane, -(degrees // 90)) for plane in planes]


def _as_many(planes: list[Plane], like: npt.NDArray[Any]) -> list[Plane]:
    """As many planes as `like` [T, C, H, W] has, of its depth."""
    wanted = like.shape[1]
    if planes[0].dtype != like.dtype:
        planes = [convert_depth(plane, np.uint8 if like.dtype == np.uint8 else np.uint16) for plane in planes]
    if len(planes) > wanted:
        planes = [over_black(plane, planes[3]) for plane in planes[:3]]
    elif len(planes) < wanted:
        planes = [*planes, np.full_like(planes[0], np.iinfo(like.dtype).max)]
    return planes


def _clip(pixels: npt.NDArray[Any], pts: list[Fraction], durations: list[Fraction | None]) -> Clip:
    alpha = pixels[:, 3:] if pixels.shape[1] == 4 else None
    return Clip(pixels[:, :3], tuple(pts), tuple(durations), alpha)
