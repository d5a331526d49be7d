"""Decides what a paint covers. It leaves small parts of another colour, such as a watch or lettering.

Each frame is examined on its own, with soft thresholds, so that similar frames get similar results.
Distances are those of `colours`, and lengths are in pixels at the inference size.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any

import cv2
import numpy as np

from scenivid.anime.drawing.barriers import Barriers, Resistance
from scenivid.anime.drawing.colours import Reduced, to_lightness
from scenivid.anime.drawing.paints import Tone
from scenivid.imaging.colour import LUMA, RGB_MATRIX, conversions
from scenivid.imaging.filters import gaussian_blur, masked_mean, square_kernel, weighted_sum
from scenivid.imaging.geometry import lerp
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
from scenivid.perception.matte import Matte, PaintedThing
from scenivid.stages.frame import Part
from scenivid.stages.objects.matching import ColouredThing, ColourMatch
from scenivid.stages.overlays.origins import average
from scenivid.stages.overlays.repainted import OldColours, replace_background
from scenivid.stages.pipeline import Stage

_SPREAD = square_kernel(2)
"""A matte's error, by which a paint spreads."""
_GAP = square_kernel(8)
"""A matte may leave out a ring or a strap of this width."""
_BEHIND_SIGMA = 6.0
"""The blur that continues a matte behind lettering, which the matte may leave out with the cloth between."""
_OTHER = (1.05, 1.35)
"""The mean distance of a surface over which it becomes a part. A tinted shadow is no surface of its own."""
_SURELY_OTHER = (2.2, 3.0)
"""The same for a single pixel. It needs no edges, so a part that motion blurs stays."""
_SURFACE = (60.0, 10.0)
"""The ranges of the blur that averages a surface up to its edges."""
_OUTSIDE = 0.8
"""The share by which distances grow outside the matte, where another colour is more likely."""
_SMALL = (0.5, 0.35)
"""The share of the thing over which other colours are small parts. More is a side or a light that is new."""
_SEAM = square_kernel(2)
"""Between two colours of a part, a mixture of this width may resemble the thing."""
_IN_LETTERING = (0.05, 0.3)
_EDGE = square_kernel(4)
_UNMIXED = (0.4, 0.75)
"""The reach of a letter's edge, and the share of its step over which a pixel belongs to the letter. A mixture
is painted, since it would leave a fringe of the old colour."""
_GLINT = square_kernel(3)
_GLITTER_SIGMA = 2.0
_GLITTER = (0.03, 0.055)
"""The size of a glint, the blur that joins glints, and their contrast over which they are metal."""
_FLARE = 0.2
"""Added to the luma of the skin, by which that contrast is divided so that it doesn't follow the light."""


@dataclass(eq=False)
class FitPaints(Stage):
    """Enter the paints in each frame's matte."""

    things: Sequence[ColouredThing]
    size: tuple[int, int]
    """The inference size."""
    keeps_captions: bool = True
    """Whether a later stage copies the captions. If not, the paints leave those of the drawing."""
    workers: int = 1
    name = "object paints"
    provides = "object paints"
    needs = ("objects", "print")
    uses = ("object overlays",)

    def __call__(self, part: Part) -> Part:
        if part.skipped:
            return part
        return replace(part, mattes=tuple(self._fit(part, index) for index in range(len(part.mattes))))

    def _fit(self, part: Part, index: int) -> Matte:
        matte, overlays = part.mattes[index], part.overlays[index]
        if matte.selected is None:
            return matte
        opacity = None if overlays is None else np.divide(overlays.opacity, 255, dtype=np.float32)
        printed, captions = (
            np.zeros(self.size, np.float32) if one is None else resize(one, self.size)
            for one in (matte.printed, opacity)
        )
        paints = {}
        for number, one in enumerate(self.things):
            if one.thing.colour and (match := one.match(part.source.part(index, index + 1), self.size)):
                spread, parts, letters = fit_paint(match, np.maximum(printed, captions)[match.window])
                if not self.keeps_captions:
                    letters = np.maximum(letters, _find_captions(match, captions[match.window]))
                planes = np.array([match.expand(plane) for plane in (spread, parts, letters)])
                paints[number] = PaintedThing(planes, one.thing.colour)
        return replace(matte, selected=replace(matte.selected, paints=paints))


