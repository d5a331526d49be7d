"""The shape and the colour of a pair of glasses. Lengths are in head units."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from scenivid.imaging.colour import LUMA
from scenivid.imaging.geometry import Array, lerp
from scenivid.imaging.ramps import ramp
from scenivid.imaging.trees import average_leaves, blend_leaves
from scenivid.perception.faces.accessory_model import classify_rims
from scenivid.perception.faces.face import EYE_CORNERS
from scenivid.perception.faces.head import Head, measure_difference
from scenivid.perception.people_parser import GLASSES

_BELOW_EYE = np.dstack(np.meshgrid(np.linspace(-0.15, 0.15, 5), np.linspace(0, 0.72, 30)))
"""Probes from the middle of an eye across the lower rim. The upper one can't be told from the brow."""
_RIM_ROWS = slice(7, None)
_LENS_ROWS = slice(0, 7)
_UNDER_LID_ROWS = slice(4, 9)
_ACROSS_BRIDGE = np.dstack(np.meshgrid(np.linspace(-0.04, 0.04, 5), np.linspace(-0.28, 0.22, 23)))
_NOSE_ROOT = 6  # the mesh point from which those count
_COVERED = (0.2, 0.6)  # a ramp of the parser's probability
_DEPTHS = (0.3, 0.55)  # the range of `Rims.depth`; drawn eyes need the least
_RIM = 0.04  # which the parser leaves out of that
_DECIDED = (0.2, 0.8)  # a ramp of the model's probability of a shape
_UNMIXING = (1.8, 1.5)  # a power of the contrast of a wire and of a thick rim, which blur mixes with the skin
_SHOWS = (0.15, 0.25)  # a ramp of that contrast; a fainter frame gets the plain colour
_SKIN_RANGE = np.array([0.72, 0.35, 0.4], np.float32)
"""How far the skin behind a clear lens may differ from the lit cheek, in the units of `Head.relative`."""
_OPAQUE = (0.75, 1.0)  # a ramp of a lens's difference in those ranges
_HIDDEN_EYES = (0.6, 0.2)  # the same for `Head.parsed_eyes`
_MEASURED_VIEWS = 6  # after these, the glasses of a shot stay


@dataclass(frozen=True, eq=False)
class Rims:
    """One person's glasses. Colours are RGB divided by the skin's, and the shapes are in 0..1."""

    depth: float
    """How far a lens reaches below the middle of the eye."""
    weight: float
    """0 for a wire frame, and 1 for a thick one."""
    colour: Array
    tint: Array
    """Of the lenses."""
    roundness: float = 0.0
    """0 for square lenses."""
    half_rim: float = 0.0
    """1 if they have no rim at the bottom."""
    rimless: float = 0.0
    views: float = 0.0
    """The number of measurements that are averaged."""


PLAIN_RIMS = Rims(depth=0.32, weight=0.3, colour=np.full(3, 0.2), tint=np.full(3, 0.3))
"""For glasses that have been seen only from the side, or that the user has added."""


def update_rims(before: Rims | None, head: Head, replaced: float) -> Rims:
    """The glasses after one more view. `replaced` is as in `Observation`."""
    views = (1 - replaced) * before.views if before else 0.0
    if before and views >= _MEASURED_VIEWS:
        return before
    seen = _measure(head)
    return replace(blend_leaves(before or seen, seen, 1 / (views + 1)), views=views + 1)


def average_rims(views: Sequence[Rims], weights: Array, darkness: Array) -> Rims:
    """One pair, which has each rim or lacks it. The views with `darkness` decide its tint."""
    mean = average_leaves(views, weights)
    return replace(
        mean,
        tint=np.average([view.tint for view in views], 0, weights * darkness),
        half_rim=float(mean.half_rim > 0.5),
        rimless=float(mean.rimless > 0.5),
    )


def rate_opaque(head: Head) -> float:
    """1 if lenses hide the eyes, and are much darker than the cheek or mirrored.

    A clear lens can reflect a window, and shade can hide an eye, but some skin still shows under the lids.
    """
    unlike = measure_difference(head.at(head.relative, _probe_near_eye(head)[_UNDER_LID_ROWS]), _SKIN_RANGE)
    return float(ramp(np.median(unlike), *_OPAQUE) * ramp(head.parsed_eyes.min(), *_HIDDEN_EYES))


def _probe_near_eye(head: Head) -> Array:
    return np.asarray(head.face.mesh[EYE_CORNERS[head.face.near_side]].mean(0) + _BELOW_EYE)


def _measure(head: Head) -> Rims:
    roundness, half_rim, rimless, weight = ramp(classify_rims(head), *_DECIDED).tolist()
    below = _probe_near_eye(head)
    covered = ramp(head.probability(GLASSES, below), *_COVERED).mean()
    probes = [head.face.mesh[_NOSE_ROOT] + _ACROSS_BRIDGE]
    if max(half_rim, rimless, rate_opaque(head)) < 0.5:
        probes.append(below[_RIM_ROWS])
    return Rims(
        depth=float(np.clip(covered * _BELOW_EYE[..., 1].max() + _RIM, *_DEPTHS)),
        weight=weight,
        colour=_find_rim_colour(head.colours(np.hstack(probes))) ** lerp(*_UNMIXING, weight),
        tint=np.median(head.colours(below[_LENS_ROWS]), (0, 1)),
        roundness=roundness,
        half_rim=half_rim,
        rimless=rimless,
    )


def _find_rim_colour(colours: Array) -> Array:
    """What stands out in columns of colours that each cross a rim, [h, w, 3]. It may be dark or pale."""
    skin = np.median([colours[0], colours[-1], np.ones_like(colours[0])], 0)
    # Michelson's contrast. By the plain difference, a glint on dark skin would outweigh a black rim.
    contrast = np.linalg.norm((colours - skin) / (colours + skin + 1e-3), axis=2)
    picks = colours[contrast.argmax(0), range(colours.shape[1])]
    levels = picks @ LUMA
    middle = np.median(levels)
    is_pure = levels <= middle if middle < 1 else levels >= middle  # the half that is least like the skin
    colour = picks[is_pure].mean(0)
    return lerp(PLAIN_RIMS.colour, colour, ramp(float(abs(colour - 1).max()), *_SHOWS))
