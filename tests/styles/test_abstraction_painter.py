"""An Abstraction style without torch paints what it does with torch."""

from __future__ import annotations

from dataclasses import asdict

import numpy as np
import pytest
import torch

from scenivid.machine.cores import Threads
from scenivid.styles import graph_style as engine
from scenivid.styles.checkpoint import ModelCard, load_checkpoint, save_checkpoint
from scenivid.styles.graph_style import graph_style
from scenivid.styles.legacy.abstraction.look import ColourLook
from scenivid.styles.legacy.abstraction.network import Abstraction, AbstractionParams
from scenivid.styles.places import earlier_dir
from scenivid.styles.zoo import load_style

ONE = Threads(1, 1, 1)


@pytest.fixture(params=[False, True], ids=["flat", "fine"])
def style(tmp_path, request):
    torch.manual_seed(1)
    look = ColourLook(shade=0.1, chroma=1.4, shadow=(0.0, -0.05))
    net = Abstraction(AbstractionParams(look, width=8, wide=16, far=2, after=1, fine=request.param))
    path = tmp_path / "drawn.safetensors"
    save_checkpoint(path, net, ModelCard("drawn", "abstraction", asdict(net.params), commercial_use=True))
    return path


@pytest.mark.parametrize("strength", [1.0, 0.5])
@pytest.mark.parametrize("size", [(64, 96), (75, 201), (9, 2)])
def test_both_engines_paint_the_same(style, size, strength):
    frame = np.random.default_rng(0).random((3, *size), np.float32)
    painted, _ = graph_style(style, "fp32", strength).painter(size, ONE).paint(frame, False, None)
    stylizer = load_style(str(style), torch.device("cpu"), "fp32", strength=strength)
    expected, _ = stylizer.translate(torch.from_numpy(frame)[None], [False], None, None)
    assert painted.shape == (4, *size)
    apart = np.abs(painted - expected[0].numpy())
    assert apart.max() < 0.02 and apart.mean() < 0.002  # OpenCV looks up at 32 places between two


def test_tiles_do_not_show(style):
    stylizer = load_style(str(style), torch.device("cpu"), "fp32")
    frame = torch.rand(1, 3, 300, 700, generator=torch.Generator().manual_seed(0))
    whole, tiled = (stylizer.translate(frame, [False], None, tile)[0] for tile in (None, 256))
    assert (whole - tiled).abs().max() < 1e-3


def test_int8_paints_nearly_the_same(monkeypatch):
    path = earlier_dir() / "aozora-4.safetensors"
    assert load_checkpoint(path)[0].params.spans
    random = np.random.default_rng(3)
    frame = np.kron(random.random((3, 12, 20), np.float32), np.ones((16, 16), np.float32))
    painted = {
        precision: graph_style(path, precision, 1.0)
        .painter(frame.shape[1:], ONE)
        .paint(frame, False, None)[0]
        for precision in ("fp32", "int8")
    }
    error = np.square(painted["fp32"][:3] - painted["int8"][:3]).mean()
    assert 0 < error < 10**-3.5  # 35 dB
    monkeypatch.setattr(engine, "_multiplies_bf16", lambda: False)
    for has, precision in ((True, "int8"), (False, "fp32")):
        monkeypatch.setattr(engine, "_has_vnni", lambda has=has: has)
        assert graph_style(path, "auto", 1.0).precision == precision
