"""Lite networks run by OpenVINO from their weights file match PyTorch's results."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest
import torch
from scenes import texture

from scenivid.errors import CheckpointError
from scenivid.machine.cores import Threads
from scenivid.styles.checkpoint import ModelCard, save_checkpoint
from scenivid.styles.lite.network import Lite, LiteParams
from scenivid.styles.openvino_stylizer import OpenVinoStylizer, load_without_torch
from scenivid.styles.paths import built_in_dir
from scenivid.styles.stylizer import make_stylizer

pytest.importorskip("openvino")
ONE = Threads(1, 1, 1)
SHAPES = (
    LiteParams(widths=(16, 24, 32), head=8, brush=6, tone=8, dial=True),
    LiteParams(widths=(16, 16, 16), head=8, line=False, middle_dilations=(2, 1, 4)),
    LiteParams(widths=(16, 16, 16), head=16, dial=True, encode_blocks=(2, 0), decode_blocks=(0, 2)),
)


def _saved(folder: Path, params: LiteParams) -> Path:
    torch.manual_seed(0)
    network = Lite(params).eval()
    with torch.no_grad():
        for weight in network.parameters():
            weight.add_(0.03 * torch.randn_like(weight))
    path = folder / "style.safetensors"
    save_checkpoint(path, network, ModelCard("random", "lite", vars(params)))
    return path


def _graph(path: Path, precision: str = "fp32", strength: float = 1.0) -> OpenVinoStylizer:
    style = load_without_torch(path, precision, strength)
    assert style is not None
    return style


@pytest.mark.parametrize("params", SHAPES, ids=str)
@pytest.mark.parametrize("strength", [1.0, 0.4])
def test_the_graph_is_the_network(tmp_path: Path, params: LiteParams, strength: float) -> None:
    from scenivid.styles.checkpoint import load_checkpoint

    path = _saved(tmp_path, params)
    stylizer = make_stylizer(*load_checkpoint(path), torch.device("cpu"), "fp32", 0.0, strength)
    style = _graph(path, strength=strength)
    assert (style.ink is None) == (stylizer.ink is None)
    assert style.strength == stylizer.strength and style.paint_size == stylizer.paint_size
    for size in ((64, 96), (70, 101), (7, 40), (2, 4)) if strength == 1 else ((70, 101),):
        image = texture(*size)
        expected, _ = stylizer.translate(image, [True], None, None)
        styled, _ = style.compile(size, ONE).paint(image[0].numpy(), True, None)
        assert np.abs(styled - expected[0].numpy()).max() < 1e-4


@pytest.mark.parametrize("precision", ["fp32", "bf16"])
@pytest.mark.parametrize(
    ("size", "tile", "windows", "small"),
    [((60, 970), 64, 2, False), ((420, 70), 64, 2, False), ((433, 840), 80, 4, True)],
)
def test_tiles_make_no_difference(
    tmp_path: Path, precision: str, size: tuple[int, int], tile: int, windows: int, small: bool
) -> None:
    shipped = built_in_dir() / "earlier" / "aozora-1.safetensors"
    style = _graph(_saved(tmp_path, SHAPES[0]) if small else shipped, precision)
    image = texture(*size)[0].numpy()
    whole, _ = style.compile(size, ONE).paint(image, True, None)
    tiled = style.compile(size, ONE, tile)
    assert len(tiled._windows) == windows
    assert tiled._windows[0][1].shape[1] >= min(816, size[1])  # narrower, sums come in another order
    assert np.array_equal(whole, tiled.paint(image, True, None)[0])


def test_uint8_and_bfloat16_stay_close_to_the_network() -> None:
    image = texture(96, 128)[0].numpy()
    path = built_in_dir() / "aozora.safetensors"
    exact, short = (
        _graph(path, precision).compile((96, 128), ONE).paint(image, True, None)[0]
        for precision in ("fp32", "bf16")
    )
    assert np.abs(exact - short).mean() < 0.5 / 255


def test_other_networks_are_left_to_torch(tmp_path: Path) -> None:
    path = _saved(tmp_path, SHAPES[0])
    assert load_without_torch(path, "fp16", 1.0) is None  # refused where the message is
    save_checkpoint(path, torch.nn.Linear(2, 2), ModelCard("other", "patch_discriminator"))
    assert load_without_torch(path, "auto", 1.0) is None
    save_checkpoint(path, Lite(SHAPES[0]), ModelCard("wrong", "lite", vars(SHAPES[1])))
    assert load_without_torch(path, "auto", 1.0) is None
    path.write_bytes(b"nothing")
    with pytest.raises(CheckpointError):
        load_without_torch(path, "auto", 1.0)
