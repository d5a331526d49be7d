"""Removes a video's own flicker, where no source says which changes of the light are real.

The steps of `light_steps` add up to the course of the light, and each frame is moved onto a line that is
fitted to that course. A running median follows whatever lasts, such as a lamp or a fade, and what it leaves
is the flicker. Only frames whose median differs by no more than the flicker enter the fit.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from dataclasses import replace
from itertools import islice, takewhile

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from scenivid.imaging import colour
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize, resize_linear
from scenivid.motion.consistency import working_size
from scenivid.motion.dis import Dis, Effort
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.colour_memory.light_steps import PIVOT, LightStep, RecentLight, measure_step
from scenivid.stages.colour_memory.stage import NAME
from scenivid.stages.formats import FrameFormat, convert_format
from scenivid.stages.frame import Frame, with_state
from scenivid.stages.pipeline import Stage

_THUMBNAIL_SIDE = 256
_LONGEST_REACH_S = 2.0
"""How far the fit reaches in each direction, at a consistency of 1."""
_RATES_HZ = (24, 48)
"""The range of frame rates to which that applies. Averaging needs frames, but they must wait in memory."""
_WIDTH = 0.9
"""Fraction of the reach at which a frame's weight has fallen to 1/e."""
_TOLERANCE = 2.5
"""Difference between two medians, in multiples of the flicker, that lowers a frame's weight to 1/e."""
_OUTLIER = 4.0
"""Distance from its median, in multiples of the flicker, at which a frame has half the weight."""
_MEDIAN_TO_SIGMA = 1.5
_MIN_FLICKER = 0.001
_USUAL_SLOPE = 0.005
"""Change of the light in each frame that the fit expects of a sunset."""
_TREND_FRAMES = 6
"""Distance over which the slope of the medians is measured."""
_FLASH = (0.3, 0.5)
"""Correction over which a frame comes to be a flash, which is left alone. All of these are logarithms."""
_MAX_DARKENING = 3
"""How far a pixel may be darkened, in multiples of its distance from white."""
_BAND_SHARE = (0.4, 0.7)
"""Share of a profile that both halves of the frame have in common, over which it comes to count as bands."""
_BAND_NOISE = 0.001**2
_BAND_FRAMES = 3
"""The amplitude of rolling bands, in multiples of their change in one frame."""


def own_flicker_reach(consistency: float, rate_hz: float) -> int:
    """The frames on each side of a frame on which its correction depends."""
    return round(consistency * _LONGEST_REACH_S * float(np.clip(rate_hz, *_RATES_HZ)))


class MeasureLight(Stage):
    """Pass each frame on unchanged, with the steps of its light for `LightQueue`; for planes only."""

    name = NAME
    provides = "result"
    needs = ("analysis",)

    def __init__(self, format: FrameFormat, reach: int) -> None:
        self._format, self._reach = format, reach
        height, width = working_size(*format.size, _THUMBNAIL_SIDE)
        self._size = max(height, 2), max(width, 2)  # the halves of a thumbnail are compared
        self._dis = Dis(Effort.SPARSE)
        self._state: RecentLight | None = None

    def __call__(self, frame: Frame) -> Frame:
        assert frame.rgb is not None
        thumbnail = np.stack([resize(plane, self._size) for plane in frame.rgb])
        steps: tuple[LightStep, ...] = ()
        if self._state is not None and not frame.cut:
            steps = (*self._state.steps, measure_step(thumbnail, self._state.thumbnail, self._dis))
        self._state = RecentLight(thumbnail, steps[-self._reach :])
        result = convert_format(frame.source, self._format.depth, self._format.layout)
        frame = replace(frame, rgb=None, planes=None, guide=None, result=result, observations=(self._state,))
        return with_state(frame, self)


class LightQueue:
    """Takes the observations of consecutive frames, and corrects the frames, as `LookAhead` does."""

    def __init__(self, reach: int) -> None:
        self._reach = reach
        self._waiting = deque[RecentLight]()

    @property
    def ready(self) -> int:
        return max(len(self._waiting) - self._reach, 0)

    def add(self, first: int, observations: Sequence[RecentLight]) -> None:
        self._waiting.extend(observations)

    def correct(self, clip: Clip | StoredClip) -> Clip | StoredClip:
        """Remove the oldest observation, and return its frame without flicker."""
        light = self._waiting.popleft()
        later = takewhile(lambda one: one.steps, islice(self._waiting, self._reach))
        steps = [*light.steps, *(one.steps[-1] for one in later)]
        if not steps:
            return clip
        terms = _find_correction(steps, len(light.steps), self._reach, light.thumbnail.shape[1])
        return _relight(clip, *terms)


