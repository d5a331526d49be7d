"""Decides whose skin and hair each part of a frame is, from its distance to each head and from its colour.

Distances are measured along the matte, so an outstretched hand belongs to its arm and not to the nearest
face. Both cues are weak where people touch, so their claims are averaged over each limb, and over time.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

import numpy as np

from scenivid.anime.paints.painted import PersonPaints
from scenivid.imaging.filters import square_kernel
from scenivid.imaging.geodesic import shorten_distances
from scenivid.imaging.geometry import Array, lerp
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.recursive import recursive_blur
from scenivid.imaging.resampling import resize
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.handover import approach_share
from scenivid.motion.masks import measure_gain
from scenivid.motion.sampler import FlowSampler
from scenivid.perception.matte import Matte

# Lengths are in head units, of which a standing adult has about 27.
_GAP = 5.0
"""What a step outside the matte counts for."""
_GAP_ABOVE = 30.0
"""What is added to that above a face. A raised hand shows its arm, unless it is somebody else's."""
_UNSEEN_S = (3.0, 1.0)
"""The time without that face over which this ends, because the head's place slips onto other skin."""
_DOWNWARDS = 0.4
"""What a step down within the matte counts for, since a body is usually below its head."""
_REACH = (19.0, 9.0)
"""The distance beyond which skin, and hair, belong to somebody whose face wasn't seen."""
_SKIN = 0
"""Its index there, and in `Swatches`."""
_FADE = 4.0
"""The distance over which the paint ends there."""
_SOFTNESS = 0.22
"""The lead over another person that multiplies the odds by e."""
_UNCERTAINTY = 0.7
"""By this much for each unit of distance from the nearest head, a lead may be wrong."""
_DISPUTED = (0.07, 0.03)
"""How far the paint would differ in RGB, allowing for that. A hand that may be either's stays as filmed."""
_OTHER_COLOUR = 4.0
"""The distance that is added for a unit of difference from the person's filmed colour, in log RGB."""
_OWN_FACE = (0.4, 0.0)
_HEAD_START = 3.0
"""A ramp of the distance, and the lead that a person has there. A companion's colour may fit a highlight."""
_LIMB = 40.0
"""The distance along plain skin over which claims are averaged. Its shading shortens that."""
_CONTOUR = (0.4, 0.15)
"""A ramp of the step between two pixels, in log RGB, below which they belong to one limb."""
_MAP_S = 0.15
"""Time constant with which the map follows the persons and the matte."""
_CLAIM_S = 1.5
"""The same with which a limb passes from one person to another."""
_CLOTHED = (0.5, 0.9)
"""A ramp of the matte's share of clothes."""
_TOUCHED = (0.2, 0.6)
"""The same for the masks of `erase_skin`."""
_FLARE = 0.08
"""Added to colours before their logarithm is taken."""
_LEAST_LOG_ODDS = -30
"""Smaller odds would be subnormal numbers, which are slow."""
_LEAST_CLAIM = 1e-6
"""Added before a logarithm or a division."""
_BLACK = 0.001
"""Added to a frame's mean level before it is divided. `measure_gain` adds more, so a fade isn't limited."""


@dataclass(frozen=True)
class FollowedLight:
    """Limits the product of a shot's gains to the ratios that its frames have had.

    A gain misses slow changes, so without a limit, a light that jumps and decays would compound forever.
    """

    gain: float = 1.0
    """That product."""
    darkest: float = 1.0
    brightest: float = 0.0
    """The range of the frames' mean levels, which is empty at first."""

    def follow(self, gain: float, before: float, now: float) -> FollowedLight:
        """Apply as much of a gain as is possible between frames with these mean levels."""
        darkest = min(self.darkest, before, now)
        brightest = max(self.brightest, before, now)
        least = min(self.gain, (now + _BLACK) / (brightest + _BLACK))
        most = max(self.gain, (now + _BLACK) / (darkest + _BLACK))
        return FollowedLight(min(max(gain * self.gain, least), most), darkest, brightest)


