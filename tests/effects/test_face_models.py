"""The decoding of the face models' outputs, with networks whose answers are scripted."""

from pathlib import Path
from types import SimpleNamespace

import numpy as np
import pytest

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import RGB_MATRIX
from scenivid.perception import people
from scenivid.perception.faces.detection import FaceDetection, detect_eyes, search_frame


def blazeface(image):
    """A face of 48 pixels at the brightest anchor."""
    boxes = np.zeros((1, 48 * 48, 16))
    boxes[..., 2:8] = 48, 48, -8, 0, 8, 0
    return boxes, 10 * image[0, 2::4, 2::4, 0].ravel()


def yunet(image):
    """An upright face of 16 pixels in each bright cell of the finest level."""
    scores = [
        image[0, 0, step // 2 :: step, step // 2 :: step].reshape(1, -1, 1) / 255 for step in (8, 16, 32)
    ]
    objectness = [scores[0], 0 * scores[1], 0 * scores[2]]
    boxes = [np.tile([0.5, 0.5, np.log(2), np.log(2)], one.shape) for one in scores]
    marks = [np.tile([0, 0, 1, 0, 0.5, 0.5, 0, 1, 1, 1], one.shape) for one in scores]
    return *scores, *objectness, *boxes, *marks


def load(monkeypatch, extras=(), **networks):
    def compile_network(core, paths, shape):
        def infer(image):
            assert image.shape == (1, *shape)
            return SimpleNamespace(to_tuple=lambda: networks[paths[0].stem](image))

        return SimpleNamespace(create_infer_request=lambda: SimpleNamespace(infer=infer))

    monkeypatch.setattr(people, "_compile", compile_network)
    return people.PeopleModels(None, Path(), {name: Path(name.replace("-", "_")) for name in extras})


def frame_with_spot(size, x, y):
    luma = np.zeros(size, np.float32)
    luma[y - 8 : y + 8, x - 8 : x + 8] = 1
    return Canvas(luma, np.zeros((2, *size), np.float32), RGB_MATRIX)


@pytest.mark.parametrize("size", [(720, 1280), (1280, 720), (1080, 1920)])
def test_yunet_reports_a_face_in_pixels_of_the_frame(monkeypatch, size):
    models = load(
        monkeypatch,
        ["yunet"],
        yunet=yunet,
        face_detection_full_range_sparse=lambda image: blazeface(-abs(image)),
    )
    (found,) = search_frame(models, frame_with_spot(size, 408, 600), 0)
    assert [*found.centre, found.unit, found.roll] == pytest.approx([407.5, 599.5, 11, 0], abs=0.1)


def test_without_yunet_blazeface_finds_the_face_and_prefers_it_upright(monkeypatch):
    models = load(monkeypatch, face_detection_full_range_sparse=blazeface)
    found = search_frame(models, frame_with_spot((200, 384), 100, 60), 0)
    assert found[0].centre == pytest.approx([100, 60], abs=8) and found[0].roll == 0
    assert len(found) == 4  # one for each orientation


def test_blazeface_gives_the_eyes_of_a_tracked_face_and_not_those_of_its_neighbour(monkeypatch):
    models = load(monkeypatch, face_detection_full_range_sparse=blazeface)
    face = FaceDetection(np.array([100, 100]), 20, 0, 1)
    own, other = (list(detect_eyes(models, frame_with_spot((200, 200), x, 100), face)) for x in (110, 160))
    assert np.array([eyes.mean(0) for eyes, _ in own]) == pytest.approx(np.tile([110, 100], (2, 1)), abs=3)
    assert not other


@pytest.mark.parametrize(("extras", "points"), [([], 468), (["face-landmarker"], 478)])
def test_the_precise_mesh_is_face_landmarker_where_it_is_installed(monkeypatch, extras, points):
    models = load(
        monkeypatch,
        extras,
        face_landmark=lambda image: (np.full(3 * 468, 96), np.array([7])),
        face_landmarker=lambda image: (np.full(3 * 478, 128), np.array([7])),
    )
    mesh, presence = models.mesh(np.zeros((models.mesh_side, models.mesh_side, 3), np.float32))
    assert mesh.shape == (points, 3) and (mesh == 0.5).all() and presence == 7
