"""A neighbour's face in a head's crop."""

from fractions import Fraction

import cv2
import numpy as np
import pytest
from actors import WALL, Actor

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import map_points
from scenivid.perception.faces.head import COARSE_GRID, Head, parser_view
from scenivid.perception.faces.neighbours import exclude_neighbours
from scenivid.perception.people_parser import EYE, FACE, MOUTH, SKIN
from scenivid.pixels import Clip

SKINS = [Actor.skin, (0.33, 0.21, 0.16)]
EYES = np.array([(-0.5, 0), (0.5, 0)])
CROP = parser_view(96)


def film(actor, centre, has_contour=True):
    """A head whose parser sees a face, full of eyes, on the mesh and on a disc around `centre`."""
    face = actor.face
    image = np.full((300, 300, 3), np.multiply(WALL, 255), np.uint8)
    actor.paint(image)
    middle = np.int32(map_points(face.matrix, np.array(centre))).tolist()
    radius = round(1.2 * face.unit)
    cv2.circle(image, middle, radius, np.multiply(actor.skin, 255).tolist(), cv2.FILLED)
    if has_contour:
        cv2.circle(image, middle, radius, np.multiply(actor.skin, 110).tolist(), 3)
    facial = np.zeros(image.shape[:2], np.float32)
    cv2.fillConvexPoly(facial, cv2.convexHull(np.int32(face.points[:, :2])), 1.0)
    cv2.circle(facial, middle, radius, 1.0, cv2.FILLED)
    parts = np.zeros((MOUTH + 1, *CROP.size), np.float32)
    parts[[FACE, EYE]] = cv2.warpAffine(
        facial, CROP.then(face.matrix).matrix, CROP.size, flags=cv2.WARP_INVERSE_MAP
    )
    source = Canvas.of(Clip(np.ascontiguousarray(image.transpose(2, 0, 1)[None]), (Fraction(0),)))
    return Head(face, source, parts, COARSE_GRID)


def exclude(head, has_mesh=True, others=()):
    return Head(head.face, head.frame, exclude_neighbours(head, has_mesh, others), head.grid)


@pytest.mark.parametrize("skin", SKINS)
def test_an_untracked_face_that_covers_a_brow_takes_that_eye_and_leaves_the_other(skin):
    own = exclude(film(Actor(150, 150, 45, skin), (-1.2, -1.0)))
    assert own.probability(EYE, EYES).round(1).tolist() == [0, 1]
    assert own.probability(SKIN, np.array([(-0.8, -0.7), (0, 0.8)])).round(1).tolist() == [1, 0]


@pytest.mark.parametrize("skin", SKINS)
def test_a_face_beside_the_cheek_leaves_both_eyes(skin):
    own = exclude(film(Actor(150, 150, 45, skin), (-2.1, 0.4)))
    assert own.probability(EYE, EYES).round(1).tolist() == [1, 1]
    assert own.probability(FACE, np.array([(-1.2, 0.4), (-0.6, 0.6)])).round(1).tolist() == [0, 1]


@pytest.mark.parametrize("centre", [(0, -1.0), (-1.2, -1.0)])
def test_a_bald_scalp_without_a_contour_stays_with_its_face(centre):
    own = exclude(film(Actor(150, 150, 45), centre, has_contour=False))
    assert own.probability(FACE, np.array([*EYES, (-0.5, -0.8)])).min() > 0.9


def test_a_head_without_a_mesh_loses_the_faces_that_have_one():
    head = film(Actor(150, 150, 45), (2.0, 0.3))
    own = exclude(head, False, [Actor(240, 150, 45).face])
    points = np.array([(2.0, 0.3), (-0.2, 0.3)])
    assert [own.probability(part, points).round(1).tolist() for part in (EYE, SKIN)] == [[0, 1], [1, 0]]
