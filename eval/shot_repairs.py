"""Time the repair of one shot through the command line, Python and the HTTP API.

    python eval/shot_repairs.py CLIP... [--shots 10] [--seconds 2] [--style anime]

The clips' beginnings are joined into an edit of 240×426 pixels at 25 fps, and repeated as often as necessary.
Each interface renders that edit whole, then with another exposure in the middle shot, and then unchanged.
The figures are processor seconds. Only those of the command line include the start of a process.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from urllib.request import urlopen

import imageio_ffmpeg
import psutil
import tomli_w
from benchmarks.clips import RATE_HZ
from programs import Program

import scenivid

_FILL = "scale=240:426:force_original_aspect_ratio=increase,crop=240:426,setsar=1"
_POLL_S = 0.5

Entries = list[dict[str, Any]]
Render = Callable[[Entries], float]
"""Updates an interface's output with these entries of `--shots`, and returns the processor seconds."""


def join_edit(clips: list[Path], shots: int, seconds: int, folder: Path) -> Path:
    ffmpeg = [imageio_ffmpeg.get_ffmpeg_exe(), "-nostdin", "-v", "error", "-y"]
    once, edit = str(folder / "once.mp4"), folder / "edit.mp4"
    frames, numbers = seconds * RATE_HZ, range(len(clips))
    graph = "".join(f"[{one}:v]fps={RATE_HZ},trim=end_frame={frames},{_FILL}[v{one}];" for one in numbers)
    graph += "".join(f"[v{one}]" for one in numbers) + f"concat={len(clips)},format=yuv420p"
    inputs = [word for clip in clips for word in ("-i", str(clip))]
    subprocess.run([*ffmpeg, *inputs, "-filter_complex", graph, "-an", once], check=True)
    repeat = "-stream_loop", "-1", "-i", once, "-frames:v", str(shots * frames), "-preset", "veryfast"
    subprocess.run([*ffmpeg, *repeat, str(edit)], check=True)
    return edit


@contextmanager
def through_command(edit: Path, style: str) -> Iterator[Render]:
    file = edit.with_name("shots.toml")
    words = "-m", "scenivid", "stylize", "{source}", "{result}", "--style", style, "--update"

    def render(entries: Entries) -> float:
        file.write_text(tomli_w.dumps({"shot": entries}), encoding="utf-8")
        options = ("--shots", str(file)) if entries else ()
        return Program((sys.executable, *words, *options)).used(edit, "command.mp4").cpu_s

    yield render


@contextmanager
def through_python(edit: Path, style: str) -> Iterator[Render]:
    def render(entries: Entries) -> float:
        began = time.process_time()
        scenivid.stylize(edit, edit.with_name("python.mp4"), style=style, shots=entries, update=True)
        return time.process_time() - began

    yield render


@contextmanager
def through_api(edit: Path, style: str) -> Iterator[Render]:
    home = edit.with_name("server")
    options = "--port", "0", "--no-open", "--home", str(home), "--folder", str(edit.parent)
    command = [sys.executable, "-m", "scenivid", "ui", *options]

    def request(route: str, **fields: Any) -> Any:
        url = (home / "address").read_text(encoding="utf-8").strip() + route
        with urlopen(url, json.dumps(fields).encode() if fields else None) as response:
            return json.load(response)

    def render(entries: Entries) -> float:
        began = _count_cpu_s(server)
        job = request("api/jobs", source=str(edit), style=style, shots=entries)
        while job["state"] in ("queued", "running"):
            time.sleep(_POLL_S)
            job = request(f"api/jobs/{job['id']}")
        if job["state"] != "done":
            raise RuntimeError(job["error"])
        return _count_cpu_s(server) - began

    with psutil.Popen(command, stdout=subprocess.DEVNULL) as server:
        try:
            while not (home / "address").exists():
                if server.poll() is not None:
                    raise RuntimeError("the server didn't start")
                time.sleep(_POLL_S)
            yield render
        finally:
            server.terminate()


def _count_cpu_s(process: psutil.Process) -> float:
    """The processor time of a process and its descendants, including those that have ended."""
    times = (one.cpu_times() for one in (process, *process.children(recursive=True)))
    return float(sum(one.user + one.system + one.children_user + one.children_system for one in times))


INTERFACES = {"command": through_command, "python": through_python, "api": through_api}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="+")
    parser.add_argument("--shots", type=int, default=10)
    parser.add_argument("--seconds", type=int, default=2, help="of each shot")
    parser.add_argument("--style", default="anime")
    parser.add_argument("--through", nargs="+", choices=INTERFACES, default=INTERFACES)
    options = parser.parse_args()
    repair = [{"at": (options.shots // 2 + 0.5) * options.seconds, "exposure": 0.5}]
    with TemporaryDirectory() as folder:
        edit = join_edit(options.clips[: options.shots], options.shots, options.seconds, Path(folder))
        listing = Program((sys.executable, "-m", "scenivid", "shots", "{source}")).used(edit)
        print(f"`scenivid shots`: {listing.cpu_s:.1f}\n")
        print("| | Whole | One shot | Its share, % | Unchanged |\n|---|--:|--:|--:|--:|")
        for name in options.through:
            with INTERFACES[name](edit, options.style) as render:
                whole, one, unchanged = render([]), render(repair), render(repair)
            figures = whole, one, 100 * one / whole, unchanged
            print("|", name, *(f"| {figure:.1f}" for figure in figures), "|", flush=True)


if __name__ == "__main__":
    main()
