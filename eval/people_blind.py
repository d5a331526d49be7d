"""Draw the photographs of the person colour model's test set with two versions, for a blind comparison.

    PYTHONPATH=train python eval/people_blind.py DATA --before CHECKOUT --out DIR

The largest dark-skinned heads are chosen, and as many of the others. DIR receives the whole results, which a
later run reuses, and:

    blind-*.png   numbered rows with the source, and then the two results in random order
    key.json      for each number, that order and the head's model-labelled tone
"""

from __future__ import annotations

import argparse
import json
import random
import shutil
import sys
from pathlib import Path

from person_colours.heads import LabelledHead, read_heads
from PIL import Image, ImageDraw
from programs import HERE, Program

_DARK_FROM = 6
"""The first tone of the darker half."""
_HEADS_PER_HALF = 30
_CROP_HEIGHTS = 2.8
"""The side of a crop, in heights of the face."""
_PANEL_PX = 400
_ROWS = 2


def choose_heads() -> list[LabelledHead]:
    """The heads in a random order. Those of clips are left out, since the clips guided the drawing."""
    heads = [head for head in read_heads("test") if head.file.endswith(".jpg")]
    heads.sort(key=lambda head: head.box[1] - head.box[3])
    dark = [head for head in heads if head.tone >= _DARK_FROM]
    light = [head for head in heads if head.tone < _DARK_FROM]
    chosen = dark[:_HEADS_PER_HALF] + light[:_HEADS_PER_HALF]
    return random.Random(0).sample(chosen, len(chosen))


def crop_head(folder: Path, head: LabelledHead) -> Image.Image:
    left, top, right, bottom = head.box
    x, y = (left + right) / 2, (top + bottom) / 2
    with Image.open(next(folder.glob(f"{Path(head.file).stem}.*"))) as image:
        radius = min(_CROP_HEIGHTS * (bottom - top), max(image.size)) / 2
        crop = image.crop((x - radius, y - radius, x + radius, y + radius))
    return crop.resize((_PANEL_PX, _PANEL_PX), Image.Resampling.LANCZOS)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("--before", type=Path, required=True)
    parser.add_argument("--out", type=Path, required=True)
    options = parser.parse_args()
    out = options.out.resolve()
    heads = choose_heads()
    (out / "source").mkdir(parents=True, exist_ok=True)
    for head in heads:
        shutil.copyfile(options.data / head.file, out / "source" / Path(head.file).name)
    trees = {"before": options.before.resolve(), "now": HERE}
    words = (
        sys.executable,
        "-m",
        "scenivid",
        "batch",
        "{source}",
        "{result}",
        "--style",
        "anime",
        "--as",
        "pictures",
    )
    for name, tree in trees.items():
        if not (out / name).is_dir():
            Program(words, tree).used(out / "source", out / name)

    rng = random.Random()
    key = {}
    for first in range(0, len(heads), _ROWS):
        sheet = Image.new("RGB", (3 * _PANEL_PX, _ROWS * _PANEL_PX))
        for row, head in enumerate(heads[first : first + _ROWS]):
            order = rng.sample(list(trees), len(trees))
            key[first + row] = {"order": order, "tone": head.tone, "file": head.file}
            for column, name in enumerate(("source", *order)):
                sheet.paste(crop_head(out / name, head), (column * _PANEL_PX, row * _PANEL_PX))
            label = str(first + row)
            ImageDraw.Draw(sheet).text(
                (4, row * _PANEL_PX), label, font_size=24, stroke_width=2, stroke_fill="black"
            )
        sheet.save(out / f"blind-{first:02}.png", compress_level=1)
    (out / "key.json").write_text(json.dumps(key, indent=1))


if __name__ == "__main__":
    main()
