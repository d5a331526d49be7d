"""The stored figures, and the text of the manual that is generated from them."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from statistics import median

from scenivid.errors import ConfigError
from scenivid.machine.atomic import write_file
from scenivid.options import DEFAULT_STYLE

ROOT = Path(__file__).resolve().parents[2]
RESULTS = ROOT / "docs" / "benchmarks.json"
UNMEASURED = "not measured yet"
ALL_CLIPS = "clips"
"""The section with a row for each clip, and a column for each variant and quantity."""
TIMING = "timing"
"""The section with a row for each style."""
SECTION_FRAMES = {ALL_CLIPS: None, TIMING: 33}
"""The frames of each clip that a section measures; None for all."""
STYLES = "anime", "scene"
SOURCE = "source"
BEFORE = "before"
"""Ends the names of the columns that compare with the checkout of `--before`."""
CUTS = "cuts"
"""The section that eval/cast.py measures, with a row for each edit, and these columns."""
PEOPLE = "Main people"
CHARACTERS = "Their characters"
LISTED = "All listed characters"
SKIN_RANGE = "Range of the skin"
REELS = "reels"
"""The section that eval/reels.py measures, with a row for each video."""
INBETWEENS = "Inbetweens, %"
EVERY_FRAME = "anime-every-frame"
"""The variant without inbetweens."""
PER_FRAME = "anime-per-frame"
"""The same without deflickering."""
SCENE_EVERY_FRAME = "scene-every-frame"
SCENE_PER_FRAME = "scene-per-frame"
"""Both in `scene`."""
REAL_SKY = "anime-real-sky"
"""The variant with `--sky keep`."""
VERDICTS = "stable", "flickers", "drifts", "lags"
_MARKED = re.compile(r"(<!-- generated: ([\w-]+) -->\s*).*?(\s*<!-- end -->)", re.DOTALL)

Row = dict[str, list[float]]
"""The numbers in each cell, by column."""
Figures = dict[str, Row]
"""The rows of a table, by label."""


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
_HEADLINE_QUANTITIES = {"popping_over_source": "Popping", "e_warp_over_source": "E_warp"}
_HEADLINE_VARIANTS = {
    "{} without the filter": (PER_FRAME, SCENE_PER_FRAME),
    "**{} with the filter**": (EVERY_FRAME, SCENE_EVERY_FRAME),
}
_TIMED = {
    INBETWEENS: "{:.0f}",
    "fps": "{:.1f}",
    "CPU, ms": "{:.0f}",
    "× FFmpeg": "{:.1f}",
    "Start-up, s": "{:.1f}",
    "MB": "{:.0f}",
}
_RATIO = "{:.2f}"
_MISSING = "–"


@dataclass(frozen=True)
class Measurement:
    """The figures of a section, and their conditions."""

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


Results = dict[str, Measurement]
"""The measurements, by section."""


def load(path: Path) -> Results:
    """Read the results; a missing file has none, and one in the former format raises `ConfigError`."""
    stored = json.loads(path.read_text(encoding="utf-8")) if path.exists() else {}
    if any(isinstance(one, list) for one in stored.values()):  # the rounds of a section
        raise ConfigError(f"{path} has the format of 1.6.0 or earlier: pass --results with a new file")
    return {name: Measurement(**one) for name, one in stored.items()}


def save(results: Results, path: Path) -> None:
    """Write the results with one line for each row of a table, so that diffs are readable."""
    stored = {name: asdict(one) for name, one in results.items()}
    text = json.dumps(stored, indent=1, ensure_ascii=False)
    write_file(path, re.sub(r"\{[^{}]*\}", lambda row: " ".join(row[0].split()), text) + "\n")


def column_name(variant: str, quantity: str) -> str:
    """The column of `ALL_CLIPS` for one figure of one render."""
    return f"{variant}: {quantity}"


def section_table(name: str, figures: Figures, title: str = "") -> str:
    """Format a section's figures as Markdown, with the title in the first cell."""
    tables = {ALL_CLIPS: _all_clips_table, TIMING: _timing_table, CUTS: _cuts_table, REELS: _reels_table}
    return tables[name](figures, title)


def read_version() -> str:
    """Unlike the package's version, the changelog tells a release from the work that follows it."""
    return str(re.findall(r"^## (.+)", (ROOT / "CHANGELOG.md").read_text("utf-8"), re.MULTILINE)[0])


def completed(results: Results) -> Results:
    """The sections that have been measured in full."""
    return {name: one for name, one in results.items() if one.is_complete}


def pages() -> list[Path]:
    """The pages that have generated text."""
    found = ROOT / "README.md", ROOT / "eval" / "README.md", *sorted(ROOT.glob("docs/*.md"))
    return [page for page in found if _MARKED.search(page.read_text(encoding="utf-8"))]


def render(page: str, results: Results) -> str:
    """Replace the text between each <!-- generated: NAME --> and the next <!-- end -->."""
    results = completed(results)
    texts = dict.fromkeys([*SECTION_FRAMES, CUTS, REELS, "conditions", "headline"], UNMEASURED)
    for name, one in results.items():
        texts[name] = section_table(name, _without_comparisons(one.figures), _name_versions([one]))
    if results:
        texts["conditions"] = _conditions(results)
    if ALL_CLIPS in results and REELS in results:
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


