"""Cost and fidelity of `--quality` on your own clips, compared with FFmpeg alone and with another version.

    python eval/quality_levels.py CLIP… [--before TREE] [--side 1080] [--frames 60] [--style NAME]

Each clip is scaled to a shorter side of --side. The programs run in turns, and the least processor time of
each counts, because other work on the machine can only add to it. Start-up is measured with a three-frame
clip and subtracted. PSNR (RGB) and E_warp compare `standard` with `best`, both encoded losslessly.
TREE is a checkout of another version: `git worktree add TREE COMMIT`.
"""

from __future__ import annotations

import argparse
import os
import sys
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import fmean

import imageio_ffmpeg
import numpy as np
from benchmarks.clips import excerpt

import scenivid
from scenivid.engine.bench.baselines import ResourceUsage, measure_command
from scenivid.evaluation.lockstep import Window, open_lockstep
from scenivid.evaluation.warping import pair_flow, warp_error
from scenivid.motion.dis import Dis
from scenivid.video.open import probe

HERE = Path(__file__).resolve().parents[1]
QUALITIES = ("best", "standard", "draft")
_START = 3
"""Frames of the clip that measures start-up. A single one would be stylized as an image, with less set-up."""
_MEASURED_AT = 960
"""Longer side at which E_warp is measured, in pixels."""


@dataclass(frozen=True)
class Program:
    """A command, and the checkout in which it runs."""

    words: tuple[str, ...]
    """{source} and {result} are replaced."""
    tree: Path = HERE

    def used(self, source: Path) -> ResourceUsage:
        """Run it on a clip."""
        words = [word.format(source=source, result=source.with_name("out.mp4")) for word in self.words]
        return measure_command(words, os.environ | {"PYTHONPATH": str(self.tree)}, self.tree)


def programs(style: str, before: Path | None) -> dict[str, Program]:
    """FFmpeg first, then the other version and the qualities."""
    x264 = ("-y", "-i", "{source}", "-c:v", "libx264", "-preset", "veryfast", "-crf", "17", "{result}")
    ours = (
        sys.executable,
        *["-m", "scenivid", "stylize", "{source}", "{result}", "--overwrite", "--style"],
        style,
    )
    found = {"FFmpeg": Program((imageio_ffmpeg.get_ffmpeg_exe(), *x264))}
    if before is not None:
        found["before"] = Program(ours, before.resolve())
    return found | {quality: Program((*ours, "--quality", quality)) for quality in QUALITIES}


def costs(
    chosen: Mapping[str, Program], clip: Path, short: Path, frames: int, rounds: int
) -> dict[str, ResourceUsage]:
    """Processor and wall time for each frame of `clip` beyond those of `short`, and the peak memory."""
    runs: dict[tuple[str, Path], list[ResourceUsage]] = {
        (name, path): [] for name in chosen for path in (short, clip)
    }
    for _ in range(rounds):
        for (name, path), used in runs.items():
            used.append(chosen[name].used(path))

    def per_frame(name: str, field: str) -> float:
        whole, start = (min(getattr(used, field) for used in runs[name, path]) for path in (clip, short))
        return float(whole - start) / (frames - _START)

    return {
        name: ResourceUsage(
            per_frame(name, "cpu_s"), per_frame(name, "wall_s"), max(u.peak_mb for u in runs[name, clip])
        )
        for name in chosen
    }


def fidelity(clip: Path, style: str) -> tuple[float, float]:
    """The PSNR of `standard` against `best`, and the ratio of their E_warp."""
    results = [clip.with_name(f"{quality}.y4m") for quality in QUALITIES[:2]]
    for quality, result in zip(QUALITIES, results, strict=False):
        scenivid.stylize(clip, result, scenivid.StylizeSettings(style, overwrite=True, quality=quality))
    with open_lockstep(results, Window()) as together:
        error = fmean(float(np.mean(np.square(moment.frames[0] - moment.frames[1]))) for moment in together)
    flow, sums, last = Dis(), np.zeros(2), None
    with open_lockstep([clip, *results], Window(long_side=_MEASURED_AT)) as together:
        for moment in together:
            grey = np.rint(255 * moment.frames[0].mean(0)).astype(np.uint8)
            if last is not None:
                pair = pair_flow(flow.between(last[0], grey), flow.between(grey, last[0]))
                sums += warp_error(last[1], moment.frames[1:], pair)
            last = grey, moment.frames[1:]
    return -10 * float(np.log10(max(error, 1e-10))), float(sums[1] / sums[0])


def _line(cells: Sequence[str]) -> None:
    print(f"| {' | '.join(cells)} |", flush=True)


def main() -> None:
    """Parse, measure, print a table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="+")
    parser.add_argument("--before", type=Path)
    parser.add_argument("--side", type=int, default=1080)
    parser.add_argument("--frames", type=int, default=60)
    parser.add_argument("--rounds", type=int, default=2)
    parser.add_argument("--style", default="aozora")
    args = parser.parse_args()
    chosen = programs(args.style, args.before)
    others, ratios = list(chosen)[1:], []
    _line(["Clip", "FFmpeg, ms", *(f"{name}: time, fps, MB" for name in others), "PSNR, dB", "E_warp"])
    for source in args.clips:
        info = probe(source)
        scale = args.side / min(info.width, info.height) / 2
        size = 2 * round(info.width * scale), 2 * round(info.height * scale)
        with tempfile.TemporaryDirectory(prefix="scenivid-") as work:
            clip, short = (excerpt(source, Path(work, f"{n}.mp4"), size, n) for n in (args.frames, _START))
            used = costs(chosen, clip, short, args.frames, args.rounds)
            psnr, e_warp = fidelity(clip, args.style)
        ratios.append([used[name].cpu_s / used["FFmpeg"].cpu_s for name in others])
        cells = [
            f"{ratio:.2f}, {1 / used[name].wall_s:.1f}, {used[name].peak_mb:.0f}"
            for name, ratio in zip(others, ratios[-1], strict=True)
        ]
        _line([source.stem, f"{1000 * used['FFmpeg'].cpu_s:.0f}", *cells, f"{psnr:.1f}", f"{e_warp:.2f}"])
    _line(["Mean", "", *(f"{ratio:.2f}" for ratio in np.mean(ratios, 0)), "", ""])


if __name__ == "__main__":
    main()
