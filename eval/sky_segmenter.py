"""Count the sky segmenter's false and missed skies on the everyday photographs that it wasn't trained on.

    PYTHONPATH=train python eval/sky_segmenter.py EVERYDAY [--weights FILE]

EVERYDAY/CREDITS.tsv says which images show sky; those that it leaves undecided don't count. Failures are not
named, so that nobody tunes the model to them.
"""

from __future__ import annotations

import argparse
from collections.abc import Iterable
from pathlib import Path

import numpy as np
from people.labels import read_rgb
from sky.corrections import EVERYDAY, is_held_out
from sky.dataset import read_marks

from scenivid.perception.sky import WEIGHTS, SkySegmenter


def summary(results: Iterable[tuple[bool, bool]]) -> str:
    """The figures, given for each image whether it has sky and whether the segmenter accepted one."""
    accepted: dict[bool, list[bool]] = {False: [], True: []}
    for has_sky, sure in results:
        accepted[has_sky].append(sure)
    false, found = (f"{sum(group)} of {len(group)}" for group in accepted.values())
    return f"false skies: {false}; real skies found: {found}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("everyday", type=Path, help="folder of JPEG images with CREDITS.tsv")
    parser.add_argument("--weights", type=Path, default=WEIGHTS)
    args = parser.parse_args()
    segmenter, results = SkySegmenter(args.weights), []
    for name, has_sky in read_marks(args.everyday).items():
        if is_held_out(name) and has_sky is not None:
            rgb = read_rgb(args.everyday / f"{name.removeprefix(EVERYDAY)}.jpg")
            results.append((has_sky, segmenter(rgb / np.float32(255)).sure))
    print(summary(results))


if __name__ == "__main__":
    main()
