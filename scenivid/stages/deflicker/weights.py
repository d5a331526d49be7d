"""How the history of the deflickering is warped, and how much of it each pixel keeps.

This depends on the source alone, not on the stylized frames.
"""

from __future__ import annotations

import math
from dataclasses import dataclass

import numpy as np

from scenivid.imaging.colour import rgb_to_ycbcr, ycbcr_to_rgb
from scenivid.imaging.filters import blend, blend_planes, mean3
from scenivid.imaging.planes import Plane, Planes, State, cv, half_size
from scenivid.imaging.resampling import add_resized, resize, resize_linear
from scenivid.imaging.rows import mean3_row
from scenivid.jit.kernels import exp, kernel
from scenivid.motion.changes import find_plane_changes
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.ghosts import find_ghosts
from scenivid.motion.grain_planes import drift_check
from scenivid.motion.sampler import FlowSampler
from scenivid.stages.deflicker import tensors as formulas
from scenivid.stages.deflicker.tensors import BLOCK, GAIN_BLURS, LIGHT_BLURS, MAX_AGE, MOVING_PX, blend_rates

_STATE_KEYS = "reference", "light", "age", "grey", "source luma", "source chroma", "mean luma", "mean chroma"
"""Keys of the state; `tensors.DeflickerState` describes the arrays."""


class Warper:
    """Warps planes of any size by one frame's flow."""

    def __init__(self, flow: Plane | None) -> None:
        """`flow` is as in `FlowSampler`; None if nothing moves."""
        self._flow = flow
        self._samplers: dict[tuple[int, ...], FlowSampler] = {}

    def speed(self, size: tuple[int, ...]) -> Plane:
        """`FlowSampler.speed` for planes of this height and width."""
        return np.zeros(size, np.float32) if self._flow is None else self._sampler(size).speed

    def linear(self, plane: Plane) -> Plane:
        """Warp [h, w] or [h, w, c] with linear sampling. Returns the plane itself if nothing moves."""
        return plane if self._flow is None else self._sampler(plane.shape[:2]).linear(plane)

    def cubic(self, one: Plane, other: Plane) -> tuple[Plane, Plane]:
        """As `FlowSampler.cubic_pair`; the results are new arrays."""
        if self._flow is None:
            return one.copy(), other.copy()
        return self._sampler(one.shape[-2:]).cubic_pair(one, other)

    def advance(self, history: Planes) -> Planes:
        """Warp a history onto the current frame, into new arrays."""
        luma, line = self.cubic(
            history.luma, history.luma[None][:0] if history.line is None else history.line
        )
        return Planes(luma, self.cubic(history.chroma, history.chroma[:0])[0], line if len(line) else None)

    def _sampler(self, size: tuple[int, ...]) -> FlowSampler:
        assert self._flow is not None
        if size not in self._samplers:
            self._samplers[size] = FlowSampler(self._flow, size)
        return self._samplers[size]


@dataclass(frozen=True, eq=False)
class Mix:
    """How the history is warped onto a frame and blended with it."""

    warper: Warper
    gain: Plane
    """Factor by which the lighting of each block has changed, RGB, [⌈H/8⌉, ⌈W/8⌉, 3]."""
    keep: Plane
    """Weight of the history at half size, 0..1, [⌈H/2⌉, ⌈W/2⌉]."""
    keep_blocks: Plane
    """The mean of `keep` in each block."""

    def relight(self, history: Planes) -> Planes:
        """Multiply a warped history by `gain` in place, and return it."""
        if (self.gain != 1).any():
            planes = history.luma, *history.chroma
            low = np.dstack([resize(plane, self.gain.shape[:2]) for plane in planes])
            factor = rgb_to_ycbcr(self.gain)[..., 0]
            offset = rgb_to_ycbcr(ycbcr_to_rgb(low) * (self.gain - 1)) - (factor - 1)[..., None] * low
            for index, plane in enumerate(planes):
                add_resized(plane, offset[..., index], factor, plane)
        return history


