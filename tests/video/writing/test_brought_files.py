"""What people bring comes out whole: frames, times, sound, colours, upright, and no note without need.

With SCENIVID_BROUGHT_TABLE=FILE the table is written there as Markdown (eval/container_table.py).
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import av
import numpy as np
import pytest
from device_files import CORNERS, FILES, Brought
from identity import read

from scenivid.engine import StylizeSettings, stylize
from scenivid.video.container import TEXT_ERRORS
from scenivid.video.open import open_video, probe

SETTINGS = StylizeSettings(style="none", device="cpu")


@pytest.fixture(scope="module")
def table() -> Iterator[list[tuple[str, ...]]]:
    rows: list[tuple[str, ...]] = []
    yield rows
    if (target := os.environ.get("SCENIVID_BROUGHT_TABLE")) and rows:
        heads = ("file", "structure", "frames", "length", "sound", "seen as", "notes")
        lines = [heads, ("---",) * len(heads), *rows]
        text = "".join("| " + " | ".join(cells) + " |\n" for cells in lines)
        Path(target).write_text(text, encoding="utf-8")


@pytest.mark.parametrize("brought", FILES, ids=lambda brought: Path(brought.name).stem)
def test_it_comes_out_whole(tmp_path: Path, table: list[tuple[str, ...]], brought: Brought) -> None:
    source, output = tmp_path / brought.name, tmp_path / f"out{brought.output}"
    brought.make(source)
    report = stylize(source, output, replace(SETTINGS, **brought.options))
    assert (report.frames, report.frames_lost) == (brought.frames, 0)
    assert len(report.notes) == len(brought.notes), report.notes
    assert all(any(part in note for note in report.notes) for part in brought.notes), report.notes
    made = probe(output)
    assert (made.width, made.height, made.rotation) == (*brought.size, 0)
    assert made.sample_aspect == probe(source).sample_aspect

    before, after = read(source), read(output)
    assert [time - after.pts[0] for time in after.pts] == pytest.approx(
        [time - before.pts[0] for time in before.pts], abs=1e-3
    )
    if brought.seconds:
        with open_video(output) as reader:
            assert float(reader.info.duration or 0) == pytest.approx(brought.seconds, abs=0.005)
    _check_colours(after.pixels[-1].numpy() / float(65535 if made.bit_depth > 8 else 255), brought)
    assert tuple(track.codec for track in made.audio) == brought.sound
    if brought.sound:
        with av.open(str(output), **TEXT_ERRORS) as file:
            begins = float(next(file.decode(audio=0)).time or 0) - float(after.pts[0])
        assert begins == pytest.approx(brought.late, abs=0.06)

    codec = probe(source)
    structure = f"{codec.codec} {codec.bit_depth} bits, {codec.container.partition(',')[0]}"
    if codec.color.hdr:
        structure += ", HDR"
    heard = ", ".join(brought.sound) or "none"
    seen = f"{made.width}×{made.height}" + (f", turned by {codec.rotation}°" if codec.rotation else "")
    length = f"{brought.seconds:g} s" if brought.seconds else "—"
    row = (brought.name, structure, f"{report.frames}", length, heard, seen, "; ".join(report.notes))
    table.append(row)


def _check_colours(picture: np.ndarray, brought: Brought) -> None:
    """`picture` is [3, H, W] in [0, 1]."""
    height, width = picture.shape[1:]
    spots = [picture[:, y, x] for y in (height // 4, 3 * height // 4) for x in (width // 4, 3 * width // 4)]
    for spot, corner in zip(spots, CORNERS, strict=True):
        wanted = np.array(corner) / 255
        if brought.hdr:  # other lights: hue and order
            assert (spot > spot.max() * 0.6).tolist() == (wanted > 0.5).tolist(), spots
        else:
            assert np.abs(spot - wanted).max() < 0.06, spots
