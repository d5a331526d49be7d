"""Compiling and caching kernels."""

import os
import subprocess
import sys
import tempfile
import tracemalloc

import numpy as np
import pytest
from systems import windows_lacks

from scenivid.errors import ConfigError
from scenivid.imaging.jit import dispatcher, kernels
from scenivid.imaging.jit.kernels import exp, kernel, lerp4, pixelwise, subroutine
from scenivid.machine import atomic, locks

PROGRAM = """
import logging, numpy as np
from constants import GAIN
from scenivid.imaging.jit.kernels import compile_listeners, kernel, subroutine

@subroutine("f4[::1],")
def first(values):
    return values[0] * GAIN

@kernel
def scale(values):
    return first(values)

compile_listeners.append(logging.info)
logging.basicConfig(level=logging.INFO)
print(scale(np.ones(1, np.float32)))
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


@kernel
def _mixed_results(image, is_set, length):
    out = np.empty((2, length), np.uint8)
    out[1, 3] = image[1, 2]
    return not is_set, out, 0.5, (out[1, 3:], length)


def test_results_of_any_type_are_returned_and_own_their_memory():
    image = np.arange(12, dtype=np.uint8).reshape(3, 4).T
    image.flags.writeable = False
    length = 10_000_000
    _mixed_results(image, True, 4)
    tracemalloc.start()
    try:
        flag, whole, half, (view, count) = _mixed_results(image, np.False_, np.intp(length))
        assert (flag, whole.shape, half, count) == (True, (2, length), 0.5, length)
        del whole
        assert view[0] == image[1, 2] and view.flags.writeable
        assert tracemalloc.get_traced_memory()[0] > length
        del view
        assert tracemalloc.get_traced_memory()[0] < length
    finally:
        tracemalloc.stop()
    with pytest.raises(ValueError, match="negative dimensions"):
        _mixed_results(image, True, -1)
    with pytest.raises(TypeError, match="not list"):
        _mixed_results([], True, 4)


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

    (tmp_path / "program.py").write_text(PROGRAM)

    def start(gain):
        (tmp_path / "constants.py").write_text(f"GAIN = {gain}")
        environment = os.environ | {"NUMBA_CACHE_DIR": str(tmp_path), "SCENIVID_HOME": str(tmp_path)}
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
        return subprocess.Popen([sys.executable, "-B", tmp_path / "program.py"], env=environment, **pipes)

    return start


def test_one_worker_compiles_and_says_so_and_a_changed_constant_is_noticed(start, tmp_path):
    outputs = [process.communicate() for process in [start(2.0), start(2.0)]]
    assert [out for out, _ in outputs] == ["2.0\n"] * 2
    compiled = [line for _, messages in outputs for line in messages.splitlines() if "__main__." in line]
    assert sorted(compiled) == ["INFO:root:__main__.first", "INFO:root:__main__.scale"]
    assert any("Compiling" in messages for _, messages in outputs)
    assert start(2.0).communicate() == ("2.0\n", "")
    (first,) = (file for file in tmp_path.glob("*-kernels/*") if b"first_" in file.read_bytes())
    first.write_bytes(first.read_bytes()[:-100] + bytes(100))
    out, messages = start(2.0).communicate()  # a cached kernel finds a recompiled subroutine
    assert out == "2.0\n" and "__main__.first" in messages and "__main__.scale" not in messages
    assert start(3.0).communicate()[0] == "3.0\n"


@pytest.fixture
def compiled(tmp_path, monkeypatch, own_home):
    """Begin with an empty cache, and list whether each kernel that is compiled can be kept."""
    monkeypatch.setenv("NUMBA_CACHE_DIR", str(tmp_path / "chosen"))
    monkeypatch.setattr(kernels, "_announce", (compiled := []).append)
    return compiled


def load_and_call():
    assert kernel(_tenth.__wrapped__)(10.0) == 1


def test_the_users_cache_replaces_a_folder_that_is_not_writable(compiled, tmp_path):
    (tmp_path / "chosen").touch()
    load_and_call()
    load_and_call()
    assert compiled == [True] and list(tmp_path.glob("home/compiled/kernels/*"))


def test_kernels_run_where_no_folder_is_writable(start, tmp_path):
    for name in "scenivid-kernels", "compiled":
        (tmp_path / name).touch()
    out, messages = start(2.0).communicate()
    assert out == "2.0\n" and "NUMBA_CACHE_DIR" in messages


def test_a_read_only_cache_is_still_read(compiled, monkeypatch):
    def refuse(*arguments, **keywords):
        raise PermissionError

    load_and_call()
    monkeypatch.setattr(atomic, "create_temp_file", refuse)
    monkeypatch.setattr(os, "utime", refuse)
    load_and_call()
    assert compiled == [True]


def test_a_change_to_the_compiler_its_options_or_the_processor_invalidates_the_cache(compiled, monkeypatch):
    load_and_call()
    monkeypatch.setattr(kernels, "_own_digest", lambda: [0])
    load_and_call()
    monkeypatch.setenv("NUMBA_OPT", "3")
    load_and_call()
    triple, _, features = dispatcher._describe_host()
    monkeypatch.setattr(dispatcher, "_describe_host", lambda: (triple, "generic", features))
    load_and_call()
    assert len(compiled) == 4


@pytest.mark.parametrize("place", [0.0, 0.2, 0.5, 0.99])
def test_an_entry_with_one_wrong_bit_is_compiled_again(compiled, tmp_path, place):
    load_and_call()
    (entry,) = tmp_path.glob("chosen/*/*")
    content = bytearray(entry.read_bytes())
    content[int(place * len(content))] ^= 1
    entry.write_bytes(content)
    load_and_call()
    load_and_call()
    assert compiled == [True, True]


def test_a_kernel_is_loaded_from_the_users_cache_without_a_temporary_folder(compiled, tmp_path, monkeypatch):
    monkeypatch.delenv("NUMBA_CACHE_DIR")
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "missing"))
    load_and_call()
    load_and_call()
    assert compiled == [True]
    assert [path.name for path in tmp_path.iterdir()] == ["home"]
    assert len(list(tmp_path.glob("home/compiled/kernels/*"))) == 1


def test_a_generated_kernel_is_emitted_once_for_each_set_of_parameters(compiled):
    emitted = []

    def emit(ir, cgutils, builder, table, slot):
        emitted.append(slot)
        value = builder.load(builder.gep(table, [cgutils.intp_t(slot)]))
        builder.store(value, builder.inttoptr(builder.load(table), table.type))

    out = np.zeros(1, np.uintp)
    for slot in 1, 2, 1:
        kernels.generated_kernel(emit, slot)(out.ctypes.data, 10, np.intp(20))
        assert out == 10 * slot
    assert emitted == [1, 2]


@kernel
def _extremes(a, b, c):
    return min(a, b, c), max(a, b)


@pytest.mark.parametrize("values", [(2.5, -1, 0.5), (np.int32(-3), 2, 1), np.uint8([200, 3, 9])])
def test_min_and_max_agree_with_python(values):
    assert _extremes(*values) == _extremes.__wrapped__(*values)


def test_a_disabled_compiler_is_named(compiled, monkeypatch):
    monkeypatch.setattr("numba.core.config.DISABLE_JIT", 1)
    with pytest.raises(ConfigError, match="NUMBA_DISABLE_JIT"):
        kernel(_tenth.__wrapped__)(3.0)


@windows_lacks("way to remove an open file")
def test_an_exit_during_compilation_removes_the_lock_file(tmp_path, monkeypatch):
    monkeypatch.setattr(atomic, "_unfinished", {})
    with locks.hold(tmp_path / "kernels.lock"):
        assert list(tmp_path.iterdir())
        atomic.discard_all()
        assert not list(tmp_path.iterdir())
