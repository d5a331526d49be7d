"""A run that an earlier release started never finishes with frames that were rendered differently."""

import json
from dataclasses import fields, replace
from types import SimpleNamespace

import numpy as np
import pytest
from PIL import Image

from scenivid.batch.jobs import Job, run_jobs
from scenivid.batch.records import RECORDS_FOLDER, JobRecord, read_record, record_path, write_record
from scenivid.engine.resolved_style import STYLE_OPTIONS
from scenivid.engine.resume.fingerprint import DRAWING_VERSION, Fingerprint, known_orders, weights_digest
from scenivid.engine.resume.journal import Journal
from scenivid.engine.resume.migration import migrate_fingerprint, migrate_journal, migrate_states
from scenivid.engine.resume.work_folder import open_journal, settings_for_resume, work_folder
from scenivid.engine.run import fingerprint_of
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError
from scenivid.machine.lazy import torch
from scenivid.stages.stylize.palette_transfer import PaletteState, ToneMap

DIGEST = "0123456789abcdef01234567"


def _settings(folder, style, carried=None):
    for name in (style, carried or style):
        (folder / name).write_text(name)
    return StylizeSettings(style=str(folder / style), carried=folder / (carried or style), resume=True)


def _stop(folder, settings, **recorded):
    (folder / "in.mp4").write_bytes(b"a video")
    fingerprint = replace(fingerprint_of(folder / "in.mp4", settings), **recorded)
    with (
        pytest.raises(KeyboardInterrupt),
        open_journal(folder / "out.mp4", fingerprint, resume=True) as journal,
    ):
        journal.started, journal.resolved = True, {"begun": "earlier"}
        journal.write()
        raise KeyboardInterrupt


def _continues(folder, settings):
    fingerprint = fingerprint_of(folder / "in.mp4", settings_for_resume(folder / "out.mp4", settings))
    with open_journal(folder / "out.mp4", fingerprint, resume=True) as journal:
        return bool(journal.resolved)


def test_a_run_with_a_learnt_network_starts_again_and_says_so(tmp_path, caplog):
    _stop(tmp_path, _settings(tmp_path, f"{DIGEST}.safetensors", f"{DIGEST}.npz"), drawing=1)
    assert not _continues(tmp_path, _settings(tmp_path, f"{'f' * 24}.v8.npz"))
    assert "rendering again from the start" in caplog.text


@pytest.mark.parametrize("evicted", [False, True])
def test_a_run_continues_with_its_cache_file_while_that_is_there(tmp_path, caplog, evicted):
    _stop(tmp_path, _settings(tmp_path, f"{DIGEST}.npz"), drawing=1)
    if evicted:
        (tmp_path / f"{DIGEST}.npz").unlink()
    assert _continues(tmp_path, _settings(tmp_path, f"{DIGEST}.v8.npz")) != evicted
    assert ("rendering again from the start" in caplog.text) == evicted


def test_other_keyframes_or_none_are_refused_and_cost_no_work(tmp_path):
    begun = _settings(tmp_path, f"{DIGEST}.npz")
    _stop(tmp_path, begun, drawing=1)
    for other in (_settings(tmp_path, f"{'f' * 24}.v8.npz"), replace(begun, style="cel", carried=None)):
        with pytest.raises(ConfigError, match="resumed"):
            _continues(tmp_path, other)
    assert _continues(tmp_path, begun)


def _stop_in_release(folder, settings, drawing, **stored):
    """Leave a journal as the releases up to drawing version 4 wrote it."""
    _stop(folder, settings)
    path = work_folder(folder / "out.mp4") / "journal.json"
    values = json.loads(path.read_text())
    del values["made"]["drawing"]
    values["made"]["settings"] |= stored
    path.write_text(json.dumps(values | ({"drawing": drawing} if drawing > 1 else {})))


@pytest.mark.parametrize("drawing", range(1, DRAWING_VERSION + 1))
@pytest.mark.parametrize(
    ("options", "since"),
    [
        ({"style": "ink"}, 15),
        ({"style": "scene"}, 15),
        ({"captions": "keep"}, 1),
        ({"style": "anime"}, 16),
        ({"faces": "anime"}, 16),
        ({"style": "anime", "faces": "keep"}, 15),
        ({"style": "anime", "sky": "keep"}, 16),
        ({"style": "anime", "faces": "keep", "sky": "keep"}, 15),
        ({"only": "people"}, 7),
        ({"sky": "day"}, 15),
        ({"glow": 0.5}, 1),
        ({"style": "none"}, 1),
    ],
)
def test_only_what_is_drawn_differently_now_is_rendered_again(tmp_path, caplog, options, since, drawing):
    settings = StylizeSettings(resume=True, **{"style": "aozora"} | options)
    _stop_in_release(tmp_path, settings, drawing)
    assert _continues(tmp_path, settings) == (drawing >= since)
    assert ("rendering again from the start" in caplog.text) == (drawing < since)


