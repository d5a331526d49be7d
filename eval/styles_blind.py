"""Write sheets on which a judge matches stylized photos to the paintings that each style was trained on.

    python eval/styles_blind.py PHOTOS --out DIR --style STYLE PAINTINGS --style STYLE PAINTINGS …

DIR receives sets.png, with a lettered row for each folder of paintings, sheet-N.png, with numbered results
beside their photos, and key.json, with the letter of each number. No photo is shown twice, so the judge
can't compare two styles on the same photo.
"""

from __future__ import annotations

import argparse
import json
import random
from collections.abc import Sequence
from pathlib import Path
from string import ascii_uppercase

from gallery import label, save_grid
from PIL import Image, ImageOps

import scenivid

_EXAMPLES = 4
"""Paintings shown of each set."""
_EXAMPLE_SIZE = 360, 240
_RESULT_SIZE = 540, 360
_ROWS = 3


def write_sheets(photos: Sequence[Path], styles: Sequence[tuple[str, str]], out: Path) -> None:
    """Divide the photos evenly and at random among the styles, each given with its folder of paintings."""
    out.mkdir(parents=True, exist_ok=True)
    sets = []
    for letter, (_, folder) in zip(ascii_uppercase, styles, strict=False):
        files = sorted(Path(folder).iterdir())
        shown = [Image.open(files[index * len(files) // _EXAMPLES]) for index in range(_EXAMPLES)]
        sets.append([label(ImageOps.fit(image.convert("RGB"), _EXAMPLE_SIZE), letter) for image in shown])
    save_grid(sets, out / "sets.png")
    order = [index % len(styles) for index in range(len(photos))]
    random.Random(0).shuffle(order)
    rows = [
        [label(_render(photo, "none"), "photo"), label(_render(photo, styles[index][0]), str(number))]
        for number, (photo, index) in enumerate(zip(photos, order, strict=True), 1)
    ]
    for start in range(0, len(rows), _ROWS):
        save_grid(rows[start : start + _ROWS], out / f"sheet-{start // _ROWS + 1}.png")
    key = {number: ascii_uppercase[index] for number, index in enumerate(order, 1)}
    (out / "key.json").write_text(json.dumps(key))


def _render(photo: Path, style: str) -> Image.Image:
    (frame,) = scenivid.frames(photo, style=style)
    return ImageOps.pad(Image.fromarray(frame.pixels), _RESULT_SIZE)


def main() -> None:
    """Parse the command line and write the sheets."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("photos", type=Path, help="folder of held-out JPEG photos")
    parser.add_argument("--out", type=Path, required=True)
    parser.add_argument("--style", nargs=2, action="append", required=True, metavar=("STYLE", "PAINTINGS"))
    parser.add_argument("--count", type=int, default=10, help="photos for each style")
    args = parser.parse_args()
    photos = sorted(args.photos.glob("*.jpg"))
    needed = args.count * len(args.style)
    if len(photos) < needed:
        parser.error(f"{args.photos} has {len(photos)} JPEG files, but {needed} are needed")
    write_sheets(random.Random(0).sample(photos, needed), args.style, args.out)


if __name__ == "__main__":
    main()
