"""Where the sky is in each frame of a shot, and whether the shot has one at all.

The segmenter decides both alone. The scene model's veto is tracked beside that, so it can only take sky away.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial

import numpy as np
from numpy.typing import NDArray

from scenivid.effects.scene import Scene
from scenivid.effects.sky.doubt import resolve_doubt
from scenivid.effects.sky.opinion import Opinion, consult
from scenivid.effects.sky.water import above_water, whole_water
from scenivid.imaging.filters import masked_mean, square_kernel
from scenivid.imaging.jit.kernels import clamp, lerp
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.pointwise import Range
from scenivid.imaging.ramps import ramp, smoothstep
from scenivid.imaging.regions import region_mean
from scenivid.imaging.resampling import resize
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.masks import MOST_UNSEEN, MaskTrack
from scenivid.motion.sampler import FlowSampler
from scenivid.perception.scene_model import SceneModel
from scenivid.perception.sky import SkyDetection

Segmenter = Callable[[Plane], SkyDetection]
"""Takes RGB, [h, w, 3]."""


@dataclass(frozen=True)
class _Schedule:
    """When the segmenter runs. Optical flow carries its result in between."""

    interval: int = 8
    """Frames between two runs in a calm shot."""
    busy_interval: int = 2
    """The same while things move before the sky, or a new sky awaits confirmation."""
    unchanged_interval: int = 4
    """The same while only the flow suggests that. It is unreliable in a plain sky."""
    transition_interval: int = 4
    """The same in a transition, until a sky appears. A whipping camera can resemble one for seconds."""
    recoloured: float = 0.25
    """Change since the last run, summed over RGB, that confirms the flow. A cloud's edge makes less."""
    thin_px: int = 15
    """Side of that change's blur, in which a passing pole cancels out. The matte finds poles by itself."""
    changed_area: float = 0.002
    """Share of the frame in which the sky must change unexpectedly for an early run."""
    busy_area: float = 0.004
    """The same for things that move by themselves near the sky."""
    returning_area: float = 0.0005
    """The same for what enters in the colour of a small sky, and that the flow doesn't extend it to."""
    small_sky: float = 0.15
    """The largest share of the frame that such a sky has."""
    near_px: int = 15
    """Side of the square that counts as near."""


@dataclass(frozen=True)
class _Disturbance:
    """Where the flow can't be trusted to carry the sky."""

    confidence: Range = (0.2, 0.02)
    """The flow's confidence over which a pixel comes to count as changed."""
    speed_px: Range = (1.44, 3.84)
    """Motion per frame relative to the camera's. Slower motion may be parallax."""
    cell_px: int = 4
    """Side of the cells in which that motion is measured."""
    decay: float = 0.88
    """Share of `Presence.stirred` that is left after a frame."""


@dataclass(frozen=True)
class _Smoothing:
    """How the shown sky follows the segmenter."""

    rate: float = 0.15
    """Share of the latest result in each frame's probability."""
    slow_rate: float = 0.06
    """The same for water and for new patches of sky. One wrong result is then too brief to show."""
    shown_from: float = 0.6
    """Probability from which a patch is no longer new."""
    faintest_water: float = 0.01
    """A weaker reflection is invisible, and is dropped."""


@dataclass(frozen=True)
class _Decision:
    """When a sky appears or is given up in the middle of a shot."""

    confirm_s: float = 0.25
    """How long the segmenter must be sure of a new sky."""
    lose_s: float = 1.5
    """How long it must doubt a shown one whose footage has changed."""
    fade_s: float = 0.5
    """Duration of the crossfade."""
    sliver: float = 0.04
    """Share of the frame below which doubt is ignored: the sky is only leaving the frame."""
    least_area: float = 0.005
    """Share of the frame that must stay certain sky after the scene model's veto."""


