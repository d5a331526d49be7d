"""A run that names no style gets `scene`, unless it brings its own model or continues earlier work."""

from dataclasses import replace
from unittest.mock import Mock

import numpy as np
import pytest
from small_runs import Stop, read_array

import scenivid
from scenivid import StylizeSettings
from scenivid.batch.jobs import Job, pin_model_versions, run_jobs
from scenivid.batch.records import RECORDS_FOLDER, JobRecord, record_path, write_record
from scenivid.cli.commands import live, stylize
from scenivid.engine.run import fingerprint_of, settings_for_resume
from scenivid.engine.segments.journal import open_journal
from scenivid.engine.settings import merge_settings
from scenivid.live.controls import LiveControls
from scenivid.styles.zoo import find

IMAGE = np.random.default_rng(0).integers(0, 256, (64, 96, 3), np.uint8)


def stop(source, output, style):
    fingerprint = fingerprint_of(source, StylizeSettings(style))
    with pytest.raises(Stop), open_journal(output, fingerprint, resume=True) as journal:
        journal.started = True
        journal.write()
        raise Stop


def finish(job, style):
    job.output.write_bytes(b"video")
    done = replace(fingerprint_of(job.source, StylizeSettings(style)), drawing=7)
    write_record(record_path(job.output.parent / RECORDS_FOLDER, job.output), JobRecord(done, size=5))


def test_the_default_is_a_drawing_without_effects():
    settings = StylizeSettings()
    assert (settings.style, settings.layers) == ("scene", "on")
    assert not settings.effects
    assert replace(settings, style="aozora") == StylizeSettings("aozora")


@pytest.mark.parametrize("name", ["scene", "ink"])
def test_an_unrelated_file_does_not_hide_a_style_or_its_model(tmp_path, monkeypatch, name):
    expected = StylizeSettings().look, find("scene")
    monkeypatch.chdir(tmp_path)
    (tmp_path / name).write_text("Take 2")
    assert (StylizeSettings().look, find("scene")) == expected
    assert scenivid.load_style("scene").card.name == "ink"


@pytest.mark.parametrize("name", ["scene", "scene/trained.safetensors"])
def test_weights_that_are_named_like_the_default_apply_only_on_request(tmp_path, monkeypatch, name):
    expected = StylizeSettings().look.file
    (tmp_path / name).parent.mkdir(exist_ok=True)
    (tmp_path / name).write_bytes(find("cel").read_bytes())
    monkeypatch.chdir(tmp_path)
    default = replace(StylizeSettings(), crf=20)
    assert default.look.is_default and default.look.file == expected
    assert find(replace(default, style="scene").style).samefile(name)


def test_live_keeps_aozora():
    assert live.command.make_context("live", ["0"]).params["style"] == "aozora"
    assert LiveControls(StylizeSettings()).settings.style == "aozora"
    assert LiveControls(StylizeSettings("scene")).settings.style == "scene"


def test_a_callers_model_gets_no_drawing_grade_or_note(clip, tmp_path):
    model = scenivid.load_style("cel")
    options = {"stylizer": model, "codec": "ffv1", "exposure": 0.1, "device": "cpu"}
    default = scenivid.stylize(clip, tmp_path / "a.mkv", **options)
    plain = scenivid.stylize(clip, tmp_path / "b.mkv", style="none", **options)
    assert default.notes == plain.notes
    assert np.array_equal(read_array(default.output)[0], read_array(plain.output)[0])
    with scenivid.FrameStylizer(StylizeSettings(), 96, 64, stylizer=model) as stylizer:
        assert not stylizer.notes


def test_without_openvino_the_default_has_no_layers_and_says_so(monkeypatch):
    monkeypatch.setattr("scenivid.perception.segmenter.core", Mock(side_effect=ImportError))
    with scenivid.FrameStylizer(StylizeSettings(device="cpu"), 96, 64) as stylizer:
        assert stylizer(IMAGE).shape == IMAGE.shape
        assert "--layers off" in stylizer.notes[0]


@pytest.mark.parametrize(
    ("recorded", "continued"),
    [("aozora", "aozora"), ("aozora-5", "aozora-5"), ("scene", "scene"), ("cel", "scene")],
)
def test_a_stopped_run_keeps_its_default_unless_a_style_is_named(clip, tmp_path, recorded, continued):
    output, unnamed = tmp_path / "out.mp4", replace(StylizeSettings(), resume=True)
    stop(clip, output, recorded)
    assert settings_for_resume(output, unnamed) == StylizeSettings(continued, resume=True)
    for named in StylizeSettings("scene", resume=True), merge_settings(unnamed, {"style": "scene"}):
        assert settings_for_resume(output, named).style == "scene"


@pytest.mark.parametrize(
    ("options", "style"), [("--resume", "aozora"), ("", "scene"), ("--resume --style scene", "scene")]
)
def test_a_stopped_run_without_an_output_name_is_found(clip, monkeypatch, options, style):
    stop(clip, clip.with_name("in-aozora.mp4"), "aozora")
    monkeypatch.setattr(stylize, "render_video", render := Mock())
    stylize.command.main([str(clip), *options.split()], standalone_mode=False)
    _, output, settings = render.call_args.args
    assert (output.name, settings_for_resume(output, settings).style) == (f"in-{style}.mp4", style)


@pytest.mark.parametrize(
    ("recorded", "options", "status"),
    [
        ("aozora", {}, "skipped"),
        ("aozora", {"style": "scene"}, "failed"),
        ("ink", {"style": "ink"}, "skipped"),
        ("anime", {"style": "anime"}, "skipped"),
    ],
)
def test_a_finished_batch_is_not_rendered_again(clip, tmp_path, recorded, options, status):
    job = Job(clip, tmp_path / "out.mp4", StylizeSettings(**options))
    finish(job, recorded)
    assert [result.status for result in run_jobs([job])] == [status]
    assert job.output.read_bytes() == b"video"


@pytest.mark.parametrize(
    ("overwrite", "styles"), [(False, ["aozora", "aozora", "scene"]), (True, ["scene"] * 3)]
)
def test_the_rest_of_a_batch_gets_the_default_that_it_began_with(clip, tmp_path, overwrite, styles):
    jobs = [Job(clip, tmp_path / f"{name}.mp4", StylizeSettings(overwrite=overwrite)) for name in "abc"]
    finish(jobs[1], "aozora")
    finish(jobs[2], "scene")
    assert [job.settings.style for job in pin_model_versions(jobs)] == styles
