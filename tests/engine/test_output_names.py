"""An output is never taken for what its name merely resembles."""

from pathlib import Path

import pytest
from click.testing import CliRunner
from small_runs import FRAMES, make_clip

from scenivid import cli, stylize
from scenivid.errors import OutputError, ScenividError

PLAIN = {"style": "none", "device": "cpu"}


@pytest.fixture
def source(tmp_path, monkeypatch):
    (tmp_path / "here").mkdir()
    monkeypatch.chdir(tmp_path / "here")
    return make_clip(tmp_path / "in.mkv")


@pytest.mark.parametrize("name", ["take_v1.2/", "take.mp4/", "take.y4m/", "take.png/", "./-", ".", "./"])
def test_a_folder_gets_the_frames(source, name):
    stylize(source, name, **PLAIN)
    assert len(list(Path(name).glob("*.png"))) == FRAMES
    assert not list(source.parent.rglob(".*.work"))


def test_the_parent_folder_gets_the_frames(source, monkeypatch):
    Path("below").mkdir()
    monkeypatch.chdir("below")
    stylize(source, "..", **PLAIN)
    assert len(list(Path("..").glob("*.png"))) == FRAMES


@pytest.mark.parametrize("name", ["take_v1.2/", "."])
@pytest.mark.parametrize(
    "command",
    ["stylize {} OUT --style none", "deflicker {} -o OUT", "compare {} {} OUT", "frame {} OUT --at 0"],
)
def test_each_command_takes_a_folder(source, command, name):
    words = [{"{}": str(source), "OUT": name}.get(word, word) for word in command.split()]
    result = CliRunner().invoke(cli.cli, words)
    assert not result.exit_code and list(Path(name).glob("*.png")), result.exception


def test_a_failed_run_leaves_no_folder(source):
    with pytest.raises(ScenividError):
        stylize(source, "take_v1.2/", style="aozorra")
    assert not list(Path().iterdir())


def test_an_unclear_output_is_refused_with_advice(source):
    Path("file.mp4").touch()
    for name, advice in {"take_v1.2": "ends with /", "file.mp4/": "is a file", "/": "root"}.items():
        with pytest.raises(OutputError, match=advice):
            stylize(source, name, overwrite=True, **PLAIN)


@pytest.mark.parametrize("name", ["100%done.png", "my%20dog.png", "%d8%b4.png"])
def test_a_percent_sign_alone_makes_no_pattern(source, name):
    stylize(source, name, start=0, **PLAIN)
    assert [path.name for path in Path().iterdir()] == [name]
