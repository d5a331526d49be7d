"""E_warp, popping and lag of several results of one shot, without the slower metrics of `eval flicker`."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.errors import DataError
from scenivid.evaluation.lockstep import Window, open_lockstep
from scenivid.evaluation.popping import PoppingMeter, Tally
from scenivid.evaluation.warping import Frames, pair_flow, warp_error
from scenivid.imaging.colour import LUMA_601
from scenivid.motion.dis import Dis


@dataclass(frozen=True)
class Flicker:
    """The figures of one video."""

    frames: int
    e_warp: float
    e_warp_over_source: float
    """NaN if the source has no warping error."""
    popping: Tally
    lag: Tally


def measure_videos(videos: Sequence[Path], window: Window | None = None, blur: float = 0) -> list[Flicker]:
    """Measure each video along the flow of the first, which is the source; see `measure_frames`."""
    with open_lockstep(videos, window or Window()) as reader:
        return measure_frames((frame_set.frames for frame_set in reader), len(videos), blur)


def measure_frames(frame_sets: Iterable[Frames], videos: int, blur: float = 0) -> list[Flicker]:
    """Measure each video along the flow of the first, which is the source.

    Args:
        frame_sets: for each moment, the frame of each video, as RGB in [0, 1], [videos, 3, H, W].
        blur: standard deviation, in pixels, of a Gaussian blur of all videos.

    Raises:
        DataError: there are fewer than two frames.
    """
    dis = Dis()
    meter = PoppingMeter(videos)
    errors = []
    prepared = ((_source_luma(frames), _blur(frames, blur)) for frames in frame_sets)
    for index, ((luma_before, before), (luma, now)) in enumerate(pairwise(prepared), 1):
        pair = pair_flow(dis.between(luma_before, luma), dis.between(luma, luma_before))
        errors.append(warp_error(before, now, pair))
        meter.add(index, before, now, pair)
    if not errors:
        raise DataError("measuring flicker needs at least two frames")
    means = np.mean(errors, 0).tolist()
    return [
        Flicker(len(errors) + 1, error, error / (means[0] or np.nan), popping, lag)
        for error, popping, lag in zip(means, meter.popping, meter.lag, strict=True)
    ]


def _source_luma(frames: Frames) -> NDArray[np.uint8]:
    return np.asarray(np.rint(255 * np.tensordot(LUMA_601, frames[0], 1)), np.uint8)


def _blur(frames: Frames, sigma: float) -> Frames:
    if not sigma:
        return frames
    return np.array([[cv2.GaussianBlur(plane, (0, 0), sigma) for plane in frame] for frame in frames])
