"""Writes a flicker measurement as a self-contained HTML page, with its JSON next to it.

The page shows crops of consecutive frames, space-time slices, and line charts.
"""

from __future__ import annotations

import base64
import io
import json
from collections.abc import Mapping
from dataclasses import dataclass
from itertools import islice
from pathlib import Path

import cv2
import numpy as np
from PIL import Image

from scenivid.errors import OutputError
from scenivid.evaluation.lockstep import open_lockstep
from scenivid.evaluation.results import COLUMNS, MIN_CHANGED_PIXELS, Curve, FlickerReport
from scenivid.evaluation.verdict import describe_limit, list_findings
from scenivid.evaluation.warping import Frames
from scenivid.pixels import Bitmap, interleave
from scenivid.reports import Axis, render_page, svg_chart

_HTML_FILE = "flicker.html"
_JSON_FILE = "flicker.json"
_COLOURS = {"source": "#8a8f98", "per_frame": "#e08a2e", "output": "#2b7de0"}
_CHARTS = (
    ("e_warp", "Warping error of each pair of frames", "E_warp × 1000", 1000.0),
    ("popping", "Popping", "% of valid pixels", 100.0),
    ("lag", "Lag", "% of changed pixels", 100.0),
    ("far", "Warping error to the first frame of the shot (L1)", "× 1000", 1000.0),
    ("tof", "Optical flow difference (tOF)", "px", 1.0),
    ("change", "Change between consecutive frames, including motion", "/255", 255.0),
    ("clip", "CLIP consistency", "cosine", 1.0),
    ("dino", "DINO consistency", "cosine", 1.0),
)
_HEADLINES = (
    ("flicker", "flicker ratio", ""),
    ("drift", "of the unchanged pixels drift", "%"),
    ("drift_worst", "of the worst place drifts", "%"),
    ("trailing", "of the source's changes are trailed", "%"),
    ("popping", "of the pixels pop", "%"),
)
"""The key, caption and unit of the metrics that get a tile. Each has a value for every video."""
_STRIP_FRAMES = 8
_SLICE_FRAMES = 320
_CROP_WIDTH = 220
_SLICE_WIDTH = 420
_POSTER_WIDTH = 480
_LOG_AXIS_RATIO = 30.0
"""Ratio between the medians of a chart's curves above which its axis is logarithmic."""


@dataclass(frozen=True)
class ReportCrop:
    """A rectangle in a frame, in pixels."""

    top: int
    left: int
    height: int
    width: int


@dataclass(frozen=True, eq=False)
class ReportFigures:
    """The images of a report, as uint8 RGB. Lists are in the order source, per-frame result, output."""

    box: ReportCrop
    strip_frames: range
    strips: list[list[Bitmap]]
    """For each video, the crops of `box` from the frames in `strip_frames`."""
    slice_row: int
    slice_frames: range
    slices: list[Bitmap]
    """For each video, the pixels of `slice_row` from each frame in `slice_frames`, from top to bottom."""
    poster: Bitmap
    """The output's entire frame at the start of the strips."""


def write_report(report: FlickerReport, folder: Path) -> Path:
    """Write `flicker.html`, which works offline, and `flicker.json` into a folder; return the page's path.

    The videos are read a second time for the figures.

    Raises:
        OutputError: the folder can't be written.
        InputError: a video can no longer be read.
    """
    page, data = _render(report, extract_figures(report)), report.to_dict()
    try:
        folder.mkdir(parents=True, exist_ok=True)
        (folder / _JSON_FILE).write_text(json.dumps(data, indent=2, allow_nan=False), encoding="utf-8")
        (folder / _HTML_FILE).write_text(page, encoding="utf-8")
    except OSError as exc:
        raise OutputError(f"the report can't be written to {folder}: {exc.strerror or exc}") from exc
    return folder / _HTML_FILE


def extract_figures(report: FlickerReport) -> ReportFigures:
    """Read the videos again, and return the report's images of where the warping error was largest."""
    videos = [path for path in (report.source, report.per_frame, report.styled) if path is not None]
    box, row_errors = worst_region(report), np.array(report.heat).mean(1)
    row = min(report.height - 1, int((float(row_errors.argmax()) + 0.5) * report.height / len(row_errors)))
    curves = report.curves["e_warp"]
    worst = int(np.argmax([value or 0.0 for value in curves.get("per_frame", curves["output"])]))
    strip_frames, slice_frames = (
        _centred_range(worst, n, report.frames) for n in (_STRIP_FRAMES, _SLICE_FRAMES)
    )
    crops, lines, poster = [], [], None
    with open_lockstep(videos, report.window) as reader:
        for frame_set in islice(reader, max(strip_frames.stop, slice_frames.stop)):
            if frame_set.index in slice_frames:
                lines.append(frame_set.frames[:, :, row].copy())
            if frame_set.index in strip_frames:
                region = frame_set.frames[
                    ..., box.top : box.top + box.height, box.left : box.left + box.width
                ]
                crops.append([_to_bitmap(image, _CROP_WIDTH) for image in region])
            if frame_set.index == strip_frames.start:
                poster = _to_bitmap(frame_set.frames[-1], _POSTER_WIDTH)
    assert poster is not None
    strips = [list(strip) for strip in zip(*crops, strict=True)]
    slices = [_to_bitmap(image, _SLICE_WIDTH, len(lines)) for image in np.stack(lines, axis=2)]
    return ReportFigures(box, strip_frames, strips, row, slice_frames, slices, poster)


