"""A Redraw style without torch paints what it does with torch."""

from __future__ import annotations

from dataclasses import asdict, replace

import numpy as np
import pytest
import torch

from scenivid.errors import ConfigError
from scenivid.machine.cores import Threads
from scenivid.styles import graph_style as engine
from scenivid.styles.card import read_card
from scenivid.styles.checkpoint import ModelCard, load_checkpoint, save_checkpoint
from scenivid.styles.families import enlarged_size
from scenivid.styles.graph_style import graph_style
from scenivid.styles.interface import EnlargedPainter
from scenivid.styles.legacy.redraw.look import LOOKS
from scenivid.styles.legacy.redraw.network import Redraw, RedrawParams
from scenivid.styles.places import earlier_dir
from scenivid.styles.zoo import load_style


@pytest.fixture(params=[False, True], ids=["full", "separable"])
def style(tmp_path, request):
    torch.manual_seed(1)
    net = Redraw(RedrawParams(LOOKS["cel"], width=8, layers=2, separable=request.param))
    path = tmp_path / "drawn.safetensors"
    card = ModelCard("drawn", "redraw", asdict(net.params), paint=64, commercial_use=True)
    save_checkpoint(path, net, card)
    return path


@pytest.mark.parametrize("strength", [1.0, 0.5])
@pytest.mark.parametrize("size", [(64, 96), (75, 201), (9, 2)])
def test_both_engines_paint_the_same(style, size, strength):
    frame = np.random.default_rng(0).random((3, *size), np.float32)
    graph = graph_style(style, "fp32", strength)
    assert graph is not None
    painted, _ = graph.painter(size, Threads(1, 1, 1)).paint(frame, False, None)
    stylizer = load_style(str(style), torch.device("cpu"), "fp32", strength=strength)
    expected, _ = stylizer.translate(torch.from_numpy(frame)[None], [False], None, None)
    assert painted.shape == (4, *size)
    assert np.abs(painted - expected[0].numpy()).max() < 5e-3


def test_tiles_do_not_show(style):
    stylizer = load_style(str(style), torch.device("cpu"), "fp32")
    frame = torch.rand(1, 3, 300, 700, generator=torch.Generator().manual_seed(0))
    whole, tiled = (stylizer.translate(frame, [False], None, tile)[0] for tile in (None, 256))
    assert (whole - tiled).abs().max() < 1e-4


def test_small_frames_are_painted_larger_by_both_engines(style):
    frame = np.random.default_rng(0).random((3, 48, 66), np.float32)
    sizes = [enlarged_size(read_card(style), size) for size in ((48, 66), (20, 64), (64, 90))]
    assert sizes == [(64, 88), (40, 128), None]
    graph = graph_style(style, "fp32", 1.0)
    painter = EnlargedPainter(graph.painter((64, 88), Threads(1, 1, 1)), (64, 88))
    painted, _ = painter.paint(frame, False, None)
    stylizer = EnlargedPainter(load_style(str(style), torch.device("cpu"), "fp32"), (64, 88))
    expected, _ = stylizer.translate(torch.from_numpy(frame)[None], [False], None, None)
    assert painted.shape == (4, 48, 66)
    assert np.abs(painted - expected[0].numpy()).max() < 5e-3


def test_int8_paints_nearly_the_same(tmp_path, monkeypatch):
    net = load_checkpoint(earlier_dir() / "aozora-3.safetensors")[0].float()
    random = np.random.default_rng(3)
    frame = np.kron(random.random((3, 12, 20), np.float32), np.ones((16, 16), np.float32))
    spans = dict.fromkeys(net.convolutions[1:], (0.0, 0.0))
    for layer in spans:
        layer.register_forward_pre_hook(
            lambda layer, seen: spans.update({layer: (seen[0].min().item(), seen[0].max().item())})
        )
    net(torch.from_numpy(frame)[None])
    card = ModelCard("whole", "redraw", asdict(replace(net.params, spans=tuple(spans.values()))))
    save_checkpoint(tmp_path / "whole.safetensors", net, card)
    painted = {}
    for precision in ("fp32", "int8"):
        style = graph_style(tmp_path / "whole.safetensors", precision, 1.0)
        painted[precision], _ = style.painter(frame.shape[1:], Threads(1, 1, 1)).paint(frame, False, None)
    error = np.square(painted["fp32"][:3] - painted["int8"][:3]).mean()
    assert 0 < error < 10**-4  # 40 dB
    monkeypatch.setattr(engine, "_multiplies_bf16", lambda: False)
    for has, precision in ((True, "int8"), (False, "fp32")):
        monkeypatch.setattr(engine, "_has_vnni", lambda has=has: has)
        assert graph_style(tmp_path / "whole.safetensors", "auto", 1.0).precision == precision


def test_int8_is_refused_where_nothing_is_known_of_the_values_within(style):
    with pytest.raises(ConfigError, match="int8"):
        graph_style(style, "int8", 1.0)
