"""A clip is copied and changed without PyTorch."""

import pickle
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


@pytest.mark.parametrize("opacity", [CLIP.opacity, None])
@pytest.mark.parametrize(
    ("colours", "alpha"), [("_pixels", "_alpha"), ("array", "opacity")], ids=["1.3", "1.4"]
)
def test_a_clip_that_a_release_pickled_opens_whole(colours, alpha, opacity):
    stored = object.__new__(Clip)
    vars(stored).update({colours: CLIP.array, "pts": CLIP.pts, "durations": None, alpha: opacity})
    opened = pickle.loads(pickle.dumps(stored))  # noqa: S301 (our own bytes)
    np.testing.assert_equal(vars(opened), vars(CLIP) | {"opacity": opacity})
