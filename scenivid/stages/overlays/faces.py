"""Finds where a face is drawn, so that the matte of the overlays doesn't uncover it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

import cv2
import numpy as np

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.filters import fill_outlines
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
from scenivid.imaging.windows import find_window
from scenivid.perception.faces.detection import search_squares
from scenivid.perception.matte import Matte
from scenivid.perception.people import PeopleModels
from scenivid.perception.person import HeadPlace
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.copy_guard import Tile
from scenivid.stages.overlays.tracking import Overlays

if TYPE_CHECKING:
    from scenivid.anime.faces.cast import Cast

# Distances from the middle of a face, in head units.
_FEATURES = 1.2
"""Includes the brows and the lips."""
_HEAD = (2.0, 1.8)
"""Includes the ears and the chin. The protection sets in between the two."""
_WINDOW = (4.5, 4.2)
"""The same for the hair, the neck and the background that a camera window shows with a face."""

_REDUCTION = 4
"""The factor by which the matte is reduced for those distances."""
_ENCLOSED = 0.7
"""The share of the features that the matte must enclose to be such a window."""
_LIKELY = 0.3
_LEAST_AREA = 12
"""The parser's probability of a face, and the least number of its pixels that must have it."""
_FACE_UNITS = 2.2
"""The longer side of those pixels."""


def find_faces(
    cast: Cast | None, matte: Matte | None, searched: Sequence[HeadPlace] = ()
) -> tuple[HeadPlace, ...]:
    """The faces of a frame, except for those that the user keeps. `searched` are those in its overlays.

    A person counts while their face isn't seen, because an overlay that fades out may be what hides it.
    """
    persons = cast.people.persons if cast else ()
    tracked = [one.place for one in persons if cast and cast.choices.get(one.number) is not None]
    parsed = [] if matte is None or matte.faces is None else _find_parsed(matte.faces)
    return (*tracked, *exclude_persons([*parsed, *searched], cast))


def exclude_persons(faces: Sequence[HeadPlace], cast: Cast | None) -> tuple[HeadPlace, ...]:
    """Those of the faces that belong to nobody in the cast."""
    persons = cast.people.persons if cast else ()
    return tuple(one for one in faces if not any(_contains(own.place, one) for own in persons))


def search_tiles(
    models: PeopleModels, pixel_aspect: float, source: Clip | StoredClip, tiles: Sequence[Tile]
) -> list[HeadPlace]:
    """The faces that the detector finds in tiles of a frame, however small they are."""
    canvas = Canvas.of(source).with_square_pixels(pixel_aspect)
    size = np.array(canvas.size[::-1])
    found = search_squares(models, canvas, ((tile.centre * size, tile.side * size[1]) for tile in tiles))
    return [HeadPlace(one.centre / size, one.unit / size) for one in found]


def map_protection(faces: Sequence[HeadPlace], overlays: Overlays) -> Plane | None:
    """1 where the source must not be copied, at the size of the overlays; None if they are nowhere near."""
    if not faces:
        return None
    size = tuple(-(-side // _REDUCTION) for side in overlays.opacity.shape)
    covered = cv.resize(overlays.opacity, size[::-1], interpolation=cv2.INTER_AREA)
    strokes = covered if overlays.on_card is None else cv.resize(overlays.on_card, size[::-1])
    enclosed = fill_outlines((strokes > 0).view(np.uint8))
    protected = np.zeros(size, np.float32)
    for face in faces:
        distances = _measure_distances(face, size)
        features = enclosed[distances < _FEATURES]
        is_window = features.size and features.mean() > _ENCLOSED
        np.maximum(protected, ramp(distances, *(_WINDOW if is_window else _HEAD)), out=protected)
    return resize(protected, overlays.opacity.shape) if protected[covered > 0].any() else None


def map_heads(faces: Sequence[HeadPlace], size: tuple[int, ...], is_window: bool = False) -> Plane:
    """1 on the heads of these faces, or on all that a camera window shows, at a height and width."""
    heads = np.zeros(size, np.float32)
    for face in faces:
        np.maximum(heads, ramp(_measure_distances(face, size), *(_WINDOW if is_window else _HEAD)), out=heads)
    return heads


def map_features(faces: Sequence[HeadPlace], size: tuple[int, ...]) -> Grey:
    """1 where one of the faces may have its eyes, brows, nostrils or lips, at a height and width."""
    return np.asarray(np.any([_measure_distances(one, size) < _FEATURES for one in faces], 0), np.uint8)


def _measure_distances(face: HeadPlace, size: tuple[int, ...]) -> Plane:
    """The distance of each pixel from the middle of a face, in head units, at a height and width."""
    x, y = (
        np.square(((np.arange(side) + 0.5) / side - middle) / unit, dtype=np.float32)
        for side, middle, unit in zip(size[::-1], face.centre, face.unit, strict=True)
    )
    return np.asarray(np.sqrt(x + y[:, None]))


def _find_parsed(faces: Plane) -> Iterator[HeadPlace]:
    """The places of the faces in the parser's matte, which include those that no detector finds."""
    is_face = faces > _LIKELY
    if not is_face.any():
        return
    rows, columns = find_window(is_face)
    _, _, boxes, _ = cv.connectedComponentsWithStats(is_face[rows, columns].view(np.uint8))
    size = np.array(faces.shape[::-1])
    for box in boxes[1:][boxes[1:, cv2.CC_STAT_AREA] >= _LEAST_AREA]:
        corner, sides = box[:2] + np.array([columns.start, rows.start]), box[2:4]
        yield HeadPlace((corner + sides / 2) / size, sides.max() / _FACE_UNITS / size)


def _contains(head: HeadPlace, part: HeadPlace) -> bool:
    return bool(np.linalg.norm((part.centre - head.centre) / head.unit) < _FEATURES)
