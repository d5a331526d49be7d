"""Suggests which frames of a video to paint: the key poses that together show most of it.

A keyframe shows the scenery of a frame to the extent that each cell of the frame has a cell with similar
colour and detail anywhere in it. It shows the figures to the extent that its own reproduce them when they are
moved stiffly. Frames are added greedily for what they gain in the worst frames, and are then exchanged for
better ones. No shot gets a second frame while another has none.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from fractions import Fraction
from itertools import groupby
from pathlib import Path
from tempfile import TemporaryDirectory

import cv2
import numpy as np

from scenivid.engine.settings import StylizeSettings, resolve_times
from scenivid.errors import ConfigError
from scenivid.imaging.planes import Plane
from scenivid.keyframes.frame import encode_png, frame_file_name, read_frame, resize_image
from scenivid.keyframes.poses import Poses
from scenivid.keyframes.scan import (
    THUMBNAIL_SIDE,
    FrameSampler,
    Progress,
    SampledFrame,
    VideoOverview,
    scan_video,
)
from scenivid.machine import atomic
from scenivid.motion.consistency import working_size
from scenivid.pixels import Bitmap

_GRID = (12, 8)
"""Columns and rows of the cells that are compared."""
_SIMILARITY_SCALE = 12.0
"""Distance in Lab at which the similarity of two cells has fallen to 1/e."""
_DETAIL_WEIGHT = 1.5
"""Weight of detail (the standard deviation of lightness within a cell) relative to colour."""
_CUT_MARGIN_S = Fraction(1, 5)
"""No frame this close to a cut is chosen, since such frames are often blends of two shots."""
_MAX_CANDIDATES = 120
_FIGURE_WEIGHT = 0.75
"""Weight of a frame's figures, if it has any, compared with its scenery."""
_POSE_ERROR = 0.2
"""`Poses.errors` at which figures count as half shown."""
_EXCHANGES = 2
"""Times that each chosen frame is put back and chosen anew."""
_SHARP = 0.95
"""`Poses.sharpness` from which a frame has no blur."""
_BLUR_POWER = 2
_BLINK_TRIES = 4
_ENOUGH = 0.65
"""Share of a frame that must be shown."""
_TOLERATED = 10
"""Per cent of the frames that may fall short of it."""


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
    needed: int = 1
    """Estimated number of keyframes with which nearly every frame is within reach of one."""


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
    check_count(count)
    if folder.exists() and not folder.is_dir():
        raise ConfigError(f"{folder} is a file: --suggest needs a folder")
    atomic.check_output(folder, source, look.overwrite)
    with open_key_poses(source, look, progress) as poses:
        chosen, needed = poses.choose(count), poses.count_needed()
    times = poses.list_times(chosen)
    files = []
    for time in times:
        frame = read_frame(source, time, look)
        files.append(folder / frame_file_name(source, frame.time))
        atomic.write_file(files[-1], encode_png(frame, source))
    shots = tuple(map(poses.scan.shot_at, times))
    shown = float(np.average(poses.measure(chosen), weights=poses.durations))
    return Suggestion(tuple(files), times, shots, len(poses.scan.shot_starts), shown, needed)


def check_count(count: int) -> None:
    """Raise a `ConfigError` unless this many frames can be suggested."""
    if count < 1:
        raise ConfigError(f"the number of frames to suggest must be at least 1, got {count}")


@contextmanager
def open_key_poses(
    source: Path, settings: StylizeSettings, progress: Progress | None = None
) -> Iterator[KeyPoses]:
    """Read the selected part of a video, and compare its sampled frames."""
    with TemporaryDirectory(prefix="scenivid-") as temporary:
        sampler = FrameSampler(Path(temporary))
        scan = scan_video(source, resolve_times(source, settings), progress, sampler)
        yield KeyPoses(sampler, _list_candidates(sampler.samples), scan)


def cell_descriptors(image: Bitmap) -> Plane:
    """Return the mean Lab colour and the detail of each cell of an RGB image, [cells, 4], in units of Lab."""
    small = resize_image(image, working_size(image.shape[0], image.shape[1], THUMBNAIL_SIDE))
    lab = cv2.cvtColor(small.astype(np.float32) / 255, cv2.COLOR_RGB2Lab)
    mean = cv2.resize(lab, _GRID, interpolation=cv2.INTER_AREA)
    square = cv2.resize(lab[..., 0] ** 2, _GRID, interpolation=cv2.INTER_AREA)
    detail = np.sqrt(np.maximum(square - mean[..., 0] ** 2, 0))
    return np.dstack([mean, _DETAIL_WEIGHT * detail]).reshape(-1, 4).astype(np.float32)


