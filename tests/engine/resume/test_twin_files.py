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
from scenivid.engine.run import fingerprint_of
from scenivid.keyframes.cache import cache_path
from scenivid.machine.compiled_cache import file_stamp
from scenivid.machine.paths import cached_by_file
from scenivid.video import digests
from scenivid.video.digests import content_digest, identify_input, sample_digest, stat_digest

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
        patch.setattr(fingerprint, "_identify_wholly", stat_digest)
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


@pytest.fixture
def large(tmp_path, monkeypatch):
    """An image that counts as large, and whose samples miss its middle."""
    monkeypatch.setattr(digests, "_BLOCK_BYTES", 16)
    monkeypatch.setattr(digests, "_SAMPLED_BLOCKS", 2)
    monkeypatch.setattr(digests, "_MAX_QUICK_BYTES", 1)
    return _write(tmp_path / "shots" / "photo.bmp", 0)


def _change_between_samples(path, mtime_ns):
    samples = sample_digest(path)
    with path.open("r+b") as file:
        file.seek(-500, os.SEEK_END)
        file.write(b"\xff" * 100)
    os.utime(path, ns=(mtime_ns, mtime_ns))
    assert sample_digest(path) == samples


@pytest.mark.parametrize("mtime_ns", [10**17, 10**18])
def test_a_change_between_the_samples_of_a_large_source_is_noticed(large, tmp_path, mtime_ns):
    def run_batch():
        (result,) = run_jobs(find_jobs(large.parent, tmp_path / "made", PLAIN))
        return result.status

    def identify():
        keys = identify_input(large), cache_path(large, PLAIN, []), file_stamp(large)
        return *keys, read_cached(large)

    read_cached = cached_by_file(type(large).read_bytes)
    other = _write(tmp_path / "in.bmp", 9)
    runs = [(large, PLAIN), (large, replace(PLAIN, duration=1)), (other, replace(CEL, mask=large))]
    assert run_batch() == "done"
    fingerprints, keys = [fingerprint_of(*run) for run in runs], identify()
    _change_between_samples(large, mtime_ns)
    assert run_batch() == "failed"
    assert all(one.differences(fingerprint_of(*run)) for one, run in zip(fingerprints, runs, strict=True))
    assert all(before != after for before, after in zip(keys, identify(), strict=True))


def test_a_large_source_may_be_moved_and_touched(large):
    before = fingerprint_of(large, PLAIN)
    os.utime(moved := large.rename(large.with_name("moved.bmp")))
    assert not before.differences(fingerprint_of(moved, PLAIN))


def test_only_an_excerpt_starts_without_reading_a_large_source(large):
    excerpt = fingerprint_of(large, settings := replace(PLAIN, duration=1))
    resumed = fingerprint_of(large, replace(settings, resume=True))
    assert not excerpt.content and resumed.content and not excerpt.differences(resumed)


def test_the_samples_of_an_earlier_release_count_only_with_the_same_date(large):
    earlier = replace(fingerprint_of(large, PLAIN), content=sample_digest(large), stamp="")
    assert not earlier.differences(fingerprint_of(large, PLAIN))
    _change_between_samples(large, 10**17)
    assert earlier.differences(fingerprint_of(large, PLAIN)) == ["the source has changed"]


def test_a_large_source_is_read_once_and_a_large_sequence_only_on_request(tmp_path, monkeypatch):
    monkeypatch.setattr(digests, "_CACHED_BYTES", 1)
    monkeypatch.setattr(digests, "_MAX_QUICK_BYTES", 1)
    frames = _write(tmp_path / "frames" / "1.bmp", 0).parent
    digest = content_digest(frames)
    digests._cached_digest.cache_clear()
    monkeypatch.setattr(digests, "_hash_files", None)
    assert digest and (content_digest(frames), content_digest(frames, quick=True)) == (digest, "")
