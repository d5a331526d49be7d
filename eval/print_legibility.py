"""Count the lines of print on cels that RapidOCR reads in a source, and can still read in its renders.

    python eval/print_legibility.py SOURCE... --results FOLDER... [--step N]

A SOURCE is a video, of which every N-th frame is read, or a photograph. Each FOLDER has a render of it, with
the same stem and size. A line is on a cel if the people parser's subjects cover most of it. Lines that the
matte of the overlays covers, such as captions, don't count, because they are copied.
"""

from __future__ import annotations

import argparse
import difflib
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cache
from itertools import islice
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from faces import read_frames
from overlay_matte import find_matte, reduce_frame
from rapidocr import RapidOCR

from scenivid.perception.matte import Matte, matte_planes, parser_input_size
from scenivid.perception.overlays import overlay_network
from scenivid.perception.people_parser import people_parser

_SURE = 0.9
_LEAST_CHARACTERS = 3
"""The score and the length from which a line of the source counts as read."""
_SAME = 0.8
"""The share of its characters that must be read in the same place of a render, in order."""


@dataclass(frozen=True, eq=False)
class Line:
    """A result of RapidOCR."""

    text: str
    """Its letters and digits, in lower case."""
    score: float
    area: np.ndarray
    """True on its pixels, [H, W]."""


@cache
def _open_reader() -> RapidOCR:
    return RapidOCR(params={"Global.log_level": "error", "EngineConfig.onnxruntime.intra_op_num_threads": 1})


def read_lines(rgb: np.ndarray) -> list[Line]:
    result: Any = _open_reader()(cv2.cvtColor(rgb, cv2.COLOR_RGB2BGR))
    if result.txts is None:
        return []
    lines = []
    for text, score, corners in zip(result.txts, result.scores, result.boxes, strict=True):
        area = cv2.fillPoly(np.zeros(rgb.shape[:2], np.uint8), [corners.astype(np.int32)], 1) > 0
        lines.append(Line("".join(filter(str.isalnum, text.lower())), score, area))
    return lines


def find_print(rgb: np.ndarray) -> list[Line]:
    """The lines of a source that count."""
    lines = [one for one in read_lines(rgb) if one.score >= _SURE and len(one.text) >= _LEAST_CHARACTERS]
    if not lines:
        return []
    small = cv2.resize(rgb, parser_input_size(*rgb.shape[:2])[::-1], interpolation=cv2.INTER_AREA)
    subjects = Matte(*matte_planes(people_parser()(small / np.float32(255)))).subjects
    overlays = find_matte(overlay_network(), reduce_frame(rgb)).astype(np.float32)
    cels, copied = (cv2.resize(one, rgb.shape[1::-1]) for one in (subjects, overlays))
    return [one for one in lines if cels[one.area].mean() > 0.5 and copied[one.area].mean() < 0.25]


def is_legible(line: Line, found: Sequence[Line]) -> bool:
    text = "".join(one.text for one in found if (one.area & line.area).any())
    blocks = difflib.SequenceMatcher(None, line.text, text, autojunk=False).get_matching_blocks()
    return sum(block.size for block in blocks) >= _SAME * len(line.text)


def _read_stills(path: Path, step: int) -> Iterator[np.ndarray]:
    return islice(read_frames(path), 0, None, step)


def measure(source: Path, folders: Sequence[Path], step: int) -> Counter[Path | None]:
    """The number of lines that are legible in each folder; None stands for the source."""
    counts: Counter[Path | None] = Counter()
    paths = source, *(next(folder.glob(f"{source.stem}.[mp][pkn][4vg]")) for folder in folders)
    for rgb, *results in zip(*(_read_stills(path, step) for path in paths), strict=False):
        if not (lines := find_print(rgb)):
            continue
        counts[None] += len(lines)
        for folder, found in zip(folders, map(read_lines, results), strict=True):
            counts[folder] += sum(is_legible(line, found) for line in lines)
    return counts


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("sources", type=Path, nargs="+")
    parser.add_argument("--results", type=Path, nargs="+", required=True, help="with MP4, MKV or PNG files")
    parser.add_argument("--step", type=int, default=7)
    args = parser.parse_args()
    columns = None, *args.results
    print("source", "filmed", *(folder.name for folder in args.results), sep="\t")
    total: Counter[Path | None] = Counter()
    for source in args.sources:
        counts = measure(source, args.results, args.step)
        total += counts
        print(source.stem, *(counts[one] for one in columns), sep="\t", flush=True)
    print("all", *(total[one] for one in columns), sep="\t")


if __name__ == "__main__":
    main()
