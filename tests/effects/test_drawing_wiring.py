"""The steps of `anime` are connected, which tests that compare the code with itself can't show."""

import cv2
import numpy as np
from reference_cels import PATH, portrait, render


def test_a_person_is_drawn_as_in_the_reference_render():
    (drawn,) = render([portrait()])
    difference = np.abs(np.float32(drawn) - cv2.imread(str(PATH), cv2.IMREAD_COLOR_RGB)).mean()
    # This leaves room for another processor's rounding. Without cels, the difference is 13 levels.
    assert difference < 1.5, "if the change is intended, run tests/effects/reference_cels.py"


def test_the_drawing_of_a_still_but_noisy_clip_hardly_pops(monkeypatch):
    rng, still = np.random.default_rng(0), portrait()
    images = [np.uint8(rng.normal(still, 4).clip(0, 255)) for _ in range(8)]

    def measure_popping():
        drawn = np.float32(render(images)[2:])  # the history first has to build up
        return (np.abs(np.diff(drawn, axis=0)).max(3) > 4).mean()

    popping = measure_popping()
    monkeypatch.setattr("scenivid.stages.flatten.stabilize", lambda now, *_: now)
    # Both grow with the drawing's contrast: they are 0.005, and 0.015 if the surfaces aren't stabilized.
    assert popping < min(0.4 * measure_popping(), 0.006)
