"""Finding faces in a frame. A detection may also be a dog or a wheel; the parser decides that later."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import Array, View
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.head import brighten
from scenivid.perception.matte import Matte
from scenivid.perception.people import FACE_SIDE, MESH_SIDE, YUNET_MULTIPLE, PeopleModels

_YUNET_INTERVAL = 8  # frames between two searches of the whole frame
_IDLE_INTERVAL = 32  # the same while the subject matte shows no skin, which it can miss
_SOME_SKIN = 0.4  # its largest value from which it shows some; the smallest faces that are drawn have 0.8
_YUNET_SIDES = (640, 960)  # limits of the longer side, which is halved: YuNet needs faces of 12 pixels
_TILE_INTERVAL = 2  # frames between two of BlazeFace's tiles, if there is no YuNet
_SPARE_TILE_INTERVAL = 16  # the same beside YuNet, which misses only rotated and huge faces
_SMALL_TILE = 0.42  # side of BlazeFace's tiles for small faces, as a fraction of the frame's longer side
_TILE_OVERLAP = 1.1  # the tiles' total length divided by the frame's
_NEARBY_UNITS = 6  # side of the square in which a lost face is looked for, in head units
_NEARBY_PX = 128  # YuNet's input size for that square; with less, it loses dark profiles
_PORTRAIT_UNITS = 11  # the side of that square for BlazeFace, which needs to see the shoulders of a profile
_EYE_VIEWS = ((_PORTRAIT_UNITS, False), (8, True))  # each side, and whether it is mirrored
_FAINT_SCORE = 0.25  # below this, its eyes are arbitrary
_OWN_EYES = 1.4  # head units from the middle of a face beyond which they are a neighbour's

_YUNET_BOX = 2.9  # the mean height of its boxes, in head units
_BLAZEFACE_BOX = 2.5  # the same for BlazeFace
_MESH_VIEW = 3.9  # side of the mesh model's first crop, in head units
_TURN_PENALTY = 0.2  # score per radian: an upright face is far more likely than one in a turned tile
_SAME_ROLL = 0.3  # the cosine above which two detections have the same orientation
_SAME_PLACE = 1.25  # head units within which two detections are of the same face


@dataclass(frozen=True, eq=False)
class FaceDetection:
    """The rough place of a face."""

    centre: Array
    """In pixels of the frame, [2]."""
    unit: float
    """An estimate of `Face.unit`."""
    roll: float
    """In radians."""
    score: float
    """The detector's probability, reduced if it was found in a turned tile."""

    @property
    def view(self) -> View:
        """The crop for the mesh model."""
        return View.square(self.centre, _MESH_VIEW * self.unit, MESH_SIDE, self.roll)


def is_worth_searching(matte: Matte | None, frames: int) -> bool:
    """Whether to call `search_frame`, `frames` into a shot. Footage without people is rarely searched."""
    return matte is None or frames % _IDLE_INTERVAL == 0 or bool(matte.skin.max() > _SOME_SKIN)


def search_frame(models: PeopleModels, source: Canvas, frames: int) -> list[FaceDetection]:
    """The results of the searches that are due `frames` into a shot; best first."""
    found = search_tiles(models, source, tiles_due(source.size, frames, models.has_yunet))
    if models.has_yunet and frames % _YUNET_INTERVAL == 0:
        found += _run_yunet(models, source, _whole_view(source.size))
    return _suppress_duplicates(found)


def search_nearby(models: PeopleModels, source: Canvas, expected: FaceDetection) -> list[FaceDetection]:
    """The faces around the place where one is expected; best first."""
    side = (_NEARBY_UNITS if models.has_yunet else _PORTRAIT_UNITS) * expected.unit
    return search_squares(models, source, [(expected.centre, side)], expected.roll)


def search_squares(
    models: PeopleModels, source: Canvas, squares: Iterable[tuple[Array, float]], roll: float = 0.0
) -> list[FaceDetection]:
    """The faces in squares with these centres and sides, in pixels; best first."""
    run, pixels = (_run_yunet, _NEARBY_PX) if models.has_yunet else (_run_blazeface, FACE_SIDE)
    views = (View.square(centre, side, pixels, roll) for centre, side in squares)
    return _suppress_duplicates([one for view in views for one in run(models, source, view)])


