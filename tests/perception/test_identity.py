"""Telling people apart within a shot, by the colours at their landmarks."""

from types import SimpleNamespace

import numpy as np
import pytest

from scenivid.perception.faces import identity
from scenivid.perception.faces.identity import ChosenFace, Identity

FIRST, SECOND = np.random.default_rng(0).normal(-1, 0.25, (2, 468, 3))


def changing(appearances):
    state = Identity(FIRST)
    return [(state := state.after(seen, 1 / 24)).changing_s is not None for seen in appearances]


@pytest.mark.parametrize("frames", [6, 24, 48])
def test_a_dissolve_into_another_person_is_followed_to_its_end(frames):
    shares = [*np.linspace(0, 1, frames), *[1] * 24]
    flags = changing(FIRST + share * (SECOND - FIRST) for share in shares)
    assert flags[frames - 1] and not flags[0] and not flags[-1]


def test_exposure_a_grimace_and_unclear_views_change_nobody():
    grimace = np.vstack([SECOND[:150], FIRST[150:]])
    assert not any(changing([FIRST + np.array([0.6, 0.5, 0.2]), grimace, None, FIRST]))


class Track:
    def __init__(self, number, x, look):
        self.number, self.unseen, self.has_mesh = number, 0, True
        self.face = SimpleNamespace(centre=np.array([x, 0.0]), unit=1.0, look=look)


@pytest.fixture
def chosen(monkeypatch):
    """The first person, who has been seen beside the second."""
    monkeypatch.setattr(identity, "read_appearance", lambda face, source: face.look)
    tracks = [Track(0, 0, FIRST), Track(1, 5, SECOND)]
    chosen = ChosenFace(tracks[0], FIRST)
    assert chosen.find(tracks, None, 0.04) == (tracks[0], [])
    return chosen


def test_a_chosen_face_is_found_again_in_a_new_track(chosen):
    assert chosen.find([Track(1, 1, SECOND)], None, 0.04)[0] is None
    assert chosen.find([Track(1, -1, SECOND), Track(7, 6, FIRST)], None, 0.5)[0].number == 7


def test_a_track_that_jumps_to_the_face_in_front_is_not_followed(chosen):
    assert chosen.find([Track(0, 1, SECOND)], None, 0.04)[0] is None
    assert chosen.find([Track(0, -1, SECOND), Track(1, 2, FIRST)], None, 0.5)[0].number == 1


def test_a_stranger_elsewhere_is_not_taken_for_a_hidden_face(chosen):
    assert chosen.find([Track(7, 9, FIRST[::-1])], None, 0.5)[0] is None
