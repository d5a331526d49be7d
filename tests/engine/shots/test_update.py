"""`--update` renders the changed shots, and copies the others."""

from __future__ import annotations

import shutil
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import av
import numpy as np
import pytest
from shots_clip import LENGTHS, make_video
from small_runs import Stop, read_array

from scenivid import OutputError, StylizeSettings, stylize
from scenivid.anime.survey import Survey
from scenivid.cluster.pool import InlinePool
from scenivid.cluster.split import stylize_in_parts
from scenivid.engine import model_cache, session
from scenivid.engine.people.surveyor import Surveyor
from scenivid.engine.shots import record
from scenivid.stages.shots import SegmentLengths
from scenivid.video.colour_conversion import ColourConversion
from scenivid.weights.wheel import FACES

CEL = StylizeSettings("cel", device="cpu", inference_size="full")
BRIGHTER = replace(CEL, shots=[{"at": "20f", "exposure": 0.5}])
FRAMES = sum(LENGTHS)
CHANGED = 18
"""The frames of the brighter shot."""
UNCHANGED = FRAMES - CHANGED


@pytest.fixture(autouse=True)
def _short_segments_and_own_records(monkeypatch, tmp_path):
    monkeypatch.setattr(record, "private_dir", lambda name: tmp_path / "home" / name)
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(12, 1))


@pytest.fixture
def video(tmp_path):
    return make_video(tmp_path / "in.mp4")


@pytest.fixture
def output(video):
    return stylize(video, video.with_name("out.mp4"), CEL).output


def check_fresh(video, output, settings):
    """The output has the frames, timestamps and other tracks of a fresh render."""
    fresh = output.with_stem("fresh")
    stylize(video, fresh, settings, overwrite=True)
    check_equal(output, fresh)


def check_equal(output, fresh):
    (pixels, times), (fresh_pixels, fresh_times) = read_array(output), read_array(fresh)
    assert times == fresh_times and np.array_equal(pixels, fresh_pixels)
    if output.is_file():
        assert read_audio(output) == read_audio(fresh)


def read_audio(path):
    with av.open(str(path)) as file:
        return [(bytes(one), one.pts) for one in file.demux() if one.stream.type == "audio"], file.duration


@pytest.mark.parametrize(
    ("name", "options"),
    [
        ("out.mp4", {}),
        # x265 encodes smaller frames differently each time.
        pytest.param("out.mp4", {"codec": "hevc", "size": "288x192"}, marks=pytest.mark.slow),
        ("out.mp4", {"codec": "av1"}),
        ("out.mkv", {}),
        ("out.mkv", {"codec": "ffv1"}),
        ("out.mov", {"codec": "prores"}),
        ("out.webm", {}),
        ("out", {}),
    ],
)
def test_an_update_copies_the_other_shots_and_equals_a_fresh_render(video, name, options):
    output, settings = video.with_name(name), replace(BRIGHTER, **options)
    stylize(video, output, CEL, **options)
    report = stylize(video, output, settings, update=True)
    assert (report.frames, report.frames_copied) == (FRAMES, UNCHANGED)
    check_fresh(video, output, settings)


def test_updates_follow_each_other(video, output):
    first = shutil.copy(output, output.with_stem("first"))
    steps = [
        ([{"at": 0, "style": "ink"}, {"at": "47f", "exposure": 1}], 19),
        ([{"at": "3f", "style": "ink"}, {"at": "28f", "exposure": 0}], 10),
        ([{"at": "3f", "style": "ink"}, {"at": "20f", "cut": True}], 18),
        ([{"at": "3f", "style": "ink"}, {"at": "20f", "cut": True, "style": "none"}], 7),
        (None, 27),
        (None, 0),
    ]
    for shots, rendered in steps:
        assert stylize(video, output, CEL, shots=shots, update=True).frames_copied == FRAMES - rendered
        if shots:
            check_fresh(video, shutil.copy(output, output.with_stem("kept")), replace(CEL, shots=shots))
        else:
            check_equal(output, first)


def test_a_shot_with_its_own_value_is_copied_when_that_of_the_run_changes(video):
    stylize(video, output := video.with_name("out.mp4"), BRIGHTER)
    settings = replace(BRIGHTER, exposure=-0.5)
    assert stylize(video, output, settings, update=True).frames_copied == CHANGED
    check_fresh(video, output, settings)


def test_an_excerpt_of_an_image_sequence_is_updated(video):
    frames = stylize(video, video.with_name("frames"), style="none").output
    settings = replace(BRIGHTER, start="11f", end="40f")
    stylize(frames, output := video.with_name("out"), settings, shots=None)
    assert stylize(frames, output, settings, update=True).frames_copied == 40 - 27
    check_fresh(frames, output, settings)


