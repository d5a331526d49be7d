"""Time `anime` on whole real videos at their own size, and judge each with `eval flicker --quick`.

    python eval/reels.py CLIP... --out DIR [--before CHECKOUT] [--publish]

DIR receives the renders. With --before, that checkout renders each clip directly afterwards, and the table
also has the ratio of the processor times and the growth of the memory. Start-up is subtracted from all times.
--publish stores the figures for the manual, which `benchmark.py --render` then rewrites.
"""

from __future__ import annotations

import argparse
import re
import time
from pathlib import Path

from benchmark import publish
from benchmarks import results
from benchmarks.clips import excerpt
from programs import START_FRAMES, Cost, Program, ffmpeg, measure_cost, read_log, timed_stylize

import scenivid


def measure_reel(clip: Path, out: Path, before: Path | None) -> results.Row:
    info = scenivid.probe(clip)
    frames = info.frames or 0
    short = excerpt(clip, out / "start.mp4", (info.width, info.height), START_FRAMES)

    def measure(program: Program, folder: str) -> Cost:
        return measure_cost(program, clip, short, frames, out / folder / clip.name)

    baseline, now = measure(ffmpeg(), "ffmpeg"), measure(timed_stylize("anime"), "now")
    render = out / "now" / clip.name
    skipped = sum(map(int, re.findall(r"skipped frames: (\d+)", read_log(render))))
    row = {
        results.INBETWEENS: [100 * skipped / frames],
        "fps": [1 / now.wall_s],
        "CPU, ms": [1000 * now.cpu_s],
        "× FFmpeg": [now.cpu_s / baseline.cpu_s],
        "MB": [now.peak_mb],
    }
    if before:
        old = measure(timed_stylize("anime", before), results.BEFORE)
        row[f"CPU / {results.BEFORE}"] = [now.cpu_s / old.cpu_s]
        row[f"MB − {results.BEFORE}"] = [now.peak_mb - old.peak_mb]
    found = scenivid.evaluate_flicker(clip, render, quick=True, device="cpu").instabilities or ("stable",)
    return row | {verdict: [float(verdict in found)] for verdict in results.VERDICTS}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="+")
    parser.add_argument("--out", type=Path, required=True)
    parser.add_argument("--before", type=Path)
    parser.add_argument("--publish", action="store_true")
    options = parser.parse_args()
    out = options.out.resolve()
    out.mkdir(parents=True, exist_ok=True)
    began = time.perf_counter()
    figures = {}
    for clip in options.clips:
        figures[clip.stem] = measure_reel(clip.resolve(), out, options.before)
        print(results.section_table(results.REELS, figures), end="\n\n", flush=True)
    if options.publish:
        publish(figures, results.REELS, options.before, time.perf_counter() - began)


if __name__ == "__main__":
    main()
