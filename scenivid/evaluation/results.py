"""The result of a flicker measurement, and its rows of metrics, as a table and as JSON."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

from scenivid.evaluation.hotspots import Hotspot
from scenivid.evaluation.lockstep import Window
from scenivid.evaluation.sync import SyncFault

Curve = Sequence[float | None]
"""One value for each pair of neighbouring frames; None where the pair was not measured."""
NOT_AVAILABLE = "n/a (weights not available)"
TOO_FEW_CHANGES = "n/a (too few pixels of the source change)"
MIN_CHANGED_PIXELS = 200
"""Pixels on which a figure for lag must rest. Among fewer, two specks of grain exceed a typical lag."""
COLUMNS = ("source", "per_frame", "output")
VERSION = 1
"""Version of the JSON format; reports without one have version 1. New keys don't change it."""


@dataclass(frozen=True)
class Row:
    """One metric's value for each video (column) of a report. A missing one is None; `note` may say why."""

    key: str
    label: str
    better: str
    """Which values are better: 'lower', 'higher', '1' (close to one), or '' for neither."""
    values: dict[str, float | None]
    """The value in each column of the report; a column may be absent."""
    note: str = ""
    guard: bool = False
    """Whether this is a fidelity metric, which reveals blurring or freezing that lowers the flicker."""
    digits: int = 3
    """Decimal places for display."""
    scale: float = 1.0
    """Factor by which values are multiplied for display; the label says so."""

    @property
    def measured(self) -> bool:
        """Whether any column has a value to show. The lag of a static source is 0 only by definition."""
        return self.note != TOO_FEW_CHANGES and any(value is not None for value in self.values.values())

    def shown(self, column: str, missing: str = "") -> str:
        """Format a column's value for display; if it has none, return `missing` or '–'."""
        value = self.values.get(column) if self.measured else None
        return f"{value * self.scale:.{self.digits}f}" if value is not None else missing or "–"

    def to_dict(self, columns: Sequence[str]) -> dict[str, Any]:
        """Return the values of the given columns, `better` and any `note`, for JSON."""
        values: dict[str, Any] = {column: self.values.get(column) for column in columns}
        return values | {"better": self.better} | ({"note": self.note} if self.note else {})


@dataclass(frozen=True)
class FlickerReport:
    """The flicker and fidelity metrics of one stylized video, as `evaluate_flicker` returns them."""

    source: Path
    styled: Path
    per_frame: Path | None
    frames: int
    width: int
    """Width of the frames as they were measured, in pixels."""
    height: int
    flow: str
    """Name of the optical flow estimator that E_warp used."""
    cuts: tuple[int, ...]
    """Numbers of the frames that follow a scene cut. Pairs of frames across a cut are not measured."""
    visible: float
    """Mean fraction of the pixels that are neither occluded nor at a motion boundary, 0 to 1."""
    gain: float | None
    """Contrast of the per-frame result divided by the source's, as a least-squares fit of gradients."""
    rows: tuple[Row, ...]
    curves: dict[str, dict[str, tuple[float | None, ...]]]
    """Metric → video → one value for each pair of neighbouring frames; None across a cut or a gap."""
    window: Window
    """The frames that were measured, so that they can be read again."""
    heat: tuple[tuple[float, ...], ...]
    """A coarse map of the mean squared warping error of the per-frame result, or else of the output."""
    warnings: tuple[str, ...]
    seconds: float
    """Wall time of the measurement."""
    hotspots: dict[str, Hotspot] = field(default_factory=dict)
    """The output's worst place and moment of 'flicker', 'drift', 'trailing', 'popping' and 'lag', if any."""
    pairs: int = 0
    """Number of pairs of frames that were measured."""
    quick: bool = False
    """Whether those are a sample. `cuts` then lists only the cuts within it."""
    hotspot_times_s: dict[str, float] = field(default_factory=dict)
    """The time of each of `hotspots` in the output."""
    changed_pixels: tuple[int, ...] = ()
    """For each pair of neighbouring frames, the number of pixels on which its lag rests."""
    fault: SyncFault | None = None
    """Set if the output is blank, frozen or out of step. The metrics then say little about its flicker."""
    verdict: str = ""
    """One sentence that says whether the output is stable, and otherwise what is wrong, and where."""
    instabilities: tuple[str, ...] = ()
    """Those of 'flickers', 'drifts' and 'lags' that the verdict names; empty if there is a `fault`."""

    def __str__(self) -> str:
        return self.verdict

    def __repr__(self) -> str:
        return f"<FlickerReport of {self.styled.name}: {self.verdict}>"

    @property
    def measured_rows(self) -> dict[str, Row]:
        """The rows that have a value to show, by their keys."""
        return {row.key: row for row in self.rows if row.measured}

    def value(self, key: str, column: str = "output") -> float | None:
        """Return a metric, such as 'e_warp', of the video `column`: 'source', 'per_frame' or 'output'.

        Raises:
            KeyError: no such metric.
        """
        for row in self.rows:
            if row.key == key:
                return row.values.get(column)
        raise KeyError(f"unknown metric {key!r}; available: {', '.join(row.key for row in self.rows)}")

    def table(self) -> list[tuple[str, str, str, str, str]]:
        """Return rows of text (metric, source, per-frame, output, better), with fidelity metrics last."""
        return [
            (r.label, r.shown("source"), r.shown("per_frame"), r.shown("output", r.note), r.better)
            for r in sorted(self.rows, key=lambda row: row.guard)
        ]

    def omissions(self) -> list[str]:
        """List the metrics that were not measured, in one line for each reason."""
        labels: dict[str, list[str]] = {}
        for row in self.rows:
            if not row.measured:
                labels.setdefault(row.note.removeprefix("n/a"), []).append(row.label)
        return [f"not measured{reason}: {'; '.join(names)}" for reason, names in labels.items()]

    def to_dict(self) -> dict[str, Any]:
        """Return the JSON data, with the output's metrics at the top level and every video's in `metrics`."""
        return {
            "version": VERSION,
            "source": str(self.source),
            "styled": str(self.styled),
            "per_frame": str(self.per_frame) if self.per_frame else None,
            "frames": self.frames,
            "pairs": self.pairs,
            "quick": self.quick,
            "width": self.width,
            "height": self.height,
            "flow": self.flow,
            "cuts": list(self.cuts),
            "visible": self.visible,
            "gain": self.gain,
            "changed_pixels": sum(self.changed_pixels),
            "fault": asdict(self.fault) if self.fault else None,
            "verdict": self.verdict,
            "instabilities": list(self.instabilities),
            **{row.key: row.values.get("output") for row in self.rows},
            "metrics": {row.key: row.to_dict(COLUMNS) for row in self.rows},
            "curves": {
                name: {video: list(values) for video, values in curve.items()}
                for name, curve in self.curves.items()
            },
            "hotspots": {name: hotspot.to_dict() for name, hotspot in self.hotspots.items()},
            "warnings": list(self.warnings),
            "seconds": round(self.seconds, 3),
        }

    def to_json(self) -> str:
        """Return `to_dict` as one line of strict JSON (no NaN, no infinity)."""
        return json.dumps(self.to_dict(), allow_nan=False)
