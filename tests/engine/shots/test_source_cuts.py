"""A source has one list of cuts, whoever asks for it."""

from __future__ import annotations

import os
import shutil
import subprocess
from dataclasses import replace
from math import inf
from threading import Thread
from unittest.mock import Mock

import imageio_ffmpeg
import pytest
from shots_clip import CUTS, DETECTED, make_video
from small_runs import read_array
from systems import needs_fifos

from scenivid import ConfigError, StylizeSettings, frames, list_shots, stylize
from scenivid.cluster.pool import InlinePool
from scenivid.cluster.split import stylize_in_parts
from scenivid.engine.analysis import cuts
from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.preview.cuts import cuts_between, find_last_cut
from scenivid.engine.preview.footage import Footage
from scenivid.engine.resume.migration import migrate_states
from scenivid.engine.stream import stylize_clips
from scenivid.evaluation.lockstep import Window, open_lockstep
from scenivid.machine.compiled_cache import cut_cache
from scenivid.stages.shots import ShotTracker
from scenivid.video.open import open_video
from scenivid.video.reading.settings import ReadSettings

CEL = StylizeSettings("cel", device="cpu", inference_size="full", overwrite=True)
FIRSTS = [first for first, _ in DETECTED]


@pytest.fixture
def video(tmp_path, own_home):
    cuts._shared_states.cache_clear()
    return make_video(tmp_path / "in.mp4")


@pytest.fixture
def searches(monkeypatch):
    """Counts the readers that are opened only to find cuts."""
    monkeypatch.setattr(cuts, "read_frames", opened := Mock(wraps=cuts.read_frames))
    return opened


@pytest.fixture
def seen(monkeypatch):
    """The frames that begin a shot in the stages. Their timestamps are about 40 ms apart."""
    firsts, observe = [], ShotTracker.observe

    def record(tracker, frame, *arguments):
        status = observe(tracker, frame, *arguments)
        firsts.extend([round(25 * frame.pts[0])] * status.cut)
        return status

    monkeypatch.setattr(ShotTracker, "observe", record)
    return firsts


def listed(source, **options):
    return [shot.first_frame for shot in list_shots(source, **options)]


@pytest.mark.parametrize("options", [{}, {"size": "24x16"}, {"quality": "draft"}, {"codec": "ffv1"}])
def test_a_run_of_any_format_records_the_cuts_without_decoding_twice(video, seen, searches, options):
    stylize(video, video.with_name("out.mkv"), CEL, **options)
    assert seen == FIRSTS and not searches.called


def test_so_do_frames_and_an_image_sequence(video, seen, searches):
    images = stylize(video, video.with_name("images"), style="none").output
    assert len(list(frames(images, CEL, fps=25, size="24x16"))) == 48
    assert seen == FIRSTS == listed(images) and not searches.called


def test_arrays_have_the_cuts_of_a_file_whatever_the_inference_size(video, seen):
    arrays = read_array(video)[0].transpose(0, 2, 3, 1).repeat(4, 1).repeat(4, 2)
    assert len(list(frames(arrays, CEL, fps=25, inference_size=64))) == 48
    assert seen == FIRSTS


def test_the_reader_for_a_gpu_records_the_cuts_too(video, searches, caplog):
    pytest.importorskip("decord")
    caplog.set_level("DEBUG", "scenivid.video")  # it says why decord was given up
    make_video(video, size=(128, 64))  # with AVX-512, decord takes the padding of 96 pixels for a channel
    with open_video(video, batches=True) as reader:
        found = SourceAnalysis(reader).watch()
        times = [pts for clip in reader.clips(5) for pts in clip.pts if found.begins_shot(pts)]
    assert reader.decoder == "decord (auto)" and not reader.notes, caplog.text
    assert tuple(round(25 * time) for time in times) == CUTS and not searches.called


def test_a_preview_has_the_cuts_that_entries_add_and_remove(video, seen):
    settings = replace(CEL, shots=[{"at": "9f", "cut": False}, {"at": "14f", "cut": True}])
    with open_video(video) as reader:
        assert len(list(stylize_clips(reader.clips(1), settings, origin=reader))) == 48
    assert seen == [0, 14, *FIRSTS[2:]]
    edited = SourceAnalysis.open(video, settings).cuts
    assert [find_last_cut(edited, 0, end, inf) for end in (12, 20)] == [0, 14]