@dataclass(frozen=True, eq=False)
class PaintMap:
    """The paints of a frame on a coarse grid."""

    image: Plane
    """The source as RGB, [3, h, w]."""
    planes: Plane
    """As `Paints.of` takes them."""
    light: FollowedLight = FollowedLight()
    claims: Mapping[int, Plane] = field(default_factory=dict)
    """By `Person.number`, each one's share of the limbs, and 0 elsewhere. Empty for a lone person."""

    @classmethod
    def of(
        cls, persons: Mapping[int, PersonPaints], matte: Matte, image: Plane, before: PaintMap | None = None
    ) -> PaintMap:
        """Map a frame at once. The claims of a map that was carried to it stay, or pass to new persons."""
        earlier = _pass_on(before.claims, persons) if before else {}
        planes, claims = _map_paints(persons, matte, image, earlier, 1.0)
        return cls(image, planes, claims=claims)

    def carry(self, image: Plane, motion: PlaneMotion | None) -> tuple[PaintMap, float]:
        """Warp the map onto the next frame. Also return the factor by which most of that has brightened."""
        warped = np.array([self.image.mean(0), *self.planes, *self.claims.values()])
        if motion is not None:
            sampler = FlowSampler(np.moveaxis(motion.flow, 2, 0), image.shape[1:])
            warped = sampler.linear_planes(list(warped))
        expected, planes, shares = np.split(warped, [1, 1 + len(self.planes)])
        gain = measure_gain(expected[0], image.mean(0))
        light = self.light.follow(gain, float(self.image.mean()), float(image.mean()))
        claims = dict(zip(self.claims, shares, strict=True))
        return PaintMap(image, planes, light, claims), light.gain / self.light.gain

    def relight(self, filmed: float, paints: float) -> PaintMap:
        """Multiply the filmed colours and the paints by these factors."""
        gains = np.array([1, *[filmed] * 3, *[paints] * 3] * len(_REACH) + [1], np.float32)
        return replace(self, planes=gains[:, None, None] * self.planes)

    def erase_skin(self, rejected: Plane, kept: Plane) -> PaintMap:
        """Remove the skin's paint around one mask, except beside another. Both have any size."""
        erased, spared = (
            cv.dilate(ramp(resize(one, self.image.shape[1:]), *_TOUCHED), square_kernel(1))
            for one in (rejected, kept)
        )
        opacity = self.planes[0] * (1 - erased * (1 - spared))
        return replace(self, planes=np.array([opacity, *self.planes[1:]]))

    def update(
        self,
        persons: Mapping[int, PersonPaints],
        matte: Matte,
        motion: PlaneMotion | None,
        elapsed_s: float,
        replaced: float,
    ) -> PaintMap:
        """Renew a map that was carried to this frame, by at least the share `replaced`."""
        entered = 0.0 if motion is None else resize(motion.entered, self.image.shape[1:])
        kept_map, kept_claims = (
            (1 - entered) * (1 - max(approach_share(elapsed_s, time_s), replaced))
            for time_s in (_MAP_S, _CLAIM_S)
        )
        planes, claims = _map_paints(persons, matte, self.image, self.claims, kept_claims)
        return replace(self, planes=lerp(planes, self.planes, kept_map), claims=claims)


