"""Compare the coherence over seconds of this checkout with that of another, on whole clips of one shot.

    python eval/coherence.py CLIP... --before CHECKOUT --out DIR [--style anime]

Renders in DIR/before and DIR/now are reused; delete them after a change. All figures are percentages.
"""

from __future__ import annotations

import argparse
from collections.abc import Sequence
from pathlib import Path

import cv2
import numpy as np
from programs import HERE, stylize

from scenivid.evaluation.drift import DriftMeter
from scenivid.evaluation.lockstep import Window, dis_flow, open_lockstep
from scenivid.evaluation.popping import PoppingMeter
from scenivid.evaluation.warping import pair_flow, to_bitmap
from scenivid.motion.dis import Dis

_STILL_LEVELS = 10
"""Range over the whole clip within which a pixel of the source is still, after a blur of one pixel."""
_STILL_EROSION = np.ones((5, 5), np.uint8)
_CHANGED_LEVELS = 24
"""Range above which a pixel of the result has changed."""
_PAIR_STEP = 7
"""Popping and lag are measured on one pair of frames in this many. A prime meets each phase of inbetweens."""
_COLUMNS = ("Still pixels that change", "Drift", "Worst drift", "Popping", "Lag")


def measure(videos: Sequence[Path]) -> tuple[float, list[list[float]]]:
    """Return the source's share of still pixels, and the shares of `_COLUMNS` for each other video."""
    flow = dis_flow(Dis())
    meter = PoppingMeter(len(videos))
    with open_lockstep(videos, Window()) as reader:
        drift = DriftMeter(len(videos), reader.rate_hz, flow)
        low = np.full((len(videos), *reader.size, 3), 255, np.uint8)
        high = np.zeros_like(low)
        previous = None
        for current in drift.watch(reader):
            images = np.array([to_bitmap(frame) for frame in current.frames])
            images[0] = cv2.GaussianBlur(images[0], (0, 0), 1)
            low, high = np.minimum(low, images), np.maximum(high, images)
            if previous and current.index % _PAIR_STEP == 0:
                pair = pair_flow(flow(previous, current), flow(current, previous))
                meter.add(current.index, previous.frames, current.frames, pair)
            previous = current
    ranges = (high - low).max(3)
    still = cv2.erode((ranges[0] <= _STILL_LEVELS).view(np.uint8), _STILL_EROSION) > 0
    changed = (ranges[:, still] > _CHANGED_LEVELS).sum(1) / max(1, still.sum())
    figures = zip(changed, drift.tallies, meter.popping, meter.lag, strict=True)
    return float(still.mean()), [
        [share, slow.mean, slow.peak, pops.mean, lag.mean] for share, slow, pops, lag in figures
    ][1:]


def render(clip: Path, style: str, tree: Path, folder: Path) -> Path:
    """Stylize a clip losslessly and with its filmed sky, unless that has been done."""
    result = folder.resolve() / f"{clip.stem}-{style}.mkv"
    if not result.exists():
        folder.mkdir(parents=True, exist_ok=True)
        stylize(style, "standard", tree, ["--sky", "keep", "--codec", "ffv1"]).used(clip.resolve(), result)
    return result


def _print_row(name: str, still: str, figures: Sequence[Sequence[float]]) -> None:
    cells = (f"{100 * before:.3g} → {100 * now:.3g}" for before, now in zip(*figures, strict=True))
    print(f"| {name} | {still} | {' | '.join(cells)} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="+")
    parser.add_argument("--before", type=Path, required=True, help="the other checkout")
    parser.add_argument("--out", type=Path, required=True, help="folder for the renders")
    parser.add_argument("--style", default="scene")
    args = parser.parse_args()
    print(f"| Clip | Still | {' | '.join(_COLUMNS)} |\n|---|--:|{'--:|' * len(_COLUMNS)}")
    rows = []
    for clip in args.clips:
        before = render(clip, args.style, args.before, args.out / "before")
        still, figures = measure([clip, before, render(clip, args.style, HERE, args.out / "now")])
        rows.append(figures)
        _print_row(clip.stem, f"{100 * still:.0f}", figures)
    _print_row("median", "", np.median(rows, 0).tolist())


if __name__ == "__main__":
    main()
