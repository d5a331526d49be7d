"""A smile with teeth, read from the image. Even a confident mesh closes blurred or turned lips.

Lengths are in head units, and a pair of thresholds is a ramp from "not at all" to "fully".
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.imaging.geometry import lerp
from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp
from scenivid.motion.handover import approach_share
from scenivid.perception.faces.accessory_model import rate_grin
from scenivid.perception.faces.fader import Fader
from scenivid.perception.faces.head import Head

_SURE_UNIT_PX = 60  # the mesh follows the lips of a larger face
_SURE_YAW = 0.5  # unless that is turned further than this
_GRINNING = (0.3, 0.6)  # the `Grin.evidence` at which a grin is given up, and taken up
_RATE = 0.5  # the weight of a new result in that, so that no single frame switches
_SPACING_S = 0.1  # between two results, unless a grin may be beginning or ending
_FADE_S = 0.1

# The mesh also takes the open mouth of speech for a smile.
_NO_GRIN = (0.15, 0.03)  # `Grin.evidence`
_OPEN = (0.05, 0.09)  # `Face.gap`
_NO_LAUGH = (0.9, 0.6)  # `Face.smile`; a laugh may hide its teeth
_DENIAL_S = 0.3  # a time constant that outlasts a syllable

# The model misses the teeth of dim, turned heads. Gloss on a lip resembles them, so they need a second sign.
_TEETH = (0.03, 0.1)  # `_measure_teeth`
_TURNED = (0.35, 0.55)  # the yaw
_SMILING = (0.2, 0.45)  # the mesh's smile
_SUSPECTED = (0.1, 0.22)  # the model's result
_PROFILE = (0.7, 0.9)  # the yaw of a head that has no mesh
_PROFILE_SHARE = 0.5  # its teeth must be clearer instead

# Where they are looked for.
_USUAL_MOUTH = (0, 0.6)  # from the middle of a face
_PATCH = np.dstack(np.meshgrid(np.linspace(-1, 1, 9), np.linspace(-0.26, 0.26, 27)))  # x is in half widths
_NARROWEST = 0.1  # half a width; less would only be the background between the lips of a profile
_TEETH_ROWS = slice(7, 18)  # of that patch, without the lower lip
_TALLEST = np.ones((9, 1), np.uint8)
_ON_MOUTH = 0.5  # `Head.mouth`
_UNCOVERED = 0.7  # `Head.visible`
_REDNESS_GAIN = 2.0  # a contrast in redness counts as much as this many times one in brightness
_LEAST_REDNESS = 0.1  # of skin, in the units of `Head.relative`
_ACROSS = 0.4  # a quantile, so that they must show in most columns


@dataclass(frozen=True)
class Grin:
    """What is known about the grin of one face."""

    shown: Fader = Fader()
    evidence: float = 0.0
    """Its filtered probability."""
    unchecked_s: float = _SPACING_S
    """The time since that was last measured."""
    denied: float = 0.0
    """1 while the lips are parted, and clearly not in a grin."""


def follow_grin(head: Head, before: Grin | None, smile: float | None, yaw: float, elapsed_s: float) -> Grin:
    """The model runs only where the mesh is unreliable, and until a grin that it has found ends.

    Args:
        smile: that of the mesh, corrected for the `yaw`; None without a mesh.
    """
    face = head.face
    last = before or Grin()
    evidence = last.evidence
    unchecked_s = last.unchecked_s + elapsed_s
    is_reliable = smile is not None and face.unit > _SURE_UNIT_PX and abs(yaw) < _SURE_YAW
    is_due = unchecked_s >= _SPACING_S and (last.shown.on or not is_reliable)
    is_suspected = not last.shown.on and smile is not None and smile > _SMILING[0] and abs(yaw) > _TURNED[1]
    if is_due or is_suspected or _GRINNING[0] < evidence < _GRINNING[1]:
        evidence = float(lerp(evidence, _rate(head, smile, yaw), _RATE if before else 1))
        unchecked_s = 0.0
    shown = last.shown.follow(ramp(evidence, *_GRINNING), elapsed_s / _FADE_S if before else 1.0)
    denied = 0.0
    if smile and not is_reliable:
        denied = ramp(evidence, *_NO_GRIN) * ramp(face.gap, *_OPEN) * ramp(face.smile, *_NO_LAUGH)
    denied = float(lerp(last.denied, denied, approach_share(elapsed_s, _DENIAL_S) if before else 1))
    return Grin(shown, evidence, unchecked_s, denied)


def _rate(head: Head, smile: float | None, yaw: float) -> float:
    """The probability of a grin in this frame."""
    rating = rate_grin(head)
    if smile is None:
        sign = _PROFILE_SHARE * ramp(abs(yaw), *_PROFILE)
    else:
        sign = max(ramp(smile, *_SMILING), ramp(rating, *_SUSPECTED)) * ramp(abs(yaw), *_TURNED)
    return max(rating, ramp(sign * _measure_teeth(head), *_TEETH)) if sign else rating


def _measure_teeth(head: Head) -> float:
    """The contrast of a band across the parser's mouth that is brighter and paler than the lips around it."""
    centre, spread = head.grid.measure_blob(head.mouth**2, head.probes.mean(0) + _USUAL_MOUTH)
    points = centre + _PATCH * (max(spread[0], _NARROWEST), 1)
    brightness, redness, _ = np.moveaxis(head.at(head.relative, points).astype(np.float32), 2, 0)
    brighter, paler = (
        cv.morphologyEx(one.copy(), cv2.MORPH_TOPHAT, _TALLEST) for one in (brightness, -redness)
    )
    whiteness = redness / min(head.white[1], -_LEAST_REDNESS)
    band = np.min([brighter, _REDNESS_GAIN * paler, whiteness], 0)
    band *= (head.at(head.mouth, points) > _ON_MOUTH) & (head.at(head.visible, points) > _UNCOVERED)
    return float(np.quantile(band[_TEETH_ROWS].max(0), _ACROSS))
