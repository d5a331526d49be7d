"""`scenivid cache` measures and deletes what can be made again, and nothing else."""

import json
import os
from pathlib import Path

import pytest
from systems import needs_links

import scenivid
from scenivid.cli import main
from scenivid.engine.settings import StylizeSettings
from scenivid.keyframes.cache import cache_path
from scenivid.machine.cache_users import is_cache_in_use, use_cache
from scenivid.machine.compiled_cache import entry_name, kernel_cache, matte_cache, model_cache
from scenivid.machine.paths import SAMPLE_CLIP, private_dir
from scenivid.weights.catalogue import RAFT_LARGE, SAM
from scenivid.weights.extras import DINO, EXTRAS, YUNET
from scenivid.weights.wheel import FACES


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    monkeypatch.setattr("scenivid.machine.paths.torch_weights_dir", lambda: tmp_path / "torch")
    return tmp_path / "home"


@pytest.fixture
def cache(capsys):
    """Runs the command with --json, and returns its status, its parts by name and its messages."""

    def run(*words):
        with pytest.raises(SystemExit) as stopped:
            main(["cache", *words, "--json"])
        out, messages = capsys.readouterr()
        return stopped.value.code, {part["name"]: part for part in json.loads(out)["parts"]}, messages

    return run


def put(path, content="12345"):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(content)
    return path


def put_keyframes():
    index = cache_path(SAMPLE_CLIP, StylizeSettings(), [])
    return [put(index), put(index.with_suffix(".frames") / "0.npy")]


def list_files(folder):
    return {path for path in folder.rglob("*") if path.is_file()}


def test_showing_gives_each_size_and_deletes_nothing(cache, home, capsys):
    put_keyframes()
    put(DINO.path, "1" * 200_000)
    files = list_files(home)
    status, parts, _ = cache()
    assert status == 0
    assert [parts[name]["bytes"] for name in ("painted", "weights", "mattes")] == [10, 200_000, 0]
    with pytest.raises(SystemExit):
        main(["cache"])
    assert "0.2 MB" in capsys.readouterr().out and list_files(home) == files


def test_a_missing_cache_is_empty(cache, home):
    assert cache("clear", "--weights")[0] == 0 and not home.exists()


def test_clearing_deletes_every_result_and_leaves_the_downloads(cache, home, monkeypatch):
    monkeypatch.delenv("NUMBA_CACHE_DIR")
    for part in model_cache(), kernel_cache(), matte_cache():
        part.write(entry_name("entry"), b"content")
    put(private_dir("analyses") / entry_name("source") / "shot")
    put_keyframes()
    downloads = {put(DINO.path), put(FACES.folder / "face.tflite")}
    status, parts, _ = cache("clear")
    assert status == 0 and list_files(home) == downloads
    assert (parts["painted"]["freed_bytes"], parts["painted"]["bytes"]) == (10, 0)
    assert cache("clear", "--weights")[0] == 0 and not list_files(home)


def test_the_users_files_in_the_same_folder_stay(cache, home):
    names = "models/mine.safetensors", "renders/ab/ab.json", "ui/jobs/1/job.json", "sheets/1.json"
    in_parts = "painted/00000012.png", "weights/mine.pt", "analyses/report.pdf", "tensorrt/lib/a.so"
    files = {put(home / name) for name in (*names, *in_parts)} | {put(home / "config.toml", "")}
    files.add(put(home / "painted" / f"{'a' * 24}.v3.json", '[["0", "1"]]'))  # the sheets of release 1.10
    assert cache("clear", "--weights")[0] == 0 and list_files(home) == files


def test_other_programs_keep_their_files_in_pytorchs_cache(cache, tmp_path):
    others = {put(RAFT_LARGE.path), put(tmp_path / "torch" / "resnet50.pth")}
    ours = {put(SAM.path), put(tmp_path / "torch" / YUNET.file)}
    assert cache("clear")[0] == 0 and list_files(tmp_path) == others | ours
    assert cache("clear", "--weights")[0] == 0 and list_files(tmp_path) == others


def test_face_models_follow_the_home_and_are_still_found_in_pytorchs_cache(home, tmp_path):
    for model in (source for extra in EXTRAS.values() for source in extra.sources):
        assert model.path == home / "weights" / model.file
    assert put(tmp_path / "torch" / DINO.file) == DINO.path
    assert put(home / "weights" / DINO.file) == DINO.path


@needs_links
def test_a_link_in_a_part_is_deleted_without_its_target(cache, tmp_path):
    target = put(tmp_path / "videos" / "holiday.mp4")
    (folder := private_dir("mattes") / "inner").mkdir()
    (folder / "folder").symlink_to(target.parent)
    (folder / "file").symlink_to(target)
    (folder / "loop").symlink_to("loop")
    assert cache("clear")[0] == 0 and target.exists() and not folder.exists()


@needs_links
@pytest.mark.parametrize(("link", "file"), [("compiled", "mattes/a"), ("compiled/mattes", "a")])
def test_a_linked_part_is_left_and_reported(cache, home, tmp_path, link, file):
    target = put(tmp_path / "elsewhere" / file)
    (home / link).parent.mkdir(parents=True)
    (home / link).symlink_to(tmp_path / "elsewhere")
    status, _, messages = cache("clear")
    assert status == 1 and target.exists() and "link" in messages


@needs_links
def test_the_home_itself_may_be_a_link(cache, home, tmp_path):
    (tmp_path / "disk").mkdir()
    home.symlink_to(tmp_path / "disk")
    put_keyframes()
    assert cache("clear")[0] == 0 and not list_files(tmp_path / "disk")


def test_what_cannot_be_deleted_is_reported_and_the_rest_goes(cache, home, monkeypatch):
    _, held = put_keyframes()
    evicted = put(private_dir("mattes") / "a")

    def unlink(path):
        if path.name == held.name:
            raise PermissionError(13, "Permission denied")
        os.unlink(path)  # noqa: PTH108
        if path.name == evicted.name:
            raise FileNotFoundError

    with monkeypatch.context() as patched:
        patched.setattr(Path, "unlink", unlink)
        status, parts, messages = cache("clear")
    assert status == 1 and list_files(home) == {held} and parts["painted"]["bytes"] == 5
    assert messages.count("error") == 1 and held.name in messages


def test_what_a_running_render_needs_stays_until_it_has_ended(cache, home):
    needed = {*put_keyframes(), put(DINO.path)}
    matte = put(private_dir("mattes") / "a")
    with use_cache():
        status, _, messages = cache("clear", "--weights")
    assert status == 1 and "running render" in messages and list_files(home) == needed and not matte.exists()
    put(home / "compiled" / "locks" / "killed.lock")
    assert cache("clear", "--weights")[0] == 0 and not list_files(home)


def test_a_render_survives_clearing(cache, clip, tmp_path):
    statuses = []

    def clear(*_):
        statuses.append((is_cache_in_use(), cache("clear")[0]))

    assert scenivid.stylize(clip, tmp_path / "out.mkv", progress=clear, style="none").frames == 11
    assert set(statuses) == {(True, 0)} and not is_cache_in_use()


def test_weights_alone_is_a_usage_error(home):
    put(DINO.path)
    with pytest.raises(SystemExit) as stopped:
        main(["cache", "--weights"])
    assert stopped.value.code == 2 and DINO.is_cached
