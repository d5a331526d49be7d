"""The timed programs that the other scripts run."""

from __future__ import annotations

import os
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import imageio_ffmpeg

from scenivid.cli.bench.baselines import ResourceUsage, measure_command
from scenivid.engine.analysis.store import forget_source

HERE = Path(__file__).resolve().parents[1]
START_FRAMES = 3
"""Frames of the clip that measures start-up. A single one would be stylized as an image, with less set-up."""
_LOG = "{result}.log"


@dataclass(frozen=True)
class Program:
    """A command, and the checkout in which it runs."""

    words: tuple[str, ...]
    """{source} and {result} are replaced."""
    tree: Path = HERE
    variables: tuple[tuple[str, str], ...] = ()
    """Additions to the environment."""
    reuses_analysis: bool = False
    """Whether it finds what earlier runs have cached about its source. Otherwise, it is a first render."""

    def used(self, source: Path, result: Path | str = "out.mp4") -> ResourceUsage:
        """Run it on a clip, and write the result next to that, or to an absolute path."""
        if not self.reuses_analysis:
            forget_source(source)
        words = [word.format(source=source, result=source.parent / result) for word in self.words]
        # Without cached bytecode, which an installation has, start-up would include compiling every module.
        variables = dict(self.variables, PYTHONPATH=str(self.tree), PYTHONDONTWRITEBYTECODE="")
        return measure_command(words, os.environ | variables, self.tree)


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


def timed_stylize(style: str, tree: Path = HERE) -> Program:
    """`scenivid stylize` with a log, from which `measure_cost` sees whether it has compiled kernels."""
    return stylize(style, "standard", tree, ["--verbose", "--log-file", _LOG])


def draw_photos(tree: Path, *options: str) -> Program:
    """`scenivid batch` in `anime` on a folder of photographs, in a checkout."""
    words = "-m", "scenivid", "batch", "{source}", "{result}", "--style", "anime", "--as", "pictures"
    return Program((sys.executable, *words, *options), tree.resolve())


def measure_cost(program: Program, whole: Path, short: Path, frames: int, result: Path) -> Cost:
    """Time a program on clips of `frames` and of `START_FRAMES`. Its render of `whole` stays in `result`."""
    result.parent.mkdir(exist_ok=True)
    start, used = (_run_compiled(program, clip, result) for clip in (short, whole))
    return Cost.between(start, used, frames)


def read_log(result: Path) -> str:
    """What `timed_stylize` has logged while it wrote a result."""
    return Path(_LOG.format(result=result)).read_text(encoding="utf-8")


def _run_compiled(program: Program, clip: Path, result: Path) -> ResourceUsage:
    """Run a program, and again if it had to compile kernels. A longer clip can need more of them."""
    for _ in range(2):
        Path(_LOG.format(result=result)).write_bytes(b"")
        used = program.used(clip, result)
        if "Compiling kernels" not in read_log(result):
            return used
    raise RuntimeError(
        f"{program.tree} compiles kernels in every run: set NUMBA_CACHE_DIR to a writable folder"
    )
