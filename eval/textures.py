"""Measure the warping error of styles before and after encoding with H.264.

    python eval/textures.py CLIP … [--style cel manga watercolor retro] [--duration 1] [--blur 0] [--keep DIR]

Each cell is E_warp of the output divided by that of the source: lossless, then after encoding. Each clip must
begin with one shot of that duration.
"""

from __future__ import annotations

import argparse
from fractions import Fraction
from itertools import pairwise
from pathlib import Path
from tempfile import TemporaryDirectory

import cv2
import numpy as np

from scenivid import StylizeSettings, Window, stylize
from scenivid.evaluation.lockstep import open_lockstep
from scenivid.evaluation.warping import Frames, pair_flow, warp_error
from scenivid.motion.dis import Dis

LUMA = np.array([0.299, 0.587, 0.114], np.float32)


def warping_errors(clip: Path, outputs: list[Path], duration: Fraction, blur: float = 0) -> list[float]:
    """`E_warp / source` of `scenivid eval flicker` for each output, with one optical flow for all.

    Args:
        blur: standard deviation, in pixels, of a Gaussian blur of the source and the outputs.
    """
    flow, errors = Dis(), []
    with open_lockstep([clip, *outputs], Window(duration=duration)) as together:
        for pair in pairwise(moment.frames for moment in together):
            first, second = (np.rint(255 * np.tensordot(LUMA, one[0], 1)).astype(np.uint8) for one in pair)
            motion = pair_flow(flow.between(first, second), flow.between(second, first))
            errors.append(warp_error(_blurred(pair[0], blur), _blurred(pair[1], blur), motion))
    source, *styled = np.mean(errors, axis=0).tolist()
    return [error / source for error in styled]


def _blurred(frames: Frames, sigma: float) -> Frames:
    if not sigma:
        return frames
    return np.array([[cv2.GaussianBlur(plane, (0, 0), sigma) for plane in frame] for frame in frames])


def main() -> None:
    """Print a Markdown table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="+")
    parser.add_argument("--style", nargs="+", default=["cel", "manga", "watercolor", "retro"])
    parser.add_argument("--duration", type=Fraction, default=Fraction(1), help="in seconds")
    parser.add_argument("--blur", type=float, default=0, help="in pixels; 4 merges halftone dots into tones")
    parser.add_argument("--keep", type=Path, help="an existing folder for the stylized clips")
    args = parser.parse_args()
    print("| Clip |", " | ".join(f"`{style}`" for style in args.style), "|")
    print("|---|" + "--:|" * len(args.style))
    with TemporaryDirectory() as scratch:
        for clip in args.clips:
            outputs = []
            for style in args.style:
                lossless = (args.keep or Path(scratch)) / f"{clip.stem}-{Path(style).stem}.mkv"
                outputs += [lossless, lossless.with_suffix(".mp4")]
                stylize(
                    clip,
                    lossless,
                    StylizeSettings(style, codec="ffv1", duration=args.duration, overwrite=True),
                )
                stylize(lossless, outputs[-1], StylizeSettings("none", codec="h264", overwrite=True))
            ratios = warping_errors(clip, outputs, args.duration, args.blur)
            cells = (f"{one:.2f}, {other:.2f}" for one, other in zip(ratios[::2], ratios[1::2], strict=True))
            print(f"| {clip.stem} |", " | ".join(cells), "|", flush=True)


if __name__ == "__main__":
    main()
