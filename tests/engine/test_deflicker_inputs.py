"""`deflicker` takes what people give it: extracted frames, upscales, failed frames and a single video."""

from __future__ import annotations

import json
import subprocess
import sys
from fractions import Fraction

import av
import cv2
import numpy as np
import pytest
from safetensors import safe_open
from safetensors.numpy import load_file, save_file
from small_runs import Stop, read_array

import scenivid
from scenivid.cli import main
from scenivid.cluster.pool import InlinePool
from scenivid.cluster.split import stylize_in_parts
from scenivid.engine import opening, session
from scenivid.engine.prestylized.reader import PrestylizedReader
from scenivid.engine.resume.encryption import read_key
from scenivid.engine.resume.states import load_states, save_states
from scenivid.stages.colour_memory.flash_note import merge_notes, write_flash_note
from scenivid.stages.shots import SegmentLengths

COUNT = 30
TIMES = np.arange(COUNT)[:, None, None, None]
ROWS = np.arange(48)[:, None, None]
NOISE = np.random.default_rng(0).normal(size=TIMES.shape)
WARM, COLD = np.array([30, 0, -30]), np.array([-30, 0, 30])


def pan(seed=0):
    """A texture that moves by one pixel in each frame, in levels, [T, H, W, 3]."""
    noise = np.random.default_rng(seed).normal(size=(48, 64 + COUNT, 3))
    scene = 120 + 130 * cv2.GaussianBlur(noise, (0, 0), 1.5)
    return np.stack([scene[:, time : time + 64] for time in range(COUNT)])


def write(path, frames, ticks=None):
    """Write a lossless video, or an image sequence. `ticks` are the frames' times in 24ths of a second."""
    frames = np.uint8(np.rint(frames).clip(0, 255))
    if not path.suffix:
        path.mkdir()
        for number, frame in enumerate(frames):
            cv2.imwrite(str(path / f"{number:04d}.png"), frame[..., ::-1])
        return path
    with av.open(path, "w") as file:
        stream = file.add_stream("ffv1", 24)
        stream.codec_context.height, stream.codec_context.width = frames.shape[1:3]
        stream.codec_context.pix_fmt = "bgr0"
        for index, pixels in enumerate(frames):
            frame = av.VideoFrame.from_ndarray(np.ascontiguousarray(pixels))
            frame.pts, frame.time_base = index if ticks is None else int(ticks[index]), Fraction(1, 24)
            file.mux(stream.encode(frame))
        file.mux(stream.encode())
    return path


def run(source, stylized, progress=None, **options):
    output = source.with_name("out.mkv")
    options |= {"device": "cpu", "codec": "ffv1", "overwrite": True}
    report = scenivid.deflicker_video(source, stylized, output, progress=progress, **options)
    return np.moveaxis(read_array(output)[0], 1, 3).astype(float), " ".join(report.notes)


def errors(result, expected):
    return np.abs(result - expected).mean((1, 2, 3))


@pytest.fixture
def source(tmp_path):
    return write(tmp_path / "in.mkv", pan())


@pytest.mark.parametrize("name", ["frames", "frames.mkv"])
def test_frames_that_ffmpeg_has_repeated_are_paired_by_time(tmp_path, name):
    repeats = np.where(np.isin(np.arange(COUNT), (3, 4, 9, 11)), 2, 1)
    source = write(tmp_path / "in.mkv", pan(), np.cumsum(repeats) - repeats)
    stylized = write(tmp_path / name, (255 - pan()).repeat(repeats, 0))
    result, notes = run(source, stylized, consistency=0)
    assert errors(result, 255 - pan()).max() < 1 and "by time" in notes
    assert scenivid.evaluate_flicker(source, stylized, quick=True, device="cpu").fault is None


@pytest.mark.parametrize("padding", [(3, 0), (0, 3)])
def test_extra_frames_are_left_out_at_the_end_where_they_are(source, padding):
    stylized = write(source.with_name("frames"), np.pad(255 - pan(), (padding, *[(0, 0)] * 3), "edge"))
    result, notes = run(source, stylized, consistency=0)
    assert errors(result, 255 - pan()).max() < 1 and "3 stylized frames left out" in notes


@pytest.mark.parametrize(("size", "expected"), [(None, (96, 128)), ("source", (48, 64))])
def test_an_upscale_keeps_its_size(source, size, expected):
    stylized = write(source.with_name("large.mkv"), pan().repeat(2, 1).repeat(2, 2))
    assert run(source, stylized, size=size, duration=0.2)[0].shape[1:3] == expected