@needs_fifos
def test_a_pipe_has_the_cuts_of_a_file(video, seen):
    content = make_video(video.with_suffix(".mkv"), "ffv1").read_bytes()
    os.mkfifo(pipe := video.with_name("pipe"))
    (writer := Thread(target=pipe.write_bytes, args=(content,), daemon=True)).start()
    stylize(pipe, video.with_name("out.mp4"), CEL, size="24x16")
    writer.join()
    assert seen == FIRSTS


@pytest.mark.parametrize("start", [13, 26, 28])
def test_an_excerpt_has_the_cuts_of_the_whole_source(video, seen, start):
    stylize(video, video.with_name("out.mp4"), CEL, start=f"{start}f")
    assert seen == [start, *(first for first in FIRSTS if first > start)]


def test_so_have_workers(video, seen):
    stylize_in_parts(video, video.with_name("out.mp4"), replace(CEL, size="24x16"), InlinePool())
    assert sorted(set(seen)) == FIRSTS


def test_so_has_the_timeline_in_any_order(video):
    source = Footage(video, 96, 64, 25.0, None, False, ReadSettings())
    times = [time for step in (3, 0, 2, 1) for time in cuts_between(source, step / 2, (step + 1) / 2)]
    assert sorted(round(25 * time) for time in times) == FIRSTS[1:]


def test_so_has_an_evaluation_at_any_size(video):
    with open_lockstep([video, video], Window(long_side=16)) as reader:
        shots = [one.shot for one in reader]
    assert [shots.index(shot) for shot in sorted(set(shots))] == FIRSTS


def test_another_command_finds_the_list_by_the_content(video, monkeypatch):
    assert listed(video) == FIRSTS
    cuts._shared_states.cache_clear()
    with monkeypatch.context() as patch:
        patch.delattr(cuts.SourceCuts, "record")
        assert listed(shutil.copy(video, video.with_stem("copy"))) == FIRSTS
    assert listed(make_video(video, shots=3)) == FIRSTS[:2]


def test_a_damaged_cache_costs_only_time(video):
    listed(video)
    (entry,) = cut_cache().folders[0].iterdir()
    entry.write_bytes(entry.read_bytes()[:-2])
    cuts._shared_states.cache_clear()
    assert listed(video) == FIRSTS


def test_entries_add_and_remove_cuts_but_leave_the_cached_list_alone(video):
    shots = [{"at": "0f"}, {"at": "9f", "cut": False}, {"at": "14f", "cut": True}]
    assert listed(video, shots=shots) == [0, 14, *FIRSTS[2:]] and listed(video) == FIRSTS


def test_the_options_of_a_shot_continue_past_a_removed_cut(video):
    settings = replace(CEL, codec="ffv1", shots=[{"at": "0f", "saturation": 0}], update=True)
    stylize(video, output := video.with_name("out.mkv"), settings)
    report = stylize(video, output, settings, shots=[*settings.shots, {"at": "9f", "cut": False}])
    is_grey = [int(abs(frame[0].astype(int) - frame[2]).mean() < 1) for frame in read_array(output)[0]]
    assert is_grey == [1] * 27 + [0] * 21 and report.frames_copied == 21


def test_two_looks_for_a_merged_shot_are_refused(video):
    shots = [{"at": 0, "ink": 0}, {"at": "9f", "cut": False}, {"at": "12f", "ink": 1}]
    with pytest.raises(ConfigError, match=r"entry 3 .* same shot as entry 1"):
        stylize(video, video.with_name("out.mp4"), CEL, shots=shots)


def test_removing_a_cut_that_does_not_exist_is_noted(video):
    report = stylize(video, video.with_name("out.mp4"), CEL, end="12f", shots=[{"at": "10f", "cut": False}])
    assert any("no cut to remove" in note for note in report.notes)


def test_a_stopped_run_of_an_earlier_release_keeps_the_cut_at_which_it_stopped():
    tracker = "shots", {"count": 3, "image": None, "bars": 1}
    assert migrate_states((tracker,)) == (("shots", {"bars": 1, "continues": False}),)
    assert migrate_states((tracker, ("finish", None)))[0] == ("shots", {"bars": 1, "continues": True})


@pytest.mark.slow
def test_a_real_cut_out_of_fast_motion_is_found_at_a_low_frame_rate(shared, tmp_path):
    options = ["-v", "error", "-an", "-vf", "scale=180:320,fps=8", "-t", "9", "-crf", "16"]
    subprocess.run(
        [
            imageio_ffmpeg.get_ffmpeg_exe(),
            "-i",
            shared("reels/food-market.mp4"),
            *options,
            tmp_path / "a.mp4",
        ],
        check=True,
    )
    assert listed(tmp_path / "a.mp4") == [0, 26, 44, 57]
