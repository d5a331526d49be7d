"""Tells the selected things from the captions and logos that lie above them."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from scenivid.imaging.filters import square_kernel, to_uint8
from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.frame import Part
from scenivid.stages.objects.matching import ColouredThing, ColourMatch
from scenivid.stages.overlays.repainted import OldColours
from scenivid.stages.overlays.tracking import Overlays
from scenivid.stages.pipeline import Stage

_MISTAKEN = (0.3, 0.45)
"""The share of one of a thing's colours under the overlays over which these are the thing itself. A white
caption on a white shirt covers less."""
_LEAST_AREA = 0.1
"""The share of the thing that is added to the area of that colour, since the frame may hide most of it."""
_HALO = square_kernel(5)
"""How far the matte of the overlays reaches beyond what the network has seen, in its pixels."""
_BORDER = square_kernel(2)
"""The border of a thing, whose mixed colours are no caption."""


@dataclass(eq=False)
class ExcludeObjects(Stage):
    """Remove the things from each frame's overlays. The network takes a flat red ball for a logo."""

    things: Sequence[ColouredThing]
    workers: int = 1
    name = "object overlays"
    provides = "object overlays"
    needs = ("overlays",)
    uses = ("persons",)

    def __call__(self, part: Part) -> Part:
        overlays = (self._exclude(part.source.part(at, at + 1), one) for at, one in enumerate(part.overlays))
        return replace(part, overlays=tuple(overlays))

    def _exclude(self, source: Clip | StoredClip, overlays: Overlays | None) -> Overlays | None:
        for thing in self.things:
            if overlays is not None and (match := thing.match(source, overlays.size)):
                overlays = _remove_thing(overlays, match)
        return overlays


def find_old_colours(
    things: Sequence[ColouredThing], source: Clip | StoredClip, size: tuple[int, int]
) -> OldColours | None:
    """Map the colours that the paints replace in one frame, at a height and width; None if it has none."""
    painted = (one for one in things if one.thing.colour is not None)
    if not (matches := [match for one in painted if (match := one.match(source, size))]):
        return None
    matte = np.max([match.expand(match.matte) for match in matches], 0)
    return OldColours(matte, [match.expand(one) for match in matches for one in match.map_colours()])


def _remove_thing(overlays: Overlays, match: ColourMatch) -> Overlays:
    is_marked = overlays.opacity[match.window] > 0
    if not match.matte[is_marked].any():
        return overlays
    mistaken = np.zeros_like(match.matte)
    for area in match.map_colours():
        share = area[is_marked].sum() / (area.sum() + _LEAST_AREA * match.matte.sum())
        mistaken += area * ramp(float(share), *_MISTAKEN)
    # What has another colour, or continues beyond the thing, is a caption. It keeps its own halo.
    removed = cv.dilate(mistaken, _HALO)
    is_other = (cv.erode(match.matte, _BORDER) > 0.5) & (mistaken == 0)
    captions = is_marked & (is_other | (removed == 0))
    kept = 1 - match.expand(removed * (1 - cv.dilate(captions.view(np.uint8), _HALO)))
    planes = overlays.opacity, overlays.fixed, overlays.certain
    opacity, fixed, certain = (to_uint8(one * kept, 1) for one in planes)
    return replace(overlays, opacity=opacity, fixed=fixed, certain=certain)
