"""A run that names no style gets `anime`, unless that can't serve or the run continues earlier work."""

import re
from dataclasses import replace
from unittest.mock import Mock

import numpy as np
import pytest
from PIL import Image
from small_runs import Stop, read_array

import scenivid
from scenivid import StylizeSettings
from scenivid.batch.jobs import Job, pin_model_versions, run_jobs
from scenivid.batch.records import RECORDS_FOLDER, JobRecord, record_path, write_record
from scenivid.cli import main
from scenivid.cli.commands import live, stylize
from scenivid.engine.default_style import resolve_default
from scenivid.engine.resume.work_folder import open_journal, settings_for_resume
from scenivid.engine.run import fingerprint_of
from scenivid.engine.settings import merge_settings
from scenivid.errors import CheckpointError
from scenivid.live.controls import LiveControls
from scenivid.perception.people_parser import FACE, MOUTH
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


def test_the_default_draws_faces_and_skies():
    settings = StylizeSettings()
    assert (settings.style, settings.layers, settings.faces, settings.sky) == ("anime", "on", "anime", "auto")
    assert not StylizeSettings("scene").effects
    assert replace(settings, style="aozora") == StylizeSettings("aozora")


@pytest.mark.parametrize("name", ["anime", "scene", "ink"])
def test_an_unrelated_file_does_not_hide_a_style_or_its_model(tmp_path, monkeypatch, name):
    expected = StylizeSettings().look, find("scene")
    monkeypatch.chdir(tmp_path)
    (tmp_path / name).write_text("Take 2")
    assert (StylizeSettings().look, find("scene")) == expected
    assert scenivid.load_style("scene").card.name == "ink"


@pytest.mark.parametrize("name", ["anime", "anime/trained.safetensors"])
def test_weights_that_are_named_like_the_default_apply_only_on_request(tmp_path, monkeypatch, name):
    expected = StylizeSettings().look.file
    (tmp_path / name).parent.mkdir(exist_ok=True)
    (tmp_path / name).write_bytes(find("cel").read_bytes())
    monkeypatch.chdir(tmp_path)
    default = replace(StylizeSettings(), crf=20)
    assert default.look.is_default and default.look.file == expected
    assert find(replace(default, style="anime").style).samefile(name)


@pytest.mark.parametrize("style", ["", " "])
def test_an_empty_style_is_refused(style):
    with pytest.raises(scenivid.ConfigError, match="write none for no style"):
        StylizeSettings(style)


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


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({"hdr": "keep"}, ("anime", "keep", "anime")),
        ({"like": "palette.png"}, ("anime", "keep", "anime")),
        ({"like": "palette.png", "sky": "day"}, ("anime", "day", "anime")),
        ({"like": "palette.png", "only": "background"}, ("anime", "keep", "keep")),
        ({"hdr": "keep", "style": "anime"}, ("anime", "auto", "anime")),
        ({"only": "people"}, ("anime", "keep", "anime")),
        ({"only": "background"}, ("anime", "auto", "keep")),
        ({"only": "background", "faces": "anime"}, ("anime", "auto", "anime")),
    ],
)
def test_the_default_yields_to_the_other_options(options, expected):
    settings = resolve_default(StylizeSettings(**options))
    assert (settings.style, settings.sky, settings.faces) == expected


@pytest.fixture
def offline(monkeypatch):
    fetch = Mock(side_effect=CheckpointError("no connection"))
    monkeypatch.setattr("scenivid.weights.wheel.fetch_wheel", fetch)
    return fetch


