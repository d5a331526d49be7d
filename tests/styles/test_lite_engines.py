"""Lite networks that OpenVINO converts: the same picture as torch's."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import pytest
import torch
from scenes import texture

from scenivid.errors import ConfigError, ScenividError
from scenivid.machine.cores import Threads
from scenivid.styles import converted
from scenivid.styles.checkpoint import ModelCard
from scenivid.styles.converted import in_engine
from scenivid.styles.legacy.lite.first_release import OldLite, OldLiteParams
from scenivid.styles.stylizer import LiteStylizer

THREADS = Threads(2, 1, 1)


def stylizer(dtype: torch.dtype = torch.float32) -> LiteStylizer:
    torch.manual_seed(3)
    network = OldLite(OldLiteParams((16, 16, 16, 16))).eval().requires_grad_(False)
    return LiteStylizer(ModelCard("random", "lite"), network.to(dtype), dtype)


@pytest.mark.parametrize("dtype", [torch.float32, torch.bfloat16])
def test_openvino_paints_the_same_in_the_precision_of_the_style(dtype: torch.dtype) -> None:
    pytest.importorskip("openvino")
    own, image = stylizer(dtype), texture(70, 100)
    wanted, _ = own.translate(image, [True], None, None)
    other, name = in_engine(own, "auto", (70, 100), THREADS)
    assert name == "openvino" and isinstance(other, LiteStylizer) and other.run is not None
    with ThreadPoolExecutor(2) as threads:
        pictures = [
            picture
            for picture, _ in threads.map(lambda _: other.translate(image, [True], None, None), "abcd")
        ]
    assert (
        all(torch.equal(picture, pictures[0]) for picture in pictures) and pictures[0].dtype == torch.float32
    )
    assert (pictures[0] - wanted).abs().mean() < (1e-4 if dtype == torch.float32 else 1.5 / 255)


def test_torch_paints_where_openvino_is_missing_or_unwanted(monkeypatch: pytest.MonkeyPatch) -> None:
    assert in_engine(stylizer(), "torch", (64, 96), THREADS)[1] == "torch"
    monkeypatch.setattr(converted, "find_spec", lambda name: None)
    assert in_engine(stylizer(), "auto", (64, 96), THREADS)[1] == "torch"


def test_tiles_stay_with_torch() -> None:
    def never(image: torch.Tensor) -> torch.Tensor:
        raise AssertionError("called")

    own = stylizer()
    LiteStylizer(own.card, own.network, torch.float32, run=never).translate(texture(64, 96), [True], None, 64)


def test_wrong_names_and_kinds_are_clear_errors() -> None:
    with pytest.raises(ConfigError, match="engine"):
        in_engine(stylizer(), "tensorrt", (64, 96), THREADS)

    class Other:
        card = ModelCard("other", "onnx")

    with pytest.raises(ScenividError, match="lite"):
        in_engine(Other(), "openvino", (64, 96), THREADS)  # type: ignore[arg-type]
