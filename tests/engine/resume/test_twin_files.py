"""Files with one size and modification time are told apart by their content."""

import os
from dataclasses import replace

import cv2
import numpy as np
import pytest
from shots_clip import make_video
from small_runs import read_array

from scenivid import StylizeSettings, find_jobs, run_jobs, stylize
from scenivid.engine.resume import fingerprint
from scenivid.engine.resume.fingerprint import content_digest, stat_digest
from scenivid.engine.run import fingerprint_of
from scenivid.keyframes.cache import cache_path

CEL = StylizeSettings("cel", device="cpu", inference_size="full")
PLAIN = StylizeSettings("none", device="cpu")


def _write(path, level, mtime_ns=10**18):
    """An uncompressed image, so its size doesn't depend on the level."""
    path.parent.mkdir(exist_ok=True)
    cv2.imwrite(str(path), np.full((32, 48), level, np.uint8))
    os.utime(path, ns=(mtime_ns, mtime_ns))
    return path


INPUTS = {
    "source": lambda file: (file, CEL),
    "source sequence": lambda file: (file.parent, CEL),
    "mask": lambda file: (None, replace(CEL, mask=file)),
    "mask sequence": lambda file: (None, replace(CEL, mask=file.parent)),
    "mask of a shot": lambda file: (None, replace(CEL, shots=[{"at": 0, "mask": file}])),
    "stylized frames": lambda file: (None, replace(PLAIN, painted_film=file.parent)),
    "sky": lambda file: (None, replace(CEL, sky=file)),
    "like": lambda file: (None, replace(CEL, like=file)),
    "lut": lambda file: (None, replace(CEL, lut=file)),
}


@pytest.mark.parametrize("name", INPUTS)
def test_only_the_content_counts(tmp_path, name):
    source, settings = INPUTS[name](file := _write(tmp_path / "frames" / "1.bmp", 0))
    source = source or _write(tmp_path / "in.bmp", 9)
    before = fingerprint_of(source, settings)
    _write(file, 0, mtime_ns=10**17)
    assert not before.differences(fingerprint_of(source, settings))
    _write(file, 255)
    assert before.differences(fingerprint_of(source, settings))


@pytest.mark.parametrize("name", ["mask", "mask of a shot", "stylized frames"])
def test_a_run_that_recorded_only_size_and_mtime_continues(tmp_path, monkeypatch, name):
    _, settings = INPUTS[name](file := _write(tmp_path / "frames" / "1.bmp", 0))
    source = _write(tmp_path / "in.bmp", 9)
    with monkeypatch.context() as patch:
        patch.setattr(fingerprint, "identify_input", stat_digest)
        before = fingerprint_of(source, settings)
    assert not before.differences(fingerprint_of(source, settings))
    _write(file, 255, mtime_ns=10**17)
    assert before.differences(fingerprint_of(source, settings))


def test_each_shot_has_its_own_mask_also_after_an_update(tmp_path):
    video, output = make_video(tmp_path / "in.mp4", shots=2), tmp_path / "out"
    black, white = _write(tmp_path / "a.bmp", 0), _write(tmp_path / "b.bmp", 255)
    settings = replace(CEL, shots=[{"at": "0f", "mask": black}, {"at": "11f", "mask": white}], end="12f")
    filmed = read_array(stylize(video, tmp_path / "filmed", PLAIN, end="12f").output)[0].astype(int)

    def are_drawn():
        pixels = read_array(stylize(video, output, settings, update=True).output)[0]
        return [np.abs(pixels[frame] - filmed[frame]).mean() > 2 for frame in (0, -1)]

    assert are_drawn() == [False, True]
    _write(black, 255)
    assert are_drawn() == [True, True]


def test_a_batch_notices_a_replaced_source(tmp_path):
    for level, status in (0, "done"), (0, "skipped"), (255, "failed"):
        source = _write(tmp_path / "shots" / "photo.bmp", level)
        (result,) = run_jobs(find_jobs(source.parent, tmp_path / "made", PLAIN))
        assert result.status == status, result.message


def test_keyframes_are_tracked_again_in_a_replaced_source(tmp_path):
    names = [cache_path(_write(tmp_path / "in.bmp", level), PLAIN, []) for level in (0, 255, 0)]
    assert names[0] == names[2] != names[1]


def test_a_large_source_is_read_once_and_a_large_sequence_only_on_request(tmp_path, monkeypatch):
    monkeypatch.setattr(fingerprint, "_CACHED_BYTES", 1)
    monkeypatch.setattr(fingerprint, "_MAX_SEQUENCE_BYTES", 1)
    frames = _write(tmp_path / "frames" / "1.bmp", 0).parent
    digest = content_digest(frames)
    fingerprint._cached_digest.cache_clear()
    monkeypatch.setattr(fingerprint, "_hash_files", None)
    assert digest and (content_digest(frames), content_digest(frames, quick=True)) == (digest, "")
