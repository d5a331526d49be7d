"""Run the command line on thousands of corrupted files, and report the failures.

    python eval/fuzz.py --cases 3000 --seed 1 --out runs/fuzz

Each case runs in its own process. A signal, a hang, a traceback, an exit status other than 0 and 1, a
leftover file, or frames that are lost without a message is a finding, whose file and log are kept in --out.
`shortened` counts videos that give fewer frames but show no damage, which no program can detect: they were
truncated cleanly, lack entries in their index, or are trimmed by an edit list, as phones do it.
"""

from __future__ import annotations

import argparse
import gc
import json
import os
import shutil
import signal
import sys
import threading
import time
from collections import Counter
from dataclasses import dataclass
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import av
import cv2
import numpy as np
from av.packet import Packet
from fuzz_cases import Case, case, valid_files

from scenivid.cli import main as command_line
from scenivid.machine import atomic
from scenivid.video.container import TEXT_ERRORS

_PRELOADED = (
    "onnxruntime",
    "rich.progress",
    "rich.table",
    "scenivid.cli.commands.styles",
    "scenivid.cli.commands.stylize",
    "scenivid.cli.render",
    "scenivid.cli.progress",
    "scenivid.cluster.split",
    "scenivid.styles.onnx.stylizer",
    "scenivid.styles.zoo",
    "scenivid.weights.torch_file",
)
"""Modules that the cases need, which are imported once, before forking."""
SHORTENED = "shortened"
_LOSS_WORDS = (
    "lost",
    "damage",
    "incomplete",
    "missing",
    "could not be decoded",
    "omitted",
    "dropped",
    "ends",
    "skipped",
)


@dataclass(frozen=True)
class Outcome:
    """How one case ended."""

    finding: str
    """A description of the failure; empty if there was none."""
    status: int
    log_text: str
    seconds: float


