"""Videos that were stylized elsewhere: frames are matched by order or time, and deflickered."""

from __future__ import annotations

import os
import threading
from contextlib import closing
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np
import pytest
import torch
from shots_clip import LENGTHS, make_video
from small_runs import Stop, read
from systems import needs_fifos

import scenivid
from scenivid.cluster.pool import InlinePool
from scenivid.cluster.split import stylize_in_parts
from scenivid.engine import StylizeSettings
from scenivid.engine import session as session
from scenivid.engine.build import Request, build
from scenivid.engine.prestylized.deflicker import deflicker_settings
from scenivid.engine.prestylized.matching import (
    MAX_MISSING_FRAMES,
    match_frames,
)
from scenivid.engine.prestylized.reader import PrestylizedReader
from scenivid.engine.style_source import PrestylizedSource
from scenivid.errors import ConfigError, InputError, OutputError
from scenivid.stages.pipeline import Stopwatch
from scenivid.stages.shots import SegmentLengths
from scenivid.video.open import open_video
from scenivid.video.pairing import FrameTimes
from scenivid.video.sequences import sequence_positions

SHOTS, FRAMES = 3, sum(LENGTHS[:3])
CUTS = np.cumsum(LENGTHS[: SHOTS - 1])
ALONE = StylizeSettings(device="cpu", codec="ffv1", consistency=0.0)


@pytest.fixture
def video(tmp_path: Path) -> Path:
    return make_video(tmp_path / "in.mp4", shots=SHOTS)


def paint(
    video: Path,
    name: str,
    size: tuple[int, int] = (96, 64),
    rate: int = 8,
    every: int = 1,
    least: float = 0.6,
) -> Path:
    """The video in other colours, which flicker; an image sequence if the name has no suffix."""
    target = video.with_name(name)
    pixels, _ = read(video)
    draw = np.random.default_rng(0)
    frames = []
    for image in pixels.numpy()[::every]:
        tint = draw.uniform(least, 1.0, 3).astype(np.float32)
        frames.append(cv2.resize(np.moveaxis(255 - image * tint[:, None, None], 0, 2), size).astype(np.uint8))
    if not target.suffix:
        target.mkdir()
        for number, frame in enumerate(frames):
            assert cv2.imwrite(str(target / f"{number:04d}.png"), frame[..., ::-1])
        return target
    with av.open(str(target), "w") as file:
        stream = file.add_stream("ffv1", rate=rate)
        stream.codec_context.width, stream.codec_context.height = size
        stream.codec_context.pix_fmt = "bgr0"
        for frame in frames:
            file.mux(stream.encode(av.VideoFrame.from_ndarray(frame, "rgb24").reformat(format="bgr0")))
        file.mux(stream.encode())
    return target


def frames(count: int, rate: float = 25.0, timed: bool = True) -> FrameTimes:
    places = np.arange(count)
    return FrameTimes("painted", places / rate, count / rate, places, timed)


@pytest.mark.parametrize("name", ["painted.mkv", "painted"])
def test_each_frame_gets_its_stylized_version_at_any_rate(video: Path, name: str) -> None:
    stylized = paint(video, name)
    output = video.with_name("out.mkv")
    report = scenivid.deflicker_video(video, stylized, output, ALONE)
    assert report.frames == FRAMES
    pixels, times = read(output)
    source, as_before = read(video)
    assert times == as_before and not (pixels == source).all()
    assert (pixels.int() - read(stylized)[0].int()).abs().max() <= 1
    with open_video(output) as reader:
        assert len(reader.info.audio) == 1
    assert any("8 frames per second" in note for note in report.notes) == (name == "painted.mkv")


def test_flicker_is_removed(video: Path) -> None:
    stylized, output = paint(video, "painted"), video.with_name("out.mkv")
    scenivid.deflicker_video(video, stylized, output, replace(ALONE, consistency=0.7, flow="dis"))
    within = np.ones(FRAMES - 1, bool)
    within[CUTS - 1] = False  # not across cuts

    def jumps(path: Path) -> float:
        colours = read(path)[0].float().mean((2, 3)).numpy()
        return float(np.abs(np.diff(colours, axis=0))[within].mean())

    assert jumps(output) < 0.35 * jumps(stylized)


@pytest.mark.parametrize("suffix", [".mkv", ""])
def test_resumed_and_distributed_runs_give_the_same_bytes(
    video: Path, suffix: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(10, 6))
    stylized = paint(video, "painted.mkv")
    settings = replace(ALONE, consistency=0.7, flow="dis", codec=None if not suffix else "ffv1", resume=True)
    whole, parts, again = (video.with_name(f"{name}{suffix}") for name in ("whole", "parts", "again"))
    scenivid.deflicker_video(video, stylized, whole, settings)
    stylize_in_parts(video, parts, deflicker_settings(video, stylized, settings, checked=True), InlinePool())

    def stop(done: int, expected: int | None) -> None:
        if done == 24:
            raise Stop

    with pytest.raises(Stop):
        scenivid.deflicker_video(video, stylized, again, settings, stop)
    began: list[int] = []
    scenivid.deflicker_video(video, stylized, again, settings, lambda done, _: began.append(done))
    assert began[0] > 10

    def content(path: Path) -> list[bytes]:
        return [file.read_bytes() for file in (sorted(path.iterdir()) if path.is_dir() else [path])]

    assert content(whole) == content(parts) == content(again)