@dataclass(frozen=True)
class _Holding:
    """How a shown sky outlasts a patchy result. Keeping a sky takes less evidence than accepting one."""

    found_again: float = 0.8
    """Share of the carried sky that a result must be certain of to replace it."""
    possible: Range = (0.1, 0.3)
    """Probabilities below which a sure result removes carried sky, in full and in part."""
    likely: Range = (0.4, 0.7)
    """Probabilities of an unsure result onto which a held sky may spread. It would creep into pale hair."""
    returned: Range = (0.6, 0.9)
    """The same for a sky that returns into the frame, and so touches no held one."""
    growth_px: int = 6
    """How far an unsure result may extend the sky."""
    colour_reach: float = 1 / 20
    """Radius of the carried sky's mean colour, as a fraction of the long side."""
    alike: Range = (0.4, 0.2)
    """Difference from that colour, summed over RGB. More is an object onto which the flow dragged the sky."""
    shape_reach: float = 1 / 10
    """The reach of `region_mean`, as a fraction of the long side."""
    shape_edge: float = 0.04
    """Its step of colour between two shapes."""
    shape_cover: Range = (0.25, 0.65)
    """Share of a shape that the carried sky must cover."""


@dataclass(frozen=True)
class _Eagerness:
    """`--sky-detect eager` stretches a doubtful result, so that its highest probability becomes 1."""

    lowest_peak: float = 0.1
    """A lower peak is noise, and isn't stretched in full."""
    highest_peak: float = 0.6
    """Any higher probability becomes 1."""
    area: float = 0.002
    """Share of the frame that must then be certain."""


_SCHEDULE = _Schedule()
_DISTURBANCE = _Disturbance()
_SMOOTHING = _Smoothing()
_DECISION = _Decision()
_HOLDING = _Holding()
_EAGERNESS = _Eagerness()
_CERTAIN = 0.9
"""Probability from which the segmenter is certain of a pixel."""


@dataclass(frozen=True, eq=False)
class Remainder(MaskTrack):
    """What the scene model's veto leaves of a `Presence`. Both masks move and fade alike."""

    opinion: Opinion
    accepted: bool
    """Whether enough sky has been left at some time."""
    opacity: float
    """Follows `accepted` in a crossfade."""


@dataclass(frozen=True, eq=False)
class Presence(MaskTrack):
    """The sky of a shot up to some frame. Its mask is a probability, at the size of `Scene.small`."""

    stirred: Plane
    """0..1: where things have recently moved by themselves. Flow drags the sky along with them."""
    sure: bool
    """Whether the segmenter's last run found sky, or left the accepted one in place."""
    accepted: bool
    """Whether the sky is replaced."""
    doubt_s: float
    """How long `sure` has differed from `accepted`."""
    opacity: float
    """The opacity of the new sky, 0..1."""
    water: MaskTrack | None = None
    """Where water mirrors the sky, 0..1; None if nowhere."""
    seen: Plane | None = None
    """The image of the segmenter's last run, as RGB; None if a saved state lacks it."""
    colour: tuple[float, ...] | None = None
    """The sky's mean RGB when the segmenter last confirmed it."""
    remainder: Remainder | None = None
    """None without the scene model, and while the segmenter finds no sky."""

    @property
    def kept(self) -> Presence:
        """The sky that may be painted."""
        if (left := self.remainder) is None:
            return self
        opacity = min(self.opacity, left.opacity)
        accepted = self.accepted and left.accepted
        return replace(self, estimate=left.estimate, shown=left.shown, accepted=accepted, opacity=opacity)


@dataclass(frozen=True, eq=False)
class _Sighting:
    """What the networks say about a frame."""

    found: SkyDetection
    allowed: Plane | float = 1.0
    """The highest probability of sky that the scene model allows."""
    opinion: Opinion | None = None

    def restrict(self, sky: Plane, sure: bool) -> Remainder | None:
        """What the veto leaves of a probability of sky."""
        if self.opinion is None:
            return None
        sky = np.minimum(sky, self.allowed)
        accepted = sure and bool(np.mean(sky > _CERTAIN) > _DECISION.least_area)
        return Remainder(self.opinion, accepted, float(accepted), estimate=sky, shown=sky)


