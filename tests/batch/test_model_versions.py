"""A resumed run or batch keeps its model version, even if the name of its style now means a newer one."""

import shutil
from dataclasses import replace

import pytest

from scenivid.batch.jobs import Job, pin_model_versions
from scenivid.batch.records import RECORDS_FOLDER, JobRecord, record_path, write_record
from scenivid.engine.resume.fingerprint import Fingerprint, weights_digest
from scenivid.engine.resume.migration import model_version_of
from scenivid.engine.resume.work_folder import open_journal, settings_for_resume
from scenivid.engine.settings import StylizeSettings
from scenivid.styles import paths

OLD = "aozora-1"


@pytest.fixture
def fingerprint(tmp_path, monkeypatch):
    """The fingerprint of an output of an earlier model version of aozora."""
    folder = tmp_path / "earlier"
    folder.mkdir()
    shutil.copyfile(paths.built_in_dir() / "cel.safetensors", folder / f"{OLD}.safetensors")
    monkeypatch.setattr(paths, "earlier_versions_dir", lambda: folder)
    source = tmp_path / "in.mp4"
    source.write_bytes(b"a video")
    return Fingerprint.of(source, StylizeSettings(style="aozora"), weights_digest(OLD))


def test_the_same_weights_by_another_name_are_no_difference(fingerprint, tmp_path):
    assert model_version_of("aozora", [fingerprint]) == OLD
    again = Fingerprint.of(tmp_path / "in.mp4", StylizeSettings(style=OLD), weights_digest(OLD))
    assert fingerprint.differences(again) == []


def test_other_weights_are_their_own_style(fingerprint):
    other = replace(fingerprint, settings={**fingerprint.settings, "network": "0" * 20})
    assert model_version_of("aozora", [other]) == "aozora"
    assert model_version_of("cel", [fingerprint]) == "cel"


@pytest.mark.parametrize("state", ["done", "begun"])
def test_a_whole_batch_keeps_the_model_version_that_one_of_its_records_names(
    fingerprint, tmp_path, caplog, state
):
    settings = StylizeSettings(style="aozora")
    jobs = [Job(tmp_path / f"{n}.mp4", tmp_path / "out" / f"{n}.mp4", settings) for n in range(3)]
    assert {job.settings.style for job in pin_model_versions(jobs)} == {"aozora"}
    write_record(
        record_path(tmp_path / "out" / RECORDS_FOLDER, jobs[1].output), JobRecord(**{state: fingerprint})
    )
    assert {job.settings.style for job in pin_model_versions(jobs)} == {OLD}
    assert "continues with it (aozora-1)" in caplog.text
    overwriting = [replace(job, settings=replace(settings, overwrite=True)) for job in jobs]
    assert {job.settings.style for job in pin_model_versions(overwriting)} == {"aozora"}


def test_a_resumed_run_keeps_its_model_version(fingerprint, tmp_path):
    target, settings = tmp_path / "out.mp4", StylizeSettings(style="aozora", resume=True)
    assert settings_for_resume(target, settings).style == "aozora"
    with pytest.raises(KeyboardInterrupt), open_journal(target, fingerprint, resume=True) as journal:
        journal.started = True
        journal.write()
        raise KeyboardInterrupt
    assert settings_for_resume(target, settings).style == OLD
    assert settings_for_resume(target, replace(settings, resume=False)).style == "aozora"


@pytest.mark.parametrize("overwrite", [False, True])
def test_a_batch_stopped_in_its_first_file_keeps_that_model_version_for_all(
    fingerprint, tmp_path, caplog, overwrite
):
    settings = StylizeSettings(style="aozora", resume=True, overwrite=overwrite)
    jobs = [Job(tmp_path / f"{n}.mp4", tmp_path / f"out{n}.mp4", settings) for n in range(2)]
    with pytest.raises(KeyboardInterrupt), open_journal(jobs[0].output, fingerprint, resume=True) as journal:
        journal.started = True
        journal.write()
        raise KeyboardInterrupt
    assert {job.settings.style for job in pin_model_versions(jobs)} == {OLD}
    assert "continues with it (aozora-1)" in caplog.text