def _map_paints(
    persons: Mapping[int, PersonPaints],
    matte: Matte,
    image: Plane,
    earlier: Mapping[int, Plane],
    kept: Plane | float,
) -> tuple[Plane, dict[int, Plane]]:
    """`PaintMap.planes` and `PaintMap.claims`. The share `kept` of the `earlier` claims remains."""
    size = image.shape[1:]
    subjects = resize(matte.subjects, size)
    distances = np.array([_measure_distances(person, subjects) for person in persons.values()])
    levels = np.log(image + np.float32(_FLARE))
    swatches = [person.swatches for person in persons.values()]
    presences = np.array([one.presence for one in swatches], np.float32)[..., None]
    faces = presences * ramp(distances, *_OWN_FACE)
    uncertainty = _SOFTNESS + _UNCERTAINTY * distances.min(0)
    planes = []
    remembered = {}
    for part, reach in enumerate(_REACH):
        colours = np.array([[*one.filmed[part], *one.paints[part]] for one in swatches], np.float32)
        colours[:, 3:] *= np.array([[person.brightness] for person in persons.values()])
        opacities = np.array([one.opacity[part] for one in swatches], np.float32)[:, None, None]
        unlike = abs(levels - np.log(colours[:, :3, None, None] + _FLARE)).mean(1)
        scores = distances - _HEAD_START * faces + _OTHER_COLOUR * unlike + reach * (1 - presences) ** 2
        claims = _share_out(scores / uncertainty)
        if part == _SKIN and len(persons) > 1:
            skin = resize(matte.skin, size)
            limbs = ramp(skin, *_TOUCHED) * (1 - faces.max(0))
            unit = np.mean([person.place.unit * size[::-1] for person in persons.values()])
            pooled = _pool_claims(claims, limbs, levels, float(_LIMB * unit))
            held = kept * np.array([earlier.get(number, 0 * skin) for number in persons], np.float32)
            settled = held + (1 - held.sum(0)) * pooled
            remembered = dict(zip(persons, limbs * settled, strict=True))
            claims = lerp(claims, settled, limbs)
            scores = -uncertainty * np.log(claims + np.float32(_LEAST_CLAIM))
        shares = _share_out(scores / _SOFTNESS)
        opacity = (shares * presences * opacities * ((reach - distances) / _FADE).clip(0, 1)).sum(0)
        mixed = np.einsum("nc,nhw->chw", colours, shares)
        if len(persons) > 1:
            opacity *= ramp(
                abs(np.einsum("nc,nhw->chw", colours[:, 3:], claims) - mixed[3:]).max(0), *_DISPUTED
            )
        planes += [opacity, *mixed]
    clothes = cv.dilate(resize(matte.clothes, size), square_kernel(1))
    return np.array([*planes, ramp(clothes, *_CLOTHED)], np.float32), remembered


def _pass_on(claims: Mapping[int, Plane], persons: Mapping[int, PersonPaints]) -> dict[int, Plane]:
    """Whoever still shows their face keeps their claims, and new persons share all other claims."""
    stayed = {
        number: claims[number] for number, one in persons.items() if number in claims and not one.unseen_s
    }
    left = [one for number, one in claims.items() if number not in stayed]
    new = [number for number in persons if number not in claims]
    return stayed | {number: np.sum(left, 0) / len(new) for number in new if left}


def _pool_claims(claims: Plane, limbs: Plane, levels: Plane, reach: float) -> Plane:
    """Average each person's claims along a matte, up to the contours of an image. `reach` is in pixels."""
    links = []
    for axis in -2, -1:
        step = abs(np.roll(levels, -1, axis) - levels).mean(0)
        both = limbs * np.roll(limbs, -1, axis)
        links.append(reach / (reach + 1) * both * ramp(step, *_CONTOUR))
    down, right = np.array(links)[:, None]
    pooled = claims * (limbs + np.float32(_LEAST_CLAIM))
    for _ in range(2):  # the second pass follows a bent arm
        pooled = recursive_blur(pooled, down, right, reach)
    return np.asarray(pooled / pooled.sum(0))


def _share_out(scores: Array) -> Array:
    odds = np.exp((scores.min(0) - scores).clip(_LEAST_LOG_ODDS))
    return np.asarray(odds / odds.sum(0))


def _measure_distances(person: PersonPaints, subjects: Plane) -> Array:
    place = person.place
    size = np.array(subjects.shape[::-1])
    x, y = (
        (np.arange(side) + 0.5 - middle) / unit
        for side, middle, unit in zip(size, place.centre * size, place.unit * size, strict=True)
    )
    radii = np.sqrt(np.add.outer(y * y, x * x, dtype=np.float32))
    above = np.float32(_GAP_ABOVE * ramp(person.unseen_s, *_UNSEEN_S)) * (y < 0)[:, None]
    distances = (_GAP + above) * np.maximum(radii - 1, 0)
    apart = 1 - cv.dilate(subjects, square_kernel(2))
    cost = lerp(_GAP, 1, subjects) + above * apart
    shorten_distances(
        distances, np.ascontiguousarray(cost / (place.unit * size).mean(), np.float32), _DOWNWARDS
    )
    return np.asarray(distances - distances.min())
