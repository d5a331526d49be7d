"""Pictures of flicker: crops of consecutive frames side by side, and slices of space and time."""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.evaluation.lockstep import open_lockstep
from scenivid.evaluation.results import FlickerReport
from scenivid.evaluation.warping import Frames
from scenivid.pixels import Bitmap, interleave

STRIP_FRAMES = 8
"""Consecutive frames in a strip."""
_CROP_SHARE = (3, 4)  # the crop is a third of the height and a quarter of the width
_CROP_WIDTH = 220
"""Width of each picture in a strip, in pixels."""
_SLICE_FRAMES = 320
"""Frames, and so rows of pixels, in a slice of space and time."""
_SLICE_WIDTH = 420
"""Width of a slice, in pixels."""


@dataclass(frozen=True)
class CropBox:
    """Part of a frame, in pixels."""

    top: int
    left: int
    height: int
    width: int


@dataclass(frozen=True, eq=False)
class Pictures:
    """What to look at: uint8 RGB, [H, W, 3], one entry a video in the order source, per-frame, output."""

    box: CropBox
    """The place where the strips were cut."""
    times: tuple[int, ...]
    """Frame numbers of the strips."""
    strips: tuple[tuple[Bitmap, ...], ...]
    """Crops at `times`, for each video."""
    line: int
    """The row of pixels that the slices follow."""
    span: tuple[int, int]
    """First frame of the slices and the one after their last."""
    slices: tuple[Bitmap, ...]
    """One row of pixels over time: x to the right, time downwards; one row a frame."""
    poster: Bitmap
    """The output at the first of `times`, whole."""


def extract_figures(report: FlickerReport) -> Pictures:
    """Read the videos of `report` again and cut out what shows the flicker best.

    The crop is where the warping error was largest, the times are those around its worst pair of frames.
    """
    videos = [path for path in (report.source, report.per_frame, report.styled) if path is not None]
    box, line = worst_region(report), _hottest_line(report)
    worst = _worst_pair(report)
    times = _around(worst, STRIP_FRAMES, report.frames)
    span = _around(worst, _SLICE_FRAMES, report.frames)
    strips: list[list[Bitmap]] = [[] for _ in videos]
    lines: list[list[Frames]] = [[] for _ in videos]
    poster = None
    with open_lockstep(videos, report.window) as together:
        for moment in together:
            if moment.index >= max(times.stop, span.stop):
                break
            for video, frame in enumerate(moment.frames):
                if moment.index in span:
                    lines[video].append(frame[:, line : line + 1])
                if moment.index in times:
                    strips[video].append(_picture(_crop(frame, box)))
            if moment.index == times.start:
                poster = _picture(_shrunk(moment.frames[-1], 480))
    assert poster is not None
    return Pictures(
        box=box,
        times=tuple(times),
        strips=tuple(map(tuple, strips)),
        line=line,
        span=(span.start, span.stop),
        slices=tuple(_picture(_shrunk_width(np.concatenate(rows, axis=1), _SLICE_WIDTH)) for rows in lines),
        poster=poster,
    )


def worst_region(report: FlickerReport) -> CropBox:
    """A third of the height by a quarter of the width, where the mean of `report.heat` is largest."""
    heat = np.array(report.heat)
    window = (heat.shape[0] // _CROP_SHARE[0], heat.shape[1] // _CROP_SHARE[1])
    means = np.lib.stride_tricks.sliding_window_view(heat, window).mean((2, 3))
    row, column = divmod(int(means.argmax()), means.shape[1])
    height, width = report.height // _CROP_SHARE[0], report.width // _CROP_SHARE[1]
    return CropBox(
        top=min(row * report.height // heat.shape[0], report.height - height),
        left=min(column * report.width // heat.shape[1], report.width - width),
        height=height,
        width=width,
    )


def _hottest_line(report: FlickerReport) -> int:
    heat = np.array(report.heat)
    return min(report.height - 1, int((float(heat.mean(1).argmax()) + 0.5) * report.height / len(heat)))


def _worst_pair(report: FlickerReport) -> int:
    curve = report.curves["e_warp"]
    values = [value or 0.0 for value in curve.get("per_frame", curve["output"])]
    return values.index(max(values))


def _around(centre: int, count: int, frames: int) -> range:
    """`count` frames around `centre`, moved to lie inside 0 … frames−1; fewer where the video is shorter."""
    start = max(0, min(centre - count // 2 + 1, frames - count))
    return range(start, min(frames, start + count))


def _crop(frame: Frames, box: CropBox) -> Frames:
    part = frame[:, box.top : box.top + box.height, box.left : box.left + box.width]
    return _shrunk(part, _CROP_WIDTH)


def _shrunk(image: Frames, width: int) -> Frames:
    return _shrunk_width(image, width, max(1, round(image.shape[1] * width / image.shape[2])))


def _shrunk_width(image: Frames, width: int, height: int | None = None) -> Frames:
    """[3, H, W], no wider than that; `height`: what it then has, None for the same."""
    if image.shape[2] <= width:
        return image
    size = (width, height or image.shape[1])
    return np.stack([cv2.resize(plane, size, interpolation=cv2.INTER_AREA) for plane in image])


def _picture(image: Frames) -> Bitmap:
    return interleave(np.rint(image.clip(0, 1) * 255).astype(np.uint8))