def show_face(monkeypatch, shown):
    def parser(rgb):
        classes = np.zeros((MOUTH + 1, len(rgb) // 2, rgb.shape[1] // 2), np.float32)
        classes[FACE, 10:30, 20:40] = shown
        return classes

    monkeypatch.setattr("scenivid.perception.people_parser.people_parser", lambda _: parser)


@pytest.mark.parametrize("has_face", [False, True])
def test_without_face_models_people_are_drawn_as_in_scene_with_a_note(offline, monkeypatch, has_face):
    show_face(monkeypatch, has_face)
    results, notes = [], []
    for options in {}, {"style": "scene", "sky": "auto", "glow": 0.5}:
        with scenivid.FrameStylizer(StylizeSettings(device="cpu", **options), 96, 64) as stylizer:
            results += [stylizer(IMAGE), stylizer(IMAGE)]
            notes.append(stylizer.notes)
    assert np.array_equal(results[:2], results[2:])
    assert ["face models are missing" in note for note in notes[0]] == [True] * has_face
    assert all("no connection" in note and "weights fetch faces" in note for note in notes[0])
    assert offline.call_args.kwargs["daily"] is True


def test_faces_that_were_asked_for_always_get_that_note(offline, monkeypatch):
    show_face(monkeypatch, False)
    with scenivid.FrameStylizer(StylizeSettings(device="cpu", faces="anime"), 96, 64) as stylizer:
        assert "face models are missing" in stylizer.notes[0]
    assert offline.call_args.kwargs["daily"] is False


@pytest.fixture
def hints(clip, monkeypatch, own_home, capsys):
    """Runs the command as if it applied these effects, and returns its hints about them."""

    def run(effects, options=""):
        report = scenivid.Report(1, 1.0, 1.0, clip, {}, {}, (), effects=effects)
        monkeypatch.setattr("scenivid.dispatch.stylize_video", Mock(return_value=report))
        with pytest.raises(SystemExit) as stopped:
            main(["stylize", str(clip), *options.split()])
        assert stopped.value.code == 0
        return " ".join(re.findall("To keep .*", capsys.readouterr().err))

    return run


@pytest.mark.parametrize(
    ("options", "effects", "hint"),
    [
        ("", ("glow",), ""),
        ("", ("sky",), "To keep the real sky, pass --sky keep."),
        ("--sky day", ("sky", "faces"), "To keep the real faces, pass --faces keep."),
        ("--style anime", ("sky", "faces"), ""),
    ],
)
def test_the_last_note_tells_how_to_keep_what_was_replaced(hints, options, effects, hint):
    assert hints(effects, options) == hint


def test_each_hint_is_shown_once_and_only_to_a_reader(hints):
    assert hints(("sky",), "--quiet") == hints(("sky",), "--progress json") == ""
    assert hints(("sky",)) == "To keep the real sky, pass --sky keep."
    assert hints(("sky", "faces")) == "To keep the real faces, pass --faces keep."
    assert hints(("sky", "faces")) == ""


def test_a_home_that_cannot_be_written_fails_no_run(hints, tmp_path):
    (tmp_path / "home").touch()  # root may write in a read-only folder, but nobody can in a file
    assert hints(("sky",)) == hints(("sky",)) == "To keep the real sky, pass --sky keep."


def test_without_openvino_the_default_has_no_layers_and_says_so(monkeypatch):
    monkeypatch.setattr("scenivid.perception.segmenter.core", Mock(side_effect=ImportError))
    with scenivid.FrameStylizer(StylizeSettings(device="cpu"), 96, 64) as stylizer:
        assert stylizer(IMAGE).shape == IMAGE.shape
        assert "--layers off" in stylizer.notes[0]


@pytest.mark.parametrize(
    ("recorded", "continued"),
    [("aozora", "aozora"), ("aozora-5", "aozora-5"), ("scene", "scene"), ("cel", "anime")],
)
def test_a_stopped_run_keeps_its_default_unless_a_style_is_named(clip, tmp_path, recorded, continued):
    output, unnamed = tmp_path / "out.mp4", replace(StylizeSettings(), resume=True)
    stop(clip, output, recorded)
    assert settings_for_resume(output, unnamed) == StylizeSettings(continued, resume=True)
    for named in StylizeSettings("scene", resume=True), merge_settings(unnamed, {"style": "scene"}):
        assert settings_for_resume(output, named).style == "scene"


@pytest.mark.parametrize(
    ("options", "name", "style"),
    [("--resume", None, "aozora"), ("", "anime", "anime"), ("--resume --style anime", "anime", "anime")],
)
@pytest.mark.parametrize("former", ["aozora", "scene"])
def test_a_stopped_run_without_an_output_name_is_found(clip, monkeypatch, options, name, style, former):
    stop(clip, clip.with_name(f"in-{former}.mp4"), "aozora")
    monkeypatch.setattr(stylize, "render_video", render := Mock())
    stylize.command.main([str(clip), *options.split()], standalone_mode=False)
    _, output, settings = render.call_args.args
    assert (output.name, settings_for_resume(output, settings).style) == (f"in-{name or former}.mp4", style)


@pytest.mark.parametrize(
    ("recorded", "options", "status"),
    [
        ("aozora", {}, "skipped"),
        ("scene", {}, "skipped"),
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


@pytest.mark.parametrize("has_face", [False, True])
def test_a_repeated_batch_redoes_what_lacked_the_face_models(offline, tmp_path, monkeypatch, has_face):
    def repeat(has_models):
        monkeypatch.setattr("scenivid.weights.wheel.is_intact", lambda _: has_models)
        (result,) = run_jobs([job])
        return result

    show_face(monkeypatch, has_face)
    Image.fromarray(IMAGE).save(source := tmp_path / "in.png")
    job = Job(source, tmp_path / "out.png", StylizeSettings(device="cpu"))
    assert repeat(False).status == "done"
    waiting = repeat(False)
    assert waiting.status == "skipped" and ("weights fetch faces" in waiting.message) == has_face
    show_face(monkeypatch, False)  # so that this run has no note, like one with the models
    assert repeat(True).status == ("done" if has_face else "skipped")
    assert repeat(True).message == "already exists"


@pytest.mark.parametrize(
    ("overwrite", "styles"), [(False, ["aozora", "aozora", "scene"]), (True, ["anime"] * 3)]
)
def test_the_rest_of_a_batch_gets_the_default_that_it_began_with(clip, tmp_path, overwrite, styles):
    jobs = [Job(clip, tmp_path / f"{name}.mp4", StylizeSettings(overwrite=overwrite)) for name in "abc"]
    finish(jobs[1], "aozora")
    finish(jobs[2], "scene")
    assert [job.settings.style for job in pin_model_versions(jobs)] == styles
