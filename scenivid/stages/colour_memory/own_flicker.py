"""Removes a video's own flicker, where no source says which changes of the light are real.

The steps of `light_steps` add up to the course of the light, and each frame is moved onto a line that is
fitted to that course. A running median follows whatever lasts, such as a lamp or a fade, and what it leaves
is the flicker. Only frames whose median differs by no more than the flicker enter the fit. Each area
then takes the share of that correction which `light_response` finds for it.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from itertools import islice, takewhile
from math import ceil

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
from scenivid.motion.consistency import working_size
from scenivid.motion.dis import Dis, Effort
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.colour_memory.flash_note import write_flash_note
from scenivid.stages.colour_memory.light_response import (
    RecentLight,
    Response,
    find_shares,
    measure_response,
    trace_offsets,
    warp,
)
from scenivid.stages.colour_memory.light_steps import (
    estimate_flow,
    find_bands,
    measure_step,
    split_terms,
)
from scenivid.stages.colour_memory.relight import find_overshoot, relight
from scenivid.stages.colour_memory.stage import NAME
from scenivid.stages.formats import FrameFormat, convert_format
from scenivid.stages.frame import Frame, with_state
from scenivid.stages.pipeline import Stage

_THUMBNAIL_SIDE = 256
_IMAGE_SIDE = 1280
"""The longest side at which steady pixels are found. Each waiting frame holds two planes of this size."""
_RESPONSE_REACH = 6
"""The frames on each side that tell how much of the flicker an area shows."""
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
"""Darkening over which a frame comes to be a flash, which is left alone. All of these are logarithms."""
_BLACKOUT = (1.6, 2.0)
"""Brightening over which a frame comes to be left alone, since it holds little but noise."""
_DIP = 0.1
"""Brightening from which the frames around such a frame belong to a dip to black, which is left alone too."""
_SAME_LIGHT = 0.1
"""Likeness below which a lasting change, such as another lamp, lies between two frames."""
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
        reduction = ceil(max(format.size) / _IMAGE_SIDE)
        self._image_size = tuple(ceil(side / reduction) for side in format.size)
        self._dis = Dis(Effort.SPARSE)
        self._state: RecentLight | None = None

    def __call__(self, frame: Frame) -> Frame:
        assert frame.rgb is not None
        thumbnail, image = (
            np.stack([resize(plane, size) for plane in frame.rgb]) for size in (self._size, self._image_size)
        )
        self._state = self._observe(thumbnail, image, None if frame.cut else self._state)
        result = convert_format(frame.source, self._format.depth, self._format.layout)
        observations = (replace(self._state, image=None),)
        frame = replace(frame, rgb=None, planes=None, guide=None, result=result, observations=observations)
        return with_state(frame, self)

    def _observe(self, thumbnail: Plane, image: Plane, previous: RecentLight | None) -> RecentLight:
        first = RecentLight(thumbnail, (), (Response.first(thumbnail, image),), image)
        if previous is None:
            return first
        flow = estimate_flow(thumbnail, previous.thumbnail, self._dis)
        before = warp(previous.thumbnail, flow)
        if (step := measure_step(thumbnail, before, flow)) is None:
            return first  # as at a cut, each side is corrected on its own
        steps = (*previous.steps, step)[-self._reach :]
        if previous.image is None:  # release 1.7 has stored this state
            return replace(first, steps=steps)
        terms = split_terms(steps[-1].terms, find_bands(steps)[0], self._size[0])
        response = measure_response((thumbnail, before), (image, previous.image), flow, terms)
        earlier = previous.responses[-min(_RESPONSE_REACH, self._reach) :]
        return RecentLight(thumbnail, steps, (*earlier, response), image)


class LightQueue:
    """Takes the observations of consecutive frames, and corrects the frames, as `LookAhead` does."""

    def __init__(self, reach: int, notes: list[str]) -> None:
        self._reach, self._notes = reach, notes
        self._waiting = deque[tuple[int, RecentLight]]()
        self._left_alone: list[int] = []
        self._note = ""

    @property
    def ready(self) -> int:
        return max(len(self._waiting) - self._reach, 0)

    def add(self, first: int, observations: Sequence[RecentLight]) -> None:
        self._waiting.extend(enumerate(observations, first))

    def correct(self, clip: Clip | StoredClip) -> Clip | StoredClip:
        """Remove the oldest observation, and return its frame without flicker."""
        number, light = self._waiting.popleft()
        later = list(takewhile(lambda one: one.steps, (one for _, one in islice(self._waiting, self._reach))))
        steps = [*light.steps, *(one.steps[-1] for one in later)]
        if not steps:
            return clip
        now = len(light.steps)
        course = np.cumsum([np.zeros_like(steps[0].terms), *(step.terms for step in steps)], 0)
        course -= course[now]
        band_shares, band_step = find_bands(steps)
        weights, likeness = _weigh_frames(course[..., 0], now, self._reach, _BAND_FRAMES * band_step)
        target = np.einsum("t,tcn->cn", weights, course)
        if excess := _find_excess(target[:, 0] - course[..., 0], now):
            self._report(number)
            target *= 1 - excess

        responses = [*light.responses, *(one.responses[-1] for one in later[:_RESPONSE_REACH])]
        centre = len(light.responses) - 1
        near = np.arange(len(responses)) + now - centre
        offsets = trace_offsets(responses, centre)
        # How an area follows a lasting change says nothing about its flicker.
        is_flicker = np.minimum(likeness[near], likeness[near - 1]) > _SAME_LIGHT
        shares = find_shares(responses, offsets, is_flicker, centre)

        split = partial(split_terms, band_shares=band_shares, height=light.thumbnail.shape[1])
        darkest = course[near, :, 0].mean(1).argmin()
        darker = warp(responses[darkest].thumbnail, offsets[darkest])
        terms = split(target)
        overshoot = find_overshoot(light.thumbnail, terms, darker, split(target - course[near[darkest]]))
        return relight(clip, terms, shares, overshoot)

    def _report(self, number: int) -> None:
        """Add a frame to the note on those that are left alone."""
        self._left_alone.append(number)
        if self._note:
            self._notes.remove(self._note)
        self._note = write_flash_note(self._left_alone)
        self._notes.append(self._note)


def _weigh_frames(gains: Plane, now: int, reach: int, band_flicker: float) -> tuple[Plane, Plane]:
    """Weigh the frames by their gains, [t, 3].

    Returns:
        The weights with which a course gives its fitted line at `now`, and how far each frame has the same
        lasting light, from 0 to 1.
    """
    # On its own, the long median would follow light that alternates from frame to frame.
    lasting = _running_median((gains + _running_median(gains, 1)) / 2, max(reach // 2, 1))
    deviations = np.abs(gains - lasting).max(1)
    flicker = _MEDIAN_TO_SIGMA * np.median(deviations) + band_flicker + _MIN_FLICKER
    times = np.arange(len(gains)) - now
    # Without its usual slope, a sunset doesn't shorten the fit.
    lag = min(_TREND_FRAMES, len(gains) - 1)
    trend = np.median(lasting[lag:] - lasting[:-lag], 0) / lag
    changes = np.abs(lasting - lasting[now] - np.outer(times, trend)).max(1)
    likeness = np.exp(-np.square(changes / (_TOLERANCE * flicker)))
    weights = likeness * np.exp(-np.square(times / (_WIDTH * reach)))
    weights /= 1 + (deviations / (_OUTLIER * flicker)) ** 4
    centre = np.average(times, weights=weights)
    slopes = (times - centre) / (weights @ np.square(times - centre) + np.square(flicker / _USUAL_SLOPE))
    return weights * (1 / weights.sum() - centre * slopes), likeness


def _find_excess(gains: Plane, now: int) -> float:
    """How far a frame is left alone, from 0 to 1, given the gains that would correct all frames, [t, 3]."""
    darkness = gains.max(1)
    runs = np.cumsum(darkness < _DIP)
    is_in_dip = (runs == runs[now]) & (darkness >= _DIP) & (darkness[now] >= _DIP)
    deepest = darkness[is_in_dip].max(initial=0)
    return max(ramp(float(-gains[now].min()), *_FLASH), ramp(float(deepest), *_BLACKOUT))


def _running_median(course: Plane, side: int) -> Plane:
    """The median over this many frames on each side, which keeps steps and ramps as they are."""
    if len(course) > 2:  # Tukey's rule for end points, since the first or last frame may be the outlier
        ends, inner, innermost = course[[0, -1]], course[[1, -2]], course[[2, -3]]
        first, last = np.median([ends, inner, 3 * inner - 2 * innermost], 0)
        course = np.vstack([first, course[1:-1], last])
    padded = np.pad(course, ((side, side), (0, 0)), "edge")
    return np.asarray(np.median(sliding_window_view(padded, 2 * side + 1, 0), 2))
