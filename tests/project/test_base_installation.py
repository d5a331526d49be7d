"""Without extras, every documented command and example works, or asks for an extra that its page names."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import click
import imageio_ffmpeg
import onnx.parser
import pytest
from base_installation import NEEDS_MORE, create_base_installation, run_examples

from scenivid.cli import cli

pytestmark = [pytest.mark.slow, pytest.mark.skipif(os.name == "nt", reason="needs symbolic links and bash")]

ROOT = Path(__file__).resolve().parents[2]
INSTALLATION = ROOT / "docs" / "installation.md"
NOT_RUN = re.compile(
    r"""
    ^live\ (0|-|rtsp://)        # needs a camera
    | --loop                    # never ends
    | \b[A-Z]{2,}\b             # has a placeholder
    | >\                        # redirects its output
    """,
    re.VERBOSE,
)


class Example(NamedTuple):
    """Something that the manual shows."""

    page: Path
    """Where it is shown, or where the extras that it may need are named."""
    kind: str
    """As in `base_runner`, or "shell" for a pipeline."""
    text: str


def _pages() -> Iterator[Example]:
    for page in sorted((ROOT / "docs").glob("*.md")):  # test_readme.py runs the README
        text = page.read_text(encoding="utf-8")
        for language, block, inline in re.findall(
            r"^```(\w*)\n(.*?)^```|`(scenivid [^`]*)`", text, re.S | re.M
        ):
            if language == "python":
                yield Example(page, "python", block)
            elif len(words := inline.split()) > 3 or "fetch" in words:  # shorter ones only name a command
                yield Example(page, "scenivid", " ".join(words[1:]))
            for line in block.splitlines() if language in ("", "sh") else ():
                if " | " in line and re.search(r"(^|\| )scenivid ", line):
                    yield Example(page, "shell", line)
                elif line.startswith("scenivid "):
                    yield Example(page, "scenivid", re.sub(r"^scenivid |\s+#.*", "", line))


def _help(command: click.Command) -> Iterator[Example]:
    for line in getattr(command, "examples", ()):
        yield Example(INSTALLATION, "scenivid", line.removeprefix("scenivid "))
    if isinstance(command, click.Group):
        context = click.Context(command)
        for name in command.list_commands(context):
            yield from _help(command.get_command(context, name) or click.Command(name))


def _scripts() -> Iterator[Example]:
    """Those that run on the sample clip, except the one that needs a server."""
    for script in sorted((ROOT / "examples").glob("*.py")):
        line = re.search(rf"python examples/{script.name} (examples/clip.mp4 .*)", script.read_text("utf-8"))
        if line and script.stem != "use_the_api":
            yield Example(script, "script", f"{script} {line[1]}")


EXAMPLES = list(
    {
        (one.kind, one.text): one
        for one in (*_help(cli), *_pages(), *_scripts())
        if not NOT_RUN.search(one.text)
    }.values()
)
MISTAKES = {
    "stylize photo.jpg x.png --style mine.toml.txt": "rename it to mine.toml,",
    "stylize photo.jpg x.png --style warm.cube": "pass it with --lut",
    "stylize photo.jpg x.png --style photo.jpg": "pass it with --like",
    "stylize photo.jpg x.png --style in.mp4": "in.mp4 is a video",
    "stylize photo.jpg x.png --style flow.safetensors": "'raft_small' network, not a style",
    "stylize photo.jpg x.png --style-image photo.jpg": "only to ONNX networks",
    "stylize photo.jpg x.png --precision fp16": "fp16 is not supported on CPUs",
    "stylize photo.jpg x.png --device gpu": "unknown device 'gpu'",
    "styles import mine.toml.txt": "rename it to mine.toml,",
    "styles show warm.cube": "pass it with --lut",
    "weights fetch face": "faces",
    "weights fetch scenimefy": "HF_HUB_OFFLINE",
    "stylize in.mp4 x.mp4 --device cuda": '[torch]"',
    "stylize in.mp4 x.mp4 --engine torch": '[torch]"',
    "stylize in.mp4 x.mp4 --flow raft-small": '[torch]"',
    "stylize in.mp4 x.mp4 --style missing.onnx": "no such file",
    "styles export cel cel.onnx": '[onnx]"',
    "train lite --dry-run": '[train]"',
}
"""Commands that fail, and the remedy in their message."""
OPTIONS = (
    "stylize in.mp4 x.gif --guard on --interpolate 2 --device cpu",
    "stylize frames/ x.mp4 --style none --like photo.jpg",
    "stylize photo.jpg x.png --style cel-1",
    "stylize in.mp4 x.mp4 --style mine",  # imported by an example of the help
    "stylize in.mp4 x.mkv --style other --tile 64",  # an ONNX model, imported in docs/training.md
)
"""Commands that work, besides those of the manual."""


@pytest.fixture(scope="module")
def environment(tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    """The variables of a virtual environment that has links to the required packages, and no others."""
    folder = tmp_path_factory.mktemp("base")
    (folder / "Videos").mkdir()
    return create_base_installation(folder) | {
        **{f"SCENIVID_{command}_OVERWRITE": "1" for command in ("STYLIZE", "STEADY", "STYLES_SHEET")},
        "SCENIVID_STYLES_SHEET_WIDTH": "64",
    }


@pytest.fixture(scope="module")
def inputs(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Small files with the names that the examples use."""
    folder = tmp_path_factory.mktemp("inputs")
    for name in ("frames", "examples"):
        (folder / name).mkdir()
    ffmpeg = [imageio_ffmpeg.get_ffmpeg_exe(), "-v", "error", "-f", "lavfi", "-i", "testsrc2=s=96x64:r=2:d=2"]
    outputs = ["in.mp4", "moving.gif", "damaged.avi", "frames/%04d.png", "-frames:v", "1", "photo.jpg"]
    outputs += ["-frames:v", "1", "-s", "256x128", "my-sky.png"]
    subprocess.run([*ffmpeg, *outputs], cwd=folder, stdin=subprocess.DEVNULL, check=True)
    damaged = bytearray((folder / "damaged.avi").read_bytes())
    damaged[-4000:-3000] = bytes(1000)
    (folder / "damaged.avi").write_bytes(damaged)
    (folder / "warm.cube").write_text("LUT_1D_SIZE 2\n0 0 0\n1 1 1\n")
    (folder / "mine.toml").write_text('base = "cel"\n')
    graph = "g (float[1, h, w, 3] x) => (float[1, h, w, 3] y) { y = Tanh(x) }"
    onnx.save(
        onnx.parser.parse_model(f'<ir_version: 8, opset_import: ["": 17]> {graph}'), folder / "network.onnx"
    )
    copies = {
        "in.mp4": "shots/a.mp4 flickering.mp4 stylized.mp4 matte.mp4 portrait.mp4",
        "photo.jpg": "picture.jpg photos/a.jpg paintings/a.jpg",
        "frames/0001.png": "painted.png redrawn.png",
        "warm.cube": "log-to-709.cube",
        "mine.toml": "mine.toml.txt",
        ROOT / "scenivid/weights/cel.safetensors": "my_style.safetensors runs/quick/quick.safetensors",
        ROOT / "scenivid/weights/raft_small.safetensors": "flow.safetensors",
    }
    for source, names in copies.items():
        for name in names.split():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(folder / source, folder / name)
    quick = [*ffmpeg[:-1], "testsrc2=s=96x64:r=6:d=0.8", "-y", "examples/clip.mp4"]
    subprocess.run(quick, cwd=folder, stdin=subprocess.DEVNULL, check=True)
    for name in ("stylized", "painted"):
        shutil.copytree(folder / "frames", folder / name)
    return folder


@pytest.fixture(scope="module")
def results(environment: dict[str, str], inputs: Path, tmp_path_factory: pytest.TempPathFactory) -> dict:
    """The result of each text. The examples of a page run in order, in a folder of their own."""
    root = tmp_path_factory.mktemp("pages")
    for page in {one.page for one in EXAMPLES}:
        shutil.copytree(inputs, root / page.name)
    jobs = [(root / one.page.name, one.kind, one.text) for one in EXAMPLES if one.kind != "shell"]
    jobs += [(inputs, "scenivid", line) for line in (*OPTIONS, *MISTAKES)]
    found = dict(zip((text for _, _, text in jobs), run_examples(jobs, environment), strict=True))
    for one in (one for one in EXAMPLES if one.kind == "shell"):
        shell = ["bash", "-o", "pipefail", "-c", one.text]
        folder = shutil.copytree(inputs, tmp_path_factory.mktemp("pipe") / "inputs")
        done = subprocess.run(shell, cwd=folder, env=environment, input="", capture_output=True, text=True)
        found[one.text] = (
            done.returncode,
            done.stderr,
            [p.name for p in folder.iterdir() if not (inputs / p.name).exists()],
        )
    return found


def test_every_kind_of_example_is_found() -> None:
    assert len(EXAMPLES) > 80 and {one.kind for one in EXAMPLES} == {"scenivid", "python", "script", "shell"}


@pytest.mark.parametrize("example", EXAMPLES, ids=lambda one: f"{one.page.name}: {one.text[:60]!r}")
def test_an_example_works_unless_its_page_names_the_extra(example: Example, results: dict) -> None:
    status, errors, written = results[example.text]
    assert not [name for name in written if name.endswith(".part")]
    if example.page.stem in ("installation", "quickstart", "python") and not NEEDS_MORE.search(example.text):
        assert status == 0, errors
    if example.page.stem == "quickstart" and not example.text.startswith(("probe", "eval", "demo", "ui")):
        assert written
    last = errors.rpartition("\n")[2]
    if not status or "HF_HUB_OFFLINE" in last:  # it got as far as its download
        return
    page = example.page.read_text(encoding="utf-8")
    if "unknown style 'mine'" in last:  # an earlier example would have learned it
        assert "`train` extra" in page, errors
        return
    if "torch" in example.text and "torch" in last:  # `import torch` or `--engine torch`
        return
    extra = re.search(r"(?:scenivid|\.)\[(\w+)\]|No module named '(torch)'", last)
    assert extra, errors
    name = extra[1] or extra[2]
    if example.page == INSTALLATION:  # the table of extras must name the command
        row = re.findall(rf"^\| `{name}` .*", page, re.M)[0]
        assert re.search(r"`{}( {})?`".format(*example.text.split()), row), errors
    else:
        assert re.search(rf"`{name}`|\[{name}[],]", page), errors


@pytest.mark.parametrize("command", OPTIONS)
def test_other_options_work(command: str, results: dict) -> None:
    assert results[command][0] == 0, results[command][1]


@pytest.mark.parametrize("command", MISTAKES)
def test_a_failure_names_its_real_remedy(command: str, results: dict) -> None:
    status, errors, _ = results[command]
    assert status == 1 and MISTAKES[command] in errors.splitlines()[-1] and "Traceback" not in errors
    assert ("needs torch" in errors) == MISTAKES[command].startswith("[")


def test_only_the_public_names_that_the_manual_lists_need_an_extra(
    environment: dict[str, str], tmp_path: Path
) -> None:
    code = """
import scenivid
for name in scenivid.__all__:
    try:
        getattr(scenivid, name)
    except scenivid.DependencyError:
        print(name)
"""
    names = subprocess.check_output(["python", "-c", code], cwd=tmp_path, env=environment, text=True).split()
    section = (
        (ROOT / "docs" / "python.md").read_text(encoding="utf-8").split("## Extras")[1].split("\n## ")[0]
    )
    assert "load_checkpoint" in names and [name for name in names if f"`{name}`" not in section] == []
