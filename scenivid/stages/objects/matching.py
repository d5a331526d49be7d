"""Compares the pixels of a thing in a frame with the thing's own colours."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import combinations

import numpy as np

from scenivid.imaging.colour_set import ColourSet
from scenivid.imaging.filters import square_kernel
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.reduced_rgb import read_rgb
from scenivid.imaging.resampling import resize
from scenivid.imaging.windows import find_window
from scenivid.perception.matte import Matte, matte_planes, parser_input_size
from scenivid.perception.overlays import OverlayNetwork
from scenivid.perception.people_parser import Parser
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.objects.colours import OwnColours
from scenivid.stages.objects.things import Thing

_CORE = 0.9
"""The share of a matte's greatest opacity from which a pixel stands for the thing."""
_UNDER_OVERLAY = 0.1
"""The weight of such a pixel under a caption. It isn't 0, since the thing itself may look like a logo."""
_MARGIN = 48
"""The surroundings of a thing that are compared too, in pixels. A paint spreads less far."""
_SHARP_EDGE = square_kernel(2)
_BLURRED_EDGE = square_kernel(8)
"""How far from two of the colours a pixel of any colour, and one of their mixture, is on their edge."""
_PATTERN_REACH = square_kernel(5)
_PATTERNED = 0.3
"""A thing has a pattern if this share of it lies that near to two of its colours. A sash gives 0.1."""
_PATTERN_SHARE = 0.98
"""The share of it whose colours then count as its own."""


@dataclass(frozen=True, eq=False)
class ColourMatch:
    """A thing in one frame. The planes show only `window`."""

    known: ColouredThing
    size: tuple[int, int]
    """Height and width of the frame."""
    window: tuple[slice, slice]
    rgb: Plane
    matte: Plane

    @cached_property
    def relit(self) -> OwnColours:
        """The thing's colours in the light of this frame."""
        return self.known.colours.relight(self.rgb, _find_core(self.matte))

    @cached_property
    def distances(self) -> Plane:
        """From each colour, [K, h, w]. The light of the selection counts too, as two lights can meet."""
        selected, relit = (one.measure_distances(self.rgb) for one in (self.known.colours, self.relit))
        return np.asarray(np.minimum(selected, relit))

    def measure_distance(self) -> Plane:
        """The distance from the nearest colour. The edge between two of them counts as theirs."""
        distance = self.distances.min(0)
        for pair in map(list, combinations(range(len(self.distances)), 2)):
            mixture = OwnColours(self.relit.colours[pair].mean(0, keepdims=True))
            sharp, blurred = (
                np.maximum(*(cv.erode(one, edge) for one in self.distances[pair]))
                for edge in (_SHARP_EDGE, _BLURRED_EDGE)
            )
            blurred = np.maximum(blurred, mixture.measure_distances(self.rgb)[0])
            distance = np.minimum.reduce([distance, sharp, blurred])
        if (pattern := self.known.pattern) is not None:
            distance *= ~pattern.contains(np.moveaxis(self.rgb, 0, 2))
        return np.asarray(distance)

    def map_colours(self) -> list[Plane]:
        """For each colour, the matte of the pixels that are its shades."""
        nearest = np.minimum(self.distances.min(0), 1)
        return [self.matte * (one <= nearest) for one in self.distances]

    def expand(self, plane: Plane) -> Plane:
        """Return a plane of the whole frame, which is 0 outside the window."""
        whole = np.zeros(self.size, np.float32)
        whole[self.window] = plane
        return whole


@dataclass(frozen=True, eq=False)
class ColouredThing:
    """A thing with the colours that the frame of its selection shows."""

    thing: Thing
    colours: OwnColours
    is_skin: bool = False
    """Whether it is painted, and the people parser takes most of it for skin in that frame."""
    pattern: ColourSet | None = None
    """If it has a pattern of several colours, all that the frame shows. The rarer ones are no parts."""

    def match(self, source: Clip | StoredClip, size: tuple[int, int]) -> ColourMatch | None:
        """Examine one frame at a height and width; None if it doesn't show the thing."""
        if (matte := self.thing.matte(source.pts[0])) is None or not (matte := resize(matte, size)).any():
            return None
        rows, columns = window = find_window(matte > 0, _MARGIN)
        rgb = np.ascontiguousarray(read_rgb(source, size)[:, rows, columns])
        return ColourMatch(self, size, window, rgb, matte[window])


def learn_colours(things: Sequence[Thing], network: OverlayNetwork, parser: Parser) -> list[ColouredThing]:
    """Learn the colours of each thing, without those of the captions that cross it."""
    coloured = []
    for thing in things:
        assert thing.selected is not None
        image, matte = thing.selected
        rgb = np.divide(np.moveaxis(image, 2, 0), 255, dtype=np.float32, order="C")
        weight = _find_core(matte) * (1 - (1 - _UNDER_OVERLAY) * network(rgb).overlays)
        is_skin = thing.colour is not None and _shows_skin(rgb, matte, parser)
        colours = OwnColours.learn(rgb, weight)
        pattern = None
        if _has_pattern(rgb, weight, colours):
            pattern = ColourSet.of(np.moveaxis(rgb, 0, 2), weight > 0.5, _PATTERN_SHARE)
        coloured.append(ColouredThing(thing, colours, is_skin, pattern))
    return coloured


def _has_pattern(rgb: Plane, weight: Plane, colours: OwnColours) -> bool:
    """Whether the thing's colours are interleaved. Those of a shirt with a sash meet only along its edges."""
    distances = colours.measure_distances(rgb)
    areas = (distances <= np.minimum(distances.min(0), 1)) & (weight > 0)
    nearby = np.sum([cv.dilate(area.view(np.uint8), _PATTERN_REACH) for area in areas], 0)
    return bool(np.average(nearby > 1, weights=weight) > _PATTERNED)


def _shows_skin(rgb: Plane, matte: Plane, parser: Parser) -> bool:
    size = parser_input_size(*matte.shape)
    skin = Matte(*matte_planes(parser(np.dstack([resize(plane, size) for plane in rgb])))).skin
    return bool(np.average(skin, weights=resize(matte, skin.shape)) > 0.5)


def _find_core(matte: Plane) -> Plane:
    return np.asarray(matte >= _CORE * matte.max(), np.float32)
