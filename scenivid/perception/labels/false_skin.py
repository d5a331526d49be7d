"""Finds what the matte mistakes for skin, such as a bedpost, a sofa or a pet.

No model is right in every frame, and colour alone can't tell wood from skin. So a vote against a surface
needs two reasons: it lies outside the pose model's outlines, and the selfie segmenter rejects it too or its
colour differs from the filmed face. The votes add up for as long as the surface stays in view. Colours are
compared as ratios, which treats all skin tones alike. Near a chin, the head's crop can be the first reason.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from scenivid.imaging.colour import OPPONENTS
from scenivid.imaging.filters import blur_within
from scenivid.imaging.geometry import Array, lerp
from scenivid.imaging.joint_bilateral import joint_bilateral
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import ramp
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.handover import approach_share
from scenivid.motion.masks import find_mismatch, measure_gain, refill
from scenivid.motion.sampler import FlowSampler
from scenivid.perception.bodies import covers_head
from scenivid.perception.matte import Matte
from scenivid.perception.person import HeadPlace

_FLARE = 0.04
"""Added to colours before their logarithm is taken."""

# The differences from the face that count as 1. Being brighter doesn't count, since a face is often shaded.
_DARKER = 0.4
_OTHER_REDNESS = 0.3
_OTHER_HUE = 0.2
"""Of redness minus yellowness, which changes little from a face to a palm."""
_OTHER_COLOUR = (0.5, 0.9)
"""A ramp of that difference, over which the colour votes against a surface."""

_PRESENT = (0.3, 0.7)
"""A ramp of a model's mask."""
_ANOTHER_HEAD = 1.5
"""The area of hair outside a mask, in square head units, that is more than loose strands."""
_SOME_SKIN = (0.05, 0.3)
"""A ramp of the matte's skin, over which a pixel is judged."""
_SURFACE_SIGMA = 0.6
"""The head units over which a surface's colour is averaged."""
_SPREAD = 0.25
"""Head units between the samples from which a finger or a rim takes the vote of its surface."""
_UNLIKE_FAVOUR = 0.2
"""The weight of a vote for a surface of another colour. The pose model may take a bedpost for an arm in half
of the frames, but seldom misses a real one."""
_CONVINCING = (0.5, 0.9)
"""The favour that clears all earlier doubts, which a hand may have taken over from a sofa of its colour."""
_PARSER_VOTES = 1.0
"""The votes in favour with which each pixel begins."""
_MOST_VOTES = 8
"""Beyond this number, the earlier ones fade."""
_REJECTED = (0.3, 0.42)
"""A ramp of the share of votes against a pixel."""
_LEAST_WEIGHT = 1e-3
_VOTE_S = 0.4
"""Time between two votes, for each person, since the pose model sees one at a time."""
_EARLY_VOTE_S = 0.06
"""The most time for each vote so far, so that a wrong first vote is soon outvoted."""
_SETTLING_S = 0.15
"""Time constant with which a part of the frame passes between skin and something else."""


@dataclass(frozen=True, eq=False)
class Vote:
    """How far one frame speaks for and against each pixel being a person's, 0..1, [h, w]."""

    favour: Plane
    against: Plane


