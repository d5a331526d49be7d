"""Formulas that are compiled for arrays, against the same formulas in NumPy and PyTorch."""

from dataclasses import dataclass

import cv2
import numpy as np
import pytest

from scenivid.imaging.pointwise import clip, exp, maximum, minimum, pointwise, smooth_rise, sqrt, where_less
from scenivid.machine.lazy import torch


@dataclass(frozen=True)
class Pair:
    one: object
    other: object


def formula(pair, factor):
    a, b = pair.one, pair.other
    ratio = (2 - a) / (1 + abs(b)) + 3 / (a * a + 1) - b / 7
    return ratio * factor, Pair(
        where_less(a, b, exp(a), -sqrt(clip(b))), minimum(a, b) + maximum(a, 0.5) + smooth_rise(b, (2, -1))
    )


compiled = pointwise(formula)


def noise(*shape):
    return np.random.default_rng(0).uniform(-4, 4, shape).astype(np.float32)


def assert_same(found, expected):
    found, expected = ([np.asarray(one) for one in (a, b.one, b.other)] for a, b in (found, expected))
    np.testing.assert_allclose(found, expected, rtol=2e-5, atol=2e-5)


@pytest.mark.parametrize("size", [(1, 1), (1, 7), (1, 8), (3, 3), (17, 23)])
def test_a_kernel_agrees_with_numpy_at_any_size_and_stride(size):
    pair = Pair(*noise(2, 1, *size)[..., ::-1])
    for factor in 0.5, 3, noise(1, 1, 1), noise(1, *size):
        assert_same(compiled(pair, factor), formula(pair, factor))


def test_fields_are_resized_to_the_first():
    large, small = noise(1, 12, 18), noise(1, 4, 6)
    assert_same(
        compiled(Pair(large, small), 1), formula(Pair(large, cv2.resize(small[0], (18, 12))[None]), 1)
    )


def test_tensors_give_the_same_result():
    values = noise(2, 3, 1, 9, 9)
    assert_same(compiled(Pair(*torch.from_numpy(values)), 2.0), formula(Pair(*values), 2.0))


def test_formulas_that_differ_in_a_constant_have_different_kernels():
    def scale(factor):
        return pointwise(lambda x: factor * x)(np.ones((1, 4, 4), np.float32)).mean()

    assert (scale(2), scale(3)) == (2, 3)


def test_a_formula_that_branches_is_refused():
    with pytest.raises(TypeError, match="branch"):
        pointwise(lambda x, flag: x if flag else -x)(noise(1, 4, 4), 1.0)
