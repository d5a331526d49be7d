"""The stored figures, and the text of the manual that is generated from them."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from math import isnan, nan
from pathlib import Path
from statistics import median

from scenivid.machine.atomic import write_file
from scenivid.options import DEFAULT_STYLE

ROOT = Path(__file__).resolve().parents[2]
RESULTS = ROOT / "docs" / "benchmarks.json"
UNMEASURED = "not measured yet"
DEFAULT = f"default (`{DEFAULT_STYLE}`)"
ALL_CLIPS = "clips"
"""The section with a row for each clip. A row is a flattened table of quantities by variant."""
HEADLINE_STYLES = {DEFAULT_STYLE: DEFAULT, "anime": "`--style anime`"}
"""The variants that the README quotes, and their labels."""
SOURCE = "source"
BEFORE = "before"
"""The variant for `anime` in the checkout of `--before`."""
PER_FRAME = " without deflickering"
_SEPARATOR = ": "
_MARKED = re.compile(r"(<!-- generated: ([\w-]+) -->\s*).*?(\s*<!-- end -->)", re.DOTALL)

Row = dict[str, list[float]]
"""The numbers in each cell, by column."""
Figures = dict[str, Row]
"""The rows of a table, by label."""


@dataclass(frozen=True)
class Section:
    """One table of the benchmark."""

    frames: int
    """Frames of each clip."""
    rounds: int
    """3 for timings, and 1 for medians of many clips, and for figures that hardly vary between runs."""
    formats: Mapping[str, str] = field(default_factory=dict)
    """Format strings of cells, by column; that of "" is for all other columns."""


_TIMED = {"": "{:.0f}", "fps": "{:.1f}", "× FFmpeg": "{:.1f}", "Start-up, s": "{:.1f}"}
_DECIMALS = {
    "Popping": 2,
    "Worst popping": 0,
    "E_warp": 2,
    "Lag": 1,
    "fps": 1,
    "× FFmpeg": 1,
    "Memory": 0,
    "CPU": 2,
}
"""For the quantities of `ALL_CLIPS` whose names begin so, in the order of the table."""
SECTIONS = {
    ALL_CLIPS: Section(33, 1),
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
    frames: int
    seconds: float
    load: float
    """Mean number of cores that other processes kept busy."""
    figures: Figures
    before: str = ""
    """The commit of the checkout with which it was compared, if any."""
    is_complete: bool = True
    """False if it was stopped after some of its rows."""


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


def flatten(figures: Figures) -> Row:
    """Store one clip's table of quantities by variant as a single row."""
    return {
        variant + _SEPARATOR + quantity: cell
        for quantity, row in figures.items()
        for variant, cell in row.items()
    }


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


def table(figures: Figures, formats: Mapping[str, str]) -> str:
    """Format figures as Markdown, with the `formats` of a `Section`."""
    columns = {name: formats.get(name, formats.get("", "{:.2f}")) for row in figures.values() for name in row}
    rows = (
        [label, *(form.format(*row[name]) if name in row else "–" for name, form in columns.items())]
        for label, row in figures.items()
    )
    return _markdown(["", *columns], rows)


def section_table(name: str, figures: Figures) -> str:
    """Format a section's figures."""
    return _all_clips_table(figures) if name == ALL_CLIPS else table(figures, SECTIONS[name].formats)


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
    figures = {name: medians(rounds) for name, rounds in results.items()}
    texts = dict.fromkeys([*SECTIONS, "conditions", "headline"], UNMEASURED)
    texts |= {name: section_table(name, _without_comparisons(one)) for name, one in figures.items()}
    if results:
        texts["conditions"] = _conditions(results)
    if ALL_CLIPS in figures:
        texts["headline"] = _headline(figures[ALL_CLIPS])
    return _MARKED.sub(lambda found: found[1] + texts[found[2]] + found[3], page)


def _without_comparisons(figures: Figures) -> Figures:
    """Leave out the figures of another checkout, since the manual describes only the current release."""
    return {
        label: {column: cell for column, cell in row.items() if not column.startswith(BEFORE)}
        for label, row in figures.items()
    }


def _markdown(heading: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    first, *body = (f"| {' | '.join(row)} |" for row in (heading, *rows))
    return "\n".join([first, "|---|" + "--:|" * (len(heading) - 1), *body])


def _popping_ratios(clip: Row) -> Row:
    """A clip's popping divided by its source's.

    Separate medians can't be compared, because each may come from another clip.
    """
    (source,) = clip[f"{SOURCE}{_SEPARATOR}Popping, %"]
    names = {f"Popping{mode}, %": f"Popping / source{mode}" for mode in ("", PER_FRAME)}
    ratios = {}
    for column, cell in clip.items():
        variant, quantity = column.split(_SEPARATOR)
        if variant != SOURCE and quantity in names:
            ratios[variant + _SEPARATOR + names[quantity]] = [cell[0] / source if source else nan]
    return ratios


def _summarize(clips: Figures) -> Figures:
    """The median, the least and the greatest value of the clips, by quantity and variant."""
    rows = [clip | _popping_ratios(clip) for clip in clips.values()]
    summary: Figures = {}
    for column in rows[0]:
        variant, quantity = column.split(_SEPARATOR)
        values = [row[column][0] for row in rows]
        # There is no ratio to a perfectly still source.
        values = [value for value in values if not isnan(value)] or values
        summary.setdefault(quantity, {})[variant] = [median(values), min(values), max(values)]
    return summary


def _all_clips_table(clips: Figures) -> str:
    summary = _summarize(clips)
    variants = list(dict.fromkeys(variant for row in summary.values() for variant in row))

    def cell(values: list[float] | None, decimals: int) -> str:
        return "{} ({}-{})".format(*(f"{value:.{decimals}f}" for value in values)) if values else "–"

    rows = (
        [quantity, *(cell(row.get(variant), decimals) for variant in variants)]
        for beginning, decimals in _DECIMALS.items()
        for quantity, row in summary.items()
        if quantity.startswith(beginning)
    )
    return _markdown([f"{len(clips)} clips", *(HEADLINE_STYLES.get(one, one) for one in variants)], rows)


def _headline(clips: Figures) -> str:
    """The README's table, for the default style and `anime`."""
    summary = _summarize(clips)
    rows = []
    for style, label in HEADLINE_STYLES.items():
        middle = {quantity: row[style][0] for quantity, row in summary.items() if style in row}
        worst_error = summary["E_warp / source"][style][-1]
        cells = {
            f"Median of {len(clips)} clips": label,
            "fps": f"{middle['fps']:.1f}",
            "Memory, MB": f"{middle['Memory, MB']:.0f}",
            "Popping / source": f"{middle['Popping / source']:.2f}",
            "Without deflickering": f"{middle[f'Popping / source{PER_FRAME}']:.2f}",
            "E_warp / source (worst clip)": f"{middle['E_warp / source']:.1f} ({worst_error:.1f})",
        }
        rows.append(cells)
    return _markdown(list(rows[0]), (list(row.values()) for row in rows))


def _conditions(results: Results) -> str:
    rows = [
        [
            f"`{name}`",
            ", ".join(dict.fromkeys(one.commit for one in rounds)),
            str(rounds[0].frames),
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
