"""A painting fades with its video."""

import numpy as np
import pytest
from keyframes.puppets import Animation, draw_source, paint
from paintings import sequence

from scenivid import StylizeSettings
from scenivid.keyframe_rendering.fades import Fades, fade_cells
from scenivid.keyframes.scan import scan_video

LEVELS = [1, 1, 0.8, 0.6, 0.4, 0.2, 0, 0]


def faded(image, level, colour):
    return np.rint(level * image + (1 - level) * colour).astype(np.uint8)


def detect(frames):
    return Fades.detect(np.arange(len(frames), dtype=float), np.array([fade_cells(one) for one in frames]))


@pytest.mark.parametrize("colour", [0, 255])
@pytest.mark.parametrize(
    "levels", [LEVELS, LEVELS[::-1], LEVELS + LEVELS[::-1], [1, 0.85, 0.7, 0.55, 0.4, 0.4]]
)
def test_the_level_of_each_faded_frame_is_found(levels, colour):
    fades = detect([faded(draw_source(pan=n), float(level), colour) for n, level in enumerate(levels)])
    found = [fade.level if (fade := fades.at(n)) else 1 for n in range(len(levels))]
    assert found == pytest.approx(levels, abs=0.04)
    assert set(fades.rows["colour"]) == {colour}


def test_a_pan_to_a_plain_wall_and_a_cut_to_black_are_no_fades():
    wide = np.hstack([draw_source(), np.full_like(draw_source(), 120)])
    assert not len(detect([wide[:, left : left + 256] for left in range(0, 257, 16)]).rows)
    assert not len(detect([draw_source()] * 4 + [0 * draw_source()] * 4).rows)


def test_a_fade_within_which_a_frame_is_painted_is_left_alone():
    fades = detect([faded(draw_source(), float(level), 0) for level in LEVELS])
    assert fades.without([0.0]).at(4.0) and not fades.without([3.0]).at(4.0)


@pytest.mark.slow
@pytest.mark.usefixtures("own_home")
@pytest.mark.parametrize("propagation", ["flow", "cels"])
def test_the_painting_keeps_its_shapes_and_ends_in_black(tmp_path, propagation):
    result = Animation(
        tmp_path, [faded(draw_source(), float(level), 0) for level in LEVELS], {0: paint()}, propagation
    )
    for level, frame in zip(LEVELS, result.frames, strict=True):
        assert np.abs(frame - float(level) * paint()).mean() < 3
    assert not result.frames[-1].any()


def test_a_dissolve_ends_a_shot(tmp_path):
    shares = np.clip((np.arange(48) - 12) / 12, 0, 1)
    frames = [
        faded(draw_source(), 1 - float(share), 255 - draw_source(pan=160)[::-1].astype(float))
        for share in shares
    ]
    starts = scan_video(sequence(frames, tmp_path / "frames"), StylizeSettings()).shot_starts
    assert len(starts) == 2 and 0.9 < starts[1] < 1.25
