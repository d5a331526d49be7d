"""LPIPS on VGG16's real weights. The test is skipped until `scenivid weights fetch vgg16` has been run."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
import torch
import torch.nn.functional as F

from scenivid.errors import CheckpointError
from scenivid.evaluation import networks
from scenivid.similarity.perceptual import open_distance
from scenivid.weights.catalogue import VGG16
from scenivid.weights.download import fetch_published
from scenivid.weights.torch_file import read_state


@pytest.mark.slow
def test_the_loss_and_the_metric_equal_the_lpips_package(monkeypatch: pytest.MonkeyPatch) -> None:
    try:
        state = read_state(fetch_published(VGG16, download=False))
    except CheckpointError:
        pytest.skip("VGG16's weights are not cached")
    lpips = pytest.importorskip("lpips")
    from torchvision.models import vgg

    # The package asks torchvision for its backbone, which would download it.
    features = vgg.make_layers(vgg.cfgs["D"])
    features.load_state_dict({name: state[f"features.{name}"] for name in features.state_dict()})
    with monkeypatch.context() as patch:
        patch.setattr("torchvision.models.vgg16", lambda **_: SimpleNamespace(features=features))
        oracle = lpips.LPIPS(net="vgg", verbose=False)

    rng = torch.Generator().manual_seed(0)
    reference = F.interpolate(torch.rand(1, 3, 8, 8, generator=rng), 32, mode="bilinear").expand(
        2, -1, -1, -1
    )
    noise = torch.tensor([0.02, 0.2]).view(2, 1, 1, 1) * torch.randn(2, 3, 32, 32, generator=rng)
    images = (reference + noise).clamp(0, 1).requires_grad_()
    expected = oracle(2 * images - 1, 2 * reference - 1).flatten()
    assert 0 < expected[0] < expected[1] < 1

    metric = networks.load_lpips(torch.device("cpu"), download=False, backbone="vgg")
    torch.testing.assert_close(metric(images, reference), expected)
    loss = open_distance("lpips")(images, reference)
    torch.testing.assert_close(loss, expected.mean())
    torch.testing.assert_close(*(torch.autograd.grad(value, images) for value in (loss, expected.mean())))