@pytest.mark.parametrize("device", ["cpu", "cpu:0"])  # the second is treated as a GPU
def test_missing_frames_are_interpolated(video: Path, monkeypatch: pytest.MonkeyPatch, device: str) -> None:
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(10, 6))
    stylized = paint(video, "painted", every=2, least=1.0)
    wanted = 255 - read(video)[0].float()
    settings = replace(ALONE, painted_fps=Fraction(25, 2), flow="dis", device=device)

    def off(name: str, consistency: float) -> np.ndarray:
        output = video.with_name(name)
        report = scenivid.deflicker_video(video, stylized, output, replace(settings, consistency=consistency))
        assert "13 frames of the source without a stylized frame" in report.notes[0]
        return (read(output)[0].float() - wanted).abs().mean((1, 2, 3)).numpy()

    held, drawn = off("held.mkv", 0.0), off("drawn.mkv", 0.5)
    assert held[CUTS].max() < 20  # no shot begins with a frame of the previous one
    assert drawn[1::2].mean() < 0.5 * held[1::2].mean()
    parts = video.with_name("parts.mkv")
    settings = deflicker_settings(video, stylized, replace(settings, consistency=0.5), checked=False)
    stylize_in_parts(video, parts, settings, InlinePool())
    assert parts.read_bytes() == video.with_name("drawn.mkv").read_bytes()


def test_a_run_is_not_resumed_with_another_stylized_video(
    video: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(10, 6))
    stylized, output = paint(video, "painted"), video.with_name("out.mkv")

    def stop(done: int, expected: int | None) -> None:
        if done == 20:
            raise Stop

    with pytest.raises(Stop):
        scenivid.deflicker_video(video, stylized, output, replace(ALONE, resume=True), stop)
    (stylized / "0003.png").write_bytes((stylized / "0004.png").read_bytes() + b"\0")
    with pytest.raises(ConfigError, match="stylized frames have changed"):
        scenivid.deflicker_video(video, stylized, output, replace(ALONE, resume=True))


def test_a_small_video_is_upscaled_to_the_source(video: Path) -> None:
    stylized = paint(video, "small", (48, 32))
    results = []
    for paint_at in ("auto", "full"):
        output = video.with_name(f"{paint_at}.mkv")
        report = scenivid.deflicker_video(video, stylized, output, replace(ALONE, inference_size=paint_at))
        results.append(read(output)[0].float())
        assert report.settings["inference_size"] == ("48x32" if paint_at == "auto" else "96x64")
    assert results[0].shape == results[1].shape == (FRAMES, 3, 64, 96)
    steepness = [float((result[..., 1:] - result[..., :-1]).abs().mean()) for result in results]
    assert steepness[0] > 1.02 * steepness[1]


def test_a_trimmed_source_finds_its_stylized_frames(video: Path) -> None:
    stylized, output = paint(video, "painted"), video.with_name("out.mkv")
    part = replace(ALONE, start=Fraction(2, 5), duration=Fraction(2, 5))
    report = scenivid.deflicker_video(video, stylized, output, part)
    whole = read(stylized)[0]
    assert (read(output)[0].int() - whole[10 : 10 + report.frames].int()).abs().max() <= 1
    for path in sorted(stylized.iterdir()):
        if not 10 <= int(path.stem) < 10 + report.frames:
            path.unlink()
    report = scenivid.deflicker_video(video, stylized, output, replace(part, overwrite=True))
    assert (read(output)[0].int() - whole[10 : 10 + report.frames].int()).abs().max() <= 1
    assert "only the requested part" in report.notes[0]


@needs_fifos
def test_stylized_frames_may_come_through_a_pipe(video: Path) -> None:
    stylized, pipe, output = paint(video, "painted"), video.with_name("pipe"), video.with_name("out.mkv")
    os.mkfifo(pipe)
    images = b"".join(path.read_bytes() for path in sorted(stylized.iterdir()))
    writer = threading.Thread(target=pipe.write_bytes, args=(images,))
    writer.start()
    scenivid.deflicker_video(video, pipe, output, ALONE)
    writer.join()
    assert (read(output)[0].int() - read(stylized)[0].int()).abs().max() <= 1


def test_an_unrelated_video_is_refused_unless_forced(video: Path) -> None:
    other = make_video(video.with_name("other.mp4"), shots=SHOTS)
    pixels = read(other)[0].flip(-1).numpy()
    stylized = video.with_name("painted")
    stylized.mkdir()
    for number, image in enumerate(pixels):
        cv2.imwrite(str(stylized / f"{number}.png"), np.moveaxis(image, 0, 2))
    output = video.with_name("out.mkv")
    with pytest.raises(InputError, match="doesn't match the content"):
        scenivid.deflicker_video(video, stylized, output, ALONE)
    assert not output.exists()
    scenivid.deflicker_video(video, stylized, output, ALONE, checked=False)


