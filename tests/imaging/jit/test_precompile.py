"""Compiling kernels ahead of their use."""

import ast
import subprocess
from dataclasses import dataclass

import numpy as np
import pytest
from record_kernels import RUNS, describe_tree, record

from scenivid.imaging import pointwise
from scenivid.imaging.jit import kernels, precompile, vector_loop
from scenivid.imaging.jit.precompile import RECORD, Precompiler, build_tree, load_recorded
from scenivid.weights.wheel import FACES

LINES = RECORD.read_text("utf-8").splitlines()
STALE = "the record of kernels is stale: run `make kernel-record`"
SLOPE = "scenivid.imaging.pointwise.squared_slope"
ONE_OF_EACH_KIND = [
    "scenivid.imaging.ramps._ramp kernel 'f4[::1], f4, f4, f4'",
    "scenivid.imaging.displacement._emit generated (False, None)",
    f"{SLOPE} formula ((0,), (0,))",
]


@dataclass(frozen=True)
class Pair:
    first: object
    rest: object


@pytest.fixture
def use_record(tmp_path, monkeypatch, own_home):
    """Begin with an empty cache and two cores, and return a function that replaces the record."""
    monkeypatch.delenv("NUMBA_CACHE_DIR")
    monkeypatch.setattr(precompile, "RECORD", tmp_path / "record.txt")
    monkeypatch.setattr(precompile, "available_cores", lambda: 2)
    monkeypatch.setattr(precompile, "_REPORT_S", 0)
    precompile.RECORD.write_text(ONE_OF_EACH_KIND[0])
    return lambda lines: precompile.RECORD.write_text("\n".join(lines))


def report_missing_kernel():
    for listener in kernels.compile_listeners:
        listener("scenivid.another.kernel")


def test_each_line_of_the_record_fits_its_function(monkeypatch):
    def check_signature(kernel, signature):
        assert isinstance(signature, str) or len(signature) == kernel.__wrapped__.__code__.co_argcount

    def check_parameters(emit, *parameters):
        assert 1 + len(parameters) == emit.__code__.co_argcount

    monkeypatch.setattr(kernels._Kernel, "load", check_signature)
    for module in precompile, vector_loop:
        monkeypatch.setattr(module, "vector_kernel", check_parameters)
    for line in LINES:
        try:
            load_recorded(line)
        except Exception as error:
            raise AssertionError(f"{STALE} ({line})") from error


@pytest.mark.slow
@pytest.mark.skipif(not FACES.is_cached, reason="needs the face models")
def test_the_record_has_what_a_default_run_loads():
    missing = set(record(*RUNS[0])) - set(LINES)
    # Which formulas a face needs depends a little on the processor, and each compiles in a tenth of a second.
    assert len(missing) <= 10 and not [line for line in missing if " kernel " in line], STALE


def test_a_structure_is_rebuilt_from_its_literal():
    literal = repr(describe_tree((np.ones(2), Pair(0.5, (1, Pair(2, ()))))))
    assert build_tree(ast.literal_eval(literal)) == (0, Pair(0, (0, Pair(0, ()))))


@pytest.mark.slow
def test_workers_compile_each_kind_of_kernel_for_the_run(use_record, tmp_path, monkeypatch, caplog):
    caplog.set_level("INFO", "scenivid")
    monkeypatch.setattr(precompile, "available_cores", lambda: 3)
    use_record(["scenivid.removed.function kernel ()", *ONE_OF_EACH_KIND])
    with Precompiler(for_later_runs=True) as compiler:
        assert compiler.progress is None
        report_missing_kernel()
        assert compiler.progress == 0
        for _, feeder in compiler._workers:
            feeder.join()
        assert compiler.progress is None
    assert caplog.messages[-2:] == ["Compiling kernels: 4 of 4", "Compiled 4 of 4 kernels"]
    assert len(list(tmp_path.glob("home/compiled/kernels/*"))) == 3
    monkeypatch.setattr(kernels, "_compiling", lambda _: pytest.fail("it is compiled again"))
    pointwise.pointwise(pointwise.squared_slope.__wrapped__)(np.ones((1, 4, 32), np.float32))
    load_recorded(ONE_OF_EACH_KIND[0])


def test_a_single_core_counts_its_own_kernels_and_formulas(use_record, monkeypatch, caplog):
    caplog.set_level("INFO", "scenivid")
    monkeypatch.setattr(precompile, "available_cores", lambda: 1)
    use_record(["scenivid.another.kernel kernel ()", ONE_OF_EACH_KIND[2]])
    with Precompiler():
        report_missing_kernel()
        pointwise.pointwise(pointwise.squared_slope.__wrapped__)(np.ones((1, 4, 32), np.float32))
    assert caplog.messages == ["Compiling kernels: 1 of 2", "Compiling kernels: 2 of 2"]


@pytest.mark.parametrize("cores", [1, 3])
def test_workers_take_the_spare_cores_and_end_with_the_run(use_record, monkeypatch, cores):
    monkeypatch.setattr(precompile, "available_cores", lambda: cores)
    with Precompiler() as compiler:
        report_missing_kernel()
        report_missing_kernel()
    assert [process.poll() is not None for process, _ in compiler._workers] == [True] * (cores - 1)
    assert not kernels.compile_listeners and not pointwise.trace_listeners


def test_workers_start_before_the_first_kernel_only_if_the_cache_is_empty(use_record):
    def count_workers(expects_kernels):
        with Precompiler(expects_kernels=expects_kernels) as compiler:
            return len(compiler._workers)

    assert (count_workers(False), count_workers(True)) == (0, 1)
    kernels.kernel_cache().write("entry", b"")
    assert count_workers(True) == 0


def test_a_run_continues_if_no_worker_can_start(use_record, monkeypatch):
    def refuse(*arguments, **keywords):
        raise BlockingIOError

    monkeypatch.setattr(subprocess, "Popen", refuse)
    with Precompiler() as compiler:
        report_missing_kernel()
        assert compiler.progress is None
