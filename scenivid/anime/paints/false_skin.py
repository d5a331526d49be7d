"""Finds what the matte mistakes for skin, such as a sofa, a floor or a pet.

Neither colour nor size tells that alone: a palm or a shadow differs from the face, and a bare chest is wide.
So the wider a surface is, the closer it must be to the filmed colour of the face. Colours are compared as
ratios, which treats all skin tones alike.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import fast_blur, ramps
from scenivid.imaging.geometry import lerp
from scenivid.imaging.joint_bilateral import joint_bilateral
from scenivid.imaging.planes import Plane
from scenivid.imaging.recursive import recursive_blur
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.sampler import FlowSampler

_OPPONENTS = np.array([LUMA, [1, -1, 0], [0, 1, -1]], np.float32)
"""From log RGB to brightness, redness and yellowness."""
_FLARE = 0.04
"""Added to colours before their logarithm is taken."""
_NOISE_PX = 0.6
"""A blur that keeps grain from dividing a surface."""
_EDGE = np.array([0.08, 0.024, 0.048], np.float32)[:, None, None]
"""The steps of `_OPPONENTS` between two pixels that weaken their link to 1 / e."""
_STRONGEST_EDGE = 8.0
"""In squares of such steps. More would lead to subnormal numbers, which are slow."""
_RIM = 0.25
"""In the same unit, the edge beside which a pixel counts a quarter for its surface."""
_LEAST_WEIGHT = 1e-3
_REACHES = (3.0, 1.5)
"""Of the blurs within a surface, in head units. The second removes the streaks of the first."""
_WIDE = 1.5
"""The width, in head units, beyond which a surface becomes no more doubtful, since it may be a torso."""
_DARK = (0.35, 0.55)
"""A ramp of the log brightness by which a patch is darker than the face."""
_PATCH_SIGMA = 0.8
_PATCH_SHARE = (0.3, 0.6)
"""A blur in head units, and what remains of a patch that is wider than the shaded side of an arm."""
_PATCH_WIDTH = 0.8
"""The width that it then counts as."""

# The differences from the face that count as 1. Being brighter doesn't count, since a face is often shaded.
_DARKER = 0.4
_OTHER_REDNESS = 0.3
_OTHER_HUE = 0.2
"""Of redness minus yellowness, which changes little from a face to a palm."""

_IMPLAUSIBLE = (1.1, 1.4)
"""A ramp of that difference times the root of the width. About 99 % of labelled arms lie below it."""
_SPREAD = 0.25
"""Head units between the samples from which a rim or a crease takes the rating of its surface."""
_OWN_COLOUR = (0.5, 0.9)
"""A ramp of one pixel's difference. Below it, a finger keeps its paint whatever lies behind it."""
_HYSTERESIS = 0.4
"""How far `_IMPLAUSIBLE` moves in favour of the previous decision."""
_OTHER_CONTENT = (0.04, 0.12)
"""The difference in RGB from the warped frame over which that decision is dropped."""
_SOME_SKIN = (0.05, 0.3)
"""A ramp of the matte's skin, over which a pixel is judged."""


