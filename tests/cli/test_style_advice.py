"""The command line points to `anime`, and says where a style's training data comes from."""

import json
import sys
from contextlib import suppress

import pytest

from scenivid.cli import main


@pytest.mark.parametrize("case", ["terminal", "pipe", "variable", "config", "--style=aozora", "-q", "--json"])
def test_only_a_run_on_a_terminal_without_any_style_names_anime(case, tmp_path, monkeypatch, capsys):
    monkeypatch.setattr("scenivid.cli.commands.stylize.render_video", lambda *_, **__: None)
    monkeypatch.setattr(sys.stderr, "isatty", lambda: case != "pipe")
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path))
    if case == "variable":
        monkeypatch.setenv("SCENIVID_STYLE", "aozora")
    if case == "config":
        (tmp_path / "config.toml").write_text('style = "aozora"')
    with pytest.raises(SystemExit) as stopped:
        main(["stylize", "in.mp4", "out.mp4", *([case] if case.startswith("-") else [])])
    assert stopped.value.code == 0
    assert capsys.readouterr().err.count("--style anime") == (case == "terminal")


def test_the_provenance_of_a_style_covers_all_models_that_it_runs(capsys):
    def info(style):
        with suppress(SystemExit):
            main(["styles", "info", style, "--json"])
        return json.loads(capsys.readouterr().out)

    anime = info("anime")
    assert "people parser" in anime["notes"]
    for source in "COCO val2017", "Clothing Co-Parsing", "CID22", "ImageNet", "WIDER FACE":
        assert sum(source in line for line in anime["provenance"]) == 1
    assert info("cel")["provenance"] == []