@pytest.mark.parametrize(
    ("style", "drawing", "continues"),
    [("scene", 14, False), ("ink", 14, False), ("scene", 15, True), ("cel", 14, True), ("none", 14, True)],
)
def test_a_layer_begins_again_over_a_style_that_now_gets_inbetweens(tmp_path, style, drawing, continues):
    settings = replace(_settings(tmp_path, f"{DIGEST}.npz"), style=style)
    _stop_in_release(tmp_path, settings, drawing)
    assert _continues(tmp_path, settings) == continues


def test_entries_have_the_digest_that_release_2_0_stored(tmp_path):
    (source := tmp_path / "in.mp4").write_bytes(b"a video")
    settings = StylizeSettings(style="cel", shots=[{"at": 4, "saturation": 0}])
    assert Fingerprint.of(source, settings, "weights").settings["shots"] == "06f26b99f0eca5434149"


def test_keyframes_with_entries_begin_again_instead_of_being_refused(tmp_path, caplog):
    settings = replace(_settings(tmp_path, f"{DIGEST}.npz"), style="cel", shots=[{"at": 4, "cut": True}])
    _stop_in_release(tmp_path, settings, 14, shots="the digest of release 2.0")
    assert not _continues(tmp_path, settings)
    assert "combined painted keyframes with --shots differently" in caplog.text


@pytest.mark.parametrize("through_file", [False, True])
def test_anime_from_before_it_was_based_on_ink_begins_again(tmp_path, caplog, through_file):
    (file := tmp_path / "mine.toml").write_text('base = "anime"')
    settings = StylizeSettings(str(file) if through_file else "anime", resume=True, sky="keep", faces="keep")
    _stop_in_release(tmp_path, settings, 3, network=weights_digest("aozora"))
    assert not _continues(tmp_path, settings)
    assert "rendering again from the start" in caplog.text


@pytest.mark.parametrize(("aspect", "drawing", "continues"), [(1, 2, True), (2, 2, False), (2, 3, True)])
def test_textures_begin_again_only_if_they_were_squeezed(tmp_path, monkeypatch, aspect, drawing, continues):
    video = SimpleNamespace(sample_aspect=aspect)
    monkeypatch.setattr("scenivid.engine.resume.migration.probe", lambda _: video)
    settings = StylizeSettings("watercolor", resume=True)
    _stop_in_release(tmp_path, settings, drawing)
    assert _continues(tmp_path, settings) == continues


def test_asking_for_ink_by_mistake_costs_no_work(tmp_path):
    settings = StylizeSettings("cel", resume=True)
    _stop_in_release(tmp_path, settings, 4)
    with pytest.raises(ConfigError, match="style was cel"):
        _continues(tmp_path, replace(settings, style="ink"))
    assert _continues(tmp_path, settings)


@pytest.mark.parametrize(("gain", "continues"), [(0.9, True), (255.0, False)])
def test_an_onnx_model_begins_again_only_if_it_was_misread(tmp_path, gain, continues):
    onnx = pytest.importorskip("onnx")
    text = f"""<ir_version: 8, opset_import: ["": 17]> net (float[1,3,h,w] x) => (float[1,3,h,w] y)
        {{ k = Constant<value_float={gain}>() y = Mul(x, k) }}"""
    onnx.save(onnx.parser.parse_model(text), tmp_path / "net.onnx")
    settings = StylizeSettings(str(tmp_path / "net.onnx"), resume=True)
    _stop_in_release(tmp_path, settings, 4)
    assert _continues(tmp_path, settings) == continues


def test_models_that_were_not_recorded_are_recorded_from_now_on(tmp_path):
    settings = StylizeSettings("aozora", resume=True)
    _stop_in_release(tmp_path, settings, 4)
    with open_journal(tmp_path / "out.mp4", fingerprint_of(tmp_path / "in.mp4", settings), True) as journal:
        journal.record_resolved({**journal.resolved, "models": {"sky-segmenter": "a"}})
        with pytest.raises(ConfigError, match="sky-segmenter has changed"):
            journal.record_resolved({**journal.resolved, "models": {"sky-segmenter": "b"}})


