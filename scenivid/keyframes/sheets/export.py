"""Puts the key poses of a video on sheets."""

from __future__ import annotations

import io
import logging
import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path

import numpy as np
from PIL import Image

from scenivid.engine.settings import StylizeSettings
from scenivid.errors import count_noun, join_names
from scenivid.keyframes.borders import Box
from scenivid.keyframes.frame import (
    check_destination,
    display_aspect,
    format_time,
    name_in_folder,
    plain_stem,
    read_frame,
    resize_image,
)
from scenivid.keyframes.scan import Progress
from scenivid.keyframes.sheets.history import Times, remember_sheets
from scenivid.keyframes.sheets.layout import MAX_PANELS, lay_out
from scenivid.keyframes.suggest import check_count, open_key_poses
from scenivid.machine import atomic
from scenivid.machine.filenames import parse_output
from scenivid.options import MAX_SUGGESTED

_PANELS = 4
"""On a sheet by default, and on each of several."""
_SHEET_S = 6
"""By default, a video gets at most one sheet for each period of this many seconds."""
_MAX_LISTED_SHOTS = 8
_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class KeyframeSheet:
    """An image with several frames of a video, to be redrawn by an image editor."""

    file: Path
    times: tuple[Fraction, ...]
    """Of each panel, row by row, in seconds after the video's first frame."""
    boxes: tuple[Box, ...]
    """The left, top, right and bottom of each panel, in pixels."""


@dataclass(frozen=True)
class SheetExport:
    """The sheets of a video, and what they leave out."""

    sheets: tuple[KeyframeSheet, ...]
    missing_shots: tuple[Fraction, ...]
    """The start of each shot that has no panel, in seconds after the video's first frame."""
    complete_count: int | None
    """The number of panels with which every shot has one; None if that is too many."""


def save_sheets(
    source: Path | str,
    output: Path | str,
    settings: StylizeSettings | None = None,
    count: int | None = None,
    progress: Progress | None = None,
) -> tuple[KeyframeSheet, ...]:
    """Choose the key poses of a video, and save them as sheets that `keyframe_settings` reads once redrawn.

    Args:
        output: NAME.png, or a folder. Several sheets are saved as NAME-1.png, NAME-2.png and so on.
        settings: with which the video is read, such as `start` and `duration`; and `overwrite`.
        count: the number of frames. Up to six share one sheet. By default, a sheet has four, and a longer
            video gets as many sheets as it needs, up to one for every six seconds. Each shot gets a panel
            if there is room, and a warning names the others.
        progress: receives the frames that were read, and their total.

    Raises:
        InputError: the source can't be read.
        OutputError: a sheet can't be written, or it exists and `settings.overwrite` is off.
        ConfigError: the source is a pipe, `output` is no PNG file, or `count` is below 1.
    """
    with parse_output(output) as path:
        return export_sheets(Path(source), path, settings or StylizeSettings(), count, progress).sheets


def export_sheets(
    source: Path, output: Path, settings: StylizeSettings, count: int | None, progress: Progress | None
) -> SheetExport:
    """Like `save_sheets`, but also return the shots that have no panel."""
    if count is not None:
        check_count(count)
    is_folder = check_destination(output, source, settings.overwrite)
    with open_key_poses(source, settings, progress) as poses:
        needed = poses.count_needed()
        default = _PANELS * math.ceil(min(needed / _PANELS, poses.durations.sum() / _SHEET_S))
        chosen = poses.list_times(poses.choose(count or max(default, min(len(poses.shots), MAX_PANELS))))
    groups, scan = _divide(chosen), poses.scan
    _log.info("this video needs about %s", count_noun(needed, "keyframe"))
    if is_folder:
        output = name_in_folder(output, f"{plain_stem(source)}-sheet.png")
    numbered = [output.with_stem(f"{output.stem}-{number + 1}") for number in range(len(groups))]
    files = numbered if len(groups) > 1 else [output]
    for file in files:
        atomic.check_output(file, source, settings.overwrite)
    remember_sheets(source, groups)
    aspect = display_aspect(scan.info)
    sheets = tuple(
        _save_sheet(source, times, aspect, file, settings) for times, file in zip(groups, files, strict=True)
    )
    missing = tuple(scan.shot_starts[shot] for shot in sorted(poses.shots - set(map(scan.shot_at, chosen))))
    complete = len(chosen) + len(missing)
    export = SheetExport(sheets, missing, complete if complete <= MAX_SUGGESTED else None)
    if missing:
        _log.warning("%s", _describe_missing(export))
    return export


def _describe_missing(export: SheetExport) -> str:
    times, count = [format_time(time) for time in export.missing_shots], export.complete_count
    advice = f"pass --suggest {count}" if count else "select a part with --start and --duration"
    shots = "the shots" if times[1:] else "the shot"
    return f"no panel shows {shots} at {join_names(times, _MAX_LISTED_SHOTS)}: {advice}"


def _divide(times: Sequence[Fraction]) -> list[Times]:
    """Divide frames evenly among sheets, unless they fit on one."""
    count = 1 if len(times) <= MAX_PANELS else math.ceil(len(times) / _PANELS)
    return [tuple(part) for part in np.array_split(np.array(times, object), count)]


def _save_sheet(
    source: Path, times: Times, aspect: float, file: Path, settings: StylizeSettings
) -> KeyframeSheet:
    layout = lay_out(len(times), aspect)
    boxes = layout.boxes[: len(times)]
    sheet = Image.new("RGB", layout.size[::-1], "white")
    for time, box in zip(times, boxes, strict=True):
        frame = read_frame(source, time, replace(settings, inference_size="full"))
        sheet.paste(Image.fromarray(resize_image(frame.image, layout.panel_size)), box)
    sheet.save(data := io.BytesIO(), "PNG")
    atomic.write_file(file, data.getvalue())
    return KeyframeSheet(file, times, boxes)
