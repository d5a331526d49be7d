"""The gradients of the generator and the discriminators agree with finite differences.

In torch 2.14.1 on the CPU, `instance_norm` has a wrong gradient at batch size 1 if the incoming gradient is
channels-last. Sampling patches with permute and reshape, instead of `gather`, is enough to trigger that.
"""

from __future__ import annotations

import pytest
import torch
from torch.func import functional_call

from scenivid.styles.translator.discriminators import PatchDiscriminator, PatchParams
from scenivid.styles.translator.network import Translator, TranslatorParams
from scenivid.training.losses.contrastive import draw_positions, gather
from scenivid.training.run.acceleration import move_to_device
from scenivid.training.translator.translation import FeatureGenerator

STEP = 1e-10
"""Small enough that no ReLU changes sides, although the initial weights are only about 1e-3."""
TOLERANCE = 1e-2
"""Relative. At that step, float64 rounding causes errors of up to 4e-5, and the bug of more than 1."""

pytestmark = [
    pytest.mark.parametrize("batch", [1, 2]),
    pytest.mark.parametrize("layout", [torch.contiguous_format, torch.channels_last], ids=str),
]


@pytest.fixture(autouse=True)
def _seed():
    torch.manual_seed(0)


def _check_gradients(net, select_output, shape, layout, device):
    """Compare the derivative along a random direction, first of the input and then of the weights."""
    net = move_to_device(net.double(), torch.device(device))
    images = torch.rand(shape, dtype=torch.float64, device=device).contiguous(memory_format=layout)
    weights = dict(net.named_parameters())
    image_direction = torch.randn_like(images)
    directions = {name: torch.randn_like(weight) for name, weight in weights.items()}

    def forward(offsets):  # never under no_grad, where InstanceNorm computes in float32
        moved = {name: weight + offsets[1] * directions[name] for name, weight in weights.items()}
        return select_output(functional_call(net, moved, images + offsets[0] * image_direction))

    origin = images.new_zeros(2, requires_grad=True)
    output = forward(origin)
    upstream = torch.randn_like(output, memory_format=layout)
    (analytic,) = torch.autograd.grad(output, origin, upstream)
    steps = STEP * torch.eye(2).to(images)
    numeric = torch.stack([((forward(step) - forward(-step)) * upstream).sum() for step in steps])
    torch.testing.assert_close(analytic, numeric / (2 * STEP), rtol=TOLERANCE, atol=0)


def _translation(outputs):
    return outputs[0]


def _sampled_features(outputs):
    _, features = outputs
    positions = draw_positions(features, 8, (0,), 0)
    return torch.cat(list(map(gather, features, positions)), 2)[..., None]


@pytest.mark.parametrize("select_output", [_translation, _sampled_features])
def test_generator_gradients_match_finite_differences(select_output, batch, layout, device):
    net = FeatureGenerator(Translator(TranslatorParams(4, 5)))
    _check_gradients(net, select_output, (batch, 3, 16, 16), layout, device)


@pytest.mark.parametrize("channels", [3, 6])
def test_discriminator_gradients_match_finite_differences(channels, batch, layout, device):
    net = PatchDiscriminator(PatchParams(channels, 4, 2))
    _check_gradients(net, lambda scores: scores, (batch, channels, 24, 24), layout, device)
