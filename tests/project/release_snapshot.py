"""Stores what a release offers and writes, for test_release_snapshots.py. Run it once for each release.

    python tests/project/release_snapshot.py

tests/formats/VERSION.txt lists the options, public names, parameters and routes of the last release only.
VERSION.tar.xz holds a stopped run, a web UI job and a keyframe cache, in which HERE stands for their folder.
"""

import inspect
import os
import sys
import tarfile
import tempfile
import time
from contextlib import chdir, contextmanager, suppress
from importlib.metadata import version
from pathlib import Path
from unittest.mock import patch

import click
from fastapi.testclient import TestClient
from PIL import Image, ImageOps

import scenivid
from scenivid.cli import cli
from scenivid.stages.shots import SegmentLengths
from scenivid.ui.server import ServerSettings, build_app
from scenivid.ui.service import open_service

ROOT = Path(__file__).resolve().parents[2]
FORMATS = ROOT / "tests" / "formats"
FRAMES = 12
STOPPED_AT = 8
RUN = scenivid.StylizeSettings(device="cpu", precision="fp32", resume=True)
short_segments = patch("scenivid.engine.session.segment_lengths", lambda rate: SegmentLengths(4))


@contextmanager
def web_ui(home):
    """A client of the HTTP API."""
    with open_service(home, (), 1, "cpu") as service:
        app = build_app(service, ServerSettings(no_key=True))
        with TestClient(app, base_url="http://127.0.0.1:7860") as client:
            yield client


def list_interface(client):
    """A line for everything that a program can name."""
    routes = client.get("/api/openapi.json").json()["paths"]
    lines = {f"{method.upper()} {path}" for path, methods in routes.items() for method in methods}
    return lines | set(_list_options("scenivid", cli)) | set(_list_names())


def unpack(archive, folder):
    with tarfile.open(archive) as file:
        file.extraction_filter = getattr(tarfile, "data_filter", None)  # new in Python 3.11.4
        file.extractall(folder)
    _replace_in_records(folder, "HERE", folder.as_posix())  # JSON would need backslashes escaped
    _fix_times(folder)


def _list_options(name, command):
    for option in command.params:
        if isinstance(option, click.Option):
            yield from (f"{name} {flag}" for flag in (*option.opts, *option.secondary_opts))
        yield from (f"{name} {option.opts[0]} {choice}" for choice in getattr(option.type, "choices", ()))
    if isinstance(command, click.Group):
        context = click.Context(command)
        for word in command.list_commands(context):
            yield from _list_options(f"{name} {word}", command.get_command(context, word))


def _list_names():
    for name in scenivid.__all__:
        yield f"scenivid.{name}"
        with suppress(TypeError, ValueError):  # a constant or an exception has no signature
            for place, one in enumerate(inspect.signature(getattr(scenivid, name)).parameters.values()):
                is_positional = one.kind is one.POSITIONAL_OR_KEYWORD
                yield f"scenivid.{name}({one.name})" + (f" at {place}" if is_positional else "")


def _replace_in_records(folder, old, new):
    for path in [*folder.rglob("*.json"), *folder.rglob("*.jsonl")]:
        path.write_text(path.read_text("utf-8").replace(old, new), "utf-8")


def _fix_times(folder):
    """A source's modification time is part of its fingerprint."""
    for path in folder.rglob("in.mp4"):
        os.utime(path, ns=(10**18, 10**18))


def _write_files(client):
    def stop(done, expected):
        if done > STOPPED_AT:
            raise KeyboardInterrupt

    excerpt = scenivid.StylizeSettings("none", size="128x72", start=2, duration=FRAMES / 24)
    scenivid.stylize(ROOT / "examples" / "demo.mp4", "in.mp4", excerpt)
    _fix_times(Path())
    with short_segments, suppress(KeyboardInterrupt):
        scenivid.stylize("in.mp4", "whole.mp4", RUN)
        scenivid.stylize("in.mp4", "stopped.mp4", RUN, stop)

    first, *_ = scenivid.frames("in.mp4", scenivid.StylizeSettings("none"))
    ImageOps.posterize(Image.fromarray(first.pixels), 3).save("key.png")
    painted = scenivid.keyframe_settings("in.mp4", "key.png@0", RUN, propagation="cels")
    scenivid.stylize("in.mp4", "painted.mp4", painted)

    upload = client.put("/api/uploads/in.mp4", content=Path("in.mp4").read_bytes()).json()["name"]
    client.post("/api/jobs", json={"source": upload, "style": "ink", "line_width": 2, "quality": "draft"})
    while (job := client.get("/api/jobs").json()[0])["state"] != "done":
        if job["error"]:
            sys.exit(job["error"])
        time.sleep(0.2)
    return painted.carried.parent


def main():
    release = version("scenivid")
    with tempfile.TemporaryDirectory() as scratch, chdir(scratch):
        folder = Path.cwd()
        os.environ |= {"SCENIVID_HOME": str(folder / "home"), "HF_HUB_OFFLINE": "1"}
        with web_ui(folder / "ui") as client:
            for earlier in FORMATS.glob("*.txt"):
                earlier.unlink()
            (FORMATS / f"{release}.txt").write_text("\n".join([*sorted(list_interface(client)), ""]), "utf-8")
            keyframe_cache = _write_files(client)
        _replace_in_records(folder, str(folder), "HERE")
        with tarfile.open(FORMATS / f"{release}.tar.xz", "w:xz") as archive:
            for path in sorted({*folder.iterdir(), keyframe_cache} - {folder / "home"}):
                archive.add(path.relative_to(folder))


if __name__ == "__main__":
    main()
