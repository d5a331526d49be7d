"""The evaluation of expression and gaze (eval/faces_acting.py)."""

from __future__ import annotations

import csv
from dataclasses import replace

import numpy as np
from faces_acting import COLUMNS, LABELS, area_under_roc, describe

from scenivid.perception.faces.expression import Expression

AT_REST = Expression(np.ones(2), np.zeros(2), parted=False, teeth=0, smile=0, pout=0, frown=0, surprise=0)


def test_the_area_under_the_curve_counts_ties_as_half():
    assert area_under_roc(np.array([2, 3]), np.array([0, 1])) == 1
    assert area_under_roc(np.array([0, 1]), np.array([1, 2])) == 0.125


def test_the_labels_are_exactly_the_descriptions_of_drawn_expressions():
    expressions = [
        AT_REST,
        replace(AT_REST, eyes=np.zeros(2), smile=1),
        replace(AT_REST, gaze=np.array([-0.2, 0.09]), frown=1),
        replace(AT_REST, gaze=np.array([0.2, 0]), smile=1, parted=True, teeth=1),
    ]
    with LABELS.open(newline="", encoding="utf-8") as file:
        rows = list(csv.DictReader(file))
    for column in COLUMNS:
        assert {row[column] for row in rows} - {""} == {describe(one)[column] for one in expressions}