@pytest.mark.parametrize(("frames", "gain", "level"), [([14, 15], 0, 0), ([0, 29], 0, 255), ([9], 0.2, 0)])
def test_failed_frames_are_interpolated_with_a_note(source, frames, gain, level):
    failing = pan() + WARM
    failing[frames] = gain * failing[frames] + level
    result, notes = run(source, write(source.with_name("styled.mkv"), failing))
    assert errors(result, pan() + WARM).max() < 2
    assert f"failed frames, such as frame {frames[0]}" in notes


@pytest.mark.parametrize("gain", [0, 0.3])
def test_a_frame_that_is_dark_in_the_source_too_has_not_failed(tmp_path, gain):
    video = pan() * np.where(TIMES == 14, gain, 1)
    result, notes = run(write(tmp_path / "in.mkv", video), write(tmp_path / "styled.mkv", 0.9 * video))
    assert errors(result, 0.9 * video)[14] < 2 and "failed" not in notes


def test_a_failed_frame_takes_nothing_from_another_shot(tmp_path):
    video = np.concatenate([pan()[:15], 0.6 * pan(1)[15:]])
    stylized = write(tmp_path / "styled.mkv", video * (TIMES != 15))
    assert errors(run(write(tmp_path / "in.mkv", video), stylized)[0], video).max() < 2


def test_each_side_of_a_change_of_style_keeps_its_colours(source):
    styled = pan() + np.where(TIMES < 17, WARM, COLD)
    result, _ = run(source, write(source.with_name("styled.mkv"), styled + 3 * NOISE))
    assert errors(result, styled).max() < 2


@pytest.mark.parametrize(
    "tint", [np.where(TIMES < 15, 4, -4), 20 * (-1) ** TIMES], ids=["batches", "flicker"]
)
def test_small_steps_and_strong_flicker_are_still_smoothed(source, tint):
    result, notes = run(source, write(source.with_name("styled.mkv"), pan() + tint * [1, 0, -1]))
    steps = np.diff((result - pan())[..., 0].mean((1, 2)))
    assert np.abs(steps[5:]).max() < np.ptp(tint) / 4 and "failed" not in notes


def test_false_tints_are_removed_although_the_source_pumps(tmp_path):
    grey = pan().mean(3, keepdims=True).repeat(3, 3)
    tints = 8 * np.random.default_rng(1).normal(size=TIMES.shape) * np.cos(ROWS / 10) * [1, -0.5, 0]
    remaining = []
    for pumping in 0, 0.05:
        film = grey * (1 + pumping * NOISE)
        result, _ = run(write(tmp_path / "in.mkv", film), write(tmp_path / "styled.mkv", film + tints))
        remaining.append(np.abs(result[..., 0] - result[..., 1]).mean())
    assert remaining[1] < 1.3 * remaining[0]


OWN_FLICKER = {
    "pumping": (lambda video: video * (1 + 0.05 * NOISE), 0.2),
    "alternating": (lambda video: video * (1 + 0.05 * (-1) ** TIMES), 0.2),
    "offset": (lambda video: video + 6 * NOISE, 0.2),
    "white balance": (lambda video: video * (1 + 0.04 * NOISE * [1, 0, -1]), 0.2),
    "bands": (lambda video: video * (1 + 0.1 * np.sin(ROWS / 3 + TIMES)), 0.5),
}
LIGHTS = {
    "steady": np.ones(TIMES.shape),
    "lamp": np.where(TIMES < 14, 0.6, 1),
    "fade": np.clip(2 - TIMES / 14, 0, 1),
    "fade-in": np.clip(TIMES / 6, 0, 1),
    "dip to black": np.clip(abs(TIMES - 14) / 5, 0, 1),
}


@pytest.mark.parametrize("kind", OWN_FLICKER)
def test_a_single_video_loses_its_own_flicker(tmp_path, kind):
    disturb, remaining = OWN_FLICKER[kind]
    video = write(tmp_path / "in.mkv", disturb(pan()))
    before, after = (np.diff((one - pan()).mean(2), axis=0) for one in (disturb(pan()), run(video, video)[0]))
    assert np.abs(after).mean() < remaining * np.abs(before).mean()


