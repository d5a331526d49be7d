"""`--exposure`, `--saturation` and `--strength`."""

import numpy as np
import pytest

from scenivid.engine import StylizeSettings
from scenivid.engine.stream import frames

IMAGE = np.random.default_rng(0).integers(40, 150, (4, 4, 3), np.uint8).repeat(16, 0).repeat(16, 1)


def render(style, **options):
    (frame,) = frames([IMAGE], StylizeSettings(str(style), **options))
    return frame.pixels.astype(int)


def test_exposure_and_saturation_combine_with_the_grade_of_a_style_file(tmp_path):
    (tmp_path / "a.toml").write_text('base = "none"\n[grade]\nexposure = 0.25\nsaturation = 0.5')
    combined = render(tmp_path / "a.toml", exposure=0.75, saturation=3)
    assert np.array_equal(combined, render("none", exposure=1, saturation=1.5))


@pytest.mark.parametrize("style", ["none", "cel", "ink"])
def test_exposure_and_saturation_apply_to_the_finished_image(style):
    assert render(style, exposure=1).mean() > 1.2 * render(style).mean()
    assert np.ptp(render(style, saturation=0), axis=2).max() <= 2


def test_half_the_strength_of_a_layered_drawing_has_far_lighter_lines():
    half, full = (
        (
            render("ink", layers="on", strength=strength, ink=0)
            - render("ink", layers="on", strength=strength)
        ).sum()
        for strength in (0.5, 1)
    )
    assert 0 < half < 0.7 * full
