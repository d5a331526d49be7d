"""eval/compare_stills.py, with mean colours in place of the networks' embeddings."""

from __future__ import annotations

from pathlib import Path

import pytest
from PIL import Image
from scripts import load_script

from scenivid.errors import DataError

pytestmark = pytest.mark.torch


def paint(folder: str, colours: dict[str, str]) -> Path:
    Path(folder).mkdir()
    for name, colour in colours.items():
        Image.new("RGB", (8, 8), colour).save(Path(folder, name))
    return Path(folder)


def test_results_are_matched_by_name_and_none_may_be_missing(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    script = load_script("eval/compare_stills.py")
    for loader in ("load_clip", "load_dino"):
        monkeypatch.setattr(script, loader, lambda device: lambda images: images.mean((2, 3)))
    photos = paint("photos", {"b.png": "red", "c.png": "lime"})
    anime = paint("anime", {"1.png": "blue", "2.png": "blue"})
    copied = paint("copied", {"a.png": "blue", "b.bmp": "red", "c.bmp": "lime"})
    repainted = paint("repainted", {"b.png": "blue", "c.png": "blue"})
    assert script.compare(photos, anime, [copied, repainted]).splitlines()[2:] == [
        "| The photographs | 9.95 | 1.00 |",  # 1000·(1 − exp(−2/200))
        "| copied | 9.95 | 1.00 |",
        "| repainted | 0.00 | 0.00 |",
    ]
    (copied / "c.bmp").unlink()
    with pytest.raises(DataError, match=r"copied lacks results for 1 of the photographs, such as c\.png"):
        script.compare(photos, anime, [copied, repainted])
