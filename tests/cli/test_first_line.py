"""A run says once what it uses, and how to enable an NVIDIA GPU that it can't use."""

import sys
import threading
from pathlib import Path
from types import SimpleNamespace

import pytest
from fake_jobs import frames, video

from scenivid.cli import first_line, main
from scenivid.engine import StylizeSettings
from scenivid.engine.observer import setup_observer
from scenivid.engine.run_setup import RunSetup
from scenivid.machine import devices, nvidia, pip
from scenivid.machine.nvidia import NvidiaGpus

ON_CPU = RunSetup("Style cel", "cpu", "pyav", "dis")
UNCHANGED = "Style none on the CPU, decoding with PyAV"


def run(capsys, *words):
    with pytest.raises(SystemExit, match="0"):
        main([*map(str, words), "--style", "none", "--device", "cpu"])
    return capsys.readouterr().err.splitlines()


@pytest.mark.parametrize(
    ("options", "resolved", "line"),
    [
        ({"style": "anime"}, ("cuda", "decord (auto)", "raft-large"),
         "Style anime on the GPU (cuda), decoding with decord, optical flow with RAFT (large)"),
        ({"style": "cel"}, ("mps", "images", "dis"),
         "Style cel on the GPU (mps), reading image files, optical flow with DIS on the CPU"),
        ({"style": "none", "painted_film": Path("a.mp4")}, ("cpu", "pyav (a pipe)", "dis"),
         "Deflickering on the CPU, decoding with PyAV, optical flow with DIS"),
    ],
)  # fmt: skip
def test_the_line_names_the_style_the_device_the_decoder_and_the_flow(options, resolved, line):
    resolved = dict(zip(("device", "decoder", "flow"), resolved, strict=True))
    assert str(RunSetup.of(StylizeSettings(**options), resolved)) == line


def test_it_comes_first_unless_the_run_is_quiet(tmp_path, capsys):
    video(source := tmp_path / "in.mp4")
    assert run(capsys, "stylize", source, tmp_path / "a.mp4")[0] == UNCHANGED
    assert run(capsys, "stylize", source, tmp_path / "b.mp4", "--quiet") == []


@pytest.mark.parametrize("workers", [1, pytest.param(2, marks=pytest.mark.slow)])
def test_a_batch_prints_each_setup_once(workers, tmp_path, capsys):
    """With two workers, the last job is split, and the others are each run whole by one."""
    for name in "ab":
        video(tmp_path / "in" / f"{name}.mp4")
    frames(tmp_path / "in" / "c", "1.png", "2.png", "3.png")
    lines = run(capsys, "batch", tmp_path / "in", tmp_path / "out", "--workers", workers)
    setups = sorted(line for line in lines if line.startswith("Style"))
    assert setups == [UNCHANGED, "Style none on the CPU, reading image files"]


@pytest.mark.parametrize(
    ("options", "ray", "notes"),
    [({}, None, 1), ({"device": "cpu"}, None, 0), ({"style": "none"}, None, 0), ({}, "auto", 0)],
)
def test_an_idle_gpu_gets_one_note_for_which_the_run_does_not_wait(options, ray, notes, monkeypatch):
    lines, running = [], threading.Event()
    monkeypatch.setattr(first_line.terminal, "say", lambda line, *_: lines.append(line))
    monkeypatch.setattr(first_line, "describe_unusable_gpu", lambda: running.wait(10) and "idle")
    with first_line.announce_runs(StylizeSettings(**options), ray):
        setup_observer.get()(ON_CPU)
        setup_observer.get()(RunSetup("Style cel", "cpu", "images", "none"))
        running.set()
    assert lines.count("idle") == notes


@pytest.mark.parametrize(
    ("version_file", "capability", "driver", "advice"),
    [
        (None, (8, 9), (13, 0), 'pip install "scenivid[torch]"'),
        (None, (8, 6), (11, 8), "driver is too old"),
        ("cuda = None", (8, 9), (13, 0), "supports only CPUs"),
        ("cuda = '13.0'", (8, 9), (12, 4), "needs a driver for CUDA 13.0"),
        ("cuda = '13.0'", (6, 1), (13, 0), "needs compute capability 7.5"),
        ("cuda = '13.0'", (8, 9), (13, 0), None),
    ],
)
def test_an_unusable_gpu_is_recognized_without_importing_torch(
    version_file, capability, driver, advice, tmp_path, monkeypatch
):
    (tmp_path / "version.py").write_text(version_file or "")
    spec = version_file and SimpleNamespace(origin=tmp_path / "__init__.py")
    monkeypatch.setattr(devices, "torch", None)
    monkeypatch.setattr(devices, "find_spec", lambda _: spec)
    monkeypatch.setattr(devices, "_has_gpu_driver", lambda: True)
    monkeypatch.setattr(devices, "_may_have_cuda", devices._may_have_cuda.__wrapped__)
    monkeypatch.setattr(devices, "nvidia_gpus", lambda: NvidiaGpus(("GeForce",), capability, driver))
    note = devices.describe_unusable_gpu()
    assert devices.is_cpu("auto") == (note is not None) == (advice is not None)
    assert note is None or (note.startswith("GeForce is not used") and advice in note)


def test_the_command_installs_into_this_environment(tmp_path, monkeypatch):
    monkeypatch.setattr(sys, "executable", "/env/python")
    monkeypatch.setattr(pip.shutil, "which", lambda name: str(tmp_path / name))
    assert nvidia.torch_install_command().startswith("/env/python -m pip install")
    monkeypatch.setattr(pip.sysconfig, "get_path", lambda _: str(tmp_path))
    assert nvidia.torch_install_command().startswith("pip install")
    monkeypatch.setattr(sys, "frozen", True, raising=False)
    assert "portable build" in NvidiaGpus(("GeForce",), (8, 9), (13, 0)).why_unusable_without_torch()


@pytest.mark.parametrize("is_portable", [False, True])
def test_pip_is_never_sent_to_an_index_for_scenivid(monkeypatch, is_portable):
    """It is not on PyPI, so pip would fetch somebody else's package unless it finds the installed copy."""
    if is_portable:
        monkeypatch.setattr(sys, "frozen", True, raising=False)
    else:
        monkeypatch.setattr("importlib.metadata.distributions", lambda **_: [])
    assert pip.install_command("eval").endswith(""" install ".[eval]" (in scenivid's folder)""")
