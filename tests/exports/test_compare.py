"""`compare`: both images whole, in their places, every frame of the shorter one, with A's audio."""

from __future__ import annotations

from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np
import pytest

from scenivid.cli import main
from scenivid.engine.prestylized.matching import match_frames
from scenivid.errors import ConfigError, InputError, OutputError
from scenivid.exports.compare import compare
from scenivid.pixels import to_float
from scenivid.video.open import open_video
from scenivid.video.pairing import frame_times
from scenivid.video.tonemap import tonemap

RED, BLUE = (200, 30, 30), (30, 30, 200)


def _clip(
    path: Path, colour: tuple[int, int, int], frames: int, size: tuple[int, int], with_audio: bool
) -> Path:
    """A flat video at 25 frames a second; `size` is width and height."""
    with av.open(str(path), "w") as file:
        video = file.add_stream("libx264", rate=25, options={"crf": "10"})
        context = video.codec_context
        context.width, context.height, context.pix_fmt = *size, "yuv420p"
        if with_audio:
            audio = file.add_stream("aac", rate=16000)
        for index in range(frames):
            pixels = np.full((size[1], size[0], 3), colour, np.uint8)
            frame = av.VideoFrame.from_ndarray(pixels, "rgb24")
            frame.pts, frame.time_base = index, Fraction(1, 25)
            file.mux(video.encode(frame))
        file.mux(video.encode())
        if with_audio:
            heard = av.AudioFrame.from_ndarray(np.zeros((1, 640 * frames), np.float32), "flt", "mono")
            heard.sample_rate = 16000
            file.mux(audio.encode(heard))
            file.mux(audio.encode())
    return path


@pytest.fixture
def clips(tmp_path: Path) -> tuple[Path, Path]:
    """Red with audio, 12 frames of 64×48; blue, 9 frames of 128×96."""
    return (
        _clip(tmp_path / "a.mp4", RED, 12, (64, 48), with_audio=True),
        _clip(tmp_path / "b.mp4", BLUE, 9, (128, 96), with_audio=False),
    )


@pytest.mark.parametrize("stacked", [False, True], ids=["beside", "stacked"])
def test_the_command_puts_b_beside_or_below_a(
    clips: tuple[Path, Path], tmp_path: Path, stacked: bool, capsys: pytest.CaptureFixture[str]
) -> None:
    output = tmp_path / "out.mp4"
    with pytest.raises(SystemExit) as stopped:
        main(["compare", *map(str, clips), str(output), *(["--stacked"] if stacked else [])])
    assert stopped.value.code == 0 and str(output) in capsys.readouterr().out
    with av.open(str(output)) as file:
        assert [stream.codec_context.name for stream in file.streams.audio] == ["aac"]
        images = [frame.to_ndarray(format="rgb24") for frame in file.decode(video=0)]
    assert len(images) == 9
    assert {image.shape for image in images} == {(96, 64, 3) if stacked else (48, 128, 3)}
    for image in images:
        one, other = np.array_split(image.astype(int), 2, axis=0 if stacked else 1)
        if not stacked:  # 4:2:0 chroma of the seam is of both
            one, other = one[:, :-2], other[:, 2:]
        assert np.abs(one - RED).max() < 12 and np.abs(other - BLUE).max() < 12
    assert {path.name for path in tmp_path.iterdir()} == {"a.mp4", "b.mp4", "out.mp4"}


