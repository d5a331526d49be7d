"""The sources of the front end, and the bundle that is built from them."""

import json
import re
from graphlib import TopologicalSorter
from pathlib import Path

import pytest

WEB = Path(__file__).resolve().parents[2] / "web"
LOCALES = {
    path.stem: json.loads(path.read_text(encoding="utf-8")) for path in WEB.glob("src/ui/locales/*.json")
}


@pytest.mark.parametrize("language", ["de", "es", "ja", "zh"])
def test_every_language_has_every_text_with_the_same_placeholders(language):
    texts = dict(LOCALES[language])
    assert "language model" in texts.pop("about")
    assert {key: sorted(re.findall(r"\{\w+\}", text)) for key, text in texts.items()} == {
        key: sorted(re.findall(r"\{\w+\}", text)) for key, text in LOCALES["en"].items()
    }


@pytest.mark.parametrize("language", sorted(LOCALES))
def test_an_accessible_name_contains_the_visible_text_in_every_language(language):
    """WCAG 2.5.3, for the controls that have two texts. Like axe, it ignores what is in parentheses."""
    texts = LOCALES[language]
    visible_texts = {
        "save_video": texts["save"],
        "save_image": texts["save"],
        "style_file_about": texts["style_file"].rstrip("…"),
        "results_n": "{n}",
    }
    for key, visible in visible_texts.items():
        name = re.sub(r"[(（].*?[)）]", "", texts[key])
        assert visible.casefold() in name.casefold(), key


def test_the_front_end_knows_no_back_end():
    for path in WEB.glob("src/ui/*.ts*"):
        assert not re.search(r'from "\.\./|/api/', path.read_text(encoding="utf-8")), path.name


def test_no_import_goes_in_a_circle():
    graph = {
        path: {
            (path.parent / name).resolve()
            for name in re.findall(r'from "(\.[^"]+)"', path.read_text("utf-8"))
        }
        for path in WEB.glob("src/**/*.ts*")
    }
    TopologicalSorter(graph).prepare()
