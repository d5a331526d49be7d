"""How eval/eyes.py counts errors."""

import pytest
from eyes import LabelledEye, count_errors

LABELS = [LabelledEye((10, 10), 5, required=True), LabelledEye((30, 10), 5, required=False)]


@pytest.mark.parametrize(
    ("drawn", "false", "missed"),
    [
        ([(12, 10)], 0, 0),
        ([(12, 10), (30, 10)], 0, 0),
        ([], 0, 1),
        ([(10, 40)], 1, 1),
        ([(9, 10), (11, 10)], 1, 0),
    ],
)
def test_a_false_eye_counts_as_a_missed_one_does(drawn, false, missed):
    assert count_errors(drawn, LABELS) == (false, missed)
