"""Grouping views into people, and matching a face to them. Colours are points on a line."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import numpy as np
import pytest

from scenivid.anime.survey import _drop_obscured, _follow_heads
from scenivid.perception import people_tracker
from scenivid.perception.faces import traits
from scenivid.perception.faces.accessories import Accessories
from scenivid.perception.faces.appearance import CUES, Appearance
from scenivid.perception.faces.roster import RosterEntry, group_entries, group_views, match_person
from scenivid.perception.person import HeadPlace, Person, Recognition

SCALES = np.array(list(CUES.values()))


def at(place, face=None, clarity=1.0):
    """Two of these are as far apart as their places, plus 1/16. Embeddings are at `face` degrees."""
    cues = place * SCALES * 8 / 7
    embedding = (
        None if face is None else clarity * np.array([np.cos(np.radians(face)), np.sin(np.radians(face))])
    )
    levels = np.broadcast_to(cues[:3, None], (3, 2))
    return Appearance(levels, np.broadcast_to(cues[3:6, None, None], (3, 2, 3)), cues[6], None, embedding)


def roster(*views):
    return [RosterEntry((view,)) for view in views]


@pytest.mark.parametrize(
    ("views", "frames", "groups"),
    [
        ([at(0), at(1), at(0.1), at(1.1)], range(4), [[0, 2], [1, 3]]),
        ([at(0), at(0.25), at(0.5), at(0.75)], range(4), [[0, 1, 2, 3]]),
        ([at(0, 0), at(2, 30), at(4, 10)], range(3), [[0, 1, 2]]),
        ([at(0, 0), at(0, 90), at(0, 5), at(0, 85)], range(4), [[0, 2], [1, 3]]),
        ([at(0, 0), at(2, 90), at(0.2), at(2.2), at(4)], range(5), [[0, 2], [1, 3], [4]]),
        ([at(0, 0), at(0, 5), at(0.1, 90, clarity=0.1)], range(3), [[0, 1, 2]]),
        ([at(0, 0), at(0, 58), at(0, 1), at(0, 59)], [0, 0, 1, 1], [[0, 2], [1, 3]]),
        ([at(0, 0), at(1, 20), at(0, 1)], [0, 0, 1], [[0, 1, 2]]),
    ],
    ids=[
        "strangers",
        "a slow turn",
        "three outfits",
        "one uniform",
        "profiles",
        "sunglasses",
        "sisters",
        "a mirror",
    ],
)
def test_views_are_grouped_into_people(views, frames, groups):
    assert group_views(views, frames) == groups


def test_a_profile_does_not_join_two_people_who_dress_alike():
    views = [at(0, 0), at(0, 5), at(0.2, 90), at(0.2, 85), at(0.08)]
    assert group_views(views, range(5)) == [[0, 1, 4], [2, 3]]


def test_a_face_is_recognized_whatever_its_colours():
    people = roster(at(0, 0), at(3, 90))
    match = match_person(people, at(3, 10))
    assert (match.person, match.is_recognized) == (0, True)
    assert match_person(people, at(0, -90)).person is None


def test_a_doubtful_face_is_matched_to_nobody():
    people = roster(at(0), at(0.5))
    assert [match_person(people, at(place)).person for place in (0.1, 0.25, 0.4, 2)] == [0, None, 1, None]
    assert match_person([], at(0)).person is None


def test_two_faces_of_a_frame_are_one_person_only_on_strong_evidence():
    people = roster(at(0, 0), at(3, 150))
    assert [match_person(people, at(0, face), taken={0}).person for face in (None, 58, 20)] == [None, None, 0]
    assert match_person([replace(people[0], is_shown_twice=True)], at(0), taken={0}).person == 0


def test_a_face_keeps_its_person_until_it_is_clearly_another():
    people = roster(at(0), at(0.5))
    assert [match_person(people, at(place), current=0).person for place in (-0.6, 0.27, 0.45)] == [None, 0, 1]


def test_missing_hues_do_not_count_as_agreement():
    grey, other = (replace(at(place), hues=np.full((3, 2, 3), np.nan)) for place in (0, 0.3))
    assert grey.distance(other) > at(0).distance(at(0.3))
    assert group_views([grey, grey, other], range(3)) == [[0, 1], [2]]


def test_an_embedding_is_never_printed():
    assert "0.123" not in repr(RosterEntry((replace(at(0), embedding=np.full(4, 0.123)),)))


def test_a_face_is_embedded_less_and_less_often_and_not_once_it_is_recognized():
    recognition, attempts = Recognition(), []
    for time_s in np.arange(0, 10, 1 / 30):
        if recognition.is_due(time_s):
            recognition = recognition.add_attempt(time_s)
            attempts.append(time_s)
    assert attempts[1] < 0.2 and len(attempts) < 20
    assert not replace(recognition, is_certain=True).is_due(20)


def view(beard=0.0, glasses=0.0):
    return Accessories(evidence=np.array([beard, glasses, 0.0]), views=np.ones(3))


@pytest.mark.parametrize("has_beard", [False, True])
def test_a_known_beard_holds_against_the_views_of_a_shot(has_beard):
    usual, odd = view(beard=float(has_beard)), view(beard=float(not has_beard))
    known = Accessories.combine([usual, usual, usual, odd], [1, 1, 1, 1])
    assert odd.adopt(known, 0).decide(1.0).beard.level == has_beard
    assert odd.adopt(known, 0).adopt(None, 0).decide(1.0).beard.level != has_beard


@pytest.mark.parametrize("has_glasses", [False, True])
def test_known_glasses_hold_against_the_views_of_a_shot(has_glasses):
    known = Accessories.combine([view(glasses=float(has_glasses))], [1])
    for shot in Accessories(), view(glasses=float(not has_glasses)):
        assert shot.adopt(known, 0).decide(1.0).glasses.level == has_glasses


def test_a_pair_of_views_can_be_given_a_longer_reach():
    views = [at(0), at(0.4), at(1)]
    assert group_views(views, range(3), {(0, 1): 0.5, (1, 2): 0.5}) == [[0, 1], [2]]
    assert group_views(views, [0, 0, 1], {(0, 1): 0.5}) == [[0], [1], [2]]


@pytest.mark.parametrize(("glasses", "tint_doubt"), [(0.95, 0), (0.0, 1)])
def test_the_glasses_of_a_recognized_person_keep_their_tint(glasses, tint_doubt):
    questioned = view(glasses=glasses).decide(1.0).question(1.0)
    assert questioned.recognize().doubt.tolist() == [1, 1, tint_doubt]


ROOM = np.random.default_rng(0).random((3, 18, 32))


@pytest.mark.parametrize(
    ("changes", "reach", "faded"),
    [
        ({}, None, set()),
        ({"quality": 0.0}, 0.5, set()),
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
    ("face", "has_model", "clarity", "doubt", "role"),
    [
        (at(3), True, 1, 0, 0),
        (at(3, 75, clarity=0.3), True, 0.2, 0, 1),
        (at(3, -70, clarity=0.3), True, 0.2, 0, 0),
        (at(0, -90), True, 1, 0, None),
        (at(3), False, 0.2, 0, 0),
        (at(3), False, 1, 0, 1),
        (at(9), False, 0.2, 0.9, None),
    ],
    ids=[
        "a profile in another's colours",
        "another known face",
        "behind a hand",
        "a stranger",
        "covered, without the model",
        "clear, without the model",
        "after an absence",
    ],
)
def test_a_changed_face_loses_its_role_only_on_evidence(monkeypatch, face, has_model, clarity, doubt, role):
    monkeypatch.setattr(traits, "rate_view", lambda _: clarity)
    people = roster(at(0, 0), at(3, 90)) if has_model else roster(at(0), at(3))
    tracker = people_tracker.PeopleTracker(SimpleNamespace(has_embedding=has_model), None, people)
    seen = Mock(replaced=0.5, track=Mock(change=0))
    assert tracker._match(Person(0, None, doubt=doubt, role=0), seen, None, face, (), 0.0).role == role


@pytest.mark.parametrize(
    ("views", "first", "strangers", "groups"),
    [
        ([at(0, 0), at(0, 90), at(3, 10)], [[0], [1], [2]], [], [[0, 2], [1]]),
        ([at(0, 0), at(2, 90), at(2.1)], [[0], [1], [2]], [], [[0], [1, 2]]),
        ([at(0, 0), at(0, 20), at(0, 15)], [[0], [1], [2]], [(0, 1)], [[0], [1, 2]]),
        ([at(0, 0), at(2, 60), at(4, 65)], [[0, 1], [2]], [], [[0, 1, 2]]),
        ([], [], [], []),
    ],
    ids=["one uniform", "a profile", "twins", "a known character", "nobody"],
)
def test_the_people_of_several_videos_are_grouped(views, first, strangers, groups):
    apart = np.zeros((len(views), len(views)), bool)
    for one, other in strangers:
        apart[one, other] = apart[other, one] = True
    assert group_entries(roster(*views), first, apart) == groups


def test_strangers_in_many_videos_form_no_chain():
    views = [at(0.2 * step) for step in range(30)]
    groups = group_entries(roster(*views), [[index] for index in range(30)], np.zeros((30, 30), bool))
    assert max(map(len, groups)) == 2