class HistoryWeights:
    """Computes the `Mix` of consecutive frames. Not thread-safe."""

    def __init__(self, height: int, width: int, consistency: float) -> None:
        self._half, self._blocks = half_size(height, width), (-(-height // BLOCK), -(-width // BLOCK))
        self._rates = blend_rates(consistency)
        self._state: dict[str, Plane] = {}

    def begin(self, source: Planes) -> None:
        """Start a new history with this frame, which is kept and must not change afterwards."""
        light = self._light(resize(source.luma, self._half), source.chroma)
        self._state = {"reference": light, "light": light, "age": np.ones(self._half, np.float32)}
        self._state |= {"source luma": source.luma, "source chroma": source.chroma}

    def step(self, source: Planes, motion: PlaneMotion, sensitive: bool) -> Mix | None:
        """Return the mix for the next frame, which is kept too; None if it repeats the previous frame."""
        state = self._state
        if _equal(source.luma, state["source luma"]) and _equal(source.chroma, state["source chroma"]):
            return None
        grey_now = resize(source.luma, self._half)
        grey_before = resize(state["source luma"], self._half)
        flow = np.ascontiguousarray(np.moveaxis(motion.flow, 2, 0))
        light, warper = self._light(grey_now, source.chroma), Warper(flow if flow.any() else None)
        reference, light_before = warper.linear(state["reference"]), warper.linear(state["light"])

        confidence = cv.sqrt(resize(motion.confidence, self._half))
        gain = _light_gain(light, reference, resize(confidence, self._blocks))
        trust = confidence * resize_linear(_light_agreement(light, light_before), self._half)
        grey = state.pop("grey", None)  # the source's recursive mean, kept only while motion is assumed
        if motion.assumed is not None:
            grey = grey_before if grey is None else grey
            grey = warper.linear(grey)
            trust *= drift_check(grey_now - grey, motion.assumed)
        mean = warper.advance(self._source_mean())
        trust *= 1 - find_plane_changes(source, mean, sensitive)
        grey_mean = resize(mean.luma, self._half)
        ghosts = find_ghosts(
            grey_now[None], grey_before[None], grey_mean[None], formulas.FAINTEST_GHOST[sensitive]
        )
        trust *= 1 - np.asarray(ghosts[0])
        age, speed = warper.linear(state["age"]), warper.speed(self._half)
        still, moving = self._rates
        keep, state["age"] = _history_weight(trust, age, speed, still, math.log(moving / still))
        if motion.assumed is not None and grey is not None:
            state["grey"] = blend(grey_now, grey, keep)
        keep_blocks = resize(keep, self._blocks)
        state["reference"] = blend(light, reference * gain, keep_blocks[..., None])
        state["light"] = blend(light, light_before, keep_blocks[..., None])
        state |= {"source luma": source.luma, "source chroma": source.chroma}
        mean = blend_planes(source, mean, keep)
        state |= {"mean luma": mean.luma, "mean chroma": mean.chroma}
        return Mix(warper, gain, keep, keep_blocks)

    def state(self) -> State:
        """The state, as named arrays that never change; empty before the first frame."""
        return dict(self._state)

    def restore(self, state: State) -> None:
        """Continue from what `state` returned; other keys are ignored."""
        self._state = {name: np.array(state[name], np.float32) for name in _STATE_KEYS if name in state}

    def _source_mean(self) -> Planes:
        """The source's recursive mean, which begins as the previous frame."""
        name = "mean" if "mean luma" in self._state else "source"
        return Planes(self._state[f"{name} luma"], self._state[f"{name} chroma"])

    def _light(self, grey: Plane, chroma: Plane) -> Plane:
        """The blurred RGB means of the blocks, [h, w, 3]."""
        means = [resize(plane, self._blocks) for plane in (grey, *chroma)]
        light = ycbcr_to_rgb(np.dstack(means))
        for _ in range(LIGHT_BLURS):
            light = mean3(light)
        return light


@kernel
def _history_weight(
    trust: Plane, age: Plane, speed: Plane, still: float, log_ratio: float
) -> tuple[Plane, Plane]:
    """Return the weight of the history and its new age, both at half size.

    Args:
        speed: of the flow, in half-size pixels.
        still, log_ratio: the first of `blend_rates`, and the logarithm of the second divided by it.
    """
    height, width = trust.shape
    keep, new_age = np.empty((height, width), np.float32), np.empty((height, width), np.float32)
    padded, mean = np.empty(width + 2, np.float32), np.empty(width, np.float32)
    for y in range(height):
        mean3_row(trust, y, padded, mean)
        for x in range(width):
            share = min(trust[y, x], mean[x])
            frames = min(max(age[y, x], 1.0) * share + 1.0, MAX_AGE)
            rate = still * exp(log_ratio * min(speed[y, x] * (2.0 / MOVING_PX), 1.0))
            keep[y, x], new_age[y, x] = share * (1.0 - max(1.0 / frames, rate)), frames
    return keep, new_age


def _equal(plane: Plane, other: Plane) -> bool:
    """Whether two planes are equal. A sparse sample is compared first, which settles most cases."""
    return np.array_equal(plane[..., ::16, ::16], other[..., ::16, ::16]) and np.array_equal(plane, other)


def _light_gain(light: Plane, reference: Plane, confidence: Plane) -> Plane:
    """As `tensors._light_gain`, for RGB [h, w, 3] and a confidence [h, w]."""
    weight = confidence + np.float32(1e-3)
    now, before, total = light * weight[..., None], reference * weight[..., None], weight
    for _ in range(GAIN_BLURS):
        now, before, total = mean3(now), mean3(before), mean3(total)
    return np.asarray(formulas.light_ratio(now / total[..., None], before / total[..., None]), np.float32)


def _light_agreement(light: Plane, before: Plane) -> Plane:
    """As `tensors._light_agreement`; RGB [h, w, 3] to [h, w]."""
    error = _channel_sum(np.abs(light - before)) / 3
    gradient = np.zeros_like(error)
    gradient[:, :-1] += _channel_sum(np.square(light[:, 1:] - light[:, :-1]))
    gradient[:-1] += _channel_sum(np.square(light[1:] - light[:-1]))
    return np.asarray(np.exp(formulas.log_agreement(error, mean3(np.sqrt(gradient / 3)))), np.float32)


def _channel_sum(image: Plane) -> Plane:
    """[h, w, 3] to [h, w]; `sum` over so short an axis is ten times slower."""
    return image[..., 0] + image[..., 1] + image[..., 2]
