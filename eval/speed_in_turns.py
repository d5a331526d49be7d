"""Frames a second of styles, over those of another version, on a machine whose speed comes and goes.

    python eval/speed_in_turns.py --before TREE CLIP… [--styles aozora cel gouache] [--precision fp32]

TREE is a checkout of the other version, which paints with the first of the styles. All runs over a clip
begin together, and each has the machine for a second in its turn while the others are stopped: so all meet
the same machine. Start-up, and the first and last frames, which fill and empty the stages, are left out.
Needs SIGSTOP, which Windows lacks.
"""

from __future__ import annotations

import argparse
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from pathlib import Path

HERE = Path(__file__).resolve().parents[1]
TURN_S = 1.0
LEFT_OUT = 8
"""Frames at either end."""
Turn = tuple[float, float]
_RUN = """
import json, pathlib, sys, time, scenivid
clip, out, style, precision = sys.argv[1:]
settings, marks = scenivid.StylizeSettings(style=style, precision=precision), []
scenivid.stylize(clip, out + ".mp4", settings, lambda done, _: marks.append((done, time.time())))
pathlib.Path(out).write_text(json.dumps(marks))
"""


def rates(clip: Path, runs: Sequence[tuple[Path, str]], precision: str) -> list[float]:
    """Frames a second of each run, which is a checkout and a style."""
    with tempfile.TemporaryDirectory(prefix="scenivid-turns-") as folder, ExitStack() as stack:
        outs, programs = [Path(folder, str(number)) for number in range(len(runs))], []
        for (tree, style), out in zip(runs, outs, strict=True):
            words = [sys.executable, "-c", _RUN, str(clip), str(out), style, precision]
            programs.append(subprocess.Popen(words, cwd=tree, env=os.environ | {"PYTHONPATH": str(tree)}))
            stack.callback(programs[-1].kill)
            programs[-1].send_signal(signal.SIGSTOP)
        turns = _take_turns(programs)
        if any(program.returncode for program in programs):
            raise SystemExit(f"a run over {clip} failed")
        return [rate(json.loads(out.read_text()), own) for out, own in zip(outs, turns, strict=True)]


def _take_turns(programs: Sequence[subprocess.Popen[bytes]]) -> list[list[Turn]]:
    """Let stopped programs run to their ends, and say when each ran."""
    turns: list[list[Turn]] = [[] for _ in programs]
    while any(program.returncode is None for program in programs):
        for program, own in zip(programs, turns, strict=True):
            begin = time.time()
            program.send_signal(signal.SIGCONT)
            with suppress(subprocess.TimeoutExpired):
                program.wait(TURN_S)
            program.send_signal(signal.SIGSTOP)
            own.append((begin, time.time()))
    return turns


def rate(marks: Sequence[tuple[int, float]], turns: Sequence[Turn]) -> float:
    """Frames for each second of a run's turns; `marks` say how many were done at which time."""
    steady = [mark for mark in marks if LEFT_OUT <= mark[0] <= marks[-1][0] - LEFT_OUT]
    if len({done for done, _ in steady}) < 2:
        raise SystemExit(f"take a clip of {5 * LEFT_OUT} frames or more")
    (first, since), (last, until) = steady[0], steady[-1]
    return (last - first) / sum(max(0, min(end, until) - max(begin, since)) for begin, end in turns)


def main() -> None:
    """Parse, measure, print a table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="+")
    parser.add_argument("--before", type=Path, required=True, help="checkout of the other version")
    parser.add_argument("--styles", nargs="+", default=["aozora", "cel", "gouache"])
    parser.add_argument("--precision", default="fp32")
    options = parser.parse_args()
    if not (options.before / "scenivid").is_dir():
        parser.error(f"{options.before} is no checkout: make one with `git worktree add`")
    runs = [(options.before.resolve(), options.styles[0]), *((HERE, style) for style in options.styles)]
    print(f"| | before | {' | '.join(options.styles)} |\n|---|" + "--:|" * len(runs))
    for clip in options.clips:
        before, *now = rates(clip.resolve(), runs, options.precision)
        cells = " | ".join(f"{one:.2f} ({one / before:.2f})" for one in now)
        print(f"| {clip.name} | {before:.2f} | {cells} |", flush=True)


if __name__ == "__main__":
    main()
