"""The gain that a face allows is measured without the overlays on it and around it."""

from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
import pytest

from scenivid import StylizeSettings, frames
from scenivid.perception.faces.headroom import measure_headroom
from scenivid.perception.matte import Matte
from scenivid.pixels import Clip
from scenivid.stages import face_metering
from scenivid.stages.frame import Frame

PORTRAIT = cv2.imread(str(Path(__file__).parents[1] / "effects/portraits.jpg"), cv2.IMREAD_COLOR_RGB)[:, :320]
DIM = PORTRAIT * np.float32(0.4 / 255)
FACE = cv2.ellipse(np.zeros((160, 160), np.float32), (80, 88), (30, 38), 0, 0, 360, 1, cv2.FILLED)


def add_banner(rows, colour, opacity=1.0):
    """The dim portrait with a banner, and `Matte.overlays`."""
    image, overlays = DIM.copy(), np.zeros_like(FACE)
    image[rows] += opacity * (np.float32(colour) - image[rows])
    overlays[rows.start // 2 - 2 : rows.stop // 2 + 2] = 1
    return image, overlays


@pytest.mark.parametrize("opacity", [1, 0.4])
@pytest.mark.parametrize("rows", [slice(190, 250), slice(260, 310)], ids=["on the face", "below the chin"])
def test_the_colour_of_a_banner_does_not_change_the_headroom(rows, opacity):
    black, overlays = add_banner(rows, (0, 0, 0), opacity)
    yellow, _ = add_banner(rows, (1, 0.9, 0.2), opacity)
    headroom = measure_headroom(yellow, FACE, overlays)
    assert measure_headroom(yellow, FACE) != pytest.approx(measure_headroom(black, FACE), rel=0.01)
    assert headroom == pytest.approx(measure_headroom(black, FACE, overlays), rel=1e-4)
    assert 1 < headroom < 1.05 * measure_headroom(DIM, FACE)  # lightening skin is the worse error


def test_a_face_behind_an_overlay_is_not_metered():
    image, overlays = add_banner(slice(110, 260), (1, 0.9, 0.2))
    assert measure_headroom(image, FACE, overlays) is None


def test_the_headroom_is_held_until_the_parser_sees_another_frame():
    stage = face_metering.MeterFaces()
    source = Clip(np.uint8(255 * DIM).transpose(2, 0, 1)[None].copy(), (Fraction(0),))
    headrooms = []
    for number, faces in enumerate([FACE, None, np.zeros_like(FACE), None]):
        matte = Matte(FACE, FACE, FACE, FACE, observed_faces=faces)
        headrooms.append(stage(Frame(source, number, mattes=(matte,))).mattes[0].face_headroom)
    assert headrooms[0] == headrooms[1] > 1 and headrooms[2:] == [None, None]


def test_scene_meters_a_face_without_the_caption_that_it_finds(monkeypatch):
    image = np.uint8(255 * DIM)
    for row in 150, 190, 230:
        cv2.putText(image, "WAIT FOR IT", (50, row), 0, 1.2, (255, 255, 255), 3)
    measured = []

    def measure_both(rgb, faces, overlays):
        measured.append((measure_headroom(rgb, faces), measure_headroom(rgb, faces, overlays)))
        return measured[-1][1]

    monkeypatch.setattr(face_metering, "measure_headroom", measure_both)
    list(frames([image], StylizeSettings("scene", device="cpu")))
    counted, ignored = measured[-1]
    assert ignored > 1.2 * counted  # white letters would make the face seem well lit