def test_implausible_input_is_reported(video: Path) -> None:
    output = video.with_name("out.mkv")
    with pytest.raises(InputError, match="aspect ratios differ"):
        scenivid.deflicker_video(video, paint(video, "square", (64, 64)), output, ALONE)
    stylized = paint(video, "third")
    for path in sorted(stylized.iterdir())[9:]:
        path.unlink()
    with pytest.raises(InputError, match=r"has 9 frames, and the source 27.* duration=.* painted_fps"):
        scenivid.deflicker_video(video, stylized, output, ALONE)
    timed = replace(ALONE, painted_fps=Fraction(25, 3), overwrite=True)
    scenivid.deflicker_video(video, paint(video, "spread", every=3), output, timed)
    with pytest.raises(OutputError, match="is the input itself"):
        scenivid.deflicker_video(
            video, whole := paint(video, "whole.mkv"), whole, replace(ALONE, overwrite=True)
        )
    for films in ((video, video.with_name("none")), (video.with_name("none.mp4"), stylized)):
        with pytest.raises(InputError, match="no such"):
            scenivid.deflicker_video(*films, output, ALONE)
    with pytest.raises(ConfigError, match="one pipe"):
        scenivid.deflicker_video("-", "-", output, replace(ALONE, glow=0.3))


def test_frames_are_matched_by_order_or_by_time() -> None:
    source = frames(240, 24)
    assert (match_frames(source, 0, 240, frames(240, 8)).indices == np.arange(240)).all()
    half = match_frames(source, 0, 240, frames(120, 12))
    assert (half.indices == np.arange(240) // 2).all() and "by time" in half.notes[0]
    few = match_frames(source, 0, 240, frames(237, 24))
    assert few.indices[-4:].tolist() == [236] * 4 and "3 more frames at the end" in few.notes[0]
    more = match_frames(source, 0, 240, frames(243, 24))
    assert (more.indices == np.arange(240)).all() and "3 stylized frames left out" in more.notes[0]
    faster = match_frames(source, 0, 240, frames(300, 30)).indices / 30
    assert np.abs(faster - source.seconds).max() <= 0.5 / 30 + 0.002
    with pytest.raises(InputError, match=r"in 5.000 s, and the source 240 in 10.000 s.*--duration 5.000"):
        match_frames(source, 0, 240, frames(120, 24))
    with pytest.raises(InputError, match="has 231 frames"):
        match_frames(source, 0, 240, frames(240 - MAX_MISSING_FRAMES - 1, timed=False))


def test_numbers_missing_among_names_are_gaps() -> None:
    names = [f"out_{number:05d}_.png" for number in range(7, 47) if number not in (12, 13)]
    places = sequence_positions(names)
    assert places[:7].tolist() == [0, 1, 2, 3, 4, 7, 8]
    stylized = FrameTimes("painted", places / 24, 40 / 24, places, timed=False)
    found = match_frames(frames(40), 0, 40, stylized).indices
    assert found[3:9].tolist() == [3, 4, 4, 4, 5, 6]
    assert sequence_positions(["a.png", "b.png"]).tolist() == [0, 1]


def test_numbers_that_count_something_else_dont_matter() -> None:
    tens = sequence_positions([f"{10 * number}.png" for number in range(40)], max_step=16)
    stylized = FrameTimes("painted", tens / 24, 400 / 24, tens, timed=False)
    assert (match_frames(frames(40), 0, 40, stylized).indices == np.arange(40)).all()
    third = sequence_positions([f"{3 * number}.png" for number in range(14)], max_step=16)
    stylized = FrameTimes("painted", third / 24, 40 / 24, third, timed=False)
    assert (match_frames(frames(40), 0, 40, stylized).indices == np.arange(40) // 3).all()


def test_the_tensor_backend_gives_the_same_result(video: Path) -> None:
    stylized = paint(video, "painted")
    settings = replace(ALONE, style="aozora", painted_film=stylized, batch=4)
    with (
        open_video(video) as reader,
        closing(PrestylizedReader(PrestylizedSource(stylized), reader, settings)) as painting,
    ):
        size, notes = (64, 96), []
        chain = build(Request(settings, size, "cpu", notes=notes, tensors=True, prestylized=painting))
        with chain.running(chain.parts(reader.clips(4)), Stopwatch()) as results:
            made = torch.cat([part.result.pixels for part in results])
    assert (made.int() - read(stylized)[0].int()).abs().max() <= 1


def test_the_frames_come_as_arrays_too(video: Path) -> None:
    stylized = paint(video, "painted")
    scenivid.deflicker_video(video, stylized, video.with_name("out.mkv"), ALONE)
    expected, _ = read(video.with_name("out.mkv"))
    made = [
        pixels
        for pixels, _ in scenivid.frames(video, deflicker_settings(video, stylized, ALONE, checked=True))
    ]
    assert len(made) == FRAMES
    assert np.abs(np.stack(made).astype(int) - np.moveaxis(expected.numpy(), 1, 3)).max() <= 1
