"""Loaders of published weights, on files with the right keys and random values; nothing is downloaded."""

from __future__ import annotations

import urllib.request
import warnings
from collections.abc import Iterator
from pathlib import Path
from unittest.mock import Mock

import numpy as np
import pytest
import torch
from safetensors.torch import save_file

from scenivid.errors import CheckpointError
from scenivid.evaluation import networks
from scenivid.evaluation.accumulator import consistency
from scenivid.evaluation.networks import load_networks
from scenivid.weights.catalogue import ALEXNET, CLIP, INCEPTION
from scenivid.weights.download import PublishedWeights, fetch_published

CPU = torch.device("cpu")


@pytest.fixture
def cache(tmp_path: Path, own_home: None) -> Iterator[Path]:
    """An empty torch cache, and no face models."""
    before = torch.hub.get_dir()
    torch.hub.set_dir(str(tmp_path))
    folder = tmp_path / "checkpoints"
    folder.mkdir()
    yield folder
    torch.hub.set_dir(before)


def test_without_weights_every_network_is_missing_and_none_is_random(cache: Path) -> None:
    loaded = load_networks(CPU, download=False)
    assert loaded.lpips is None and loaded.clip is None and loaded.dino is None
    with pytest.raises(CheckpointError, match=r"put it at .*inception-2015-12-05\.pt"):
        networks.load_inception(CPU, download=False)


def test_no_connection_is_named_after_a_short_wait(cache: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    opened = Mock(wraps=urllib.request.urlopen)
    monkeypatch.setattr(urllib.request, "urlopen", opened)
    nowhere = PublishedWeights("toy", "http://127.0.0.1:9/toy.pth", "toy.pth")
    with pytest.raises(CheckpointError, match="no connection"):
        fetch_published(nowhere)
    assert 0 < sum(call.kwargs["timeout"] for call in opened.call_args_list) <= 12
    assert list(cache.iterdir()) == []


@pytest.mark.slow
def test_lpips_fills_its_backbone_from_torchvisions_names(cache: Path) -> None:
    pytest.importorskip("lpips")
    from torchvision.models import alexnet

    with torch.device("meta"):  # its classifier has 0.2 GB of weights
        layers = alexnet(weights=None).features.state_dict(prefix="features.")
    stored = {name: 0.05 * torch.randn(layer.shape) for name, layer in layers.items()}
    torch.save(stored, cache / ALEXNET.file)
    distance = networks.load_lpips(CPU, download=False)
    first, second = torch.rand(2, 2, 3, 64, 64)
    assert distance(first, first).tolist() == [0.0, 0.0]
    assert bool((distance(first, second) > 0).all())
    # the same file gives the same network: nothing of it is left random
    again = networks.load_lpips(CPU, download=False)
    assert torch.equal(distance(first, second), again(first, second))
    torch.save(
        {name: value for name, value in stored.items() if "features.6" not in name},
        cache / ALEXNET.file,
    )
    with pytest.raises(CheckpointError, match=r"alexnet: features\.6\.weight is missing"):
        networks.load_lpips(CPU, download=False)


def test_inception_is_fed_as_published(cache: Path) -> None:
    class Layers(torch.nn.Module):
        def forward(self, x: torch.Tensor) -> torch.Tensor:
            return x.mean(dim=(2, 3)).reshape(len(x), 3, 1, 1)

    class Base(torch.nn.Module):
        def __init__(self) -> None:
            super().__init__()
            self.layers = Layers()

        def forward(self, x: torch.Tensor) -> torch.Tensor:
            return self.layers(x)

    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        torch.jit.script(Base()).save(str(cache / INCEPTION.file))
    embed = networks.load_inception(CPU, download=False)
    grey = embed(torch.full((2, 3, 40, 60), 1.0))
    assert torch.allclose(grey, torch.full((2, 3), (255 - 128) / 128), atol=1e-5)
    (cache / INCEPTION.file).write_bytes(b"damaged")
    with pytest.raises(CheckpointError, match="TorchScript"):
        networks.load_inception(CPU, download=False)


def random_weights(network: torch.nn.Module) -> dict[str, torch.Tensor]:
    """Random weights with identical rows, which need little time and memory even for a large network."""
    return {
        name: (0.02 * torch.randn(tensor.shape[-1:])).expand(tensor.shape)
        for name, tensor in network.state_dict().items()
    }


@pytest.mark.slow
def test_clip_gives_unit_vectors_and_refuses_foreign_files(
    cache: Path, zero_weights: None, caplog: pytest.LogCaptureFixture
) -> None:
    from scenivid.similarity.clip_encoder import untrained_clip

    clip = random_weights(untrained_clip().network)
    torch.save({**clip, "input_resolution": torch.tensor(224)}, cache / "ViT-B-32.pt")
    images = torch.rand(2, 3, 90, 120)
    vectors = networks.load_clip(CPU, download=False)(images)
    assert vectors.shape == (2, 512)
    assert torch.allclose(vectors.norm(dim=1), torch.ones(2), atol=1e-5)
    assert not caplog.records  # such as open_clip's "Model initialized randomly"
    save_file({"a": torch.zeros(1)}, cache / CLIP.file)  # it takes precedence over OpenAI's file
    with pytest.raises(CheckpointError, match="doesn't contain CLIP"):
        networks.load_clip(CPU, download=False)
    (cache / CLIP.file).write_bytes(b"damaged")
    with pytest.raises(CheckpointError, match="can't be read as safetensors"):
        networks.load_clip(CPU, download=False)


def test_consistency_is_the_mean_of_two_cosines() -> None:
    now, before, first = np.array([[[1.0, 0.0]], [[0.6, 0.8]], [[-1.0, 0.0]]])
    assert consistency(now, before, first) == pytest.approx(0.3)  # negative cosines count as 0
