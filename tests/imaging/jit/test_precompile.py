"""Compiling kernels ahead of their use."""

import subprocess
from fractions import Fraction
from pathlib import Path
from pkgutil import resolve_name

import pytest

import scenivid
from scenivid.imaging.jit import kernels, precompile
from scenivid.imaging.jit.precompile import KERNELS, Precompiler, signature_of

SMALL = "imaging.colour._to_planes"


def report_missing_kernel():
    for listener in kernels.compile_listeners:
        listener("scenivid.another.kernel")


@pytest.mark.slow
def test_the_table_lists_only_what_runs_call(tmp_path, monkeypatch):
    called, call = set(), kernels._Kernel.__call__

    def record(kernel, *arguments):
        called.add((kernel, tuple(map(kernels.kind_of, arguments))))
        return call(kernel, *arguments)

    monkeypatch.setattr(kernels._Kernel, "__call__", record)
    for options in {"sky": "day"}, {"inference_size": 180, "quality": "best"}:
        settings = scenivid.StylizeSettings(duration=Fraction(1, 12), overwrite=True, device="cpu", **options)
        scenivid.stylize(Path(__file__).parents[3] / "examples/clip.mp4", tmp_path / "out.mp4", settings)
    for name in KERNELS:
        assert (resolve_name(f"scenivid.{name}"), signature_of(name)) in called, name


@pytest.mark.slow
def test_a_worker_fills_the_cache_once_a_kernel_is_missing(tmp_path, monkeypatch, caplog):
    caplog.set_level("INFO", "scenivid")
    monkeypatch.setenv("NUMBA_CACHE_DIR", str(tmp_path))
    monkeypatch.setattr(precompile, "KERNELS", {SMALL: KERNELS[SMALL]})
    monkeypatch.setattr(precompile, "_REPORT_S", 0)
    with Precompiler(everything=True) as compiler:
        assert compiler.progress is None
        report_missing_kernel()
        assert compiler.progress == 0
        ((_, reader),) = compiler._workers
        reader.join()
        assert compiler.progress is None
    assert caplog.messages[-2:] == ["Compiling kernels: 1 of 1", "Compiled 1 of 1 kernels"]
    monkeypatch.setattr(kernels, "_announce", lambda _: pytest.fail("it is compiled again"))
    kernels.kernel(resolve_name(f"scenivid.{SMALL}").__wrapped__).load(signature_of(SMALL))


@pytest.mark.parametrize("cores", [1, 2])
def test_workers_take_the_spare_cores_and_end_with_the_run(monkeypatch, cores):
    resolve_name(f"scenivid.{SMALL}")
    monkeypatch.setattr(precompile, "available_cores", lambda: cores)
    with Precompiler() as compiler:
        report_missing_kernel()
        report_missing_kernel()
    assert [process.poll() is not None for process, _ in compiler._workers] == [True] * (cores - 1)
    assert not kernels.compile_listeners


def test_a_run_continues_if_no_worker_can_start(monkeypatch):
    def refuse(*arguments, **keywords):
        raise BlockingIOError

    monkeypatch.setattr(subprocess, "Popen", refuse)
    with Precompiler(everything=True) as compiler:
        report_missing_kernel()
        assert compiler.progress is None
