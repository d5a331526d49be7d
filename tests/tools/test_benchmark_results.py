"""The manual's generated figures are those of docs/benchmarks.json."""

import pytest
from benchmarks import results
from benchmarks.clips import CHOSEN, TIMED


def measured(figures, version="2.0.0"):
    return results.Measurement("abc", "a machine", "2026-01-01", 10, 60, 0.1, figures, version=version)


def render(name, **stored):
    return results.render(f"<!-- generated: {name} -->old<!-- end -->", stored)


@pytest.mark.parametrize("page", results.pages(), ids=lambda page: page.name)
def test_a_page_agrees_with_the_stored_figures(page):
    text = page.read_text(encoding="utf-8")
    assert text == results.render(text, results.load(results.RESULTS)), "run `eval/benchmark.py --render`"


def test_the_page_shows_every_section_and_stored_sections_are_complete():
    text = results.RESULTS.with_suffix(".md").read_text(encoding="utf-8")
    assert all(f"<!-- generated: {name} -->" in text for name in results.SECTION_FRAMES)
    assert "--:|" not in results.render(text, {}), "a table of figures is not generated"
    stored = results.completed(results.load(results.RESULTS))
    assert {name: one.frames for name, one in stored.items()} == results.SECTION_FRAMES | dict.fromkeys(
        [results.CUTS, results.REELS]
    )


def clip_row(stable, **figures):
    row = {"anime: stable": [stable], "anime-per-frame: stable": [0]}
    for key, value in figures.items():
        row |= {f"anime: {key}": [value], f"anime-per-frame: {key}": [2 * value]}
        row[f"anime-every-frame: {key}"] = [1.5 * value]
    return row


CLIPS = {
    "still": clip_row(1, flicker=1, drift=0.001),
    "calm": clip_row(1, flicker=1.5, drift=0.002, e_warp_over_source=2, popping_over_source=3),
    "blinking": clip_row(0, flicker=9, drift=0.03, e_warp_over_source=12),
}
TIMING = {style: {"fps": [5], "MB": [500], "CPU / before": [777]} for style in results.STYLES}
REELS = {
    f"reel {fps}": {"fps": [fps], "× FFmpeg": [60 / fps], "MB": [900], "stable": [fps > 3]}
    | {verdict: [0] for verdict in results.VERDICTS[1:]}
    for fps in (3, 4, 8)
}


def test_the_headline_compares_runs_without_inbetweens_and_has_the_speed_of_the_reels():
    text = render("headline", clips=measured(CLIPS), reels=measured(REELS))
    assert "| Popping without the filter | 6.00 | – |" in text
    assert "| **Popping with the filter** | 4.50 | – |" in text
    assert "| E_warp without the filter | 14.00 | – |" in text
    assert "4.0 frames per second in 900 MB, and takes 15.0 times" in text
    assert "(a machine)" in text and "rates 2 of them stable" in text
    assert results.UNMEASURED in render("headline", clips=measured(CLIPS))


def test_the_table_of_all_clips_has_ranges_and_counts_the_verdicts():
    text = render("clips", clips=measured(CLIPS))
    assert "| Drift, % | 0.20 (0.10-3.00) | – | 0.30 (0.15-4.50) | 0.40 (0.20-6.00) |" in text
    assert "| Verdict: stable | 2 of 3 | – | – | 0 of 3 |" in text


def test_each_table_names_the_version_that_it_was_measured_on():
    stored = {"clips": measured(CLIPS), "timing": measured(TIMING, version="1.0.0")}
    assert "| Version 2.0.0 |" in render("clips", **stored)
    assert "| Version 1.0.0 |" in render("timing", **stored)
    assert "| Version 2.0.0 and 1.0.0 |" in render("headline", reels=measured(REELS, "1.0.0"), **stored)


def test_the_manual_shows_no_ratio_to_another_release():
    assert "777" in results.section_table("timing", TIMING)
    text = render("timing", timing=measured(TIMING))
    assert "500" in text and "777" not in text


def test_every_clip_has_a_source():
    text = (results.ROOT / "eval" / "clips.tsv").read_text(encoding="utf-8")
    assert [name for name in CHOSEN if f"\n{name}\t" not in text] == []


def test_the_page_marks_the_timed_clips():
    text = (results.ROOT / "eval" / "README.md").read_text(encoding="utf-8")
    assert tuple(name for name in CHOSEN if f"**{name}**" in text) == TIMED


def test_a_table_replaces_only_the_marked_text(tmp_path):
    stored = {"timing": measured({"a": {"fps": [2]}, "b": {"MB": [7]}})}
    results.save(stored, tmp_path / "results.json")
    assert results.load(tmp_path / "results.json") == stored
    page = "Before\n<!-- generated: timing -->\n\nold\n\n<!-- end -->\nAfter"
    table = "| Version 2.0.0 | fps | MB |\n|---|--:|--:|\n| `a` | 2.0 | – |\n| `b` | – | 7 |"
    assert results.render(page, stored) == page.replace("old", table)
    conditions = results.render(page.replace("timing", "conditions"), stored)
    assert "| `timing` | abc | 10 | 0.10 | 1.0 |" in conditions
