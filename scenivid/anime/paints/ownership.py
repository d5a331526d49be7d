"""Decides whose skin and hair each part of a frame is, from its distance to each head and from its colour.

Distances are measured along the matte, so an outstretched hand belongs to its arm and not to the nearest
face. All weights are soft, so that no limb changes its paint from one frame to the next.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from scenivid.anime.paints.painted import PersonPaints
from scenivid.imaging.filters import square_kernel
from scenivid.imaging.geodesic import shorten_distances
from scenivid.imaging.geometry import Array, lerp
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.masks import measure_gain
from scenivid.motion.sampler import FlowSampler
from scenivid.perception.matte import Matte
from scenivid.perception.person import HeadPlace

# Lengths are in head units, of which a standing adult has about 27.
_GAP = 5.0
"""What a step outside the matte counts for."""
_DOWNWARDS = 0.4
"""The same for a step down within it, since a body is usually below its head."""
_REACH = (19.0, 9.0)
"""The distance beyond which skin, and hair, belong to somebody whose face wasn't seen."""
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
_CLOTHED = (0.5, 0.9)
"""A ramp of the matte's share of clothes."""
_TOUCHED = (0.2, 0.6)
"""The same for the masks of `erase_skin`."""
_FLARE = 0.08
"""Added to colours before their logarithm is taken."""
_LEAST_LOG_ODDS = -30
"""Smaller odds would be subnormal numbers, which are slow."""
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

    @classmethod
    def of(cls, persons: Sequence[PersonPaints], matte: Matte, image: Plane) -> PaintMap:
        """Map a frame on its own."""
        return cls(image, _map_paints(persons, matte, image))

    def carry(self, image: Plane, motion: PlaneMotion | None) -> tuple[PaintMap, float]:
        """Warp the map onto the next frame. Also return the factor by which most of that has brightened."""
        planes = np.array([self.image.mean(0), *self.planes])
        if motion is not None:
            sampler = FlowSampler(np.moveaxis(motion.flow, 2, 0), image.shape[1:])
            planes = sampler.linear_planes(list(planes))
        gain = measure_gain(planes[0], image.mean(0))
        light = self.light.follow(gain, float(self.image.mean()), float(image.mean()))
        return PaintMap(image, planes[1:], light), light.gain / self.light.gain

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
        self, persons: Sequence[PersonPaints], matte: Matte, share: float, motion: PlaneMotion | None
    ) -> PaintMap:
        """Replace a share of a map that was carried to this frame, and all that has entered the frame."""
        entered = 0.0 if motion is None else resize(motion.entered, self.image.shape[1:])
        shares = share + (1 - share) * entered
        return replace(self, planes=lerp(self.planes, _map_paints(persons, matte, self.image), shares))


def _map_paints(persons: Sequence[PersonPaints], matte: Matte, image: Plane) -> Plane:
    cost = _GAP + (1 - _GAP) * resize(matte.subjects, image.shape[1:])
    distances = np.array([_measure_distances(person.place, cost) for person in persons])
    levels = np.log(image + np.float32(_FLARE))
    swatches = [person.swatches for person in persons]
    presences = np.array([one.presence for one in swatches], np.float32)[..., None]
    leads = _HEAD_START * presences * ramp(distances, *_OWN_FACE)
    planes = []
    for part, reach in enumerate(_REACH):
        colours = np.array([[*one.filmed[part], *one.paints[part]] for one in swatches], np.float32)
        colours[:, 3:] *= np.array([[person.brightness] for person in persons])
        opacities = np.array([one.opacity[part] for one in swatches], np.float32)[:, None, None]
        unlike = abs(levels - np.log(colours[:, :3, None, None] + _FLARE)).mean(1)
        scores = distances - leads + _OTHER_COLOUR * unlike + reach * (1 - presences) ** 2
        shares = _share_out(scores / _SOFTNESS)
        opacity = (shares * presences * opacities * ((reach - distances) / _FADE).clip(0, 1)).sum(0)
        mixed = np.einsum("nc,nhw->chw", colours, shares)
        if len(persons) > 1:
            claims = _share_out(scores / (_SOFTNESS + _UNCERTAINTY * distances.min(0)))
            opacity *= ramp(
                abs(np.einsum("nc,nhw->chw", colours[:, 3:], claims) - mixed[3:]).max(0), *_DISPUTED
            )
        planes += [opacity, *mixed]
    clothes = cv.dilate(resize(matte.clothes, image.shape[1:]), square_kernel(1))
    return np.array([*planes, ramp(clothes, *_CLOTHED)], np.float32)


def _share_out(scores: Array) -> Array:
    odds = np.exp((scores.min(0) - scores).clip(_LEAST_LOG_ODDS))
    return np.asarray(odds / odds.sum(0))


def _measure_distances(place: HeadPlace, cost: Plane) -> Array:
    size = np.array(cost.shape[::-1])
    x, y = (
        (np.arange(side) + 0.5 - middle) / unit
        for side, middle, unit in zip(size, place.centre * size, place.unit * size, strict=True)
    )
    radii = np.sqrt(np.add.outer(y * y, x * x, dtype=np.float32))
    distances = _GAP * np.maximum(radii - 1, 0)
    shorten_distances(
        distances, np.ascontiguousarray(cost / (place.unit * size).mean(), np.float32), _DOWNWARDS
    )
    return np.asarray(distances - distances.min())
