"""A run that was stopped or killed and then resumed gives the same bytes as an uninterrupted one."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
import numpy as np
import pytest
from small_runs import SHORT_PIECES, Stop

from scenivid.engine import StylizeSettings, stylize
from scenivid.engine import session as engine
from scenivid.engine.resume.fingerprint import Fingerprint
from scenivid.engine.resume.work_folder import open_journal, work_folder
from scenivid.errors import ConfigError, OutputError
from scenivid.stages.shots import SegmentLengths
from scenivid.styles.paths import built_in_dir

FRAMES, SEGMENT_FRAMES = 22, 5


def make_clip(
    path: Path, frames: int = FRAMES, pix_fmt: str = "bgr0", size: tuple[int, int] = (96, 64)
) -> Path:
    """Moving colour with two cuts, a variable frame rate, and audio."""
    with av.open(str(path), "w") as file:
        stream = file.add_stream("ffv1", rate=25)
        context = stream.codec_context
        (context.width, context.height), context.pix_fmt = size, pix_fmt
        stream.time_base = stream.codec_context.time_base = Fraction(1, 1000)
        audio = file.add_stream("pcm_s16le", rate=8000, layout="mono")
        y, x = np.mgrid[: size[1], : size[0]]
        for index in range(frames):
            shot = index // 9
            bands = [
                127 + 120 * np.sin((x + k * y + 5 * index) / (7 + 3 * k + 4 * shot) + shot) for k in range(3)
            ]
            frame = av.VideoFrame.from_ndarray(np.dstack(bands).astype(np.uint8), "rgb24").reformat(
                format=pix_fmt
            )
            frame.pts, frame.time_base = 40 * index + 3 * (index % 3), Fraction(1, 1000)
            file.mux(stream.encode(frame))
            samples = av.AudioFrame.from_ndarray(np.full((1, 320), index * 100, np.int16), "s16", "mono")
            samples.sample_rate, samples.pts, samples.time_base = 8000, index * 320, Fraction(1, 8000)
            file.mux(audio.encode(samples))
        file.mux(stream.encode())
        file.mux(audio.encode())
    return path


@pytest.fixture
def clip(tmp_path: Path) -> Path:
    return make_clip(tmp_path / "in.mkv")


@pytest.fixture
def settings(style: str) -> StylizeSettings:
    """Without the upscaling of small frames, which would only make these tests slower."""
    return StylizeSettings(style=style, device="cpu", inference_size="full")


PLAIN = StylizeSettings("none", device="cpu", resume=True)


@pytest.fixture(scope="module")
def uninterrupted() -> list[bytes]:
    """The output of a whole run on `clip` with `settings`, once there is one."""
    return []


@pytest.fixture(autouse=True)
def _short_segments(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(engine, "segment_lengths", lambda rate: SegmentLengths(SEGMENT_FRAMES))


def stopping_at(frame: int) -> Callable[[int, int | None], None]:
    def callback(done: int, expected: int | None) -> None:
        if done == frame:
            raise Stop

    return callback


def stop(clip: Path, output: Path, settings: StylizeSettings, frame: int) -> None:
    with pytest.raises(Stop):
        stylize(clip, output, settings, stopping_at(frame))
    assert not output.exists()


@pytest.mark.parametrize("frame", [3, 5, 16, 22])
def test_a_stopped_run_gives_the_bytes_of_an_uninterrupted_one(
    clip: Path, settings: StylizeSettings, uninterrupted: list[bytes], frame: int
) -> None:
    parts = clip.with_name("out.mp4")
    if not uninterrupted:
        stylize(clip, parts, settings)
        uninterrupted.append(parts.read_bytes())
        parts.unlink()
    resuming = replace(settings, resume=True)
    stop(clip, parts, resuming, frame)
    assert work_folder(parts).exists() == (frame >= SEGMENT_FRAMES)
    reported: list[int] = []
    report = stylize(clip, parts, resuming, lambda done, _: reported.append(done))
    assert parts.read_bytes() == uninterrupted[0]
    assert report.frames == FRAMES and reported[0] == frame // SEGMENT_FRAMES * SEGMENT_FRAMES + 1
    assert {path.name for path in clip.parent.iterdir()} == {"in.mkv", "out.mp4"}


def test_twice_stopped_deep_video_with_b_frames(tmp_path: Path, settings: StylizeSettings) -> None:
    # x265 doesn't give the same bytes twice for frames as small as the other tests'.
    clip = make_clip(tmp_path / "deep.mkv", 13, "yuv420p10le", (320, 180))
    settings = replace(
        settings, codec="hevc", pixel_format="yuv420p10le", preset="ultrafast", inference_size=64
    )
    stylize(clip, tmp_path / "whole.mp4", settings)
    resuming = replace(settings, resume=True)
    for frame in (7, 12):
        stop(clip, tmp_path / "parts.mp4", resuming, frame)
    stylize(clip, tmp_path / "parts.mp4", resuming)
    assert (tmp_path / "parts.mp4").read_bytes() == (tmp_path / "whole.mp4").read_bytes()


def test_an_image_sequence_is_resumed_too(clip: Path, settings: StylizeSettings) -> None:
    whole, parts = clip.with_name("whole"), clip.with_name("parts")
    stylize(clip, whole, settings)
    resuming = replace(settings, resume=True)
    stop(clip, parts, resuming, 13)
    stylize(clip, parts, resuming)
    names = sorted(path.name for path in whole.iterdir())
    assert len(names) == FRAMES and names == sorted(path.name for path in parts.iterdir())
    assert all((parts / name).read_bytes() == (whole / name).read_bytes() for name in names)


def test_other_settings_dont_mix(clip: Path, settings: StylizeSettings) -> None:
    output, resuming = clip.with_name("out.mp4"), replace(settings, resume=True)
    stop(clip, output, resuming, 12)
    changes: list[tuple[dict[str, Any], str]] = [
        ({"strength": 0.5}, "strength was 1.0, is now 0.5"),
        ({"crf": 20.0}, "crf was None, is now 20.0"),
        ({"encoder": "cpu"}, "encoder was auto, is now cpu"),
    ]
    for change, says in changes:
        with pytest.raises(ConfigError, match=says):
            stylize(clip, output, replace(resuming, **change))
    reported: list[int] = []
    stylize(clip, output, resuming, lambda done, _: reported.append(done))
    assert reported[0] == 11  # nothing was lost


def test_another_source_or_model_doesnt_mix(clip: Path, settings: StylizeSettings) -> None:
    style = shutil.copyfile(built_in_dir() / "aozora.safetensors", clip.with_name("mine.safetensors"))
    output, resuming = clip.with_name("out.mp4"), replace(settings, style=str(style), resume=True)
    stop(clip, output, resuming, 12)
    held = style.read_bytes()
    shutil.copyfile(built_in_dir() / "cel.safetensors", style)
    with pytest.raises(ConfigError, match="weights have changed"):
        stylize(clip, output, resuming)
    style.write_bytes(held)
    make_clip(clip, FRAMES - 1)
    with pytest.raises(ConfigError, match="the source has changed"):
        stylize(clip, output, resuming)


def test_a_damaged_segment_is_reported(clip: Path) -> None:
    output = clip.with_name("out.mp4")
    stop(clip, output, PLAIN, 12)
    data = work_folder(output) / "000001.data"
    content = bytearray(data.read_bytes())
    content[len(content) // 2] ^= 1
    data.write_bytes(content)
    with pytest.raises(OutputError, match=r"segment 1 has changed.*begin again with overwrite=True"):
        stylize(clip, output, PLAIN)
    assert not output.exists()


def test_a_lost_segment_is_reported_before_anything_is_stylized(clip: Path) -> None:
    output = clip.with_name("out.mp4")
    stop(clip, output, PLAIN, 12)
    (work_folder(output) / "000001.data").write_bytes(b"")
    stylized: list[int] = []
    with pytest.raises(OutputError, match=r"segment 1 is incomplete.*begin again with overwrite=True"):
        stylize(clip, output, PLAIN, lambda done, total: stylized.append(done))
    assert not stylized


def test_two_runs_dont_write_one_output(tmp_path: Path) -> None:
    fingerprint = Fingerprint("a", "b", {})
    with (
        open_journal(tmp_path / "out.mp4", fingerprint, resume=True),
        pytest.raises(OutputError, match="another run is writing"),
        open_journal(tmp_path / "out.mp4", fingerprint, resume=True),
    ):
        pass


@pytest.mark.slow
def test_killed_twice_and_resumed_gives_the_same_bytes(tmp_path: Path, settings: StylizeSettings) -> None:
    clip = make_clip(tmp_path / "long.mkv", 25)
    output = tmp_path / "out.mp4"
    command = [
        sys.executable,
        "-c",
        SHORT_PIECES.format(frames=SEGMENT_FRAMES, slow=True) + "from scenivid import cli\ncli.main()",
        "stylize",
        str(clip),
        str(output),
        "--style",
        settings.style,
    ]
    environment = {**os.environ, "OMP_NUM_THREADS": "1"}
    subprocess.run([*command[:-3], str(tmp_path / "whole.mp4"), *command[-2:]], check=True, env=environment)
    journal = work_folder(output) / "journal.json"
    for segments in (1, 3):
        process = subprocess.Popen([*command, "--resume"], env=environment)
        limit = time.monotonic() + 120
        while time.monotonic() < limit and process.poll() is None:
            if journal.exists() and journal.read_text().count('"number"') >= segments:
                break
            time.sleep(0.005)
        process.kill()
        process.wait()
        assert not output.exists()
    subprocess.run([*command, "--resume"], check=True, env=environment)
    assert output.read_bytes() == (tmp_path / "whole.mp4").read_bytes()
    assert not work_folder(output).exists()
