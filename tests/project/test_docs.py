"""The documentation's commands work, its quoted messages are the program's, and its site can be built."""

from __future__ import annotations

import ast
import importlib.util
import re
import runpy
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterator
from functools import lru_cache
from itertools import pairwise
from pathlib import Path

import cv2
import imageio_ffmpeg
import numpy as np
import pytest
from PIL import Image

from scenivid.cli import main
from scenivid.evaluation.accumulator import MetricNetworks

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
BLOCK = re.compile(r"^```\n(.*?)^```", re.DOTALL | re.MULTILINE)


def tasks() -> list[tuple[str, list[str]]]:
    """The quick start's sections: each title with its commands."""
    parts = re.split(r"^## ", (DOCS / "quickstart.md").read_text(), flags=re.MULTILINE)[1:]
    found = []
    for part in parts:
        title, _, rest = part.partition("\n")
        found.append((title, [line for block in BLOCK.findall(rest) for line in block.splitlines()]))
    return found


def texts_of(tree: ast.AST) -> Iterator[str]:
    """Every string of a program; what is filled in becomes `\\0`."""
    for node in ast.walk(tree):
        if isinstance(node, ast.JoinedStr):
            yield "".join(
                part.value if isinstance(part, ast.Constant) and isinstance(part.value, str) else "\0"
                for part in node.values
            )
        elif isinstance(node, ast.Constant) and isinstance(node.value, str):
            yield node.value


@lru_cache
def messages() -> list[str]:
    """What the program can say, read once."""
    return [
        text for path in (ROOT / "scenivid").rglob("*.py") for text in texts_of(ast.parse(path.read_text()))
    ]


def quoted() -> list[str]:
    """The messages in the first column of the page of troubles."""
    return re.findall(r"^\| `(.*?)` \|", (DOCS / "troubleshooting.md").read_text(), re.MULTILINE)


