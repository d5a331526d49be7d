"""The key of the blind sheets of learned styles."""

import json
from types import SimpleNamespace

import numpy as np
from PIL import Image
from scripts import load_script

script = load_script("eval/learned_styles.py")


def test_the_key_names_the_style_of_each_tile_and_lies_outside_the_sheets(tmp_path, monkeypatch):
    def frames(photo, style):
        yield SimpleNamespace(pixels=np.full((4, 6, 3), int(style), np.uint8))

    monkeypatch.setattr(script.scenivid, "frames", frames)
    examples, out = tmp_path / "examples", tmp_path / "sheets"
    examples.mkdir()
    out.mkdir()
    Image.new("RGB", (6, 4)).save(examples / "one.png")
    script.write_sheets([tmp_path / "photo.jpg"], examples, ["50", "100", "150"], out)
    sheet = np.asarray(Image.open(out / "photo.png"))[..., 0]
    shown = {"A": str(sheet[0, -1]), "B": str(sheet[-1, 0]), "C": str(sheet[-1, -1])}
    assert json.loads((tmp_path / "sheets.json").read_text()) == {"photo": shown}
