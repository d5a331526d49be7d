"""A model family is one folder, and a run imports only the family that it uses."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

import numpy as np
import pytest
import torch
from PIL import Image
from small_runs import make_clip

import scenivid
from scenivid import styles
from scenivid.styles.families import families, family_of
from scenivid.styles.paths import models_dir

GAIN = """
from safetensors.numpy import load_file

from scenivid import Stylizer
from scenivid.styles.families import Family


class Gain(Stylizer):
    stateless = True

    def __init__(self, path, card, precision, strength):
        self.card, self.gain = card, load_file(path)["gain"]

    def paint(self, rgb, cut, state):
        return rgb * self.gain[:, None, None], None


FAMILY = Family(without_torch=Gain)
"""
CONVOLUTION = """
import torch

from scenivid.styles.families import Family


class Mixer(torch.nn.Conv2d):
    multiple, radius = 1, 0


FAMILY = Family(lambda params: Mixer(3, 3, 1, **params))
"""
LOADED = """
from scenivid.cli import _run
for line in {lines!r}:
    assert _run(line.split(), debug=True) == 0
print(json.dumps(list(sys.modules)))
"""


def add_family(root: Path, name: str, code: str) -> None:
    (root / name).mkdir()
    (root / name / "__init__.py").touch()
    (root / name / "family.py").write_text(code)


def run(folder: Path, *lines: str) -> tuple[str, list[str]]:
    """Run commands in a new process that takes `folder` as part of `styles/`: its output and its modules."""
    code = f"import json, sys, scenivid.styles; scenivid.styles.__path__.append({str(folder)!r})"
    command = [sys.executable, "-c", code + LOADED.format(lines=lines)]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    printed, _, modules = done.stdout.rstrip().rpartition("\n")
    return printed, json.loads(modules)


def test_a_default_run_imports_no_legacy_model_no_cluster_and_no_torch(tmp_path):
    make_clip(tmp_path / "in.mkv")
    _, modules = run(tmp_path, "probe in.mkv", "stylize in.mkv out.mp4 --resume")
    assert "scenivid.styles.pyramid.family" in modules
    unwanted = "torch", "scenivid.cluster", "scenivid.styles.legacy", "scenivid.styles.translator"
    assert [name for name in modules if name.startswith(unwanted)] == []


def test_a_folder_adds_a_family_that_runs_without_torch(tmp_path, monkeypatch):
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    add_family(tmp_path, "gain", GAIN)
    weights = torch.nn.ParameterDict({"gain": torch.tensor([1.0, 0.5, 0.0])})
    card = scenivid.ModelCard("warm", "gain")
    scenivid.save_checkpoint(models_dir() / "warm.safetensors", weights, card)
    Image.new("RGB", (64, 48), (200, 200, 200)).save(tmp_path / "in.png")
    printed, modules = run(tmp_path, "styles list", "stylize in.png out.png --style warm")
    assert "warm" in printed and "torch" not in modules
    with Image.open(tmp_path / "out.png") as image:
        assert np.abs(np.asarray(image.convert("RGB"), int) - (200, 100, 0)).max() <= 1


def test_a_folder_adds_a_family_in_pytorch(tmp_path, monkeypatch):
    add_family(tmp_path, "mixer", CONVOLUTION)
    monkeypatch.setattr(styles, "__path__", [*styles.__path__, str(tmp_path)])
    network = family_of("mixer").network({"bias": False})
    with torch.no_grad():
        network.weight.copy_(torch.eye(3).flip(0)[..., None, None])
    path = tmp_path / "swap.safetensors"
    scenivid.save_checkpoint(path, network, scenivid.ModelCard("swap", "mixer", {"bias": False}))
    rgb = np.random.default_rng(0).random((3, 5, 7), np.float32)
    styled, _ = scenivid.load_style(str(path), precision="fp32").paint(rgb, True, None)
    assert np.allclose(styled, rgb[::-1], atol=1e-6)


def test_every_family_of_the_releases_is_found():
    assert {"abstraction", "lite", "pyramid", "redraw", "translator"} <= set(families())


@pytest.mark.parametrize("device", [None, "cpu"])
def test_a_loaded_style_gives_the_same_for_arrays_and_tensors(device):
    style = scenivid.load_style("aozora", device, "fp32")
    assert style.engine == ("openvino" if device is None else "torch")
    for size in ((20, 36), (33, 17)):
        frames = np.random.default_rng(0).random((2, 3, *size), np.float32)
        batch, _ = style.translate(torch.from_numpy(frames), [True, False], None, None)
        assert batch.shape == (2, 4, *size)
        assert np.array_equal(batch[1].numpy(), style.paint(frames[1], False, None)[0])


def test_a_stylizer_without_either_method_says_so():
    with pytest.raises(NotImplementedError, match="paint or translate"):
        scenivid.Stylizer().translate(torch.zeros(1, 3, 2, 2), [True], None, None)