@pytest.mark.parametrize("light", LIGHTS)
def test_lasting_changes_of_a_single_video_pass(tmp_path, light):
    video = write(tmp_path / "in.mkv", pan() * LIGHTS[light])
    assert errors(run(video, video)[0], pan() * LIGHTS[light]).max() < 1


def test_a_lamp_passes_at_once_amid_pumping(tmp_path):
    video = write(tmp_path / "in.mkv", pan() * LIGHTS["lamp"] * (1 + 0.03 * NOISE))
    assert errors(run(video, video)[0], pan() * LIGHTS["lamp"]).max() < 4


def test_clipped_highlights_stay_white(tmp_path):
    video = write(tmp_path / "in.mkv", np.where(ROWS < 20, 255, pan() * (1 + 0.05 * NOISE)))
    assert run(video, video)[0][:, :20].min() == 255


def steps(video, area):
    """The mean step between frames of an area's mean. `area` broadcasts to [T, H, W]."""
    masks = np.broadcast_to(area, video.shape[:3])
    return np.abs(np.diff([frame[mask].mean() for frame, mask in zip(video, masks, strict=True)])).mean()


COLUMNS = np.arange(64) + TIMES[..., 0]
"""In the scene of `pan`."""
WINDOW = (ROWS[..., 0] < 24) & (COLUMNS > 36) & (COLUMNS < 60)


@pytest.mark.parametrize("kind", OWN_FLICKER)
def test_a_steady_window_gets_no_flicker_as_the_camera_pans(tmp_path, kind):
    flickering = np.where(WINDOW[..., None], pan(), OWN_FLICKER[kind][0](pan()))
    video = write(tmp_path / "in.mkv", flickering)
    result = run(video, video)[0]
    assert np.abs(np.diff(result - pan(), axis=0))[WINDOW[1:] & WINDOW[:-1]].mean() < 2
    assert errors(result[:, 28:], pan()[:, 28:]).std() < 1


def test_an_area_takes_the_share_of_the_correction_that_it_flickers(tmp_path):
    video = write(tmp_path / "in.mkv", pan() * (1 + 0.1 * NOISE * np.where(WINDOW[..., None], 0.5, 1)))
    remaining = run(video, video)[0] - pan()
    assert steps(remaining, WINDOW) < 2 and steps(remaining, ~WINDOW) < 2


def test_a_time_stamp_that_is_finer_than_the_thumbnails_gets_no_flicker(tmp_path):
    scene = np.tile(pan()[:12], (1, 2, 16, 1))
    stamp = np.zeros(scene.shape[:3], np.uint8)
    for time, mask in enumerate(stamp):
        cv2.putText(mask, f"2026-05-01 09:{time:02}", (20, 50), cv2.FONT_HERSHEY_SIMPLEX, 1, 1, 2)
    video = write(tmp_path / "in.mkv", np.where(stamp[..., None], 200, scene * (1 + 0.1 * NOISE[:12])))
    result = run(video, video)[0]
    assert steps(result, stamp > 0) < 2 and steps(result - scene, stamp == 0) < 2


def test_a_lamp_that_lights_a_part_of_the_frame_leaves_no_pumping_in_the_rest(tmp_path):
    lit = pan() * np.where(WINDOW[..., None], 1, LIGHTS["lamp"])
    video = write(tmp_path / "in.mkv", lit * (1 + 0.04 * NOISE))
    assert steps((run(video, video)[0] - lit)[15:21], WINDOW[15:21]) < 1


@pytest.mark.parametrize("sky", [(150, 205, 240), (240, 170, 110)], ids=["blue", "sunset"])
@pytest.mark.parametrize("gains", [np.where(TIMES == 14, 1.25, 1), 1 + 0.08 * NOISE], ids=["once", "pumping"])
def test_a_sky_that_clips_in_one_channel_keeps_its_colour(tmp_path, sky, gains):
    scene = np.where(ROWS < 20, sky, pan())
    video = write(tmp_path / "in.mkv", scene * gains)
    result = run(video, video)[0][:, :20].mean((1, 2))
    assert np.abs(np.diff(result, axis=0)).max() < 4


@pytest.mark.parametrize("frames", [[14], [14, 15], [0, 29]])
@pytest.mark.parametrize("gain", [0.53, 0.25])
def test_dark_frames_are_corrected(tmp_path, frames, gain):
    video = write(tmp_path / "in.mkv", pan() * np.where(np.isin(TIMES, frames), gain, 1))
    result, notes = run(video, video)
    assert errors(result, pan()).max() < 4 and not notes


