"""The stored figures, and the text of the manual that is generated from them."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path
from statistics import median

from scenivid.machine.atomic import write_file
from scenivid.options import DEFAULT_STYLE

ROOT = Path(__file__).resolve().parents[2]
RESULTS = ROOT / "docs" / "benchmarks.json"
UNMEASURED = "not measured yet"
DEFAULT = f"default (`{DEFAULT_STYLE}`)"
ALL_CLIPS = "clips"
"""The section with a row for each clip, and a column for each variant and quantity."""
TIMING = "timing"
DEFAULT_SECTIONS = ALL_CLIPS, TIMING
"""Those that the README quotes. They are stored after each row, and the others after each round."""
HEADLINE_STYLES = {DEFAULT_STYLE: DEFAULT, "anime": "`--style anime`"}
"""The styles that the README quotes, and their labels."""
SOURCE = "source"
BEFORE = "before"
"""Ends the names of the columns that compare with the checkout of `--before`."""
PER_FRAME = "-per-frame"
"""Ends the name of a style's variant without deflickering."""
VERDICTS = "stable", "flickers", "drifts", "lags"
_MARKED = re.compile(r"(<!-- generated: ([\w-]+) -->\s*).*?(\s*<!-- end -->)", re.DOTALL)

Row = dict[str, list[float]]
"""The numbers in each cell, by column."""
Figures = dict[str, Row]
"""The rows of a table, by label."""


@dataclass(frozen=True)
class Section:
    """One table of the benchmark."""

    frames: int | None
    """Frames of each clip; None for all."""
    rounds: int
    """3 for short timings, which vary between runs, and otherwise 1."""
    formats: Mapping[str, str] = field(default_factory=dict)
    """Format strings of cells, by column; that of "" is for all other columns."""


@dataclass(frozen=True)
class _Quantity:
    """How a figure of `ALL_CLIPS` is shown."""

    label: str
    decimals: int = 2
    scale: int = 1

    def format(self, value: float) -> str:
        return f"{self.scale * value:.{self.decimals}f}"


_QUANTITIES = {
    "flicker": _Quantity("Flicker"),
    "drift": _Quantity("Drift, %", scale=100),
    "drift_worst": _Quantity("Worst drift, %", decimals=0, scale=100),
    "trailing": _Quantity("Trailing, %", decimals=1, scale=100),
    "e_warp_over_source": _Quantity("E_warp / source"),
    "popping_over_source": _Quantity("Popping / source"),
}
_HEADLINE_QUANTITIES = "flicker", "drift", "e_warp_over_source"
_TIMED = {"fps": "{:.1f}", "CPU, ms": "{:.0f}", "× FFmpeg": "{:.1f}", "Start-up, s": "{:.1f}", "MB": "{:.0f}"}
SECTIONS = {
    ALL_CLIPS: Section(None, 1),
    TIMING: Section(33, 1, _TIMED),
    "speed": Section(43, 3, _TIMED),
    "resolutions": Section(63, 3, {"": "{:.1f}", "540p, MB": "{:.0f}", "2160p, MB": "{:.0f}"}),
    "flicker": Section(
        20, 1, {"": "{:.2f} ({:.2f})", "Worst popping, %": "{:.0f} ({:.0f})", "Sharpness": "{:.2f}"}
    ),
    "interpolation": Section(
        24, 1, {"": "{:.2f}-{:.2f}", "Inferred": "{:.0f} of {:.0f}", "PSNR (mean, min)": "{:.1f}, {:.1f} dB"}
    ),
    "sizes": Section(48, 1),
}


@dataclass(frozen=True)
class Round:
    """One measurement of a section, and its conditions."""

    commit: str
    machine: str
    date: str
    frames: int | None
    seconds: float
    load: float
    """Mean number of cores that other processes kept busy."""
    figures: Figures
    before: str = ""
    """The commit of the checkout with which it was compared, if any."""
    is_complete: bool = True
    """False if it was stopped after some of its rows."""
    version: str = "unknown"
    """The first heading of the changelog, such as "2.0.0" or "2.1.0 (unreleased)"."""


Results = dict[str, list[Round]]
"""The rounds, by section."""


def load(path: Path) -> Results:
    """Read the results; a missing file has none."""
    stored = json.loads(path.read_text(encoding="utf-8")) if path.exists() else {}
    return {name: [Round(**one) for one in rounds] for name, rounds in stored.items()}


def save(results: Results, path: Path) -> None:
    """Write the results with one line for each row of a table, so that diffs are readable."""
    stored = {name: [asdict(one) for one in rounds] for name, rounds in results.items()}
    text = json.dumps(stored, indent=1, ensure_ascii=False)
    write_file(path, re.sub(r"\{[^{}]*\}", lambda row: " ".join(row[0].split()), text) + "\n")


def column_name(variant: str, quantity: str) -> str:
    """The column of `ALL_CLIPS` for one figure of one render."""
    return f"{variant}: {quantity}"


def medians(rounds: Sequence[Round]) -> Figures:
    """The median of each number, over the rounds that have it."""
    cells: dict[str, dict[str, list[list[float]]]] = {}
    for one in rounds:
        for label, row in one.figures.items():
            for column, numbers in row.items():
                cells.setdefault(label, {}).setdefault(column, []).append(numbers)
    return {
        label: {column: [median(same) for same in zip(*cell, strict=True)] for column, cell in row.items()}
        for label, row in cells.items()
    }


