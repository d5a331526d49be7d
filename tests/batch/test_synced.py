"""Folders that cloud storage keeps, or that were copied: new file times, and files that aren't downloaded."""

import os

import numpy as np
import pytest
from PIL import Image

import scenivid
from scenivid.batch.jobs import find_jobs, run_jobs
from scenivid.engine.run import fingerprint_of
from scenivid.errors import InputError

PLAIN = scenivid.StylizeSettings(style="none")


def _image(path, level=0):
    path.parent.mkdir(parents=True, exist_ok=True)
    Image.fromarray(np.full((16, 16, 3), level, np.uint8)).save(path)  # as BMP, always of one size
    return path


def _batch(folder):
    return [result.status for result in run_jobs(find_jobs(folder / "in", folder / "out", PLAIN))]


def test_a_new_time_is_no_change_but_new_bytes_are(tmp_path):
    files = [_image(tmp_path / "in" / name) for name in ("cat.bmp", "shot/1.bmp", "shot/2.bmp")]
    assert _batch(tmp_path) == ["done", "done"]
    for when in (10**9, 2 * 10**9):
        for file in files:
            os.utime(file, (when, when))
        assert _batch(tmp_path) == ["skipped", "skipped"]
    _image(files[0], 9)
    _image(files[2], 9)
    assert _batch(tmp_path) == ["failed", "failed"]


def test_a_stopped_run_recognises_its_source_under_a_new_time(tmp_path):
    source, settings = _image(tmp_path / "in.bmp"), scenivid.StylizeSettings(style="none", resume=True)
    before = fingerprint_of(source, settings)
    os.utime(source, (10**9, 10**9))
    assert before.differences(fingerprint_of(source, settings)) == []
    assert before.differences(fingerprint_of(_image(source, 9), settings)) == ["the source has changed"]


@pytest.mark.parametrize("form", [".{}.icloud", "{}.nextcloud"])
def test_files_that_are_not_downloaded_are_named(tmp_path, caplog, form):
    folder = _image(tmp_path / "in" / "1.bmp").parent
    (folder / form.format("b.mov")).write_bytes(b"bplist00")
    assert _batch(tmp_path) == ["done"]
    assert "not downloaded" in caplog.text and "b.mov" in caplog.text
    with pytest.raises(InputError, match=r"b\.mov: not downloaded"):
        scenivid.stylize(folder / "b.mov", tmp_path / "b.mp4", PLAIN)
    (folder / form.format("2.bmp")).write_bytes(b"bplist00")
    with pytest.raises(InputError, match=r"2\.bmp: not downloaded"):
        scenivid.stylize(folder, tmp_path / "b.mp4", PLAIN)
