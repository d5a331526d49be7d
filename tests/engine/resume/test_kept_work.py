"""A run without `--resume` keeps its finished segments too, and the same command continues it."""

import errno
import json
import os
import shutil
import threading
from contextlib import suppress
from dataclasses import replace
from itertools import count
from types import SimpleNamespace

import pytest
from small_runs import FRAMES, make_clip
from systems import needs_fifos

from scenivid import deflicker_video, find_jobs, run_jobs
from scenivid.cluster.pool import InlinePool
from scenivid.cluster.split import stylize_in_parts
from scenivid.engine import StylizeSettings, session, stylize
from scenivid.engine.resume import journal
from scenivid.engine.resume.work_folder import count_finished_frames, open_journal, work_folder
from scenivid.engine.run import fingerprint_of
from scenivid.errors import Cancelled, OutputError, ScenividError, one_line
from scenivid.machine import atomic
from scenivid.stages.shots import SegmentLengths
from scenivid.ui.error_hints import explain_error

PLAIN = StylizeSettings("none", device="cpu")
OTHER = replace(PLAIN, crf=30)
KEPT = 6


@pytest.fixture
def source(tmp_path, monkeypatch):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(3))
    (tmp_path / "shots").mkdir()
    return make_clip(tmp_path / "shots" / "in.mkv")


@pytest.fixture
def output(tmp_path):
    (tmp_path / "made").mkdir()
    return tmp_path / "made" / "in.mkv"


def _batch(source, output, settings, progress):
    (result,) = run_jobs(find_jobs(source.parent, output.parent, settings), begun=lambda *_: progress)
    assert result.status == "done", result.message


def _deflicker(source, output, settings, progress):
    deflicker_video(source, source, output, settings, progress)


def _workers(source, output, settings, progress):
    stylize_in_parts(source, output, settings, InlinePool(), progress)


def _stop(source, output, settings=PLAIN, run=stylize, error=KeyboardInterrupt, at=KEPT + 1):
    def progress(done, expected):
        if done >= at:
            raise error()

    with pytest.raises(type(error())) as caught:
        run(source, output, settings, progress)
    return caught.value


def _finish(source, output, settings=PLAIN, run=stylize):
    """Return the number of frames that were taken from a stopped run."""
    done = []
    run(source, output, settings, lambda frames, _: done.append(frames))
    assert not list(output.parent.glob(".*.work"))
    return FRAMES - len({frames for frames in done if frames})


def _take_seconds(monkeypatch, each_segment):
    monkeypatch.setattr(journal, "time", SimpleNamespace(monotonic=count(0, each_segment).__next__))


def _files(output):
    return {path: path.read_bytes() for path in output.parent.rglob("*") if path.is_file()}


@pytest.mark.parametrize("run", [stylize, _deflicker, _batch, _workers])
def test_the_same_command_continues_to_the_same_bytes(source, output, run):
    run(source, output, PLAIN, None)
    whole = output.read_bytes()
    output.unlink()
    stop = _stop(source, output, run=run, error=Cancelled if run is _workers else KeyboardInterrupt)
    assert stop.__notes__ == ["6 frames are kept; run the same command to resume"]
    assert _finish(source, output, run=run) >= KEPT - 1  # a worker first reports the kept frames
    assert output.read_bytes() == whole


@pytest.mark.parametrize("name", ["out", "out/%03d.png"])
def test_an_image_sequence_continues(source, output, name):
    _stop(source, output.parent / name)
    assert count_finished_frames(output.parent / name) == KEPT
    assert _finish(source, output.parent / name) == KEPT
    assert len(list((output.parent / "out").iterdir())) == FRAMES


@pytest.mark.parametrize("run", [stylize, _workers])
@pytest.mark.parametrize(
    ("first", "second"),
    [("a_%04d.png", "b_%04d.png"), ("%04d.png", "%d.png"), ("%04d.png", "%04d.jpg"), ("", "%04d.png")],
)
def test_frames_of_two_patterns_are_never_mixed(source, output, run, first, second):
    folder = output.parent / "frames"
    _stop(source, folder / first, run=run, error=Cancelled)
    with pytest.raises(ScenividError, match="names like"):
        run(source, folder / second, replace(PLAIN, resume=True), None)
    assert _finish(source, folder / second, run=run) == 0
    names = {second % number for number in range(1, FRAMES + 1)}
    assert {path.name for path in folder.iterdir()} == names


def test_a_frame_that_is_missing_from_a_stopped_run_is_rendered_again(source, output):
    _stop(source, folder := output.parent / "frames")
    (work_folder(folder) / "frames" / "000002.png").unlink()
    _finish(source, folder)
    assert len(list(folder.iterdir())) == FRAMES


