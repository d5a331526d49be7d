"""The cache of compiled models saves work, and never changes a result."""

import errno
import hashlib
import os
from pathlib import Path

import numpy as np
import pytest

import scenivid
from scenivid.machine import compiled_cache, compiled_models
from scenivid.machine.compiled_cache import model_cache
from scenivid.machine.compiled_models import compile_cached
from scenivid.machine.openvino_import import cpu_settings, import_openvino
from scenivid.perception import people_parser, segmenter, sky

SETTINGS = cpu_settings(False, scenivid.Threads(painters=1, each=1, filters=1))
DAMAGE = {
    "empty": lambda content: b"",
    "truncated": lambda content: content[:-9],
    "one bit": lambda content: content[:99] + bytes([content[99] ^ 1]) + content[100:],
    "zeros": lambda content: bytes(len(content)),
}


@pytest.fixture(autouse=True)
def folder(own_home, tmp_path):
    return tmp_path / "home" / "compiled" / "models"


@pytest.fixture
def run(tmp_path):
    """Run a model whose file holds a gain, and return its result and whether it was built."""

    def run(gain=2, length=1):
        built = []

        def build():
            built.append(x := import_openvino().opset13.parameter([length], np.float32))
            return import_openvino().Model([x * import_openvino().opset13.constant(np.float32(gain))], [x])

        (tmp_path / "gain").write_text(str(gain))
        model = compile_cached(build, SETTINGS, [tmp_path / "gain"], length)
        return model(np.ones(length, np.float32))[0].sum(), bool(built)

    return run


def test_a_model_is_built_again_only_if_its_file_size_or_processor_changes(run, monkeypatch):
    assert [run(), run(), run(gain=3), run(length=2)] == [(2, True), (2, False), (3, True), (4, True)]
    monkeypatch.setattr(compiled_models, "_describe_target", lambda: "another processor")
    assert run() == (2, True)


def test_cached_networks_give_the_same_bytes(monkeypatch):
    image = np.random.default_rng(0).random((64, 96, 3), np.float32)

    def predict():
        return [segmenter.Segmenter(one.WEIGHTS, "A test")(image).tobytes() for one in (people_parser, sky)]

    compiled = predict()
    monkeypatch.setattr(segmenter, "Graph", lambda _: pytest.fail("it is built again"))
    assert predict() == compiled


@pytest.mark.parametrize("damage", DAMAGE)
def test_a_damaged_entry_is_replaced(run, folder, damage):
    run()
    (entry,) = folder.iterdir()
    entry.write_bytes(DAMAGE[damage](entry.read_bytes()))
    assert [run(), run()] == [(2, True), (2, False)]


@pytest.mark.parametrize("error", [errno.EROFS, errno.EACCES, errno.ENOSPC])
def test_a_read_only_or_full_cache_is_still_read(run, folder, monkeypatch, error):
    def refuse(*_):
        raise OSError(error, os.strerror(error))

    run()
    monkeypatch.setattr(os, "utime", refuse)
    monkeypatch.setattr(Path, "write_bytes", refuse)
    assert [run(), run(gain=3), run(gain=3)] == [(2, False), (3, True), (3, True)]
    assert len(list(folder.iterdir())) == 1


def test_a_file_in_place_of_the_folder_does_no_harm(run, folder):
    folder.parents[1].touch()
    assert [run(), run()] == [(2, True)] * 2


def test_the_least_recently_used_entries_are_deleted(folder, monkeypatch):
    monkeypatch.setattr(compiled_cache, "_MAX_BYTES", 250)
    for age, name in enumerate("ab"):
        model_cache().write(name, bytes(100))
        os.utime(folder / name, (age, age))
    assert model_cache().read("a") == bytes(100)
    model_cache().write("c", bytes(100))
    assert sorted(entry.name for entry in folder.iterdir()) == ["a", "c"]


@pytest.mark.parametrize("large_bytes", [3, 100], ids=["on disk", "in memory"])
def test_a_large_file_is_hashed_again_only_after_it_has_changed(tmp_path, monkeypatch, large_bytes):
    monkeypatch.setattr(compiled_cache, "_SMALL_FILE_BYTES", 3)
    monkeypatch.setattr(compiled_cache, "_LARGE_FILE_BYTES", large_bytes)
    path = tmp_path / "weights"
    for content in (b"first", b"the second"):
        path.write_bytes(content)
        assert compiled_cache.file_sha256(path) == hashlib.sha256(content).hexdigest()
        with monkeypatch.context() as patch:
            patch.delattr(hashlib, "file_digest")
            assert compiled_cache.file_sha256(path) == hashlib.sha256(content).hexdigest()
