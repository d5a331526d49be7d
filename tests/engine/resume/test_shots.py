"""Segments end at cuts, and a segment that begins at a cut depends on nothing before it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from shots_clip import CUTS, LENGTHS, make_video
from small_runs import Stop

from scenivid.engine import StylizeSettings, opening, stylize
from scenivid.engine import session as session
from scenivid.engine.build import Request, build
from scenivid.engine.resume.work_folder import open_journal
from scenivid.engine.run import fingerprint_of
from scenivid.machine.lazy import torch
from scenivid.stages.pipeline import Stopwatch
from scenivid.stages.shots import SegmentEdges, SegmentLengths, ShotTracker, States
from scenivid.video.open import open_scanned, open_video
from scenivid.video.reading.reader import VideoReader

SEGMENT_LENGTHS = SegmentLengths(10, 6)
BEGINS = [9, 19, 27, 37, 47]
"""First frame of each segment but the first. Two of them are at cuts."""
SPLITS = [9, 27]
"""The segments that begin at cuts, without history. The cuts at 14, 30 and 38 come too early."""
SHOTS, FRAMES = 4, sum(LENGTHS[:4])
"""The number of shots and frames in the test video."""


@pytest.fixture
def video(tmp_path: Path) -> Path:
    return make_video(tmp_path / "in.mp4", shots=SHOTS)


@pytest.fixture
def settings(style: str) -> StylizeSettings:
    """Without the upscaling of small frames, which would only make these tests slower."""
    return StylizeSettings(style=style, device="cpu", inference_size="full")


@pytest.fixture(autouse=True)
def _short_segments(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SEGMENT_LENGTHS)


def _seen(cuts: Sequence[int], frames: int, segments: SegmentLengths) -> Iterator[tuple[int, SegmentEdges]]:
    shots = ShotTracker(segments)
    for number in range(frames):
        yield number, shots._advance(0, number in cuts, {})


def test_a_segment_ends_when_it_is_full_or_at_a_cut_once_it_is_long_enough() -> None:
    seen = list(_seen(CUTS, sum(LENGTHS), SEGMENT_LENGTHS))
    assert [number for number, one in seen if one.begins] == BEGINS
    assert [number for number, one in seen if one.before] == SPLITS
    assert [number for number, one in seen if one.ends] == [18, 36, 46]
    assert not any(one.begins for _, one in _seen([3, 7], 40, SegmentLengths(50)))


def _run_chain(
    settings: StylizeSettings, clips: list[Any], first: int, states: States, tensors: bool
) -> list[Any]:
    device, size = torch.device("cpu") if tensors else "cpu", (64, 96)
    chain = build(Request(settings, size, device, tensors=tensors, segment_lengths=SEGMENT_LENGTHS))
    chain.restore(states)
    with chain.running(chain.parts(clips, first), Stopwatch()) as parts:
        return list(parts)


@pytest.mark.parametrize("tensors", [False, True])
def test_after_a_segment_that_ends_at_a_cut_a_new_chain_gives_the_same_frames(
    video: Path, settings: StylizeSettings, tensors: bool
) -> None:
    settings = replace(settings, batch=4, engine="torch" if tensors else "auto")
    with open_video(video) as reader:
        clips = list(reader.clips(4 if tensors else 1))
    whole = _run_chain(settings, clips, 0, (), tensors)
    begun = {part.number: part.segment for part in whole if part.segment.begins}
    assert list(begun) == BEGINS[:3]
    assert [number for number, edges in begun.items() if edges.before] == SPLITS
    assert [part.number + len(part.result) for part in whole if part.segment.ends] == [19]
    for number in SPLITS:
        rest = clips[number // len(clips[0]) :]
        gone = number % len(clips[0])
        rest[0] = rest[0].part(gone, len(rest[0]))
        again = _run_chain(settings, rest, number, begun[number].before, tensors)
        for one, other in zip([part for part in whole if part.number >= number], again, strict=True):
            assert one.number == other.number
            assert np.array_equal(one.result.array, other.result.array)


@pytest.mark.parametrize(("style", "found"), [("aozora", SPLITS), ("none", [10, 20])])
def test_a_scan_finds_where_the_video_can_be_split(
    video: Path, settings: StylizeSettings, found: list[int]
) -> None:
    output = video.with_name("out.mp4")
    with open_journal(output, fingerprint_of(video, settings), resume=False) as work:
        work.finalize = False
        splits: list[int] = []
        with session.Session(video, output, settings, work) as scanning:
            scanning.scan(lambda boundary, _: splits.append(boundary.frames))
        assert splits == found


@pytest.mark.parametrize("suffix", [".mp4", ".mkv", ""])
def test_a_run_that_is_resumed_begins_to_read_where_it_stopped(
    video: Path, settings: StylizeSettings, suffix: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    whole, parts = video.with_name(f"whole{suffix}"), video.with_name(f"parts{suffix}")
    stylize(video, whole, settings)
    resuming = replace(settings, resume=True)
    for frame in (12, 29):
        with pytest.raises(Stop):
            stylize(video, parts, resuming, _stopping_at(frame))
    read: list[int] = []
    clips = VideoReader.stored_clips if suffix else VideoReader.sdr_clips

    def counted(self: VideoReader, batch: int) -> Iterator[Any]:
        for clip in clips(self, batch):
            read.append(len(clip))
            yield clip

    monkeypatch.setattr(VideoReader, clips.__name__, counted)
    stylize(video, parts, resuming)
    assert sum(read) == FRAMES - 27 + 1  # the frame before shows that seeking gives what decoding does
    names = [path.name for path in whole.iterdir()] if not suffix else ["."]
    assert all((whole / name).read_bytes() == (parts / name).read_bytes() for name in names)


def test_where_seeking_gives_another_frame_everything_is_decoded(
    video: Path, settings: StylizeSettings, monkeypatch: pytest.MonkeyPatch
) -> None:
    whole, parts = video.with_name("whole.mp4"), video.with_name("parts.mp4")
    stylize(video, whole, settings)
    resuming = replace(settings, resume=True)
    with pytest.raises(Stop):
        stylize(video, parts, resuming, _stopping_at(29))
    opened: list[object] = []

    def wrong(scan: Any, start: Any, at: Fraction, *args: Any) -> Any:
        opened.append(at)
        return open_scanned(scan, start, at - Fraction(1, 5), *args)

    def from_the_start(*args: Any, **options: Any) -> Any:
        opened.append(args[-1])
        return open_video(*args, **options)

    monkeypatch.setattr(opening, "open_scanned", wrong)
    monkeypatch.setattr(opening, "open_video", from_the_start)
    stylize(video, parts, resuming)
    assert len(opened) == 2 and opened[0] is not None and opened[1] is None
    assert whole.read_bytes() == parts.read_bytes()


@pytest.mark.parametrize("name", ["out.gif", "out.apng"])
def test_what_cant_be_resumed_says_so(video: Path, settings: StylizeSettings, name: str) -> None:
    settings = replace(settings, resume=True, duration=Fraction(1, 5))
    report = stylize(video, video.with_name(name), settings)
    assert any(
        "is written in one pass: an interrupted run starts from the beginning" in note
        for note in report.notes
    )


def _stopping_at(frame: int) -> Callable[[int, int | None], None]:
    def callback(done: int, expected: int | None) -> None:
        if done == frame:
            raise Stop

    return callback
