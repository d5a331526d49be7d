"""Where the places of a frame lie in paintings of other frames.

Paint is only ever sampled once, at such places: what moves from frame to frame are distances. These jump
where one thing ends and another begins, so they are never mixed across such a border.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.planes import Plane, cv
from scenivid.motion.dis import Dis
from scenivid.pixels import Bitmap

Mask = NDArray[np.bool_]
_JUMP = 0.75
"""Difference, in pixels, between what the nearest neighbour says and the mean of all four: above it, a border
lies between them."""
_ROW = 128
"""Places that are sampled side by side."""
_THINGS = 3.0
"""Difference, in pixels, from which neighbours belong to different things, not to one that is stretched."""


@dataclass(frozen=True, eq=False)
class Correspondences:
    """Where each pixel of a frame takes its paint."""

    shift: Plane
    """Distance (along, down) to its place in a painting as large as the frame, in pixels, [2, h, w]."""
    key: NDArray[np.int16]
    """Which painting, [h, w]."""
    own: Mask
    """Whether the painting shows this very place, not just something like it, [h, w]."""

    def where(self, mask: Mask, other: Correspondences) -> Correspondences:
        """These, but `other` where the mask holds."""
        return Correspondences(
            np.where(mask, other.shift, self.shift),
            np.where(mask, other.key, self.key),
            np.where(mask, other.own, self.own),
        )


def identity_map(size: tuple[int, ...], key: int) -> Correspondences:
    """The places of a painted frame itself."""
    return Correspondences(
        np.zeros((2, *size), np.float32), np.full(size, key, np.int16), np.ones(size, np.bool_)
    )


def compose(places: Correspondences, flow: Plane) -> Correspondences:
    """The places of another frame, whose pixels lie at `flow`, [2, h, w], in that of `places`."""
    shift = np.stack([_unmixed(sampled(part, flow), _nearest(part, flow)) for part in places.shift])
    return Correspondences(
        shift + flow, _nearest(places.key, flow), _nearest(places.own.view(np.uint8), flow) > 0
    )


def compose_upsampled(places: Correspondences, way: Plane) -> Correspondences:
    """The places of a frame, maybe a larger one, whose pixels lie at `way`, [2, H, W], in that of `places`.

    Where things meet, a pixel belongs to the one that has most of the four places around it.
    """
    scales = _scales(places, way)
    rows, columns = (np.arange(0.5, side, dtype=np.float32) for side in way.shape[1:])
    column = (way[0] + columns) / scales[0] - np.float32(0.5)
    row = (way[1] + rows[:, None]) / scales[1] - np.float32(0.5)

    def fetched(part: NDArray[Any], how: int = cv2.INTER_NEAREST) -> NDArray[Any]:
        return np.asarray(cv.remap(part, column, row, how, borderMode=cv2.BORDER_REPLICATE))

    shift = np.stack([fetched(part, cv2.INTER_LINEAR) for part in places.shift])
    shift *= scales
    shift += way
    made = Correspondences(shift, fetched(places.key), fetched(places.own.view(np.uint8)) > 0)
    meeting = np.flatnonzero(fetched(_meeting(places).view(np.uint8)))
    _put(made, meeting, places, way, _most_around)
    return made


def replace(made: Correspondences, where: Mask, places: Correspondences, way: Plane) -> None:
    """Put into a result of `compose_upsampled` what it would be with other places, where the mask holds."""
    _put(made, np.flatnonzero(where), places, way, _fetched)


def _put(
    made: Correspondences,
    at: NDArray[np.intp],
    places: Correspondences,
    way: Plane,
    fetch: Callable[[Correspondences, Plane, Plane], Correspondences],
) -> None:
    """Fill some pixels of `made`, given by their flat indices, with `fetch(places, column, row)`."""
    if not len(at):
        return
    scales, moves = _scales(places, way)[..., 0], way.reshape(2, -1).take(at, axis=1)
    middles = np.stack(np.divmod(at, way.shape[2])[::-1], dtype=np.float32) + np.float32(0.5)
    found = fetch(places, *((middles + moves) / scales - np.float32(0.5)))
    for plane, values in zip(
        (*made.shift, made.key, made.own),
        (*(found.shift * scales + moves), found.key, found.own),
        strict=True,
    ):
        plane.put(at, values)


def _fetched(places: Correspondences, column: Plane, row: Plane) -> Correspondences:
    """`_most_around`, but faster wherever only one thing lies around a position."""
    column, row = np.clip(column, 0, places.key.shape[1] - 1), np.clip(row, 0, places.key.shape[0] - 1)
    shift = np.stack([at_places(part, column, row, cv2.INTER_LINEAR) for part in places.shift])
    at = np.rint(row).astype(np.intp) * places.key.shape[1] + np.rint(column).astype(np.intp)
    found, meeting = (
        Correspondences(shift, places.key.take(at), places.own.take(at)),
        np.flatnonzero(_meeting(places).take(at)),
    )
    exact = _most_around(places, column[meeting], row[meeting])
    found.shift[:, meeting], found.key[meeting], found.own[meeting] = exact.shift, exact.key, exact.own
    return found


def sampled(picture: NDArray[Any], shift: Plane, how: int = cv2.INTER_LINEAR) -> NDArray[Any]:
    """A picture or a plane, each pixel fetched from a distance, [2, h, w]; mirrored beyond its border."""
    flags = how | cv2.WARP_RELATIVE_MAP
    return np.asarray(cv.remap(picture, shift[0], shift[1], flags, borderMode=cv2.BORDER_REFLECT_101))


def sample_exemplars(
    pictures: Sequence[Bitmap] | Mapping[int, Bitmap], places: Correspondences, how: int = cv2.INTER_LINEAR
) -> Bitmap:
    """Pictures of one size, by their number, each fetched where `places` name it."""
    first, *others = keys_of(places)
    made = sampled(pictures[first], places.shift, how)
    for number in others:
        at = np.flatnonzero(places.key == number)
        (row, column), (along, down) = (
            np.divmod(at, places.key.shape[1]),
            places.shift.reshape(2, -1).take(at, axis=1),
        )
        made[row, column] = at_places(pictures[number], column + along, row + down, how)
    return np.asarray(made, np.uint8)


def at_places(picture: NDArray[Any], column: Plane, row: Plane, how: int) -> NDArray[Any]:
    """A picture or a plane at some places, [n]; mirrored beyond its border."""
    count = len(row)  # OpenCV samples rows of less than 32768
    maps = [np.resize(part.astype(np.float32), (-(-count // _ROW), _ROW)) for part in (column, row)]
    found = np.asarray(cv.remap(picture, *maps, how, borderMode=cv2.BORDER_REFLECT_101))
    return found.reshape(-1, *picture.shape[2:])[:count]


def keys_of(places: Correspondences) -> list[int]:
    """The numbers of the paintings that are used."""
    least, most = int(places.key.min()), int(places.key.max())
    return [
        number for number in range(least, most + 1) if number in (least, most) or (places.key == number).any()
    ]


def inside(shift: Plane) -> Mask:
    """Whether pixels find their place within the picture."""
    height, width = shift.shape[1:]
    column = shift[0] + np.arange(width, dtype=np.float32)
    row = shift[1] + np.arange(height, dtype=np.float32)[:, None]
    return np.asarray((column > -0.5) & (row > -0.5) & (column < width - 0.5) & (row < height - 0.5))


def flow(search: Dis, one: Bitmap, other: Bitmap) -> Plane:
    """Distance of each pixel of a picture to its place in another, [2, h, w]."""
    return np.stack(cv2.split(search.between(_grey(one), _grey(other))))


def unlike(one: Bitmap, other: Bitmap, side: int = 7) -> Plane:
    """How far apart two pictures are around each pixel, mean difference of values from 0 to 255, [h, w]."""
    apart = cv.transform(cv2.absdiff(one, other), np.full((1, 3), 1 / 3, np.float32))
    return np.asarray(
        cv.blur(apart.astype(np.float32), (side, side), borderType=cv2.BORDER_REPLICATE), np.float32
    )


def _scales(places: Correspondences, way: Plane) -> Plane:
    """Width and height of a frame over those of a smaller one, [2, 1, 1]."""
    height, width = places.key.shape
    return np.array([way.shape[2] / width, way.shape[1] / height], np.float32)[:, None, None]


def _meeting(places: Correspondences) -> Mask:
    """Where the places around a pixel belong to different things."""
    around = np.ones((3, 3), np.uint8)
    steps = [cv2.morphologyEx(part, cv2.MORPH_GRADIENT, around) for part in (*places.shift, places.key)]
    return np.asarray((steps[0] > _THINGS) | (steps[1] > _THINGS) | (steps[2] > 0))


def _most_around(places: Correspondences, column: Plane, row: Plane) -> Correspondences:
    """The places at positions between pixels, [n], each of the thing that has most of the four around it."""
    height, width = places.key.shape
    column, row = np.clip(column, 0, width - 1), np.clip(row, 0, height - 1)
    left = np.minimum(np.floor(column), np.float32(width - 2))
    top = np.minimum(np.floor(row), np.float32(height - 2))
    first_of_four = top.astype(np.intp) * width + left.astype(np.intp)
    four = first_of_four + np.array([[0], [1], [width], [width + 1]])
    beside, below = column - left, row - top
    weight = np.stack(
        [(1 - beside) * (1 - below), beside * (1 - below), (1 - beside) * below, beside * below]
    )
    shift, key, every = (
        places.shift.reshape(2, -1).take(four, axis=1),
        places.key.take(four),
        np.arange(len(row)),
    )

    def like(one: NDArray[np.intp]) -> Mask:
        at = one * len(row) + every
        along, down = (np.abs(part - part.take(at)) for part in shift)
        return np.asarray((np.maximum(along, down) < _THINGS) & (key == key.take(at)))

    first = weight.argmax(axis=0)
    alike = like(first)
    other = (weight * ~alike).argmax(axis=0)
    chosen = np.where((weight * alike).sum(axis=0) < 0.5, other, first)
    weight *= like(chosen)
    mean = (shift * weight).sum(axis=1) / weight.sum(axis=0)
    own = places.own.reshape(-1)[four[chosen, every]]
    return Correspondences(mean.astype(np.float32), key[chosen, every], own)


def _nearest(part: NDArray[Any], flow: Plane) -> NDArray[Any]:
    return sampled(part, flow, cv2.INTER_NEAREST)


def _unmixed(mean: NDArray[Any], nearest: NDArray[Any]) -> Plane:
    """Means of neighbours, but the nearest one where they differ."""
    return np.asarray(np.where(cv2.absdiff(mean, nearest) > _JUMP, nearest, mean), np.float32)


def _grey(picture: Bitmap) -> Bitmap:
    return np.asarray(cv2.cvtColor(picture, cv2.COLOR_RGB2GRAY), np.uint8)
