"""What is derived from footage can't be read by other users."""

import os

import pytest

from scenivid.engine.settings import StylizeSettings
from scenivid.keyframes.cache import cache_path
from scenivid.machine import compiled_cache
from scenivid.machine.compiled_cache import cut_cache, kernel_cache, matte_cache, model_cache
from scenivid.machine.paths import SAMPLE_CLIP

pytestmark = pytest.mark.skipif(os.name == "nt", reason="Windows has no modes")


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path))
    tmp_path.chmod(0o755)
    return tmp_path


def is_private(folder):
    return folder.stat().st_mode & 0o777 == 0o700


@pytest.mark.parametrize("open_cache", [matte_cache, cut_cache, model_cache])
def test_a_new_cache_is_private(open_cache):
    open_cache().write("entry", b"content")
    assert is_private(open_cache().folders[0]) and open_cache().read("entry") == b"content"


def test_the_folder_of_keyframes_is_private_before_anything_is_written():
    assert is_private(cache_path(SAMPLE_CLIP, StylizeSettings(), []).parent)


def test_any_run_closes_the_folders_of_earlier_releases_but_not_what_may_be_shared(home):
    private = "compiled/mattes", "compiled/cuts", "painted", "renders", "sheets", "ui"
    shared = ".", "compiled/kernels", "weights", "models"
    for name in *private, *shared:
        (home / name).mkdir(parents=True, exist_ok=True)
        (home / name).chmod(0o755)
    model_cache().read("entry")
    kernel_cache().find_writable_folder()
    assert [name for name in (*private, *shared) if is_private(home / name)] == list(private)


def test_the_entries_that_cannot_be_written_take_bounded_memory(home, monkeypatch):
    (home / "compiled").write_text("a file")
    monkeypatch.setattr(compiled_cache, "_MAX_UNSAVED_BYTES", 8)
    for name in "abc":
        matte_cache().write(name, b"1234")
    model_cache().write("d", b"1234")
    assert [matte_cache().read(name) for name in "abc"] == [None, b"1234", b"1234"]
    assert model_cache().read("d") is None
