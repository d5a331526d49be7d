"""Finds moving arms and legs by their colour, since they outrun the optical flow and both models.

Whenever the scene model sees a frame, the colours of its skin and of everything else are counted. Until the
next one, a pixel beside a person is skin if hardly anything but skin has had its colour in this shot.
So a wall or a sleeve that resembles the skin only stops this search. A small thing that does is a *decoy*,
and is followed along the flow.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.filters import gaussian_blur, square_kernel
from scenivid.imaging.geometry import lerp
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize_linear
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.sampler import FlowSampler
from scenivid.perception import people_parser as parser
from scenivid.perception.matte import Matte
from scenivid.perception.scene_map import SceneMap
from scenivid.perception.scene_model import SceneClass

_FLARE = 0.06
"""Added to colours before their logarithm is taken."""
_BINS = (20, 48, 48)
_TO_BINS = np.array([(2, 3, 1.5, 18.5), (32, -32, 0, 12), (0, 32, -32, 18)], np.float32)
"""The affine map from log RGB to the bins of brightness, redness and yellowness."""
_SMOOTHING = 0.7
"""A blur of the counts, in bins."""
_KEPT = 0.6
"""The share of the counts that outlasts an observation."""
_FLOOR = np.float32(1e-7)
"""Keeps them from decaying into subnormal numbers, which are slow."""
_UNSEEN = 0.1
"""Pixels that every colour counts against skin, so that a rare one is none."""
_SKIN = (0.35, 0.65)
_NO_SKIN = (0.25, 0.1)
"""Ramps of the scene model's probability of skin, for the two counts."""
_ONLY_SKIN = (0.55, 0.8)
"""A ramp of the share of skin among the pixels of a colour."""
_DECOY = (0.1, 0.25)
"""The same for a decoy."""
_HINTED = 0.25
"""Added to that share where a model suspects skin."""
_EASING = 0.3
"""The weight of each frame with which new shares take effect."""
_HEAD_PARTS = [parser.HAIR, parser.FACIAL_HAIR, parser.GLASSES, parser.HAT]
_NEAR_FACE = (0.02, 0.2)
_FACE_SIGMA = 2.0
"""A ramp and a blur of `Matte.faces`. A head has labels of its own."""
_GRAIN = 0.6
"""A blur of the shares, in pixels of the matte."""
_SPECK = (3.0, 8.0)
"""A ramp of a region's area in those."""
_THING = (0.2, 0.5)
"""The same for the scene model's probability of a thing or an animal."""
_GLOVE = (0.8, 0.97)
"""The same for the parser's clothes and held things, since the scene model takes gloves for hands."""
_PRESENT = 0.5


@dataclass(frozen=True, eq=False)
class LimbTrack:
    """The state after one frame."""

    counts: Plane
    """The pixels of skin, and the others, in each bin of colours, [2, *_BINS]."""
    shares: Plane
    """On their way to the share of skin in those, [*_BINS]."""
    decoys: Plane
    """1 around what has the colour of skin and isn't skin, at the size of the matte."""
    parsed: Plane
    """The parser's latest limbs at that size, which the scene model hasn't overruled."""

    @classmethod
    def observe(cls, before: LimbTrack | None, image: Plane, scene: SceneMap, parts: Plane) -> LimbTrack:
        """Count a frame, [3, h, w], that the scene model and the parser have seen."""
        mapped = resize_linear(scene.classes[SceneClass.SKIN], image.shape[1:])
        mapped = mapped * (1 - ramp(parts[parser.CLOTHES] + parts[parser.OBJECT], *_GLOVE))
        skin = ramp(mapped * (1 - parts[_HEAD_PARTS].sum(0)), *_SKIN)
        others = ramp(cv.dilate(mapped, square_kernel(1)), *_NO_SKIN)
        bins = _find_bins(image)
        counts = np.array([_count(bins, weights) for weights in (skin, others)])
        if before:
            counts += _KEPT * before.counts + _FLOOR
        shares = _measure_shares(counts)
        decoys = cv.dilate(ramp(shares.take(bins), *_DECOY) * others, square_kernel(1))
        return cls(counts, before.shares if before else shares, decoys, parts[parser.SKIN].copy())

    def advance(self, motion: PlaneMotion) -> LimbTrack:
        """Move onto the next frame. What enters it may be anything."""
        size = self.decoys.shape
        sampler = FlowSampler(np.moveaxis(motion.flow, 2, 0), size)
        decoys, parsed = sampler.linear_planes([self.decoys, self.parsed])
        decoys = np.maximum(decoys, resize_linear(motion.entered, size))
        return LimbTrack(
            self.counts, lerp(self.shares, _measure_shares(self.counts), _EASING), decoys, parsed
        )

    def add_to(self, matte: Matte, image: Plane) -> Matte:
        """The matte with the limbs of its frame, [3, h, w]."""
        assert matte.scene is not None
        hints = np.maximum(self.parsed, resize_linear(matte.scene.classes[SceneClass.SKIN], matte.size))
        shares = gaussian_blur(self.shares.take(_find_bins(image)), _GRAIN)
        limbs = ramp(shares + _HINTED * hints, *_ONLY_SKIN)
        things = matte.scene.classes[SceneClass.THING] + matte.scene.classes[SceneClass.ANIMAL]
        limbs *= (1 - self.decoys) * (1 - matte.hair) * (1 - ramp(resize_linear(things, matte.size), *_THING))
        if matte.faces is not None:
            limbs *= 1 - ramp(gaussian_blur(matte.faces, _FACE_SIGMA), *_NEAR_FACE)
        people = np.maximum(matte.people, resize_linear(matte.scene.people, matte.size))
        limbs *= _find_attached(limbs, people)
        skin = np.maximum(matte.skin, limbs)
        people = np.maximum(matte.people, skin + matte.hair)
        return replace(matte, subjects=np.maximum(matte.subjects, people), people=people, skin=skin)


def _find_bins(image: Plane) -> NDArray[np.intp]:
    """Each pixel's index in the flattened counts."""
    places = cv.split(cv.transform(cv.merge(list(np.log(image + np.float32(_FLARE)))), _TO_BINS))
    return np.asarray(np.ravel_multi_index([one.astype(np.int32) for one in places], _BINS, "clip"))


def _count(bins: NDArray[np.intp], weights: Plane) -> Plane:
    counts = np.bincount(bins.ravel(), weights.ravel(), np.prod(_BINS)).astype(np.float32).reshape(_BINS)
    counts = np.array([gaussian_blur(plane, _SMOOTHING) for plane in counts])
    across = cv.GaussianBlur(counts.reshape(len(counts), -1), (1, 5), 0, sigmaY=_SMOOTHING)
    return np.asarray(across.reshape(_BINS))


def _measure_shares(counts: Plane) -> Plane:
    return np.asarray(counts[0] / (counts[0] + counts[1] + np.float32(_UNSEEN)))


def _find_attached(limbs: Plane, people: Plane) -> Plane:
    """1 on the regions that touch a person, except for specks."""
    count, regions = cv.connectedComponents((limbs > 0).view(np.uint8))
    touches = np.zeros(count, np.float32)
    touches[regions[cv.dilate(people, square_kernel(1)) > _PRESENT]] = 1
    areas = np.bincount(regions.ravel(), limbs.ravel(), count).astype(np.float32)
    return np.asarray((touches * ramp(areas, *_SPECK))[regions])
