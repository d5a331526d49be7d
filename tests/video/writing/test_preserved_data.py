"""Whatever a video carries besides its frames is in the result, or a note says that it isn't.

This goes through all containers; docs/formats.md has the same table.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
import cv2
import numpy as np
import pytest
from av.stream import Disposition
from captioned import captioned, words
from clip_parts import AudioSpec, add_audio, write_audio
from identity import copy

from scenivid.video.formats import CONTAINERS, container_for
from scenivid.video.open import probe
from scenivid.video.side_data import HdrLevels, SideData, SphericalMapping
from scenivid.video.writing.encoding.codecs import CODECS
from scenivid.video.writing.video_track.stream_side_data import add_stream_with_side_data

DOCS = Path(__file__).resolve().parents[3] / "docs" / "formats.md"
MARKS = SideData(
    HdrLevels((0.68, 0.32, 0.265, 0.69, 0.15, 0.06, 0.3127, 0.329), (0.005, 4000), (3900, 640)),
    SphericalMapping("equirectangular", (90.0, 0.0, -10.0)),
    ("top and bottom", False),
)


def _streams(kind: str, count: int = 1) -> Callable[[Path], bool]:
    def actual(path: Path) -> bool:
        with av.open(str(path)) as file:
            return sum(stream.type == kind for stream in file.streams) >= count

    return actual


def _covered(path: Path) -> bool:
    with av.open(str(path)) as file:
        return any(stream.disposition & Disposition.attached_pic for stream in file.streams)


def _clocked(path: Path) -> bool:
    with av.open(str(path)) as file:
        return any(value == "10:00:00:00" for stream in file.streams for value in stream.metadata.values())


def _chapters(path: Path) -> bool:
    with av.open(str(path)) as file:
        return len(file.chapters()) == 2


THINGS: dict[str, tuple[Callable[[Path], bool], str]] = {
    "audio": (_streams("audio"), "audio track"),
    "subtitles": (_streams("subtitle", 2), "subtitle track"),
    "closed captions": (_streams("subtitle", 2), "closed caption"),
    "chapters": (_chapters, "chapter"),
    "cover": (_covered, "cover"),
    "attached fonts": (_streams("attachment"), "attachment"),
    "timecode": (_clocked, "timecode"),
    "levels of HDR10": (lambda path: probe(path).side_data.levels == MARKS.levels, "levels of HDR10"),
    "360°": (lambda path: probe(path).side_data.sphere == MARKS.sphere, "360°"),
    "3D": (lambda path: probe(path).side_data.stereo == MARKS.stereo, "3D"),
}
"""How each is found in a result, and what a note calls it."""


@pytest.fixture(scope="module")
def loaded(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A video that carries all of them."""
    folder = tmp_path_factory.mktemp("loaded")
    video, path = captioned(folder / "film.mp4", [words((10, 30, "HELLO"))]), folder / "in.mkv"
    cover = cv2.imencode(".jpg", np.zeros((8, 8, 3), np.uint8))[1].tobytes()
    with av.open(str(video)) as source, av.open(str(path), "w") as output:
        image = add_stream_with_side_data(
            output,
            lambda other: other.add_stream_from_template(source.streams.video[0]),
            CODECS["h264"],
            MARKS,
        )
        image.metadata["timecode"] = "10:00:00:00"
        audio = add_audio(output, AudioSpec(codec="pcm_s16le"))
        text = output.add_mux_stream("srt", time_base=Fraction(1, 1000))
        output.add_attachment("cover.jpg", "image/jpeg", cover)
        output.add_attachment("f.ttf", "font/ttf", bytes(16))
        half = {"time_base": Fraction(1, 1000), "metadata": {}}
        output.set_chapters([{"id": n, "start": 1200 * n, "end": 1200 * (n + 1), **half} for n in (0, 1)])
        output.start_encoding()
        line: av.Packet[Any] = av.Packet(b"A line")
        line.stream, line.pts, line.dts, line.duration = text, 100, 100, 500
        output.mux(line)
        write_audio(output, audio, AudioSpec(codec="pcm_s16le"), 2.4)
        for packet in source.demux():
            if packet.size:
                packet.stream = image
                output.mux(packet)
    return path


def test_the_manual_has_a_row_for_each_codec() -> None:
    rows = []
    for codec in CODECS.values():
        quality = "–" if codec.crf is None else "{2} ({0} to {1})".format(*codec.crf)
        cards = " ".join(codec.hardware_encoders) or "–"
        rows.append(
            f"| {codec.name} | {' '.join(codec.suffixes)} | {quality} | {max(codec.depths)} | {cards} |\n"
        )
    assert "".join(rows) in DOCS.read_text(encoding="utf-8")


def _documented(suffix: str) -> dict[str, bool]:
    """What the manual says of a kind of output."""
    rows = [
        [cell.strip() for cell in line.strip("|\n").split("|")]
        for line in DOCS.read_text(encoding="utf-8").splitlines()
        if line.startswith("|")
    ]
    head = next(row for row in rows if row[0] == "Preserved")
    column = next(n for n, cell in enumerate(head) if suffix in re.findall(r"\.?\w+", cell))
    reported = {row[0]: row[column] for row in rows if len(row) == len(head)}
    names = {"levels of HDR10": "HDR10 metadata"}
    return {thing: reported[names.get(thing, thing)] != "–" for thing in THINGS}


@pytest.mark.parametrize("suffix", [*(known.suffix for known in CONTAINERS), ".webp", ".y4m", "folder"])
def test_everything_is_kept_or_a_note_says_that_it_is_not(tmp_path: Path, loaded: Path, suffix: str) -> None:
    output = tmp_path / ("frames" if suffix == "folder" else f"out{suffix}")
    notes = copy(loaded, output)
    images = suffix not in {known.suffix for known in CONTAINERS} or container_for(output).from_zero
    kept = {thing: not images and actual(output) for thing, (actual, _) in THINGS.items()}
    left_out = {
        thing: any(name in note and "omitted" in note for note in notes)
        for thing, (_, name) in THINGS.items()
    }
    assert kept == {thing: not missing for thing, missing in left_out.items()}, notes
    assert kept == _documented(suffix)