@dataclass(frozen=True, eq=False)
class FalseSkin:
    """The votes up to one frame. All arrays have the size of its matte."""

    image: Plane
    """The source as RGB, [3, h, w]."""
    favour: Plane
    against: Plane
    """The sums of the recent `Vote`s, [h, w]."""
    rejected: Plane
    """The share of the matte's skin that is removed. It follows the votes gradually."""
    votes: int = 0
    unvoted_s: float = 0.0
    """Since the last of them."""

    @classmethod
    def undecided(cls, image: Plane) -> FalseSkin:
        return cls(image, *np.zeros_like(image))

    def is_due(self, persons: int) -> bool:
        return self.unvoted_s >= min(_VOTE_S, _EARLY_VOTE_S * self.votes) * persons

    def carry(self, image: Plane, motion: PlaneMotion | None, elapsed_s: float) -> tuple[FalseSkin, float]:
        """Warp the votes onto the next frame. Also return the factor by which most of that has brightened."""
        planes = np.array([self.favour, self.against, self.rejected, *self.image])
        if motion is not None:
            planes = FlowSampler(np.moveaxis(motion.flow, 2, 0), image.shape[1:]).linear_planes(list(planes))
        gain = measure_gain(planes[3:, ::3, ::3].mean(0), image[:, ::3, ::3].mean(0))
        planes[3:] *= gain
        kept = 1 - find_mismatch(image, planes[3:], blur=0)  # a blur would drop the votes around a hand
        votes = kept * planes[:3]
        if self.rejected.any():
            nearby = refill(planes, planes[3:], image)
            votes += (1 - kept) * (1 - find_mismatch(image, nearby[3:], blur=0)) * nearby[:3]
        votes[votes < _LEAST_WEIGHT] = 0  # they would decay into subnormal numbers
        favour, against, rejected = votes
        return FalseSkin(image, favour, against, rejected, self.votes, self.unvoted_s + elapsed_s), gain

    def add_vote(self, skin: Plane, vote: Vote) -> FalseSkin:
        """Count a vote on the matte's skin, and on what it has mistaken for skin before."""
        judged = np.maximum(ramp(skin, *_SOME_SKIN), np.minimum(self.against, 1))
        favour = self.favour + judged * vote.favour
        against = self.against * ramp(vote.favour, *_CONVINCING[::-1]) + judged * vote.against
        kept = _MOST_VOTES / np.maximum(favour + against, _MOST_VOTES)
        favour, against = np.asarray(kept * [favour, against])
        return FalseSkin(self.image, favour, against, self.rejected, self.votes + 1)

    def forget(self, share: float) -> FalseSkin:
        """Drop a share of the votes, since a dissolve changes too little in each frame for `carry`."""
        return replace(self, favour=(1 - share) * self.favour, against=(1 - share) * self.against)

    def settle(self, elapsed_s: float) -> FalseSkin:
        """Move `rejected` towards the votes."""
        target = ramp(self.against / (self.favour + self.against + _PARSER_VOTES), *_REJECTED)
        return replace(self, rejected=lerp(self.rejected, target, approach_share(elapsed_s, _SETTLING_S)))


def take_vote(
    bodies: Sequence[Plane],
    anybody: Plane,
    heads: Sequence[HeadPlace],
    matte: Matte,
    image: Plane,
    faces: Sequence[Array],
    surroundings: Plane | float = 0.0,
) -> Vote:
    """Weigh the masks of both models. One that misses a head, tracked or not, has no say.

    Args:
        bodies, anybody: those of the pose model, and that of the selfie segmenter.
        image: the source as RGB at the size of the matte, [3, h, w].
        faces: the filmed RGB of each.
        surroundings: 1 near a chin where the head's crop shows background. With another colour, that
            overrules both models, which expect a body below a head.
    """
    skin, size = matte.skin, matte.size
    unit_px = size[0] * max(float(head.unit[1]) for head in heads)
    posed = ramp(np.max([np.zeros_like(skin), *bodies], 0), *_PRESENT)
    segmented = ramp(anybody, *_PRESENT)
    poses_all = len(bodies) == len(heads) and _covers_hair(posed, matte, unit_px)
    segments_all = all(covers_head(anybody, head) for head in heads) and _covers_hair(
        segmented, matte, unit_px
    )
    unsegmented = segments_all * (1 - segmented)
    weights = skin + _LEAST_WEIGHT
    means = np.array([blur_within(one, weights, _SURFACE_SIGMA * unit_px) for one in _to_opponents(image)])
    differences = [_rate_difference(*(means - _to_opponents(face[:, None, None]))) for face in faces]
    unlike = ramp(np.min(differences, 0), *_OTHER_COLOUR)
    seconded = np.maximum(unsegmented, unlike) if poses_all else unsegmented * unlike
    overruled = surroundings * unlike
    against = np.maximum((1 - posed) * seconded, overruled)
    favour = (1 - overruled) * posed * lerp(1, _UNLIKE_FAVOUR, unlike)
    step = max(round(_SPREAD * unit_px), 1)
    *sums, total = joint_bilateral(
        np.array([weights * favour, weights * against, weights]), image, image, step
    )
    return Vote(*(one / total for one in sums))


def _covers_hair(mask: Plane, matte: Matte, unit_px: float) -> bool:
    """Whether a mask includes the companions whose faces aren't tracked."""
    return bool((matte.hair * (1 - mask)).sum() < _ANOTHER_HEAD * unit_px**2)


def _to_opponents(rgb: Plane) -> Plane:
    return np.asarray(np.einsum("oc,chw->ohw", OPPONENTS, np.log(rgb + np.float32(_FLARE))))


def _rate_difference(brighter: Plane, redder: Plane, yellower: Plane) -> Plane:
    darker = np.minimum(brighter, 0) / _DARKER
    hue = (redder - yellower) / _OTHER_HUE
    return np.asarray(np.sqrt(darker**2 + hue**2 + (redder / _OTHER_REDNESS) ** 2))
