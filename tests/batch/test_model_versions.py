"""Work that has begun goes on with the weights it began with, whatever its style's name stands for today."""

import shutil
from dataclasses import replace

import pytest

from scenivid.batch.editions import pin_model_versions
from scenivid.batch.jobs import Job
from scenivid.batch.records import RECORDS_FOLDER, JobRecord, record_path, write_record
from scenivid.engine.fingerprint import Fingerprint, model_version_of, weights_digest
from scenivid.engine.run import settings_for_resume as resumed
from scenivid.engine.segments.journal import open_journal
from scenivid.engine.settings import StylizeSettings
from scenivid.styles import paths

OLD = "aozora-1"


@pytest.fixture
def made(tmp_path, monkeypatch):
    """What was made with an edition of aozora that has been replaced since."""
    folder = tmp_path / "earlier"
    folder.mkdir()
    shutil.copyfile(paths.built_in_dir() / "cel.safetensors", folder / f"{OLD}.safetensors")
    monkeypatch.setattr(paths, "earlier_versions_dir", lambda: folder)
    source = tmp_path / "in.mp4"
    source.write_bytes(b"a film")
    return Fingerprint.of(source, StylizeSettings(style="aozora"), weights_digest(OLD))


def test_the_same_weights_by_another_name_are_no_difference(made, tmp_path):
    assert model_version_of("aozora", made) == OLD
    again = Fingerprint.of(tmp_path / "in.mp4", StylizeSettings(style=OLD), weights_digest(OLD))
    assert made.differences(again) == []


def test_other_weights_are_their_own_style(made):
    other = replace(made, settings={**made.settings, "network": "0" * 20})
    assert model_version_of("aozora", other) == "aozora"
    assert model_version_of("cel", made) == "cel"


@pytest.mark.parametrize("state", ["done", "begun"])
def test_a_whole_batch_keeps_the_edition_that_one_of_its_records_names(made, tmp_path, caplog, state):
    settings = StylizeSettings(style="aozora")
    jobs = [Job(tmp_path / f"{n}.mp4", tmp_path / "out" / f"{n}.mp4", settings) for n in range(3)]
    assert {job.settings.style for job in pin_model_versions(jobs)} == {"aozora"}
    write_record(record_path(tmp_path / "out" / RECORDS_FOLDER, jobs[1].output), JobRecord(**{state: made}))
    assert {job.settings.style for job in pin_model_versions(jobs)} == {OLD}
    assert "continues with it (aozora-1)" in caplog.text
    anew = [replace(job, settings=replace(settings, overwrite=True)) for job in jobs]
    assert {job.settings.style for job in pin_model_versions(anew)} == {"aozora"}


def test_a_resumed_run_keeps_its_edition(made, tmp_path):
    target, settings = tmp_path / "out.mp4", StylizeSettings(style="aozora", resume=True)
    assert resumed(target, settings).style == "aozora"
    with pytest.raises(KeyboardInterrupt), open_journal(target, made, resume=True) as work:
        work.begun = True
        work.write()
        raise KeyboardInterrupt
    assert resumed(target, settings).style == OLD
    assert resumed(target, replace(settings, resume=False)).style == "aozora"


@pytest.mark.parametrize("overwrite", [False, True])
def test_a_batch_stopped_in_its_first_file_keeps_that_edition_for_all(made, tmp_path, caplog, overwrite):
    settings = StylizeSettings(style="aozora", resume=True, overwrite=overwrite)
    jobs = [Job(tmp_path / f"{n}.mp4", tmp_path / f"out{n}.mp4", settings) for n in range(2)]
    with pytest.raises(KeyboardInterrupt), open_journal(jobs[0].output, made, resume=True) as work:
        work.begun = True
        work.write()
        raise KeyboardInterrupt
    assert {job.settings.style for job in pin_model_versions(jobs)} == {OLD}
    assert "continues with it (aozora-1)" in caplog.text
