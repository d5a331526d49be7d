"""`doctor --gpu` on the simulated device, which is not a GPU. Only a check that has run in full passes."""

import os
import subprocess
from contextlib import nullcontext
from unittest.mock import Mock

import imageio_ffmpeg
import pytest

from scenivid.cli import main
from scenivid.cli.doctor import gpu, gpu_checks
from scenivid.cli.doctor.gpu_checks import Check, CheckIncomplete, list_checks
from scenivid.cluster.pool import InlinePool
from scenivid.errors import CheckpointError, InputError
from scenivid.machine.lazy import torch

pytestmark = pytest.mark.filterwarnings("ignore:.*CUDA is not available")


@pytest.fixture(scope="module")
def checks(tmp_path_factory):
    clip = tmp_path_factory.mktemp("clip") / "clip.mp4"
    shrink = "-vf", "crop=192:128", "-frames:v", "3", clip
    subprocess.run([imageio_ffmpeg.get_ffmpeg_exe(), "-i", gpu_checks.SAMPLE_CLIP, *shrink], check=True)
    return list_checks(clip)


@pytest.fixture
def doctor(monkeypatch, capsys):
    """Runs the command with these checks in this process, and returns its status and output."""
    from simulated_cuda.training import TrainingCuda

    from scenivid.motion import raft

    cuda = TrainingCuda(monkeypatch)
    monkeypatch.setattr(gpu, "_open_worker", lambda: nullcontext(InlinePool()))
    monkeypatch.setattr(raft, "load_default_raft", lambda device, _: raft.load_raft("raft-small", device))
    monkeypatch.setattr(raft, "_UPDATES", 2)  # further updates repeat the same operations

    def run(*checks):
        monkeypatch.setattr(gpu_checks, "list_checks", lambda: checks)
        with cuda.use(), pytest.raises(SystemExit) as stopped:
            main(["doctor", "--gpu"])
        return stopped.value.code, capsys.readouterr().out

    return run


def allocating(error=None):
    def run(folder):
        torch.zeros(8, device="cuda")
        if error:
            raise error
        return []

    return run


def test_without_a_gpu_one_line_says_what_to_do(monkeypatch, capsys):
    monkeypatch.setattr(gpu, "is_cpu", lambda _: True)
    with pytest.raises(SystemExit, match="1"):
        main(["doctor", "--gpu"])
    (line,) = "".join(capsys.readouterr()).splitlines()
    assert "no GPU was found" in line and "driver" in line


@pytest.mark.slow
@pytest.mark.torch
def test_all_checks_pass_on_a_working_device(doctor, checks):
    status, text = doctor(*checks)
    assert status == 0 and text.endswith("9 of 9 checks passed\n"), text
    for fact in "Simulated GPU", "decord", "RAFT", "PSNR", "fps", "peak GPU memory":
        assert fact in text


@pytest.mark.slow
@pytest.mark.torch
def test_neither_a_fallback_nor_unstylized_frames_pass(doctor, checks, monkeypatch):
    monkeypatch.setattr(
        "scenivid.motion.raft.load_default_raft", Mock(side_effect=CheckpointError("offline"))
    )
    monkeypatch.setattr("scenivid.video.reading.decord_reader._open", Mock(side_effect=InputError("crash")))
    status, text = doctor(checks[1])
    assert (
        status == 1 and "square video: incomplete" in text and "RAFT and decord could not be tested" in text
    )

    def stylize_weakly(*arguments, device, stylize=gpu_checks.stylize):
        return stylize(*arguments, device=device, strength=1.0 if device == "cpu" else 0.01)

    monkeypatch.setattr(gpu_checks, "stylize", stylize_weakly)
    status, text = doctor(*checks[1:3])
    assert status == 1 and "square video: FAILED" in text and "drawing: FAILED" in text
    assert text.count("PSNR") == 2


@pytest.mark.torch
def test_a_failure_stops_only_the_checks_that_need_its_output(doctor):
    status, text = doctor(
        Check("broken", allocating(RuntimeError("CUDA error"))),
        Check("dependent", allocating(), needs="broken"),
        Check("no extra", allocating(ModuleNotFoundError("timm"))),
        Check("fallback", allocating(CheckIncomplete("no RAFT"))),
        Check("on the CPU", lambda _: []),
        Check("last", allocating()),
    )
    assert status == 1 and "1 of 6 checks passed" in text
    assert "broken: FAILED\n    RuntimeError: CUDA error" in text and "dependent: not run" in text
    assert "no extra: not run" in text and "scenivid[train]" in text
    assert "fallback: incomplete" in text and "on the CPU: FAILED" in text and "last: passed" in text


def crash_or_pass(context, check, folder):
    """Replaces `gpu._run_check` in a real worker, which has no device."""
    gpu._measure = lambda *_: os._exit(1) if check.name == "crash" else gpu.CheckResult("", "passed", [])
    return gpu._run_check(context, check, folder)


@pytest.mark.slow
def test_a_crashed_or_overdue_worker_fails_only_its_check(monkeypatch):
    monkeypatch.setattr(gpu, "_run_check", crash_or_pass)
    results = gpu.run_gpu_checks([Check("overdue", print), Check("crash", print), *list_checks()])
    with monkeypatch.context() as patch:
        patch.setattr(gpu, "_TIMEOUT_S", 0)
        assert "FAILED\n    it was stopped" in str(next(results))
    assert "FAILED\n    its process crashed" in str(next(results))
    assert {result.status for result in results} == {"passed"}
