"""How the history of the deflickering is warped, and how much of it each pixel keeps.

This depends on the source alone, not on the stylized frames.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import numpy as np

from scenivid.imaging.colour import rgb_to_ycbcr, ycbcr_to_rgb
from scenivid.imaging.filters import blend, mean3
from scenivid.imaging.planes import Plane, Planes, State, cv, half_size
from scenivid.imaging.resampling import resize, resize_linear
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.grain_planes import drift_check
from scenivid.motion.sampler import FlowSampler
from scenivid.stages.deflicker import tensors as formulas
from scenivid.stages.deflicker.tensors import BLOCK, GAIN_BLURS, LIGHT_BLURS, MOVING_PX, blend_rates

_STATE_KEYS = "reference", "light", "age", "grey", "source luma", "source chroma"
"""Keys of the state; `tensors.DeflickerState` describes the arrays."""


@dataclass(frozen=True, eq=False)
class Mix:
    """How the history is warped onto a frame and blended with it."""

    flow: Plane | None
    """From the frame to the previous one, (u, v) in pixels of this field, [2, h, w]; None: no motion."""
    gain: Plane
    """Factor by which the lighting of each block has changed, RGB, [⌈H/8⌉, ⌈W/8⌉, 3]."""
    keep: Plane
    """Weight of the history at half size, 0..1, [⌈H/2⌉, ⌈W/2⌉]."""
    keep_blocks: Plane
    """The mean of `keep` in each block."""


class Warper:
    """Warps planes of any size by one flow field, with one coordinate map for each size. Not thread-safe."""

    def __init__(self) -> None:
        self._flow: Plane | None = None
        self._samplers: dict[tuple[int, ...], FlowSampler] = {}
        self._current: set[tuple[int, ...]] = set()

    def set_flow(self, flow: Plane | None) -> None:
        """Set the flow for the next calls, as in `FlowSampler.point`; None if nothing moves."""
        self._flow, self._current = flow, set()

    def speed(self, size: tuple[int, ...]) -> Plane | None:
        """`FlowSampler.speed` for planes of this height and width; None if nothing moves."""
        return None if (sampler := self._sampler_for(size)) is None else sampler.speed

    def linear(self, plane: Plane) -> Plane:
        """Warp a plane, [h, w], with linear sampling. Returns the plane itself if nothing moves."""
        return plane if (sampler := self._sampler_for(plane.shape)) is None else sampler.fetch(plane)

    def cubic(self, planes: Plane) -> Plane:
        """Warp planes, [..., h, w], with cubic sampling, into a new array."""
        size = planes.shape[-2:]
        if (sampler := self._sampler_for(size)) is None:
            return planes.copy()
        warped = np.empty_like(planes)
        for plane, out in zip(planes.reshape(-1, *size), warped.reshape(-1, *size), strict=True):
            sampler.fetch_cubic(plane, out)
        return warped

    def advance(self, history: Planes, gain: Plane | None = None) -> Planes:
        """Warp a history onto the current frame and multiply it by `Mix.gain`, into new arrays."""
        warped = Planes(*map(self.cubic, history.arrays))
        if gain is not None and (gain != 1).any():
            planes = warped.luma, *warped.chroma
            low = np.dstack([resize(plane, gain.shape[:2]) for plane in planes])
            factor = rgb_to_ycbcr(gain)[..., 0]
            offset = rgb_to_ycbcr(ycbcr_to_rgb(low) * (gain - 1)) - (factor - 1)[..., None] * low
            for index, plane in enumerate(planes):
                cv.multiply(plane, resize_linear(factor, plane.shape), dst=plane)
                cv.add(plane, resize_linear(np.ascontiguousarray(offset[..., index]), plane.shape), dst=plane)
        return warped

    def _sampler_for(self, size: tuple[int, ...]) -> FlowSampler | None:
        if self._flow is None:
            return None
        if size not in self._samplers:
            self._samplers[size] = FlowSampler((size[0], size[1]))
        if size not in self._current:
            self._samplers[size].point(self._flow)
            self._current.add(size)
        return self._samplers[size]


class HistoryWeights:
    """Computes the `Mix` of consecutive frames. Not thread-safe."""

    def __init__(self, height: int, width: int, consistency: float, warper: Warper) -> None:
        """`warper` is set to each frame's flow, so that the caller can use it afterwards."""
        self._half, self._blocks = half_size(height, width), (-(-height // BLOCK), -(-width // BLOCK))
        self._rates = blend_rates(consistency)
        self._warper, self._block_sampler = warper, FlowSampler(self._blocks, cubic=False)
        self._state: dict[str, Plane] = {}

    def begin(self, source: Planes) -> None:
        """Start a new history with this frame, which is kept and must not change afterwards."""
        light = self._light(resize(source.luma, self._half), source.chroma)
        self._state = {"reference": light, "light": light, "age": np.ones(self._half, np.float32)}
        self._state |= {"source luma": source.luma, "source chroma": source.chroma}

    def step(self, source: Planes, motion: PlaneMotion) -> Mix | None:
        """Return the mix for the next frame, which is kept too; None if it repeats the previous frame."""
        state = self._state
        if _equal(source.luma, state["source luma"]) and _equal(source.chroma, state["source chroma"]):
            return None
        grey_now = resize(source.luma, self._half)
        flow = np.ascontiguousarray(np.moveaxis(motion.flow, 2, 0))
        light, moves = self._light(grey_now, source.chroma), bool(flow.any())
        reference, light_before = state["reference"], state["light"]
        self._warper.set_flow(flow if moves else None)
        if moves:
            self._block_sampler.point(flow)
            reference, light_before = map(self._block_sampler.fetch, (reference, light_before))

        confidence = cv.sqrt(resize(motion.confidence, self._half))
        gain = _light_gain(light, reference, resize(confidence, self._blocks))
        trust = confidence * resize_linear(_light_agreement(light, light_before), self._half)
        grey = state.pop("grey", None)  # the source's recursive mean, kept only while motion is assumed
        if motion.assumed is not None:
            grey = resize(state["source luma"], self._half) if grey is None else grey
            grey = self._warper.linear(grey)
            trust *= drift_check(grey_now - grey, motion.assumed)
        keep, state["age"] = self._history_weight(
            trust, self._warper.linear(state["age"]), self._warper.speed(self._half)
        )
        if motion.assumed is not None and grey is not None:
            state["grey"] = blend(grey_now, grey, keep)
        keep_blocks = resize(keep, self._blocks)
        state["reference"] = blend(light, reference * gain, keep_blocks[..., None])
        state["light"] = blend(light, light_before, keep_blocks[..., None])
        state |= {"source luma": source.luma, "source chroma": source.chroma}
        return Mix(flow if moves else None, gain, keep, keep_blocks)

    def state(self) -> State:
        """The state, as named arrays that never change; empty before the first frame."""
        return dict(self._state)

    def restore(self, state: State) -> None:
        """Continue from what `state` returned; other keys are ignored."""
        self._state = {name: np.array(state[name], np.float32) for name in _STATE_KEYS if name in state}

    def _light(self, grey: Plane, chroma: Plane) -> Plane:
        """The blurred RGB means of the blocks, [h, w, 3]."""
        means = [resize(plane, self._blocks) for plane in (grey, *chroma)]
        light = ycbcr_to_rgb(np.dstack(means))
        for _ in range(LIGHT_BLURS):
            light = mean3(light)
        return light

    def _history_weight(self, trust: Plane, age: Plane, speed_px: Plane | None) -> tuple[Plane, Plane]:
        """Return the weight of the history and its new age, both at half size."""
        trust = np.minimum(trust, mean3(trust))
        age = formulas.next_age(age, trust)
        still, moving = self._rates
        rate: Any = np.float32(still)
        if speed_px is not None:
            ramp = np.minimum(speed_px * np.float32(2 / MOVING_PX), 1)
            rate = np.float32(still) * cv.exp(ramp * np.float32(np.log(moving / still)))
        return trust * (1 - np.maximum(1 / age, rate)), age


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
