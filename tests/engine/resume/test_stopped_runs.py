"""A run that began with `--resume` is deleted only on request, and only when its replacement is complete."""

import json
import shutil
from dataclasses import replace

import pytest
from click.testing import CliRunner
from small_runs import FRAMES, Stop, make_clip
from systems import needs_links

from scenivid import cli, deflicker_video, find_jobs, run_jobs
from scenivid.batch.records import JobRecord, record_path, write_record
from scenivid.cluster.pool import InlinePool
from scenivid.cluster.split import stylize_in_parts
from scenivid.engine import StylizeSettings, session, stylize
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.resume.fingerprint import DRAWING_VERSION
from scenivid.engine.resume.work_folder import count_finished_frames, interrupted_fingerprint, work_folder
from scenivid.errors import ConfigError, OutputError, ScenividError
from scenivid.stages.shots import SegmentLengths

PLAIN = StylizeSettings("none", device="cpu")
KEPT = 6


def _stop_at(frame):
    def progress(done, expected):
        if done >= frame:
            raise Stop

    return progress


def _files(output):
    """Everything next to the output, hidden files included, but not the records of a batch."""
    paths = (path for path in output.parent.rglob("*") if ".scenivid" not in path.parts)
    return {path: path.read_bytes() for path in paths if path.is_file()}


def _edit_journal(output, edit):
    path = work_folder(output) / "journal.json"
    values = json.loads(path.read_text())
    edit(values)
    path.write_text(json.dumps(values))


@pytest.fixture
def source(tmp_path):
    (tmp_path / "shots").mkdir()
    return make_clip(tmp_path / "shots" / "in.mkv")


@pytest.fixture
def output(source, tmp_path, monkeypatch):
    """The output of a run that was stopped after two segments. A batch gives it the same name."""
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(3))
    (tmp_path / "made").mkdir()
    (job,) = find_jobs(source.parent, tmp_path / "made", PLAIN)
    with pytest.raises(Stop):
        stylize(source, job.output, job.settings, _stop_at(KEPT + 1), resume=True)
    assert count_finished_frames(job.output) == KEPT
    return job.output


def _command(*words):
    raise CliRunner().invoke(cli.cli, list(map(str, words))).exception


def _batch(source, output):
    (result,) = run_jobs(find_jobs(source.parent, output.parent, PLAIN))
    assert result.status == "failed"
    raise OutputError(result.message)


ENTRY_POINTS = {
    "python": lambda source, output: stylize(source, output, PLAIN),
    "mistyped style": lambda source, output: stylize(source, output, PLAIN, style="aozorra"),
    "deflicker": lambda source, output: deflicker_video(source, source, output, PLAIN),
    "workers": lambda source, output: stylize_in_parts(source, output, PLAIN, InlinePool(ModelCache())),
    "command": lambda source, output: _command("stylize", source, output, "--style", "none"),
    "batch": _batch,
}


@pytest.mark.parametrize("name", ENTRY_POINTS)
def test_a_run_without_a_flag_is_refused_and_names_both(source, output, name):
    before = _files(output)
    with pytest.raises(ScenividError, match=r"stopped run.*resume.*overwrite"):
        ENTRY_POINTS[name](source, output)
    assert _files(output) == before


@needs_links
def test_a_link_to_the_output_is_refused_too(source, output, tmp_path):
    (link := tmp_path / f"link{output.suffix}").symlink_to(output)
    with pytest.raises(OutputError, match="stopped run"):
        stylize(source, link, PLAIN)


def test_overwrite_begins_again_and_leaves_only_the_output(source, output):
    done = []
    stylize(source, output, PLAIN, lambda frames, _: done.append(frames), overwrite=True)
    assert done[0] < KEPT
    assert list(output.parent.iterdir()) == [output]


@pytest.mark.parametrize(
    ("options", "error"),
    [
        ({"style": "aozorra"}, ConfigError),
        ({"start": 99}, ScenividError),
        ({"progress": _stop_at(2)}, Stop),
    ],
)
def test_a_replacement_that_fails_leaves_the_stopped_run(source, output, options, error):
    before = _files(output)
    with pytest.raises(error):
        stylize(source, output, PLAIN, overwrite=True, **options)
    assert _files(output) == before


def test_a_stopped_run_returns_if_its_replacement_was_killed_at_once(source, output):
    work_folder(output).rename(output.with_name(f".{output.name}.replaced.work"))
    work_folder(output).mkdir()
    done = []
    stylize(source, output, PLAIN, lambda frames, _: done.append(frames), resume=True)
    assert done[0] > KEPT
    assert list(output.parent.iterdir()) == [output]


def test_the_frames_of_a_later_part_are_protected_as_well(source, output):
    shutil.copytree(work_folder(output), work_folder(output) / "00000100")
    _edit_journal(output, lambda values: values.update(pieces=[], at=None))
    with pytest.raises(OutputError, match="stopped run"):
        stylize(source, output, PLAIN)
    with pytest.raises(Stop):
        stylize(source, output, PLAIN, _stop_at(1), resume=True)
    assert count_finished_frames(output) == KEPT


@pytest.mark.parametrize("flags", [{}, {"resume": True}, {"overwrite": True}])
@pytest.mark.parametrize(
    "edit",
    [
        lambda values: values.update(version=99, made=None),
        lambda values: values["made"].update(drawing=DRAWING_VERSION + 1, unknown=1),
    ],
)
def test_a_run_of_a_newer_release_is_never_deleted(source, output, edit, flags):
    _edit_journal(output, edit)
    before = _files(output)
    with pytest.raises(ConfigError, match="newer scenivid: update"):
        stylize(source, output, PLAIN, **flags)
    assert _files(output) == before


@pytest.mark.parametrize("text", ["", "[]", '{"version": 3}', '{"version": 3, "made": []}'])
def test_a_damaged_journal_is_replaced_only_on_request(source, output, text):
    (work_folder(output) / "journal.json").write_text(text)
    before = _files(output)
    for resume in False, True:
        with pytest.raises(OutputError, match="overwrite"):
            stylize(source, output, PLAIN, resume=resume)
    assert _files(output) == before
    assert stylize(source, output, PLAIN, overwrite=True).frames == FRAMES


def test_repeating_a_killed_batch_continues_its_job(source, output):
    (job,) = find_jobs(source.parent, output.parent, PLAIN)
    write_record(record_path(job.records, output), JobRecord(begun=interrupted_fingerprint(output)))
    done = []
    (result,) = run_jobs([job], begun=lambda *_: lambda frames, _: done.append(frames))
    assert result.status == "done" and done[0] > KEPT


def test_a_batch_that_redoes_its_own_output_doesnt_replace_a_stopped_run(source, output, monkeypatch):
    (job,) = find_jobs(source.parent, output.parent, PLAIN)
    output.write_bytes(b"video")
    record = JobRecord(interrupted_fingerprint(output), size=5, lacks_faces=True)
    write_record(record_path(job.records, output), record)
    monkeypatch.setattr("scenivid.batch.jobs._has_face_models", lambda: True)
    (result,) = run_jobs([job])
    assert "stopped run" in result.message and count_finished_frames(output) == KEPT
    (result,) = run_jobs([replace(job, settings=replace(job.settings, resume=True))])
    assert result.status == "done"
