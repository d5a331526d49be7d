"""Where the sky is in each frame of a shot, and whether the shot has one at all."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

import numpy as np

from scenivid.effects.scene import Scene
from scenivid.effects.sky.water import find_water
from scenivid.imaging.filters import smoothstep
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import resize
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.sampler import FlowSampler

Segmenter = Callable[[Plane], tuple[Plane, bool]]
"""RGB, [h, w, 3], to the probability of sky at any size, and whether the image surely has sky."""
_EVERY = 8
"""Frames between runs of the segmenter; optical flow carries its result in between."""
_SURPRISE = 0.002
"""Share of the frame in which the sky changes unexpectedly before the segmenter runs early."""
_FOLLOW = 0.15
"""Share of the segmenter's latest result in each frame's probability."""
_SETTLE = 0.88
"""Share of `Presence.stirred` that is left after a frame."""
_CONFIRM_S, _LOSE_S = 0.25, 1.5
"""How long the segmenter must disagree before a sky appears in the middle of a shot, or is given up."""
_LEAST_EAGER = 0.1
"""Probability from which `eager` may accept a sky."""
_FADE_S = 0.5
"""Duration of the crossfade when it does."""


@dataclass(frozen=True, eq=False)
class Presence:
    """The sky of a shot up to some frame."""

    probability: Plane
    """The probability of sky, filtered over time, at the size of `Scene.small`."""
    latest: Plane
    """The segmenter's last result, carried to this frame."""
    stirred: Plane
    """0..1: where things have recently moved by themselves. Flow drags the sky along with them."""
    age: int
    """Frames since the segmenter ran."""
    sure: bool
    """Whether it was sure then that there is sky."""
    accepted: bool
    """Whether the sky is replaced."""
    doubt_s: float
    """How long `sure` has differed from `accepted`."""
    opacity: float
    """The opacity of the new sky, 0..1."""
    water: Plane | None = None
    """The probability of calm water, filtered over time; None if the sky had none when it appeared."""


def observe(before: Presence | None, scene: Scene, segment: Segmenter, elapsed_s: float) -> Presence:
    """Update with the next frame; `before` is None at a cut."""
    size = scene.small.shape[:2]
    if before is None:
        found, sure = _segment_within_bars(scene, segment)
        still = np.zeros_like(found)
        calm = _water(scene, segment, found) if sure else still
        return Presence(found, found, still, 0, sure, sure, 0.0, float(sure), calm if calm.any() else None)
    motion = scene.motion or PlaneMotion(np.zeros((*size, 2), np.float32), np.ones(size, np.float32))
    sampler = FlowSampler(cv.split(motion.flow), size)
    probability, latest = sampler.linear(before.probability), sampler.linear(before.latest)
    age, sure = before.age + 1, before.sure
    water = None if before.water is None else sampler.linear(before.water)
    changed, moving = _disturbances(motion, size)
    stirred = np.maximum(_SETTLE * before.stirred, np.maximum(changed, moving))
    surprised = (changed * probability).mean() > _SURPRISE
    busy = age > 1 and (stirred * cv.blur(probability, (15, 15))).mean() > 2 * _SURPRISE
    if age >= _EVERY or (before.opacity > 0 and (surprised or busy)):
        found, sure = _segment_within_bars(scene, segment)
        if water is not None:
            water += np.maximum(stirred, 2 * _FOLLOW) * (_water(scene, segment, found) - water)
        # An unsure result is patchy. A sky that is shown keeps its shape, until it fades out as a whole.
        latest, age = found if sure or before.opacity == 0 else np.maximum(found, latest * (1 - stirred)), 0
    probability += np.maximum(stirred, _FOLLOW) * (latest - probability)

    accepted = before.accepted
    # A sky that shrinks to a sliver or leaves the frame is no reason for doubt.
    agrees = sure == accepted or (accepted and (latest > 0.5).mean() < 0.04)
    doubt_s = 0.0 if agrees else before.doubt_s + elapsed_s
    if doubt_s > (_LOSE_S if accepted else _CONFIRM_S):
        accepted, doubt_s = not accepted, 0.0
    opacity = min(1.0, max(0.0, before.opacity + (1 if accepted else -1) * elapsed_s / _FADE_S))
    return Presence(probability, latest, stirred, age, sure, accepted, doubt_s, opacity, water)


def eager(segment: Segmenter) -> Segmenter:
    """A segmenter that takes a doubtful sky for certain, for `--sky-detect eager`."""

    def accept(rgb: Plane) -> tuple[Plane, bool]:
        probability, sure = segment(rgb)
        if not sure:
            probability = smoothstep(probability, 0.0, min(max(float(probability.max()), _LEAST_EAGER), 0.6))
        return probability, sure or bool((probability > 0.9).mean() > 0.002)

    return accept


def _segment_within_bars(scene: Scene, segment: Segmenter) -> tuple[Plane, bool]:
    """Segment the image alone. The frame has it mirrored into its bars, which looks like no landscape."""
    height, width = scene.small.shape[:2]
    rows, columns = scene.bars.content(scene.source.size, (height, width))
    image = np.ascontiguousarray(scene.small[rows, columns])
    found, sure = segment(image)
    margins = rows.start, height - rows.stop, columns.start, width - columns.stop
    return cv.copyMakeBorder(resize(found, image.shape[:2]), *margins, cv.BORDER_REFLECT), sure


def _water(scene: Scene, segment: Segmenter, sky: Plane) -> Plane:
    rows, columns = scene.bars.content(scene.source.size, (sky.shape[0], sky.shape[1]))
    water = np.zeros_like(sky)
    water[rows, columns] = find_water(
        scene.small[rows, columns], sky[rows, columns], lambda rgb: segment(rgb)[0]
    )
    return water


def _disturbances(motion: PlaneMotion, size: tuple[int, ...]) -> tuple[Plane, Plane]:
    """From 0 to 1: where the flow doesn't explain the frame, and where it departs from the camera's."""
    coarse = max(size[0] // 4, 1), max(size[1] // 4, 1)
    own = np.abs(resize(motion.flow, coarse) / motion.flow.shape[1::-1] - motion.camera_flow(coarse))
    speed = cv.dilate(np.asarray(own @ size[1::-1], np.float32), None)
    changed = smoothstep(resize(motion.confidence, size), 0.2, 0.02)
    return changed, resize(np.clip(speed / 2.4 - 0.6, 0, 1), size)