def observe(
    before: Presence | None,
    scene: Scene,
    segment: Segmenter,
    elapsed_s: float,
    model: SceneModel | None = None,
) -> Presence:
    """Update with the next frame; `before` is None at a cut. Without `model`, the segmenter decides alone."""
    if before is None:
        return _start(_look(None, scene, segment, model), scene)
    if left := before.remainder:
        before = replace(before, remainder=replace(left, opinion=left.opinion.follow(scene)))
    look = partial(_look, before, scene, segment, model)
    is_absent = not (before.sure or before.opacity)  # there is then nothing to carry along the flow
    interval = _SCHEDULE.transition_interval if scene.handover.content else _SCHEDULE.interval
    if is_absent and before.age + 1 < interval:
        return replace(before, age=before.age + 1)
    if scene.handover.content:
        return _hand_over(before, _start(look(), scene), scene, elapsed_s)
    if is_absent:
        return replace(_start(look(), scene), accepted=False, opacity=0.0)
    motion, changed = _read_motion(scene)
    now = _carry(before, motion, changed)
    if _is_due(now, changed, scene.small):
        now = _merge(now, look(), scene.small)
    rate = _rate_sky(now)
    left = now.remainder and _fade_in(now.remainder.approach(rate), elapsed_s)
    return _decide(replace(now.approach(rate), water=_smooth_water(now), remainder=left), elapsed_s)


def eager(segment: Segmenter) -> Segmenter:
    """A segmenter that takes a doubtful sky for certain, for `--sky-detect eager`."""

    def accept(rgb: Plane) -> SkyDetection:
        probability, sure, water = segment(rgb)
        if not sure:
            peak = clamp(float(probability.max()), _EAGERNESS.lowest_peak, _EAGERNESS.highest_peak)
            probability = smoothstep(probability, 0.0, peak)
            sure = bool((probability > _CERTAIN).mean() > _EAGERNESS.area)
        return SkyDetection(probability, sure, water)

    return accept


def _look(before: Presence | None, scene: Scene, segment: Segmenter, model: SceneModel | None) -> _Sighting:
    """Run the segmenter, and consult the scene model if a sky may be painted."""
    found = _segment_within_bars(scene, segment)
    if model is None or not (found.sure or (before and (before.sure or before.opacity))):
        return _Sighting(found)
    earlier = before.remainder.opinion if before and before.remainder else None
    opinion, allowed = consult(earlier, model, scene, found.sky)
    return _Sighting(found, allowed, opinion)


def _start(sighting: _Sighting, scene: Scene) -> Presence:
    found = sighting.found
    return Presence(
        estimate=found.sky,
        shown=found.sky,
        stirred=np.zeros_like(found.sky),
        sure=found.sure,
        accepted=found.sure,
        doubt_s=0.0,
        opacity=float(found.sure),
        water=None if found.water is None else MaskTrack(estimate=found.water, shown=found.water),
        seen=scene.small,
        colour=_mean_colour(scene.small, found.sky),
        remainder=sighting.restrict(found.sky, found.sure),
    )


def _hand_over(before: Presence, found: Presence, scene: Scene, elapsed_s: float) -> Presence:
    """In a transition, approach what a cut at this frame would find. Nothing of the old sky is held."""
    share = scene.handover.content_share(elapsed_s)

    def fade(opacity: float, target: float) -> float:
        step = max(share * abs(target - opacity), elapsed_s / _DECISION.fade_s)
        return float(opacity + clamp(target - opacity, -step, step))

    found = replace(found, opacity=fade(before.opacity, found.opacity))
    if not before.opacity:
        return found
    carried = _carry(before, *_read_motion(scene))
    rate = np.maximum(carried.stirred, np.float32(share))
    if left := found.remainder:
        left = replace(left, shown=carried.kept.shown, opacity=fade(before.kept.opacity, left.opacity))
        found = replace(found, remainder=left.approach(rate))
    probability = lerp(carried.shown, found.estimate, rate)
    water = replace(_water_of(found), shown=_water_of(carried).shown).approach(share)
    is_visible = water.shown.max() > _SMOOTHING.faintest_water
    return replace(found, shown=probability, water=water if is_visible else None)


