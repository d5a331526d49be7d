"""A short film of a job's source and result, to show to friends: what `scenivid compare` makes."""

from __future__ import annotations

from collections.abc import Mapping
from fractions import Fraction
from pathlib import Path
from typing import Any

from scenivid.progress import Meter
from scenivid.ui.choices import exact_time

LAYOUTS = ("wipe", "upright")
"""Options of `scenivid compare` that are offered, and the names of the films."""
_MAX_COMPARISON_S = Fraction(12)
"""Seconds of such a film, at most: three times to and fro."""


def make_comparison(way: str, values: Mapping[str, Any], meter: Meter) -> None:
    """Write it into the job's folder."""
    from scenivid.video.compare import compare

    start, duration = exact_time(values["start"]), exact_time(values["duration"])
    compare(
        Path(values["source"]),
        Path(values["result"]),
        Path(values["folder"]) / f"{way}.mp4",
        wipe=way == "wipe",
        upright=way == "upright",
        start=start,
        duration=min(duration or _MAX_COMPARISON_S, _MAX_COMPARISON_S),
        overwrite=True,
        strip_location=True,
        progress=meter.begin(way),
    )
    meter.end()
