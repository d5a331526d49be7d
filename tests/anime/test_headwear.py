"""Hats stay out of the matte's hair, and the hair below them stays in it. The parser is scripted."""

from fractions import Fraction
from types import SimpleNamespace

import numpy as np
import pytest

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import View, compose, warp_affine
from scenivid.perception.faces.fader import Fader
from scenivid.perception.faces.head import FINE_GRID, Head, parser_view
from scenivid.perception.faces.headwear import find_headwear, update_headwear
from scenivid.perception.faces.observation import Observation
from scenivid.perception.faces.visibility import Visibility
from scenivid.perception.labels.label_map import Label, LabelMap
from scenivid.perception.labels.labeller import _paste_maps
from scenivid.perception.matte import Matte
from scenivid.perception.people_parser import HAIR, HAT, MOUTH
from scenivid.perception.people_tracker import People
from scenivid.perception.person import Person
from scenivid.pixels import Clip

SIZE = 160, 160
FACE = SimpleNamespace(matrix=np.array([[20.0, 0, 80], [0, 20, 80]]))
CAP = np.s_[20:64, 50:110]
LOCKS = np.s_[64:120, 50:110]
TOP, CROWN, RIM, TEMPLE = (26, 80), (46, 80), (58, 80), (72, 56)
"""The first lies outside the parser's crop."""
BLACK, BROWN, BLOND, ORANGE = (0.06, 0.06, 0.07), (0.36, 0.24, 0.16), (0.72, 0.62, 0.48), (0.85, 0.25, 0.08)


def observe(cap, hair, parsed=CAP, before=None):
    return update_headwear(before, view_head(cap, hair, parsed), None)


def view_head(cap, hair, parsed):
    """A view in which the parser finds a hat on `parsed`, and hair on the rest of the head."""
    image = np.full((*SIZE, 3), 0.5)
    image[CAP], image[LOCKS] = cap, hair
    clip = Clip(np.uint8(255 * image).transpose(2, 0, 1)[None].copy(), (Fraction(0),))
    hat, head = np.zeros((2, *SIZE), np.float32)
    head[CAP] = head[LOCKS] = 1
    if parsed:
        hat[parsed] = 1
    crop = View(compose(FACE.matrix, parser_view(48).matrix), (48, 48))
    parts = np.zeros((MOUTH + 1, *crop.size), np.float32)
    parts[HAT], parts[HAIR] = (warp_affine(one, crop.matrix, crop.size) for one in (hat, head - hat))
    return Head(FACE, Canvas.of(clip), parts, FINE_GRID)


def hair_at(headwear, *points):
    """What remains at these points of a matte that has hair everywhere."""
    track = SimpleNamespace(face=FACE, number=0)
    parts = np.zeros((MOUTH + 1, 48, 48), np.float32)
    seen = Observation(track, parts, None, Visibility(Fader(True, 1.0)), headwear=headwear)
    matte = Matte(*np.ones((4, *SIZE), np.float32))
    labels = LabelMap(FINE_GRID, np.zeros((len(Label), *FINE_GRID.view.size), np.float32), FACE.matrix)
    hair = _paste_maps(matte, People((Person(0, None, track=0),), {0: seen}), {0: labels}, SIZE).hair
    return pytest.approx([hair[point] for point in points], abs=0.05)


@pytest.mark.parametrize("hair", [BLACK, BROWN, BLOND])
@pytest.mark.parametrize("cap", [BLACK, BLOND, ORANGE])
def test_a_cap_is_no_hair_and_the_hair_below_it_is(cap, hair):
    assert hair_at(observe(cap, hair), TOP, CROWN, TEMPLE) == [0, 0, 1]


def test_a_cap_stays_one_when_the_parser_takes_it_for_hair():
    headwear = observe(BLACK, BROWN)
    for _ in range(30):
        headwear = observe(BLACK, BROWN, None, headwear)
    assert hair_at(headwear, CROWN, TEMPLE) == [0, 1]


def test_the_hair_returns_at_once_when_a_cap_is_taken_off():
    assert hair_at(observe(BLOND, BLOND, None, observe(BLACK, BLOND)), CROWN) == [1]


def test_a_mistaken_cap_is_forgotten():
    headwear = observe(BROWN, BROWN)
    for _ in range(300):
        headwear = observe(BROWN, BROWN, None, headwear)
    assert hair_at(headwear, CROWN) == [1]


@pytest.mark.parametrize(("colour", "stays"), [(ORANGE, 0), (BROWN, 1)])
def test_only_a_vivid_hat_extends_over_hair_of_its_colour(colour, stays):
    assert hair_at(observe(colour, colour, np.s_[20:50, 50:110]), RIM) == [stays]


@pytest.mark.parametrize("parsed", [None, np.s_[40:60, 70:90]], ids=["bare", "a patch"])
def test_a_head_without_a_whole_hat_keeps_all_its_hair(parsed):
    assert hair_at(observe(BROWN, BROWN, parsed), TOP, CROWN, TEMPLE) == [1, 1, 1]


@pytest.mark.parametrize(("parsed", "stays"), [(None, 1), (np.s_[40:60, 70:90], 0)], ids=["bare", "a patch"])
def test_a_photograph_gets_closer_views_of_a_suspected_hat(parsed, stays):
    closer = view_head(ORANGE, BROWN, CAP).parts * 0.5
    headwear = find_headwear(lambda rgb: closer, view_head(ORANGE, BROWN, parsed))
    assert hair_at(headwear, CROWN, TEMPLE) == [stays, 1]
