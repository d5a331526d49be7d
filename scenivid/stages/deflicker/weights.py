"""How much of its history each pixel keeps. This depends on the source alone, not on the stylized frames."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import numpy as np

from scenivid.imaging.colour import ycbcr_to_rgb
from scenivid.imaging.filters import blend, mean3
from scenivid.imaging.planes import Plane, PlaneMotion, Planes, State, cv, half_size
from scenivid.imaging.resampling import resize, resize_linear
from scenivid.motion.grain_planes import drift_check
from scenivid.motion.sampler import FlowSampler
from scenivid.stages.deflicker.tensors import (
    AREA,
    DARK,
    LEAST_LIGHT,
    LIGHT,
    LOOSE,
    MAX_AGE,
    MOST_LIGHT,
    MOVING_PX,
    SPREAD,
    WIDE,
    blend_rates,
)
from scenivid.stages.deflicker.warper import Warper

_NAMES = "reference", "light", "age", "grey", "source luma", "source chroma"
"""Keys of the state; `tensors.DeflickerState` describes the arrays."""


@dataclass(frozen=True, eq=False)
class Mix:
    """How the history is brought onto a frame and mixed with it."""

    flow: Plane | None
    """From the frame to the previous one, (u, v) in pixels of this field, [2, h, w]; None: no motion."""
    gain: Plane
    """Factor by which the light of each area has changed, RGB, [⌈H/8⌉, ⌈W/8⌉, 3]."""
    keep: Plane
    """Weight of the history at half size, 0..1, [⌈H/2⌉, ⌈W/2⌉]."""
    keep_areas: Plane
    """The means of `keep` over the areas."""


class HistoryWeights:
    """Computes the `Mix` of one frame after another. One thread at a time."""

    def __init__(self, height: int, width: int, consistency: float, warper: Warper) -> None:
        """`warper` is pointed at each frame's flow, so that the caller can use it afterwards."""
        self._half, self._areas = half_size(height, width), (-(-height // AREA), -(-width // AREA))
        self._rates = blend_rates(consistency)
        self._warper, self._area_maps = warper, FlowSampler(self._areas, cubic=False)
        self._memory: dict[str, Plane] = {}

    def begin(self, source: Planes) -> None:
        """Start a new history with this frame, which is kept and must not change afterwards."""
        light = self._light(resize(source.luma, self._half), source.chroma)
        self._memory = {"reference": light, "light": light, "age": np.ones(self._half, np.float32)}
        self._memory |= {"source luma": source.luma, "source chroma": source.chroma}

    def step(self, source: Planes, motion: PlaneMotion) -> Mix | None:
        """The mix for the next frame, which is kept as well; None if it equals the previous one."""
        memory = self._memory
        if _same(source.luma, memory["source luma"]) and _same(source.chroma, memory["source chroma"]):
            return None
        grey_now, flow = (
            resize(source.luma, self._half),
            np.ascontiguousarray(np.moveaxis(motion.flow, 2, 0)),
        )
        light, moves = self._light(grey_now, source.chroma), bool(flow.any())
        reference, light_before = memory["reference"], memory["light"]
        self._warper.point(flow if moves else None)
        if moves:
            self._area_maps.point(flow)
            reference, light_before = self._area_maps.fetch(reference), self._area_maps.fetch(light_before)

        confidence = cv.sqrt(resize(motion.confidence, self._half))
        gain = light_gain(light, reference, resize(confidence, self._areas))
        trust = confidence * resize_linear(same_light(light, light_before), self._half)
        grey = memory.pop("grey", None)  # the source's recursive mean, kept only while motion is assumed
        if motion.assumed is not None:
            grey = resize(memory["source luma"], self._half) if grey is None else grey
            grey = self._warper.linear(grey)
            trust *= drift_check(grey_now - grey, motion.assumed)
        keep, memory["age"] = self._keep_share(
            trust, self._warper.linear(memory["age"]), self._warper.speed(self._half)
        )
        if motion.assumed is not None and grey is not None:
            memory["grey"] = blend(grey_now, grey, keep)
        share = resize(keep, self._areas)
        memory["reference"] = blend(light, reference * gain, share[..., None])
        memory["light"] = blend(light, light_before, share[..., None])
        memory |= {"source luma": source.luma, "source chroma": source.chroma}
        return Mix(flow if moves else None, gain, keep, share)

    def state(self) -> State:
        """The state, as named arrays that never change; empty before the first frame."""
        return dict(self._memory)

    def restore(self, state: State) -> None:
        """Continue from what `state` returned; other keys are ignored."""
        self._memory = {name: np.array(state[name], np.float32) for name in _NAMES if name in state}

    def _light(self, grey: Plane, chroma: Plane) -> Plane:
        """RGB of areas, [h, w, 3], spread as in the formulas."""
        means = [resize(plane, self._areas) for plane in (grey, *chroma)]
        light = ycbcr_to_rgb(np.dstack(means))
        for _ in range(SPREAD):
            light = mean3(light)
        return light

    def _keep_share(self, trust: Plane, age: Plane, speed_px: Plane | None) -> tuple[Plane, Plane]:
        """Share of the past in the mean, and the new age, both at half size."""
        trust = np.minimum(trust, mean3(trust))
        age = np.minimum(np.maximum(age, 1) * trust + 1, MAX_AGE)
        still, moving = self._rates
        rate: Any = np.float32(still)
        if speed_px is not None:
            ramp = np.minimum(speed_px * np.float32(2 / MOVING_PX), 1)
            rate = np.float32(still) * cv.exp(ramp * np.float32(np.log(moving / still)))
        return trust * (1 - np.maximum(1 / age, rate)), age


def _same(plane: Plane, other: Plane) -> bool:
    """Whether two planes are equal; a few pixels tell it of most that aren't."""
    return np.array_equal(plane[..., ::16, ::16], other[..., ::16, ::16]) and np.array_equal(plane, other)


def light_gain(light: Plane, reference: Plane, confidence: Plane) -> Plane:
    """As `steady._light_gain`; RGB [h, w, 3] and confidence [h, w] to [h, w, 3]."""
    weight = confidence + np.float32(1e-3)
    now, before, total = light * weight[..., None], reference * weight[..., None], weight
    for _ in range(WIDE):
        now, before, total = mean3(now), mean3(before), mean3(total)
    dark = np.float32(DARK)
    change = (now / total[..., None] + dark) / (before / total[..., None] + dark) - 1
    followed: Plane = np.clip(change, -MOST_LIGHT, MOST_LIGHT)
    followed = followed - np.clip(change, -LEAST_LIGHT, LEAST_LIGHT)
    return np.asarray(1 + followed, np.float32)


def same_light(light: Plane, before: Plane) -> Plane:
    """As `steady._same_light`; RGB [h, w, 3] to [h, w]."""
    error = _channel_sum(np.abs(light - before)) / 3
    steep = np.zeros_like(error)
    steep[:, :-1] += _channel_sum(np.square(light[:, 1:] - light[:, :-1]))
    steep[:-1] += _channel_sum(np.square(light[1:] - light[:-1]))
    slope = mean3(np.sqrt(steep / 3))
    excess = np.maximum(error - slope * np.float32(LOOSE), 0)
    return np.asarray(np.exp(-np.square(excess / np.float32(LIGHT))), np.float32)


def _channel_sum(image: Plane) -> Plane:
    """[h, w, 3] to [h, w]; `sum` over so short an axis is ten times slower."""
    return image[..., 0] + image[..., 1] + image[..., 2]
