"""Time a first render in `anime`, and the tries that follow it.

    python eval/repeated_renders.py CLIP... --out DIR --before CHECKOUT

The figures are processor time with start-up. The first render and the trial of three frames are divided by
those of CHECKOUT, and the other renders by the first. The second must have the bytes of the first.
Run `scenivid weights fetch faces` in both checkouts first, since 2.1 has its scene model in another folder.
With `--interfaces`, a first render and one with another hair colour are timed in Python and the HTTP API.
"""

from __future__ import annotations

import argparse
from dataclasses import replace
from functools import partial
from pathlib import Path
from shutil import copy
from statistics import median
from tempfile import TemporaryDirectory

from programs import HERE, stylize
from shot_repairs import through_api, through_python

import scenivid
from scenivid.engine.analysis.store import cache_prefix, forget_source
from scenivid.machine.compiled_cache import analysis_cache

_TRIAL = "--start", "20f", "--duration", "3f"
_COLUMNS = "First, s", "First", "Second", "Other hair", "Trial", "MB a minute"
_INTERFACE_COLUMNS = "Python, s", "Other hair", "HTTP API, s", "Other hair"


def measure_clip(clip: Path, out: Path, before: Path) -> list[float]:
    """A value for each of `_COLUMNS`."""

    def render(name: str, *options: str, tree: Path = HERE, is_first: bool = False) -> float:
        program = replace(stylize("anime", "standard", tree, options), reuses_analysis=not is_first)
        return program.used(clip, out / f"{clip.stem}-{name}.mp4").cpu_s

    for tree in before, HERE:  # compiles the kernels and the networks for this frame size
        render("trial", "--duration", "3f", tree=tree)
    old = render("before", tree=before, is_first=True)
    old_trial = render("trial", *_TRIAL, tree=before)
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


def measure_interfaces(clip: Path, out: Path) -> list[float]:
    """The seconds of a first render and the ratio of the next, for Python and for the HTTP API."""
    values: list[float] = []
    for interface in through_python, through_api:
        forget_source(clip)
        with TemporaryDirectory(dir=out) as folder, interface(Path(copy(clip, folder)), "anime") as render:
            first = render({}).cpu_s
            values += first, render({"character": ["hair=pink"]}).cpu_s / first
    return values


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="+")
    parser.add_argument("--out", type=Path, required=True)
    kind = parser.add_mutually_exclusive_group(required=True)
    kind.add_argument("--before", type=Path)
    kind.add_argument("--interfaces", action="store_true")
    options = parser.parse_args()
    options.out.mkdir(parents=True, exist_ok=True)
    columns = _INTERFACE_COLUMNS if options.interfaces else _COLUMNS
    measure = measure_interfaces if options.interfaces else partial(measure_clip, before=options.before)
    print("| |", " | ".join(columns), "|\n|---" + "|--:" * len(columns) + "|")
    rows = []
    for clip in options.clips:
        rows.append(measure(clip.resolve(), options.out.resolve()))
        print(f"| {clip.stem} |", *(f"{value:.2f} |" for value in rows[-1]), flush=True)
    print("| Median |", *(f"{median(column):.2f} |" for column in zip(*rows, strict=True)))


if __name__ == "__main__":
    main()