def table(figures: Figures, formats: Mapping[str, str], title: str = "") -> str:
    """Format figures as Markdown, with the `formats` of a `Section`."""
    columns = {name: formats.get(name, formats.get("", "{:.2f}")) for row in figures.values() for name in row}
    rows = (
        [label, *(form.format(*row[name]) if name in row else "–" for name, form in columns.items())]
        for label, row in figures.items()
    )
    return _markdown([title, *columns], rows)


def section_table(name: str, figures: Figures, title: str = "") -> str:
    """Format a section's figures, with the title in the first cell."""
    if name == ALL_CLIPS:
        return _all_clips_table(figures, title)
    return table(figures, SECTIONS[name].formats, title)


def completed(results: Results) -> Results:
    """The complete rounds of the sections that have any."""
    rounds = {name: [one for one in results.get(name, ()) if one.is_complete] for name in SECTIONS}
    return {name: some for name, some in rounds.items() if some}


def pages() -> list[Path]:
    """The pages that have generated text."""
    found = ROOT / "README.md", ROOT / "eval" / "README.md", *sorted(ROOT.glob("docs/*.md"))
    return [page for page in found if _MARKED.search(page.read_text(encoding="utf-8"))]


def render(page: str, results: Results) -> str:
    """Replace the text between each <!-- generated: NAME --> and the next <!-- end -->."""
    results = completed(results)
    texts = dict.fromkeys([*SECTIONS, "conditions", "headline"], UNMEASURED)
    for name, rounds in results.items():
        figures = _without_comparisons(medians(rounds))
        texts[name] = section_table(name, figures, _name_versions(rounds))
    if results:
        texts["conditions"] = _conditions(results)
    if all(name in results for name in DEFAULT_SECTIONS):
        texts["headline"] = _headline(results)
    return _MARKED.sub(lambda found: found[1] + texts[found[2]] + found[3], page)


def _without_comparisons(figures: Figures) -> Figures:
    """Leave out the ratios to another checkout, since a table of the manual describes one version."""
    return {
        label: {column: cell for column, cell in row.items() if not column.endswith(BEFORE)}
        for label, row in figures.items()
    }


def _markdown(heading: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    first, *body = (f"| {' | '.join(row)} |" for row in (heading, *rows))
    return "\n".join([first, "|---|" + "--:|" * (len(heading) - 1), *body])


def _name_versions(rounds: Iterable[Round]) -> str:
    return "Version " + " and ".join(dict.fromkeys(one.version for one in rounds))


def _summarize(clips: Figures, variant: str, key: str, with_range: bool = False) -> str:
    """The number of clips with a verdict, or the median of a quantity over the clips that have it."""
    values = [value for row in clips.values() for value in row.get(column_name(variant, key), ())]
    if not values:
        return "–"
    if key in VERDICTS:
        return f"{sum(values):.0f}"
    middle, least, greatest = (_QUANTITIES[key].format(choose(values)) for choose in (median, min, max))
    return f"{middle} ({least}-{greatest})" if with_range else middle


def _all_clips_table(clips: Figures, title: str) -> str:
    variants: dict[str, str] = {}
    for style in HEADLINE_STYLES:
        variants |= {style: f"`{style}`", style + PER_FRAME: "without deflickering"}
    labels = {key: quantity.label for key, quantity in _QUANTITIES.items()}
    labels |= {verdict: f"Verdict: {verdict}" for verdict in VERDICTS}
    rows = (
        [label, *(_summarize(clips, variant, key, with_range=True) for variant in variants)]
        for key, label in labels.items()
    )
    return _markdown([title, *variants.values()], rows)


def _headline(results: Results) -> str:
    """The README's table, with the figures without deflickering in brackets."""
    clips, timing = medians(results[ALL_CLIPS]), medians(results[TIMING])
    labels = {key: _QUANTITIES[key].label for key in _HEADLINE_QUANTITIES} | {"stable": "Stable clips"}
    rows = (
        [
            label,
            *(_TIMED[column].format(*timing[label][column]) for column in ("fps", "MB")),
            *(
                f"{_summarize(clips, style, key)} ({_summarize(clips, style + PER_FRAME, key)})"
                for key in labels
            ),
        ]
        for style, label in HEADLINE_STYLES.items()
    )
    versions = _name_versions(results[ALL_CLIPS] + results[TIMING])
    return _markdown([versions, "fps", "Memory, MB", *labels.values()], rows)


def _conditions(results: Results) -> str:
    rows = [
        [
            f"`{name}`",
            ", ".join(dict.fromkeys(one.commit for one in rounds)),
            str(rounds[0].frames or "all"),
            str(len(rounds)),
            f"{100 * _spread(rounds):.0f} %" if len(rounds) > 1 else "–",
            f"{max(one.load for one in rounds):.2f}",
            f"{sum(one.seconds for one in rounds) / 60:.1f}",
        ]
        for name in SECTIONS
        if (rounds := results.get(name))
    ]
    machines = sorted({f"Machine: {one.machine}." for rounds in results.values() for one in rounds})
    heading = "Section", "Commit", "Frames", "Rounds", "Spread", "Load", "Minutes"
    return "\n\n".join([*machines, _markdown(heading, rows)])


def _spread(rounds: Sequence[Round]) -> float:
    """The range of a frame rate over the rounds, divided by its median; the median of all."""
    rates = [
        [one.figures[label][column][0] for one in rounds if label in one.figures]
        for label, row in rounds[0].figures.items()
        for column in row
        if column.endswith("fps")
    ]
    return median((max(same) - min(same)) / abs(median(same)) for same in rates)
