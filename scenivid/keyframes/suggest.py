"""Suggests which frames of a video to paint: those that together cover most of its content.

A frame covers another to the extent that each cell of the other has a cell with similar colour and detail
anywhere in it. Frames are chosen one at a time, each for the coverage that it adds over the entire video
(greedy maximisation, Nemhauser et al. 1978).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np

from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError
from scenivid.imaging.planes import Plane
from scenivid.keyframes.frame import encode_png, frame_file_name, read_frame
from scenivid.keyframes.scan import Progress, ScanThumbnail, VideoOverview, scan_video
from scenivid.machine import atomic
from scenivid.pixels import Bitmap

_GRID = (12, 8)
"""Columns and rows of the cells that are compared."""
_SIMILARITY_SCALE = 12.0
"""Distance in Lab at which the similarity of two cells has fallen to 1/e."""
_DETAIL_WEIGHT = 1.5
"""Weight of detail (the standard deviation of lightness within a cell) relative to colour."""
_CUT_MARGIN_S = Fraction(1, 5)
"""No frame this close to a cut is chosen, since such frames are often blends of two shots."""


@dataclass(frozen=True, eq=False)
class Suggestion:
    """The frames that were exported to be painted, in order of time."""

    files: tuple[Path, ...]
    times: tuple[Fraction, ...]
    shots: tuple[int, ...]
    """The shot of each frame, counted from 0."""
    shot_count: int
    """Number of shots in the video."""
    shown: float
    """Fraction of the video's content that these frames cover, 0 to 1."""


def suggest(
    source: Path, count: int, folder: Path, look: StylizeSettings, progress: Progress | None = None
) -> Suggestion:
    """Choose `count` frames to paint, and export them into a folder as `scenivid frame` does.

    Args:
        look: the settings with which the video is read.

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
    scan = scan_video(source, look, progress)
    chosen, coverage = _choose(scan, count)
    files = []
    for thumbnail in chosen:
        frame = read_frame(source, thumbnail.time, look)
        files.append(folder / frame_file_name(source, frame.time))
        atomic.write_file(files[-1], encode_png(frame, source))
    times, shots = tuple(t.time for t in chosen), tuple(t.shot for t in chosen)
    return Suggestion(tuple(files), times, shots, len(scan.shot_starts), coverage)


def cell_descriptors(bgr: Bitmap) -> Plane:
    """Return the mean Lab colour and the detail of each cell of a thumbnail, [cells, 4], in units of Lab."""
    lab = cv2.cvtColor(bgr.astype(np.float32) / 255, cv2.COLOR_BGR2Lab)
    mean = cv2.resize(lab, _GRID, interpolation=cv2.INTER_AREA)
    square = cv2.resize(lab[..., 0] ** 2, _GRID, interpolation=cv2.INTER_AREA)
    detail = np.sqrt(np.maximum(square - mean[..., 0] ** 2, 0))
    return np.dstack([mean, _DETAIL_WEIGHT * detail]).reshape(-1, 4).astype(np.float32)


def cell_coverage(frames: Sequence[Plane], reference: Plane) -> Plane:
    """Return how similar each cell of each thumbnail is to any in `reference`, 0 to 1, [frames, cells]."""
    distances = np.empty((len(frames), len(frames[0])), np.float32)
    norms = (reference**2).sum(1)
    for row, cells in zip(distances, frames, strict=True):
        row[:] = ((cells**2).sum(1)[:, None] + norms - 2 * cells @ reference.T).min(1)
    return np.exp(-np.maximum(distances, 0) / _SIMILARITY_SCALE**2)


def _choose(scan: VideoOverview, count: int) -> tuple[list[ScanThumbnail], float]:
    """Return the thumbnails that together cover most of the video, in order, and their coverage, 0 to 1."""
    cells = [cell_descriptors(thumbnail.bgr) for thumbnail in scan.thumbnails]
    eligible = [i for i, thumbnail in enumerate(scan.thumbnails) if not _is_near_cut(scan, thumbnail)]
    candidates = {index: cell_coverage(cells, cells[index]) for index in eligible}
    covered, chosen = np.zeros((len(cells), _GRID[0] * _GRID[1]), np.float32), list[int]()
    for _ in range(min(count, len(candidates))):
        chosen.append(max(candidates, key=lambda index: float(np.maximum(covered, candidates[index]).mean())))
        covered = np.maximum(covered, candidates.pop(chosen[-1]))
    return [scan.thumbnails[index] for index in sorted(chosen)], float(covered.mean())


def _is_near_cut(scan: VideoOverview, thumbnail: ScanThumbnail) -> bool:
    begin, end = scan.shot_range(thumbnail.shot)
    return (
        end - begin > 4 * _CUT_MARGIN_S and min(thumbnail.time - begin, end - thumbnail.time) < _CUT_MARGIN_S
    )
