"""What every reader owes its caller, proved alike for decord, PyAV and frame folders."""

from __future__ import annotations

import gc
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from fractions import Fraction
from functools import cache
from pathlib import Path

import av
import cv2
import make_clips
import pytest
import torch
from clip_cache import ClipCache
from make_clips import FRAMES, Fingerprint, fingerprint_image, index_of

from scenivid.errors import InputError
from scenivid.pixels import Clip
from scenivid.video.open import open_video, scan_video
from scenivid.video.reading import chunks, decord_reader
from scenivid.video.reading.reader import VideoReader


def png_folder(path: Path, sixteen_bits: bool = False) -> Fingerprint:
    """The usual frames as numbered PNG files."""
    path.mkdir()
    for index in range(FRAMES):
        image = cv2.cvtColor(fingerprint_image(index), cv2.COLOR_RGB2BGR)
        cv2.imwrite(
            str(path / f"frame{index + 1}.png"), image.astype("uint16") * 257 if sixteen_bits else image
        )
    return Fingerprint(path, tuple(Fraction(i, 24) for i in range(FRAMES)), *make_clips.SIZE)


@cache
def kept(source: Source, batch: int = 100) -> Clip:
    """All frames, read once for all tests: each reading by decord is another process."""
    return source.read(batch)


@dataclass(frozen=True)
class Source:
    """One reader on one source."""

    made: Fingerprint
    decoder: str

    def open(self, start: Fraction | None = None, duration: Fraction | None = None) -> VideoReader:
        return open_video(self.made.path, self.decoder, start, duration)

    def read(self, batch: int, start: Fraction | None = None, duration: Fraction | None = None) -> Clip:
        with self.open(start, duration) as reader:
            clips = list(reader.clips(batch))
        assert all(len(clip) == batch for clip in clips[:-1])
        lengths = [length for clip in clips for length in clip.durations or ()]
        times = tuple(time for clip in clips for time in clip.pts)
        return Clip(torch.cat([clip.pixels for clip in clips]), times, tuple(lengths) or None)


SOURCES: dict[str, tuple[Callable[..., Fingerprint], str, dict[str, object], str]] = {
    f"{decoder}-{maker.__name__}{suffix}": (maker, suffix, {}, decoder)
    for decoder in ("decord", "pyav")  # decord starts a process each time: a few kinds are enough
    for maker, suffix in (
        (make_clips.plain, ".mp4"),
        (make_clips.variable_rate, ".mp4"),
        (make_clips.variable_rate, ".mkv"),
        (make_clips.b_frames, ".mp4"),
        (make_clips.b_frames, ".mkv"),
        (make_clips.start_offset, ".mp4"),
        (make_clips.start_offset, ".ts"),
        (make_clips.odd_size_420, ".webm"),
        (make_clips.lossless_rgb, ".mkv"),
    )
}
for name in ("variable_rate.mkv", "b_frames.mp4", "start_offset.mp4", "start_offset.ts", "odd_size_420.webm"):
    del SOURCES[f"decord-{name}"]
SOURCES |= {
    "pyav-ten_bit": (make_clips.ten_bit, ".mp4", {}, "pyav"),
    "pyav-hdr10": (make_clips.hdr10, ".mp4", {}, "pyav"),
    "pyav-gif": (make_clips.gif, ".gif", {}, "pyav"),
    "images-8": (png_folder, "", {}, "auto"),
    "images-16": (png_folder, "", {"sixteen_bits": True}, "auto"),
}


@pytest.fixture(params=SOURCES)
def source(request: pytest.FixtureRequest, clip_cache: ClipCache) -> Source:
    maker, suffix, arguments, decoder = SOURCES[request.param]
    return Source(clip_cache.take(maker, suffix, **arguments), decoder)


@pytest.fixture(params=["decord-plain.mp4", "pyav-plain.mp4", "images-8"])
def one_of_each(request: pytest.FixtureRequest, clip_cache: ClipCache) -> Source:
    maker, suffix, arguments, decoder = SOURCES[request.param]
    return Source(clip_cache.take(maker, suffix, **arguments), decoder)


