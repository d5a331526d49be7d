"""The command line: every example in the help works, errors are one line, the status is what it should be."""

from __future__ import annotations

import json
import os
import shlex
import shutil
from importlib import import_module
from itertools import islice
from pathlib import Path

import av
import click
import cv2
import numpy as np
import pytest
from base_installation import NEEDS_MORE

from scenivid.cli import COMMANDS, main
from scenivid.cli.command import Command
from scenivid.cli.parameters import Seconds
from scenivid.styles.zoo import find

ROOT = Path(__file__).resolve().parents[1]


def _commands(name: str, command: click.Command) -> list[tuple[str, click.Command]]:
    if isinstance(command, click.Group):
        return [
            found for sub, inner in command.commands.items() for found in _commands(f"{name} {sub}", inner)
        ]
    return [(name, command)]


ALL = [
    found
    for name in COMMANDS
    for found in _commands(name, import_module(f"scenivid.cli.commands.{name}").command)
]
EXAMPLES = [example for _, command in ALL if isinstance(command, Command) for example in command.examples]


@pytest.fixture(scope="module")
def small(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The first second of the small example clip at a quarter of its width and height."""
    path = tmp_path_factory.mktemp("small") / "clip.mp4"
    with (
        av.open(str(ROOT / "scenivid/training/learn/example.mp4")) as source,
        av.open(str(path), "w") as file,
    ):
        stream = file.add_stream("libx264", rate=24)
        context = stream.codec_context
        context.width, context.height, context.pix_fmt = 160, 84, "yuv420p"
        for frame in islice(source.decode(video=0), 24):
            shrunk = av.VideoFrame.from_ndarray(
                frame.to_ndarray(format="rgb24", width=160, height=84), "rgb24"
            )
            file.mux(stream.encode(shrunk))
        file.mux(stream.encode())
    return path


@pytest.fixture(scope="module")
def data(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A little to train on."""
    place = tmp_path_factory.mktemp("data")
    for kind in ("photos", "paintings"):
        folder = place / "open" / kind
        folder.mkdir(parents=True)
        for index in range(4):
            image = np.random.default_rng(index).integers(0, 255, (20, 30, 3), np.uint8)
            cv2.imwrite(str(folder / f"{index}.png"), cv2.resize(image, (480, 320)))
    return place


@pytest.fixture
def home(tmp_path: Path, small: Path, data: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A folder that looks like a checkout, with data; models go there as well."""
    shutil.copytree(ROOT / "examples", tmp_path / "examples")
    shutil.copy(small, tmp_path / "examples")
    (tmp_path / "train").symlink_to(ROOT / "train")
    (tmp_path / "data").symlink_to(data)
    _, frame = cv2.VideoCapture(str(small)).read()
    for folder, image in (("before", frame), ("after", 255 - frame // 2), ("painted", 255 - frame // 2)):
        (tmp_path / folder).mkdir()
        cv2.imwrite(str(tmp_path / folder / "clip.png"), image)
    (tmp_path / "paintings").symlink_to(tmp_path / "data" / "open" / "paintings")
    shutil.copy(find("cel"), tmp_path / "my_style.safetensors")
    (tmp_path / "photos").symlink_to(tmp_path / "data" / "open" / "photos")
    (tmp_path / "videos").symlink_to(tmp_path / "examples")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    return tmp_path


def _status(*words: str) -> int:
    with pytest.raises(SystemExit) as stopped:
        main(words)
    code = stopped.value.code
    assert isinstance(code, int)
    return code


@pytest.mark.slow
@pytest.mark.parametrize("example", [one for one in EXAMPLES if NEEDS_MORE.search(one.partition(" ")[2])])
def test_the_examples_work_that_the_base_installation_cannot_run(
    example: str, home: Path, monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest
) -> None:
    program, *words = shlex.split(example)
    assert program == "scenivid"
    if words[:2] == ["weights", "fetch"]:  # would need the network
        monkeypatch.setattr("scenivid.styles.install.obtain", lambda entry: Path(entry.name))
    if "--dry-run" in words:
        request.getfixturevalue("fixed_memory_estimate")
        request.getfixturevalue("zero_weights")
    if words[0] == "bench":
        monkeypatch.setattr("scenivid.cli.bench.measure.SIZES", ((64, 96),))
        monkeypatch.setattr("scenivid.cli.bench.baselines._MATRIX_SIDE", 64)
    if words[:2] == ["styles", "learn"]:
        request.getfixturevalue("short_learning")
    if "--minutes" in words:
        words[words.index("--minutes") + 1] = "0.02"
    assert _status(*words) == 0


@pytest.mark.parametrize(("name", "command"), ALL, ids=[name for name, _ in ALL])
def test_every_command_has_an_example_and_shows_it(
    name: str, command: click.Command, capsys: pytest.CaptureFixture[str]
) -> None:
    assert isinstance(command, Command) and command.examples
    assert _status(*name.split(), "--help") == 0
    assert command.examples[0] in capsys.readouterr().out


def test_the_last_line_of_json_is_the_contract(home: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert _status("stylize", "examples/clip.mp4", "out.mkv", "--style", "none", "--codec", "ffv1",
                   "--duration", "0.2", "--json") == 0  # fmt: skip
    captured = capsys.readouterr()
    message = json.loads(captured.out.splitlines()[-1])
    assert message["frames"] == 5 and message["output"] == "out.mkv"
    assert set(message["timings"]) == {"decode", "stylize", "analyse", "deflicker", "finish", "encode"}
    assert "settings" in message and "frames in" in captured.err


@pytest.mark.parametrize(
    ("words", "says"),
    [
        (("stylize", "nothing.mp4", "out.mp4"), "nothing.mp4"),
        (("stylize", "text.mp4", "out.mp4"), "text.mp4"),
        (("stylize", "examples/clip.mp4", "examples/clip.mp4", "--overwrite"), "input itself"),
        (("stylize", "examples/clip.mp4", "there.mp4"), "--overwrite"),
        (("stylize", "examples/clip.mp4", "there.mp4/out.mp4"), "there.mp4"),
        (("stylize", "examples/clip.mp4", "out.xyz"), "out.xyz"),
        (("stylize", "examples/clip.mp4", "out.mp4", "--style", "azora"), "aozora"),
        (("stylize", "examples/clip.mp4", "out.mp4", "--style", "there.safetensors"), "there.safetensors"),
        (("stylize", "examples/clip.mp4", "out.mp4", "--codec", "ffv1"), "mkv"),
        (("stylize", "examples/clip.mp4", "out.mp4", "--device", "cuda:7"), "cuda:7"),
        (("batch", "examples/clip.mp4", "out"), "not a folder"),
        (("probe", "text.mp4"), "text.mp4"),
        (("styles", "info", "azora"), "aozora"),
        (("weights", "fetch", "rafd"), "raft-large"),
        (("train", "flow", "--set", "typo=1", "--dry-run"), "typo"),
        (("train", "flow", "--resume"), "no training run"),
        (("compare", "examples/clip.mp4", "text.mp4", "out.mp4"), "text.mp4"),
    ],
    ids=lambda value: " ".join(value) if isinstance(value, tuple) else value,
)
@pytest.mark.torch
def test_bad_input_is_one_clear_line_and_nothing_is_lost(
    words: tuple[str, ...], says: str, home: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    for name in ("text.mp4", "there.mp4", "there.safetensors"):
        (home / name).write_text("not a video, only text")
    before = {path: path.read_bytes() for path in home.rglob("*") if path.is_file()}
    assert _status(*words) == 1
    lines = capfd.readouterr().err.strip().splitlines()
    assert len(lines) == 1 and lines[0].startswith("error: ") and says in lines[0], lines
    assert {path: path.read_bytes() for path in home.rglob("*") if path.is_file()} == before


@pytest.mark.parametrize(
    "words",
    [("stylise",), ("stylize", "-"), ("stylize", "a", "b", "--strength", "2"),
     ("stylize", "a", "b", "--start", "soon"), ("stylize", "a", "b", "--batch", "0")],
    ids=" ".join,
)  # fmt: skip
def test_wrong_usage_is_status_2(words: tuple[str, ...]) -> None:
    assert _status(*words) == 2


def test_a_command_that_is_almost_right_is_suggested(capsys: pytest.CaptureFixture[str]) -> None:
    assert _status("stylise", "in.mp4", "out.mp4") == 2
    assert "no command 'stylise'; did you mean 'stylize'?" in capsys.readouterr().err


def test_the_clip_of_the_examples_can_be_had_anywhere_and_stylized_without_a_command(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    assert _status("demo") == 0 == _status("demo")
    assert capsys.readouterr().err.count("was not written") == 1
    clip = tmp_path / "examples" / "clip.mp4"
    assert clip.read_bytes() == (ROOT / "examples" / "clip.mp4").read_bytes()
    assert (
        _status("examples/clip.mp4", "out.mp4", "--style", "none", "--duration", "0.1", "#", "from zsh") == 0
    )
    assert (tmp_path / "out.mp4").is_file()


def test_styles_fit_a_terminal_and_begin_with_their_description(
    home: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    assert _status("styles", "list") == 0
    assert len(capsys.readouterr().out.splitlines()) <= 24
    assert _status("styles", "info", "cel") == 0
    fields = [line.split("  ")[0].strip() for line in capsys.readouterr().out.splitlines()]
    assert [field for field in fields if field][:5] == [
        "field",
        "name",
        "description",
        "licence",
        "commercial use",
    ]


def test_a_failed_file_makes_the_batch_fail(home: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (home / "shots").mkdir()
    (home / "shots" / "bad.mp4").write_text("text")
    assert _status("batch", "shots", "out", "--style", "none", "--json") == 1
    message = json.loads(capsys.readouterr().out.splitlines()[-1])
    assert message["failed"] == 1 and message["jobs"][0]["status"] == "failed"


def test_times_are_exact() -> None:
    convert = Seconds().convert
    assert convert("0.1", None, None) * 10 == 1
    assert convert("1:02:03.5", None, None) == 3723.5


@pytest.mark.parametrize("words", [["stylize", "", "out.mp4"], ["stylize", "in.mp4", ""], ["probe", ""]])
def test_an_empty_name_is_wrong_usage(words: list[str]) -> None:
    with pytest.raises(SystemExit) as left:
        main(words)
    assert left.value.code == 2


@pytest.mark.parametrize(
    ("command", "policy", "spins"),
    [("train", None, True), ("train", "PASSIVE", False), ("probe", None, False)],
)
def test_threads_spin_only_in_training_and_unless_the_user_chose(command, policy, spins, monkeypatch):
    environment = {key: value for key, value in os.environ.items() if "OMP_" not in key}
    monkeypatch.setattr(os, "environ", environment | ({"OMP_WAIT_POLICY": policy} if policy else {}))
    with pytest.raises(SystemExit):
        main([command, "--help"])
    assert ("GOMP_SPINCOUNT" in os.environ) == spins
