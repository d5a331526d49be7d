"""Draws a pet's own eye in flat colours. Coordinates are centred on it, upright, and in its radii."""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from scenivid.anime.faces.cel import Cel
from scenivid.anime.pets.patches import INK, POINTS, colour_luma, cover, mean_colour, with_luma
from scenivid.imaging.colour import luma_of
from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.geometry import Array, ellipse, lerp
from scenivid.imaging.ramps import ramp

_ENLARGEMENT = 0.25
_OPENING = 0.82
"""The size of what is inside the rim, relative to the outline."""
_LID = 0.11
"""By this share of the eye's half height, the upper rim is thicker and the lower one thinner."""
_IRIS_LUMA = ((0.0, 0.15, 0.4, 0.7), (0.19, 0.29, 0.6, 0.8))
"""Filmed and drawn."""
_IRIS_SATURATION = 1.5
_DARK_IRIS = (0.42, 0.24, 0.14)
"""Stands in for an iris that is too dark to show its hue."""
_SHADE = 0.62
_SHADE_DEPTH = 0.5
"""The factor on the iris under the upper lid, and the depth of that shadow, relative like `_LID`."""
_PUPIL = (0.05, 0.04, 0.07)
_WIDE_PUPIL = 0.46
"""The dilation of a pupil that can't be told from its iris."""
_DILATIONS = (0.2, 0.55)
_SLIT_HEIGHT = 0.56
"""The least height of a pupil, as a share of the eye's."""
_CATCHLIGHT = (1.0, 1.0, 1.0)
_CATCHLIGHT_PLACE = np.array([-0.27, -0.26])
_CATCHLIGHT_RADIUS = 0.23
"""Relative to half of the eye's size."""

_INNER = 0.72
"""The part of the outline in which colours are measured, clear of the rim and the fur."""
_IRIS_QUANTILES = (0.55, 0.88)
"""Of the luma. Below them is the pupil, and above them are reflections."""
_SHOWS_HUE = (0.2, 0.42)
"""The luma from which a filmed hue is more than noise or a reflection. Amber and green count sooner."""
_SHOWS_PUPIL = (0.04, 0.1)
"""The difference in luma from which a pupil can be told from its iris."""
_LIGHTER = (0.08, 0.2)
_REFLECTING = (0.74, 0.66)
"""An iris that is this much lighter than the other, but no lighter than this, only reflects a window."""
_OPEN = (0.35, 0.5)
"""Height divided by width, from which an eye has a catchlight."""


@dataclass(frozen=True, eq=False)
class EyeLook:
    """What is measured inside an eye."""

    iris: Array
    """The RGB of its paint."""
    gaze: Array
    """The x and y of the pupil."""
    dilation: float
    """The pupil's width, as a share of the eye's."""
    clarity: float
    """How well the pupil shows, 0..1."""

    def blend(self, other: EyeLook, paint_share: float, gaze_share: float) -> EyeLook:
        """The look that lies these shares of the way to another."""
        return EyeLook(
            lerp(self.iris, other.iris, paint_share),
            lerp(self.gaze, other.gaze, gaze_share),
            self.dilation + paint_share * (other.dilation - self.dilation),
            self.clarity + paint_share * (other.clarity - self.clarity),
        )

    def paired_with(self, other: EyeLook) -> EyeLook:
        """The look beside the head's other eye. Unequal pupils, or a squint, would look ill."""
        share = (other.clarity + 0.01) / (self.clarity + other.clarity + 0.02)
        luma = colour_luma(self.iris)
        lighter = ramp(luma - colour_luma(other.iris), *_LIGHTER)
        darker = ramp(colour_luma(other.iris) - luma, *_LIGHTER)
        unclear = share * (1 - self.clarity) * (1 - darker)  # two clear irises may differ
        iris = lerp(self.iris, other.iris, max(unclear, lighter * ramp(luma, *_REFLECTING)))
        return replace(self.blend(other, share, 0.7 * share), iris=iris)


def measure_eye(rgb: Array, outline: Array) -> EyeLook:
    """Read the colour and the gaze from the filmed eye, which is sampled at `POINTS`."""
    inside = cover(_INNER * outline)
    luma = gaussian_blur(luma_of(rgb), 1.0)
    # The lid shades the upper half, and the sky is reflected there.
    lower = inside & (POINTS[..., 1] > -0.15)
    filmed = mean_colour(rgb, luma, lower, _IRIS_QUANTILES)
    iris_luma = colour_luma(filmed)
    vivid = iris_luma + _IRIS_SATURATION * (filmed - iris_luma)
    drawn_luma = float(np.interp(iris_luma, *_IRIS_LUMA))
    _, green, blue = filmed.tolist()
    shows_hue = ramp(iris_luma + 3 * max(green - blue, 0), *_SHOWS_HUE)
    iris = lerp(with_luma(_DARK_IRIS, drawn_luma), with_luma(vivid, drawn_luma), shows_hue)
    return EyeLook(iris, *_measure_pupil(luma, outline, iris_luma))


def draw_eye(cel: Cel, outline: Array, look: EyeLook, strength: float, opacity: float) -> None:
    """Draw the rim, the iris with the lid's shadow, the pupil and one catchlight."""
    size = np.ptp(outline, axis=0) / 2
    half_width, half_height = size.tolist()
    cel = cel.through((1 + strength * _ENLARGEMENT) * np.eye(2, 3)).within(outline, 0.3)
    down = np.array([0, half_height])
    opening = _OPENING * outline + _LID * down
    inside = cel.clipped(cel.shape(opening))
    pupil_width = look.dilation * half_width
    pupil_height = max(look.dilation * size.max(), _SLIT_HEIGHT * half_height)
    catchlight = _CATCHLIGHT_RADIUS * size.min() * ramp(half_height / half_width, *_OPEN)
    with cel.group(opacity):
        cel.fill(outline, INK)
        cel.fill(opening, _SHADE * look.iris)
        inside.fill(opening + _SHADE_DEPTH * down, look.iris)
        inside.fill(ellipse(look.gaze, pupil_width, pupil_height), _PUPIL)
        if catchlight > 0:
            cel.fill(ellipse(look.gaze / 2 + _CATCHLIGHT_PLACE * size, catchlight, catchlight), _CATCHLIGHT)


def _measure_pupil(luma: Array, outline: Array, iris_luma: float) -> tuple[Array, float, float]:
    """The last three fields of `EyeLook`."""
    # Only what is darker than the iris on both sides counts, which leaves out the rim and the lid's shadow.
    lit = np.minimum(luma, iris_luma) * cover(0.9 * outline)
    from_left = np.maximum.accumulate(lit, 1)
    from_right = np.maximum.accumulate(lit[:, ::-1], 1)[:, ::-1]
    depth = (np.minimum(from_left, from_right) - lit) * cover(_INNER * outline)
    contrast = float(depth.max())
    clarity = ramp(contrast, *_SHOWS_PUPIL)
    if not clarity:
        return np.zeros(2), _WIDE_PUPIL, 0.0
    weights = ramp(depth, 0.3 * contrast, 0.7 * contrast).ravel()
    points = POINTS.reshape(-1, 2)
    centre = np.average(points, 0, weights)
    width = 4 * np.sqrt(np.average((points[:, 0] - centre[0]) ** 2, weights=weights))
    dilation = float(np.clip(width / np.ptp(outline[:, 0]), *_DILATIONS))
    return clarity * centre, _WIDE_PUPIL + clarity * (dilation - _WIDE_PUPIL), clarity
