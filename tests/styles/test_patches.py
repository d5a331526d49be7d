"""The patch filter: what it flattens, and what it preserves."""

from __future__ import annotations

import cv2
import numpy as np
import pytest
import torch

from scenivid.styles.pyramid.patches import RADIUS, flatten_patches

SIZE = 64, 192


@pytest.fixture(params=["planes", "tensor"])
def patch(request):
    def patch(grey, amount=1.0):
        half = np.broadcast_to(grey, (3, *SIZE)).astype(np.float32, order="C")
        given = half if request.param == "planes" else torch.from_numpy(half)[None]
        return np.asarray(flatten_patches(given, amount)).reshape(half.shape)[1]

    return patch


def test_soft_waves_of_light_become_flat_with_crisp_borders(patch):
    waves = 0.5 + 0.06 * np.sin(np.arange(192) * 2 * np.pi / 48)
    before, after = (np.abs(np.diff(row[24:-24])) for row in (waves, patch(waves)[32]))
    assert after.max() > 3 * before.max() and np.median(after) < 0.3 * np.median(before)


def test_faint_texture_goes_but_a_wire_and_an_eye_stay(patch):
    wall = 0.7 + cv2.resize(np.random.default_rng(0).normal(0, 0.012, (32, 96)), SIZE[::-1])
    wall[:, 150] = wall[30:33, 100:103] = 0.3
    styled = patch(wall)
    assert np.diff(styled[:, :80]).std() < 0.2 * np.diff(wall[:, :80]).std()
    assert styled[:, 150].max() < 0.32 and styled[31, 101] < 0.32


def test_adjacent_black_and_white_are_preserved(patch):
    stripes = np.arange(192) // 32 % 2
    assert np.abs(patch(stripes) - stripes).max() < 0.04


def test_half_the_amount_goes_half_the_way(patch):
    noise = np.random.default_rng(0).normal(0.5, 0.02, SIZE)
    assert np.allclose(patch(noise, 0.5), (noise + patch(noise)) / 2, atol=1e-6)


def test_nothing_beyond_the_radius_counts(patch):
    noise = np.random.default_rng(0).random(SIZE)
    calm = np.where(np.arange(192) < 64, 0.5, noise)
    assert np.array_equal(*(patch(one)[:, 64 + RADIUS // 2 :] for one in (noise, calm)))
