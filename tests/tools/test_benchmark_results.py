"""The manual's generated figures are those of docs/benchmarks.json."""

import pytest
from benchmarks import results


def rounds(*tables):
    return [results.Round("abc", "a machine", "2026-01-01", 10, 60, 0.1, figures) for figures in tables]


@pytest.mark.parametrize("page", results.pages(), ids=lambda page: page.name)
def test_a_page_agrees_with_the_stored_figures(page):
    text = page.read_text(encoding="utf-8")
    assert text == results.render(text, results.load(results.RESULTS)), "run `eval/benchmark.py --render`"


def test_the_page_shows_every_section_and_stored_sections_are_complete():
    text = results.RESULTS.with_suffix(".md").read_text(encoding="utf-8")
    assert all(f"<!-- generated: {name} -->" in text for name in results.SECTIONS)
    measured_by_benchmark, _ = text.split("## Other measurements")
    assert "--:|" not in results.render(measured_by_benchmark, {}), "a table of figures is not generated"
    for name, stored in results.load(results.RESULTS).items():
        section = results.SECTIONS[name]
        assert [one.frames for one in stored] == [section.frames] * section.rounds


def test_the_headline_quotes_the_speed_and_the_flicker_of_anime():
    row = {"fps": [9], "× FFmpeg": [3], "MB": [600]}
    clips = {
        str(fps): {"sky": [0], "faces": [1], "fps": [fps], "Memory, MB": [100 * fps]} for fps in (9, 4, 5)
    }
    flicker = {
        "`aozora`": {scene: [0.5, 1] for scene in results.SCENES},
        "`anime`": {scene: [error, 2 * error] for error, scene in enumerate(results.SCENES, 1)},
    }
    stored = {
        "speed": rounds({results.DEFAULT: row, "`--quality draft`": row}),
        "anime": rounds(clips),
        "flicker": rounds(flicker),
        "people": rounds({"calm": {"`anime`": [2]}, "blinking": {"`anime`": [12]}}),
    }
    text = results.render("<!-- generated: headline -->old<!-- end -->", stored)
    assert "| `--style anime` | 5.0 | 500 | 1.0 to 3.0 | 2.0 to 6.0 |" in text


def test_the_manual_shows_no_ratio_to_another_release():
    figures = {"first run": {"CPU, s": [24], "CPU ratio": [1.15]}}
    assert "1.15" in results.section_table("start", figures)
    text = results.render("<!-- generated: start -->old<!-- end -->", {"start": rounds(figures)})
    assert "24.0" in text and "1.15" not in text


def test_the_page_gives_the_source_of_every_clip():
    text = (results.ROOT / "eval" / "README.md").read_text(encoding="utf-8")
    names = results.medians(results.load(results.RESULTS)["anime"])
    assert [name for name in names if f"| {name} " not in text] == []


def test_tables_have_medians_and_the_prose_is_kept(tmp_path):
    stored = {"speed": rounds(*({"a": {"fps": [fps]}, "b": {"MB": [7]}} for fps in (9, 1, 2)))}
    results.save(stored, tmp_path / "results.json")
    assert results.load(tmp_path / "results.json") == stored
    page = "Before\n<!-- generated: speed -->\n\nold\n\n<!-- end -->\nAfter"
    table = "|  | fps | MB |\n|---|--:|--:|\n| a | 2.0 | – |\n| b | – | 7 |"
    assert results.render(page, stored) == page.replace("old", table)
    conditions = results.render(page.replace("speed", "conditions"), stored)
    assert "| `speed` | abc | 10 | 3 | 400 % | 0.10 | 3.0 |" in conditions
