"""Count how often `eval flicker` gives the right verdict on the controls of controls.py.

    python eval/flicker_controls.py CLIP...

The controls of a clip go through the command's meters together, so that they share its optical flow.
"""

from __future__ import annotations

import argparse
import json
from collections import deque
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from fractions import Fraction
from itertools import groupby
from pathlib import Path

import numpy as np
from controls import Video, make_controls

from scenivid.evaluation.drift import DriftMeter
from scenivid.evaluation.lockstep import FrameSet, Window, dis_flow, open_lockstep
from scenivid.evaluation.stability import StabilityMeter, compare_cells
from scenivid.evaluation.summary import verdict_rows
from scenivid.evaluation.verdict import find_instabilities
from scenivid.motion.dis import Dis

_PAIR_STEP = 3
"""Flicker is measured on one pair of frames in this many. An odd step meets each phase of a blink."""
_MAX_RATE_HZ = 30


@dataclass(frozen=True)
class Outcome:
    """The figures of one control of one clip."""

    clip: str
    name: str
    truth: str
    strength: str
    is_dim: bool
    figures: dict[str, float | None]

    @property
    def is_right(self) -> bool:
        return self.truth in (find_instabilities(self.figures) or ("stable",))


def measure(videos: Sequence[Video], rate_hz: float) -> list[dict[str, float | None]]:
    """Return the verdict's figures for each video after the first, which is the source of one shot."""
    flow = dis_flow(Dis())

    def read() -> Iterator[FrameSet]:
        for index, images in enumerate(zip(*videos, strict=True)):
            pixels = np.ascontiguousarray(np.moveaxis(np.array(images), 3, 1))
            yield FrameSet(index, pixels / np.float32(255), index / rate_hz)

    stability, drift = StabilityMeter(len(videos)), DriftMeter(len(videos), rate_hz, flow)
    recent = deque[FrameSet](maxlen=2)
    for current in drift.watch(read()):
        if len(recent) == 2 and current.index % _PAIR_STEP == 0:
            stability.add(compare_cells(recent[0], recent[1], current, flow(recent[1], current)))
        recent.append(current)
    names = list(map(str, range(len(videos))))
    rows = list(verdict_rows(names, stability, drift))
    return [{row.key: row.values[name] for row in rows} for name in names[1:]]


def judge_controls(clip: str, frames: Video, rate_hz: float, seed: int = 0) -> Iterator[Outcome]:
    """Measure all controls of a shot."""
    for _, group in groupby(make_controls(frames, rate_hz, seed), lambda control: id(control.source)):
        controls = list(group)
        results = measure([controls[0].source, *(control.render() for control in controls)], rate_hz)
        for control, figures in zip(controls, results, strict=True):
            yield Outcome(clip, control.name, control.truth, control.strength, control.is_dim, figures)


def read_shot(path: Path, seconds: Fraction) -> tuple[Video, float]:
    """Return the beginning of a clip at 360p and at most 30 frames a second, and its frame rate."""
    with open_lockstep([path], Window(duration=seconds)) as reader:
        step = max(1, round(reader.rate_hz / _MAX_RATE_HZ))
        return [one.reduced[0] for one in reader if one.index % step == 0], reader.rate_hz / step


def print_table(outcomes: Sequence[Outcome]) -> None:
    """Print the number of right verdicts for each control, and then each miss that isn't faint."""
    print("| Control | Truth | Plain | Plain, dim and soft | Faint | Faint, dim and soft |")
    print("|---|---|--:|--:|--:|--:|")
    for name, truth in dict.fromkeys((one.name, one.truth) for one in outcomes):
        cells = []
        for variant in ("plain", False), ("plain", True), ("faint", False), ("faint", True):
            rights = [
                one.is_right for one in outcomes if (one.name, one.strength, one.is_dim) == (name, *variant)
            ]
            cells.append(str(sum(rights)) if rights else "")
        print(f"| {name} | {truth} | {' | '.join(cells)} |")
    for one in outcomes:
        if one.strength == "plain" and not one.is_right:
            print(f"miss: {one.clip}, {one.name}{', dim' * one.is_dim}: {one.figures}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="+", help="videos that begin with one shot")
    parser.add_argument("--seconds", type=Fraction, default=Fraction(5, 4), help="length that is used")
    parser.add_argument("--json", type=Path, help="file for all figures")
    args = parser.parse_args()
    outcomes: list[Outcome] = []
    for seed, path in enumerate(args.clips):
        outcomes += judge_controls(path.stem, *read_shot(path, args.seconds), seed)
    print_table(outcomes)
    if args.json:
        args.json.write_text(json.dumps([asdict(one) for one in outcomes]), encoding="utf-8")


if __name__ == "__main__":
    main()