@pytest.mark.parametrize(
    ("options", "status"), [({}, "skipped"), ({"strength": 0.5}, "failed"), ({"style": "ink"}, "failed")]
)
def test_a_batch_keeps_what_an_earlier_release_finished_and_says_so(tmp_path, options, status):
    job = Job(tmp_path / "in.mp4", tmp_path / "out.mp4", StylizeSettings("anime"))
    for path in job.source, job.output:
        path.write_bytes(b"video")
    done = replace(Fingerprint.of(job.source, job.settings, "earlier weights"), drawing=4)
    del done.settings["layers"], done.settings["line_width"]
    write_record(record_path(tmp_path / RECORDS_FOLDER, job.output), JobRecord(done, size=5))
    (result,) = run_jobs([replace(job, settings=replace(job.settings, **options))])
    assert result.status == status
    assert ("an earlier release" in result.message) == (status == "skipped")


@pytest.mark.parametrize(
    ("drawing", "recorded", "asked", "status"),
    [
        (DRAWING_VERSION, {}, {}, "skipped"),
        (DRAWING_VERSION, {}, {"sky_drift": 1}, "failed"),
        (DRAWING_VERSION, {"sky_drift": 1}, {}, "failed"),
        (DRAWING_VERSION, {"sky_drift": 1}, {"sky_drift": 1}, "skipped"),
        (11, {"sky_drift": 1}, {}, "skipped"),  # that release recorded both as 1
        (11, {"sky_drift": 1}, {"sky_drift": 1}, "skipped"),
        (11, {"sky_drift": 2}, {}, "failed"),
    ],
)
def test_a_batch_tells_a_drift_of_1_from_the_default(tmp_path, drawing, recorded, asked, status):
    job = Job(tmp_path / "in.mp4", tmp_path / "out.mp4", StylizeSettings("none", sky="day", **asked))
    for path in job.source, job.output:
        path.write_bytes(b"video")
    done = Fingerprint.of(job.source, StylizeSettings("none", sky="day", **recorded), None)
    record = JobRecord(replace(done, drawing=drawing), size=5)
    write_record(record_path(tmp_path / RECORDS_FOLDER, job.output), record)
    (result,) = run_jobs([job])
    assert result.status == status
    assert ("sky_drift was" in result.message) == (status == "failed")


def _repeat_batch(source, before, now, drawing=DRAWING_VERSION, unknown=()):
    """The status of a job with `now`, whose output a release without the options `unknown` has made."""
    job = Job(source, source.with_name("out.mp4"), now)
    job.output.write_bytes(b"video")
    done = Fingerprint.of(source, before, weights_digest(before.style))
    recorded = {name: value for name, value in done.settings.items() if name not in unknown}
    record = JobRecord(replace(done, drawing=drawing, settings=recorded), size=5)
    write_record(record_path(source.parent / RECORDS_FOLDER, job.output), record)
    (result,) = run_jobs([job])
    return result.status


@pytest.mark.parametrize(
    ("style", "options", "status"),
    [
        ("cel", {"face_recognition": "off"}, "skipped"),
        ("anime", {"face_recognition": "off"}, "skipped"),
        ("anime", {"captions": "keep"}, "skipped"),  # as the style has it
        ("anime", {"captions": "stylize"}, "skipped"),
        ("cel", {"captions": "stylize"}, "skipped"),
        ("cel", {"captions": "keep"}, "failed"),
        ("cel", {"order": "time", "tone_map": "phone"}, "skipped"),
    ],
)
def test_a_batch_of_release_1_8_is_done_unless_a_new_option_changes_it(clip, style, options, status):
    unknown = "face_recognition", "captions", "order", "tone_map"
    assert (
        _repeat_batch(clip, StylizeSettings(style), StylizeSettings(style, **options), 11, unknown) == status
    )


