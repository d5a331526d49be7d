"""A clip is copied and changed without PyTorch."""

from dataclasses import asdict, replace
from fractions import Fraction

import numpy as np
import pytest

from scenivid import pixels
from scenivid.pixels import Clip

CLIP = Clip(np.zeros((1, 3, 2, 2), np.uint8), (Fraction(0),), None, np.ones((1, 1, 2, 2), np.uint8))


@pytest.fixture(autouse=True)
def _without_torch(monkeypatch):
    monkeypatch.delattr(pixels, "torch")


def test_reading_all_fields_needs_no_torch():
    later = replace(CLIP, pts=(Fraction(1),))
    assert later.array is CLIP.array
    assert later.opacity is CLIP.opacity
    assert asdict(later)["pts"] == (1,)


@pytest.mark.parametrize(("colours", "alpha"), [("pixels", "alpha"), ("array", "opacity")])
def test_replace_accepts_either_name_of_a_field(colours, alpha):
    changed = replace(CLIP, **{colours: CLIP.array + 7, alpha: None})
    assert (changed.array == 7).all()
    assert changed.opacity is None
