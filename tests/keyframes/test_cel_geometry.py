"""The meshes and stiff fits of cel animation."""

import cv2
import numpy as np
import pytest

from scenivid.keyframe_rendering.cels.layout import recolour
from scenivid.keyframe_rendering.cels.mesh import Texture, grid_nodes, rasterize, view_through
from scenivid.keyframes.cels.camera import fit_flow, sample_grid
from scenivid.keyframes.cels.handover import _assign_turns, _join_shapes, fit_colours
from scenivid.keyframes.cels.lattice import Lattice, Material
from scenivid.keyframes.cels.mosaic import invert_grid

SIZE = 144, 256
STIFF = Material(0.35, 1.0, (6, 3, 3))
PIXELS = np.dstack(np.meshgrid(np.arange(SIZE[1]), np.arange(SIZE[0]))).astype(np.float32)
HOMOGRAPHY = np.array([[1.03, 0.02, -4], [-0.01, 0.98, 3], [1e-4, 0, 1]])


def lattice():
    mask = cv2.ellipse(np.zeros(SIZE, np.uint8), (120, 70), (30, 60), 0, 0, 360, 1, -1) > 0
    return Lattice.cover(Texture.of_frame(mask, SIZE), np.zeros(SIZE, np.float32))


def signed_areas(vertices, triangles):
    first, second = (vertices[triangles[:, corner]] - vertices[triangles[:, 0]] for corner in (1, 2))
    return first[:, 0] * second[:, 1] - first[:, 1] * second[:, 0]


def test_an_undeformed_grid_samples_each_pixel_from_itself():
    texture = Texture.of_frame(np.zeros(SIZE), (72, 128))
    assert np.abs(view_through(grid_nodes((72, 128)), texture, SIZE) - PIXELS).max() < 1e-3


def test_a_transparent_part_of_a_mesh_does_not_hide_an_opaque_one():
    corners = np.float32([(0, 0), (8, 0), (0, 8)])
    values = np.float32([(0, 0)] * 3 + [(1, 0)] * 3)
    result = rasterize(
        np.vstack([corners] * 2), values, np.int32([(0, 1, 2), (3, 4, 5)]), (8, 8), np.uint8([[255, 0]])
    )
    assert tuple(result[1, 1]) == (0, 0)


def test_a_lattice_gives_each_of_its_pixels_a_position():
    mesh, turn = lattice(), cv2.getRotationMatrix2D((120, 70), 15, 1.1)
    positions = mesh.interpolate(cv2.transform(mesh.rest[None], turn)[0], Texture.of_frame(PIXELS, SIZE))
    assert np.abs(positions - cv2.transform(PIXELS + 0.5, turn))[40:100, 100:140].max() < 0.2


def test_connected_lines_take_turns_but_both_places_of_a_hand_change_together():
    difference = np.zeros(SIZE, np.float32)
    difference[100:102] = 30
    difference[80:120, 10::30] = 90
    difference[20:34, 100:114] = difference[20:34, 122:136] = 90
    turns = _assign_turns(difference, _join_shapes(difference), 5)
    assert len(np.unique(turns[20:34, 100:136])) == 1
    assert len(np.unique(turns[100])) >= 4


def test_a_lattice_follows_a_turn_and_ignores_wrong_targets():
    mesh, rng = lattice(), np.random.default_rng(0)
    expected = cv2.transform(mesh.rest[None], cv2.getRotationMatrix2D((120, 70), 15, 1.1))[0] + np.float32(6)
    targets = expected + (rng.random((len(expected), 1)) < 0.1) * rng.normal(0, 30, expected.shape)
    fitted = mesh.fit(mesh.rest, targets.astype(np.float32), np.ones(len(targets), np.float32), STIFF)
    assert np.linalg.norm(fitted - expected, axis=1).mean() < 0.7


@pytest.mark.parametrize("seed", range(5))
def test_a_lattice_does_not_fold_under_random_targets(seed):
    mesh, rng = lattice(), np.random.default_rng(seed)
    targets = mesh.rest + rng.normal(0, 8, mesh.rest.shape).astype(np.float32)
    fitted = mesh.fit(mesh.rest, targets, rng.random(len(targets), np.float32), STIFF)
    assert (signed_areas(fitted, mesh.triangles) > 0).all()


def test_a_body_that_narrows_in_a_turn_keeps_its_height():
    mesh = lattice()
    targets = (mesh.rest - (120, 0)) * (0.6, 1) + (120, 0)
    fitted = mesh.fit(mesh.rest, targets.astype(np.float32), np.full(len(targets), 0.1, np.float32), STIFF)
    assert np.ptp(fitted[:, 1]) == pytest.approx(np.ptp(mesh.rest[:, 1]), rel=0.03)


def test_the_background_follows_the_camera_and_not_a_person_in_front_of_it():
    flow = cv2.perspectiveTransform(PIXELS + 0.5, HOMOGRAPHY) - PIXELS - 0.5
    flow[40:, 100:150] += 9
    grid, _ = fit_flow(flow, np.ones(SIZE, np.float32))
    assert np.abs(grid - cv2.perspectiveTransform(grid_nodes(SIZE), HOMOGRAPHY)).max() < 0.6


def test_a_grid_is_inverted_also_beyond_its_frame():
    grid = cv2.perspectiveTransform(grid_nodes(SIZE), HOMOGRAPHY)
    points = grid_nodes(SIZE) * np.float32(1.3) - np.float32(20)
    assert np.abs(sample_grid(grid, invert_grid(grid, SIZE, points), SIZE) - points).max() < 0.05


def test_colours_are_matched_although_some_shapes_differ():
    image = cv2.resize(np.random.default_rng(0).integers(30, 220, (9, 16, 3), np.uint8), SIZE[::-1])
    target = (image * (1.1, 0.9, 1.0)).astype(np.uint8)
    other = cv2.circle(target.copy(), (60, 60), 40, (255, 0, 0), -1)
    matched = recolour(image, fit_colours(image, other, np.ones(SIZE, np.bool_)))
    assert np.abs(matched - target.astype(int)).mean() < 2