def detect_eyes(models: PeopleModels, source: Canvas, face: Face) -> Iterator[tuple[Array, float]]:
    """BlazeFace's two eyes in pixels of the frame, and its score, for each view in which it finds a face."""
    for units, mirror in _EYE_VIEWS:
        view = View.square(face.centre, units * face.unit, FACE_SIDE, face.roll, mirror)
        pairs, scores = models.eye_pairs(brighten(view.read(source, cv2.BORDER_CONSTANT)), _FAINT_SCORE)
        scores = scores * (units * np.linalg.norm(pairs.mean(1) - 0.5, axis=1) < _OWN_EYES)
        if scores.any():
            yield view.to_frame(np.average(pairs, 0, scores**2)), float(scores.max())


def search_tiles(models: PeopleModels, source: Canvas, tiles: list[View]) -> list[FaceDetection]:
    """BlazeFace's results, best first. A face that is seen in several orientations is listed in each."""
    return _suppress_duplicates([one for tile in tiles for one in _run_blazeface(models, source, tile)])


def tiles_due(size: tuple[int, int], frames: int, has_yunet: bool) -> list[View]:
    """Where BlazeFace looks, `frames` into a shot of this height and width: everywhere, then in turns.

    Both detectors find faces within about 45° of upright, and miss one that fills their input.
    """
    turn, waiting = divmod(frames, _SPARE_TILE_INTERVAL if has_yunet else _TILE_INTERVAL)
    if waiting:
        return []
    middle = np.array(size[::-1]) / 2
    longer = max(size)
    whole, *others = (View.square(middle, longer, FACE_SIDE, turns * np.pi / 2) for turns in range(4))
    others.append(View.square(middle, 2 * longer, FACE_SIDE))
    side = _SMALL_TILE * longer
    if side > FACE_SIDE and not has_yunet:
        rows, columns = (
            np.linspace(side / 2, one - side / 2, int(_TILE_OVERLAP * one / side) + 1) for one in size
        )
        others += [View.square(np.array([x, y]), side, FACE_SIDE) for y in rows for x in columns]
    if turn == 0:
        return [whole, *others]
    if has_yunet:
        return [[whole, *others][turn % (len(others) + 1)]]
    return [others[(turn - turn // 3) % len(others)] if turn % 3 else whole]


def _whole_view(size: tuple[int, int]) -> View:
    """YuNet's view of a frame of this height and width."""
    longer = max(size)
    scale = min(np.clip(longer / 2, *_YUNET_SIDES) / longer, 1)
    height, width = (int(np.ceil(side * scale / YUNET_MULTIPLE)) * YUNET_MULTIPLE for side in size)
    return View.over((0, 0, width / scale, height / scale), (height, width))


def _turn_of(tile: View) -> float:
    return float(np.arctan2(tile.matrix[1, 0], tile.matrix[0, 0]))


def _run_blazeface(models: PeopleModels, source: Canvas, tile: View) -> list[FaceDetection]:
    turned = _turn_of(tile)
    return [
        FaceDetection(
            centre=tile.to_frame(np.array([x, y])),
            unit=width * tile.scale * FACE_SIDE / _BLAZEFACE_BOX,
            roll=roll + turned,
            score=score - _TURN_PENALTY * abs(turned),
        )
        for x, y, width, roll, score in models.faces(tile.read(source, cv2.BORDER_CONSTANT))
    ]


def _run_yunet(models: PeopleModels, source: Canvas, view: View) -> list[FaceDetection]:
    found = []
    for points, score in zip(*models.yunet(view.read(source, cv2.BORDER_CONSTANT)), strict=True):
        eyes, _, mouth, box = np.split(points, [2, 3, 5])
        # In profile the eyes coincide, so the roll is taken from the line between them and the mouth.
        right, down = view.to_frame(mouth.mean(0)) - view.to_frame(eyes.mean(0))
        unit = np.ptp(box[:, 1]) * view.size[0] * view.scale / _YUNET_BOX
        found.append(FaceDetection(view.to_frame(box.mean(0)), unit, np.arctan2(-right, down), score))
    return found


def _suppress_duplicates(found: list[FaceDetection]) -> list[FaceDetection]:
    kept: list[FaceDetection] = []
    for one in sorted(found, key=lambda one: -one.score):
        if not any(_is_same(one, other) for other in kept):
            kept.append(one)
    return kept


def _is_same(one: FaceDetection, other: FaceDetection) -> bool:
    is_near = np.linalg.norm(one.centre - other.centre) < _SAME_PLACE * max(one.unit, other.unit)
    return bool(is_near and np.cos(one.roll - other.roll) > _SAME_ROLL)
