"""Grouping views into people, and matching a face to them. Appearances are points on a line."""

from types import SimpleNamespace
from unittest.mock import Mock

import numpy as np
import pytest

from scenivid.anime.survey import _drop_obscured, _follow_heads
from scenivid.perception import people_tracker
from scenivid.perception.faces import traits
from scenivid.perception.faces.accessories import Accessories
from scenivid.perception.faces.roster import Appearance, KnownPerson, group_views, match_person
from scenivid.perception.person import HeadPlace, Person


def at(place, pose=0.0):
    """Two of these are as far apart as their places, plus their poses."""
    return Appearance(np.zeros((4, 3)), np.zeros((3, 2, 4)), np.array([pose, 0, 0]), tone=place)


def roster(*places):
    return [KnownPerson((at(place),)) for place in places]


@pytest.mark.parametrize(
    ("places", "frames", "groups"),
    [
        ([0, 3, 0.2, 3.3], range(4), [[0, 2], [1, 3]]),
        ([0, 0.7, 1.4, 2.1], range(4), [[0, 1, 2, 3]]),
        ([0, 0.15, 1.0, 1.15], range(4), [[0, 1], [2, 3]]),
        ([0, 0.05, 0.85, 0.9], range(4), [[0, 1, 2, 3]]),
        ([0, 0.1, 1.02], range(3), [[0, 1, 2]]),
        ([0, 0.2, 0.01, 0.21], [0, 0, 1, 1], [[0, 2], [1, 3]]),
    ],
    ids=[
        "strangers",
        "a slow turn",
        "steady lookalikes",
        "two steady shots",
        "a covered face",
        "twins in one frame",
    ],
)
def test_views_are_grouped_into_people(places, frames, groups):
    assert group_views([at(place) for place in places], frames) == groups


@pytest.mark.parametrize(("turn", "people"), [(0.3, 2), (0.5, 1)])
def test_groups_whose_own_views_vary_are_joined_across_a_wider_gap(turn, people):
    views = [at(place, pose) for place in (0, 0.82) for pose in (0, turn)]
    assert len(group_views(views, range(4))) == people


def test_a_doubtful_face_is_matched_to_nobody():
    people = roster(0, 1.5)
    assert [match_person(people, at(place)) for place in (0.2, 0.75, 1.2, 3)] == [0, None, 1, None]
    assert match_person([], at(0)) is None


def test_two_faces_of_a_frame_are_not_one_person():
    assert match_person(roster(0, 3), at(0.1), taken={0}) is None


def test_a_face_keeps_its_person_until_it_is_clearly_another():
    assert [match_person(roster(0, 1.5), at(place), current=0) for place in (-1.4, -1.2, 0.8, 1.4)] == [
        None,
        0,
        0,
        1,
    ]


def test_a_region_that_does_not_show_neither_proves_nor_forbids_a_match():
    hidden = Appearance(None, np.full((3, 2, 4), np.nan), np.zeros(3), tone=0.0)
    assert 0.3 < hidden.distance(at(0)) < 0.8


def view(beard=0.0, glasses=0.0):
    return Accessories(evidence=np.array([beard, glasses, 0.0]), views=np.ones(3))


@pytest.mark.parametrize("has_beard", [False, True])
def test_a_known_beard_holds_against_the_views_of_a_shot(has_beard):
    usual, odd = view(beard=float(has_beard)), view(beard=float(not has_beard))
    known = Accessories.combine([usual, usual, usual, odd], [1, 1, 1, 1])
    assert odd.adopt(known).decide(1.0).beard.level == has_beard
    assert odd.adopt(known).adopt(None).decide(1.0).beard.level != has_beard


def test_known_glasses_begin_a_shot_but_do_not_overrule_its_views():
    known = Accessories.combine([view(glasses=0.95)], [1])
    assert Accessories().adopt(known).decide(1.0).glasses.level == 1
    assert view().adopt(known).decide(1.0).glasses.level == 0


def test_a_pair_of_views_can_be_given_a_longer_reach():
    views = [at(0), at(1.3), at(3)]
    assert group_views(views, range(3), {(0, 1): 1.5, (1, 2): 1.5}) == [[0, 1], [2]]
    assert group_views(views, [0, 0, 1], {(0, 1): 1.5}) == [[0], [1], [2]]


@pytest.mark.parametrize(("glasses", "tint_doubt"), [(0.95, 0), (0.0, 1)])
def test_the_glasses_of_a_recognized_person_keep_their_tint(glasses, tint_doubt):
    questioned = view(glasses=glasses).decide(1.0).question(1.0)
    assert questioned.recognize().doubt.tolist() == [1, 1, tint_doubt]


ROOM = np.random.default_rng(0).random((3, 18, 32))


@pytest.mark.parametrize(
    ("changes", "reach", "faded"),
    [
        ({}, None, set()),
        ({"quality": 0.0}, 1.5, set()),
        ({"quality": 0.0, "setting": ROOM[:, ::-1]}, None, set()),
        ({"quality": 0.0, "place": HeadPlace(np.array([0.9, 0.5]), np.full(2, 0.05))}, None, set()),
        ({"setting": 0.3 * ROOM}, np.inf, {1}),
        ({"setting": 0.3 * ROOM, "time_s": 60.0}, None, set()),
    ],
    ids=["two clear views", "a turn", "a cut", "a neighbour", "a fade", "another hour"],
)
def test_the_survey_follows_a_head_through_a_turn_and_a_fade(changes, reach, faded):
    first = {
        "time_s": 0.0,
        "quality": 1.0,
        "setting": ROOM,
        "place": HeadPlace(np.full(2, 0.5), np.full(2, 0.05)),
    }
    views = [SimpleNamespace(**values) for values in (first, first | {"time_s": 0.5} | changes)]
    assert _follow_heads(views) == ({(0, 1): reach} if reach else {}, faded)


@pytest.mark.parametrize(
    ("quality", "time_s", "pairs", "is_kept"),
    [(0, 2, [(1, 2)], False), (1, 2, [(1, 2)], True), (0, 0, [(1, 2)], True), (0, 2, [], True)],
    ids=["behind a hand", "a clear view", "a companion's profile", "elsewhere"],
)
def test_an_unclear_head_in_somebodys_place_is_no_second_person(quality, time_s, pairs, is_kept):
    views = [SimpleNamespace(quality=one, time_s=time) for one, time in ((1, 0), (1, 1), (quality, time_s))]
    assert _drop_obscured([[0, 1], [2]], views, pairs) == [[0, 1]] + is_kept * [[2]]


@pytest.mark.parametrize(
    ("place", "clarity", "doubt", "role"),
    [(9, 0.2, 0, 0), (9, 1, 0, None), (9, 0.2, 0.9, None), (3, 0.2, 0, 1)],
    ids=["behind a hand", "a stranger", "after an absence", "another known person"],
)
def test_a_changed_face_loses_its_role_only_on_evidence(monkeypatch, place, clarity, doubt, role):
    monkeypatch.setattr(Appearance, "read", lambda *_: at(place))
    monkeypatch.setattr(Accessories, "add_view", lambda known, *_: known)
    monkeypatch.setattr(traits, "rate_view", lambda _: clarity)
    tracker = people_tracker.PeopleTracker(None, None, roster(0, 3))
    seen = Mock(replaced=0.5, track=Mock(slip=None))
    person = Person(0, None, doubt=doubt, role=0)
    assert tracker._examine(person, seen, None, people_tracker.People(), ()).role == role
