"""Cel shading: where lightness is quantized to tones, and where it is preserved."""

from __future__ import annotations

import cv2
import numpy as np
import pytest
import torch

from scenivid.styles.pyramid.shading import cel_shade

SIZE = 64, 256


@pytest.fixture(params=[np.asarray, lambda planes: torch.from_numpy(planes)[None]], ids=["planes", "tensors"])
def shade(request):
    """Of a grey picture, which is shaded at half its size."""

    def shade(grey, ink=0.05):
        half = cv2.resize(np.broadcast_to(grey, SIZE).astype(np.float32), None, fx=0.5, fy=0.5)
        given = np.stack([half] * 3), np.full_like(half, ink)[None]
        green = np.asarray(cel_shade(*map(request.param, given), 1.0)).reshape(3, *half.shape)[1]
        return cv2.resize(green, SIZE[::-1])

    return shade


def test_a_gradient_near_outlines_becomes_steps(shade):
    slopes = np.diff(shade(np.linspace(0.1, 0.9, 256))[32])
    assert np.sort(slopes)[-12:].sum() > 0.4 * slopes.sum() and slopes.min() > -1e-3


def test_a_gradient_far_from_outlines_is_preserved(shade):
    slope = np.linspace(0.1, 0.9, 256)
    assert np.abs(shade(slope, ink=0) - slope)[:, 1:-1].max() < 1e-6


def test_a_uniform_wall_stays_uniform_and_as_light_at_any_exposure(shade):
    blots = cv2.resize(np.random.default_rng(0).normal(0, 0.002, (8, 32)), SIZE[::-1])
    for level in np.linspace(0.02, 0.98, 97):
        wall = shade(level + blots)
        assert abs(wall.mean() - level) < 0.004 and wall.std() < 1.2 * blots.std()


def test_adjacent_black_and_white_are_preserved(shade):
    stripes = np.arange(256) // 32 % 2
    inner = np.abs(np.arange(256) % 32 - 16) < 8
    assert np.abs(shade(stripes) - stripes)[:, inner].max() < 0.01


def test_a_pale_hand_stays_distinct_from_a_pale_wall(shade):
    wall = np.full(SIZE, 0.86)
    wall[20:44, 110:146] = 0.98
    assert shade(wall)[32, 128] > shade(wall)[32, 90] + 0.06


def test_a_thin_dark_thing_stays_within_a_tone(shade):
    skin = np.full(SIZE, 0.75)
    skin[30:32] = 0.58
    assert shade(skin)[30, 128] < shade(skin)[10, 128] - 0.04


def test_a_sky_has_no_second_contour_above_a_ridge(shade):
    across = np.arange(256)
    for level in np.linspace(0.7, 0.9, 21):
        sky = level + 0.001 * (128 - across).clip(0, 60)
        seen = shade(0.4 + (sky - 0.4) / (1 + np.exp((across - 128.0).clip(-30, 30) * 2)))[32, 100:126]
        assert (seen - np.minimum.accumulate(seen)).max() < 0.012
