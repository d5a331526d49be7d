"""Compiling and caching kernels."""

import os
import subprocess
import sys

import numpy as np
import pytest

from scenivid.errors import ConfigError
from scenivid.machine import atomic, kernels, locks
from scenivid.machine.kernels import exp, kernel, lerp4, pixelwise, subroutine

PROGRAM = """
import logging, sys, numpy as np
from constants import GAIN
from scenivid.machine.kernels import compile_listeners, kernel, subroutine

@subroutine("f4[::1],")
def first(values):
    return values[0] * GAIN

@kernel
def scale(values):
    return first(values)

compile_listeners.append(logging.info)
logging.basicConfig(level=logging.INFO)
print(scale(np.ones(1, np.float32)))
logging.info("whole library: %s", "numba.np.linalg" in sys.modules)
"""


@pixelwise
def _exp(powers):
    out = np.empty_like(powers)
    for i in range(len(out)):
        out[i] = exp(powers[i])
    return out


@kernel
def _tenth(value):
    return 0.1 * value


@kernel
def _trilinear(pixels):
    return lerp4(pixels, 4, ((4, 0.25), (12, 0.5), (24, 0.9)))


@subroutine("f4[::1], intp")
def _tail(values, start):
    if start < 0:
        raise IndexError
    return values[start:]


@kernel
def _call_tail(values, start):
    return _tail(values, start)


@pytest.mark.parametrize("step", [1, 2], ids=["declared types", "other types"])
def test_a_subroutine_returns_arrays_and_errors_without_a_leak(step):
    values = np.arange(6, dtype=np.float32)[::step]
    np.testing.assert_array_equal(_call_tail(values, 1), values[1:])
    references = sys.getrefcount(values)
    _call_tail(values, 1)
    assert sys.getrefcount(values) == references
    with pytest.raises(IndexError):
        _call_tail(values, -1)


def test_literals_and_arguments_are_float32():
    assert _tenth(3.0) == np.float32(0.1) * np.float32(3)


def test_the_exponential_is_accurate_and_any_layout_is_accepted():
    powers = np.linspace(-8, 8, 600).reshape(20, 30).T[::2]
    np.testing.assert_allclose(_exp(powers), np.exp(powers), rtol=1e-5)
    assert 0 <= _exp(np.float32([-1e9]))[0] < 1e-12


def test_the_vector_interpolation_equals_its_python_version():
    pixels = np.random.default_rng(0).random(48, np.float32)
    np.testing.assert_allclose(_trilinear(pixels), _trilinear.__wrapped__(pixels), atol=1e-6)


@pytest.fixture
def start(tmp_path):
    """Start a program with one kernel, whose constant is in another file."""

    def start(gain, prelude=""):
        (tmp_path / "constants.py").write_text(f"GAIN = {gain}")
        if prelude or not (tmp_path / "program.py").exists():
            (tmp_path / "program.py").write_text(prelude + PROGRAM)
        environment = {name: value for name, value in os.environ.items() if name != "NUMBA_CACHE_DIR"}
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
        return subprocess.Popen([sys.executable, "-B", tmp_path / "program.py"], env=environment, **pipes)

    return start


def test_one_worker_compiles_and_says_so_and_a_changed_constant_is_noticed(start, tmp_path):
    outputs = [process.communicate() for process in [start(2.0), start(2.0)]]
    assert [out for out, _ in outputs] == ["2.0\n"] * 2
    compiled = [line for _, messages in outputs for line in messages.splitlines() if "__main__." in line]
    assert sorted(compiled) == ["INFO:root:__main__.first", "INFO:root:__main__.scale"]
    assert any("Compiling" in messages for _, messages in outputs)
    assert start(2.0).communicate() == ("2.0\n", "INFO:root:whole library: False\n")
    for file in tmp_path.glob("__pycache__/*first*"):  # a cached kernel finds a recompiled subroutine
        file.unlink()
    assert start(2.0).communicate()[0] == "2.0\n"
    assert start(3.0).communicate()[0] == "3.0\n"
    for file in tmp_path.glob("__pycache__/*.nbc"):
        file.write_bytes(file.read_bytes()[:100])
    assert start(3.0).communicate()[0] == "3.0\n"


def test_kernels_run_where_no_folder_is_writable(start):
    prelude = """
import tempfile
def refuse(*arguments, **keywords):
    raise PermissionError
tempfile.TemporaryFile = refuse
"""
    out, messages = start(2.0, prelude).communicate()
    assert out == "2.0\n" and "NUMBA_CACHE_DIR" in messages


def test_a_read_only_installation_uses_the_kernels_that_it_has(monkeypatch):
    def refuse(*arguments, **keywords):
        raise PermissionError

    monkeypatch.setattr("numba.core.config.CACHE_DIR", "")
    expected = kernel(_tenth.__wrapped__)(3.0)
    monkeypatch.setattr("tempfile.TemporaryFile", refuse)
    monkeypatch.setattr(os, "access", lambda *_: False)
    monkeypatch.setattr(kernels, "_announce", lambda _: pytest.fail("it is compiled again"))
    assert kernel(_tenth.__wrapped__)(3.0) == expected


def test_a_change_to_the_compiler_module_invalidates_the_cache(monkeypatch):
    before = _tenth.digest
    monkeypatch.setattr(kernels, "_own_digest", kernels._own_digest.__wrapped__)
    assert kernel(_tenth.__wrapped__).digest == before
    monkeypatch.setattr(kernels, "__file__", __file__)
    assert kernel(_tenth.__wrapped__).digest != before


def test_a_disabled_compiler_is_named(monkeypatch):
    monkeypatch.setattr("numba.core.config.DISABLE_JIT", 1)
    with pytest.raises(ConfigError, match="NUMBA_DISABLE_JIT"):
        kernel(_tenth.__wrapped__)(3.0)


@pytest.mark.skipif(os.name == "nt", reason="an open file can't be removed")
def test_an_exit_during_compilation_removes_the_lock_file(tmp_path, monkeypatch):
    monkeypatch.setattr(atomic, "_unfinished", {})
    with locks.hold(tmp_path / "kernels.lock"):
        assert list(tmp_path.iterdir())
        atomic.discard_all()
        assert not list(tmp_path.iterdir())