@pytest.fixture(scope="module")
def files(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """What the quick start's commands find: small, of its names."""
    folder = tmp_path_factory.mktemp("files")
    run = [imageio_ffmpeg.get_ffmpeg_exe(), "-nostdin", "-y", "-v", "error"]
    scene = ("-f", "lavfi", "-i", "testsrc2=s=96x64:r=25:d=0.4")
    tone = ("-f", "lavfi", "-i", "sine=440:d=0.4")
    for name in ("in.mp4", "shots/a.mp4", "shots/b.mkv", "damaged.avi"):
        (folder / name).parent.mkdir(exist_ok=True)
        subprocess.run([*run, *scene, *tone, str(folder / name)], check=True)
    broken = bytearray((folder / "damaged.avi").read_bytes())
    broken[-4000:-3000] = bytes(1000)
    (folder / "damaged.avi").write_bytes(broken)
    (folder / "frames").mkdir()
    subprocess.run([*run, *scene, "-frames:v", "3", str(folder / "frames" / "%04d.png")], check=True)
    subprocess.run([*run, *scene, str(folder / "moving.gif")], check=True)
    (folder / "log-to-709.cube").write_text("LUT_1D_SIZE 2\n0 0 0\n1 1 1\n")
    (folder / "photos").mkdir()
    for name, size in (("photo.jpg", (80, 60)), ("photos/one.jpg", (64, 48)), ("photos/two.png", (48, 64))):
        pixels = np.random.default_rng(0).integers(0, 255, (6, 8, 3), dtype=np.uint8)
        cv2.imwrite(str(folder / name), cv2.resize(pixels, size))
    return folder


def piped(line: str, folder: Path) -> None:
    """A pipeline of the quick start, without a shell; its programs run at once."""
    own, other = [sys.executable, "-m", "scenivid"], [imageio_ffmpeg.get_ffmpeg_exe()]
    source, started = subprocess.DEVNULL, []
    for first, *rest in (shlex.split(part, comments=True) for part in line.split("|")):
        command = [*(own if first == "scenivid" else other), *rest]
        started.append(subprocess.Popen(command, cwd=folder, stdin=source, stdout=subprocess.PIPE))
        source = started[-1].stdout
    assert started[-1].communicate()[0] == b""
    for program in started[:-1]:
        program.stdout.close()
        assert program.wait() == 0
    assert started[-1].returncode == 0


def test_the_quick_start_has_a_command_for_most_things() -> None:
    assert all(commands for _, commands in tasks())
    assert sum(len(commands) for _, commands in tasks()) >= 15


@pytest.mark.slow
@pytest.mark.parametrize(("title", "commands"), tasks(), ids=[title for title, _ in tasks()])
def test_the_quick_start_works(
    title: str, commands: list[str], files: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    monkeypatch.setattr(
        "scenivid.evaluation.flicker._load_networks", lambda *_: MetricNetworks()
    )  # no downloads
    shutil.copytree(files, tmp_path, dirs_exist_ok=True)
    if any("0:01" in line for line in commands):  # needs a longer clip
        slow = [
            "-y",
            "-v",
            "error",
            "-f",
            "lavfi",
            "-i",
            "testsrc2=s=96x64:r=3:d=3",
            str(tmp_path / "in.mp4"),
        ]
        subprocess.run([imageio_ffmpeg.get_ffmpeg_exe(), "-nostdin", *slow], check=True)
    monkeypatch.chdir(tmp_path)
    before = set(tmp_path.rglob("*"))
    for line in commands:
        if "|" in line:
            piped(line, tmp_path)
            continue
        with pytest.raises(SystemExit) as stopped:
            main(shlex.split(line, comments=True)[1:])
        assert not stopped.value.code, line
    created = {path for path in set(tmp_path.rglob("*")) - before if path.is_file()}
    assert created or "probe" in commands[0]
    assert not [path for path in created if path.name.endswith(".part")]


@pytest.mark.parametrize("message", quoted())
def test_a_quoted_message_exists_in_the_code(message: str) -> None:
    pieces = [chunk.strip(" ()'") for chunk in message.split("…")]
    pieces = [chunk for chunk in pieces if len(chunk) > 3]
    assert pieces
    texts = messages()
    for chunk in pieces:
        assert any(chunk in text for text in texts), chunk


def test_no_shell_takes_a_part_of_a_command_for_a_pattern() -> None:
    """zsh refuses a command with an unquoted pattern that fits no file: `-map 1:a?`, `.[torch]`."""
    for page in (ROOT / "README.md", *DOCS.glob("*.md")):
        for block in re.findall(r"^```[a-z]*\n(.*?)^```$", page.read_text(), re.DOTALL | re.MULTILINE):
            for line in block.splitlines():
                if re.match(r"(scenivid|pip|ffmpeg|curl) ", line):
                    bare = re.sub(r"\"[^\"]*\"|'[^']*'|\s#.*", "", line)
                    assert not re.search(r"[?\[]", bare), f"{page.name}: {line}"


def test_the_page_of_commands_is_what_their_help_says() -> None:
    written = runpy.run_path(str(DOCS / "cli.py"))["page"]()
    assert (DOCS / "cli.md").read_text(encoding="utf-8") == written, "run `python docs/cli.py`"


def test_pages_name_only_images_that_exist() -> None:
    for page in DOCS.rglob("*.md"):
        for name in re.findall(r"!\[[^\]]*\]\(([^)]+)\)", page.read_text()):
            image = page.parent / name
            assert image.is_file(), f"{page.name}: {name}"
            with Image.open(image) as opened:
                assert min(opened.size) > 50
            assert image.stat().st_size < 1_500_001


@pytest.mark.slow
@pytest.mark.skipif(importlib.util.find_spec("mkdocs") is None, reason="needs the extra docs")
def test_the_site_builds_without_a_warning(tmp_path: Path) -> None:
    words = [
        sys.executable,
        "-m",
        "mkdocs",
        "build",
        "--strict",
        "--quiet",
        "--site-dir",
        str(tmp_path / "site"),
    ]
    done = subprocess.run(words, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert "StylizeSettings" in (tmp_path / "site" / "python" / "index.html").read_text()
    for one, other in pairwise(("index.html", "repository/train/index.html", "search/search_index.json")):
        assert (tmp_path / "site" / one).is_file() and (tmp_path / "site" / other).is_file()
