"""Lite networks converted to OpenVINO give the same result as in PyTorch."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from functools import cache

import pytest
import torch
from scenes import texture

from scenivid.errors import ConfigError
from scenivid.machine.cores import Threads
from scenivid.styles.checkpoint import ModelCard
from scenivid.styles.interface import as_stylizer
from scenivid.styles.legacy.old_lite import OldLite, OldLiteParams
from scenivid.styles.stylizer import ConvolutionalStylizer, convert_to_openvino

THREADS = Threads(2, 1, 1)


def stylizer(dtype: torch.dtype = torch.float32) -> ConvolutionalStylizer:
    torch.manual_seed(3)
    network = OldLite(OldLiteParams((16, 16, 16, 16))).eval().requires_grad_(False)
    return ConvolutionalStylizer(ModelCard("random", "lite"), network.to(dtype), dtype)


@pytest.mark.parametrize("dtype", [torch.float32, torch.bfloat16])
def test_openvino_matches_torch_in_the_precision_of_the_style(dtype: torch.dtype) -> None:
    pytest.importorskip("openvino")
    own, image = stylizer(dtype), texture(70, 100)
    expected, _ = own.translate(image, [True], None, None)
    other = own.for_size((70, 100), THREADS)
    assert other.engine == "openvino" and other.stylizer.run is not None
    with ThreadPoolExecutor(2) as threads:
        images = [
            frame for frame, _ in threads.map(lambda _: other.translate(image, [True], None, None), "abcd")
        ]
    assert all(torch.equal(image, images[0]) for image in images) and images[0].dtype == torch.float32
    assert (images[0] - expected).abs().mean() < (1e-4 if dtype == torch.float32 else 1.5 / 255)


def test_a_network_that_caches_its_constants_can_be_converted() -> None:
    pytest.importorskip("openvino")
    half = cache(lambda: torch.tensor([0.5]))

    class Halving(torch.nn.Module):
        def forward(self, image):
            return image * half()

    assert (
        convert_to_openvino(Halving(), (4, 4), THREADS, torch.float32)(torch.ones(1, 3, 4, 4)).mean() == 0.5
    )


def test_torch_is_used_if_openvino_is_missing_or_not_selected(monkeypatch: pytest.MonkeyPatch) -> None:
    assert stylizer().for_size((64, 96), THREADS, engine="torch").engine == "torch"
    monkeypatch.setattr("scenivid.styles.stylizer.find_spec", lambda name: None)
    assert stylizer().for_size((64, 96), THREADS).engine == "torch"


def test_tiles_stay_with_torch() -> None:
    def never(image: torch.Tensor) -> torch.Tensor:
        raise AssertionError("called")

    own = stylizer()
    ConvolutionalStylizer(own.card, own.network, torch.float32, run=never).translate(
        texture(64, 96), [True], None, 64
    )


def test_an_engine_that_a_model_lacks_is_refused() -> None:
    class Other:
        card = ModelCard("other", "onnx")

    with pytest.raises(ConfigError, match="other can't run with --engine openvino"):
        as_stylizer(Other()).for_size((64, 96), THREADS, engine="openvino")
