"""Time the repair of one shot, or of one thing, through the command line, Python and the HTTP API.

    python eval/shot_repairs.py CLIP... [--shots 10] [--seconds 2] [--style anime] [--objects VALUE...]

The clips' beginnings are joined into an edit, and repeated as often as necessary. Each interface renders that
edit whole, and then updates it: first with another exposure in the middle shot, and then without a change.
With --face, it is instead updated with that face of the middle shot as somebody else, and then with a dot
that is painted on that shot.
With --objects, it is instead updated with each of these values of --object in turn, where '' stands for none.
Only the first interface follows the thing; the others find its mattes in the cache.

The figures are processor seconds. Only those of the command line include the start of a process.
The peak memory is that of the interface's largest process.
"""

from __future__ import annotations

import argparse
import json
import re
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from itertools import cycle
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from urllib.request import Request, urlopen
from uuid import uuid4

import imageio_ffmpeg
import psutil
import tomli_w
from benchmarks.clips import RATE_HZ
from PIL import Image
from programs import Program

import scenivid

_POLL_S = 0.5


@dataclass(frozen=True)
class Usage:
    cpu_s: float
    peak_mb: float


Options = dict[str, Any]
"""`shots`, `object` and `character`, as Python takes them."""
Render = Callable[[Options], Usage]
"""Updates an interface's output."""


def join_edit(shots: list[Path], seconds: int, width: int, rate_hz: int, folder: Path) -> Path:
    """The edit is upright. Its metadata is unique, so that nothing about it is cached."""
    ffmpeg = [imageio_ffmpeg.get_ffmpeg_exe(), "-nostdin", "-v", "error", "-y"]
    size = f"{width}:{_height_of(width)}"
    fill = f"fps={rate_hz},scale={size}:force_original_aspect_ratio=increase,crop={size},setsar=1"
    cut = "-vf", f"{fill},format=yuv420p", "-frames:v", str(seconds * rate_hz), "-an"
    names = {clip: f"{number}.mp4" for number, clip in enumerate(dict.fromkeys(shots))}
    for clip, name in names.items():
        subprocess.run([*ffmpeg, "-i", clip, *cut, folder / name], check=True)
    listing, edit = folder / "shots.txt", folder / "edit.mp4"
    listing.write_text("".join(f"file {names[clip]}\n" for clip in shots), encoding="utf-8")
    join = "-f", "concat", "-i", listing, "-preset", "veryfast", "-metadata", f"comment={uuid4()}"
    subprocess.run([*ffmpeg, *join, edit], check=True)
    return edit


def list_shots(clips: list[Path], count: int, period: int | None) -> list[Path]:
    """The clips in turn. The first recurs with this period, and the others fill the shots in between."""
    others = cycle(clips[1:])
    return [next(others) if number % (period or len(clips)) else clips[0] for number in range(count)]


@contextmanager
def through_command(edit: Path, style: str) -> Iterator[Render]:
    file = edit.with_name("shots.toml")

    def render(options: Options) -> Usage:
        words = ["-m", "scenivid", "stylize", "{source}", "{result}", "--style", style, "--update"]
        words += [f"--{name}={value}" for name in ("object", "character") for value in options.get(name, ())]
        if entries := options.get("shots"):
            file.write_text(tomli_w.dumps({"shot": entries}), encoding="utf-8")
            words += "--shots", str(file)
        used = Program((sys.executable, *words), reuses_analysis=True).used(edit, "command.mp4")
        return Usage(used.cpu_s, used.peak_mb)

    yield render


@contextmanager
def through_python(edit: Path, style: str) -> Iterator[Render]:
    def render(options: Options) -> Usage:
        began = time.process_time()
        scenivid.stylize(edit, edit.with_name("python.mp4"), style=style, update=True, **options)
        return Usage(time.process_time() - began, _read_peak_mb(psutil.Process()))

    yield render