def _name_versions(measurements: Iterable[Measurement]) -> str:
    return "Version " + " and ".join(dict.fromkeys(one.version for one in measurements))


def _name_style(style: str) -> str:
    if style == SOURCE:
        return "Source"
    return f"`{style}` (default)" if style == DEFAULT_STYLE else f"`{style}`"


def _name_variants() -> dict[str, str]:
    """The heading of each column."""
    styles = {style: _name_style(style) for style in STYLES}
    return styles | {EVERY_FRAME: "`anime`, every frame drawn", PER_FRAME: "The same without deflickering"}


def _summarize(clips: Figures, variant: str, key: str, with_range: bool = False) -> str:
    """The number of clips with a verdict, or the median of a quantity over the clips that have it."""
    values = [value for row in clips.values() for value in row.get(column_name(variant, key), ())]
    if not values:
        return _MISSING
    if key in VERDICTS:
        return f"{sum(values):.0f} of {len(values)}"
    middle, least, greatest = (_QUANTITIES[key].format(choose(values)) for choose in (median, min, max))
    return f"{middle} ({least}-{greatest})" if with_range else middle


def _format_timed(row: Row, column: str) -> str:
    return _TIMED.get(column, _RATIO).format(*row[column]) if column in row else _MISSING


def _timing_table(timing: Figures, title: str) -> str:
    columns = dict.fromkeys(column for row in timing.values() for column in row)
    rows = (
        [_name_style(style), *(_format_timed(row, column) for column in columns)]
        for style, row in timing.items()
    )
    return _markdown([title, *columns], rows)


def _cuts_table(edits: Figures, title: str) -> str:
    columns = dict.fromkeys(column for row in edits.values() for column in row)
    rows = ([f"`{name}`", *(f"{round(row[one][0], 1):g}" for one in columns)] for name, row in edits.items())
    return _markdown([title, *columns], rows)


def _reels_table(reels: Figures, title: str) -> str:
    columns = [column for column in next(iter(reels.values())) if column not in VERDICTS]
    rows = [
        [
            f"`{name}`",
            *(_format_timed(row, column) for column in columns),
            ", ".join(verdict for verdict in VERDICTS if row[verdict][0]),
        ]
        for name, row in reels.items()
    ]
    medians = _take_medians(reels)
    stable = sum(row["stable"][0] for row in reels.values())
    rows.append(
        ["Median", *(_format_timed(medians, one) for one in columns), f"{stable:.0f} of {len(reels)} stable"]
    )
    return _markdown([title, *columns, "Verdict"], rows)


def _take_medians(figures: Figures) -> Row:
    rows = list(figures.values())
    return {column: [median(row[column][0] for row in rows)] for column in rows[0]}


def _all_clips_table(clips: Figures, title: str) -> str:
    variants = _name_variants() | {
        REAL_SKY: "`anime --sky keep`",
        SCENE_EVERY_FRAME: "`scene`, every frame drawn",
        SCENE_PER_FRAME: "`scene`, also without deflickering",
    }
    labels = {key: quantity.label for key, quantity in _QUANTITIES.items()}
    labels |= {verdict: f"Verdict: {verdict}" for verdict in VERDICTS}
    rows = (
        [label, *(_summarize(clips, variant, key, with_range=True) for variant in variants)]
        for key, label in labels.items()
    )
    return _markdown([title, *variants.values()], rows)


def _headline(results: Results) -> str:
    """The README's figures: the medians of the clips with every frame drawn, and the speed on the reels."""
    clips = results[ALL_CLIPS]
    rows = (
        [label.format(quantity), *(_summarize(clips.figures, variant, key) for variant in pair)]
        for key, quantity in _HEADLINE_QUANTITIES.items()
        for label, pair in _HEADLINE_VARIANTS.items()
    )
    table = _markdown([_name_versions([clips, results[REELS]]), *map(_name_style, STYLES)], rows)
    return f"{table}\n\n{_describe_reels(results[REELS])}"


def _describe_reels(reels: Measurement) -> str:
    medians = _take_medians(reels.figures)
    fps, ratio, megabytes = (_format_timed(medians, column) for column in ("fps", "× FFmpeg", "MB"))
    processor = reels.machine.partition(";")[0]
    stable = sum(row["stable"][0] for row in reels.figures.values())
    return (
        f"On {len(reels.figures)} [real reels](docs/benchmarks.md#real-videos), `anime` renders a median of "
        f"{fps} frames per second in {megabytes} MB, and takes {ratio} times FFmpeg's processor time "
        f"({processor}). `eval flicker --quick` rates {stable:.0f} of them stable."
    )


def _conditions(results: Results) -> str:
    sections = {name: results[name] for name in SECTION_FRAMES if name in results}
    rows = [
        [f"`{name}`", one.commit, str(one.frames or "all"), f"{one.load:.2f}", f"{one.seconds / 60:.1f}"]
        for name, one in sections.items()
    ]
    machines = sorted({f"Machine: {one.machine}." for one in sections.values()})
    return "\n\n".join([*machines, _markdown(["Section", "Commit", "Frames", "Load", "Minutes"], rows)])
