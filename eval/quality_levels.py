"""How `--quality standard` compares with `best`, and the timed programs that the other scripts run.

    python eval/quality_levels.py CLIP… [--style NAME…] [--frames 16] [--precision auto]

The command prints the processor time that tile reuse saves; benchmark.py measures what it costs in fidelity.
Clips keep their size, and the times include decoding and encoding. All runs share one process and its
compiled models. Start-up and the first frames are subtracted, because a shot begins with a whole frame.
Clips that are too small for tiles are listed, and left out of the medians. Styles that otherwise reuse no
tiles, because they gain too little, are made to.
"""

from __future__ import annotations

import argparse
import os
import sys
import tempfile
import time
from collections.abc import Sequence
from dataclasses import astuple, dataclass, replace
from pathlib import Path
from statistics import fmean, median
from unittest.mock import patch

import imageio_ffmpeg
import numpy as np
from benchmarks.clips import excerpt
from shot_flicker import measure_videos

from scenivid import StylizeSettings
from scenivid.engine import plan
from scenivid.engine.bench.baselines import ResourceUsage, measure_command
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.run import stylize_cached
from scenivid.evaluation.lockstep import Window, open_lockstep
from scenivid.stages.reuse.stages import Select
from scenivid.video.open import probe

HERE = Path(__file__).resolve().parents[1]
START_FRAMES = 3
"""Frames of the clip that measures start-up. A single one would be stylized as an image, with less set-up."""
_MEASURED_AT = 960
"""Longer side at which E_warp is measured, in pixels."""
_MODELS_PER_STYLE = 4
"""The loaded model, and those compiled for whole frames, bands and tiles."""


@dataclass(frozen=True)
class Program:
    """A command, and the checkout in which it runs."""

    words: tuple[str, ...]
    """{source} and {result} are replaced."""
    tree: Path = HERE
    variables: tuple[tuple[str, str], ...] = ()
    """Additions to the environment."""

    def used(self, source: Path, result: Path | str = "out.mp4") -> ResourceUsage:
        """Run it on a clip, and write the result next to that, or to an absolute path."""
        words = [word.format(source=source, result=source.parent / result) for word in self.words]
        return measure_command(words, os.environ | dict(self.variables, PYTHONPATH=str(self.tree)), self.tree)


@dataclass(frozen=True)
class Cost(ResourceUsage):
    """The times of one frame without start-up, and the peak memory."""

    start_s: float
    """Wall time for a clip of `START_FRAMES`."""

    @classmethod
    def between(cls, start: ResourceUsage, whole: ResourceUsage, frames: int) -> Cost:
        """Subtract a run of `START_FRAMES` from one of `frames`."""
        more = frames - START_FRAMES
        cpu_s = (whole.cpu_s - start.cpu_s) / more
        return cls(cpu_s, (whole.wall_s - start.wall_s) / more, whole.peak_mb, start.wall_s)


def ffmpeg() -> Program:
    """Decoding and encoding alone."""
    x264 = "-y -i {source} -c:v libx264 -preset veryfast -crf 17 {result}"
    return Program((imageio_ffmpeg.get_ffmpeg_exe(), *x264.split()))


def stylize(style: str, quality: str, tree: Path = HERE, options: Sequence[str] = ()) -> Program:
    """`scenivid stylize` in a checkout."""
    words = "-m", "scenivid", "stylize", "{source}", "{result}", "--overwrite"
    return Program((sys.executable, *words, "--style", style, "--quality", quality, *options), tree.resolve())


def costs(
    programs: Sequence[Program], clip: Path, short: Path, frames: int, rounds: int
) -> dict[Program, Cost]:
    """Processor and wall time for each frame of `clip` beyond those of `short`, and the peak memory."""
    runs: dict[tuple[Program, Path], list[ResourceUsage]] = {
        (program, path): [] for program in programs for path in (short, clip)
    }
    for _ in range(rounds):
        for (program, path), used in runs.items():
            used.append(program.used(path))

    def best(used: list[ResourceUsage]) -> ResourceUsage:
        cpu_s, wall_s, peak_mb = zip(*map(astuple, used), strict=True)
        return ResourceUsage(min(cpu_s), min(wall_s), max(peak_mb))

    return {one: Cost.between(best(runs[one, short]), best(runs[one, clip]), frames) for one in programs}


