"""`scenivid frame --object`: a frame with the selections marked, and a scale from which to read points."""

from __future__ import annotations

import io
from collections.abc import Iterable
from dataclasses import dataclass
from fractions import Fraction
from itertools import cycle
from pathlib import Path

import cv2
import numpy as np
from PIL import Image, ImageDraw, ImageFont

from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.build import select_device
from scenivid.engine.objects.picker import ObjectPicker
from scenivid.engine.objects.track import ObjectTrack, Progress, follow_together
from scenivid.engine.settings import StylizeSettings, resolve_times
from scenivid.imaging.filters import square_kernel
from scenivid.imaging.planes import Grey, cv
from scenivid.keyframes.frame import check_destination, frame_file_name, name_in_folder, read_frame
from scenivid.machine import atomic
from scenivid.machine.times import Time
from scenivid.objects.selection import ObjectEdit, Selection
from scenivid.video.frame_clock import FrameClock

_COLOURS = {
    "magenta": (255, 0, 255),
    "cyan": (0, 255, 255),
    "yellow": (255, 255, 0),
    "green": (0, 255, 0),
    "orange": (255, 128, 0),
    "blue": (40, 80, 255),
}
_TINT = 0.35
"""The opacity of a selection's colour. The thing must stay recognizable."""
_GRID_LINE = (255, 255, 255, 90)
_TEXT_HEIGHT, _LEAST_TEXT_HEIGHT = 0.028, 9
"""As a share of the frame's shorter side, and in pixels."""


@dataclass(frozen=True)
class Mark:
    """How one value of `--object` is shown."""

    value: str
    colour: str
    is_found: bool


@dataclass(frozen=True)
class MarkedFrame:
    path: Path
    time: Fraction
    """Seconds after the source's first frame."""
    marks: list[Mark]


def save_marked_frame(
    source: Path, at: Time | None, output: Path, settings: StylizeSettings, progress: Progress
) -> MarkedFrame:
    """Write a frame with the things of `settings.object`. Those of other frames are followed to it.

    Args:
        at: the frame's time, and that of selections without one. None is the time of the first selection.
        output: as in `save_frame`.

    Raises:
        InputError, OutputError, ConfigError: as `save_frame`.
        DependencyError, CheckpointError: as `ObjectPicker.matte`.
    """
    is_folder = check_destination(output, source, settings.overwrite)
    time_s = None if at is None else FrameClock(source, settings.reading).seconds(at)
    selections = [
        ObjectEdit.parse(text, time_s).selection for text in resolve_times(source, settings).object or ()
    ]
    picker = ObjectPicker(SourceAnalysis.open(source, settings), str(select_device(settings.device)))
    tracks = [ObjectTrack(picker, selection) for selection in selections]
    frame = tracks[0].frame if time_s is None else picker.source.frame_at(time_s)
    still = read_frame(source, Fraction(picker.source.starts.seconds(frame)), settings)
    if is_folder:
        output = name_in_folder(output, frame_file_name(source, still.time).replace("s.png", "s-objects.png"))
        atomic.check_output(output, source, settings.overwrite)
    follow_together([(track, range(frame, frame + 1)) for track in tracks if track.frame != frame], progress)

    image, marks = Image.fromarray(still.image), []
    for value, track, colour in zip(settings.object or (), tracks, cycle(_COLOURS)):
        if (matte := track.matte(frame)) is not None:
            _draw_matte(image, matte, _COLOURS[colour])
        marks.append(Mark(value, colour, matte is not None))
    _draw_scale(image)
    for selection, track, mark in zip(selections, tracks, marks, strict=True):
        if track.frame == frame:
            _draw_prompt(image, selection, _COLOURS[mark.colour])
    with io.BytesIO() as file:
        image.save(file, "PNG")
        atomic.write_file(output, file.getvalue())
    return MarkedFrame(output, still.time, marks)


def _draw_matte(image: Image.Image, matte: Grey, colour: tuple[int, int, int]) -> None:
    """A tint with an outline."""
    matte = cv.resize(matte, image.size)
    outline = cv.morphologyEx((matte > 127).view(np.uint8), cv2.MORPH_GRADIENT, square_kernel(1))
    image.paste(colour, mask=Image.fromarray(np.where(outline, 255, _TINT * matte).astype(np.uint8)))


def _draw_scale(image: Image.Image) -> None:
    """A line at every 10 %, with its number at the top or at the left."""
    draw, (width, height) = ImageDraw.Draw(image, "RGBA"), image.size
    font = ImageFont.load_default(_measure_text(image))
    for percent in range(10, 100, 10):
        x, y = width * percent // 100, height * percent // 100
        draw.line((x, 0, x, height), _GRID_LINE)
        draw.line((0, y, width, y), _GRID_LINE)
        for place, anchor in ((x, 3), "mt"), ((3, y), "lm"):
            draw.text(place, f"{percent}%", "white", font, anchor, stroke_width=2, stroke_fill="black")


def _draw_prompt(image: Image.Image, selection: Selection, colour: tuple[int, int, int]) -> None:
    """The box, and a disc with a plus or a minus for each point."""
    draw, radius = ImageDraw.Draw(image), _measure_text(image) // 2

    def to_pixels(fractions: Iterable[float]) -> list[float]:
        return [fraction * side for fraction, side in zip(fractions, cycle(image.size))]

    if selection.box:
        draw.rectangle(to_pixels(selection.box), outline=colour, width=2)
    for point in selection.points:
        x, y = to_pixels((point.x, point.y))
        draw.ellipse((x - radius, y - radius, x + radius, y + radius), colour, "black")
        draw.line((x - radius + 2, y, x + radius - 2, y), "black", 2)
        if point.adds:
            draw.line((x, y - radius + 2, x, y + radius - 2), "black", 2)


def _measure_text(image: Image.Image) -> int:
    return max(round(_TEXT_HEIGHT * min(image.size)), _LEAST_TEXT_HEIGHT)
