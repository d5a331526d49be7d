"""Storing baked LUTs."""

import numpy as np
import pytest

from scenivid.styles import colour_lut
from scenivid.styles.colour_grade import ColourGrade
from scenivid.styles.colour_lut import NODES, bake_lut, bake_lut_cached
from scenivid.styles.pyramid.lut import LutModule

bake_in_a_new_process = bake_lut_cached.__wrapped__
GREY = LutModule.of(np.full((2, 2, 2, 3), 0.5))


@pytest.fixture
def baked(own_home, monkeypatch):
    """The grades that are evaluated."""
    grades = []
    monkeypatch.setattr(colour_lut, "bake_lut", lambda grade: grades.append(grade) or bake_lut(grade))
    return grades


def test_a_lut_is_baked_again_only_if_it_is_damaged_or_the_code_changes(baked, tmp_path, monkeypatch):
    grade = GREY.attenuate(0.5)
    for _ in range(2):
        np.testing.assert_array_equal(bake_in_a_new_process(grade), bake_lut(grade))
    assert len(baked) == 1
    (entry,) = tmp_path.glob("home/compiled/*/*")
    entry.write_bytes(entry.read_bytes()[:-4])
    np.testing.assert_array_equal(bake_in_a_new_process(grade), bake_lut(grade))
    monkeypatch.setattr(colour_lut, "_describe_code", lambda: "another release")
    bake_in_a_new_process(grade)
    assert len(baked) == 3


def test_grades_with_the_same_repr_have_their_own_luts(baked):
    white = np.ones((NODES, NODES, NODES, 3), np.float32).tobytes()
    grades = ColourGrade(), ColourGrade(drawing=GREY), ColourGrade(lut=white)
    assert len({repr(grade) for grade in grades}) == 1
    assert len({bake_in_a_new_process(grade.combine_with(None)).tobytes() for grade in grades}) == 3


def test_the_lut_of_a_plain_function_is_not_stored(baked, tmp_path):
    bake_in_a_new_process(np.sqrt)
    assert not list(tmp_path.iterdir())