@dataclass(frozen=True, eq=False)
class FalseSkin:
    """The decision for one frame, at the size of its matte."""

    image: Plane
    """The source as RGB, [3, h, w]."""
    known: Plane
    """1 where a decision has been made, [h, w]."""
    rejected: Plane
    """The share of the matte's skin that is something else, [h, w]."""

    @classmethod
    def undecided(cls, image: Plane) -> FalseSkin:
        return cls(image, np.zeros_like(image[0]), np.zeros_like(image[0]))

    def carry(self, image: Plane, motion: PlaneMotion | None, gain: float) -> FalseSkin:
        """Warp the decision onto the next frame, which is brighter by `gain`."""
        planes = np.array([self.known, self.known * self.rejected, *self.image])
        if motion is not None:
            planes = FlowSampler(np.moveaxis(motion.flow, 2, 0), image.shape[1:]).linear_planes(list(planes))
        known, rejected = planes[:2]
        rejected[rejected < _LEAST_WEIGHT] = 0  # it would decay into subnormal numbers
        changed = ramps(abs(image - gain * planes[2:]).max(0), *_OTHER_CONTENT)
        return FalseSkin(image, known * (1 - changed), rejected / np.maximum(known, _LEAST_WEIGHT))

    def update(self, skin: Plane, face: Plane, unit_px: float, share: float) -> FalseSkin:
        """Replace a share of a carried decision, and decide the rest of the frame at once.

        Args:
            skin: that of the matte.
            face: the filmed RGB of each pixel's owner, [3, h, w].
            unit_px: pixels per head unit.
        """
        judged = ramps(skin, *_SOME_SKIN)
        colours = np.array([fast_blur(plane, _NOISE_PX) for plane in _to_opponents(self.image)])
        face = _to_opponents(face)
        means, widths = _measure_surfaces(colours, unit_px)
        widths = widths.clip(_measure_dark_patches(judged, face[0] - colours[0], unit_px), _WIDE)
        doubt = _rate_difference(means - face) * np.sqrt(widths)
        weights = judged * widths + _LEAST_WEIGHT
        sums, weights = joint_bilateral(
            np.array([weights * doubt, weights]), self.image, self.image, max(round(_SPREAD * unit_px), 1)
        )
        bias = _HYSTERESIS * self.known * (2 * self.rejected - 1)
        rejected = ramps(sums / weights + bias, *_IMPLAUSIBLE)
        rejected *= ramps(_rate_difference(colours - face), *_OWN_COLOUR)
        return replace(self, known=judged, rejected=lerp(rejected, self.rejected, (1 - share) * self.known))


def _to_opponents(rgb: Plane) -> Plane:
    return np.asarray(np.einsum("oc,chw->ohw", _OPPONENTS, np.log(rgb + np.float32(_FLARE))))


def _rate_difference(difference: Plane) -> Plane:
    brighter, redder, yellower = difference
    darker = np.minimum(brighter, 0) / _DARKER
    hue = (redder - yellower) / _OTHER_HUE
    return np.asarray(np.sqrt(darker**2 + hue**2 + (redder / _OTHER_REDNESS) ** 2))


def _measure_dark_patches(skin: Plane, darker: Plane, unit_px: float) -> Plane:
    """The least width of each pixel's surface, since noise and creases break up a dark one."""
    share = fast_blur(skin * ramps(darker, *_DARK), _PATCH_SIGMA * unit_px)
    return np.asarray(_PATCH_WIDTH * ramps(share, *_PATCH_SHARE))


def _measure_surfaces(colours: Plane, unit_px: float) -> tuple[Plane, Plane]:
    """The mean colour of the smooth area around each pixel, and its width in head units."""
    steps = (np.diff(colours, axis=axis, append=colours.take([-1], axis)) / _EDGE for axis in (1, 2))
    edges = np.array([np.minimum((step**2).sum(0), _STRONGEST_EDGE) for step in steps])
    weights = 1 / (1 + fast_blur(edges.sum(0), 1.0) / _RIM) ** 2 + _LEAST_WEIGHT
    y, x = np.indices(weights.shape, np.float32) / unit_px
    planes = weights * np.array([np.ones_like(x), x, y, x * x, y * y, x * y, *colours])
    for reach in _REACHES:
        down, right = np.exp(-1 / (reach * unit_px) - edges[:, None])
        planes = recursive_blur(planes, down, right, reach * unit_px)
    x, y, xx, yy, xy, *means = planes[1:] / planes[0]
    xx, yy, xy = xx - x * x, yy - y * y, xy - x * y
    # The smaller eigenvalue of the covariance. A strip of width w has w² / 12.
    variance = (xx + yy) / 2 - np.sqrt(((xx - yy) / 2) ** 2 + xy**2)
    return np.array(means), np.sqrt(12 * variance.clip(0))
