"""Carries the parser's observations along the optical flow, and filters them over time.

Each observation is averaged into an estimate. The matte approaches that estimate in equal steps until the
next observation, so it doesn't pulse with the parser. Where the flow fails to explain a frame, as behind a
moving arm, both are refilled from nearby pixels of the same colour, and the next observation counts more.
What enters the frame has no history: it is observed early, and takes that observation at once.
A track with a `Backdrop` also resists the parser's doubts; see `hold`.
A person whom both models have lost, as after a dissolve of a part of the frame, is removed at once.
Skin that gets a paint must not trail behind a fast hand, so it is treated like what enters.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from scenivid.imaging.filters import gaussian_blur, square_kernel
from scenivid.imaging.joint_bilateral import joint_bilateral
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp, smoothstep
from scenivid.imaging.resampling import resize_linear
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.masks import MISMATCH_BLUR, MOST_UNSEEN, MaskTrack, find_mismatch, refill
from scenivid.motion.sampler import FlowSampler
from scenivid.perception.matte import Matte
from scenivid.perception.scene_model import SceneClass
from scenivid.stages.matte.hold import Backdrop, rate_certainty
from scenivid.stages.matte.limbs import LimbTrack
from scenivid.stages.matte.scene_tracking import SceneTrack

INTERVAL = 4
"""Frames between two observations."""
PRECISE_INTERVAL = 2
"""The same where the matte's border is visible in the result, as with `--only`."""
_FAST_FROM = 0.3
"""Mean `MatteTrack.stale` of the subjects from which the interval is halved."""
_MOST_STALE_SKIN = 0.005
"""Share of the frame that painted skin may cover where the flow has failed, before the parser runs early."""
_MOST_UNSEEN_SUBJECTS = 0.005
"""As `MOST_UNSEEN`, for the part into which the subjects at the border are extended."""
_SLIVER = 3
"""Pixels of its depth that don't count, so that a shaking camera costs no observations."""
_OBSERVATION_WEIGHT = 0.4
"""Weight of an observation where nothing is stale. Below one half, a single error flips no pixel."""
_UNSURE_WEIGHT = 0.15
"""The same for an unsure observation of something that moves, if the track has a backdrop."""
_EARLY_OBSERVATIONS = 3
"""A backdrop's first observations, which come sooner, and can add a person at once."""
_FOUND = (0.5, 0.7)
_FOUND_RADIUS = 2
"""The rise in probability over which they do, and the half width of the smallest such area."""
_SHOWN = (0.2, 0.5)
_VANISHED_RADIUS = 4
"""The level over which a vanished person still shows, and the half width of the smallest such area.
A narrower one is the border of somebody who moves."""
_TRAIL = (0.1, 0.4)
"""The error of the skin over which it is corrected at once."""
_BACKGROUND = (0.5, 0.2)
_SURE_SKIN = (0.8, 0.95)
"""The probabilities of a subject and of skin that allow that. Otherwise, a doubtful sleeve would blink."""
_FOLLOWED = (0.9, 1.0)
"""The same for the trust in a scene map that denies the skin. A refilled one may have missed a hand."""
_TRAIL_BLUR = 3.0
_SOME_STALE = (0.05, 0.3)
"""A blur of `MatteTrack.stale` in pixels, and what remains of it beside a hand that the flow has smeared."""
_CONTRAST = (0.12, 0.88)
"""The probabilities that become 0 and 1 in the matte, which removes the parser's haze."""


