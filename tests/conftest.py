"""What every test shares: devices, the optional shared data, quiet threads."""

from __future__ import annotations

import gc
import logging
import os
import re
import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import nullcontext
from dataclasses import replace
from importlib import import_module
from pathlib import Path
from unittest.mock import patch

import pytest

os.environ.setdefault("OMP_WAIT_POLICY", "PASSIVE")  # as the command line does; read when torch loads
os.environ.setdefault("OMP_NUM_THREADS", "1")  # each core has a worker
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)  # the tests start Python hundreds of times

import cv2
from shared_networks import share_networks
from small_runs import make_clip, random_style
from tiers import HAS_TORCH, names_tests, selected_tiers
from warm_up import KERNELS, warm_up

from scenivid.machine import cores
from scenivid.machine.lazy import torch

pytest_plugins = ["front_ends", "tiers", "skips", "workers"]
os.environ.setdefault("NUMBA_CACHE_DIR", str(KERNELS))
os.environ["XDG_STATE_HOME"] = str(KERNELS.parent / "state")  # every run leaves a record there

# Ignored in the background and under nohup, but tested all the same.
if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
    signal.signal(signal.SIGINT, signal.default_int_handler)
if hasattr(signal, "SIGHUP") and signal.getsignal(signal.SIGHUP) is signal.SIG_IGN:
    signal.signal(signal.SIGHUP, signal.SIG_DFL)

SHARED = Path(os.environ.get("SCENIVID_TEST_DATA", Path(__file__).resolve().parents[2] / "shared" / "data"))


def pytest_configure(config: pytest.Config) -> None:
    gc.set_threshold(10_000)  # as the command line does
    if selected_tiers(config) == {"quick"} or config.option.help:
        return
    if not (names_tests(config) or hasattr(config, "workerinput") or config.option.collectonly):
        warm_up()
    if HAS_TORCH and not config.getoption("numprocesses", None):
        import_module("torch")  # so that `_isolate` seeds it for the first test too


def pytest_collection_finish() -> None:
    """Exclude the imported modules from garbage collections, several of which pytest runs at its end."""
    gc.freeze()


def devices() -> list[str]:
    """Every device to test on; a machine that must have a GPU fails instead of skipping."""
    if torch.cuda.is_available():
        return ["cpu", "cuda"]
    if os.environ.get("SCENIVID_REQUIRE_CUDA") == "1":
        raise RuntimeError("SCENIVID_REQUIRE_CUDA=1 but torch sees no CUDA device")
    return ["cpu"]


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Parametrize the `device` fixture, unless a test lists its own. With `--quick`, torch can't be asked."""
    explicit = [mark.args[0] for mark in metafunc.definition.iter_markers("parametrize")]
    if "device" in metafunc.fixturenames and "device" not in re.findall(r"\w+", str(explicit)):
        is_quick = selected_tiers(metafunc.config) == {"quick"}
        metafunc.parametrize("device", ["cpu"] if is_quick else devices(), indirect=True)


@pytest.fixture
def device(request: pytest.FixtureRequest) -> torch.device:
    """Run the test once a device."""
    return torch.device(request.param)


@pytest.fixture
def zero_weights(monkeypatch: pytest.MonkeyPatch) -> None:
    """New layers hold zeros, not random numbers: drawing those of a large network takes seconds."""
    for name in ("uniform_", "normal_"):
        monkeypatch.setattr(torch.Tensor, name, lambda tensor, *_, **__: tensor.zero_())


@pytest.fixture
def own_home(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """What a test installs or caches goes into its own folder."""
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))


@pytest.fixture
def exact_probabilities(monkeypatch: pytest.MonkeyPatch) -> None:
    """The people parser isn't rounded to 8 bits on the CPU, as it isn't on CUDA."""
    monkeypatch.setattr("scenivid.perception.people_parser.recall_probabilities", lambda _, __, run: run())


