"""Carries the scene model's map along the optical flow, since that model is too slow for every frame.

Where the flow fails, the map is refilled from nearby pixels of the same colour, and trusted a little less.
A wall in the colour of the arm before it shows no such failure, but the flow stretches there.
A new observation is averaged with what is still trusted, so that no decision pulses with the model's rhythm.
The maps that the survey of the people has made are observations too, and cost nothing.
The flow also misses a dissolve of a part of the frame. There, the parser loses people whom the map keeps.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from scenivid.imaging.filters import square_kernel
from scenivid.imaging.geometry import lerp
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
from scenivid.motion.entering import Margins
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.masks import find_mismatch, measure_gain, refill
from scenivid.motion.sampler import FlowSampler
from scenivid.perception.people_parser import BACKGROUND, SKIN
from scenivid.perception.scene_map import SceneMap
from scenivid.perception.scene_model import SceneClass

SurveyedMaps = Sequence[tuple[float, Plane, Plane | None]]
"""As `Survey.scenes`."""

_INTERVAL_S = 0.4
_WAIT_S = 0.2
"""How much longer a map that is still trusted may wait for a surveyed frame."""
_SHORTEST_INTERVAL_S = 0.18
_MOST_DISTRUST = 0.3
_LEAST_LOSS = 0.001
"""The share of the subjects, or of their limbs, that may have lost the map before the model runs that early,
and the share of the frame by which that must be exceeded."""
_MOST_VANISHED = 0.03
"""It also runs that early once the parser has lost the map's people on this share of the frame."""
_SURE_BACKGROUND = (0.85, 0.95)
_UNCONFIRMED = (0.7, 0.45)
"""The parser's probability of background, and the map's of people, over which a place is deserted."""
_REFILLED_TRUST = 0.9
"""The share of its trust that a refilled pixel keeps."""
_TRAIL = 0.8
"""The share of the skin's probability that an uncovered pixel loses. It may show the other arm."""
_BESIDE_LIMB = square_kernel(4)
"""The area whose other classes get that share."""
_HISTORY_WEIGHT = 0.4
"""Below one half, so that one certain observation corrects a mistake."""
_LEAST_PROBABILITY = 0.01


@dataclass(frozen=True, eq=False)
class SceneTrack:
    """The state after one frame."""

    map: SceneMap
    image: Plane
    """The frame as RGB at the size of the map, [3, h, w]."""
    observed_s: float
    """The time of the frame that the model saw last."""
    time_s: float = 0.0
    """That of this frame."""
    least_missed: float = 1.0
    """The least result of `_measure_missed` since the model saw a frame. The parser may miss a dark suit."""
    deserted: Plane | None = None
    """1 where neither model has people, [h, w]. None unless the parser has seen this frame."""

    def is_old(self, surveyed: SurveyedMaps) -> bool:
        """Whether the model should see this frame, however little has changed."""
        waits = any(self.time_s < later_s <= self.time_s + _WAIT_S for later_s, *_ in surveyed)
        return not waits and abs(self.time_s - self.observed_s) >= _INTERVAL_S

    def is_due(self, surveyed: SurveyedMaps, parts: Plane) -> bool:
        """Whether the model should see this frame, for which the parser has found these probabilities."""
        masks = (resize(one, self.map.trust.shape) for one in (1 - parts[BACKGROUND], parts[SKIN]))
        is_lost = any((one * (1 - self.map.trust - _MOST_DISTRUST)).mean() > _LEAST_LOSS for one in masks)
        is_lost |= self._measure_missed(parts) - self.least_missed > _MOST_VANISHED
        return self.is_old(surveyed) or (
            is_lost and abs(self.time_s - self.observed_s) >= _SHORTEST_INTERVAL_S
        )

    def compare(self, parts: Plane) -> SceneTrack:
        """Note how well the parser's probabilities for this frame agree with the map."""
        background = resize(parts[BACKGROUND], self.map.trust.shape)
        deserted = ramp(background, *_SURE_BACKGROUND) * ramp(self.map.people, *_UNCONFIRMED)
        least_missed = min(self.least_missed, self._measure_missed(parts))
        return replace(self, least_missed=least_missed, deserted=deserted)

    def recall(self, surveyed: SurveyedMaps, time_s: float, motion: PlaneMotion) -> SceneMap | None:
        """The surveyed map of the next frame, or that of an inbetween before it, moved onto that frame."""
        passed = [one for one in surveyed if self.time_s < one[0] <= time_s]
        if not passed or motion.margins != Margins():  # the survey has seen the bars, which are filled here
            return None
        seen_s, seen, sky = passed[-1]
        share = (time_s - seen_s) / (time_s - self.time_s)
        size = self.map.trust.shape
        flow = share * np.moveaxis(motion.flow, 2, 0)
        classes = FlowSampler(flow, size).linear_planes([resize(one, size) for one in seen])
        if sky is not None:
            sky = FlowSampler(flow, sky.shape[1:]).linear_planes(list(sky))
        return SceneMap(classes, np.ones(size, np.float32), sky)

    def advance(self, image: Plane, time_s: float, motion: PlaneMotion, replaced: float = 0.0) -> SceneTrack:
        """Move onto the next frame. `replaced` is the share of it that a dissolve has changed."""
        size = image.shape[1:]
        sampler = FlowSampler(np.moveaxis(motion.flow, 2, 0), size)
        planes = sampler.linear_planes([*self.map.classes, self.map.trust, *self.image])
        expected = planes[-3:]
        expected *= measure_gain(expected[:, ::3, ::3].mean(0), image[:, ::3, ::3].mean(0))
        mismatch = find_mismatch(image, expected)
        if mismatch.any():
            nearby = refill(planes, expected, image)
            nearby[-4] *= _REFILLED_TRUST * (1 - find_mismatch(image, nearby[-3:]))
            planes = lerp(planes, nearby, mismatch)
        trust = planes[-4] * (1 - resize(motion.entered, size)) * np.float32(1 - replaced)
        classes = _drop_trails(planes[:-4], motion.find_uncovered(size))
        return replace(self, map=SceneMap(classes, trust), image=image, time_s=time_s, deserted=None)

    def update(self, seen: SceneMap) -> SceneTrack:
        """Add the observation of this frame. In a geometric mean, doubt doesn't overturn certainty."""
        new, old = (np.log(one.classes + np.float32(_LEAST_PROBABILITY)) for one in (seen, self.map))
        odds = np.exp(lerp(new, old, _HISTORY_WEIGHT * self.map.trust))
        return SceneTrack(replace(seen, classes=odds / odds.sum(0)), self.image, self.time_s, self.time_s)

    def _measure_missed(self, parts: Plane) -> float:
        """The share of the frame on which the map has people, and the parser has its background."""
        return float((self.map.people * resize(parts[BACKGROUND], self.map.trust.shape)).mean())


def _drop_trails(classes: Plane, uncovered: Plane) -> Plane:
    """Give what a limb has uncovered to the other classes nearby. Before a face or a chest, it stays skin."""
    if not uncovered.any():
        return classes
    nearby = np.array([cv.dilate(one, _BESIDE_LIMB) for one in classes])
    nearby[SceneClass.BACKGROUND] += nearby[SceneClass.THING]  # a thing would become a cel
    nearby[[SceneClass.SKIN, SceneClass.THING]] = 0
    gained = _TRAIL * uncovered * classes[SceneClass.SKIN] * nearby / np.maximum(nearby.sum(0), 1)
    gained[SceneClass.SKIN] = -gained.sum(0)
    return np.asarray(classes + gained)
