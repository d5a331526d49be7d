"""Computes how many of 16 cores a run can keep busy, on a machine with any number of them.

    OMP_NUM_THREADS=1 python eval/stage_balance.py --style scene --style anime A.mp4 B.mp4

The figure is the lower of two upper bounds: the processor time of a run divided by that of its slowest step
for each worker, and divided by the time for which Python's interpreter lock is held. Both ignore the memory's
bandwidth. With an earlier checkout in PYTHONPATH, it measures that.
"""

from __future__ import annotations

import argparse
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from importlib import import_module
from pathlib import Path
from typing import Any
from unittest.mock import patch

from lock_share import LockShare

from scenivid import StylizeSettings
from scenivid.cli.bench.baselines import time_ffmpeg
from scenivid.effects.turns import Turn
from scenivid.engine.build import Request, build
from scenivid.engine.chain import Chain
from scenivid.machine.cores import allocate_threads, use_threads
from scenivid.stages.pipeline import BufferingStage
from scenivid.video.open import open_video

CORES = 16
WARM_UP_FRAMES = 6
"""They load the kernels, and don't count."""


def build_for_many_cores(request: Request) -> Chain:
    """Build the chain of `CORES` cores, but give the libraries one thread, so that none spins."""
    threads = replace(allocate_threads(True, CORES), each=1, filters=1)
    with (
        patch.object(import_module("scenivid.engine.build"), "available_cores", return_value=CORES),
        patch("scenivid.engine.plan.allocate_threads", return_value=threads),
    ):
        return build(request)


def time_steps(chain: Chain, frames: list[Any]) -> tuple[float, dict[str, float]]:
    """Return the processor seconds of all steps, and those of each step for each of its workers."""
    per_worker: dict[str, float] = defaultdict(float)

    @contextmanager
    def timed(name: str, workers: int = 1) -> Iterator[None]:
        start = time.process_time()
        yield
        per_worker[name] += (time.process_time() - start) / workers

    start = time.process_time()
    with patch.object(Turn, "in_order", lambda _, name: timed(name)), use_threads(chain.threads):
        for stage in chain.stages:
            steps: Any = stage.steps() if stage.workers > 1 and hasattr(stage, "steps") else [(stage, False)]
            for number, (run, ordered) in enumerate(steps, 1):
                with timed(f"{stage.name} {number}", 1 if ordered else stage.workers):
                    frames = list(map(run, frames))
            if isinstance(stage, BufferingStage):
                frames = [frame for finished in frames for frame in finished]
    return time.process_time() - start, per_worker


def describe_balance(path: Path, style: str) -> str:
    """Measure a short 8-bit video, all of whose frames fit into memory."""
    with open_video(path) as reader:
        clips = list(reader.stored_clips(1))
        size = reader.info.height, reader.info.width
        settings = StylizeSettings(style)
        chain = build_for_many_cores(Request(settings, size, stored=clips[0].layout, reader=reader))
    frames = list(chain.parts(clips))
    count = len(frames) - WARM_UP_FRAMES
    time_steps(chain, frames[:WARM_UP_FRAMES])
    lock = LockShare()
    with lock.sampling():
        seconds, per_worker = time_steps(chain, frames[WARM_UP_FRAMES:])
    locked = lock.share * seconds
    seconds += time_ffmpeg(path) * count / len(frames)
    slowest = sorted(per_worker.items(), key=lambda item: -item[1])[:3]
    steps = ", ".join(f"{name}: {1000 * value / count:.0f}" for name, value in slowest)
    by_steps, by_lock = seconds / slowest[0][1], seconds / locked
    return (
        f"{min(by_steps, by_lock):.1f} cores; {1000 * seconds / count:.0f} ms for a frame; "
        f"the lock ({locked / seconds:.0%}) allows {by_lock:.1f}, and the steps {by_steps:.1f} ({steps})"
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("videos", type=Path, nargs="+")
    parser.add_argument("--style", action="append")
    arguments = parser.parse_args()
    for style in arguments.style or ["anime"]:
        for path in arguments.videos:
            print(f"{path.stem}, {style}: {describe_balance(path, style)}", flush=True)


if __name__ == "__main__":
    main()
