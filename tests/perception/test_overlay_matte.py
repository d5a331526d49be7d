"""The network that finds captions, emoji and logos (perception/overlays.py)."""

from __future__ import annotations

import numpy as np
import pytest

from scenivid.perception.overlays import network_size, overlay_network


@pytest.mark.parametrize("size", [(1, 1), (7, 45), (64, 96)])
def test_an_image_of_any_size_gets_a_probability_for_each_pixel(size):
    probability = overlay_network()(np.random.default_rng(0).random((3, *size), np.float32))
    assert probability.shape == size
    assert probability.dtype == np.float32
    assert 0 <= probability.min() <= probability.max() <= 1


@pytest.mark.parametrize(
    ("frame", "examined"),
    [
        ((360, 640), (360, 640)),
        ((960, 540), (960, 540)),
        ((2160, 3840), (540, 960)),
        ((1080, 1080), (720, 720)),
    ],
)
def test_only_large_frames_are_reduced(frame, examined):
    assert network_size(*frame) == examined