def test_workers_and_resumed_runs_leave_a_record_and_update_too(video):
    def stop(done, expected):
        if done == 22:
            raise Stop

    stylize_in_parts(video, output := video.with_name("out.mp4"), CEL, InlinePool())
    before = output.read_bytes()
    with pytest.raises(Stop):
        stylize(video, output, BRIGHTER, stop, update=True, resume=True)
    assert output.read_bytes() == before
    assert stylize(video, output, BRIGHTER, update=True, resume=True).frames_copied == sum(LENGTHS[3:])
    check_fresh(video, output, BRIGHTER)
    assert stylize_in_parts(video, output, replace(CEL, update=True), InlinePool()).frames_copied == UNCHANGED
    check_fresh(video, output, CEL)


def test_a_renamed_output_and_a_copied_source_are_recognized(video, output):
    source, renamed = shutil.copy(video, video.with_stem("copy")), output.rename(output.with_stem("renamed"))
    assert stylize(source, renamed, BRIGHTER, update=True).frames_copied == UNCHANGED


@pytest.mark.parametrize("change", ["source", "version", "output", "--crf"])
def test_everything_is_rendered_with_the_reason(video, output, change, monkeypatch):
    settings = replace(BRIGHTER, crf=30) if change == "--crf" else BRIGHTER
    if change == "source":
        make_video(video, shots=5)
    elif change == "version":
        monkeypatch.setattr(record.metadata, "distributions", lambda name: [SimpleNamespace(version="99")])
    elif change == "output":
        content = bytearray(output.read_bytes())
        content[-500] ^= 1
        output.write_bytes(content)
    report = stylize(video, output, settings, update=True)
    (note,) = (note for note in report.notes if note.startswith("everything was rendered"))
    assert change in note and not report.frames_copied
    check_fresh(video, output, settings)


def test_a_format_without_segments_is_rendered_again(video):
    stylize(video, output := video.with_name("out.gif"), CEL)
    assert "can't be split" in " ".join(stylize(video, output, BRIGHTER, update=True).notes)
    check_fresh(video, output, BRIGHTER)


def test_another_programs_file_is_never_replaced_even_where_an_output_was(video, output):
    shutil.copy(video, output)
    with pytest.raises(OutputError, match="no record of writing it"):
        stylize(video, output, BRIGHTER, update=True)
    assert output.read_bytes() == video.read_bytes()


def test_nor_is_a_folder_with_another_programs_frame(video):
    output = stylize(video, video.with_name("out"), CEL, end="10f").output
    (output / "000011.png").write_bytes(b"painted")
    with pytest.raises(OutputError, match="no record of writing it"):
        stylize(video, output, CEL, update=True)
    assert (output / "000011.png").read_bytes() == b"painted"


def test_other_images_in_a_folder_are_kept_and_prevent_no_update(video):
    output = stylize(video, video.with_name("out"), CEL, end="12f").output
    (output / "poster.png").write_bytes(b"painted")
    shots = [{"at": "10f", "exposure": 1}]
    assert stylize(video, output, CEL, end="12f", shots=shots, update=True).frames_copied == LENGTHS[0]
    assert (output / "poster.png").read_bytes() == b"painted"


@pytest.mark.parametrize(("name", "count"), [("out", 1), ("out/%06d.png", 12)])
def test_retouched_frames_are_replaced_only_with_overwrite(video, name, count):
    output, settings = video.parent / name, replace(CEL, end="12f")
    stylize(video, output, settings)
    frames = sorted((video.parent / "out").iterdir())[-count:]
    for frame in frames:
        frame.write_bytes(b"painted")
    names = ", ".join(frame.name for frame in frames)
    with pytest.raises(OutputError, match=rf"retouched images \({names}\).*overwrite"):
        stylize(video, output, settings, exposure=1, update=True)
    assert {frame.read_bytes() for frame in frames} == {b"painted"}
    stylize(video, output, settings, update=True, overwrite=True)
    assert b"painted" not in {frame.read_bytes() for frame in frames}


def test_a_deleted_frame_is_rendered_again(video):
    output = stylize(video, video.with_name("out"), CEL, end="4f").output
    (output / "000002.png").unlink()
    stylize(video, output, CEL, end="4f", update=True)
    assert (output / "000002.png").exists()


