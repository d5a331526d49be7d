"""Titles, chapters and names of tracks in whatever code they were written: their bytes survive."""

from __future__ import annotations

from fractions import Fraction
from pathlib import Path

import av
import make_clips
import pytest
from identity import copy

from scenivid.video.container import TEXT_ERRORS

TITLE, PART, TRACK = ("テスト録画".encode("shift-jis"), "Часть 1".encode("cp1251"), "Grüße".encode("latin-1"))


def foreign(path: Path) -> Path:
    """A Matroska file whose words are no UTF-8."""
    made = make_clips.many_tracks(path.with_name("plain.mkv")).path
    title, part, track = (words.decode(errors="surrogateescape") for words in (TITLE, PART, TRACK))
    with av.open(str(made)) as one, av.open(str(path), "w", **TEXT_ERRORS) as other:
        tracks = {s.index: other.add_stream_from_template(s, opaque=True) for s in one.streams}
        next(s for s in tracks.values() if s.type == "audio").metadata["title"] = track
        other.metadata["title"] = title
        unit = Fraction(1, 1000)
        other.set_chapters(
            [{"id": 1, "start": 0, "end": 300, "time_base": unit, "metadata": {"title": part}}]
        )
        for packet in one.demux():
            if packet.size:
                packet.stream = tracks[packet.stream.index]
                other.mux(packet)
    return path


@pytest.mark.parametrize("output", ["out.mkv", "out.mp4", "out.mov", "out.webm"])
def test_words_that_are_no_utf8_keep_their_bytes(tmp_path: Path, output: str) -> None:
    copy(foreign(tmp_path / "in.mkv"), tmp_path / output)
    with av.open(str(tmp_path / output), **TEXT_ERRORS) as made:
        words = [made.metadata["title"], made.chapters()[0]["metadata"]["title"]]
        audio = made.streams.audio[0].metadata
    kept = [TITLE, PART]
    if output != "out.mp4":  # which has no place for the names of tracks that FFmpeg reads
        words.append(audio.get("title") or audio["name"])
        kept.append(TRACK)
    assert [text.encode(errors="surrogateescape") for text in words] == kept