def main() -> int:
    """Run the cases, and return 1 if any failed."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--cases", type=int, default=3000)
    parser.add_argument("--first", type=int, default=0, help="begin with this case")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--kind", choices=("video", "still", "weights", "network"), help="only these")
    parser.add_argument("--patience", type=float, default=60, help="seconds until a case counts as hanging")
    parser.add_argument("--out", type=Path, default=Path("runs/fuzz"))
    args = parser.parse_args()
    args.out.mkdir(parents=True, exist_ok=True)
    for name in _PRELOADED:
        import_module(name)
    with TemporaryDirectory(prefix="fuzz-") as scratch:
        (Path(scratch) / "valid").mkdir()
        valid = valid_files(Path(scratch) / "valid")
        valid = [file for file in valid if args.kind in (None, file.kind)]
        gc.collect()  # else cases do it, and wait for threads that only this process has
        gc.freeze()
        counts: Counter[str] = Counter()
        findings = 0
        for index in range(args.first, args.first + args.cases):
            sample = case(valid, args.seed, index)
            outcome = run_case(sample, Path(scratch) / f"{index}", args.patience)
            counts[f"{sample.kind}: {outcome.finding or ('refused' if outcome.status else 'read')}"] += 1
            if outcome.finding:
                findings += outcome.finding != SHORTENED
                save_finding(sample, outcome, args.out / f"{args.seed}-{index}")
                print(f"{index} {sample.name} {sample.mutation}: {outcome.finding}", flush=True)
    for line, count in sorted(counts.items()):
        print(f"{count:6d} {line}")
    print(f"{sum(counts.values())} cases, seed {args.seed}, {findings} findings")
    return int(findings > 0)


def run_case(sample: Case, folder: Path, patience: float) -> Outcome:
    """Run the command line on a case in a child process, and check its output and its files."""
    folder.mkdir()
    try:
        source = folder / sample.name
        source.write_bytes(sample.data)
        arguments, output = command_for(sample, source, folder)
        before = set(folder.rglob("*"))
        began = time.monotonic()
        status, log_text = _in_a_child(arguments, folder.with_name(folder.name + ".said"), patience, folder)
        seconds = time.monotonic() - began
        left = set(folder.rglob("*")) - before - {output}
        if status == 0:  # an installed style, or the record for `--update`
            left -= {path for path in left if {"models", "renders"} & {*path.relative_to(folder).parts}}
        left -= {folder / name for name in ("models", "compiled", "compiled/locks")}  # not their files
        finding = _classify(sample, status, log_text, left, output)
        return Outcome(finding, status, log_text, seconds)
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def command_for(sample: Case, source: Path, folder: Path) -> tuple[list[str], Path]:
    """Return the arguments for a kind of file, and the path of the output."""
    if sample.kind == "weights":
        return ["styles", "import", str(source), "--as", "x"], folder / "models"
    if sample.kind == "network":
        cv2.imwrite(str(folder / "in.png"), np.full((40, 40, 3), 90, np.uint8))
        arguments = [
            "stylize",
            str(folder / "in.png"),
            str(folder / "out.png"),
            "--style",
            str(source),
            "--quiet",
        ]
        return arguments, folder / "out.png"
    output = folder / ("out.png" if sample.kind == "still" else "out.mp4")
    return ["stylize", str(source), str(output), "--style", "none", "--json", "--quiet"], output


def save_finding(sample: Case, outcome: Outcome, folder: Path) -> None:
    """Save the file and the log of a finding."""
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    (folder / sample.name).write_bytes(sample.data)
    (folder / "said.txt").write_text(
        f"{sample.mutation}: {outcome.finding}\n"
        f"status {outcome.status}, {outcome.seconds:.1f} s\n{outcome.log_text}"
    )


def _classify(sample: Case, status: int, log_text: str, left: set[Path], output: Path) -> str:
    if status < 0:
        return "hang" if status == -signal.SIGKILL else f"signal {-status}"
    if "Traceback (most recent call last)" in log_text or "a fault of scenivid" in log_text:
        return "traceback"
    if status not in (0, 1):
        return f"status {status}"
    if left or (status == 1 and output.is_file()):
        return "left over: " + ", ".join(sorted(path.name for path in left | {output}))
    if status == 1 and sum(line.startswith("error: ") for line in log_text.splitlines()) != 1:
        return "no error said"
    if sample.kind == "video" and status == 0:
        report = json.loads(next(line for line in log_text.splitlines() if line.startswith("{")))
        notes = " ".join(report["notes"])
        if report["frames"] < sample.frames and not any(word in notes for word in _LOSS_WORDS):
            declared = int(log_text.rpartition("announced ")[2])
            return SHORTENED if declared <= report["frames"] else "frames lost without a word"
    return ""


def _in_a_child(arguments: list[str], log: Path, patience: float, home: Path) -> tuple[int, str]:
    """Fork and run; return the exit status (negative for a signal, -9 for a hang) and the log."""
    child = os.fork()
    if child == 0:
        _run(arguments, log, home)
    deadline = time.monotonic() + patience
    while True:
        ended, state = os.waitpid(child, os.WNOHANG)
        if ended:
            break
        if time.monotonic() > deadline:
            os.killpg(child, signal.SIGKILL)
            _, state = os.waitpid(child, 0)
            break
        time.sleep(0.01)
    log_text = log.read_text(errors="replace") if log.exists() else ""
    log.unlink(missing_ok=True)
    return os.waitstatus_to_exitcode(state), log_text


def _run(arguments: list[str], log: Path, home: Path) -> None:
    """Run the command line in the child, with its output redirected to `log`, and exit."""
    status = 70
    try:
        os.setsid()
        file = os.open(log, os.O_CREAT | os.O_WRONLY | os.O_APPEND)
        os.dup2(file, 1)
        os.dup2(file, 2)
        sys.stdout = open(1, "w", closefd=False)  # noqa: SIM115 (pytest may have replaced it)
        sys.stderr = open(2, "w", closefd=False, errors="backslashreplace")  # noqa: SIM115
        os.environ["SCENIVID_HOME"] = str(home)
        try:
            command_line(arguments)
        except SystemExit as end:
            status = end.code if isinstance(end.code, int) else 70
        sys.stdout.flush()
        sys.stderr.flush()
        os.write(2, f"\nannounced {_announced(arguments[1])}".encode())
        waiting = [thread.name for thread in threading.enumerate() if thread is not threading.main_thread()]
        if any(not thread.daemon for thread in threading.enumerate() if thread.name in waiting):
            os.write(2, f"Traceback (most recent call last): threads {waiting}".encode())
        atomic.discard_all()
    except BaseException as error:
        os.write(2, f"Traceback (most recent call last): {error!r}".encode())
    os._exit(status)


def _announced(path: str) -> int:
    """Return the number of frames that the file declares or contains; a huge number if it is damaged."""
    try:
        with av.open(path, **TEXT_ERRORS) as file:
            video = file.streams.video[0]
            packets = [packet for packet in file.demux(video) if packet.size]
            rate = float(video.average_rate or 0)
            lasts = float((video.duration or 0) * (video.time_base or 0))
            announced = max(len(packets), video.frames, round(lasts * rate)) - _trimmed(packets)
    except (av.FFmpegError, ValueError, IndexError):
        return 1 << 30
    return 1 << 30 if any(packet.is_corrupt for packet in packets) else announced


def _trimmed(packets: list[Packet[Any]]) -> int:
    """Frames that an edit list leaves out at either end; one that lies far off isn't trimmed but lost."""
    timestamps = [packet.pts for packet in packets if packet.pts is not None and not packet.is_discard]
    if not timestamps:
        return 0
    second = round(1 / (packets[0].time_base or 1))
    near = range(min(timestamps) - second, max(timestamps) + second)
    return sum(packet.is_discard and packet.pts in near for packet in packets)


if __name__ == "__main__":
    sys.exit(main())