def _read_motion(scene: Scene) -> tuple[PlaneMotion, Plane]:
    """The frame's motion, and where that doesn't explain it."""
    size = scene.small.shape[:2]
    motion = scene.motion or PlaneMotion(np.zeros((*size, 2), np.float32), np.ones(size, np.float32))
    return motion, smoothstep(resize(motion.confidence, size), *_DISTURBANCE.confidence)


def _carry(before: Presence, motion: PlaneMotion, changed: Plane) -> Presence:
    """Warp onto the next frame. `changed` is 1 where the flow doesn't explain that frame."""
    warp = FlowSampler(cv.split(motion.flow), changed.shape).linear
    disturbed = np.maximum(changed, _own_motion(motion, changed.shape))
    left = before.remainder
    return replace(
        before.carry(warp(before.estimate), warp(before.shown), motion),
        stirred=np.maximum(_DISTURBANCE.decay * before.stirred, disturbed),
        water=before.water
        and MaskTrack(estimate=warp(before.water.estimate), shown=warp(before.water.shown)),
        remainder=left and replace(left, estimate=warp(left.estimate), shown=warp(left.shown)),
    )


def _is_due(now: Presence, changed: Plane, rgb: Plane) -> bool:
    """Whether the segmenter must run on this frame."""
    is_confirming = now.sure and not now.accepted
    if now.age >= (_SCHEDULE.busy_interval if is_confirming else _SCHEDULE.interval):
        return True
    if not now.opacity:
        return False
    if now.unseen is not None and now.unseen.mean() > MOST_UNSEEN:
        return True
    if _is_returning(now, rgb):
        return True
    changed = changed * now.shown
    busy = now.stirred * cv.blur(now.shown, (_SCHEDULE.near_px, _SCHEDULE.near_px))

    def is_disturbed(confirmed: NDArray[np.bool_] | bool) -> bool:
        is_busy = now.age >= _SCHEDULE.busy_interval and np.mean(busy * confirmed) > _SCHEDULE.busy_area
        return bool(is_busy or np.mean(changed * confirmed) > _SCHEDULE.changed_area)

    if not is_disturbed(True):
        return False
    if now.seen is None or now.age >= _SCHEDULE.unchanged_interval:
        return True
    change = cv.blur(rgb - now.seen, (_SCHEDULE.thin_px, _SCHEDULE.thin_px))
    return is_disturbed(_magnitude(change) > _SCHEDULE.recoloured)


def _is_returning(now: Presence, rgb: Plane) -> bool:
    """Whether more of a sky that has mostly left the frame seems to be entering it."""
    if now.unseen is None or now.age < _SCHEDULE.busy_interval or now.estimate.mean() > _SCHEDULE.small_sky:
        return False
    return bool(np.mean(now.unseen * (1 - now.estimate) * _match_colour(now, rgb)) > _SCHEDULE.returning_area)


def _has_left(now: Presence) -> bool:
    """Whether at most a sliver of an accepted sky is in the frame."""
    return now.accepted and bool((now.estimate > 0.5).mean() < _DECISION.sliver)


def _match_colour(now: Presence, rgb: Plane) -> Plane:
    """1 where an image has the colour in which the sky was confirmed."""
    if now.colour is None:
        return np.zeros_like(now.estimate)
    return smoothstep(_magnitude(cv.absdiff(rgb, (*now.colour, 0))), *_HOLDING.alike)


