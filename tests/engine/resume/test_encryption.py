"""Without the source, nothing beside the output shows a filmed frame or a face embedding."""

import zlib

import numpy as np
import pytest
from small_runs import FRAMES, make_clip

from scenivid.cluster.pool import InlinePool
from scenivid.cluster.split import stylize_in_parts
from scenivid.engine import StylizeSettings, session, stylize
from scenivid.engine.resume.encryption import decrypt, encrypt, read_key
from scenivid.engine.resume.states import load_states
from scenivid.engine.resume.work_folder import work_folder
from scenivid.errors import DamagedRunError
from scenivid.stages.shots import SegmentLengths

SETTINGS = StylizeSettings("cel", device="cpu", codec="ffv1")


def in_parts(source, output, settings, progress):
    return stylize_in_parts(source, output, settings, InlinePool(), progress)


def stop(done, expected):
    if done > 6:
        raise KeyboardInterrupt


@pytest.fixture(autouse=True)
def short_segments(monkeypatch):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(3))


@pytest.mark.parametrize("run", [stylize, in_parts])
def test_the_states_of_a_stopped_run_can_be_read_only_with_its_source(clip, tmp_path, run):
    with pytest.raises(KeyboardInterrupt):
        run(clip, tmp_path / "out.mkv", SETTINGS, stop)
    (path,) = work_folder(tmp_path / "out.mkv").rglob("*.states")
    source = dict(load_states(path, read_key(clip)))["analyse"][0]["last"]
    content = path.read_bytes()
    assert source.std() > 0.1 and source[0, 0].tobytes() not in content
    assert len(zlib.compress(content)) > 0.99 * len(content)
    assert not any(read_key(clip).hex()[:8] in one.read_text() for one in path.parent.glob("*.json"))
    other = tmp_path / "other.mkv"
    other.write_bytes(clip.read_bytes()[:-1] + b"?")
    for key in None, read_key(other):
        with pytest.raises(DamagedRunError):
            load_states(path, key)


@pytest.mark.parametrize("name", ["in.mkv", "frames"])
def test_a_run_continues_after_its_source_has_moved(tmp_path, name):
    source = make_clip(tmp_path / "in.mkv")
    if name == "frames":
        source = stylize(source, tmp_path / name, style="none").output
    with pytest.raises(KeyboardInterrupt):
        stylize(source, tmp_path / "out.mkv", SETTINGS, stop)
    done = set()
    moved = source.rename(source.with_stem("moved"))
    stylize(moved, tmp_path / "out.mkv", SETTINGS, lambda frames, _: done.add(frames))
    assert min(done) == 7 and max(done) == FRAMES


def test_two_files_with_one_key_share_no_keystream():
    zeros, key = bytes(256), b"key"
    first, second = (encrypt(zeros, key) for _ in range(2))
    assert decrypt(first, key) == decrypt(second, key) == zeros
    assert np.mean(np.frombuffer(first, np.uint8) == np.frombuffer(second, np.uint8)) < 0.1
