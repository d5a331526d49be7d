"""Filters against torch's own pooling."""

from __future__ import annotations

import torch
import torch.nn.functional as F

from scenivid.imaging.fields import downsample
from scenivid.imaging.pointwise import local_mean, local_range
from scenivid.motion.consistency import slope_of
from scenivid.pixels import luma


def test_the_local_mean_and_range_equal_pooling_inside(device: torch.device) -> None:
    image = torch.rand(2, 3, 9, 11, device=device)
    assert torch.allclose(local_mean(image)[..., 1:-1, 1:-1], F.avg_pool2d(image, 3, 1), atol=1e-6)
    least, most = local_range(image)
    assert torch.equal(most, F.max_pool2d(image, 3, 1, 1))
    assert torch.equal(least, -F.max_pool2d(-image, 3, 1, 1))


def test_average_keeps_the_mean_and_rounds_sizes_up() -> None:
    image = torch.rand(1, 2, 16, 24)
    assert torch.allclose(downsample(image, 8).mean((2, 3)), image.mean((2, 3)), atol=1e-6)
    assert downsample(torch.rand(1, 1, 17, 3), 8).shape == (1, 1, 3, 1)


def test_luma_of_grey_is_grey_and_gradients_of_a_ramp_are_its_slope() -> None:
    ramp = (torch.arange(10.0) * 0.05).view(1, 1, 1, 10).expand(1, 3, 6, 10)
    assert torch.allclose(luma(ramp), ramp[:, :1])
    assert torch.allclose(slope_of(*ramp.split(1, 1))[..., :-1], torch.full((1, 1, 6, 9), 0.05))
