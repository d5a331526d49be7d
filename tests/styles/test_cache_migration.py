"""What can't be made again moves out of the cache, and survives its deletion."""

import hashlib
import json
import shutil
from fractions import Fraction

import pytest
from systems import needs_links

from scenivid.engine import StylizeSettings
from scenivid.keyframes.sheets.history import recall_sheets, remember_sheets
from scenivid.machine import paths
from scenivid.styles.paths import built_in_dir, find_local, models_dir
from scenivid.video.digests import stat_digest

DECODING_OF_1_10 = (
    "(None, None, 'auto', None, ReadSettings(max_pixels=200000000, deinterlace='auto', "
    "on_error='stop', strict=False, rate_hz=None, keep_profiles=False))"
)


@pytest.fixture
def cache(tmp_path, monkeypatch):
    monkeypatch.setattr(paths, "cache_dir", lambda: tmp_path / "cache")
    monkeypatch.setattr(paths, "data_dir", lambda: tmp_path / "data")
    for name in "models", "painted":
        (tmp_path / "cache" / name).mkdir(parents=True)
    return tmp_path / "cache"


def list_texts(folder):
    return {path.relative_to(folder).as_posix(): path.read_text() for path in folder.rglob("*.*")}


def test_installed_styles_move_out_of_the_cache(cache, tmp_path):
    weights = shutil.copy(built_in_dir() / "cel.safetensors", cache / "models" / "mine.safetensors")
    modified = weights.stat().st_mtime_ns
    (cache / "models" / "soft.toml").write_text('base = "mine"\nstrength = 0.5')
    assert StylizeSettings("soft").strength == 0.5
    assert not (cache / "models").exists()
    assert find_local("soft") == tmp_path / "data" / "models" / "mine.safetensors"
    assert find_local("soft").stat().st_mtime_ns == modified


@needs_links
def test_a_style_of_the_same_name_is_neither_replaced_nor_lost(cache, tmp_path):
    installed = tmp_path / "data" / "models"
    installed.mkdir(parents=True)
    (installed / "mine.toml").write_text("new")
    (cache / "models" / "Mine.toml").write_text("old")
    (cache / "models" / "linked.toml").write_text("linked")
    (installed / "linked.toml").symlink_to(cache / "models" / "linked.toml")
    (cache / "models" / "luts").mkdir()
    (cache / "models" / "luts" / "a.cube").write_text("lut")
    assert list_texts(models_dir()) == {
        "mine.toml": "new", "from-cache/Mine.toml": "old", "linked.toml": "linked", "luts/a.cube": "lut",
    }  # fmt: skip


def test_styles_that_cant_be_moved_stay_with_one_warning(cache, tmp_path, caplog):
    (tmp_path / "data").write_text("not a folder")
    (cache / "models" / "mine.toml").write_text("old")
    models_dir(), models_dir()
    assert list_texts(cache) == {"models/mine.toml": "old"}
    assert caplog.text.count("move its files") == 1


def store_as_in_1_10(cache, video, sheets):
    digest = hashlib.sha256()
    for part in 7, str(video.resolve()), stat_digest(video), DECODING_OF_1_10, "sheets":
        digest.update(f"{len(repr(part).encode())} {part!r}".encode())
    (cache / "painted" / f"{digest.hexdigest()[:24]}.v8.json").write_text(json.dumps(sheets))


def test_the_times_of_all_sheets_move_out_of_the_cache(cache, tmp_path):
    first, second = tmp_path / "a.mp4", tmp_path / "b.mp4"
    for video in first, second:
        video.write_text(video.name)
        store_as_in_1_10(cache, video, [["0", "1/2"]])
    (cache / "painted" / "step-costs.json").write_text("{}")
    remember_sheets(first, [(Fraction(3),)])
    assert list_texts(cache) == {"painted/step-costs.json": "{}"}
    shutil.rmtree(cache)
    assert recall_sheets(first) == [(3,), (0, Fraction(1, 2))]
    assert recall_sheets(second) == [(0, Fraction(1, 2))]


def test_a_damaged_history_is_reported_and_kept(cache, tmp_path, caplog):
    (video := tmp_path / "a.mp4").touch()
    remember_sheets(video, [(Fraction(3),)])
    (file,) = (tmp_path / "data" / "sheets").iterdir()
    file.write_text('[["3"')
    remember_sheets(video, [(Fraction(4),)])
    assert recall_sheets(video) == [] and file.read_text() == '[["3"'
    assert caplog.text.count("repair or delete") == 2
