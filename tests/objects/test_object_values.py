"""The syntax of `--object`."""

from fractions import Fraction

import pytest

from scenivid.errors import ConfigError
from scenivid.objects.selection import ObjectEdit, Point, Selection, check_objects


def test_a_value_has_points_a_box_a_time_an_extent_and_an_action():
    edit = ObjectEdit.parse("10%,20%,30%,40%+15%,25%-20.5%, 30%@1:05.5:part,color=Red")
    points = Point(0.15, 0.25), Point(0.205, 0.3, adds=False)
    assert edit == ObjectEdit(
        Selection(points, Fraction(131, 2), (0.1, 0.2, 0.3, 0.4), "part"), "colour", (1, 0, 0)
    )


@pytest.mark.parametrize(
    "text", ["64%,20%@11.6:keep", "0%,100%-5%,5%@0:whole,only", "1%,2%,30%,40%+7%,7%@100:colour=#C0392B"]
)
def test_a_value_is_written_as_it_is_read(text):
    assert str(ObjectEdit.parse(text)) == text


def test_the_time_defaults_to_the_start():
    assert ObjectEdit.parse("5%,5%:draw", Fraction(3)).selection.time_s == 3


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("101%,20%@1:keep", "outside the frame"),
        ("-5%,20%@1:keep", "outside the frame"),
        ("5%,5%+5%,-1%:keep", "outside the frame"),
        ("30%,20%,10%,40%:keep", "the box is empty"),
        ("1%,1%,9%,9%+2%,2%,8%,8%:keep", "only one box"),
        ("5%,5%@soon:keep", "give the time as"),
        ("5%,5%@1:05", "the action must be"),
        ("5%,5%:colour", "the action must be"),
        ("5%,5%:keep=red", "the action must be"),
        ("5%,5%:colour=bright", "must be a colour"),
        ("5%,5%", "expected points"),
        ("640,200@1:keep", "expected points"),
        ("@1:keep", "expected points"),
        ("", "expected points"),
    ],
)
def test_a_wrong_value_is_refused_in_one_line(text, reason):
    with pytest.raises(ConfigError, match=reason) as error:
        check_objects([text])
    assert str(error.value).startswith("--object") and "\n" not in str(error.value)
