"""Settings and recipes as editors save them, those of Windows too."""

from __future__ import annotations

from pathlib import Path

import pytest

from scenivid.cli import COMMANDS
from scenivid.cli.config import read_defaults
from scenivid.errors import ConfigError
from scenivid.machine.text import read_text
from scenivid.training.lite.run import Recipe
from scenivid.training.recipe import load_recipe

pytestmark = pytest.mark.torch


def test_a_byte_order_mark_is_no_part_of_the_text(tmp_path: Path) -> None:
    path = tmp_path / "config.toml"
    path.write_text('style = "cel"\n', encoding="utf-8-sig")
    assert read_defaults(COMMANDS, path).values["style"] == "cel"
    path.write_text('style = "gouache"\n', encoding="utf-16")
    assert read_defaults(COMMANDS, path).values["style"] == "gouache"
    path.write_text("batch = 3\n", encoding="utf-8-sig")
    assert load_recipe(Recipe, path, ["photos=a", "paintings=b", "teacher=none"]).batch == 3


@pytest.mark.parametrize("encoding", ["utf-16-le", "cp1252"])
def test_another_encoding_is_named_with_what_to_do(tmp_path: Path, encoding: str) -> None:
    path = tmp_path / "config.toml"
    path.write_text('style = "gemälde"\n', encoding=encoding)
    with pytest.raises(ConfigError, match="save as UTF-8"):
        read_text(path)
