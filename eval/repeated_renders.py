"""Time a first render in `anime`, and the tries that follow it, through the command line.

    python eval/repeated_renders.py CLIP... --out DIR --before CHECKOUT

The figures are processor time with start-up. The first render and the trial of three frames are divided by
those of CHECKOUT, and the other renders by the first. The second must have the bytes of the first.
"""

from __future__ import annotations

import argparse
from dataclasses import replace
from pathlib import Path
from statistics import median

from programs import HERE, stylize

import scenivid
from scenivid.engine.analysis.store import cache_prefix
from scenivid.machine.compiled_cache import analysis_cache

_TRIAL = "--start", "20f", "--duration", "3f"
_COLUMNS = "First, s", "First", "Second", "Other hair", "Trial", "MB a minute"


def measure_clip(clip: Path, out: Path, before: Path) -> list[float]:
    """A value for each of `_COLUMNS`."""

    def render(name: str, *options: str, tree: Path = HERE, is_first: bool = False) -> float:
        program = replace(stylize("anime", "standard", tree, options), reuses_analysis=not is_first)
        return program.used(clip, out / f"{clip.stem}-{name}.mp4").cpu_s

    render("trial", *_TRIAL, tree=before)  # compiles the networks for this frame size
    old_trial = render("trial", *_TRIAL, tree=before)
    render("trial", *_TRIAL)
    old = render("before", tree=before, is_first=True)
    first = render("first", is_first=True)
    (store,) = analysis_cache().folders[0].glob(f"{cache_prefix(clip)}*")
    minutes = float(scenivid.probe(clip).duration or 0) / 60
    megabytes = store.stat().st_size / 1e6
    second = render("second")
    if len({(out / f"{clip.stem}-{name}.mp4").read_bytes() for name in ("first", "second")}) > 1:
        raise RuntimeError(f"{clip}: the second render differs from the first")
    hair = render("hair", "--character", "hair=pink")
    trial = render("trial", *_TRIAL)
    return [first, first / old, second / first, hair / first, trial / old_trial, megabytes / minutes]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="+")
    parser.add_argument("--out", type=Path, required=True)
    parser.add_argument("--before", type=Path, required=True)
    options = parser.parse_args()
    options.out.mkdir(parents=True, exist_ok=True)
    print("| |", " | ".join(_COLUMNS), "|\n|---" + "|--:" * len(_COLUMNS) + "|")
    rows = []
    for clip in options.clips:
        rows.append(measure_clip(clip.resolve(), options.out.resolve(), options.before))
        print(f"| {clip.stem} |", *(f"{value:.2f} |" for value in rows[-1]), flush=True)
    print("| Median |", *(f"{median(column):.2f} |" for column in zip(*rows, strict=True)))


if __name__ == "__main__":
    main()
