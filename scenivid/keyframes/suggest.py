"""Which frames of a film to paint: those that together show most of what is in it.

A frame covers another as far as each place of that one has a similar place anywhere in it: the same colours
and about as much detail. Frames are chosen one by one, each for what it adds over the whole film
(greedy maximisation of coverage, Nemhauser et al. 1978).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError
from scenivid.keyframes.frame import frame_file_name, read_frame, write_frame
from scenivid.keyframes.scan import Progress, ScanThumbnail, VideoScan, scan_video
from scenivid.machine import atomic

_PLACES = (12, 8)
"""Columns and rows of the grid of places that are compared."""
_UNLIKE = 12.0
"""Distance in Lab at which the similarity of two places has fallen to 1/e."""
_DETAIL = 1.5
"""Weight of detail (the deviation of lightness within a place) relative to colour."""
_EDGE_S = Fraction(1, 5)
"""Seconds beside a cut from which no frame is chosen: frames there are often blends of two shots."""
Array = NDArray[np.float32]


@dataclass(frozen=True, eq=False)
class Suggestion:
    """Frames to paint, in the order of the film."""

    files: tuple[Path, ...]
    times: tuple[Fraction, ...]
    shots: tuple[int, ...]
    """The shot of each frame, counted from 0."""
    shot_count: int
    """Number of shots in the film."""
    shown: float
    """Share of what the film shows that these frames cover, 0..1."""


def suggest(
    source: Path, count: int, folder: Path, look: StylizeSettings, progress: Progress | None = None
) -> Suggestion:
    """Choose frames and write them into a folder, as `save_frame` does.

    Raises:
        InputError: the source can't be read.
        OutputError: the folder can't be written, or holds files and `look.overwrite` is off.
        ConfigError: the source is a pipe, or `count` is below 1.
    """
    if count < 1:
        raise ConfigError(f"the number of frames to suggest must be at least 1, got {count}")
    if folder.exists() and not folder.is_dir():
        raise ConfigError(f"{folder} is a file: --suggest needs a folder")
    atomic.check_output(folder, source, look.overwrite)
    seen = scan_video(source, look, progress)
    chosen, shown = choose(seen, count)
    files = []
    for glance in chosen:
        frame = read_frame(source, glance.time, look)
        files.append(folder / frame_file_name(source, frame.time))
        write_frame(frame, source, files[-1])
    times, shots = tuple(one.time for one in chosen), tuple(one.shot for one in chosen)
    return Suggestion(tuple(files), times, shots, len(seen.begins), shown)


def choose(seen: VideoScan, count: int) -> tuple[list[ScanThumbnail], float]:
    """The glances that together cover most of the film, in order, and the share they cover, 0..1."""
    places = [places_of(glance.small) for glance in seen.glances]
    allowed = [not _beside_a_cut(seen, glance) for glance in seen.glances]
    best, chosen = np.zeros((len(places), _PLACES[0] * _PLACES[1]), np.float32), list[int]()
    shows = {number: shown_in(places, places[number]) for number in range(len(places)) if allowed[number]}
    for _ in range(min(count, len(shows))):
        gains = {number: float(np.maximum(best, shows[number]).mean()) for number in shows}
        chosen.append(max(gains, key=lambda number: gains[number]))
        best = np.maximum(best, shows.pop(chosen[-1]))
    return [seen.glances[number] for number in sorted(chosen)], float(best.mean())


def places_of(small: NDArray[np.uint8]) -> Array:
    """Lightness, colour and detail of each place of a small picture, [places, 4], in units of Lab."""
    lab = cv2.cvtColor(small.astype(np.float32) / 255, cv2.COLOR_BGR2Lab)
    mean = cv2.resize(lab, _PLACES, interpolation=cv2.INTER_AREA)
    square = cv2.resize(lab[..., 0] ** 2, _PLACES, interpolation=cv2.INTER_AREA)
    detail = np.sqrt(np.maximum(square - mean[..., 0] ** 2, 0))
    return np.dstack([mean, _DETAIL * detail]).reshape(-1, 4).astype(np.float32)


def shown_in(places: Sequence[Array], other: Array) -> Array:
    """How similar each place of some pictures is to the best place in another, [pictures, places] in 0..1."""
    near = np.empty((len(places), len(other)), np.float32)
    norm = (other**2).sum(1)
    for row, own in zip(near, places, strict=True):
        row[:] = ((own**2).sum(1)[:, None] + norm - 2 * own @ other.T).min(1)
    return np.exp(-np.maximum(near, 0) / _UNLIKE**2)


def _beside_a_cut(seen: VideoScan, glance: ScanThumbnail) -> bool:
    begin, end = seen.span(glance.shot)
    return end - begin > 4 * _EDGE_S and min(glance.time - begin, end - glance.time) < _EDGE_S
