"""The conversion of the models' raw outputs."""

from pathlib import Path

import numpy as np

from scenivid.perception.people import HAND_SIDE, PeopleModels


def test_a_hand_has_the_same_scale_in_depth(monkeypatch):
    raw = np.tile([HAND_SIDE, HAND_SIDE, 0.4 * HAND_SIDE], 21)
    monkeypatch.setattr(PeopleModels, "_recall", lambda *_: [raw, np.ones(1)])
    points, _ = PeopleModels(None, Path()).hand(np.zeros((HAND_SIDE, HAND_SIDE, 3)))
    np.testing.assert_allclose(points, 1)
