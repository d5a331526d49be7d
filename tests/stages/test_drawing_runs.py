"""`ink` and `anime` in whole runs."""

from fractions import Fraction

import cv2
import numpy as np
import pytest

from scenivid import StylizeSettings, frames
from scenivid.engine.still import stylize_frame
from scenivid.pixels import Clip

Y, X = np.indices((96, 128))
FROM_CENTRE = np.hypot(X - 64, Y - 48)
LAYERED = {"style": "ink", "layers": "on"}


def disc():
    return np.uint8(np.where(FROM_CENTRE[..., None] < 30, (230, 180, 150), (90, 140, 200)))


def run(images, **options):
    return np.float32([image for image, _ in frames(images, StylizeSettings(device="cpu", **options))])


@pytest.mark.parametrize("options", [{"style": "ink"}, LAYERED, {**LAYERED, "inference_size": 64}])
def test_line_width_scales_the_lines(options):
    bare = run([disc()], **options, ink=0)
    thin, usual, bold = ((bare - run([disc()], **options, line_width=width)).sum() for width in (0.5, 1, 2))
    assert 0 < 1.5 * thin < usual < bold / 1.5


def test_line_width_gets_a_note_where_it_has_no_effect():
    notes = []
    stylize_frame(
        Clip(disc().transpose(2, 0, 1)[None].copy(), (Fraction(0),)),
        StylizeSettings("aozora", line_width=2),
        notes=notes,
    )
    assert any("--line-width" in note for note in notes)


def test_a_cut_out_is_outlined_and_keeps_its_alpha():
    image = np.dstack([disc(), np.uint8(255 * (FROM_CENTRE < 30))])
    (result,) = run([image], style="ink")
    assert np.array_equal(result[..., 3], image[..., 3])
    assert result[abs(FROM_CENTRE - 29.4) < 0.5, 0].max() < 0.65 * result[48, 64, 0]


def test_even_translucency_is_not_outlined():
    (result,) = run([np.dstack([disc(), np.full_like(X, 128, np.uint8)])], style="ink")
    assert np.array_equal(result[..., :3], run([disc()], style="ink")[0])


@pytest.mark.parametrize("options", [{"style": "ink"}, LAYERED])
def test_a_digit_changes_in_its_own_frame(options):
    before, after = (cv2.putText(disc(), digit, (56, 56), 0, 0.8, (20, 20, 20), 2) for digit in "18")
    changed = np.abs(np.float32(before) - after).max(2) > 150
    result = run([before] * 3 + [after], **options)
    assert np.abs(result[3] - run([after], **options)[0])[changed].mean() < 12


def test_glow_warms_the_side_of_the_light_and_cools_the_other_only_in_a_drawing():
    image = np.uint8(np.dstack([100 + X / 3, 110 + X / 3, 90 + X / 3]))

    def warming(style):
        (change,) = run([image], style=style, glow=1) - run([image], style=style)
        return (change[..., 0] - change[..., 2])[[4, -4], [-4, 4]]

    light, opposite = warming("ink")
    assert light > 10 and opposite < -10 and np.abs(warming("aozora")).max() < 4
