"""The paints of a face, derived from the colours that the style gave its skin."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.effects.people.geometry import Array, mix
from scenivid.effects.people.matte import SkinMatte
from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import ramp

_SHADE, _INK = np.array([0.86, 0.76, 0.75]), (0.17, 0.12, 0.15)
_LINE = (0.14, 0.09, 0.09), (0.36, 0.22, 0.22)
"""Factors of the skin's RGB. Its shadow and its lines are redder; dark skin has darker lines."""
_LIGHT_SKIN, _COLOURED = (0.3, 0.7), (0.04, 0.16)  # ramps of the skin's luma and of the style's chroma
_WHITE, _HIGHLIGHT = ((0, 0.22, 0.34, 0.62, 0.8, 1), (0.04, 0.37, 0.62, 0.73, 0.87, 0.99)), 1.15
"""The level of white by the skin's brightest channel, and the factor of a reflection."""
_WHITE_TINT = (0.2, 0.55, 0.8), (0.65, 0.26, 0.16)  # the skin's share in it; large under a coloured lamp
_DARK_IRIS, _PALE_IRIS, _GLARE = (0.3, 0.18, 0.13), (0.26, 0.54), 0.7  # a ramp of luma; its factor in glasses
_IRISES = (0.3, 0.49, 0.72), (0.36, 0.5, 0.62), (0.4, 0.48, 0.3), (0.52, 0.34, 0.17)
_WARMTHS = -0.05, 0.13, 0.29, 0.42  # red minus blue of each, divided by luma: next to skin, grey looks blue


@dataclass(frozen=True, eq=False)
class FacePalette:
    """The colours of one face, RGB in 0..1."""

    skin: Array
    shade: Array
    line: Array
    ink: Array
    """Lashes and pupils."""
    white: Array
    """White in this light: dim in a dark room, and tinted by a coloured lamp."""
    highlight: Array
    saturation: float
    """1, or less where the source has no colour or the style removes it."""

    def of(self, relative: Array) -> Array:
        """Convert a colour that is relative to the skin's to RGB."""
        return np.asarray((self.skin * relative).clip(0, 1))


def measure_palette(styled: Array, matte: SkinMatte) -> FacePalette:
    """The paints for a face, from the stylized frame on its head grid, RGB."""
    weights = matte.lit.ravel() + 1e-6
    skin = np.einsum("i,ic", weights, styled.reshape(-1, 3)) / weights.sum()
    peak = float(skin.max()) + 1e-3
    saturation = ramp(np.percentile(np.ptp(styled[::4, ::4], axis=2), 90) / peak, *_COLOURED)
    shade = skin * mix(_SHADE @ LUMA, _SHADE, saturation)
    line = skin * mix(*_LINE, ramp(skin @ LUMA, *_LIGHT_SKIN))
    white = np.interp(peak, *_WHITE) * mix(1, skin / peak, np.interp(np.median(skin) / peak, *_WHITE_TINT))
    return FacePalette(skin, shade, line, skin * _INK, white, np.minimum(white * _HIGHLIGHT, 1), saturation)


def iris_colour(filmed: Array, glasses: bool) -> Array:
    """A vivid paint for an iris. The hue of a dark one is only what it mirrors, so that is brown."""
    luma = float(filmed @ LUMA)
    pale = [
        np.interp((filmed[0] - filmed[2]) / (luma + 1e-3), _WARMTHS, one) for one in np.transpose(_IRISES)
    ]
    return mix(_DARK_IRIS, pale, ramp(luma * _GLARE**glasses, *_PALE_IRIS))