def fit_paint(match: ColourMatch, lettering: Plane) -> tuple[Plane, Plane, Plane]:
    """Return the planes of `PaintedThing` in the match's window. `lettering` is 1 on print and captions."""
    matte = match.matte
    if lettering.any():
        matte = np.maximum(matte, lettering * masked_mean(matte, 1 - lettering, _BEHIND_SIGMA))
    distance = match.measure_distance()
    other = _find_other_colours(match.rgb, distance * (1 + _OUTSIDE * (1 - matte)))
    # The two overlap, or a part that reaches into lettering would get a seam of paint.
    letters = cv.dilate(ramp(lettering, *_IN_LETTERING), _EDGE) * _unmix_edges(other, distance)
    parts = (1 - lettering) * cv.morphologyEx(other, cv2.MORPH_CLOSE, _SEAM)
    if match.known.is_skin:
        parts = np.maximum(parts, _find_jewellery(match.rgb, matte))

    # Around the thing, the paint reaches a little into other colours, as the model's painting of it does.
    inner = cv.erode(cv.morphologyEx(matte, cv2.MORPH_CLOSE, _GAP), _SPREAD)
    parts = lerp(cv.erode(parts, _SPREAD), parts, inner)
    are_small = ramp(average(other, matte * (1 - lettering)), *_SMALL)
    return cv.dilate(matte, _SPREAD), np.asarray(are_small * parts), are_small * letters


def _find_captions(match: ColourMatch, opacity: Plane) -> Plane:
    """The strokes under a matte of overlays, also those that have a shade of the thing's colour."""
    filmed = np.tensordot(conversions(RGB_MATRIX)[0], match.rgb, 1).astype(np.float32)
    found = replace_background(filmed, filmed, opacity, OldColours(match.matte, match.map_colours()))
    return opacity * (found.strokes if found else 0)


def _find_other_colours(rgb: Plane, distance: Plane) -> Plane:
    of_surface = _average_surfaces(rgb, np.minimum(distance, _SURELY_OTHER[0]))
    return np.asarray(np.maximum(ramp(of_surface, *_OTHER), ramp(distance, *_SURELY_OTHER)))


def _unmix_edges(other: Plane, distance: Plane) -> Plane:
    """Move the borders of the other colours to where they have little of the thing's."""
    unmixed = ramp(distance / (cv.dilate(distance, _EDGE) + 1e-3), *_UNMIXED)
    return np.asarray(np.maximum(cv.erode(other, _EDGE), unmixed * cv.dilate(other, square_kernel(1))))


def _find_jewellery(rgb: Plane, matte: Plane) -> Plane:
    """Gold has the hue of skin, but thin lights and thin shadows lie side by side in it."""
    luma = weighted_sum(list(rgb), LUMA)
    lights, shadows = (
        gaussian_blur(cv.morphologyEx(luma, operation, _GLINT), _GLITTER_SIGMA)
        for operation in (cv2.MORPH_TOPHAT, cv2.MORPH_BLACKHAT)
    )
    glitter = np.minimum(lights, shadows) / (average(luma, matte) + _FLARE)
    usual = average(glitter, matte)  # the fingers of a distant hand are that thin too
    return np.asarray(cv.morphologyEx(ramp(glitter - usual, *_GLITTER), cv2.MORPH_CLOSE, _GLINT))


def _average_surfaces(rgb: Any, plane: Any) -> Plane:
    tone = Tone.from_rgb(rgb)
    image = Reduced(tone.luma, to_lightness(tone.luma), tone.hue, 0 * tone.luma)
    return np.asarray(Barriers.of(image, Resistance()).blur(plane[None], _SURFACE)[0])