@pytest.mark.parametrize(
    ("options", "users"),
    [
        ({"face_recognition": "off"}, "anime"),
        ({"character": ["hair=red"], "keep_face": ["50%,50%"]}, "anime"),
        ({"sky_seed": 3, "sky_drift": 2, "sky_detect": "eager"}, "anime"),
        ({"line_width": 2, "auto_exposure": "off"}, "anime ink"),
    ],
)
@pytest.mark.parametrize("style", ["cel", "ink", "anime"])
def test_only_a_setting_that_was_used_makes_a_result_stale(clip, style, options, users, monkeypatch):
    monkeypatch.setattr("scenivid.engine.resume.fingerprint._has_face_embedding", lambda: True)
    status = _repeat_batch(clip, StylizeSettings(style), StylizeSettings(style, **options))
    assert status == ("failed" if style in users.split() else "skipped")


def test_face_recognition_changes_nothing_without_its_model(clip, monkeypatch):
    monkeypatch.setattr("scenivid.weights.wheel.find_extras", lambda *_: {})
    assert _repeat_batch(clip, StylizeSettings(), StylizeSettings(face_recognition="off")) == "skipped"


@pytest.mark.parametrize(("unknown", "used"), [((), "wrapped"), (("order",), "name")])
@pytest.mark.parametrize("order", ["wrapped", "name"])
def test_a_sequence_is_stale_only_if_its_images_are_reordered(tmp_path, unknown, used, order):
    """Release 1.9 ordered these images by their names."""
    (source := tmp_path / "frames").mkdir()
    for index, number in enumerate((9998, 9999, 1, 2)):
        Image.new("L", (32, 32), 40 * index).save(source / f"IMG_{number:04}.png")
    now = StylizeSettings("none", order=order)
    assert _repeat_batch(source, StylizeSettings("none"), now, 12, unknown) == (
        "skipped" if order == used else "failed"
    )


@pytest.mark.parametrize("through_file", [False, True])
def test_a_drift_of_1_doesnt_continue_a_run_with_the_default(tmp_path, through_file):
    (file := tmp_path / "mine.toml").write_text('base = "cel"\nsky = "day"\nsky-drift = 1')
    begun = StylizeSettings("cel", sky="day", resume=True)
    _stop(tmp_path, begun)
    given = {"style": str(file)} if through_file else {"style": "cel", "sky": "day", "sky_drift": 1}
    with pytest.raises(ConfigError, match="sky_drift was None, is now 1"):
        _continues(tmp_path, StylizeSettings(resume=True, **given))
    assert _continues(tmp_path, begun)


@pytest.mark.parametrize("name", STYLE_OPTIONS)
def test_a_given_default_has_the_fingerprint_of_the_default_only_if_its_effects_are_the_same(tmp_path, name):
    (source := tmp_path / "in.mp4").write_bytes(b"video")
    unset = StylizeSettings("anime")
    given = StylizeSettings("anime", **{name: getattr(unset, name)})
    changes = Fingerprint.of(source, unset, None).differences(Fingerprint.of(source, given, None))
    assert bool(changes) == (replace(unset.effects, grade=None) != replace(given.effects, grade=None))


@pytest.mark.parametrize("quality", ["best", "standard", "draft"])
def test_results_from_before_the_quality_option_are_no_drafts(quality):
    now = Fingerprint("a", "b", {"quality": quality})
    for stored, satisfies in ({}, ("best", "standard")), ({"quality": "standard"}, ("standard",)):
        changes = migrate_fingerprint(vars(Fingerprint("a", "b", stored))).differences(now)
        assert bool(changes) == (quality not in satisfies)


@pytest.mark.torch
def test_states_get_current_stage_names_and_a_palette_gets_arrays():
    ones = torch.ones(3)
    tones = ToneMap(*[ones] * len(fields(ToneMap)))
    ((name, state),) = migrate_states((("translate", PaletteState(ones, tones, ones, tones, None)),))
    assert name == "stylize" and state.inner is ones
    assert all(isinstance(value, np.ndarray) for value in (state.cube, *vars(state.goal).values()))


@pytest.mark.parametrize(
    ("stored", "current"),
    [
        (("flow", {"last": 1}), ("analyse", ({"last": 1}, None))),
        (("flow", None), ("analyse", (None, None))),
        (("between", ("rgb", "stylized")), ("interpolate", ("rgb", "stylized", None))),
        (("between", None), ("interpolate", None)),
        (("composite", (np.zeros((2, 2)), ["sky"])), ("composite", (True, ["sky"]))),
        (("composite", (None, [None])), ("composite", (False, [None]))),
    ],
)
def test_a_state_gets_the_current_layout_and_then_keeps_it(stored, current):
    assert migrate_states((stored,)) == (current,)
    assert migrate_states((current,)) == (current,)


