"""Measure where the skin's paint lands in two versions: how much misses people, and how much limbs keep.

    python eval/people_paint.py SET... --before CHECKOUT --out DIR [--size 360p]

SET/source holds photographs or clips, and SET/people their masks, which are not 0 on people: NAME.png for a
photograph, and NAME.FRAME.png for frames of a clip. The skin is painted green. Limbs are what the people
parser takes for skin outside the face, within the mask. DIR receives the results, which a later run reuses.
"""

from __future__ import annotations

import argparse
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import islice
from pathlib import Path

import av
import cv2
import numpy as np
from programs import HERE, draw_photos

from scenivid.imaging.filters import square_kernel
from scenivid.perception.matte import parser_input_size
from scenivid.perception.people_parser import SKIN, people_parser

_PAINT = "skin=#00e000"
_GREEN = 0.4
"""The share of a pixel's green by which it must exceed red and blue, and exceed the source's share too."""
_BLACK = 20
"""Added to the green before that division, in 8-bit levels."""
_BORDER = 0.01
"""The tolerance of a mask's border, as a share of the shorter side."""
_TONES = {"dark": 0, "medium": 45, "light": 60}
"""The median L* of the filmed limbs from which each group begins."""


def read_frame(folder: Path, mask: Path) -> np.ndarray:
    """The RGB image in a folder to which a mask belongs."""
    name, _, number = mask.stem.partition(".")
    with av.open(next(folder.glob(f"{name}.*"))) as file:
        return next(islice(file.decode(video=0), int(number or 0), None)).to_ndarray(format="rgb24")


def find_paint(result: np.ndarray, source: np.ndarray) -> np.ndarray:
    """True where the result is green, unlike its source."""
    drawn, filmed = (
        (one[..., 1] - one[..., ::2].max(2).astype(float)) / (one[..., 1].astype(float) + _BLACK)
        for one in (result, source)
    )
    return np.asarray(drawn - filmed.clip(0) / 2 > _GREEN)


def count_pixels(folder: Path, results: Sequence[Path]) -> Iterator[tuple[str, list[int]]]:
    """For each mask, the rows to which it adds, with the counts that `main` divides."""
    for path in sorted((folder / "people").glob("*.png")):
        images = [read_frame(one, path) for one in results]
        size = images[0].shape[1::-1]
        source = cv2.resize(read_frame(folder / "source", path), size, interpolation=cv2.INTER_AREA)
        mask = np.asarray(np.asarray(cv2.imread(str(path))).any(2), np.float32)
        people = (cv2.resize(mask, size) > 0.5).astype(np.uint8)
        outside = cv2.dilate(people, square_kernel(_BORDER * min(size))) == 0
        small = cv2.resize(source, parser_input_size(*size[::-1])[::-1]).astype(np.float32) / np.float32(255)
        limbs = (cv2.resize(people_parser()(small)[SKIN], size) > 0.5) & (people > 0)
        before, now = (find_paint(one, source) for one in images)
        parts = outside, outside & before, outside & now, limbs & before, limbs & now, limbs & before & now
        counts = [int(part.sum()) for part in parts]
        yield "all", counts
        if "." in path.stem:
            yield path.stem.partition(".")[0], counts
        if limbs.any():
            lightness = np.median(cv2.cvtColor(source / np.float32(255), cv2.COLOR_RGB2Lab)[limbs, 0])
            yield [f"all, {name}" for name, start in _TONES.items() if lightness >= start][-1], counts


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("sets", type=Path, nargs="+")
    parser.add_argument("--before", type=Path, required=True)
    parser.add_argument("--out", type=Path, required=True)
    parser.add_argument("--size", default="source", help="as in `scenivid stylize`")
    options = parser.parse_args()
    drawing = "--sky", "keep", "--character", _PAINT, "--size", options.size
    print("| Set | Part | Images | Paint outside people | Paint on limbs, now ÷ before | Kept in place |")
    print("|---|---|--:|--:|--:|--:|")
    for folder in options.sets:
        results = [options.out.resolve() / version / folder.name for version in ("before", "now")]
        for tree, result in zip((options.before, HERE), results, strict=True):
            if not result.is_dir():
                draw_photos(tree, *drawing).used(folder.resolve() / "source", result)
        rows = defaultdict(list)
        for name, counts in count_pixels(folder, results):
            rows[name].append(counts)
        for name, images in sorted(rows.items()):
            outside, spilt_before, spilt_now, before, now, kept = np.sum(images, 0)
            spilt = f"{spilt_before / outside:.2%} → {spilt_now / outside:.2%}"
            limbs = f"{now / before:.1%} | {kept / before:.1%}" if before else "– | –"
            print(f"| {folder.name} | {name} | {len(images)} | {spilt} | {limbs} |")


if __name__ == "__main__":
    main()