def test_nothing_but_the_video_goes_to_the_standard_output(
    clips: tuple[Path, Path], capfdbinary: pytest.CaptureFixture[bytes]
) -> None:
    with pytest.raises(SystemExit, match="0"):
        main(["compare", *map(str, clips), "-"])
    head, *frames = capfdbinary.readouterr().out.split(b"FRAME\n")
    assert head.startswith(b"YUV4MPEG2 W128 H48 ")
    assert [len(frame) for frame in frames] == [128 * 48 * 3 // 2] * 9


def test_what_is_there_is_kept_and_a_folder_is_refused(clips: tuple[Path, Path], tmp_path: Path) -> None:
    output = tmp_path / "out.mp4"
    output.write_bytes(b"mine")
    with pytest.raises(OutputError, match="--overwrite"):
        compare(*clips, output)
    with pytest.raises(OutputError, match="is the input itself"):
        compare(*clips, clips[1], overwrite=True)
    (tmp_path / "frames").mkdir()  # an empty one
    with pytest.raises(InputError, match="frames"):
        compare(clips[0], tmp_path / "frames", tmp_path / "other.mp4")
    assert output.read_bytes() == b"mine"
    compare(*clips, output, overwrite=True)
    assert output.stat().st_size > 1000


def _variable(path: Path, ticks: tuple[int, ...], codec: str = "libx264", **tags: int) -> Path:
    """Greys at `ticks` milliseconds; `tags` are the encoder's."""
    with av.open(str(path), "w") as file:
        options = {"x265-params": "log-level=none"} if codec == "libx265" else {"crf": "8"}
        video = file.add_stream(codec, rate=1000, options=options)
        context = video.codec_context
        context.width, context.height, context.pix_fmt = 64, 48, "yuv420p10le" if tags else "yuv420p"
        video.time_base = video.codec_context.time_base = Fraction(1, 1000)
        for name, value in tags.items():
            setattr(video.codec_context, name, value)
        for index, tick in enumerate(ticks):
            pixels = np.full((48, 64, 3), 60 + 10 * index, np.uint8)
            frame = av.VideoFrame.from_ndarray(pixels, "rgb24").reformat(format=context.pix_fmt)
            frame.pts, frame.time_base = tick, Fraction(1, 1000)
            file.mux(video.encode(frame))
        file.mux(video.encode())
    return path


def _times(path: Path) -> list[Fraction]:
    with open_video(path) as reader:
        return [pts for clip in reader.clips(5) for pts in clip.pts]


def test_every_frame_of_both_is_shown_at_its_time(tmp_path: Path) -> None:
    one = _variable(tmp_path / "a.mp4", (0, 40, 90, 100, 250, 500, 501))
    other = _variable(tmp_path / "b.mkv", (0, 40, 91, 180, 250, 700))
    compare(one, other, tmp_path / "out.mp4")
    assert [float(time) for time in _times(tmp_path / "out.mp4")] == [
        pytest.approx(n / 1000, abs=0.0021) for n in (0, 40, 90, 100, 180, 250, 500, 501)
    ]


def test_a_video_beside_itself_keeps_its_frames_and_times(tmp_path: Path) -> None:
    ticks = (0, 40, 90, 100, 250, 283, 317, 500, 501, 740)
    made = _variable(tmp_path / "a.mp4", ticks)
    compare(made, made, tmp_path / "out.mp4")
    assert _times(tmp_path / "out.mp4") == _times(made) == [Fraction(tick, 1000) for tick in ticks]


@pytest.mark.torch
def test_hdr_is_tone_mapped_as_for_styles(tmp_path: Path) -> None:
    hdr10 = {"colorspace": 9, "color_primaries": 9, "color_trc": 16}
    made = _variable(tmp_path / "a.mp4", (0, 40, 80), "libx265", **hdr10)
    notes = compare(made, _variable(tmp_path / "b.mp4", (0, 40, 80)), tmp_path / "out.mkv")
    assert any("tone-mapped" in note for note in notes)
    with open_video(made, "pyav") as reader, open_video(tmp_path / "out.mkv", "pyav") as joined:
        (source,), (shown,) = reader.clips(100), joined.clips(100)
        expected = to_float(tonemap(source, reader.info).pixels)
        actual = to_float(shown.pixels)[..., : reader.info.width]
        assert actual.shape == expected.shape
        assert float((actual - expected).abs().mean()) * 255 <= 3


def test_folders_of_frames_can_be_compared(tmp_path: Path) -> None:
    for name in ("a", "b"):
        (tmp_path / name).mkdir()
        for index in range(3):
            cv2.imwrite(str(tmp_path / name / f"{index}.png"), np.full((48, 64, 3), 40 * index, np.uint8))
    compare(tmp_path / "a", tmp_path / "b", tmp_path / "out.mp4")
    assert len(_times(tmp_path / "out.mp4")) == 3


PATTERNS = (
    np.random.default_rng(0).integers(0, 200, (20, 8, 8, 1), np.uint8).repeat(4, 1).repeat(4, 2).repeat(3, 3)
)
ALL = range(20)


def _numbered(path, numbers, rate=10, delay=0):
    """Frames that can be told apart; a path without a suffix is a sequence. The audio's level is its time."""
    if not path.suffix:
        path.mkdir()
        for number in numbers:
            cv2.imwrite(str(path / f"{number}.png"), PATTERNS[number])
        return path
    with av.open(str(path), "w") as file:
        video, audio = file.add_stream("ffv1", rate), file.add_stream("pcm_s16le", 8000, layout="mono")
        video.codec_context.width = video.codec_context.height = 32
        for index, number in enumerate(numbers, delay):
            frame = av.VideoFrame.from_ndarray(PATTERNS[number], "rgb24")
            level = av.AudioFrame.from_ndarray(np.full((1, 8000 // rate), number, np.int16), "s16", "mono")
            frame.pts, level.pts, level.sample_rate = index, index * 8000 // rate, 8000
            file.mux([*video.encode(frame), *audio.encode(level)])
        file.mux([*video.encode(), *audio.encode()])
    return path


def _numbers(path):
    """The frame numbers in the left half and in the right half."""
    with av.open(str(path)) as file:
        frames = np.array([frame.to_ndarray(format="rgb24") for frame in file.decode(video=0)], int)
    return [
        abs(half[:, None] - PATTERNS).sum((2, 3, 4)).argmin(1).tolist() for half in np.split(frames, 2, 2)
    ]


@pytest.mark.parametrize(
    ("a", "b", "options", "left", "right"),
    [
        (("a.mkv", ALL), ("b.mkv", ALL[10:]), {}, ALL[10:], None),
        (("a.mkv", ALL), ("b.mkv", ALL[1:]), {}, ALL[1:], None),
        (("a.mkv", ALL), ("b.mkv", ALL[:6]), {}, ALL[:6], None),
        (("a.mkv", ALL, 10, 30), ("b.mkv", ALL[5:12], 10, 7), {}, ALL[5:12], None),
        (("a.mkv", ALL[5:12]), ("b.mkv", ALL), {}, ALL[5:12], None),
        (("a.mkv", ALL), ("b.mkv", ALL[10:]), {"start": "0.95"}, ALL[10:], None),
        (("a.mkv", ALL), ("b.mkv", ALL[5:]), {"start": 1}, ALL[10:], None),
        (("a.mkv", ALL), ("b.mkv", ALL[:5]), {"start": 1}, ALL[10:15], ALL[:5]),
        (("a.mkv", ALL), ("b.mkv", ALL), {"start": 1, "duration": "0.5"}, ALL[10:15], None),
        (("a.mkv", ALL[:18]), ("b.mkv", ALL[6:]), {"start": "0.6"}, ALL[6:18], None),
        (("a.mkv", ALL[:18]), ("b.mkv", ALL[6:]), {}, ALL[6:18], None),
        (("a.mkv", ALL[6:]), ("b.mkv", ALL[:18]), {}, ALL[6:18], None),
        (("a.mkv", ALL[:10]), ("b", ALL[3:]), {}, ALL[3:10], None),
        (("a.mkv", ALL[:10]), ("b.mkv", ALL[7:]), {"start": "0.7"}, ALL[7:10], None),
        (("a.mkv", ALL[:15]), ("b.mkv", ALL[5:]), {"start": "0.5"}, ALL[5:15], None),
        (("a.mkv", ALL), ("b.mkv", ALL, 25), {}, ALL, None),
        (("a.mkv", ALL), ("b.mkv", ALL[4:9], 25), {}, ALL[4:9], None),
        (("a.mkv", ALL), ("b.mkv", ALL[4:10:2], 5), {}, ALL[4:10], [4, 4, 6, 6, 8, 8]),
        (("a.avi", ALL[4:10:2], 5), ("b.mkv", ALL[4:10]), {}, [4, 4, 6, 6, 8, 8], ALL[4:10]),
        (("a.mkv", ALL), ("b", ALL), {}, ALL, None),
        (("a.mkv", ALL), ("b", ALL[7:15]), {}, ALL[7:15], None),
        (("a.mkv", ALL[:5]), ("b", [0, 1, 3, 4]), {}, ALL[:5], [0, 1, 1, 3, 4]),
        (("a.mkv", ALL), ("b", ALL[::4]), {}, ALL, [n // 4 * 4 for n in ALL]),
        (("a.mkv", ALL), ("b", ALL[4:10:2]), {"fps": 5}, ALL[4:10], [4, 4, 6, 6, 8, 8]),
        (("a", ALL), ("b.mkv", ALL[3:]), {}, ALL[3:], None),
        (("a.mkv", ALL), ("b", [3]), {"start": 1}, ALL[10:], [3] * 10),
        (("a", [3]), ("b.mkv", ALL), {"start": 1}, [3] * 10, ALL[10:]),
    ],
)
def test_both_halves_and_the_audio_are_in_step(tmp_path, a, b, options, left, right):
    inputs, output = [_numbered(tmp_path / name, *rest) for name, *rest in (a, b)], tmp_path / "out.mkv"
    notes = compare(*inputs, output, **{name: Fraction(value) for name, value in options.items()})
    assert _numbers(output) == [list(left), list(right or left)]
    assert set(np.diff(_times(output))) == {Fraction(1, 10)}
    assert not any("can't be aligned" in note for note in notes)
    if inputs[0].suffix:
        with av.open(str(output)) as file:
            levels = np.hstack([frame.to_ndarray()[0] for frame in file.decode(audio=0)])
        assert levels[400::800].tolist() == list(left)


@pytest.mark.parametrize(
    "b", [("b.mkv", ALL, 25), ("b.mkv", ALL[::2], 5), ("b", ALL), ("b", [n for n in ALL if n % 3 != 2])]
)
def test_compare_shows_the_pairs_that_deflicker_uses(tmp_path, b):
    inputs = _numbered(tmp_path / "a.mkv", ALL), _numbered(tmp_path / b[0], *b[1:])
    with open_video(inputs[0]) as source, open_video(inputs[1]) as stylized:
        match = match_frames(frame_times(source), 0, len(ALL), frame_times(stylized))
    compare(*inputs, tmp_path / "out.mkv")
    assert _numbers(tmp_path / "out.mkv") == [list(ALL), [b[1][index] for index in match.indices]]


def test_inputs_that_cannot_be_aligned_get_a_note_or_an_error(tmp_path):
    inputs = _numbered(tmp_path / "a.mkv", ALL[:12]), _numbered(tmp_path / "b.mkv", ALL[12:])
    warning, matched = compare(*inputs, tmp_path / "out.mkv")
    assert "give --start" in warning and "a.mkv from 0.00 to 0.80 s (of 1.20 s)" in matched
    with pytest.raises(InputError, match="no frame in common"):
        compare(*inputs, tmp_path / "late.mkv", start=Fraction(5))
    with pytest.raises(ConfigError, match="only to image sequences"):
        compare(*inputs, tmp_path / "fast.mkv", fps=Fraction(5))


def test_a_wipe_of_two_photographs_is_a_clip_or_a_split_image(tmp_path):
    inputs = tmp_path / "a.png", tmp_path / "b.png"
    for path, level in zip(inputs, (0, 200), strict=True):
        cv2.imwrite(str(path), np.full((32, 32, 3), level, np.uint8))
    for duration, count in (None, 120), (Fraction(1), 30):
        compare(*inputs, tmp_path / "out.mp4", wipe=True, shape="1:1", duration=duration, overwrite=True)
        with av.open(str(tmp_path / "out.mp4")) as file:
            levels = [frame.to_ndarray(format="rgb24").mean() for frame in file.decode(video=0)]
        assert len(levels) == count and levels[0] < 3 and levels[-1] == pytest.approx(200, abs=3)
    compare(*inputs, tmp_path / "out.png", wipe=True)
    assert cv2.imread(str(tmp_path / "out.png"))[0, [12, 20], 0].tolist() == [0, 200]
