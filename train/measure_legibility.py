"""Measure how legible text remains after stylizing: it is drawn on photographs and read back by OCR.

    python train/measure_legibility.py --styles aozora,cel --open data/open --out letters.json

Words in five fonts, with capitals 12, 16 and 24 pixels high, are drawn on held-out photographs at 540 px,
dark or light to contrast with the background. The result is the fraction of characters that RapidOCR returns
in order. That of the unstylized photographs is the upper bound.
"""

from __future__ import annotations

import argparse
import difflib
import json
import logging
from collections.abc import Sequence
from functools import partial
from pathlib import Path

import matplotlib
import numpy as np
import torch
from measure.images import Apply, load_photos, stylize_image
from numpy.typing import NDArray
from PIL import Image, ImageDraw, ImageFont
from rapidocr import RapidOCR

from scenivid.pixels import to_float, to_pixels

FONTS = ("DejaVuSans", "DejaVuSerif", "DejaVuSansMono", "DejaVuSans-Bold", "STIXGeneral")
HEIGHTS = (12, 16, 24)
WORDS = ("Harbour", "Street", "Bakery", "Station", "Museum", "Garden", "Exit", "Hotel", "Market", "Library")
LINES = 3
"""Lines of text on each photograph."""


def font(name: str, capitals: int) -> ImageFont.FreeTypeFont:
    """The font at the size at which its capitals are that many pixels high."""
    path = Path(matplotlib.get_data_path(), "fonts", "ttf", f"{name}.ttf")
    trial = ImageFont.truetype(str(path), 100)
    top, bottom = trial.getbbox("H")[1::2]
    return ImageFont.truetype(str(path), round(100 * capitals / (bottom - top)))


def draw_text(
    photo: NDArray[np.uint8], typeface: ImageFont.FreeTypeFont, rng: np.random.Generator
) -> tuple[NDArray[np.uint8], str]:
    """Draw a few lines of text on a photograph; return it and the text without spaces."""
    image = Image.fromarray(photo)
    pen, expected = ImageDraw.Draw(image), []
    for line in range(LINES):
        text = " ".join(rng.choice(WORDS, 2)) + f" {rng.integers(10, 99)}"
        box = typeface.getbbox(text)
        x = int(rng.integers(8, max(9, image.width - box[2] - 8)))
        y = int(image.height * (line + 0.5) / LINES)
        under = np.asarray(image.crop((x, y, x + box[2], y + box[3])).convert("L"))
        pen.text((x, y), text, fill=(20, 20, 30) if under.mean() > 120 else (240, 240, 235), font=typeface)
        expected.append(text)
    return np.asarray(image), "".join(expected).replace(" ", "")


def read(reader: RapidOCR, pixels: NDArray[np.uint8]) -> str:
    """Return the recognised text, from top to bottom, without spaces."""
    result = reader(np.ascontiguousarray(pixels[..., ::-1]))
    if result.boxes is None:
        return ""
    order = np.argsort([box[:, 1].mean() for box in result.boxes])
    return "".join(result.txts[index] for index in order).replace(" ", "")


def fraction_read(expected: str, recognised: str) -> float:
    """Return the fraction of the characters of `expected` that occur in `recognised`, in order."""
    blocks = difflib.SequenceMatcher(None, expected, recognised, autojunk=False).get_matching_blocks()
    return sum(block.size for block in blocks) / len(expected)


def legibility(
    stylizers: dict[str, Apply], folder: Path, count: int, heights: Sequence[int]
) -> dict[str, dict[int, list[float]]]:
    """Return the fraction of text that is read on each of `count` photographs, by style and height."""
    reader, rng = RapidOCR(), np.random.default_rng(0)
    photos = load_photos(folder, 540, count=count)
    fractions: dict[str, dict[int, list[float]]] = {
        name: {size: [] for size in heights} for name in stylizers
    }
    for number, (_, photo) in enumerate(photos):
        pixels = to_pixels(photo)[0].permute(1, 2, 0).numpy()
        for size in heights:
            written, expected = draw_text(pixels, font(FONTS[number % len(FONTS)], size), rng)
            image = to_float(torch.from_numpy(written.copy()).permute(2, 0, 1)[None])
            for name, apply in stylizers.items():
                result = to_pixels(apply(image))[0].permute(1, 2, 0).numpy()
                fractions[name][size].append(fraction_read(expected, read(reader, result)))
    return fractions


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--styles", default="aozora,cel,gouache", help="names or files, separated by commas")
    parser.add_argument("--open", type=Path, default=Path("data/open"), help="folder of prepare_open_data.py")
    parser.add_argument("--photos", type=int, default=10, help="held-out photographs")
    parser.add_argument("--out", type=Path, required=True)
    args = parser.parse_args()
    logging.disable(logging.INFO)
    stylizers: dict[str, Apply] = {"photograph": lambda image: image}
    stylizers |= {Path(name).stem: partial(stylize_image, name) for name in args.styles.split(",")}
    fractions = legibility(stylizers, args.open / "heldout", args.photos, HEIGHTS)
    figures = {
        name: {f"{size} px": round(float(np.mean(values)), 3) for size, values in by_size.items()}
        for name, by_size in fractions.items()
    }
    photos = len(fractions["photograph"][HEIGHTS[0]])
    args.out.write_text(json.dumps({"photographs": photos, "share_read": figures}, indent=1) + "\n", "utf-8")
    print(json.dumps(figures, indent=1))


if __name__ == "__main__":
    main()