def _merge(now: Presence, sighting: _Sighting, rgb: Plane) -> Presence:
    """Take in a result of the networks."""
    sky, sure, water = found = sighting.found
    carried = now.estimate > 0.5
    colour = _mean_colour(rgb, sky) if sure else now.colour
    is_found_again = bool(np.sum((sky > _CERTAIN) & carried) > _HOLDING.found_again * np.sum(carried))
    if now.opacity > 0 and not (sure and is_found_again):
        held = _hold(now.estimate, rgb)
        if sure:
            sky = np.maximum(sky, held * smoothstep(sky, *_HOLDING.possible))
        else:
            held = np.minimum(held, np.maximum(now.estimate, smoothstep(sky, *_HOLDING.likely)))
            sky = np.maximum(sky * cv.dilate(now.estimate, square_kernel(_HOLDING.growth_px)), held)
            sure = now.accepted and (is_found_again or _is_same_sky(now, found.sky, rgb))
    unseen = np.zeros_like(sky) if now.unseen is None else now.unseen
    at_once = unseen * ~_new_patches(sky, now.shown)  # a new patch of sky still fades in
    if now.accepted and (_has_left(now) or not found.sure):
        returned = _find_returned(now, found.sky, rgb) * (1 if _has_left(now) else unseen)
        sky, at_once = np.maximum(sky, returned), np.maximum(at_once, returned)
    shown = _water_of(now).shown
    if water is None:
        track = now.water and MaskTrack(estimate=np.zeros_like(sky), shown=shown)
    else:
        track = MaskTrack(estimate=water, shown=lerp(shown, np.minimum(water, shown.max()), unseen))
    left = sighting.restrict(sky, sure)
    if left and (earlier := now.remainder):
        accepted = left.accepted or earlier.accepted
        left = replace(left, shown=earlier.shown, accepted=accepted, opacity=earlier.opacity).approach(
            at_once
        )
    return replace(now.accept(sky, at_once), water=track, sure=sure, seen=rgb, colour=colour, remainder=left)


def _find_returned(now: Presence, probability: Plane, rgb: Plane) -> Plane:
    """1 on sky that comes back into the frame. The segmenter doubts a sliver, so its colour counts too."""
    is_joined = ~_new_patches(probability, now.shown)
    return np.asarray(_match_colour(now, rgb) * smoothstep(probability, *_HOLDING.returned) * is_joined)


def _water_of(now: Presence) -> MaskTrack:
    return now.water or MaskTrack(estimate=np.zeros_like(now.shown), shown=np.zeros_like(now.shown))


def _is_same_sky(now: Presence, probability: Plane, rgb: Plane) -> bool:
    """Whether the carried sky still has the colour in which it was confirmed, and isn't ruled out.

    The segmenter judges a plain sky by its surroundings, so it comes to doubt one in a close-up.
    """
    if now.colour is None:
        return False
    change = np.abs(np.subtract(_mean_colour(rgb, now.estimate), now.colour)).sum()
    chance = cv.mean(probability, (now.estimate > 0.5).view(np.uint8))[0]
    return bool(change < max(_HOLDING.alike) and chance > min(_HOLDING.possible))


def _mean_colour(image: Plane, sky: Plane) -> tuple[float, ...]:
    return tuple(cv.mean(image, (sky > 0.5).view(np.uint8))[:3])


def _rate_sky(now: Presence) -> Plane:
    """The share of the way to the estimate that the shown sky moves in this frame."""
    rate = np.maximum(now.stirred, _SMOOTHING.rate)
    if now.opacity > 0:
        rate[_new_patches(now.estimate, now.shown)] = _SMOOTHING.slow_rate
    return np.asarray(rate)


def _smooth_water(now: Presence) -> MaskTrack | None:
    """What moves before the water displaces it at once, but the reflection fades in and out as a whole."""
    if now.water is None:
        return None
    shown, latest = now.water.shown, now.water.estimate
    level = float(lerp(shown.max(), latest.max(), _SMOOTHING.slow_rate))
    if level <= _SMOOTHING.faintest_water:
        return None
    shape = shown / max(float(shown.max()), 1e-6)
    if latest.any():
        target = latest / max(float(latest.max()), 1e-6)
        shape = lerp(shape, target, np.maximum(now.stirred * (target < shape), _SMOOTHING.rate))
    return replace(now.water, shown=shape * (level / float(shape.max())))


