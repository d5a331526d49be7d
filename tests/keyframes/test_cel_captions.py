"""Burnt-in captions come from the source, and signs stay painted."""

import numpy as np
import pytest
from keyframes.puppets import Puppet, draw_source, paint, where
from PIL import Image, ImageDraw, ImageFont

from scenivid.keyframes.cels.captions import CaptionFinder

WHITE = (255, 255, 255)


def write(image, words, left=60):
    canvas = Image.fromarray(image)
    font = ImageFont.load_default(20)
    ImageDraw.Draw(canvas).text((left, 95), words, WHITE, font, stroke_width=2, stroke_fill="black")
    return np.array(canvas)


def find(frames):
    finder = CaptionFinder()
    for frame in frames:
        finder.add(frame)
    return {(caption.first, caption.end) for caption in finder.finish()}


def test_a_caption_is_known_by_its_switch_or_by_the_motion_behind_it():
    assert find(write(draw_source(), "BREATHE IN" * (2 <= step < 6)) for step in range(8)) == {(2, 6)}
    assert find(write(draw_source(pan=3 * step), "BREATHE IN") for step in range(6)) == {(0, 6)}


@pytest.mark.parametrize("pans", [[0] * 6, range(6), [0, 0, 0, 5, 10, 15]])
def test_a_sign_that_stays_or_moves_with_the_scene_is_no_caption(pans):
    assert not find(write(draw_source(pan=pan), "BREATHE IN", 60 - pan) for pan in pans)


@pytest.mark.slow
@pytest.mark.usefixtures("own_home")
def test_cels_show_the_current_words_in_their_place(animate):
    lines = ["BREATHE IN"] * 4 + ["AND OUT"] * 4 + [""] * 2
    frames = [write(draw_source(Puppet(100 + 3 * step)), words) for step, words in enumerate(lines)]
    results = animate(frames, {0: write(paint(Puppet(100)), lines[0])}).frames
    for frame, result in zip(frames, results, strict=True):
        assert (where(result, WHITE) != where(frame, WHITE)).sum() == 0
