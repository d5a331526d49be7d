"""Compare whole renders of two versions: how they keep the filmed colours, and blind.

    python eval/renders.py CLIP... --results BEFORE AFTER [--blind DIR [--stills N]]

BEFORE and AFTER are folders with a render of each clip, under its name and at its size. The table has the
median gain in L* of filmed blacks (L* below 20, chroma below 8), and the median share of their chroma that
vivid colours keep (chroma above 40), in every fifth frame. --blind also writes:

    N.png      the source and then the two results, in random order, for N stills of each clip
    key.json   for each number, that order and the frame
"""

from __future__ import annotations

import argparse
import json
import random
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
from pathlib import Path

import cv2
import numpy as np
from faces import read_frames
from PIL import Image

_FRAME_STEP = 5
_PIXEL_STEP = 3
_BLACK_LIGHTNESS = 20
_BLACK_CHROMA = 8
_VIVID_CHROMA = 40

Still = tuple[str, Sequence[np.ndarray]]
"""The name of a frame, and its source and results."""


def measure_colours(source: Path, result: Path) -> tuple[np.ndarray, np.ndarray]:
    """The gain in lightness of each black pixel, and the share of its chroma that each vivid one keeps."""
    gains, shares = [], []
    for pair in islice(zip(read_frames(source), read_frames(result), strict=False), 0, None, _FRAME_STEP):
        (lightness, chroma), (new_lightness, new_chroma) = map(_to_lightness_and_chroma, pair)
        gains.append((new_lightness - lightness)[(lightness < _BLACK_LIGHTNESS) & (chroma < _BLACK_CHROMA)])
        is_vivid = chroma > _VIVID_CHROMA
        shares.append(new_chroma[is_vivid] / chroma[is_vivid])
    return np.concatenate(gains), np.concatenate(shares)


def take_stills(clip: Path, folders: Sequence[Path], count: int) -> Iterator[Still]:
    """Frames at even intervals."""
    length = sum(1 for _ in read_frames(folders[0] / clip.name))
    numbers = {(2 * index + 1) * length // (2 * count) for index in range(count)}
    videos = map(read_frames, (clip, *(folder / clip.name for folder in folders)))
    for number, frames in enumerate(zip(*videos, strict=False)):
        if number in numbers:
            yield f"{clip.stem}@{number}", frames


def write_blind(stills: Iterable[Still], versions: Sequence[str], out: Path) -> None:
    """Write each still as one image, with its results in random order."""
    out.mkdir(parents=True, exist_ok=True)
    key = {}
    for number, (name, (source, *results)) in enumerate(stills):
        order = random.sample(range(len(results)), len(results))
        key[number] = {"order": [versions[index] for index in order], "frame": name}
        axis = 1 if source.shape[0] >= source.shape[1] else 0
        panels = np.concatenate([source, *(results[index] for index in order)], axis)
        Image.fromarray(panels).save(out / f"{number}.png", compress_level=1)
    (out / "key.json").write_text(json.dumps(key, indent=1))


def _to_lightness_and_chroma(rgb: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    lightness, a, b = cv2.split(
        cv2.cvtColor(rgb[::_PIXEL_STEP, ::_PIXEL_STEP] / np.float32(255), cv2.COLOR_RGB2Lab)
    )
    return lightness, np.hypot(a, b)


def _format_row(name: str, measured: Sequence[Sequence[np.ndarray]]) -> str:
    cells = [f"{np.median(values):.2f}" if len(values) else "" for version in measured for values in version]
    return f"| {name} | {' | '.join(cells)} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="+")
    parser.add_argument("--results", type=Path, nargs=2, required=True)
    parser.add_argument("--blind", type=Path)
    parser.add_argument("--stills", type=int, default=3)
    options = parser.parse_args()
    print("| Clip | Blacks, before | Vivid colours, before | Blacks | Vivid colours |\n|---|--:|--:|--:|--:|")
    rows = []
    for clip in options.clips:
        rows.append([measure_colours(clip, folder / clip.name) for folder in options.results])
        print(_format_row(clip.stem, rows[-1]))
    pooled = [[np.concatenate([row[version][kind] for row in rows]) for kind in (0, 1)] for version in (0, 1)]
    print(_format_row("all pixels", pooled))
    if options.blind:
        stills = (one for clip in options.clips for one in take_stills(clip, options.results, options.stills))
        write_blind(stills, ("before", "after"), options.blind)


if __name__ == "__main__":
    main()