def _decide(now: Presence, elapsed_s: float) -> Presence:
    """Accept or give up the sky once the segmenter has disagreed for long enough, and fade accordingly."""
    accepted = now.accepted
    agrees = now.sure == accepted or _has_left(now)
    doubt_s = 0.0 if agrees else now.doubt_s + elapsed_s
    if doubt_s > (_DECISION.lose_s if accepted else _DECISION.confirm_s):
        accepted = not accepted
        doubt_s = 0.0
    step = elapsed_s / _DECISION.fade_s
    opacity = clamp(now.opacity + (step if accepted else -step), 0.0, 1.0)
    return replace(now, accepted=accepted, doubt_s=doubt_s, opacity=opacity)


def _fade_in(left: Remainder, elapsed_s: float) -> Remainder:
    step = elapsed_s / _DECISION.fade_s
    return replace(left, opacity=clamp(left.opacity + (step if left.accepted else -step), 0.0, 1.0))


def _hold(sky: Plane, rgb: Plane) -> Plane:
    """Fit a sky that the flow has carried to the shapes that have its colour."""
    side = max(sky.shape)
    colour = masked_mean(rgb, sky * sky, side * _HOLDING.colour_reach)
    alike = smoothstep(_magnitude(rgb - colour), *_HOLDING.alike)
    cover = region_mean(sky * alike, rgb, side * _HOLDING.shape_reach, _HOLDING.shape_edge)
    return alike * smoothstep(cover, *_HOLDING.shape_cover)


def _magnitude(change: Plane) -> Plane:
    """The absolute change summed over RGB."""
    return np.asarray(cv.transform(np.abs(change), np.ones((1, 3), np.float32)))


def _new_patches(latest: Plane, shown: Plane) -> NDArray[np.bool_]:
    """The regions of sky in `latest` that touch neither the top edge nor the sky that is shown."""
    count, regions = cv.connectedComponents((latest > 0.5).view(np.uint8))
    is_new = np.arange(count) > 0
    is_new[regions[shown > _SMOOTHING.shown_from]] = False
    is_new[regions[0]] = False
    return np.asarray(is_new.take(regions)) if is_new.any() else np.zeros(latest.shape, bool)


def _segment_within_bars(scene: Scene, segment: Segmenter) -> SkyDetection:
    """Segment the image alone. The frame has it mirrored into its bars, which looks like no landscape."""
    height, width = scene.small.shape[:2]
    rows, columns = scene.bars.content(scene.source.size, (height, width))
    image = np.ascontiguousarray(scene.small[rows, columns])
    sky, sure, water = segment(image)
    margins = rows.start, height - rows.stop, columns.start, width - columns.stop

    def framed(plane: Plane) -> Plane:
        return np.asarray(cv.copyMakeBorder(plane, *margins, cv.BORDER_REFLECT))

    size = image.shape[:2]
    sky = resolve_doubt(resize(sky, size), image)
    if water is not None:
        sky = sky * resize(above_water(water), size)
        water = whole_water(resize(water, size), image)
    return SkyDetection(framed(sky), sure, None if water is None else framed(water))


def _own_motion(motion: PlaneMotion, size: tuple[int, ...]) -> Plane:
    """1 where the flow departs from the camera's."""
    coarse = tuple(max(side // _DISTURBANCE.cell_px, 1) for side in size)
    own = np.abs(resize(motion.flow, coarse) / motion.flow.shape[1::-1] - motion.camera_flow(coarse))
    speed = cv.dilate(np.asarray(own @ size[1::-1], np.float32), None)
    return resize(ramp(speed, *_DISTURBANCE.speed_px), size)
