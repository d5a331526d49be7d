"""Captions inside the video stream become subtitles."""

from __future__ import annotations

from fractions import Fraction
from pathlib import Path

import av
import pytest
from captioned import PADDING, captioned, words
from identity import copy

ENGLISH, SPANISH = words((10, 30, "HELLO"), (45, 55, "BYE")), words((20, 40, "HOLA"), second=True)
SAID = "closed captions embedded in the video stream were converted to a subtitle track"


def _tracks(path: Path) -> list[list[tuple[str, float, float]]]:
    """Of each subtitle track: text, begin and end in seconds after the first frame."""
    actual = []
    with av.open(str(path)) as container:
        count = len(container.streams.subtitles)
    for index in range(count):
        with av.open(str(path)) as container:
            start = (container.streams.video[0].start_time or 0) * container.streams.video[0].time_base
            actual.append([
                (
                    "".join(rect.dialogue.decode() for rect in packet.decode()),
                    round(float(packet.pts * packet.time_base - start), 2),
                    round(float((packet.pts + packet.duration) * packet.time_base - start), 2),
                )
                for packet in container.demux(container.streams.subtitles[index])
                if packet.size > 2
            ])  # fmt: skip
    return actual


@pytest.mark.parametrize("output", ["out.mp4", "out.mkv", "out.webm"])
@pytest.mark.parametrize(
    ("name", "codec", "disc"),
    [
        ("in.ts", "libx264", False),
        ("in.mp4", "libx265", False),
        ("in.mkv", "libsvtav1", False),
        ("in.ts", "mpeg2video", False),
        ("in.vob", "mpeg2video", True),
    ],
)
def test_captions_are_subtitles_in_every_container(
    tmp_path: Path, name: str, codec: str, disc: bool, output: str
) -> None:
    source = captioned(tmp_path / name, [ENGLISH], codec, disc)
    assert SAID in copy(source, tmp_path / output)
    (lines,) = _tracks(tmp_path / output)
    assert [text for text, *_ in lines] == ["HELLO", "BYE"]
    for (_, *times), expected in zip(lines, [(0.4, 1.2), (1.8, 2.2)], strict=True):
        assert times == pytest.approx(expected, abs=0.05 if not disc else 0.1)


def test_each_field_is_a_track(tmp_path: Path) -> None:
    source = captioned(tmp_path / "in.mp4", [ENGLISH, SPANISH])
    copy(source, tmp_path / "out.mp4")
    first, second = _tracks(tmp_path / "out.mp4")
    assert [text for text, *_ in first] == ["HELLO", "BYE"] and [text for text, *_ in second] == ["HOLA"]


def test_a_part_gets_its_own_captions(tmp_path: Path) -> None:
    source = captioned(tmp_path / "in.mp4", [ENGLISH])
    copy(source, tmp_path / "out.mp4", start=Fraction(7, 5))
    assert _tracks(tmp_path / "out.mp4") == [
        [("BYE", pytest.approx(0.4, abs=0.05), pytest.approx(0.8, abs=0.05))]
    ]


def test_a_caption_that_nothing_takes_away_ends_with_the_video(tmp_path: Path) -> None:
    source = captioned(tmp_path / "in.mp4", [[*words((30, 59, "STAY"))[:-1], PADDING]])
    copy(source, tmp_path / "out.mp4")
    assert _tracks(tmp_path / "out.mp4") == [[("STAY", 1.2, 2.4)]]


def test_empty_caption_data_is_no_track(tmp_path: Path) -> None:
    source = captioned(tmp_path / "in.mp4", [words()])
    assert copy(source, tmp_path / "out.mp4") == [] and _tracks(tmp_path / "out.mp4") == []


def test_where_there_is_no_place_for_captions_a_note_says_so(tmp_path: Path) -> None:
    source = captioned(tmp_path / "in.mp4", [ENGLISH])
    for output in ("out.gif", "out.webp", "out"):
        assert sum("closed caption" in note for note in copy(source, tmp_path / output)) == 1


def test_captions_that_cant_be_read_are_named(tmp_path: Path) -> None:
    """The third kind of words is CTA-708."""
    source = captioned(tmp_path / "in.mp4", [words(), words(), ENGLISH])
    assert copy(source, tmp_path / "out.mp4") == [
        "1 closed caption track (CTA-708) omitted: can't be stored in .mp4"
    ]
    both = captioned(tmp_path / "both.mp4", [ENGLISH, words(), ENGLISH])
    assert copy(both, tmp_path / "both.mkv")[-1] == SAID
