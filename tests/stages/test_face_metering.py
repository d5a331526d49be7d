"""The gain that a face allows is measured without the overlays on it and around it."""

from pathlib import Path

import cv2
import numpy as np
import pytest

from scenivid.perception.faces.headroom import measure_headroom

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