def cell_coverage(frames: Sequence[Plane], reference: Plane) -> Plane:
    """Return how similar each cell of each frame is to any in `reference`, 0 to 1, [frames, cells]."""
    distances = np.empty((len(frames), len(frames[0])), np.float32)
    norms = (reference**2).sum(1)
    for row, cells in zip(distances, frames, strict=True):
        row[:] = ((cells**2).sum(1)[:, None] + norms - 2 * cells @ reference.T).min(1)
    return np.exp(-np.maximum(distances, 0) / _SIMILARITY_SCALE**2)


class KeyPoses:
    """How well any set of sampled frames, given by their indices, would show all of them."""

    def __init__(self, sampler: FrameSampler, samples: Sequence[SampledFrame], scan: VideoOverview) -> None:
        self.scan = scan
        self._samples = samples
        cells = [cell_descriptors(sampler.load_image(sample)) for sample in samples]
        self._scenery = np.array([cell_coverage(cells, own) for own in cells])
        end = scan.end + scan.info.start + 1 / scan.info.rate_hz
        self.durations = np.diff([float(time) for time in (*(sample.time for sample in samples), end)])
        """The time that each frame stands for, in seconds."""
        self._poses = Poses(sampler, samples)
        self._figures = 1 / (1 + np.square(self._poses.errors / _POSE_ERROR))
        unfaded = [index for index, one in enumerate(samples) if scan.fades.at(float(one.time)) is None]
        self._eligible: list[int] = []
        for _, shot in groupby(unfaded or range(len(samples)), lambda index: samples[index].shot):
            own = list(shot)
            self._eligible += [index for index in own if not _is_near_cut(scan, samples[index])] or own
        self.shots = {one.shot for one in sampler.samples if scan.fades.at(float(one.time)) is None}
        """Those that can have a keyframe, which a shot within a fade can't."""

    def measure(self, chosen: Sequence[int]) -> Plane:
        """Return the share of each frame that is shown, 0 to 1."""
        return self._combine(self._scenery[chosen].max(0, initial=0), self._figures[chosen].max(0, initial=0))

    def choose(self, count: int) -> list[int]:
        """Return the best frames, in order."""
        chosen: list[int] = []
        for _ in range(min(count, len(self._eligible))):
            chosen.append(self._find_best(chosen, avoids_blinks=False))
        for _ in range(_EXCHANGES * len(chosen)):
            chosen = [*chosen[1:], self._find_best(chosen[1:], avoids_blinks=True)]
        return sorted(chosen)

    def list_times(self, chosen: Sequence[int]) -> tuple[Fraction, ...]:
        """Return the times of some frames, in seconds after the video's first."""
        return tuple(self._samples[index].time - self.scan.info.start for index in chosen)

    def count_needed(self) -> int:
        chosen = [self._find_best([], avoids_blinks=False)]
        while len(chosen) < len(self._eligible) and np.percentile(self.measure(chosen), _TOLERATED) < _ENOUGH:
            chosen.append(self._find_best(chosen, avoids_blinks=False))
        return max(len(chosen), len(self.shots))

    def _combine(self, scenery: Plane, figures: Plane) -> Plane:
        shown = scenery.mean(-1)
        return np.asarray(shown + _FIGURE_WEIGHT * self._poses.has_figures * (figures - shown))

    def _find_best(self, chosen: Sequence[int], avoids_blinks: bool) -> int:
        """The frame that adds most to those chosen. Blur lowers its gain."""
        others = [index for index in self._eligible if index not in chosen]
        covered = {self._samples[index].shot for index in chosen}
        others = [index for index in others if self._samples[index].shot not in covered] or others
        scenery, figures = (
            np.maximum(one[others], one[chosen].max(0, initial=0)) for one in (self._scenery, self._figures)
        )
        removed = np.square(1 - self.measure(chosen)) - np.square(1 - self._combine(scenery, figures))
        sharpness = np.minimum(self._poses.sharpness[others] / _SHARP, 1)
        gains = removed @ self.durations * sharpness**_BLUR_POWER
        ranked = [others[index] for index in np.argsort(-gains, kind="stable")]
        usable = (
            index for index in ranked[:_BLINK_TRIES] if not (avoids_blinks and self._poses.is_blinking(index))
        )
        return int(next(usable, ranked[0]))


def _list_candidates(samples: Sequence[SampledFrame]) -> list[SampledFrame]:
    """Thin out the frames evenly, but keep the middle one of a short shot, unless there are too many."""
    kept = list(samples[:: -(-len(samples) // _MAX_CANDIDATES)])
    covered = {sample.shot for sample in kept}
    skipped = [list(own) for shot, own in groupby(samples, lambda one: one.shot) if shot not in covered]
    if samples[-1].shot < _MAX_CANDIDATES:
        kept += [own[len(own) // 2] for own in skipped]
    return sorted(kept, key=lambda sample: sample.time)


def _is_near_cut(scan: VideoOverview, sample: SampledFrame) -> bool:
    begin, end = scan.shot_range(sample.shot)
    time = sample.time - scan.info.start
    return end - begin > 4 * _CUT_MARGIN_S and min(time - begin, end - time) < _CUT_MARGIN_S