def test_long_names_have_work_folders_of_their_own(source, output):
    first, second = (output.with_stem("影" * 68 + end) for end in "12")
    _stop(source, first)
    stylize(source, second, OTHER, overwrite=True)
    assert _finish(source, first) == KEPT


def test_an_error_says_what_is_kept(source, output):
    error = _stop(source, output, error=lambda: OSError(errno.ENOSPC, "full"))
    assert one_line(error).endswith("full (6 frames are kept; run the same command to resume)")
    assert explain_error(one_line(error)).text.endswith("full")
    assert _finish(source, output) == KEPT


def test_overwrite_continues_only_a_run_that_had_it(source, output):
    overwriting = replace(PLAIN, overwrite=True)
    _stop(source, output)
    assert _finish(source, output, overwriting) == 0
    _stop(source, output, overwriting)
    assert _finish(source, output, overwriting) == KEPT


def test_other_options_replace_less_than_a_minute_of_rendering(source, output, monkeypatch):
    _take_seconds(monkeypatch, 29)
    _stop(source, output)
    _stop(source, output, OTHER, at=4)
    assert list(output.parent.iterdir()) == [work_folder(output)]
    assert _finish(source, output) == 0


@pytest.mark.parametrize("run", [stylize, _workers])
def test_a_minute_of_rendering_is_protected_even_if_it_took_two_commands(source, output, monkeypatch, run):
    _take_seconds(monkeypatch, 30)
    for frame in 4, 7:
        _stop(source, output, run=run, error=Cancelled, at=frame)
    before = _files(output)
    with pytest.raises(OutputError, match=r"stopped run.*resume.*overwrite"):
        stylize(source, output, OTHER)
    assert _files(output) == before


@pytest.mark.parametrize("options", [{"style": "aozorra"}, {"start": 99}, {"crf": 30, "resume": True}])
def test_a_refused_command_leaves_even_a_brief_run(source, output, options):
    _stop(source, output)
    before = _files(output)
    with pytest.raises(ScenividError) as caught:
        stylize(source, output, PLAIN, **options)
    assert _files(output) == before and "kept" not in one_line(caught.value)


def test_a_replacement_that_has_no_segment_claims_no_frames(source, output):
    _stop(source, output)
    assert "no segment" in _stop(source, output, OTHER, at=1).__notes__[0]
    assert _finish(source, output) == KEPT


@pytest.mark.parametrize(("settings", "kept"), [(PLAIN, KEPT), (OTHER, 3), (replace(PLAIN, crf=40), 9)])
def test_each_run_outlasts_its_stopped_replacements(source, output, monkeypatch, settings, kept):
    _take_seconds(monkeypatch, 60)
    _stop(source, output)
    _stop(source, output, replace(OTHER, overwrite=True), at=4)
    _stop(source, output, replace(PLAIN, crf=40, overwrite=True), at=10)
    before = _files(output)
    for options in {}, {"resume": True}, {"overwrite": True, "start": 99}:
        with pytest.raises(ScenividError):
            stylize(source, output, PLAIN, crf=50, **options)
        assert sorted(_files(output).values()) == sorted(before.values())
    assert _finish(source, output, settings) == kept


@pytest.mark.parametrize("obstacle", ["device", "segment", "states"])
def test_a_run_that_cant_continue_is_replaced_by_the_same_rule(source, output, monkeypatch, obstacle):
    overwriting = replace(PLAIN, overwrite=True)
    _take_seconds(monkeypatch, 60)
    _stop(source, output, overwriting)
    folder = work_folder(output)
    if obstacle == "device":
        values = json.loads((folder / "journal.json").read_text())
        values["settled"]["device"] = "cuda"
        (folder / "journal.json").write_text(json.dumps(values))
    else:
        next(folder.glob("*0.data" if obstacle == "segment" else "*.states")).write_bytes(b"")
    with pytest.raises(ScenividError, match="begin again with overwrite"):
        stylize(source, output, PLAIN)
    assert _finish(source, output, overwriting) == 0


@needs_fifos
def test_a_pipe_leaves_nothing_since_it_cant_be_recognized(source, output):
    def feed():
        with suppress(BrokenPipeError):
            pipe.write_bytes(source.read_bytes())

    os.mkfifo(pipe := source.with_name("pipe"))
    threading.Thread(target=feed, daemon=True).start()
    _stop(pipe, output)
    assert not list(output.parent.iterdir())


def test_a_process_that_is_ended_while_it_hangs_keeps_only_segments(source, output):
    _stop(source, output)
    before = _files(output)
    for settings in PLAIN, OTHER:
        with pytest.raises(SystemExit), open_journal(output, fingerprint_of(source, settings), False):
            atomic.discard_all()
            shutil.copytree(output.parent, left := source.with_name(f"left-{settings.crf}"))
            raise SystemExit
        assert sorted(_files(left / output.name).values()) == sorted(before.values())
