"""Windows refuses to move a file that another program has open. No finished work is lost over that."""

import errno
import os
from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest
from small_runs import FRAMES, make_clip

from scenivid import StylizeSettings, find_jobs, run_jobs, stylize
from scenivid.cluster.pool import InlinePool
from scenivid.cluster.split import stylize_in_parts
from scenivid.engine import session
from scenivid.errors import OutputError, one_line
from scenivid.exports.compare import compare
from scenivid.machine import atomic
from scenivid.stages.shots import SegmentLengths

PLAIN = StylizeSettings("none", device="cpu", overwrite=True)
FOREVER = 10**9


@pytest.fixture
def source(tmp_path, monkeypatch):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(3))
    monkeypatch.chdir(tmp_path)
    Path("shots").mkdir()
    return make_clip(tmp_path / "shots" / "in.mkv")


@pytest.fixture
def held(monkeypatch):
    """How many more attempts to move or remove each file name fail. Those in a work folder aren't frames."""
    attempts = {}

    def guard(function):
        def call(*paths, **options):
            for path in map(Path, paths):
                if attempts.get(path.name) and path.parent.name != "frames" and os.path.lexists(path):
                    attempts[path.name] -= 1
                    raise PermissionError(errno.EACCES, "used by another process", str(path))
            return function(*paths, **options)

        return call

    for name in "replace", "rename", "unlink", "rmdir":
        monkeypatch.setattr(os, name, guard(getattr(os, name)))
    monkeypatch.setattr(atomic, "_RETRY_DELAYS_S", (0, 0, 0))
    return attempts


def _read(output):
    return {path.name: path.read_bytes() for path in (output.iterdir() if output.is_dir() else [output])}


def _workers(source, output, settings):
    return stylize_in_parts(source, output, settings, InlinePool())


@pytest.mark.parametrize(
    ("name", "run", "options"),
    [
        ("out.mp4", stylize, {}),
        ("out.mp4", stylize, {"overwrite": False, "update": True}),
        ("out.mp4", _workers, {}),
        ("out.gif", stylize, {}),
        ("out.y4m", stylize, {}),
        ("out.png", stylize, {"start": 0.1}),
        ("out", stylize, {}),
    ],
)
def test_the_same_command_only_puts_the_result_in_place(source, held, monkeypatch, name, run, options):
    settings, output = replace(PLAIN, **options), Path(name)
    expected = run(source, output.with_stem("expected"), settings)
    run(source, output, replace(settings, size="32p"))
    old = _read(output)
    held[held_name := name if output.is_file() else "000005.png"] = FOREVER
    with pytest.raises(OutputError) as caught:
        run(source, output, settings)
    assert f"{held_name} is open in another program" in one_line(caught.value)
    assert "finished result is kept" in one_line(caught.value)
    assert _read(output) == old
    held.clear()
    monkeypatch.setattr(session.Session, "__init__", Mock(side_effect=AssertionError))
    report = run(source, output, settings)
    assert sorted(_read(output).values()) == sorted(_read(expected.output).values())
    assert (report.frames, report.output) == (expected.frames, output)
    assert not list(Path().glob(".*.work"))


def test_a_kept_result_is_not_used_for_other_metadata(source, held, monkeypatch):
    Path("out.mp4").touch()
    held["out.mp4"] = FOREVER
    with pytest.raises(OutputError):
        stylize(source, "out.mp4", PLAIN, strip_location=False)
    held.clear()
    assert stylize(source, "out.mp4", PLAIN).settings["strip_location"]


def test_a_batch_keeps_the_result_too(source, held):
    def run():
        (result,) = run_jobs(find_jobs("shots", "made", PLAIN), begun=lambda *_: progress)
        return result

    progress = Mock()
    held[run().output.name] = FOREVER
    assert "finished result is kept" in run().message
    held.clear()
    progress.reset_mock()
    assert (run().frames, progress.called) == (FRAMES, False)


@pytest.mark.parametrize(("options", "renders"), [({}, False), ({"stacked": True}, True)])
def test_a_comparison_keeps_its_result_for_the_same_command(source, held, options, renders):
    (output := Path("both.mp4")).write_text("old")
    held[output.name] = FOREVER
    with pytest.raises(OutputError, match="open in another program"):
        compare(source, source, output, overwrite=True)
    held.clear()
    compare(source, source, output, overwrite=True, progress=(progress := Mock()), **options)
    assert progress.called == renders and output.read_bytes() != b"old" and not list(Path().glob(".*"))


def test_other_outputs_are_kept_under_a_similar_name(source, held):
    (output := Path("frame.png")).write_text("old")
    held[output.name] = FOREVER
    for kept in "frame-new.png", "frame-new2.png":
        with pytest.raises(OutputError, match=f"open in another program.*kept as {kept}"):
            atomic.write_file(output, "new")
        assert (Path(kept).read_text(), output.read_text()) == ("new", "old")


@pytest.mark.parametrize("name", ["journal.json", "00000003.states", "out.mp4"])
def test_a_file_that_is_held_briefly_stops_nothing(source, held, name):
    Path("out.mp4").touch()
    held[name] = 3
    assert stylize(source, "out.mp4", PLAIN).frames == FRAMES
    assert not held[name] and not list(Path().glob(".*"))


def test_the_output_folder_itself_is_never_replaced(source, held):
    Path("out").mkdir()
    held["out"] = FOREVER
    stylize(source, "out", PLAIN)
    assert len(_read(Path("out"))) == FRAMES


def test_an_interruption_leaves_no_folder_half_new(tmp_path, monkeypatch):
    for folder in tmp_path / "new", tmp_path / "old":
        folder.mkdir()
        for name in "ab":
            (folder / name).write_text(folder.name)
    moves = iter(range(10))

    def move(source, destination, really=atomic.move):
        really(source, destination)
        if next(moves) == 2:
            raise KeyboardInterrupt

    monkeypatch.setattr(atomic, "move", move)
    with pytest.raises(KeyboardInterrupt):
        atomic.put_in_place(tmp_path / "new", tmp_path / "old", overwrite=True)
    files = {path.name: set(_read(path).values()) for path in tmp_path.iterdir()}
    assert files == {"new": {b"new"}, "old": {b"old"}}
