"""Formulas that are compiled for arrays, against the same formulas in NumPy and PyTorch."""

from dataclasses import dataclass

import cv2
import numpy as np
import pytest

from scenivid.imaging.pointwise import (
    clip,
    derivative,
    exp,
    lerp,
    log,
    maximum,
    minimum,
    pointwise,
    sqrt,
    stack,
    where_less,
)
from scenivid.imaging.ramps import smoothstep
from scenivid.machine.lazy import torch


@dataclass(frozen=True)
class Pair:
    one: object
    other: object


def formula(pair, factor):
    a, b = pair.one, pair.other
    ratio = (2 - a) / (1 + abs(b)) + 3 / (a * a + 1) - b / 7 + lerp(a, b, factor) * log(a * a + 1e-3)
    return ratio * factor, Pair(
        where_less(a, b, exp(a), -sqrt(clip(b))), minimum(a, b) + maximum(a, 0.5) + smoothstep(b, 2, -1)
    )


compiled = pointwise(formula)
add = pointwise(lambda a, b: a + b)


def noise(*shape):
    return np.random.default_rng(0).uniform(-4, 4, shape).astype(np.float32)


def assert_same(found, expected):
    found, expected = ([np.asarray(one) for one in (a, b.one, b.other)] for a, b in (found, expected))
    np.testing.assert_allclose(found, expected, rtol=2e-5, atol=2e-5)


@pytest.mark.parametrize("size", [(1, 1), (1, 7), (1, 8), (1, 9), (1, 17), (3, 32), (17, 23)])
def test_a_kernel_agrees_with_numpy_at_any_size_and_stride(size):
    pair = Pair(*noise(2, 1, *size)[..., ::-1])
    for factor in 0.5, 3, noise(1, 1, 1), noise(1, *size):
        assert_same(compiled(pair, factor), formula(pair, factor))


@pytest.mark.parametrize("seed", range(40))
def test_fields_are_resized_to_the_first(seed):
    height, width, rows, columns = np.random.default_rng(seed).integers(1, (20, 60, 12, 30))
    large, small = noise(1, height, width), noise(1, rows, columns)
    expected = large + cv2.resize(small[0], (width, height))
    np.testing.assert_allclose(add(large, small), expected, atol=1e-4)


@pytest.mark.parametrize("size", [(1, 9), (2, 32), (7, 17), (5, 31)])
@pytest.mark.torch
def test_neighbours_repeat_the_border(size):
    def derivatives(x):
        return stack(*(derivative(x, across, down) for across in range(3) for down in range(3)))

    image = noise(1, *size)
    for found in pointwise(derivatives)(image), pointwise(derivatives)(torch.from_numpy(image)[None])[0]:
        np.testing.assert_allclose(found, derivatives(image), atol=2e-5)


@pytest.mark.parametrize("factor", [2.0, 1.0, -0.3])
@pytest.mark.torch
def test_tensors_give_the_same_result(factor):
    values = noise(2, 3, 1, 9, 9)
    assert_same(compiled(Pair(*torch.from_numpy(values)), factor), formula(Pair(*values), factor))


def test_the_exponential_never_decreases():
    powers = np.linspace(-100, 100, 401, dtype=np.float32)[None, None]
    found = pointwise(lambda x: exp(x))(powers)
    assert (np.diff(found) >= 0).all()
    assert found[powers == -60] < 1e-12


def test_formulas_that_differ_in_a_constant_have_different_kernels():
    def scale(factor):
        return pointwise(lambda x: factor * x)(np.ones((1, 4, 20), np.float32)).mean()

    assert (scale(2), scale(3)) == (2, 3)


def test_a_formula_that_branches_is_refused():
    with pytest.raises(TypeError, match="branch"):
        pointwise(lambda x, flag: x if flag else -x)(noise(1, 4, 20), 1.0)