@dataclass(frozen=True, eq=False)
class MatteTrack(MaskTrack):
    """The state after one frame. Its masks are those of `matte_planes`, at the parser's resolution."""

    image: Plane
    """The frame as RGB, [3, h, w]."""
    stale: Plane
    """1 where the flow has failed since the last observation, [h, w]."""
    backdrop: Backdrop | None = None
    """As of the last observation; None if nothing is held."""
    faces: Plane | None = None
    """As in `Matte`."""
    scene: SceneTrack | None = None
    limbs: LimbTrack | None = None
    """None unless the skin gets a paint."""

    @property
    def is_early(self) -> bool:
        """Whether somebody whom the first observation missed is still looked for."""
        return self.backdrop is not None and self.backdrop.observations < _EARLY_OBSERVATIONS

    @property
    def matte(self) -> Matte:
        """The result for this frame."""
        matte = Matte(*smoothstep(self.shown, *_CONTRAST))
        scene = self.scene.map if self.scene else None
        matte = replace(matte, faces=self.faces, scene=scene)
        return self.limbs.add_to(matte, self.image) if self.limbs and scene else matte

    def needs_observation(self, interval: int, is_painted: bool = False) -> bool:
        """Whether the parser should run on this frame. `is_painted` says that the skin gets a paint."""
        estimate = Matte(*self.estimate)
        subjects = estimate.subjects
        if is_painted and (self.stale * estimate.skin).mean() > _MOST_STALE_SKIN:
            return True
        if self.unseen is not None:
            deep = cv.erode(self.unseen, square_kernel(_SLIVER))
            if deep.mean() > MOST_UNSEEN or (deep * subjects).mean() > _MOST_UNSEEN_SUBJECTS:
                return True
        is_fast = (self.stale * subjects).sum() > _FAST_FROM * subjects.sum()
        return self.age >= (interval // 2 if is_fast else interval)


def start(image: Plane, observed: Plane, holds: bool = False) -> MatteTrack:
    """Begin a shot with its first observation."""
    snapped = _snap(observed, image)
    backdrop = Backdrop.of(image, snapped) if holds else None
    return MatteTrack(image, np.zeros_like(image[0]), backdrop, estimate=snapped, shown=snapped)


def advance(track: MatteTrack, image: Plane, motion: PlaneMotion) -> MatteTrack:
    """Move a track onto the next frame. `update` must follow."""
    sampler = FlowSampler(np.moveaxis(motion.flow, 2, 0), image.shape[1:])
    planes, expected = sampler.cubic_pair(np.concatenate([track.estimate, track.shown]), track.image)
    expected += (image - expected).mean((1, 2), keepdims=True)  # a change of exposure is not other content
    mismatch = find_mismatch(image, expected)
    if mismatch.any():
        planes += mismatch * (refill(planes, expected, image) - planes)
    estimate, shown = np.split(planes.clip(0, 1), 2)
    around = gaussian_blur(cv.dilate(mismatch, square_kernel(1)), MISMATCH_BLUR)
    stale = np.maximum(sampler.linear(track.stale), around)
    faces = None if track.faces is None else sampler.linear(track.faces)
    limbs = track.limbs.advance(motion) if track.limbs else None
    return replace(track.carry(estimate, shown, motion), image=image, stale=stale, faces=faces, limbs=limbs)


def update(track: MatteTrack, observed: Plane | None, interval: int, is_painted: bool = False) -> MatteTrack:
    """Add this frame's observation, if it has one, and take a step towards the estimate."""
    if observed is not None:
        unseen = np.zeros_like(track.stale) if track.unseen is None else track.unseen
        observed = _snap(observed, track.image)
        at_once = np.maximum(unseen, _find_missed(track, observed)) if track.is_early else unseen
        if track.scene and track.scene.deserted is not None:
            at_once = np.maximum(at_once, _find_vanished(Matte(*track.shown), track.scene.deserted))
        if is_painted:
            at_once = np.maximum(at_once, _find_trails(track, observed))
        estimate, backdrop = _estimate(track, observed, at_once)
        # The parser often mistakes a sliver at the border, so the next observation replaces it too.
        track = replace(track.accept(estimate, at_once), stale=unseen, backdrop=backdrop)
    frames_left = interval - track.age
    return track.approach(1 / frames_left)


def _find_missed(track: MatteTrack, observed: Plane) -> Plane:
    """1 on subjects that the earlier observations have missed."""
    return _keep_broad(ramp(observed[0] - track.estimate[0], *_FOUND), _FOUND_RADIUS)


def _find_vanished(shown: Matte, deserted: Plane) -> Plane:
    """1 on and around people who are shown, although neither model finds them."""
    return _keep_broad(resize_linear(deserted, shown.size) * ramp(shown.people, *_SHOWN), _VANISHED_RADIUS)


def _keep_broad(mask: Plane, radius: int) -> Plane:
    """The areas that have at least this half width, with a margin as wide."""
    return np.asarray(cv.dilate(cv.erode(mask, square_kernel(radius)), square_kernel(2 * radius)))


def _find_trails(track: MatteTrack, observed: Plane) -> Plane:
    """1 where the flow has certainly left skin behind or lost it: it has failed, or both models say so."""
    seen = Matte(*observed)
    wrong = ramp(abs(Matte(*track.shown).skin - seen.skin), *_TRAIL)
    is_sure = np.maximum(ramp(seen.subjects, *_BACKGROUND), ramp(seen.skin, *_SURE_SKIN))
    failed = ramp(gaussian_blur(track.stale, _TRAIL_BLUR), *_SOME_STALE)
    if track.scene:
        failed = np.maximum(failed, track.scene.map.confirm(SceneClass.SKIN, seen.skin))
        denied = track.scene.map.denied[SceneClass.SKIN] * ramp(track.scene.map.trust, *_FOLLOWED)
        is_sure = np.maximum(is_sure, resize_linear(denied, seen.size))
    return np.asarray(wrong * failed * is_sure)


def _estimate(track: MatteTrack, observed: Plane, at_once: Plane) -> tuple[Plane, Backdrop | None]:
    """Return the estimate and the backdrop after an observation."""
    fresh = np.maximum(track.stale, at_once)

    def approach(target: Plane, weight: Plane | float) -> Plane:
        return np.asarray(track.estimate + (weight + (1 - weight) * fresh) * (target - track.estimate))

    if track.backdrop is None:
        return approach(observed, _OBSERVATION_WEIGHT), None
    view = Backdrop.of(track.image, observed)
    if track.backdrop.is_outdated_by(view):
        return observed, view
    backdrop = track.backdrop.align(view)
    unchanged = backdrop.find_unchanged(view)
    certain = np.maximum(rate_certainty(observed), at_once)
    target = observed + unchanged * (1 - certain) * (backdrop.planes - observed)
    weight = _UNSURE_WEIGHT + (_OBSERVATION_WEIGHT - _UNSURE_WEIGHT) * np.maximum(certain, unchanged)
    estimate = _nest(approach(target, np.asarray(weight, np.float32)))
    return estimate, backdrop.renew(view, estimate, (1 - unchanged) * (1 - fresh), unchanged * certain)


def _nest(planes: Plane) -> Plane:
    """Keep each part within its whole, since the planes are held separately."""
    subjects, people, skin, hair = planes
    people = np.minimum(people, subjects)
    skin = np.minimum(skin, people)
    return np.array([subjects, people, skin, np.minimum(hair, people - skin)])


def _snap(observed: Plane, image: Plane) -> Plane:
    return joint_bilateral(observed, image, image, 1)