def test_a_retouched_image_is_not_replaced(video):
    frames = stylize(video, video.with_name("frames"), style="none", end="1f").output
    output = stylize(frames / "000001.png", video.with_name("out.tif"), CEL).output
    output.write_bytes(retouched := output.read_bytes()[:-1] + b"!")
    with pytest.raises(OutputError, match=r"retouched images \(out.tif\)"):
        stylize(frames / "000001.png", output, CEL, update=True)
    assert output.read_bytes() == retouched


def test_nor_is_a_file_that_appears_during_the_update(video, output):
    def replace_output(done, expected):
        if done == FRAMES:
            output.write_bytes(b"another program's")

    with pytest.raises(OutputError, match="changed by another program"):
        stylize(video, output, BRIGHTER, replace_output, update=True)
    assert output.read_bytes() == b"another program's"


def test_a_failed_update_leaves_the_output_and_its_record(video, output):
    def fail(done, expected):
        if done > 20:
            raise Stop

    before = output.read_bytes()
    with pytest.raises(Stop):
        stylize(video, output, BRIGHTER, fail, update=True)
    assert output.read_bytes() == before
    assert stylize(video, output, BRIGHTER, update=True).frames_copied == sum(LENGTHS[3:])
    check_fresh(video, output, BRIGHTER)


def test_the_record_names_no_file(video, tmp_path):
    (style := tmp_path / "secret-style.toml").write_text('base = "cel"\nink = 0.2')
    source = video.rename(video.with_stem("secret-source"))
    stylize(source, tmp_path / "secret-output.mp4", CEL, shots=[{"at": 0, "style": style}])
    (text,) = {path.read_text() for path in (tmp_path / "home" / "renders").rglob("*.json")}
    assert "secret" not in text and tmp_path.name not in text


@pytest.mark.parametrize("passes", [1, 2])
def test_an_update_reads_only_the_changed_shot(video, output, monkeypatch, passes):
    frames, read = [], ColourConversion.read

    def count(*arguments):
        for clip in read(*arguments):
            frames.append(clip.pts[0])
            yield clip

    monkeypatch.setattr(ColourConversion, "read", count)
    if passes == 1:
        stylize(video, output, BRIGHTER, update=True)
    else:  # a pool first looks for the places at which to split it
        stylize_in_parts(video, output, replace(BRIGHTER, update=True), InlinePool())
    assert len(frames) == passes * (CHANGED + 2)  # a frame on each side


@pytest.mark.parametrize("name", ["out.mp4", "out"])
def test_workers_share_the_changed_shots(video, name):
    stylize(video, output := video.with_name(name), CEL)
    settings = replace(CEL, shots=[{"at": at, "exposure": 1} for at in ("0f", "28f", "40f")])
    report = stylize_in_parts(video, output, replace(settings, update=True), InlinePool())
    assert (report.settings["parts"], report.frames_copied) == (3, CHANGED + LENGTHS[4])
    check_fresh(video, output, settings)


def test_the_source_is_scanned_once_for_all_seeks(video, output, monkeypatch):
    monkeypatch.setattr(model_cache, "scan_video", scans := Mock(wraps=model_cache.scan_video))
    stylize(video, output, CEL, shots=[{"at": at, "exposure": 1} for at in ("20f", "35f")], update=True)
    assert scans.call_count == 1


@pytest.mark.slow
@pytest.mark.skipif(not FACES.is_cached, reason="needs the face models")
def test_an_update_surveys_the_people_only_if_it_draws_faces(video, monkeypatch):
    surveys = Mock(return_value=Survey())
    monkeypatch.setattr(Surveyor, "advance", surveys)
    settings = replace(CEL, faces="anime", update=True, end="12f")
    for entry, count in ({}, 1), ({"faces": "keep"}, 1), ({"exposure": 1}, 2):
        stylize(video, video.with_name("out.mp4"), settings, shots=[{"at": "10f", **entry}])
        assert surveys.call_count == count


@pytest.mark.torch
def test_shots_are_set_and_updated_on_the_simulated_device(video, monkeypatch):
    from simulated_cuda import SimulatedCuda

    run = replace(CEL, device="auto", flow="dis", batch=4, encoder="cpu", end="32f")
    settings = replace(run, shots=[{"at": "10f", "twos": True}, {"at": "28f", "exposure": 1}])
    cuda = SimulatedCuda(monkeypatch)
    with cuda.use():
        stylize(video, output := video.with_name("out.mp4"), run)
        first = shutil.copy(output, output.with_stem("first"))
        report = stylize(video, output, settings, update=True)
        check_fresh(video, output, settings)
        stylize_in_parts(video, output, replace(run, update=True), InlinePool())
    check_equal(output, first)
    assert (report.settings["device"], report.frames_copied) == ("cuda", 32 - CHANGED - LENGTHS[3])
