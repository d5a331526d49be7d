"""No frame is lost without a note, whatever part of a file is damaged."""

from __future__ import annotations

import itertools
import random
import re
from fractions import Fraction
from pathlib import Path

import av
import make_clips
import pytest
from odd_clips import H264, encoded

from scenivid.errors import InputError
from scenivid.video.open import open_video
from scenivid.video.reading import pyav_reader
from scenivid.video.reading.integrity.check import check_integrity
from scenivid.video.reading.settings import ReadSettings

FRAMES = 30
KINDS: dict[str, tuple[str, ...]] = {
    "h264.mkv": H264,
    "vp9.webm": ("-c:v", "libvpx-vp9", "-deadline", "realtime", "-cpu-used", "8"),
    "vp8.webm": ("-c:v", "libvpx"),
    "h264.ts": H264,
    "mpeg2.ts": ("-c:v", "mpeg2video", "-bf", "2"),
    "h264.mp4": (*H264, "-movflags", "faststart"),
    "mpeg2.mpg": ("-c:v", "mpeg2video", "-bf", "2"),
    "h264.flv": H264,
    "mpeg4.avi": ("-c:v", "mpeg4", "-bf", "2"),
    "mjpeg.avi": ("-c:v", "mjpeg"),
    "theora.ogv": ("-c:v", "libtheora"),
    "plain.gif": (),
    "moving.apng": ("-c:v", "apng", "-vf", "scale=56:32"),
    "prores.mov": ("-c:v", "prores_ks", "-vf", "scale=64:48"),
}


