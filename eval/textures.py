"""Measure the warping error of styles after encoding with H.264, and their processor time.

    python eval/textures.py CLIP … [--style aozora manga watercolor retro] [--duration 1] [--keep DIR]

Each cell is E_warp of the decoded output divided by that of the source. The value in brackets is measured at
an eighth of the size, where halftone dots have merged into tones. The last column is the processor time of
the runs, relative to that of the first style.
"""

from __future__ import annotations

import argparse
import time
from fractions import Fraction
from pathlib import Path
from tempfile import TemporaryDirectory

from scenivid import StylizeSettings, stylize
from scenivid.evaluation.flicker import FlickerSettings, evaluate_flicker


def warping_errors(clip: Path, output: Path, duration: Fraction) -> str:
    """One cell of the table."""
    ratios, long_side = [], None
    for _ in range(2):
        settings = FlickerSettings(device="cpu", duration=duration, long_side=long_side, perceptual=False)
        report = evaluate_flicker(clip, output, settings=settings)
        ratios.append(next(row for row in report.rows if row.key == "e_warp_over_source").values["output"])
        long_side = max(report.width, report.height) // 8
    return "{:.2f} ({:.2f})".format(*ratios)


def main() -> None:
    """Print a Markdown table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="+")
    parser.add_argument("--style", nargs="+", default=["aozora", "manga", "watercolor", "retro"])
    parser.add_argument("--duration", type=Fraction, default=Fraction(1), help="in seconds")
    parser.add_argument("--keep", type=Path, help="an existing folder for the stylized clips")
    args = parser.parse_args()
    print("| Style |", " | ".join(clip.stem for clip in args.clips), "| Time |")
    print("|---|" + "--:|" * (len(args.clips) + 1))
    seconds = dict.fromkeys(args.style, 0.0)
    with TemporaryDirectory() as scratch:
        for style in args.style:
            cells = []
            for clip in args.clips:
                output = (args.keep or Path(scratch)) / f"{clip.stem}-{Path(style).stem}.mp4"
                began = time.process_time()
                stylize(clip, output, StylizeSettings(style, duration=args.duration, overwrite=True))
                seconds[style] += time.process_time() - began
                cells.append(warping_errors(clip, output, args.duration))
            cost = seconds[style] / seconds[args.style[0]]
            print(f"| `{style}` |", " | ".join(cells), f"| {cost:.2f} |", flush=True)


if __name__ == "__main__":
    main()