@pytest.fixture
def short_learning(monkeypatch: pytest.MonkeyPatch) -> None:
    """`styles learn` takes a few steps on small crops."""
    from scenivid.training.learn import recipe

    base = recipe._BASE
    small = replace(base, run=replace(base.run, steps=50), size=48, crop=48, batch=1, heads=1)
    monkeypatch.setattr(recipe, "_BASE", small)
    monkeypatch.setattr(recipe, "_MIN_PAIRS", 4)
    monkeypatch.setattr("scenivid.similarity.palettes._SIDE", 48)
    monkeypatch.setattr("scenivid.training.style.palette_fit._STEPS", 20)
    monkeypatch.setattr("scenivid.training.learn.run._MAX_TRAINING_PHOTOS", 3)
    monkeypatch.setattr("scenivid.training.learn.metrics._SIDE", 64)
    monkeypatch.setattr("scenivid.training.learn.metrics._CROPS", 12)


@pytest.fixture
def fixed_memory_estimate(monkeypatch: pytest.MonkeyPatch) -> None:
    """Dry runs report 1 GB without measuring it; `test_memory_estimate.py` tests the real estimate."""
    for module in ("stylegan.run", "translator.run", "lite.run"):
        monkeypatch.setattr(f"scenivid.training.{module}.peak_bytes", lambda run, device: 10**9)


@pytest.fixture
def shared() -> Callable[[str], Path]:
    """Finds a file or a folder of the optional test data, and skips the test if that is absent."""

    def find(name: str) -> Path:
        if not (SHARED / name).exists():
            pytest.skip(f"needs {name.partition('/')[0]}/ of the optional test data")
        return SHARED / name

    return find


@pytest.fixture(scope="session", autouse=True)
def _reuse_memory() -> Iterator[None]:
    """Keep the engine's allocator settings between runs. Otherwise every array is mapped and zeroed anew."""
    with patch.object(cores, "_DEFAULT_MEMORY", cores._FRAME_MEMORY), cores.frame_memory():
        yield


@pytest.fixture(scope="module", autouse=True)
def _share_networks(request: pytest.FixtureRequest) -> Iterator[None]:
    """The tests of the models themselves compile and run their own networks, and estimate every flow."""
    is_own = request.path.parent.name in ("styles", "perception", "motion")
    with nullcontext() if is_own else share_networks():
        yield


@pytest.fixture(scope="module", autouse=True)
def _restore_process() -> Iterator[None]:
    """Commands and scripts change settings of their process, which must not reach a worker's next file."""
    threads = cv2.getNumThreads()
    on_terminate = signal.getsignal(signal.SIGTERM)
    environment = dict(os.environ)
    yield
    for name in os.environ.keys() - environment:
        del os.environ[name]
    os.environ.update(environment)
    cv2.setNumThreads(threads)
    signal.signal(signal.SIGTERM, on_terminate)
    logging.getLogger("scenivid").setLevel(logging.NOTSET)
    if accelerate := sys.modules.get("accelerate.state"):
        accelerate.AcceleratorState._reset_state(True)  # there is no public way


@pytest.fixture(scope="session", autouse=True)
def _store_no_analyses() -> Iterator[None]:
    """Many tests replace a network, whose results must not be stored. test_analysis.py turns the store on."""
    with patch("scenivid.engine.analysis.store.use_store", nullcontext):
        yield


@pytest.fixture(autouse=True)
def _isolate() -> Iterator[None]:
    """The same seed for every test, and no log handler left by the command line."""
    if "torch" in sys.modules:
        # Without CUDA, `manual_seed` would store a traceback at each call, in case CUDA starts later.
        (torch if torch.cuda.is_available() else torch.default_generator).manual_seed(0)
    yield
    logging.getLogger("scenivid").handlers.clear()


@pytest.fixture
def clip(tmp_path: Path) -> Path:
    """Eleven frames of moving colour, lossless, with an uneven rate."""
    return make_clip(tmp_path / "in.mkv")


@pytest.fixture
def style(tmp_path: Path) -> str:
    """A lite network with random weights."""
    return random_style(tmp_path)
