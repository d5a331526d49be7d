"""The HTML page: self-contained, and with every metric that was measured."""

from __future__ import annotations

import json
import re
from html import unescape
from html.parser import HTMLParser
from pathlib import Path

import numpy as np
import pytest
import torch
from make_frames import panning, save

from scenivid.evaluation.flicker import FlickerSettings, evaluate_flicker
from scenivid.evaluation.report import extract_figures, line_chart, worst_region, write_report
from scenivid.evaluation.results import FlickerReport


@pytest.fixture
def report(tmp_path: Path) -> FlickerReport:
    """A clip whose per-frame result flickers in its lower right corner only."""
    source = panning(12, height=72, width=96)
    flickering = source.clone()
    flickering[..., 48:, 72:] += 0.2 * (torch.arange(12) % 2).reshape(-1, 1, 1, 1)
    reduced = 0.5 * source + 0.5 * flickering
    paths = [
        save(tmp_path / name, frames) for name, frames in (("s&s", source), ("p", flickering), ("o", reduced))
    ]
    settings = FlickerSettings(device="cpu", perceptual=False, max_frames=11)
    return evaluate_flicker(paths[0], paths[2], paths[1], settings)


class _Page(HTMLParser):
    """Collects addresses and checks that tags close."""

    def __init__(self) -> None:
        super().__init__()
        self.open: list[str] = []
        self.addresses: list[str] = []

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.addresses += [value or "" for name, value in attrs if name in ("src", "href")]
        if tag not in ("meta", "img", "hr", "br"):
            self.open.append(tag)

    def handle_endtag(self, tag: str) -> None:
        if tag in ("line", "polyline"):
            return
        while self.open and self.open[-1] in ("line", "polyline"):
            self.open.pop()
        assert self.open.pop() == tag


def test_the_page_is_self_contained_and_shows_every_metric(report: FlickerReport, tmp_path: Path) -> None:
    page = write_report(report, tmp_path / "out" / "deep")
    text = page.read_text(encoding="utf-8")
    parsed = _Page()
    parsed.feed(text)
    assert parsed.addresses and all(address.startswith("data:image/") for address in parsed.addresses)
    assert not re.search(r"<script|https?://(?!www\.w3\.org/2000/svg)|@import|url\(", text)
    for row in report.rows:
        assert (f"<td>{row.label.strip()}<" in unescape(text)) == row.measured, row.label
        assert not row.measured or row.shown("output") in text
    assert "s&amp;s" in text and "n/a (" not in text
    data = json.loads((page.parent / "flicker.json").read_text())
    assert data["excess_removed"] == pytest.approx(report.value("excess_removed"))


def test_figures_show_where_and_when_it_flickers(report: FlickerReport) -> None:
    box = worst_region(report)
    assert box.top + box.height > 60 and box.left + box.width > 90
    figures = extract_figures(report)
    assert len(figures.strips) == len(figures.slices) == 3
    assert [len(strip) for strip in figures.strips] == [8, 8, 8] and max(figures.strip_frames) <= 10
    assert figures.slices[0].shape == (11, 96, 3)
    assert figures.slice_row > 44
    source, flickering, _ = (slice_[:, 80:].mean((1, 2)) for slice_ in figures.slices)
    assert np.abs(np.diff(flickering)).mean() > 20 + np.abs(np.diff(source)).mean()


def test_a_chart_breaks_its_line_at_a_gap_and_turns_logarithmic_for_distant_curves() -> None:
    chart = line_chart({"output": [1.0, 2.0, None, 2.0, 1.0]}, "px", "a <b>")
    assert chart.count("<polyline") == 2 and "a &lt;b&gt;" in chart
    chart = line_chart({"source": [0.001] * 3, "output": [1.0] * 3}, "", "t")
    assert ">0.001<" in chart and ">0.01<" in chart
    assert "nan" not in line_chart({"output": [0.0, 0.0]}, "", "t")
    assert line_chart({"output": [None]}, "", "t") == ""
