"""No valid default in config.toml or the environment blocks a run to which it doesn't apply."""

import json
from pathlib import Path

import click
import pytest
from PIL import Image
from small_runs import FRAMES, make_clip

import scenivid
from scenivid.cli import main
from scenivid.cli.command import option_name
from scenivid.cli.commands.stylize import command

VALUES = {
    "style": "none",
    "style-image": "photo.png",
    "style-predictor": "predictor.onnx",
    "like": "photo.png",
    "mask": "photo.png",
    "lut": "plain.cube",
    "flow-weights": "raft.pt",
    "device": "cpu",
    "batch": 2,
    "tile": 64,
    "inference-size": 64,
    "interpolate": 2,
    "workers": 1,
    "preset": "fast",
    "pixel-format": "yuv444p",
    "max-pixels": 10**6,
    "fps": 30,
    "sky": "day",
    "sky-seed": 2,
    "size": "50%",
    "character": ["hair=teal"],
    "keep-face": ["50%,50%"],
    "object": ["50%,50%:draw"],
    "shots": "shots.toml",
    "log-file": "log.txt",
    "start": 0.1,
    "duration": 0.2,
    "end": 0.2,
    "codec": "hevc",
}
"""A value for each key whose type suggests none."""
ALWAYS_APPLY = ("painted", "ray")
"""Keys that name something without which no run can succeed."""
OPTIONS = {option_name(one): one for one in command.params if isinstance(one, click.Option)}
FILES = ["in.mkv out.mp4", "in.mkv out.gif", "in.mkv out/", "photo.png out.jpg"]


def unusual_value(key):
    option = OPTIONS[key]
    if key in VALUES:
        return VALUES[key]
    if option.is_flag:
        return True
    if isinstance(option.type, click.Choice):
        return [choice for choice in option.type.choices if choice != option.default][-1]
    assert isinstance(option.type, click.FloatRange), f"add {key} to VALUES"
    return 0.5


@pytest.fixture
def run(tmp_path, monkeypatch, capsys):
    """Returns the exit status and the messages of a command line with a config.toml."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path))
    make_clip(tmp_path / "in.mkv")
    Image.new("RGB", (96, 64), "tan").save("photo.png")
    Path("plain.cube").write_text("LUT_1D_SIZE 2\n0 0 0\n1 1 1\n")
    Path("shots.toml").write_text("[[shot]]\nat = 0\nexposure = 1")

    def run(config, line):
        Path("config.toml").write_text(config)
        with pytest.raises(SystemExit) as stopped:
            main(line.split())
        return stopped.value.code, capsys.readouterr().err

    return run


@pytest.mark.parametrize("key", [key for key in OPTIONS if key not in ALWAYS_APPLY])
def test_no_key_blocks_an_ordinary_run(run, key):
    config = f"[stylize]\n{key} = {json.dumps(unusual_value(key))}"
    for files in FILES:
        status, messages = run(config, f"stylize {files} --style none --strength 0 --duration 0.08")
        assert status == 0, messages


@pytest.mark.parametrize(
    ("key", "value", "line"),
    [
        ("propagation", "flow", "stylize in.mkv out.mp4 --style none"),
        ("flow-weights", "raft.pt", "stylize in.mkv out.mp4"),
        ("codec", "prores", "stylize in.mkv out.mp4 --style none"),
        ("crf", 20, "stylize in.mkv out.mov --style none --codec prores"),
        ("hdr", "keep", "stylize in.mkv out.mp4 --style none --twos"),
        ("lut", "plain.cube", "stylize in.mkv out.mp4 --style none --hdr keep"),
        ("fps", 30, "deflicker in.mkv in.mkv out.mp4"),
        ("crop", "centre", "compare in.mkv in.mkv out.mp4"),
        ("fps", 30, "compare in.mkv in.mkv out.mp4"),
        ("suggest", 3, "frame in.mkv out.png --at 0"),
    ],
)
def test_an_error_on_the_command_line_is_a_note_for_a_default(run, key, value, line):
    assert run("", f"{line} --{key} {value}")[0] != 0
    status, messages = run(f"[{line.split()[0]}]\n{key} = {json.dumps(value)}", line)
    assert status == 0, messages
    assert f"the configured --{key} is ignored" in messages


def test_each_job_of_a_batch_gets_the_defaults_that_apply_to_it(run, monkeypatch):
    Path("shots").mkdir()
    make_clip(Path("shots/video.mkv"))
    scenivid.stylize("in.mkv", "shots/take", style="none")
    Path("shots/take").rename("shots/take.2")
    monkeypatch.setenv("SCENIVID_FPS", "30")
    status, messages = run('codec = "ffv1"', "batch shots out --style none")
    assert status == 0, messages
    assert scenivid.probe("out/video.mkv").codec == "ffv1"
    assert scenivid.probe("out/take.2").frames == FRAMES
