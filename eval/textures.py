"""Measure the warping error of styles after encoding, and their processor time.

    python eval/textures.py CLIP … [--style aozora manga watercolor retro] [--codec ffv1] [--keep DIR]

Each cell is E_warp of the decoded output divided by that of the source. The value in brackets is measured at
a width of 96 pixels, where halftone dots have merged into tones. The last column is the processor time of
the runs, relative to that of the first style.
"""

from __future__ import annotations

import argparse
import time
from fractions import Fraction
from itertools import pairwise
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np

from scenivid import StylizeSettings, stylize
from scenivid.evaluation.lockstep import Window, open_together
from scenivid.evaluation.warping import pair_flow, warp_error
from scenivid.flow.dis import Dis

LUMA = np.array([0.299, 0.587, 0.114], np.float32)


def warping_error(clip: Path, output: Path, window: Window) -> float:
    """`E_warp / source` as `scenivid eval flicker` computes it for one shot, without its slower metrics."""
    flow, errors = Dis(), []
    with open_together([clip, output], window) as together:
        for before, now in pairwise(moment.frames for moment in together):
            first, second = (
                np.rint(255 * np.tensordot(LUMA, one[0], 1)).astype(np.uint8) for one in (before, now)
            )
            errors.append(
                warp_error(before, now, pair_flow(flow.between(first, second), flow.between(second, first)))
            )
    source, styled = np.mean(errors, axis=0)
    return float(styled / source)


def main() -> None:
    """Print a Markdown table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="+")
    parser.add_argument("--style", nargs="+", default=["aozora", "manga", "watercolor", "retro"])
    parser.add_argument("--duration", type=Fraction, default=Fraction(1), help="in seconds")
    parser.add_argument("--codec", default="h264", help="ffv1 is lossless")
    parser.add_argument("--keep", type=Path, help="an existing folder for the stylized clips")
    args = parser.parse_args()
    print("| Style |", " | ".join(clip.stem for clip in args.clips), "| Time |")
    print("|---|" + "--:|" * (len(args.clips) + 1))
    seconds = dict.fromkeys(args.style, 0.0)
    with TemporaryDirectory() as scratch:
        for style in args.style:
            cells = []
            for clip in args.clips:
                output = (args.keep or Path(scratch)) / f"{clip.stem}-{Path(style).stem}.mkv"
                began = time.process_time()
                stylize(
                    clip,
                    output,
                    StylizeSettings(style, codec=args.codec, duration=args.duration, overwrite=True),
                )
                seconds[style] += time.process_time() - began
                ratios = (
                    warping_error(clip, output, Window(None, args.duration, None, side))
                    for side in (None, 96)
                )
                cells.append("{:.2f} ({:.2f})".format(*ratios))
            cost = seconds[style] / seconds[args.style[0]]
            print(f"| `{style}` |", " | ".join(cells), f"| {cost:.2f} |", flush=True)


if __name__ == "__main__":
    main()