def test_one_note_names_the_flashes_and_black_frames_that_stay(tmp_path, monkeypatch):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(7))
    lit = pan() * np.select([TIMES == 5, TIMES == 20], [1, 0], 0.5)
    video = write(tmp_path / "in.mkv", lit)
    result, notes = run(video, video, resume=True)
    assert errors(result, lit).max() < 2
    assert notes.count("flashes") == 1 and "corrected: frame 5, frame 20 (" in notes


def stop(done, total):
    if done > 15:
        raise Stop


@pytest.mark.parametrize(("is_split", "is_resumed"), [(False, True), (True, False), (True, True)])
def test_a_resumed_or_split_run_has_one_note_on_its_flashes(tmp_path, monkeypatch, is_split, is_resumed):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(7, 5))
    shots = np.where(TIMES < 12, pan(), pan(1))
    video = write(tmp_path / "in.mkv", shots * np.where(np.isin(TIMES, (5, 22)), 1, 0.5))
    settings = scenivid.StylizeSettings("none", painted_film=video, device="cpu", resume=True)

    def render(progress):
        if is_split:
            return stylize_in_parts(video, tmp_path / "out.mp4", settings, InlinePool(), progress)
        return scenivid.stylize(video, tmp_path / "out.mp4", settings, progress)

    if is_resumed:
        with pytest.raises(Stop):
            render(stop)
    report = render(None)
    assert report.settings.get("parts", 1) == 1 + is_split
    assert [note for note in report.notes if "flashes" in note] == [write_flash_note([5, 22])]


def test_long_notes_on_flashes_merge_into_that_of_a_whole_run():
    parts = write_flash_note(range(14, 50)), "another note", write_flash_note(range(15))
    assert merge_notes(parts) == merge_notes(parts * 2) == [write_flash_note(range(50)), "another note"]
    assert "frame 19 and more" in write_flash_note(range(50))


PASSERS_BY = {"patterned": 0.4 * pan(1)[0], "dark": (45, 35, 30), "bright": (200, 190, 60)}
PATHS = {
    "jumps": {14: (0, 38), 15: (26, 64)},
    "stays": {14: (0, 50), 15: (0, 50)},
    "covers all": {14: (0, 64), 15: (0, 64)},
    "sweeps": {time: (12 * time - 170, 12 * time - 120) for time in range(11, 20)},
}
"""The columns that are covered in some frames."""


def pass_by(scene, passer_by, path):
    covered = np.zeros((COUNT, 1, 64, 1), bool)
    for time, (left, right) in PATHS[path].items():
        covered[time, :, max(left, 0) : right] = True
    return np.where(covered, PASSERS_BY[passer_by], scene)


@pytest.mark.parametrize("path", PATHS)
@pytest.mark.parametrize("passer_by", PASSERS_BY)
def test_a_passer_by_is_no_change_of_the_light(tmp_path, passer_by, path):
    scene = pass_by(np.where(ROWS < 16, (120, 160, 210), pan()), passer_by, path)
    pumping = scene * (1 + 0.05 * np.sin(2.4 * TIMES))
    video = write(tmp_path / "in.mkv", pumping)
    result, notes = run(video, video)
    assert np.abs(result - scene).max() < np.abs(pumping - scene).max() + 2 and not notes
    assert np.median(errors(result, scene)) < 1


def test_a_passer_by_is_not_printed_into_a_clipped_sky(tmp_path):
    scene = np.where(ROWS < 16, 400, pan())
    scene[14, :, :16] = PASSERS_BY["dark"]
    video = write(tmp_path / "in.mkv", scene * np.where(TIMES == 14, 0.9, 1 + 0.05 * np.sin(2.4 * TIMES)))
    assert np.delete(run(video, video)[0], 14, 0)[:, :16].min() == 255


def test_waves_whose_detail_changes_in_each_frame_still_lose_their_pumping(tmp_path):
    waves = np.stack([pan(seed)[0] for seed in range(COUNT)]) / 3 + 3 * ROWS
    video = write(tmp_path / "in.mkv", waves * (1 + 0.05 * NOISE))
    assert steps(run(video, video)[0] - waves, True) < 0.3 * steps(waves * 0.05 * NOISE, True)


