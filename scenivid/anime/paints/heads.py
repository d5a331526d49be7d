"""Measures the colours of the heads in one frame."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace

import numpy as np

from scenivid.imaging.colour import LUMA
from scenivid.imaging.geometry import Array, View, compose, invert, warp_affine
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.colours import CROP_PX, CROP_UNITS, TONES, LitSkin, PersonColours, head_view
from scenivid.perception.faces.cover import Cover
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.head import Head
from scenivid.perception.matte import Matte
from scenivid.perception.person import HeadPlace

_RADIUS = np.hypot(*(np.indices((CROP_PX, CROP_PX)) - (CROP_PX - 1) / 2)) * CROP_UNITS / CROP_PX
"""Each pixel's distance from the middle of a crop, in head units."""
_FACE = _RADIUS < 0.9
_AROUND_FACE = (_RADIUS > 1.0) & (np.indices(_RADIUS.shape)[0] < 0.7 * CROP_PX)
"""Where hair is measured. A beard lies below that."""
_WHOLE_HEAD = 2.5
"""The radius, in head units, within which the hair of a head without a face is measured."""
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
_COVER_BIAS = 4.0
_MAY_BE_DARK = (4.0, 5.5)
"""The steps that are added to a tone for each unit of `Cover.share`, and the estimated tone over which they
are. The less the model sees of a dark face, the nearer to a medium tone is its estimate."""


@dataclass(frozen=True, eq=False)
class FilmedHead:
    """A tracked face that the matte confirms."""

    face: Face
    crop: Array
    """Its `head_view` without its cover, RGB."""
    filmed: Array
    """As in `Swatches`."""
    hair_shows: float
    """0 if the hair's colour couldn't be measured, and 1 if it could."""
    covered: float
    """`Cover.share`."""
    covered_crop: Array
    """`crop` as it was filmed."""
    lit_skin: LitSkin = LitSkin()

    def estimate_colours(self, model: Callable[[Array], PersonColours]) -> PersonColours:
        """Painting a cover out can mislead the model too, so skin that may be dark gets the darker tone."""
        colours = model(self.crop)
        may_be_dark = ramp(colours.tone, *_MAY_BE_DARK)
        darker = max(model(self.covered_crop).tone - colours.tone, 0) if self.covered and may_be_dark else 0
        tone = min(colours.tone + may_be_dark * (darker + _COVER_BIAS * self.covered), float(TONES[-1]))
        margin = colours.tone_margin + ramp(self.face.unit, *_BLURRED)
        return replace(colours, tone=tone, tone_margin=margin, lit_skin=self.lit_skin)


def measure_head(head: Head, matte: Matte) -> FilmedHead | None:
    """Measure what is bare of a head; None if the matte has no skin there."""
    face = head.face
    view = head_view(face.centre, face.unit, face.roll)
    to_matte = invert(View.over((0, 0, *head.frame.size[::-1]), matte.size).matrix)
    skin, hair = (
        warp_affine(one, compose(to_matte, view.matrix), view.size) for one in (matte.skin, matte.hair)
    )
    if skin[_FACE].mean() < _LEAST_SKIN:
        return None
    cover = Cover.find(head)
    covered_crop = view.read(head.frame)
    crop = cover.paint_out(covered_crop, view)
    skin *= 1 - cover.on(view)
    hair *= ~head.find_overlays(view)
    filmed = [
        _average_lit(crop[_FACE], skin[_FACE]),
        _average_lit(crop[_AROUND_FACE], hair[_AROUND_FACE]),
    ]
    hair_shows = ramp(hair[_AROUND_FACE].mean(), *_SOME_HAIR)
    return FilmedHead(face, crop, np.array(filmed), hair_shows, cover.share, covered_crop)


def measure_hair(place: HeadPlace, rgb: Array, matte: Matte) -> tuple[Array, float]:
    """The filmed colour of the hair on a head that shows no face, and `FilmedHead.hair_shows`.

    Args:
        rgb: the frame on the grid of the matte, [3, h, w].
    """
    x, y = (
        (np.arange(side) + 0.5 - middle * side) / (unit * side)
        for side, middle, unit in zip(matte.size[::-1], place.centre, place.unit, strict=True)
    )
    radii = np.hypot(x, y[:, None])
    is_head = radii <= max(_WHOLE_HEAD, radii.min())
    hair = matte.hair[is_head]
    return _average_lit(rgb[:, is_head].T, hair), ramp(hair.mean(), *_SOME_HAIR)


def _average_lit(colours: Array, matte: Array) -> Array:
    purity = matte.astype(float) ** _PURITY + 1e-9
    hues = np.diff(np.log(colours + _FLARE))
    usual = np.quantile(hues, 0.5, axis=0, weights=purity, method="inverted_cdf")
    purity *= ramp(np.hypot(*(hues - usual).T), *_OTHER_HUE) + 1e-3
    order = np.argsort(colours @ LUMA, kind="stable")
    ranks = np.cumsum(purity[order])
    weights = np.diff((ranks / ranks[-1]).clip(*_LIT), prepend=_LIT[0])
    return np.asarray(np.average(colours[order], 0, weights))
