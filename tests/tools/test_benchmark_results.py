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
    assert "--:|" not in results.render(text, {}), "a table of figures is not generated"
    for name, stored in results.load(results.RESULTS).items():
        section = results.SECTIONS[name]
        assert [one.frames for one in stored] == [section.frames] * section.rounds


def clip_row(scale, error):
    values = {
        "fps": scale,
        "Memory, MB": 100 * scale,
        "Popping, %": scale / 10,
        "Popping without deflickering, %": scale / 5,
        "E_warp / source": error,
    }
    figures = {name: {"scene": [1], "anime": [value], "before": [777]} for name, value in values.items()}
    figures["Popping, %"]["source"] = [scale / 20]
    return results.flatten(figures)


CLIPS = {"still": clip_row(9, float("nan")), "calm": clip_row(4, 2), "blinking": clip_row(5, 12)}


def test_the_headline_has_the_medians_of_all_clips_and_the_worst_error():
    text = results.render("<!-- generated: headline -->old<!-- end -->", {"clips": rounds(CLIPS)})
    assert "| `--style anime` | 5.0 | 500 | 2.00 | 4.00 | 7.0 (12.0) |" in text


def test_popping_is_compared_with_the_source_clip_by_clip():
    # The result's median is below the source's, although three of the four clips pop more.
    clips = {
        str(source): clip_row(1, 1) | {"source: Popping, %": [source], "anime: Popping, %": [result]}
        for source, result in [(0, 1), (1, 2), (4, 1), (5, 15)]
    }
    (row,) = (row for row in results.section_table("clips", clips).split("\n") if "Popping / source |" in row)
    assert "2.00 (0.25-3.00)" in row


def test_the_manual_shows_no_figure_of_another_release():
    assert "777" in results.section_table("clips", CLIPS)
    text = results.render("<!-- generated: clips -->old<!-- end -->", {"clips": rounds(CLIPS)})
    assert "5.0 (4.0-9.0)" in text and "777" not in text


def test_the_page_gives_the_source_of_every_clip():
    text = (results.ROOT / "eval" / "README.md").read_text(encoding="utf-8")
    names = results.medians(results.load(results.RESULTS)["clips"])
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