def fidelity(clip: Path, reference: Program, program: Program) -> tuple[float, float]:
    """The PSNR of a program's result against the reference's, and the ratio of their E_warp."""
    results = [clip.with_name(name) for name in ("reference.y4m", "result.y4m")]
    for one, result in zip((reference, program), results, strict=True):
        one.used(clip, result.name)
    with open_lockstep(results, Window()) as together:
        error = fmean(float(np.mean(np.square(moment.frames[0] - moment.frames[1]))) for moment in together)
    _, before, after = measure_videos([clip, *results], Window(long_side=_MEASURED_AT))
    return -10 * float(np.log10(max(error, 1e-10))), after.e_warp / (before.e_warp or np.nan)


@dataclass(frozen=True)
class Timing:
    """The cost of one clip with one set of options."""

    frame_ms: float
    reuses_tiles: bool


def time_frames(cache: ModelCache, start: Path, clip: Path, settings: StylizeSettings) -> Timing:
    """Measure the frames that `clip` has beyond those of `start`."""
    output = clip.with_name("result.mp4")
    stylize_cached(cache, start, output, settings)  # compiles the model for this size
    began = time.process_time()
    stylize_cached(cache, start, output, settings)
    between = time.process_time()
    report = stylize_cached(cache, clip, output, settings)
    seconds = (time.process_time() - between) - (between - began)
    return Timing(1000 * seconds / (report.frames - START_FRAMES), Select.name in report.stages)


def _even_size(clip: Path) -> tuple[int, int]:
    info = probe(clip)
    return info.width // 2 * 2, info.height // 2 * 2


@patch.object(plan, "gains_from_tiles", lambda card, settings: True)
def main() -> None:
    """Print a row for each clip and style, and each style's median."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="+")
    parser.add_argument("--style", nargs="+", default=["aozora", "cel", "gouache"])
    parser.add_argument("--frames", type=int, default=16)
    parser.add_argument("--precision", default="auto")
    args = parser.parse_args()
    if args.frames <= START_FRAMES:
        parser.error(f"--frames must be more than {START_FRAMES}")
    cache = ModelCache(_MODELS_PER_STYLE * len(args.style))
    savings: dict[str, list[float]] = {}
    print("| Clip | Style | Whole frames, ms | Tiles, ms | Saving |")
    for source in sorted(args.clips, key=_even_size):
        with tempfile.TemporaryDirectory(prefix="scenivid-") as work:
            start = excerpt(source, Path(work, "start.mp4"), _even_size(source), START_FRAMES)
            clip = excerpt(source, Path(work, "clip.mp4"), _even_size(source), args.frames)
            for style in args.style:
                settings = StylizeSettings(style=style, precision=args.precision, overwrite=True)
                tiles = time_frames(cache, start, clip, settings)
                if not tiles.reuses_tiles:
                    print(f"| {source.stem} | {style} | {tiles.frame_ms:.0f} | not used | |")
                    continue
                whole = time_frames(cache, start, clip, replace(settings, quality="best"))
                saving = 1 - tiles.frame_ms / whole.frame_ms
                savings.setdefault(style, []).append(saving)
                times = f"{whole.frame_ms:.0f} | {tiles.frame_ms:.0f}"
                print(f"| {source.stem} | {style} | {times} | {saving:.0%} |", flush=True)
    for style, values in savings.items():
        spread = f"from {min(values):.0%} to {max(values):.0%}"
        print(f"{style}: median {median(values):.1%}, {spread}, on {len(values)} clips")


if __name__ == "__main__":
    main()
