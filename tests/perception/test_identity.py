"""Whether a track still shows its person. Colours are points on a line, and embeddings are angles."""

from dataclasses import replace
from types import SimpleNamespace

import numpy as np
import pytest
from test_roster import at

from scenivid.perception.faces import identity
from scenivid.perception.faces.chosen_face import ChosenFace
from scenivid.perception.faces.identity import Identity, Likeness, Verdict

BASE = SimpleNamespace(has_embedding=False)
WITH_MODEL = SimpleNamespace(has_embedding=True)
SIGNS = np.array([1, 0, -1])
"""Of each region's difference, so that no change of the light explains it."""


@pytest.fixture(autouse=True)
def embedded(monkeypatch):
    """A crop is its own embedding. The fixture lists those that were computed."""
    crops = []
    monkeypatch.setattr(identity, "embed_crop", lambda models, crop: crops.append(crop) or crop)
    return crops


def view(place, face=0, time_s=0.0, is_clear=True, has_mesh=True):
    """Two of these are as far apart as their places."""
    plain = at(place * 7 / 5, face)
    colours = replace(
        plain,
        levels=plain.levels * SIGNS[:, None],
        hues=plain.hues * SIGNS[:, None, None],
        pattern=np.zeros((4, 3)) if has_mesh else None,
        embedding=None,
    )
    return Likeness(colours, plain.embedding if has_mesh else None, is_clear and has_mesh, time_s, has_mesh)


@pytest.mark.parametrize(
    ("seen", "by_colours", "by_embedding"),
    [
        (view(0.3), Verdict.SAME, Verdict.SAME),
        (view(1, 90), Verdict.OTHER, Verdict.OTHER),
        (view(0.4, 90), Verdict.DOUBTFUL, Verdict.OTHER),
        (view(1, 20), Verdict.OTHER, Verdict.SAME),
        (view(0.3, 90, is_clear=False), Verdict.SAME, Verdict.SAME),
        (view(0.5, 80, is_clear=False), Verdict.UNKNOWN, Verdict.SAME),
        (view(1, has_mesh=False), Verdict.UNKNOWN, Verdict.UNKNOWN),
    ],
    ids=["a grimace", "a stranger", "one uniform", "another outfit", "a hand", "a turn", "no landmarks"],
)
def test_a_changed_face_is_compared_with_its_person(seen, by_colours, by_embedding, embedded):
    known = Identity.of(view(0))
    assert known.judge(BASE, seen, True) is by_colours and not embedded
    assert known.judge(WITH_MODEL, seen, True) is by_embedding


def test_a_lamp_changes_nobody_and_needs_no_embedding(embedded):
    known = view(0)
    own = known.appearance
    lit = replace(own, levels=own.levels + 0.8, hues=own.hues + 0.2 * SIGNS)
    assert own.distance(lit) > 1
    assert Identity.of(known).judge(WITH_MODEL, replace(known, appearance=lit), True) is Verdict.SAME
    assert not embedded


@pytest.mark.parametrize("models", [BASE, WITH_MODEL], ids=["colours", "embedding"])
@pytest.mark.parametrize("direction", [1, -1])
@pytest.mark.parametrize("steps", [2, 4, 8])
def test_a_dissolve_is_noticed_however_small_its_steps(models, direction, steps):
    known = Identity.of(view(0))
    for step in range(1, steps + 1):
        seen = view(0.7 * step / steps, 90 * step / steps, direction * step / 4)
        if (verdict := known.judge(models, seen, False)) is not Verdict.SAME:
            break
        known = known.confirm(seen, False)
    assert verdict is Verdict.DISSOLVED


def test_a_person_who_moves_through_changing_light_is_no_dissolve():
    known = Identity.of(view(0))
    for step in range(1, 5):
        seen = view(0.3 * step, time_s=step / 2)
        assert known.judge(BASE, seen, True) is Verdict.SAME
        known = known.confirm(seen, True)
    assert known.judge(BASE, view(1.3, time_s=2.5), False) is Verdict.SAME


def test_a_questioned_face_is_not_confirmed_by_a_worse_view():
    known, turned = Identity.of(view(0)), view(0.4, is_clear=False)
    assert known.judge(BASE, turned, True) is Verdict.SAME
    assert known.postpone(view(0.4)).judge(BASE, turned, True) is Verdict.UNKNOWN


class Track:
    unseen, has_mesh, is_dormant, is_unchanged, change = 0, True, False, False, 1.0

    def __init__(self, number, place):
        self.number, self.view, self.face = number, view(place), SimpleNamespace(unit=1.0)


def find(chosen, *tracks):
    """The number of the track in which the face is found."""
    found = chosen.find(SimpleNamespace(models=BASE, tracks=tracks, time_s=0.0, view=lambda one: one.view))
    return found and found.number


@pytest.fixture
def chosen():
    """A person who has been seen beside a similar one."""
    chosen = ChosenFace(Track(0, 0), Identity.of(view(0)))
    assert find(chosen, Track(0, 0), Track(1, 0.3)) == 0
    return chosen


def test_a_chosen_face_is_found_again_in_a_new_track(chosen):
    assert find(chosen, Track(1, 0.3)) is None
    assert find(chosen, Track(1, 0.3), Track(7, 0)) == 7


def test_a_track_that_jumps_to_the_face_in_front_is_not_followed(chosen):
    assert find(chosen, Track(0, 0.3)) is None
    assert find(chosen, Track(0, 0.3), Track(1, 0)) == 1


@pytest.mark.parametrize("number", [0, 7])
@pytest.mark.parametrize("place", [-1, -0.4], ids=["a stranger", "in doubt"])
def test_a_hidden_face_is_not_taken_up_without_proof(chosen, number, place):
    assert find(chosen) is None
    assert find(chosen, Track(number, place)) is None
    assert find(chosen, Track(number, 0)) == number
