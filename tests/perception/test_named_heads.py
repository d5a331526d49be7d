"""The persons that a run gives to the heads which the user has named."""

import numpy as np

from scenivid.perception.person import HeadPlace, NamedHead, Person, name_persons


def place(x):
    return HeadPlace(np.array([x, 0.5]), np.array([0.03, 0.05]))


def test_a_name_goes_to_the_face_on_its_head_and_not_to_a_neighbour():
    persons = [Person(0, place(0.3), role=0), Person(1, place(0.4), role=0)]
    assert name_persons(persons, [NamedHead(place(0.42), 5)], 2, 0.1) == (persons, {1: 5})


def test_a_head_without_a_face_becomes_a_person():
    (_, added), roles = name_persons([Person(0, place(0.3))], [NamedHead(place(0.7), 5)], 1, 0.1)
    assert roles == {1: 5} and added.unseen_s and added.place.centre[0] == 0.7


def test_a_person_who_has_drifted_off_returns_to_their_head_and_leaves_no_double():
    drifted, head = Person(0, place(0.3), unseen_s=0.2, role=5), NamedHead(place(0.7), 5)
    (returned,), _ = name_persons([drifted], [head], 2, 0.1)
    assert (returned.number, returned.place) == (0, head.place)
    found = Person(1, place(0.7))
    assert name_persons([drifted, found], [head], 2, 0.1) == ([found], {1: 5})
