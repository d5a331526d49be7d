"""Compare `scenivid deflicker` with its input, and with the results of other methods.

    python eval/deflicker_comparison.py FOLDER...

Each folder holds one short shot as `source`, its frame-by-frame version as `processed`, and any other
results, as .mp4 or .mkv files of one size and length.
"""

from __future__ import annotations

import argparse
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from controls import Video
from flicker_controls import measure

import scenivid
from scenivid.imaging.filters import sobel_magnitude
from scenivid.video.open import open_video

_CONSISTENCIES = (0.7, 1.0)
_SUFFIXES = (".mp4", ".mkv")


def read(path: Path, **options: Any) -> Video:
    return [frame.pixels for frame in scenivid.frames(path, style="none", **options)]


def sharpness(video: Video) -> float:
    """The mean gradient of luma."""
    lumas = (cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY).astype(np.float32) for frame in video)
    return float(np.mean([sobel_magnitude(luma).mean() for luma in lumas]))


def distance(video: Video, other: Video) -> float:
    """The mean absolute difference, in levels of 255."""
    return float(np.mean([cv2.absdiff(*pair).mean() for pair in zip(video, other, strict=True)]))


def print_rows(folder: Path) -> None:
    """Deflicker a folder's video, and print a row for each result."""
    files = {path.stem: path for path in sorted(folder.glob("*")) if path.suffix in _SUFFIXES}
    if not {"source", "processed"} <= files.keys():
        raise SystemExit(f"{folder} needs videos named source and processed: see --help")
    source, processed = files.pop("source"), files.pop("processed")
    results = {"input": read(processed)} | {name: read(path) for name, path in files.items()}
    for value in _CONSISTENCIES:
        results[f"--consistency {value:g}"] = read(source, painted_film=processed, consistency=value)
    with open_video(source) as reader:
        figures = measure([read(source), *results.values()], float(reader.info.rate_hz))
    for (name, video), row in zip(results.items(), figures, strict=True):
        drift = "unknown" if row["drift"] is None else f"{100 * row['drift']:.2f} %"
        sharp = 100 * sharpness(video) / sharpness(results["input"])
        print(
            f"| {folder.name} | {name} | {drift} | {distance(video, results['input']):.1f} | {sharp:.0f} % |"
        )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("folders", type=Path, nargs="+")
    args = parser.parse_args()
    print("| Clip | Result | Drift | Distance | Sharpness |")
    print("|---|---|--:|--:|--:|")
    for folder in args.folders:
        print_rows(folder)


if __name__ == "__main__":
    main()