def _find_correction(steps: Sequence[LightStep], now: int, reach: int, height: int) -> list[Plane]:
    """Return the gain, offset, rows and columns, each [3, n], for the frame that follows `now` steps."""
    course = np.cumsum([np.zeros_like(steps[0].terms), *(step.terms for step in steps)], 0)
    shared, separate = np.median([step.band_energies for step in steps], 0).clip(0).T
    row_share, column_share = ramp(shared / (shared + separate + _BAND_NOISE), *_BAND_SHARE)
    band_flicker = _BAND_FRAMES * np.sqrt(row_share * shared[0] + column_share * shared[1])
    weights = _weigh_frames(course[..., 0], now, reach, band_flicker)
    terms = np.einsum("t,tcn->cn", weights, course - course[now]).astype(np.float32)
    terms *= 1 - ramp(float(np.abs(terms[:, 0]).max()), *_FLASH)
    gain, offset, rows, columns = np.split(terms, [1, 2, 2 + height], 1)
    return [gain, offset, np.float32(row_share) * rows, np.float32(column_share) * columns]


def _weigh_frames(gains: Plane, now: int, reach: int, band_flicker: float) -> Plane:
    """The weights, [t], with which a course gives its fitted line at `now`. `gains` is [t, 3]."""
    # On its own, the long median would follow light that alternates from frame to frame.
    lasting = _running_median((gains + _running_median(gains, 1)) / 2, max(reach // 2, 1))
    deviations = np.abs(gains - lasting).max(1)
    flicker = _MEDIAN_TO_SIGMA * np.median(deviations) + band_flicker + _MIN_FLICKER
    times = np.arange(len(gains)) - now
    # Without its usual slope, a sunset doesn't shorten the fit.
    lag = min(_TREND_FRAMES, len(gains) - 1)
    trend = np.median(lasting[lag:] - lasting[:-lag], 0) / lag
    changes = np.abs(lasting - lasting[now] - np.outer(times, trend)).max(1)
    weights = np.exp(-np.square(times / (_WIDTH * reach)) - np.square(changes / (_TOLERANCE * flicker)))
    weights /= 1 + (deviations / (_OUTLIER * flicker)) ** 4
    centre = np.average(times, weights=weights)
    slopes = (times - centre) / (weights @ np.square(times - centre) + np.square(flicker / _USUAL_SLOPE))
    return np.asarray(weights * (1 / weights.sum() - centre * slopes))


def _running_median(course: Plane, side: int) -> Plane:
    """The median over this many frames on each side, which keeps steps and ramps as they are."""
    padded = np.pad(course, ((side, side), (0, 0)), "edge")
    return np.asarray(np.median(sliding_window_view(padded, 2 * side + 1, 0), 2))


def _relight(clip: Clip | StoredClip, *terms: Plane) -> Clip | StoredClip:
    """Apply a correction to a clip of one frame."""
    if isinstance(clip, Clip):
        white = np.iinfo(clip.array.dtype).max
        rgb = clip.array[0] / np.float32(white)
        rgb += _find_change(rgb, *terms)
        return replace(clip, array=np.rint(white * rgb.clip(0, 1)).astype(clip.array.dtype)[None])
    matrix, levels = colour.MATRICES[clip.layout.matrix], colour.levels(clip.layout.full_range)
    luma = colour.to_values(clip.luma[0], levels[0])
    chroma = np.stack([colour.to_values(plane, levels[1]) for plane in clip.chroma[0]])
    change = _find_change(colour.to_rgb(luma, chroma, matrix, clamped=True), *terms)
    luma_change, chroma_change = colour.to_planes(change, matrix)
    clip = replace(clip, luma=np.empty_like(clip.luma), chroma=np.empty_like(clip.chroma))
    colour.to_bytes(luma + luma_change, levels[0], clip.luma[0])
    for plane, out in zip(chroma + chroma_change, clip.chroma[0], strict=True):
        colour.to_bytes(plane, levels[1], out)
    return clip


def _find_change(rgb: Plane, gain: Plane, offset: Plane, rows: Plane, columns: Plane) -> Plane:
    """What the terms add to an image, [3, H, W]. Clipped highlights didn't flicker, and stay white."""
    _, height, width = rgb.shape
    down = np.exp(resize_linear(gain - offset + rows, (3, height)))[:, :, None]
    across = np.exp(resize_linear(columns, (3, width)))[:, None]
    change = np.multiply(down, across)
    change -= 1
    change *= rgb
    change += PIVOT * offset[..., None]
    headroom = 1 - rgb
    np.minimum(change, headroom, out=change)
    headroom *= -_MAX_DARKENING
    return np.asarray(np.maximum(change, headroom, out=change))
