"""The kernels of the recursive and the directional blur, against plain loops and tensors."""

import numpy as np
import pytest

from scenivid.imaging.directional import average_along
from scenivid.imaging.recursive import recursive_blur
from scenivid.machine.lazy import torch

SIZES = [(1, 1), (2, 9), (9, 2), (37, 70)]


def batch(array):
    return torch.from_numpy(array)[None]


@pytest.mark.parametrize("size", SIZES)
@pytest.mark.torch
def test_the_recursive_blur_follows_its_definition(size):
    rng, reach = np.random.default_rng(0), 2.0
    image = rng.random((2, *size), np.float32)
    down, right = np.minimum(2 * rng.random((2, 1, *size)), np.exp(-1 / reach)).astype(np.float32)
    expected = image.copy()
    for lines, links in (expected.T, right.T), (expected.swapaxes(0, 1), down.swapaxes(0, 1)):
        for i in range(1, len(lines)):
            lines[i] += links[i - 1] * (lines[i - 1] - lines[i])
        for i in reversed(range(len(lines) - 1)):
            lines[i] += links[i] * (lines[i + 1] - lines[i])
    np.testing.assert_allclose(recursive_blur(image, down, right, reach), expected, atol=1e-6)
    scanned = recursive_blur(*map(batch, (image, down, right)), reach)[0]
    np.testing.assert_allclose(scanned, expected, atol=1e-3)  # the scan cuts off the filter's tail


@pytest.mark.parametrize("block", [2, 4])
@pytest.mark.parametrize("size", SIZES)
@pytest.mark.torch
def test_arrays_and_tensors_are_averaged_along_the_same_directions(size, block):
    rng, steps = np.random.default_rng(0), (4.5, 1.6)
    image = rng.random((1, *size), np.float32)
    direction = rng.uniform(-1, 1, (2, 1, *(-(-side // block) for side in size))).astype(np.float32)
    expected = average_along(batch(image), list(map(batch, direction)), steps, block)[0]
    np.testing.assert_allclose(average_along(image, direction, steps, block), expected, atol=2e-5)
