"""The stored figures, and the text of the manual that is generated from them."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path
from statistics import median

from benchmarks.clips import SCENES
from scenivid.machine.atomic import write_file

ROOT = Path(__file__).resolve().parents[2]
RESULTS = ROOT / "docs" / "benchmarks.json"
UNMEASURED = "not measured yet"
DEFAULT = "default (`aozora`)"
EFFECTS = ("sky", "faces")
"""Columns of the section `anime`: 1 if the effect was drawn in a clip, and otherwise 0."""
COMPARED = " ratio"
"""Suffix of the columns that compare a figure with that of the checkout of `--before`."""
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
_GROUPS = {"neither": [0, 0], "a sky": [1, 0], "faces": [0, 1], "both": [1, 1]}
"""Groups of clips, by their `EFFECTS`."""
_RANGES = {
    "": "{:.2f} ({:.2f}-{:.2f})",
    "Clips": "{:.0f}",
    **dict.fromkeys(("fps", "× FFmpeg"), "{:.1f} ({:.1f}-{:.1f})"),
    **dict.fromkeys(("CPU, ms", "Memory, MB"), "{:.0f} ({:.0f}-{:.0f})"),
}
SECTIONS = {
    "speed": Section(63, 3, _TIMED),
    "anime": Section(43, 1),
    "start": Section(3, 3, {"CPU, s": "{:.1f}", "Time, s": "{:.1f}"}),
    "memory": Section(93, 1, {"MB": "{:.0f}"}),
    "resolutions": Section(63, 3, {"": "{:.1f}", "540p, MB": "{:.0f}", "2160p, MB": "{:.0f}"}),
    "flicker": Section(
        20, 1, {"": "{:.2f} ({:.2f})", "Worst popping, %": "{:.0f} ({:.0f})", "Sharpness": "{:.2f}"}
    ),
    "people": Section(
        75,
        1,
        {"Popping, %": "{:.2f}, {:.2f}", "Worst popping, %": "{:.0f}, {:.0f}", "Lag, %": "{:.1f}, {:.1f}"},
    ),
    "methods": Section(16, 1, {"Error": "{:.1f}", "Ghosting": "{:.1f}"}),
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
    """The commit of the checkout to which its ratios refer, if it has any."""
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
    return table(_group(figures), _RANGES) if name == "anime" else table(figures, SECTIONS[name].formats)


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
    if {"speed", "anime", "flicker", "people"} <= figures.keys():
        texts["headline"] = _headline(figures)
    return _MARKED.sub(lambda found: found[1] + texts[found[2]] + found[3], page)


def _without_comparisons(figures: Figures) -> Figures:
    """Leave out the ratios to another checkout, since the manual describes only the current release."""
    return {
        label: {column: cell for column, cell in row.items() if not column.endswith(COMPARED)}
        for label, row in figures.items()
    }


def _markdown(heading: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    first, *body = (f"| {' | '.join(row)} |" for row in (heading, *rows))
    return "\n".join([first, "|---|" + "--:|" * (len(heading) - 1), *body])


def _group(clips: Figures) -> Figures:
    """The median, the least and the greatest of each figure, for all clips and for each of `_GROUPS`."""
    groups = {"all": list(clips.values())}
    for label, effects in _GROUPS.items():
        groups[label] = [row for row in clips.values() if [row[one][0] for one in EFFECTS] == effects]

    def summarize(rows: Sequence[Row]) -> Row:
        columns = {name: [row[name][0] for row in rows] for name in rows[0] if name not in EFFECTS}
        return {
            "Clips": [len(rows)],
            **{name: [median(one), min(one), max(one)] for name, one in columns.items()},
        }

    return {label: summarize(rows) for label, rows in groups.items() if rows}


def _headline(figures: Mapping[str, Figures]) -> str:
    """The README's summary, which quotes the default style and the one that it pictures."""
    default, draft = (figures["speed"][label] for label in (DEFAULT, "`--quality draft`"))
    anime = _group(figures["anime"])["all"]
    middle, slowest, fastest = anime["fps"]
    heads = [row["`anime`"][0] for row in figures["people"].values()]

    def errors(style: str) -> list[str]:
        deflickered, per_frame = zip(*(figures["flicker"][style][scene] for scene in SCENES), strict=True)
        return [_range(deflickered), _range(per_frame)]

    rows = [
        [DEFAULT, f"{default['fps'][0]:.1f}", f"{default['MB'][0]:.0f}", *errors("`aozora`")],
        ["`--style anime`", f"{middle:.1f}", f"{anime['Memory, MB'][0]:.0f}", *errors("`anime`")],
    ]
    heading = "", "fps", "Memory, MB", "Flicker", "Without deflickering"
    return (
        f"{_markdown(heading, rows)}\n\n`--quality draft` runs the default style at {draft['fps'][0]:.1f} "
        f"fps, in 540p. The speed of `anime` is the median of {anime['Clips'][0]} clips ({slowest:.1f} to "
        f"{fastest:.1f} fps).\nOn talking faces, its flicker reaches {max(heads):.0f}. "
        "That includes the blinks and glances of its large eyes."
    )


def _range(values: Sequence[float]) -> str:
    return f"{min(values):.1f} to {max(values):.1f}"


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
    """The range of a frame rate or a time over the rounds, divided by its median; the median of all."""
    rates = [
        [one.figures[label][column][0] for one in rounds if label in one.figures]
        for label, row in rounds[0].figures.items()
        for column in row
        if column.endswith(("fps", "Time, s"))
    ]
    return median((max(same) - min(same)) / abs(median(same)) for same in rates)