def eight_bits(pixels: torch.Tensor) -> torch.Tensor:
    return pixels if pixels.dtype == torch.uint8 else (pixels.int() // 257).to(torch.uint8)


def test_yields_every_frame_once_and_in_order_at_the_time_of_the_container(source: Source) -> None:
    clip = kept(source, 5)
    assert clip.pts == source.made.pts
    assert [index_of(frame.numpy()) for frame in eight_bits(clip.pixels)] == list(range(FRAMES))


def test_frames_have_the_size_and_depth_of_the_info(source: Source) -> None:
    with source.open() as reader:
        info = reader.info
    clip = kept(source)
    assert clip.pixels.shape == (FRAMES, 3, info.height, info.width)
    assert clip.pixels.dtype == (torch.uint16 if info.bit_depth > 8 else torch.uint8)


def test_the_batch_size_is_invisible(source: Source) -> None:
    for batch in (1, 5):
        assert torch.equal(kept(source, batch).pixels, kept(source).pixels)


def test_start_and_duration_pick_frames_by_their_time(source: Source) -> None:
    begin = source.made.pts
    offsets = [time - begin[0] for time in begin]
    start = offsets[7]
    part = source.read(2, start, offsets[10] - start)
    assert part.pts == begin[7:10]
    assert torch.equal(part.pixels, kept(source).pixels[7:10])
    assert source.read(2, start - Fraction(1, 10**6)).pts == begin[7:]
    assert source.read(2, None, Fraction(1, 10**6)).pts == begin[:1]


def test_says_how_many_frames_will_come(source: Source) -> None:
    with source.open() as reader:
        assert reader.frames == reader.info.frames == FRAMES
        assert reader.info.start == source.made.pts[0]
    with source.open(source.made.pts[9] - source.made.pts[0]) as reader:
        assert reader.frames == 3


def test_durations_cover_the_time_between_frames(source: Source) -> None:
    clip = kept(source)
    assert clip.durations is not None
    if source.made.path.name == "variable_rate.mkv":  # stores one for all
        return
    for one, other, length in zip(clip.pts, clip.pts[1:], clip.durations, strict=False):
        assert length is not None and abs(other - one - length) <= Fraction(1, 1000)


def test_closing_midway_joins_the_thread(one_of_each: Source) -> None:
    before = set(threading.enumerate())
    with one_of_each.open() as reader:
        reading = reader.clips(2)
        next(reading)
        assert set(threading.enumerate()) - before
    assert set(threading.enumerate()) <= before
    reader.close()


def test_a_loop_left_early_joins_the_thread(one_of_each: Source) -> None:
    before = set(threading.enumerate())
    reader = one_of_each.open()
    for _ in reader.clips(2):
        break
    reader.close()
    assert set(threading.enumerate()) <= before


def test_a_second_reading_begins_anew(one_of_each: Source) -> None:
    with one_of_each.open() as reader:
        first = reader.clips(4)
        assert next(first).pts == one_of_each.made.pts[:4]
        assert next(reader.clips(4)).pts == one_of_each.made.pts[:4]
        assert list(first) == []  # the first reading has ended


def test_an_unread_reader_costs_no_thread(one_of_each: Source) -> None:
    before = set(threading.enumerate())
    with one_of_each.open():
        assert set(threading.enumerate()) <= before


def test_a_batch_below_one_is_refused(one_of_each: Source) -> None:
    with one_of_each.open() as reader, pytest.raises(ValueError, match="batch"):
        next(iter(reader.clips(0)))


@pytest.mark.parametrize(
    ("start", "duration", "message"),
    [
        (Fraction(60), None, "no frame in the requested range"),
        (Fraction(-1), None, "negative"),
        (None, Fraction(0), "positive"),
    ],
)
def test_an_empty_or_senseless_part_is_refused(
    one_of_each: Source, start: Fraction | None, duration: Fraction | None, message: str
) -> None:
    with pytest.raises(Exception, match=message):
        one_of_each.open(start, duration)


def stalled(made: Callable[[], int]) -> int:
    """What `made` counts once it stops counting."""
    deadline, count = time.monotonic() + 20, -1
    while time.monotonic() < deadline:
        previous, count = count, made()
        if count and count == previous:
            return count
        threading.Event().wait(0.1)
    raise AssertionError("never stops")


@pytest.mark.parametrize("decoder", ["decord", "pyav"])
def test_reads_no_further_ahead_than_a_few_clips(
    decoder: str, clip_cache: ClipCache, monkeypatch: pytest.MonkeyPatch
) -> None:
    made = clip_cache.take(long_clip)
    frame_bytes = 3 * made.width * made.height
    monkeypatch.setattr(decord_reader, "GROUP_BYTES", 12 * frame_bytes)
    clips: list[int] = []
    original = Clip.__post_init__

    def counting(self: Clip) -> None:
        clips.append(len(self.pts))
        original(self)

    monkeypatch.setattr(Clip, "__post_init__", counting)
    with open_video(made.path, decoder) as reader:
        reading = iter(reader.clips(2))
        next(reading)
        ahead = stalled(lambda: sum(clips))
        assert ahead <= 2 * (1 + 2 + 1)  # taken, waiting, being handed over
        assert 2 + sum(len(clip) for clip in reading) == len(made.pts)


def long_clip(path: Path) -> Fingerprint:
    """Sixty frames in groups of six."""
    options = {"g": "6", "bf": "2", "x264-params": "scenecut=0"}
    return make_clips.write_clip(path, ticks=tuple(range(60)), options=options, matrix=1)


@pytest.mark.slow
def test_decord_reads_in_groups_without_a_seam(
    clip_cache: ClipCache, monkeypatch: pytest.MonkeyPatch
) -> None:
    made = clip_cache.take(long_clip)
    whole = Source(made, "decord").read(60)
    for frames, batch in ((20, 7), (6, 1), (4, 7)):  # several GOPs, one, and less than one
        monkeypatch.setattr(decord_reader, "GROUP_BYTES", frames * 3 * made.width * made.height)
        parts = Source(made, "decord").read(batch)
        assert parts.pts == whole.pts
        assert torch.equal(parts.pixels, whole.pixels)
        part = Source(made, "decord").read(5, Fraction(31, 25), Fraction(20, 25))
        assert torch.equal(part.pixels, whole.pixels[31:51])


@pytest.mark.parametrize("suffix", [".mp4", ".mkv", ".ts"])
def test_decord_reads_a_large_file_in_chunks_without_a_seam(
    suffix: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    made = long_clip(tmp_path / f"long{suffix}")
    monkeypatch.setattr(chunks, "CHUNK_BYTES", 1)
    scan = scan_video(made.path)
    needed = [chunk.pts for chunk in chunks.read_chunks(scan.info, scan.timeline, range(31, 42))]
    assert needed == [scan.timeline.pts[30:36], scan.timeline.pts[36:42]]
    whole = Source(made, "decord").read(7)
    assert list(map(index_of, whole.array)) == list(map(index_of, Source(made, "pyav").read(7).array))
    monkeypatch.setattr(chunks, "CHUNK_BYTES", made.path.stat().st_size)
    part = Source(made, "decord").read(5, Fraction(31, 25), Fraction(20, 25))
    assert torch.equal(part.pixels, whole.pixels[31:51])


def test_an_error_comes_after_the_frames_before_it(clip_cache: ClipCache) -> None:
    made = clip_cache.take(make_clips.damaged)
    with open_video(made.path, "pyav") as reader:
        got: list[Fraction] = []
        with pytest.raises(InputError, match=r"frame 7 of 12 \(at 0.240 s\)"):
            for clip in reader.clips(2):
                got += clip.pts
    assert tuple(got) == made.pts[:6]
    assert not any(thread.name.startswith("scenivid") for thread in threading.enumerate())


@pytest.mark.parametrize("suffix", [".mp4", ".mkv", ".ts"])
@pytest.mark.parametrize("maker", [make_clips.b_frames, make_clips.open_groups], ids=["closed", "open"])
def test_pyav_reads_any_part_of_groups_of_b_frames(
    clip_cache: ClipCache, maker: Callable[..., Fingerprint], suffix: str
) -> None:
    made = clip_cache.take(maker, suffix)
    whole = Source(made, "pyav").read(5)
    assert [index_of(frame.numpy()) for frame in whole.pixels] == list(range(FRAMES))
    for first in range(FRAMES):
        part = Source(made, "pyav").read(5, whole.pts[first] - whole.pts[0])
        assert part.pts == whole.pts[first:]
        assert torch.equal(part.pixels, whole.pixels[first:])


def test_decord_reads_open_groups_only_from_their_beginning(clip_cache: ClipCache) -> None:
    made = clip_cache.take(make_clips.open_groups)
    assert [index_of(frame.numpy()) for frame in Source(made, "decord").read(5).pixels] == list(range(FRAMES))
    with pytest.raises(InputError, match="open GOPs"):
        Source(made, "decord").read(5, made.pts[6])
    with open_video(made.path, start=made.pts[6]) as reader:
        assert reader.decoder == "pyav (auto)"


def test_pyav_frames_are_freed_without_the_garbage_collector(clip_cache: ClipCache) -> None:
    made = clip_cache.take(long_clip)
    gc.collect()
    gc.disable()
    try:
        with open_video(made.path, "pyav") as reader:
            for _ in reader.clips(15):
                alive = sum(type(thing) is av.VideoFrame for thing in gc.get_objects())
                assert alive < 24  # threads of the decoder hold some; sixty have passed by the end
    finally:
        gc.enable()