@pytest.mark.parametrize("evicted", [False, True])
@pytest.mark.parametrize("variant", ["0123abcd", "method-4567abcd"])
def test_an_earlier_painted_run_continues_with_its_index_or_begins_again(tmp_path, caplog, evicted, variant):
    _stop(tmp_path, _settings(tmp_path, f"{DIGEST}.v8.{variant}.npz"), drawing=7)
    if evicted:
        (tmp_path / f"{DIGEST}.v8.{variant}.npz").unlink()
    assert _continues(tmp_path, _settings(tmp_path, f"{DIGEST}.v8.method-0123abcd.npz")) != evicted
    assert ("rendering again from the start" in caplog.text) == evicted


@pytest.mark.parametrize("history", [{"luma": 2}, (False, {"luma": 2})])
def test_a_run_that_reused_tiles_keeps_its_history_and_its_weights(history):
    stored = ("select", {"age": 1}), ("deflicker", history)
    assert migrate_states(stored) == (("deflicker", (False, {"age": 1, "luma": 2})),)


def test_a_draft_that_began_with_interpolation_continues_with_it(tmp_path):
    journal = Journal(tmp_path, Fingerprint("a", "b", {}), resolved={"interpolate": 4})
    assert journal.pin(StylizeSettings("aozora", quality="draft")).interpolate == "auto"


def test_a_stopped_run_continues_with_another_audio_mode(tmp_path):
    _stop(tmp_path, StylizeSettings("none", resume=True))
    assert _continues(tmp_path, StylizeSettings("none", resume=True, audio="copy"))


def _changes(stored, current):
    """How the current settings differ from those that release 1.3 has stored."""
    now = Fingerprint("in.mp4", "state", current)
    return migrate_fingerprint(vars(replace(now, settings=stored, drawing=6))).differences(now)


@pytest.mark.parametrize("audio", ["auto", "copy"])
def test_results_from_before_the_audio_option_stay_finished(audio):
    assert not _changes({}, {"audio": audio})
    assert bool(_changes({"audio": "auto"}, {"audio": audio})) == (audio == "copy")


@pytest.mark.parametrize("is_hdr", [False, True])
def test_a_recorded_hdr_keep_counts_only_for_an_hdr_source(monkeypatch, is_hdr):
    info = SimpleNamespace(color=SimpleNamespace(hdr=is_hdr))
    monkeypatch.setattr("scenivid.engine.resume.fingerprint.probe", lambda _: info)
    assert _changes({"hdr": "keep"}, {"hdr": "sdr"}) == ["hdr was keep, is now sdr"] * is_hdr


@pytest.mark.parametrize(
    ("name", "value", "others", "counts"),
    [
        ("character", "('hair=teal',)", {"faces": None}, False),
        ("character", "('hair=teal',)", {"faces": 1.0}, True),
        ("flow_weights", DIGEST, {"flow": "auto"}, False),
        ("flow_weights", DIGEST, {"flow": "raft-small"}, True),
        ("start", "0", {}, False),
        ("start", "1/2", {}, True),
    ],
)
def test_a_recorded_default_counts_only_if_it_had_an_effect(name, value, others, counts):
    assert bool(_changes({name: value, **others}, {name: None, **others})) == counts


@pytest.mark.parametrize(
    ("drawing", "stored", "orders"),
    [(10, None, ("name",)), (11, None, ("time", "name")), (13, "as in 1.8", ("time", "name"))],
)
def test_a_stopped_run_reads_its_images_as_its_release_did(drawing, stored, orders):
    made = vars(Fingerprint("a", "b", {"order": "auto"} if stored else {}, drawing=drawing))
    values = migrate_journal({"made": made, "settled": {"paint": "96x54", "order": stored}})
    assert known_orders(values["settled"]["order"]) == orders
    assert values["settled"]["inference_size"] == "96x54"


def test_a_migrated_record_stays_valid_when_it_is_written_again(tmp_path):
    path = tmp_path / "record.json"
    done = {"source": "a", "state": "b", "settings": {"paint": 360, "start": "0"}}
    path.write_text(json.dumps({"done": done, "begun": None}))
    migrated = read_record(path)
    write_record(path, migrated)
    assert read_record(path) == migrated
    assert not migrated.done.differences(Fingerprint("a", "b", {"inference_size": 360}))
