"""Files are found whatever the form of their accents, styles whatever their case."""

from __future__ import annotations

import unicodedata
from pathlib import Path

import pytest

from scenivid.engine.settings import StylizeSettings
from scenivid.machine.filenames import resolve_unicode_form
from scenivid.styles.names import canonical_name
from scenivid.styles.zoo import card_of, find


@pytest.mark.parametrize(("kept", "typed"), [("NFD", "NFC"), ("NFC", "NFD")])
def test_a_name_is_found_in_the_other_form_of_its_accents(tmp_path: Path, kept: str, typed: str) -> None:
    name = "Été/Où ça.mp4"
    there = tmp_path / unicodedata.normalize(kept, name)
    there.parent.mkdir()
    there.touch()
    assert resolve_unicode_form(tmp_path / unicodedata.normalize(typed, name)).samefile(there)
    new = resolve_unicode_form(tmp_path / unicodedata.normalize(typed, "Été/neu ü.mp4"))
    assert new.parent.samefile(there.parent) and new.name == unicodedata.normalize(typed, "neu ü.mp4")
    assert resolve_unicode_form(Path("-")) == Path("-")


def test_a_style_is_found_whatever_its_case(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path))
    (tmp_path / "models").mkdir()
    (tmp_path / "models" / "Mine.safetensors").touch()
    assert [canonical_name(name) for name in ("CEL", "Aozora-1", "NONE", "mine", "Mine", "nobody")] == [
        "cel", "aozora-1", "none", "Mine", "Mine", "nobody"
    ]  # fmt: skip
    assert find("CEL") == find("cel") and card_of("Cel") == card_of("cel")
    assert StylizeSettings("Gouache") == StylizeSettings("gouache")
