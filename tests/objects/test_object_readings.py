"""What a selection means, given readings with the sizes and scores that the real model gives."""

import numpy as np
import pytest

from scenivid.objects.readings import read_selection
from scenivid.objects.sam import Guess
from scenivid.objects.selection import ObjectEdit


def area(*boxes):
    """A mask from left, top, right and bottom in per cent."""
    mask = np.zeros((100, 100), bool)
    for left, top, right, bottom in boxes:
        mask[top:bottom, left:right] = True
    return mask


HEAD, DRESS, SLEEVE = area((35, 5, 65, 45)), area((30, 45, 70, 95)), area((15, 45, 30, 65))
WAIST = area((30, 60, 70, 80))
WOMAN = HEAD | DRESS | SLEEVE
DISH, HINT, HALF, MORSEL = (
    area((10, 10, 90, 90)),
    area((12, 12, 88, 60)),
    area((30, 30, 70, 70)),
    area((46, 46, 53, 53)),
)
PORTRAIT = np.select([HEAD[..., None], WOMAN[..., None]], [(150, 100, 70), (235, 235, 230)], 60).astype(
    np.uint8
)
RICE = np.random.default_rng(0).integers((120, 70, 0), (220, 160, 80), (100, 100, 3), np.uint8)


class ScriptedSam:
    """It gives the readings, each a mask and a score, for the last point, and `boxed` for any box."""

    def __init__(self, readings, boxed):
        self.readings, self.boxed = readings, boxed

    def propose(self, features, points, box):
        readings = self.readings[round(100 * points[-1].x), round(100 * points[-1].y)]
        return [to_guess(*reading) for reading in (*readings, (self.boxed, 0.95))]

    def outline(self, features, box):
        return to_guess(self.boxed, 0.95)

    def refine(self, features, points, box, mask):
        return to_guess(mask, 1.0)


def to_guess(mask, score):
    return Guess(np.where(mask, 10, -10).astype(np.float32), score)


def select(model, image, value):
    return read_selection(model, image, {}, ObjectEdit.parse(value).selection) > 0


@pytest.mark.parametrize("extent", ["", "part,", "whole,"])
@pytest.mark.parametrize(
    "middle", [(MORSEL, 0.47), (MORSEL, 0.9), (HALF, 0.33)], ids=["morsel", "sure", "half"]
)
def test_a_click_on_a_dish_selects_the_dish(extent, middle):
    model = ScriptedSam({(50, 50): [(HINT, 0.04), (MORSEL, 0.19), middle]}, DISH)
    assert np.array_equal(select(model, RICE, f"50%,50%:{extent}keep"), DISH)


def test_a_tiny_thing_of_other_colours_is_no_scrap():
    model = ScriptedSam({(50, 50): [(HINT, 0.04), (MORSEL, 0.19), (MORSEL, 0.6)]}, DISH)
    image = np.where(MORSEL[..., None], np.uint8((20, 40, 230)), RICE)
    assert np.array_equal(select(model, image, "50%,50%:keep"), MORSEL)


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        ("50%,70%:", DRESS),
        ("20%,55%:part,", SLEEVE),
        ("20%,55%:whole,", WOMAN),
        ("50%,70%+20%,55%:", DRESS | SLEEVE),
        ("20%,55%+50%,70%:part,", SLEEVE | WAIST),
        ("50%,70%+20%,55%:whole,", WOMAN),
    ],
)
def test_a_further_click_adds_a_part_and_whole_means_the_wearer(value, expected):
    on_dress = [(WOMAN, 0.4), (WAIST, 0.2), (DRESS, 0.6)]
    on_sleeve = [(WOMAN, 0.9), (SLEEVE, 0.8), (SLEEVE | DRESS, 0.25)]
    model = ScriptedSam({(50, 70): on_dress, (20, 55): on_sleeve}, WOMAN)
    assert np.array_equal(select(model, PORTRAIT, f"{value}keep"), expected)
