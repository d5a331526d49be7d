"""Measure styles side by side: shimmer, edge strength, and how well faces and letters are preserved.

    python train/measure_styles.py aozora cel runs/new/gouache.safetensors --photos data/open/heldout \\
        --people data/people --detector face_detection_full_range.tflite

- moved: how much the result changes when the camera moves by fractions of a pixel, divided by the source's
  own change, with each view stylized alone; for a tiled roof, bricks, leaves, and the median over
  photographs. 1 is as stable as the source.
- pulse: how much fixed points of those three change over a pan of 20 pixels, in 8-bit levels, at worst.
- edges: the strongest 5 % of gradients, divided by the photograph's; the median over the same photographs.
- faces: how many faces are still detected, in portraits scaled to 24, 32, 48 and 64 px and in photographs
  from 24 px on; and how many of those from 40 px on have their eyes and mouth in place. It needs --detector.
- letters: the fraction of characters, 12 px high, that OCR reads, compared with the unstylized photograph.

Photographs for `moved` and `edges` are those whose shorter side has 1000 px or more.
"""

from __future__ import annotations

import argparse
import json
import logging
import time
from functools import partial
from pathlib import Path
from statistics import median
from typing import Any

import numpy as np
import torch
from measure.faces import Detector, Pixels, crowd, drift, open_detector, portraits
from measure.images import Apply, load_photos, stylize_image
from measure.shimmer import PAN, TEXTURES, VIEW, as_image, change, pulse, views
from torch import Tensor

from scenivid.pixels import luma, to_float, to_pixels

FACES = 24, 32, 48, 64
"""Widths of the shrunk portraits' faces, in pixels."""
FEATURED = 40
"""Face width, in pixels, from which eyes and mouth must stay in place."""
IN_PLACE = 0.1
"""The fraction of that width by which they may move."""
LETTERS = 12
"""Height of capitals, in pixels."""

LARGE = 1000
"""Shorter side, in pixels, of the photographs that views are made from."""

Column = dict[str, float | str]
"""The metrics of one style, by name."""


def large_photos(folder: Path, count: int) -> list[Any]:
    """Photographs of about twice the size of a view, [H, W, 3] float32 in [0, 1]."""
    height, width = (2 * side for side in VIEW)
    return [as_image(photo[..., :height, :width]) for _, photo in load_photos(folder, height, LARGE, count)]


def strongest_edges(image: Tensor) -> float:
    """Mean of the strongest 5 % of gradients of luma."""
    light = luma(image)
    across, down = light.diff(dim=-1)[..., 1:, :], light.diff(dim=-2)[..., :, 1:]
    gradients = torch.hypot(across, down).flatten()
    return float(gradients.topk(max(1, len(gradients) // 20)).values.mean())


def shimmer_and_edges(
    stylize: Apply, textures: dict[str, list[Tensor]], photos: list[list[Tensor]]
) -> Column:
    """`moved`, `pulse` and `edges`, from the views of each image."""
    row: Column = {}
    for name, frames in textures.items():
        pan = [stylize(view) for view in frames]
        row[f"moved: {name}"] = round(change(pan) / change(frames), 2)
        row[f"pulse: {name}"] = round(pulse(pan), 1)
    if photos:
        results = [[stylize(view) for view in frames] for frames in photos]
        pairs = list(zip(results, photos, strict=True))
        row["moved: photos"] = round(median(change(result) / change(frames) for result, frames in pairs), 2)
        edges = (strongest_edges(result[0]) / strongest_edges(frames[0]) for result, frames in pairs)
        row["edges"] = round(median(edges), 2)
    return row


def faces_kept(stylize: Apply, detect: Detector, people: list[Pixels], photos: list[Pixels]) -> Column:
    """`faces`, as 'kept of all'."""
    images = {f"faces: {width} px": [crowd(people, width)] for width in FACES} if people else {}
    row: Column = {}
    moved: list[float] = []
    for name, group in (images | {"faces: photos": photos}).items():
        found, total = 0, 0
        min_width = FACES[0] if name == "faces: photos" else 0
        for image in group:
            before = [face for face in detect(image) if face.width >= min_width]
            after = detect(_pixels(stylize(_image(image)))) if before else []
            found += len(drift(before, after))
            moved += drift([face for face in before if face.width >= FEATURED], after)
            total += len(before)
        row[name] = f"{found} of {total}"
    row["faces: in place"] = f"{sum(far <= IN_PLACE for far in moved)} of {len(moved)}"
    return row


def _image(pixels: Pixels) -> Tensor:
    return to_float(torch.from_numpy(pixels.copy()).permute(2, 0, 1)[None])


def _pixels(image: Tensor) -> Pixels:
    return np.ascontiguousarray(to_pixels(image)[0].permute(1, 2, 0).numpy())


def table(columns: dict[str, Column]) -> str:
    """One column for each style."""
    rows = list(dict.fromkeys(name for column in columns.values() for name in column))
    lines = [
        ["", *columns],
        *([name, *(str(item.get(name, "")) for item in columns.values())] for name in rows),
    ]
    wide = [max(len(line[index]) for line in lines) for index in range(len(lines[0]))]
    return "\n".join(
        "  ".join([line[0].ljust(wide[0]), *map(str.rjust, line[1:], wide[1:])]) for line in lines
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("styles", nargs="+", help="names or .safetensors files")
    parser.add_argument("--photos", type=Path, default=Path("data/open/heldout"))
    parser.add_argument("--count", type=int, default=8, help="photographs of each kind, at most")
    parser.add_argument(
        "--people", type=Path, nargs="*", default=[], help="folders with people in some pictures"
    )
    parser.add_argument("--detector", type=Path, help="MediaPipe's face_detection_full_range.tflite")
    parser.add_argument("--no-letters", action="store_true", help="leave them out: reading takes longest")
    parser.add_argument("--out", type=Path, help="the figures as JSON")
    args = parser.parse_args()
    logging.disable(logging.INFO)
    began = time.monotonic()
    stylizers: dict[str, Apply] = {name: partial(stylize_image, name) for name in args.styles}
    textures = {name: views(make(), PAN) for name, make in TEXTURES.items()}
    photos = [views(photo, 2) for photo in large_photos(args.photos, args.count)]
    columns = {name: shimmer_and_edges(stylize, textures, photos) for name, stylize in stylizers.items()}
    columns["photograph"] = {f"pulse: {name}": round(pulse(frames), 1) for name, frames in textures.items()}
    if args.detector:
        detect = open_detector(args.detector)
        found = [_pixels(photo) for folder in args.people for _, photo in load_photos(folder, 720)]
        found = [photo for photo in found if detect(photo)]
        people = [item for photo in found for item in portraits(detect, photo)]
        for name, stylize in stylizers.items():
            columns[name] |= faces_kept(stylize, detect, people, found)
    if not args.no_letters:
        from measure_legibility import legibility

        group: dict[str, Apply] = stylizers | {"photograph": lambda image: image}
        for name, by_size in legibility(group, args.photos, args.count, [LETTERS]).items():
            columns[name][f"letters: {LETTERS} px"] = round(float(np.mean(by_size[LETTERS])), 2)
    print(table(columns))
    print(f"{time.monotonic() - began:.0f} s")
    if args.out:
        args.out.write_text(json.dumps(columns, indent=1) + "\n", "utf-8")


if __name__ == "__main__":
    main()
