"""Videos for sharing: a result, alone or with its source, cropped to a shape around the main person."""

from __future__ import annotations

import re
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

from scenivid.errors import ConfigError
from scenivid.imaging.planes import Plane, cv
from scenivid.perception.people_parser import BACKGROUND, CLOTHES, people_parser
from scenivid.perception.sky import network_size
from scenivid.pixels import Pixels
from scenivid.progress import Meter
from scenivid.stages.analyse.cuts import CutDetector, thumbnail
from scenivid.video.compare import CENTRE, SHAPES, Focus, Point, compare
from scenivid.video.container import is_pipe
from scenivid.video.frame_pairs import display_frames
from scenivid.video.reading.reader import VideoReader

CHOICES = {"shape": tuple(SHAPES), "layout": ("wipe", "both", "result")}
"""The values that these fields of `Export` can have."""
CROP_PATTERN = "^(follow|centre|center|(100|[1-9]?[0-9])%)$"
_INTERVAL_S = 0.25
"""Time between two searches for people."""
_SMOOTHING = 2
"""Standard deviation of the crop's smoothing, in searches."""
_STILL = 0.06
"""Range of a head's position in a shot, as a fraction of the frame, within which the crop doesn't move."""
_MIN_AREA = 0.003
"""Fraction of the frame that a person must cover."""
_NEAR, _LOYALTY = 0.1, 1.6
"""A head within this fraction of the width from the last one counts as this much larger."""
_CORE = 0.75
"""Fraction of a head's radius that is eroded, which separates it from the heads and hands that it touches."""
_BELOW_HEAD = 0.08
"""How far the crop's centre lies below the head, as a fraction of the frame's height."""


@dataclass(frozen=True)
class Export:
    """What an export shows."""

    shape: str = "9:16"
    layout: str = "wipe"
    """A wipe from the source to the result, both next to each other, or the result alone."""
    crop: str = "follow"
    """Whether the crop follows the main face, or its position: 'centre', or '0%' (left or top) to '100%'."""

    def __post_init__(self) -> None:
        for name, known in CHOICES.items():
            if (value := getattr(self, name)) not in known:
                raise ConfigError(f"{name} must be one of {', '.join(known)}, got {value!r}")
        if not re.fullmatch(CROP_PATTERN, str(self.crop)):
            raise ConfigError(
                f"crop must be follow, centre, or a position from 0% to 100%, got {self.crop!r}"
            )
        if self.crop == "center":
            object.__setattr__(self, "crop", "centre")

    @property
    def name(self) -> str:
        """A part of a file name, such as 'wipe-9x16'."""
        suffix = "" if self.crop == "follow" else f"-{self.crop.rstrip('%')}"
        return f"{self.layout}-{self.shape.replace(':', 'x')}{suffix}"


def write_export(
    source: Path, result: Path, output: Path, export: Export, meter: Meter, **options: Any
) -> list[str]:
    """Write a video with the audio of `source` and without its GPS location.

    `options`, the returned notes and the errors are those of `compare`.
    """
    follows = export.crop == "follow" and export.shape != "source"
    piped = is_pipe(source)  # it can't be read twice
    notes = compare(
        source,
        result,
        output,
        **{"labels": export.layout != "result", **options, "strip_location": True},
        shape=export.shape,
        wipe=export.layout == "wipe",
        alone=export.layout == "result",
        find_focus=partial(follow_person, meter=meter) if follows and not piped else None,
        position=int(export.crop[:-1]) / 100 if export.crop.endswith("%") else 0.5,
        progress=meter.begin(output.name),
    )
    meter.end()
    return [*notes, "a pipe is cropped to its centre"] if follows and piped else notes


def follow_person(reader: VideoReader, meter: Meter) -> Focus:
    """Find a smooth path that follows the main person of each shot. Shots without one are centred."""
    shots: list[list[tuple[float, Point | None]]] = []
    cuts, last, progress = CutDetector(), None, meter.begin("finding people")
    for count, frame in enumerate(display_frames(reader), 1):
        small, time_s = thumbnail(frame.image), float(frame.time)
        if cuts.is_cut(small):
            shots.append([])
            last = None
        if not shots[-1] or time_s >= shots[-1][-1][0] + _INTERVAL_S:
            head = _main_head(frame.image, last)
            shots[-1].append((time_s, head))
            last = head or last
        progress(count, reader.frames)
    meter.end()
    starts, paths = [shot[0][0] for shot in shots], [_smooth(shot) for shot in shots]

    def focus(time_s: float) -> Point:
        times, x, y = paths[max(int(np.searchsorted(starts, time_s + 1e-3)) - 1, 0)]
        return float(np.interp(time_s, times, x)), float(np.interp(time_s, times, y))

    return focus


def _main_head(image: Pixels, last: Point | None) -> Point | None:
    """The largest head in uint8 RGB, [3, H, W]: the largest circle of skin and hair high up in a figure."""
    size = network_size(*image.shape[1:])[::-1]
    rgb = np.dstack([cv.resize(plane, size, interpolation=cv.INTER_AREA) for plane in image])
    parts = people_parser()(rgb / np.float32(255))
    person = 1 - parts[BACKGROUND]
    _, figures, boxes, _ = cv.connectedComponentsWithStats((person > 0.6).view(np.uint8))
    unclothed = np.pad(person - parts[CLOTHES] > 0.5, 1)  # furniture can pass for clothes
    radii = cv.distanceTransform(unclothed.view(np.uint8), cv.DIST_L2, 5)[1:-1, 1:-1]
    (rows, columns), (height, width) = np.indices(person.shape), person.shape
    _, top, _, extent, area = np.moveaxis(boxes[figures], 2, 0)
    radii *= (figures > 0) & (area > _MIN_AREA * person.size) & (rows < top + extent / 2)
    if not radii.any():
        return None
    peak = np.argmax(radii * np.where(abs(columns / width - last[0]) < _NEAR, _LOYALTY, 1) if last else radii)
    _, cores, _, centres = cv.connectedComponentsWithStats((radii > _CORE * radii.flat[peak]).view(np.uint8))
    x, y = centres[cores.flat[peak]] + 0.5
    return float(x / width), float(y / height + _BELOW_HEAD)


def _smooth(shot: list[tuple[float, Point | None]]) -> list[Plane]:
    """The times of a shot's searches, and the x and y of the crop's centre at each."""
    times = np.array([time_s for time_s, _ in shot])
    seen = np.array([(time_s, *head) for time_s, head in shot if head])
    if len(seen) < len(shot) / 4:
        seen = np.array([(0.0, *CENTRE)])
    path = [times]
    for values in seen.T[1:]:
        values = cv.medianBlur(np.interp(times, seen[:, 0], values).astype(np.float32)[:, None], 3)
        if np.ptp(values) < _STILL:
            values[:] = values.mean()
        # The padding continues the movement, or the crop would lag at both ends of the shot.
        padded = np.pad(values[:, 0], margin := 4 * _SMOOTHING, "reflect", reflect_type="odd")
        path.append(cv.GaussianBlur(padded[:, None], (0, 0), _SMOOTHING)[margin:-margin, 0])
    return path
