"""No history of the paints leaves the range of what was put into it."""

from dataclasses import replace
from types import SimpleNamespace

import numpy as np
import pytest

from scenivid.anime.paints.ownership import PaintMap
from scenivid.anime.paints.painted import PersonPaints
from scenivid.anime.paints.painting import PaintState
from scenivid.anime.paints.palette import Swatches
from scenivid.imaging.trees import leaves
from scenivid.perception.faces.colours import Hair, PersonColours
from scenivid.perception.person import HeadPlace

FRAMES = 400
SLOW_DECAY = 0.9 * 0.9965 ** (np.arange(FRAMES) % 50)
"""A light that jumps up, and then falls too slowly for any gain to be measured."""
LIGHTS = {
    "pulses": SLOW_DECAY,
    "dips": SLOW_DECAY[::-1],
    "flicker": np.random.default_rng(0).choice([0, 0.02, 0.3, 1], FRAMES),
}


def draw_swatches(rng):
    """Each value is 0, 1 or between them, which includes the corners of the RGB cube."""
    shapes = (2, 3), (2, 3), 1, 2, 1, 1
    return Swatches(*(rng.uniform(-0.5, 1.5, shape).clip(0, 1) for shape in shapes))


def make_person(swatches):
    place = HeadPlace(np.full(2, 0.5), np.full(2, 0.1))
    return PersonPaints(place, PersonColours(5, 1, np.eye(len(Hair))[0]), 1, swatches, swatches)


@pytest.mark.parametrize("levels", LIGHTS.values(), ids=LIGHTS)
def test_the_paints_of_an_unseen_face_change_no_more_than_the_light(levels):
    rng = np.random.default_rng(1)
    scene = rng.uniform(0.5, 1, (3, 8, 8)).astype(np.float32)
    half = replace(draw_swatches(rng), filmed=np.full((2, 3), 0.5), brightness=np.full(1, 0.5))
    planes = np.full((15, 8, 8), 0.5, np.float32)
    state = PaintState({0: make_person(half)}, map=PaintMap(levels[0] * scene, planes))
    widest = (levels.max() + 0.001) / (levels.min() + 0.001)  # black isn't quite zero in a ratio
    for level in levels:
        state = state.carry(SimpleNamespace(coarse=level * scene), None)
        person = state.persons[0]
        for values in person.swatches.filmed, person.target.brightness, state.map.planes:
            assert np.abs(np.log(values / 0.5)).max() < np.log(widest) + 0.01


def test_swatches_settle_between_their_last_value_and_their_target():
    rng = np.random.default_rng(2)
    person = make_person(draw_swatches(rng))
    for _ in range(FRAMES):
        before = replace(person, target=draw_swatches(rng))
        person = before.settle(rng.choice([1 / 120, 1 / 25, 5]), rng.choice([0, 0, 0.5, 1]))
        for now, *ends in zip(*map(leaves, (person.swatches, before.swatches, before.target)), strict=True):
            assert now == pytest.approx(now.clip(*np.sort(ends, axis=0)))
