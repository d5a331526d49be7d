"""Where models other than the parser have recently seen eyes. An eye is drawn only where both agree.

Votes are a plane on `COARSE_GRID`, 0..1. They come from the mesh and from BlazeFace. YuNet has none: it
labelled the parser's training data, and takes the same ears for eyes.
"""

from __future__ import annotations

import math
from dataclasses import replace

import numpy as np

from scenivid.imaging.geometry import Array, invert, map_points
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.detection import detect_eyes
from scenivid.perception.faces.face import EYE_CORNERS
from scenivid.perception.faces.head import COARSE_GRID, Head, regrid
from scenivid.perception.people import PeopleModels
from scenivid.perception.people_parser import EYE

_REACH = (0.5, 0.4)  # the radii of a vote, in head units; an ear or a mouth is twice as far from an eye
_EDGE = (1.0, 0.55)  # a ramp of the distance, in those radii
_SCORE = (0.35, 0.6)  # a ramp of BlazeFace's; the back of a head has about 0.2, and a profile about 0.75
_PRESENCE = (1.0, 5.0)  # the same for the mesh model's logit
_MEMORY_S = 0.7  # the time constant with which a vote fades, so that an eye outlasts a few missed views
_UNCONFIRMED = 0.3  # the share of its votes that the clearest eye must lack for BlazeFace to run
_FAINTEST_EYE = 0.05  # the probability that it must have for that


def vote_for(eyes: Array) -> Array:
    """Full votes for points in head coordinates, [n, 2]. There may be none."""
    votes = np.zeros(COARSE_GRID.view.size, np.float32)
    for eye in eyes:
        np.maximum(votes, ramp(COARSE_GRID.distances(eye, _REACH), *_EDGE), out=votes)
    return votes


def carry_votes(votes: Array, slip: Array | None, elapsed_s: float) -> Array:
    """The previous frame's votes in this one. `slip` is that of the `FaceTrack`."""
    return regrid(votes, COARSE_GRID.view, COARSE_GRID.view, slip) * math.exp(-elapsed_s / _MEMORY_S)


def add_votes(votes: Array, models: PeopleModels, head: Head, presence: float) -> Array:
    """Add the votes of one frame, given the mesh model's logit."""
    face = head.face
    votes = np.maximum(votes, ramp(presence, *_PRESENCE) * vote_for(face.mesh[EYE_CORNERS].mean(1)))
    parsed = replace(head, grid=COARSE_GRID).plane(EYE)
    detections = detect_eyes(models, head.frame, face)
    while _lacks_votes(parsed, votes) and (detection := next(detections, None)):
        eyes, score = detection
        votes = np.maximum(votes, ramp(score, *_SCORE) * vote_for(map_points(invert(face.matrix), eyes)))
    return votes


def _lacks_votes(parsed: Array, votes: Array) -> bool:
    return bool(parsed.max() > _FAINTEST_EYE and (parsed * votes).max() < (1 - _UNCONFIRMED) * parsed.max())