@pytest.fixture(scope="module", params=KINDS)
def intact(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    return encoded(tmp_path_factory.mktemp("whole") / request.param, *KINDS[request.param])


def damaged(path: Path, target: Path, seed: int) -> Path:
    """Some bytes in the middle zeroed, replaced, left out, or all cut off from there."""
    rng = random.Random(seed)
    data = bytearray(path.read_bytes())
    size = min(rng.choice([64, 512, 4096]), len(data) // 6)
    at = rng.randrange(len(data) // 10, len(data) - size)
    match seed % 4:
        case 0:
            data[at : at + size] = bytes(size)
        case 1:
            data[at : at + size] = rng.randbytes(size)
        case 2:
            del data[at : at + size]
        case _:
            del data[at:]
    target.write_bytes(data)
    return target


def read(path: Path, how: ReadSettings | None = None) -> tuple[int, tuple[str, ...], int]:
    with open_video(path, how=how) as reader:
        count = sum(map(len, reader.clips(8)))
        return count, reader.notes, reader.frames_lost


def test_a_whole_file_is_not_suspected(intact: Path) -> None:
    assert read(intact, ReadSettings(strict=True)) == (FRAMES, (), 0)


@pytest.mark.parametrize("seed", range(8))
def test_frames_are_never_lost_in_silence(intact: Path, tmp_path: Path, seed: int) -> None:
    path = damaged(intact, tmp_path / f"x{intact.suffix}", seed)
    for on_error in ("stop", "skip"):
        try:
            count, notes, _ = read(path, ReadSettings(on_error=on_error))
        except InputError as exc:
            assert "\n" not in str(exc)
            continue
        assert count >= FRAMES or any("damaged" in note for note in notes)
        if notes:
            with pytest.raises(InputError):
                read(path, ReadSettings(on_error="skip", strict=True))


def test_zeroed_clusters_are_counted(tmp_path: Path) -> None:
    path = encoded(tmp_path / "a.mkv", *H264)
    data = bytearray(path.read_bytes())
    data[len(data) // 2 : len(data) // 2 + 4096] = bytes(4096)
    path.write_bytes(data)
    count, notes, lost = read(path, ReadSettings(on_error="skip"))
    assert count < FRAMES
    assert count + lost == FRAMES
    assert "damaged: the structure of the matroska file is broken" in notes


def test_a_frame_that_cant_be_decoded_is_an_error_or_passed_over(tmp_path: Path) -> None:
    path = make_clips.damaged(tmp_path / "damaged.mp4").path
    with pytest.raises(InputError, match=r"frame 7 of 12 .* --on-error skip"):
        read(path)
    count, notes, lost = read(path, ReadSettings(on_error="skip"))
    assert (count + lost, lost) == (12, 1)
    assert notes[0].startswith("damaged: frame 7 of 12")
    with pytest.raises(InputError, match="damaged"):
        read(path, ReadSettings(on_error="skip", strict=True))


def test_a_frame_lost_before_the_decoder_gave_any_is_reported(tmp_path: Path) -> None:
    path = encoded(tmp_path / "a.mkv", *H264)
    with av.open(str(path)) as file:
        second = bytes(next(itertools.islice(file.demux(video=0), 1, None)))
    data = bytearray(path.read_bytes())
    at = data.index(second)
    data[at - 3 : at + 4] = bytes(7)  # the block's time, and the length of what is in it
    path.write_bytes(data)
    with pytest.raises(InputError, match=r"at 0.000 s; pass over what is damaged with --on-error skip"):
        read(path)
    count, _, lost = read(path, ReadSettings(on_error="skip"))
    assert (count, lost) == (FRAMES - 1, 1)


def test_a_first_image_that_cant_be_decoded_is_reported_where_each_stands_for_itself(tmp_path: Path) -> None:
    path = encoded(tmp_path / "a.avi", *KINDS["mjpeg.avi"])
    data = bytearray(path.read_bytes())
    at = data.index(b"\xff\xc4") + 4  # a table of how long its words are
    data[at : at + 17] = b"\xff" * 17
    path.write_bytes(data)
    with pytest.raises(InputError, match=r"can't be decoded, the first at 0.000 s; pass over"):
        read(path)
    count, _, lost = read(path, ReadSettings(on_error="skip"))
    assert (count, lost) == (FRAMES - 1, 1)


def test_a_program_stream_that_ends_between_two_frames_of_a_packet_is_reported(tmp_path: Path) -> None:
    path = encoded(tmp_path / "a.mpg", *KINDS["mpeg2.mpg"], "-b:v", "100k")
    data = path.read_bytes()
    path.write_bytes(data[: data.rindex(b"\0\0\1\0")])  # where a frame begins
    count, notes, _ = read(path)
    assert count < FRAMES and notes[0] == "damaged: the mpeg file is truncated"


def test_a_file_cut_short_can_be_used_as_far_as_it_goes(tmp_path: Path) -> None:
    path = make_clips.truncated(tmp_path / "cut.mp4").path
    with pytest.raises(InputError, match="--on-error skip"):
        read(path)
    count, _, lost = read(path, ReadSettings(on_error="skip"))
    assert 0 < count < 40
    assert count + lost == 40


@pytest.mark.parametrize("name", ["h264.mkv", "plain.gif", "h264.flv", "theora.ogv", "moving.apng"])
def test_the_integrity_check_detects_damage(tmp_path: Path, name: str) -> None:
    path = encoded(tmp_path / name, *KINDS[name])
    integrity = check_integrity(path)
    assert (integrity.intact, integrity.complete, integrity.closed) == (True, True, True)
    data = path.read_bytes()
    path.write_bytes(data[: len(data) // 2])
    cut = check_integrity(path)
    assert not (cut.complete and cut.closed)
    path.write_bytes(data[: len(data) // 2] + bytes(3000) + data[len(data) // 2 + 3000 :])
    broken = check_integrity(path)
    assert not (broken.intact and broken.complete and broken.closed)


def test_a_held_frame_is_no_gap(tmp_path: Path) -> None:
    ticks = (*range(10), *range(16, 26))
    for suffix in (".mp4", ".mkv"):
        made = make_clips.write_clip(tmp_path / f"held{suffix}", ticks=ticks, matrix=1)
        assert read(made.path, ReadSettings(strict=True)) == (20, (), 0)


TRUNCATED = {
    "reordered.mp4": (*H264, "-bf", "3", "-movflags", "faststart"),
    "fragmented.mp4": (*H264, "-g", "10", "-movflags", "frag_keyframe+empty_moov"),
    **{name: KINDS[name] for name in ("h264.mkv", "mpeg4.avi")},
}


@pytest.mark.parametrize("name", TRUNCATED)
@pytest.mark.parametrize("start", [None, Fraction(1, 10)])
def test_the_duration_that_is_advised_for_a_truncated_file_works(tmp_path, monkeypatch, name, start):
    def count_frames(duration):
        with open_video(path, start=start, duration=duration) as reader:
            return sum(map(len, reader.clips(8)))

    monkeypatch.setattr(pyav_reader, "decoder_threads", lambda: 3)
    path = encoded(tmp_path / name, *TRUNCATED[name])
    data = path.read_bytes()
    advised = []
    for percent in range(60, 100, 3):
        path.write_bytes(data[: len(data) * percent // 100])
        try:
            count_frames(None)
        except InputError as error:
            advised.append(Fraction(re.findall(r"--duration ([\d.]+)", str(error))[0]))
            assert count_frames(advised[-1]) > 0
    assert advised
