"""Both `eval` commands on the simulated CUDA device."""

from __future__ import annotations

import json

import numpy as np
import pytest
import torch
from PIL import Image
from simulated_cuda import SimulatedCuda

from scenivid.cli import main
from scenivid.errors import ConfigError, one_line
from scenivid.machine.out_of_memory import explain_out_of_memory

FLICKER = "flicker source styled --flow raft-small"
IMAGES = "images --generated styled --content source --style source"


@pytest.fixture(autouse=True)
def frames(tmp_path, monkeypatch, own_home):
    """Two frames of a pan, a flickering version of them, and no published weights."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(torch.hub, "get_dir", lambda: str(tmp_path))
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    monkeypatch.setattr("scenivid.evaluation.images.EFFNET_SIDE", 64)
    monkeypatch.setattr("scenivid.motion.raft._UPDATES", 3)
    colours = np.random.default_rng(0).integers(0, 180, (12, 12, 3), np.uint8)
    scene = np.asarray(Image.fromarray(colours).resize((66, 64), Image.Resampling.BILINEAR))
    for name, flash in ("source", 0), ("styled", 30):
        (tmp_path / name).mkdir()
        for index in range(2):
            Image.fromarray(scene[:, index : index + 64] + flash * index).save(f"{name}/{index}.png")


def evaluate(arguments, capsys, status=0):
    with pytest.raises(SystemExit) as ended:
        main(["eval", *arguments.split(), "--json"])
    printed = capsys.readouterr()
    assert ended.value.code == status, printed.err
    return printed


@pytest.mark.parametrize(("arguments", "metric"), [(FLICKER, "e_warp"), (IMAGES, "fd_effnet")])
def test_the_gpu_measures_what_the_cpu_does(arguments, metric, monkeypatch, capsys):
    expected = json.loads(evaluate(f"{arguments} --device cpu", capsys).out)[metric]
    cuda = SimulatedCuda(monkeypatch)
    with cuda.use():
        measured = json.loads(evaluate(arguments, capsys).out)[metric]
    assert cuda.memory.peak and measured == pytest.approx(expected, rel=0.01)  # RAFT runs in fp16


@pytest.mark.parametrize(("arguments", "advice"), [(FLICKER, "--long-side 960"), (IMAGES, "--device cpu")])
def test_a_full_gpu_ends_with_an_option_of_the_command(arguments, advice, monkeypatch, capsys):
    with SimulatedCuda(monkeypatch, capacity=0).use():
        line = evaluate(arguments, capsys, status=1).err.splitlines()[-1]
    assert "not enough free memory" in line and advice in line


@pytest.mark.parametrize(
    "error",
    [MemoryError(), RuntimeError("CUDA error: out of memory"), RuntimeError("CUBLAS_STATUS_ALLOC_FAILED")],
)
def test_the_advice_reaches_the_user_for_any_failed_allocation(error):
    with pytest.raises(ConfigError) as failure, explain_out_of_memory("use less"):
        raise error
    assert one_line(failure.value).endswith("use less")


def test_other_errors_get_no_advice():
    with pytest.raises(RuntimeError, match="shapes"), explain_out_of_memory("use less"):
        raise RuntimeError("shapes differ")
