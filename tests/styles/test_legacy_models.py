"""Abstraction and Redraw models give the same result in OpenVINO as in PyTorch."""

from __future__ import annotations

from dataclasses import asdict, replace

import numpy as np
import pytest
import torch

from scenivid.errors import ConfigError
from scenivid.styles import openvino_stylizer as engine
from scenivid.styles.card import read_card
from scenivid.styles.checkpoint import ModelCard, save_checkpoint
from scenivid.styles.families import upscaled_size
from scenivid.styles.interface import UpscalingStylizer
from scenivid.styles.legacy.abstraction.look import ColourLook
from scenivid.styles.legacy.abstraction.network import Abstraction, AbstractionParams
from scenivid.styles.legacy.redraw.network import Redraw, RedrawParams
from scenivid.styles.paths import earlier_versions_dir
from scenivid.styles.zoo import load_style

ABSTRACTION = AbstractionParams(
    ColourLook(shade=0.1, chroma=1.4, shadow=(0.0, -0.05)), 0, 8, 16, far=2, after=1
)
REDRAW = RedrawParams(
    read_card(earlier_versions_dir() / "cel-3.safetensors").params["look"], width=8, layers=2
)
NETWORKS = {
    "abstraction": lambda: Abstraction(ABSTRACTION),
    "abstraction-fine": lambda: Abstraction(replace(ABSTRACTION, fine=True)),
    "redraw": lambda: Redraw(REDRAW),
    "redraw-separable": lambda: Redraw(replace(REDRAW, separable=True)),
}


@pytest.fixture(params=NETWORKS)
def style(tmp_path, request):
    torch.manual_seed(1)
    net, path = NETWORKS[request.param](), tmp_path / f"{request.param}.safetensors"
    card = ModelCard(
        "drawn", type(net).__name__.lower(), asdict(net.params), inference_size=64, commercial_use=True
    )
    save_checkpoint(path, net, card)
    return str(path)


@pytest.mark.parametrize("strength", [1.0, 0.5])
@pytest.mark.parametrize("size", [(64, 96), (75, 201), (9, 2)])
def test_both_engines_agree(style, size, strength):
    frame = np.random.default_rng(0).random((3, *size), np.float32)
    graph, module = (load_style(style, device, "fp32", strength=strength) for device in (None, "cpu"))
    styled, expected = (one.paint(frame, False, None)[0] for one in (graph, module))
    assert styled.shape == (4, *size) and (graph.engine, module.engine) == ("openvino", "torch")
    difference, most = np.abs(styled - expected), 5e-3 if graph.card.architecture == "redraw" else 0.02
    assert difference.max() < most and difference.mean() < 0.002  # OpenCV looks up at 32 places between two


def test_tiles_do_not_show(style):
    stylizer = load_style(style, "cpu", "fp32")
    frame = torch.rand(1, 3, 300, 700, generator=torch.Generator().manual_seed(0))
    whole, tiled = (stylizer.translate(frame, [False], None, tile)[0] for tile in (None, 256))
    assert (whole - tiled).abs().max() < (1e-4 if stylizer.card.architecture == "redraw" else 1e-3)


@pytest.mark.parametrize("style", ["redraw", "redraw-separable"], indirect=True)
def test_small_frames_are_upscaled_by_both_engines(style):
    frame = np.random.default_rng(0).random((3, 48, 66), np.float32)
    sizes = [upscaled_size(read_card(style), size) for size in ((48, 66), (20, 64), (64, 90))]
    assert sizes == [(64, 88), (40, 128), None]
    styled, _ = UpscalingStylizer(load_style(style, None, "fp32"), (64, 88)).paint(frame, False, None)
    stylizer = UpscalingStylizer(load_style(style, "cpu", "fp32"), (64, 88))
    expected, _ = stylizer.translate(torch.from_numpy(frame)[None], [False], None, None)
    assert styled.shape == (4, 48, 66)
    assert np.abs(styled - expected[0].numpy()).max() < 5e-3


@pytest.mark.parametrize(("name", "decibels"), [("aozora-3", 40), ("aozora-4", 35)])
def test_int8_is_close_to_fp32(name, decibels, monkeypatch):
    frame = np.kron(np.random.default_rng(3).random((3, 12, 20), np.float32), np.ones((16, 16), np.float32))
    exact, rounded = (
        load_style(name, None, one).paint(frame, False, None)[0][:3] for one in ("fp32", "int8")
    )
    assert 0 < np.square(exact - rounded).mean() < 10 ** (-decibels / 10)
    monkeypatch.setattr(engine, "has_bf16", lambda: False)
    for has, precision in ((True, "int8"), (False, "fp32")):
        monkeypatch.setattr(engine, "_has_vnni", lambda has=has: has)
        assert load_style(name).precision == precision


def test_int8_is_refused_without_calibration_ranges(style):
    with pytest.raises(ConfigError, match="int8"):
        load_style(style, None, "int8")