@pytest.mark.parametrize("is_single", [True, False])
def test_resuming_is_exact_beside_failed_frames_and_for_a_single_video(source, monkeypatch, is_single):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(7))
    styled = (pan() + np.where(TIMES < 21, WARM, COLD) + 3 * NOISE) * ~np.isin(TIMES, (13, 14))
    stylized = write(source.with_name("styled.mkv"), styled)
    videos = stylized if is_single else source, stylized
    whole, _ = run(*videos, resume=True)
    source.with_name("out.mkv").unlink()
    with pytest.raises(Stop):
        run(*videos, stop, resume=True)
    counts = []
    assert np.array_equal(run(*videos, lambda done, _: counts.append(done), resume=True)[0], whole)
    assert counts[0] == 15


@pytest.mark.parametrize("is_single", [True, False])
def test_a_stopped_run_of_an_earlier_release_continues_as_it_began(tmp_path, monkeypatch, is_single):
    source = write(tmp_path / "in.mkv", pan() * (1 + 0.05 * NOISE))
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(7))
    stylized = source if is_single else write(source.with_name("large.mkv"), pan().repeat(2, 1).repeat(2, 2))
    with monkeypatch.context() as earlier:
        earlier.setattr(opening, "has_own_flicker", lambda *_: False)
        earlier.setattr(PrestylizedReader, "keep_size", lambda self, settings: settings)
        whole, _ = run(source, stylized, resume=True)
        source.with_name("out.mkv").unlink()
        with pytest.raises(Stop):
            run(source, stylized, stop, resume=True)
    assert np.array_equal(run(source, stylized, resume=True)[0], whole)
    assert not np.array_equal(run(source, stylized, resume=True)[0], whole)


def test_a_single_video_resumes_from_the_state_of_release_1_7(tmp_path, monkeypatch):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(7))
    video = write(tmp_path / "in.mkv", pan() * (1 + 0.05 * NOISE))
    whole, _ = run(video, video)
    with pytest.raises(Stop):
        run(video, video, stop, resume=True)
    paths = list(tmp_path.glob(".out.mkv.work/*.states"))
    assert paths
    for path in paths:
        save_states(load_states(path, read_key(video)), path)
        with safe_open(path, "np") as file:
            structure = file.metadata()["structure"]
        earlier = json.dumps(json.loads(structure, object_hook=as_in_release_1_7))
        save_file(load_file(path), path, {"structure": earlier})
    assert errors(run(video, video, resume=True)[0], whole).max() < 1


def as_in_release_1_7(value):
    if not value.get("class", "").endswith("RecentLight"):
        return value
    fields = {name: value["fields"][name] for name in ("thumbnail", "steps")}
    return {"class": "scenivid.stages.colour_memory.light_steps.RecentLight", "fields": fields}


def test_the_command_takes_one_video_and_never_guesses_the_output(source, capsys):
    output = source.with_name("out.mp4")
    for wrong in [output], [], [source, output, "-o", output]:
        with pytest.raises(SystemExit, match="2"):
            main(["deflicker", str(source), *map(str, wrong)])
        assert "-o" in capsys.readouterr().err and not output.exists()
    with pytest.raises(SystemExit, match="0"):
        main(["deflicker", str(source), "-o", str(output), "--device=cpu"])
    with pytest.raises(scenivid.OutputError, match="input itself"):
        scenivid.deflicker_video(output, output, output, overwrite=True)


@pytest.mark.parametrize("consistency", [0, 0.7])
def test_the_report_of_a_single_video_has_the_keys_of_that_of_two(source, consistency):
    videos = source, write(source.with_name("styled.mkv"), pan() + WARM)
    options = {"device": "cpu", "duration": 0.2, "consistency": consistency, "overwrite": True}
    single, two = (
        scenivid.deflicker_video(source, one, source.with_name("out.mp4"), **options).as_json()
        for one in videos
    )
    for key in "settings", "timings":
        assert single[key].keys() >= two[key].keys()


def test_a_single_video_may_come_from_a_pipe(source):
    output = source.with_name("out.mp4")
    command = [sys.executable, "-m", "scenivid", "deflicker", "-", "-o", output, "--device=cpu"]
    subprocess.run(command, input=source.read_bytes(), check=True)
    assert len(read_array(output)[0]) == COUNT


def test_a_video_against_itself_is_not_simply_called_stable(source):
    report = scenivid.evaluate_flicker(source, source, quick=True, device="cpu", max_frames=4)
    assert "only added flicker can be judged" in report.verdict
