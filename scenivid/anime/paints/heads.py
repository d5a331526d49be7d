"""Measures the colours of the heads in one frame."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace

import numpy as np

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import LUMA
from scenivid.imaging.geometry import Array, View, compose, invert, warp_affine
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.colours import CROP_PX, CROP_UNITS, PersonColours, head_view
from scenivid.perception.faces.face import Face
from scenivid.perception.matte import Matte

_RADIUS = np.hypot(*(np.indices((CROP_PX, CROP_PX)) - (CROP_PX - 1) / 2)) * CROP_UNITS / CROP_PX
"""Each pixel's distance from the middle of a crop, in head units."""
_FACE = _RADIUS < 0.9
_AROUND_FACE = (_RADIUS > 1.0) & (np.indices(_RADIUS.shape)[0] < 0.7 * CROP_PX)
"""Where hair is measured. A beard lies below that."""
_LIT = (0.4, 0.85)
"""The quantiles of luma between which colours are averaged: above the shadows and below the highlights."""
_LEAST_SKIN = 0.2
"""The matte's mean on a face. With less, there is nothing to paint."""
_SOME_HAIR = (0.02, 0.08)
"""The same around it, over which there comes to be enough hair to measure."""
_OTHER_HUE = (0.4, 0.2)
"""The distance from the median hue, in log RGB, over which a pixel counts. Face paint lies farther off."""
_FLARE = 0.08
"""Added to colours before their logarithm is taken."""
_PURITY = 4
"""Power of the matte in a pixel's weight. Its soft border holds other things."""
_BLURRED = (16, 6)
"""Pixels per head unit over which the margin of a skin tone grows by one step."""


@dataclass(frozen=True, eq=False)
class FilmedHead:
    """A tracked face that the matte confirms."""

    face: Face
    crop: Array
    """Its `head_view`, RGB."""
    filmed: Array
    """As in `Swatches`."""
    hair_shows: float
    """0 if the hair's colour couldn't be measured, and 1 if it could."""

    def estimate_colours(self, model: Callable[[Array], PersonColours]) -> PersonColours:
        colours = model(self.crop)
        return replace(colours, tone_margin=colours.tone_margin + ramp(self.face.unit, *_BLURRED))


def measure_head(source: Canvas, matte: Matte, face: Face) -> FilmedHead | None:
    """Measure a face of `source`; None if the matte has no skin there."""
    view = head_view(face.centre, face.unit, face.roll)
    to_matte = invert(View.over((0, 0, *source.size[::-1]), matte.size).matrix)
    skin, hair = (
        warp_affine(one, compose(to_matte, view.matrix), view.size) for one in (matte.skin, matte.hair)
    )
    if skin[_FACE].mean() < _LEAST_SKIN:
        return None
    crop = view.read(source)
    filmed = [
        _average_lit(crop[_FACE], skin[_FACE]),
        _average_lit(crop[_AROUND_FACE], hair[_AROUND_FACE]),
    ]
    return FilmedHead(face, crop, np.array(filmed), ramp(hair[_AROUND_FACE].mean(), *_SOME_HAIR))


def _average_lit(colours: Array, matte: Array) -> Array:
    purity = matte.astype(float) ** _PURITY + 1e-9
    hues = np.diff(np.log(colours + _FLARE))
    usual = np.quantile(hues, 0.5, axis=0, weights=purity, method="inverted_cdf")
    purity *= ramp(np.hypot(*(hues - usual).T), *_OTHER_HUE) + 1e-3
    order = np.argsort(colours @ LUMA, kind="stable")
    ranks = np.cumsum(purity[order])
    weights = np.diff((ranks / ranks[-1]).clip(*_LIT), prepend=_LIT[0])
    return np.asarray(np.average(colours[order], 0, weights))
