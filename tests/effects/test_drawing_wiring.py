"""The steps of `anime` are connected, which tests that compare the code with itself can't show."""

import cv2
import numpy as np
from reference_cels import PATH, portrait, render


def test_a_person_is_drawn_as_in_the_reference_render():
    (drawn,) = render([portrait()])
    difference = np.abs(np.float32(drawn) - cv2.imread(str(PATH), cv2.IMREAD_COLOR_RGB)).mean()
    # This leaves room for another processor's rounding. Without cels, the difference is 13 levels.
    assert difference < 1.5, "if the change is intended, run tests/effects/reference_cels.py"


def test_the_drawing_of_a_still_but_noisy_clip_hardly_pops():
    rng, still = np.random.default_rng(0), portrait()
    drawn = render([np.uint8(rng.normal(still, 4).clip(0, 255)) for _ in range(8)])
    changes = np.abs(np.diff(np.float32(drawn[2:]), axis=0)).max(3)  # the history first has to build up
    assert (changes > 4).mean() < 0.0033  # it is 0.003, and 0.010 if the surfaces aren't stabilized