def worst_region(report: FlickerReport) -> ReportCrop:
    """Find the box, a third of the height by a quarter of the width, with the largest warping error."""
    heat = np.array(report.heat)
    rows, columns = heat.shape
    means = np.lib.stride_tricks.sliding_window_view(heat, (rows // 3, columns // 4)).mean((2, 3))
    row, column = divmod(int(means.argmax()), means.shape[1])
    height, width = report.height // 3, report.width // 4
    top = min(row * report.height // rows, report.height - height)
    return ReportCrop(top, min(column * report.width // columns, report.width - width), height, width)


def line_chart(curves: Mapping[str, Curve], unit: str, title: str, sampled: bool = False) -> str:
    """Plot each video's curve over the frame number as SVG, with gaps at None unless it is `sampled`."""
    present = [sorted(value for value in curve if value is not None) for curve in curves.values()]
    if not any(present):
        return ""
    medians = [values[len(values) // 2] for values in present if values and values[0] > 0]
    logarithmic = len(medians) == len(curves) and max(medians) / min(medians) > _LOG_AXIS_RATIO
    points = {
        video.replace("_", "-"): [
            None if value is None else (i, value)
            for i, value in enumerate(curve)
            if value is not None or not sampled
        ]
        for video, curve in curves.items()
    }
    axes = Axis("frame"), Axis(unit, logarithmic)
    return svg_chart(title, points, axes, (760, 250), [_COLOURS[video] for video in curves])


def _render(report: FlickerReport, figures: ReportFigures) -> str:
    videos = [video for video in COLUMNS if video != "per_frame" or report.per_frame]
    rows = report.measured_rows
    return render_page(
        "evaluation/report.html",
        data_uri=_data_uri,
        report=report,
        figures=figures,
        columns=[
            {"key": video, "name": video.replace("_", "-"), "colour": _COLOURS[video]} for video in videos
        ],
        findings=list_findings(report),
        tiles=[
            {"row": rows[key], "caption": caption, "unit": unit, "limit": describe_limit(report, key)}
            for key, caption, unit in _HEADLINES
            if key in rows
        ],
        charts=[
            {"title": title, "svg": svg}
            for key, title, unit, scale in _CHARTS
            if (svg := line_chart(_scaled_curves(report, key, scale), unit, title, report.quick))
        ],
        json_file=_JSON_FILE,
    )


def _scaled_curves(report: FlickerReport, key: str, scale: float) -> dict[str, Curve]:
    """Scale a metric's curves for display. The source's tOF and lag are always zero, and are left out."""
    counts = report.changed_pixels if key == "lag" else ()
    hidden = {pair for pair, count in enumerate(counts) if count < MIN_CHANGED_PIXELS}
    return {
        video: [
            None if value is None or pair in hidden else value * scale for pair, value in enumerate(curve)
        ]
        for video, curve in report.curves.get(key, {}).items()
        if not (key in ("tof", "lag") and video == "source")
    }


def _centred_range(centre: int, count: int, frames: int) -> range:
    """Return `count` frame numbers around `centre`, shifted to fit into a video of `frames` frames."""
    start = max(0, min(centre - count // 2 + 1, frames - count))
    return range(start, min(frames, start + count))


def _to_bitmap(image: Frames, max_width: int, height: int | None = None) -> Bitmap:
    """Convert [3, H, W] to uint8. A wider image is downscaled, in proportion unless `height` is given."""
    if image.shape[2] > max_width:
        size = max_width, height or max(1, round(image.shape[1] * max_width / image.shape[2]))
        image = np.stack([cv2.resize(plane, size, interpolation=cv2.INTER_AREA) for plane in image])
    return interleave(np.rint(image.clip(0, 1) * 255).astype(np.uint8))


def _data_uri(image: Bitmap, image_format: str) -> str:
    buffer = io.BytesIO()
    Image.fromarray(image).save(buffer, image_format, quality=92)
    return f"data:image/{image_format.lower()};base64,{base64.b64encode(buffer.getvalue()).decode()}"
