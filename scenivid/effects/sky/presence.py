"""Where the sky is in each frame of a shot, and whether the shot has one at all."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from scenivid.effects.scene import Scene
from scenivid.effects.sky.water import whole_water
from scenivid.imaging.filters import masked_mean, smoothstep, square
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.regions import region_mean
from scenivid.imaging.resampling import resize
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.sampler import FlowSampler
from scenivid.perception.sky import Detection

Segmenter = Callable[[Plane], Detection]
"""Takes RGB, [h, w, 3]."""
_EVERY = 8
"""Frames between runs of the segmenter; optical flow carries its result in between."""
_SURPRISE = 0.002
"""Share of the frame in which the sky changes unexpectedly before the segmenter runs early."""
_FOLLOW = 0.15
"""Share of the segmenter's latest result in each frame's probability."""
_FOLLOW_SLOWLY = 0.06
"""The same for water and for new patches of sky. One wrong result is then too brief to show as sky."""
_SETTLE = 0.88
"""Share of `Presence.stirred` that is left after a frame."""
_CONFIRM_S, _LOSE_S = 0.25, 1.5
"""How long the segmenter must disagree before a sky appears in the middle of a shot, or is given up."""
_RULED_OUT = 0.1, 0.3
"""Probabilities below which a sure result removes sky that is being shown, in full and in part."""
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
    """Where water mirrors the sky, 0..1, filtered over time; None if nowhere."""
    latest_water: Plane | None = None
    """As `latest`, for water."""


def observe(before: Presence | None, scene: Scene, segment: Segmenter, elapsed_s: float) -> Presence:
    """Update with the next frame; `before` is None at a cut."""
    size = scene.small.shape[:2]
    if before is None:
        found, sure, water = _segment_within_bars(scene, segment)
        return Presence(found, found, np.zeros_like(found), 0, sure, sure, 0.0, float(sure), water, water)
    if not (before.sure or before.opacity):  # without a sky, there is nothing to carry along the flow
        if before.age + 1 < _EVERY:
            return replace(before, age=before.age + 1)
        return replace(observe(None, scene, segment, elapsed_s), accepted=False, opacity=0.0)
    motion = scene.motion or PlaneMotion(np.zeros((*size, 2), np.float32), np.ones(size, np.float32))
    sampler = FlowSampler(cv.split(motion.flow), size)
    probability, latest = sampler.linear(before.probability), sampler.linear(before.latest)
    age, sure = before.age + 1, before.sure
    water, latest_water = (
        None if plane is None else sampler.linear(plane) for plane in (before.water, before.latest_water)
    )
    changed, moving = _disturbances(motion, size)
    stirred = np.maximum(_SETTLE * before.stirred, np.maximum(changed, moving))
    surprised = (changed * probability).mean() > _SURPRISE
    busy = age > 1 and (stirred * cv.blur(probability, (15, 15))).mean() > 2 * _SURPRISE
    confirming = sure and not before.accepted and age > 1
    if age >= _EVERY or confirming or (before.opacity > 0 and (surprised or busy)):
        found, sure, latest_water = _segment_within_bars(scene, segment)
        is_kept = bool(np.sum((found > 0.9) & (latest > 0.5)) > 0.8 * np.sum(latest > 0.5))
        if before.opacity > 0 and not (sure and is_kept):
            # Keeping a sky takes less evidence than accepting one. A sure result must rule a part of it out.
            held = _hold(latest, scene.small) * (smoothstep(found, *_RULED_OUT) if sure else 1)
            found = np.maximum(found if sure else found * cv.dilate(latest, square(6)), held)
            sure = sure or (before.accepted and is_kept)
        latest, age = found, 0
    rate = np.maximum(stirred, _FOLLOW)
    if before.opacity > 0:
        rate[_new_patches(latest, probability)] = _FOLLOW_SLOWLY
    probability += rate * (latest - probability)
    if water is not None or latest_water is not None:
        now, then = (
            np.zeros_like(probability) if plane is None else plane for plane in (latest_water, water)
        )
        # What moves before the water displaces it at once, but the reflection fades in and out as a whole.
        level = float(then.max() + _FOLLOW_SLOWLY * (now.max() - then.max()))
        now, then = (plane / max(float(plane.max()), 1e-6) for plane in (now if now.any() else then, then))
        water = then + np.maximum(stirred * (now < then), _FOLLOW) * (now - then)
        water = water * (level / float(water.max())) if level > 0.01 else None

    accepted = before.accepted
    # A sky that shrinks to a sliver or leaves the frame is no reason for doubt.
    agrees = sure == accepted or (accepted and (latest > 0.5).mean() < 0.04)
    doubt_s = 0.0 if agrees else before.doubt_s + elapsed_s
    if doubt_s > (_LOSE_S if accepted else _CONFIRM_S):
        accepted, doubt_s = not accepted, 0.0
    opacity = min(1.0, max(0.0, before.opacity + (1 if accepted else -1) * elapsed_s / _FADE_S))
    return Presence(probability, latest, stirred, age, sure, accepted, doubt_s, opacity, water, latest_water)


def eager(segment: Segmenter) -> Segmenter:
    """A segmenter that takes a doubtful sky for certain, for `--sky-detect eager`."""

    def accept(rgb: Plane) -> Detection:
        probability, sure, water = segment(rgb)
        if not sure:
            probability = smoothstep(probability, 0.0, min(max(float(probability.max()), _LEAST_EAGER), 0.6))
        return Detection(probability, sure or bool((probability > 0.9).mean() > 0.002), water)

    return accept


def _hold(sky: Plane, rgb: Plane) -> Plane:
    """Fit a sky that the flow has carried to the shapes that have its colour. An unsure result is patchy."""
    side = max(sky.shape)
    alike = smoothstep(cv.absdiff(rgb, masked_mean(rgb, sky * sky, side / 20)).sum(axis=2), 0.4, 0.2)
    return alike * smoothstep(region_mean(sky * alike, rgb, side / 10, 0.04), 0.25, 0.65)


def _new_patches(latest: Plane, shown: Plane) -> NDArray[np.bool_]:
    """The regions of sky in `latest` that touch neither the top edge nor the sky that is shown."""
    count, regions = cv.connectedComponents((latest > 0.5).view(np.uint8))
    is_new = np.arange(count) > 0
    is_new[regions[shown > 0.6]] = is_new[regions[0]] = False
    return np.asarray(is_new.take(regions))


def _segment_within_bars(scene: Scene, segment: Segmenter) -> Detection:
    """Segment the image alone. The frame has it mirrored into its bars, which looks like no landscape."""
    height, width = scene.small.shape[:2]
    rows, columns = scene.bars.content(scene.source.size, (height, width))
    image = np.ascontiguousarray(scene.small[rows, columns])
    sky, sure, water = segment(image)
    margins = rows.start, height - rows.stop, columns.start, width - columns.stop

    def framed(plane: Plane) -> Plane:
        return np.asarray(cv.copyMakeBorder(resize(plane, image.shape[:2]), *margins, cv.BORDER_REFLECT))

    if water is not None:
        # What lies below open water is surf or a reflection.
        sky = sky * smoothstep(np.cumsum(water > 0.8, axis=0) / len(water), 0.08, 0.03)
        water = whole_water(resize(water, image.shape[:2]), image)
    return Detection(framed(sky), sure, None if water is None else framed(water))


def _disturbances(motion: PlaneMotion, size: tuple[int, ...]) -> tuple[Plane, Plane]:
    """From 0 to 1: where the flow doesn't explain the frame, and where it departs from the camera's."""
    coarse = max(size[0] // 4, 1), max(size[1] // 4, 1)
    own = np.abs(resize(motion.flow, coarse) / motion.flow.shape[1::-1] - motion.camera_flow(coarse))
    speed = cv.dilate(np.asarray(own @ size[1::-1], np.float32), None)
    changed = smoothstep(resize(motion.confidence, size), 0.2, 0.02)
    return changed, resize(np.clip(speed / 2.4 - 0.6, 0, 1), size)