@contextmanager
def through_api(edit: Path, style: str) -> Iterator[Render]:
    home = edit.with_name("server")
    options = "--port", "0", "--no-open", "--home", str(home), "--folder", str(edit.parent)
    command = [sys.executable, "-m", "scenivid", "ui", *options]

    def request(route: str, file: Path | None = None, **fields: Any) -> Any:
        url = (home / "address").read_text(encoding="utf-8").strip() + route
        body = file.read_bytes() if file else json.dumps(fields).encode() if fields else None
        with urlopen(Request(url, body, method="PUT" if file else None)) as response:
            return json.load(response)

    def upload_keyframe(entry: dict[str, Any]) -> dict[str, Any]:
        if "painted" not in entry:
            return entry
        path, time_s = entry["painted"][0].rsplit("@", 1)
        return entry | {"painted": [f"{request('api/uploads/dot.png', Path(path))['name']}@{time_s}"]}

    def render(options: Options) -> Usage:
        began, peak_mb = _count_cpu_s(server), 0.0
        if "shots" in options:
            options = options | {"shots": list(map(upload_keyframe, options["shots"]))}
        job = request("api/jobs", source=str(edit), style=style, **options)
        while job["state"] in ("queued", "running"):
            time.sleep(_POLL_S)
            peak_mb = max(peak_mb, *map(_read_peak_mb, (server, *server.children(recursive=True))))
            job = request(f"api/jobs/{job['id']}")
        if job["state"] != "done":
            raise RuntimeError(job["error"])
        return Usage(_count_cpu_s(server) - began, peak_mb)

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


def _read_peak_mb(process: psutil.Process) -> float:
    """The peak resident memory so far. It is 0 for a process that has ended, and outside Linux."""
    with suppress(OSError, IndexError):
        status = Path(f"/proc/{process.pid}/status").read_text(encoding="utf-8")
        return int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) / 1024
    return 0.0


def list_steps(options: argparse.Namespace, folder: Path) -> list[tuple[str, Options]]:
    """The title and the options of each update."""
    if options.objects:
        return [(value or "None", {"object": [value] if value else []}) for value in options.objects]
    time_s = (options.shots // 2 + 0.5) * options.seconds
    if not options.face:
        repair = {"shots": [{"at": time_s, "exposure": 0.5}]}
        return [("One shot", repair), ("Unchanged", repair)]
    layer = Image.new("RGBA", (options.width, _height_of(options.width)))
    layer.paste("red", (8, 8, 24, 24))
    layer.save(folder / "dot.png")
    named: Options = {"character": [f"{options.face}@{time_s}:is=other"]}
    retouch = {"at": time_s, "painted": [f"{folder / 'dot.png'}@{time_s}"]}
    return [("Somebody else", named), ("Retouched", named | {"shots": [retouch]})]


def _height_of(width: int) -> int:
    return width * 8 // 9 * 2


INTERFACES = {"command": through_command, "python": through_python, "api": through_api}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="+")
    parser.add_argument("--shots", type=int, default=10)
    parser.add_argument("--seconds", type=int, default=2, help="of each shot")
    parser.add_argument("--period", type=int, help="shots from one use of the first clip to the next")
    parser.add_argument("--width", type=int, default=240)
    parser.add_argument("--rate", type=int, default=RATE_HZ, help="frames per second")
    parser.add_argument("--objects", nargs="+", metavar="VALUE")
    parser.add_argument("--face", metavar="X,Y", help="a point on a face in the middle of the middle shot")
    parser.add_argument("--style", default="anime")
    parser.add_argument("--through", nargs="+", choices=INTERFACES, default=INTERFACES)
    options = parser.parse_args()
    with TemporaryDirectory() as folder:
        steps = [("Whole", {}), *list_steps(options, Path(folder))]
        shots = list_shots(options.clips, options.shots, options.period)
        edit = join_edit(shots, options.seconds, options.width, options.rate, Path(folder))
        listing = Program((sys.executable, "-m", "scenivid", "shots", "{source}")).used(edit)
        print(f"`scenivid shots`: {listing.cpu_s:.1f}\n")
        print("|", *(f"| {title}" for title, _ in steps), "|\n|---" + "|--:" * len(steps) + "|")
        for name in options.through:
            print("|", name, end=" ")
            with INTERFACES[name](edit, options.style) as render:
                for _, step in steps:
                    used = render(step)
                    print(f"| {used.cpu_s:.1f} ({used.peak_mb:.0f} MB)", end=" ", flush=True)
            print("|")


if __name__ == "__main__":
    main()
