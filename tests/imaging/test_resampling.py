"""Resampling gives the same result on a device that refuses some operations, as MPS does."""

import pytest
import torch

from scenivid.imaging.fields import downsample
from scenivid.imaging.tensors import resize_area
from scenivid.machine.lazy import functional
from scenivid.styles.pyramid.network import UngradedPyramid


def refuse_once(monkeypatch, name, message):
    real, messages = getattr(functional, name), [message]

    def operation(*values, **options):
        if messages:
            raise RuntimeError(messages.pop())
        return real(*values, **options)

    monkeypatch.setattr(functional, name, operation)
    return messages


def test_sizes_that_do_not_divide_are_averaged_on_the_cpu(monkeypatch):
    image = torch.rand(1, 3, 27, 43, generator=torch.Generator().manual_seed(0))
    expected = downsample(image, 8)
    pending = refuse_once(monkeypatch, "interpolate", "Adaptive pool MPS: input sizes must be divisible")
    assert torch.equal(downsample(image, 8), expected) and not pending


def test_the_built_in_network_runs_without_border_padding(monkeypatch):
    torch.manual_seed(0)
    network, image = UngradedPyramid(), torch.rand(1, 3, 16, 32)
    expected = network(image)
    pending = refuse_once(monkeypatch, "grid_sample", "MPS: Unsupported Border padding mode")
    assert torch.equal(network(image), expected) and not pending


def test_other_errors_are_not_hidden(monkeypatch):
    refuse_once(monkeypatch, "interpolate", "CUDA out of memory")
    with pytest.raises(RuntimeError, match="out of memory"):
        resize_area(torch.zeros(1, 1, 4, 4), (3, 3))
