"""Removes the faces from a matte that may have slipped onto them.

The parser looks at each head that the matte touches, in that very frame: the labels of the face tracker lag
behind a thing that moves in front of a face. The parser's border is rough, and it takes a smooth product for
skin, so colours decide there. Within a head, only these pixels pass:

| Where the parser sees | What passes |
|---|---|
| no part of the person's skin | all |
| skin beside the face | what has a colour of the thing, or none of the face |
| the border of the face | what has a colour of the thing, and none of the face |
| a feature, or the inside of the face | nothing |

If the parser finds no face, which may be hidden or missed, only the thing's colours pass. If the matte has a
good part of the face, nothing does. Lengths are in head units.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cached_property

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour_set import ColourSet
from scenivid.imaging.filters import gaussian_blur, square_kernel
from scenivid.imaging.geometry import View, invert, warp_affine
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.resampling import resize
from scenivid.perception.faces.head import COARSE_GRID, FINE, FINE_GRID, brighten
from scenivid.perception.people_parser import BROW, EYE, FACE, FACIAL_HAIR, GLASSES, MOUTH, SKIN, Parser
from scenivid.perception.person import HeadPlace
from scenivid.stages.objects.things import contains_face
from scenivid.stages.overlays.faces import map_features, map_heads

Region = NDArray[np.bool_]

_CROP_SIDE = 5.6
"""Of the square that the parser sees, as in the face tracker."""
_IN_CROP = HeadPlace(np.full(2, 0.5), np.full(2, 1 / _CROP_SIDE))
_BORDER = 0.3
"""How far the parser may miss the border of a face."""
_SLIVER = 0.03
"""Half the width of a refused strip that is only the blurred edge of the thing."""
_PRINT = 0.15
"""The same for its print or a caption, where only colours decide. A face is wider."""
_MARGIN = 0.09
"""Around all other refused pixels. It also closes what has the thing's colour by chance, such as a tooth."""
_SKIN = 0.9
"""The share of a face whose colours count as its skin's, which leaves out highlights and teeth."""
_THING = 0.995
"""The same for the undisputed part of a thing, which includes a small cap."""
_FAINT = 0.1
"""The opacity from which a matte claims a pixel."""
_SEEN = 0.1
"""The share of the features' circle that the parser must take for a face to have found it."""
_SLIPPED = 0.3
"""The share of the face in that circle from which a matte has slipped onto it."""


@dataclass(frozen=True, eq=False)
class HeadCrop:
    """The square around a face in one frame. It is parsed when it is first needed."""

    place: HeadPlace
    source: Canvas
    open_parser: Callable[[], Parser]

    def admit(self, matte: Plane, colours: ColourSet) -> Plane:
        """The matte of a thing with these colours, without what may be this face."""
        view = self._view(matte.shape)
        head = map_heads([_IN_CROP], view.size)
        claimed = warp_affine(matte, view.matrix, view.size) > _FAINT
        if not head[claimed].any():
            return matte
        middle = map_features([_IN_CROP], view.size) > 0
        shown = self._face & middle
        if shown.sum() < _SEEN * middle.sum():
            refused = self._ignore_lines(~colours.contains(self._image), claimed, _PRINT)
        elif (claimed & shown).sum() > _SLIPPED * shown.sum():
            return withhold_head(matte, self.place)
        else:
            refused = self._ignore_lines(self._find_refused(claimed, colours), claimed, _SLIVER)
        withheld = np.maximum(cv.dilate(refused, self._kernel(_MARGIN)), self._inner_face)
        withheld = head * gaussian_blur(withheld.astype(np.float32), FINE)
        withheld = warp_affine(withheld, invert(view.matrix), matte.shape, cv2.BORDER_CONSTANT)
        return np.asarray(matte * (1 - withheld))

    def _find_refused(self, claimed: Region, colours: ColourSet) -> Region:
        """What may be the face, its ears or its neck, if the parser sees that face."""
        image, face = self._image, self._face
        like_skin = ColourSet.of(image, self._find(FACE) & ~claimed, _SKIN).contains(image)
        like_thing = ColourSet.of(image, claimed & ~face & ~like_skin, _THING).contains(image)
        is_own = colours.contains(image)
        on_face = face & (like_skin | ~(like_thing | is_own))
        beside_face = self._find(FACE, SKIN) & like_skin & ~is_own
        return self._inner_face | self._find(EYE, BROW, MOUTH) | on_face | beside_face

    def _ignore_lines(self, refused: Region, claimed: Region, radius: float) -> Grey:
        """The claimed pixels that are refused, except for thin lines along those that pass."""
        disputed = (claimed & refused).view(np.uint8)
        broad = cv.morphologyEx(disputed, cv2.MORPH_OPEN, self._kernel(radius))
        near = cv.dilate((claimed & ~refused).view(np.uint8), self._kernel(radius), iterations=2)
        return np.asarray(broad | (disputed > near))

    @cached_property
    def _side(self) -> int:
        """In pixels of the crop. A small head needs fewer, and a frame may hold many."""
        is_small = _CROP_SIDE * self.place.unit[1] * self.source.size[0] < FINE_GRID.parser_side
        return (COARSE_GRID if is_small else FINE_GRID).parser_side

    @cached_property
    def _image(self) -> Plane:
        return self._view(self.source.size).read(self.source)

    @cached_property
    def _classes(self) -> Plane:
        return self.open_parser()(brighten(self._image))

    @cached_property
    def _face(self) -> Region:
        return self._find(FACE, FACIAL_HAIR, GLASSES)

    @cached_property
    def _inner_face(self) -> Region:
        return np.asarray(cv.erode(self._face.view(np.uint8), self._kernel(_BORDER)) > 0)

    def _find(self, *classes: int) -> Region:
        return resize(self._classes[list(classes)].sum(0), (self._side, self._side)) > 0.5

    def _view(self, size: tuple[int, ...]) -> View:
        """The crop on a plane of the whole frame with this height and width."""
        reach = _CROP_SIDE / 2 * self.place.unit
        corners = np.array([self.place.centre - reach, self.place.centre + reach])
        return View.over(corners * size[::-1], (self._side, self._side))

    def _kernel(self, radius: float) -> Grey:
        return square_kernel(radius * self._side / _CROP_SIDE)


def guard_matte(matte: Plane, colours: ColourSet, heads: Sequence[HeadCrop]) -> Plane:
    """The matte of a thing with these colours, without what may be one of the faces."""
    for head in heads:
        matte = head.admit(matte, colours)
    return matte


def withhold_head(matte: Plane, place: HeadPlace) -> Plane:
    """The matte without a head. If it contains the face, the hair and the neck are removed too."""
    return matte * (1 - map_heads([place], matte.shape, is_window=contains_face(matte, place)))
