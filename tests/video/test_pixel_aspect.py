"""Footage whose pixels aren't square keeps its shape in folders of frames, and from there on."""

from __future__ import annotations

from fractions import Fraction
from pathlib import Path

import make_clips
import numpy as np
import pytest
from identity import copy
from PIL import Image

from scenivid.video.headers.pixel_aspect import read_pixel_aspect
from scenivid.video.open import probe

SHAPE = Fraction(4, 3)


@pytest.mark.parametrize("suffix", [".png", ".jpg", ".tif", ".bmp"])
def test_frames_carry_the_shape_there_and_back(tmp_path: Path, suffix: str) -> None:
    made = make_clips.anamorphic(tmp_path / "in.mp4")
    assert probe(made.path).sample_aspect == SHAPE
    notes = copy(made.path, tmp_path / "frames" / f"%03d{suffix}")
    assert not any("pixel aspect ratio" in note for note in notes)
    assert probe(tmp_path / "frames" / f"001{suffix}").sample_aspect == SHAPE
    copy(tmp_path / "frames" / f"%03d{suffix}", tmp_path / "back.mp4")
    assert probe(tmp_path / "back.mp4").sample_aspect == SHAPE
    copy(tmp_path / "frames" / f"001{suffix}", tmp_path / "one.png")
    assert probe(tmp_path / "one.png").sample_aspect == SHAPE


def test_where_there_is_no_place_for_it_a_note_says_so(tmp_path: Path) -> None:
    made = make_clips.anamorphic(tmp_path / "in.mp4")
    for output in ("frames/%03d.webp", "moving.webp", "moving.gif"):
        (note,) = [note for note in copy(made.path, tmp_path / output) if "pixel aspect ratio 4:3" in note]
        assert f".{output.rpartition('.')[2]}" in note


@pytest.mark.parametrize("suffix", [".png", ".jpg", ".tif", ".bmp"])
def test_the_resolution_of_a_scan_gives_the_shape(tmp_path: Path, suffix: str) -> None:
    image = Image.fromarray(np.zeros((8, 8, 3), np.uint8))
    for dpi, shape in (((300, 300), 1), ((72, 72.1), 1), ((0, 72), 1), ((300, 600), 2), ((1, 9999), 1)):
        image.save(tmp_path / f"in{suffix}", dpi=dpi)
        assert read_pixel_aspect(tmp_path / f"in{suffix}") == shape


def test_other_files_have_square_pixels(tmp_path: Path) -> None:
    (tmp_path / "no.png").write_bytes(b"no picture")
    assert read_pixel_aspect(tmp_path / "no.png") == read_pixel_aspect(tmp_path / "nothing.png") == 1
