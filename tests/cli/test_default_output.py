"""`stylize` without OUTPUT writes NAME-STYLE next to its input."""

from pathlib import Path

import pytest
from small_runs import make_clip

from scenivid.cli import main
from scenivid.video.patterns import default_output


@pytest.mark.parametrize(
    ("source", "style", "codec", "expected"),
    [
        ("trip/day.1.MOV", "aozora", None, "trip/day.1-aozora.mp4"),
        ("a.mp4", "models/mine.onnx", None, "a-mine.mp4"),
        ("a.mp4", "cel", "prores", "a-cel.mov"),
        ("a.mp4", "cel", "ffv1", "a-cel.mkv"),
        ("a.JPG", "cel", None, "a-cel.jpg"),
        ("a.heic", "cel", None, "a-cel.png"),
        ("a.gif", "cel", None, "a-cel.gif"),
        ("shot.v2/", "cel", None, "shot.v2-cel.mp4"),
        ("shot.v2/%04d.png", "cel", None, "shot.v2-cel.mp4"),
    ],
)
def test_the_name_follows_the_input(source, style, codec, expected, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("shot.v2").mkdir()
    assert default_output(Path(source), style, codec) == Path(expected)


def test_the_output_of_the_current_folder_lies_outside_it(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert default_output(Path(), "cel", None) == Path.cwd().with_name(f"{tmp_path.name}-cel.mp4")


def test_it_is_written_and_never_replaced_unasked(tmp_path):
    words = ["stylize", str(make_clip(tmp_path / "in.mkv")), "--style", "none"]
    for status in (0, 1):
        with pytest.raises(SystemExit) as stopped:
            main(words)
        assert stopped.value.code == status
        assert sorted(path.name for path in tmp_path.iterdir()) == ["in-none.mp4", "in.mkv"]
