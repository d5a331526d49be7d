"""Judges a flicker measurement, in sentences for the terminal, the report page and the web UI."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace

from scenivid.engine.prestylized.reader import is_same_video
from scenivid.evaluation.results import FlickerReport
from scenivid.evaluation.stability import FLICKER_LIMIT

LIMITS = {"flicker": FLICKER_LIMIT, "drift": 0.01, "drift_worst": 0.4, "trailing": 0.2}
"""Each lies near the geometric mean of the worst stable and the weakest plainly unstable control of
eval/controls.py on twelve clips. Never fit them to a style."""
SHARPNESS_FLOOR = 0.97
"""Sharpness, relative to the per-frame result, below which the flicker metrics flatter the output."""
_SAME_VIDEO = (
    "The result is as stable as its source, as both are the same video: only added flicker can be judged. "
    "`scenivid deflicker VIDEO -o OUTPUT` removes a video's own flicker."
)
_PLACES = (
    ("top left", "top", "top right"),
    ("left", "centre", "right"),
    ("bottom left", "bottom", "bottom right"),
)


@dataclass(frozen=True)
class _Instability:
    keys: tuple[str, ...]
    """The figures that reveal it. The first also names its hotspot."""
    meaning: str
    """Explains the figures, which replace their keys."""


_INSTABILITIES = {
    "flickers": _Instability(
        ("flicker",), "From frame to frame, it changes {flicker:.1f} times as much as the source explains."
    ),
    "drifts": _Instability(
        ("drift", "drift_worst"),
        "Where the source stays the same, {drift:.1%} of the result looks different a second later, and "
        "{drift_worst:.0%} of the worst place.",
    ),
    "lags": _Instability(("trailing",), "It trails behind {trailing:.0%} of the source's changes."),
}


def find_instabilities(figures: Mapping[str, float | None]) -> tuple[str, ...]:
    """Return those of 'flickers', 'drifts' and 'lags' for which a figure exceeds its limit."""
    exceeded = {key for key, limit in LIMITS.items() if (figures[key] or 0) > limit}
    return tuple(
        name for name, instability in _INSTABILITIES.items() if exceeded.intersection(instability.keys)
    )


def add_verdict(report: FlickerReport) -> FlickerReport:
    """Return the report with its `verdict` and `instabilities`."""
    if report.fault:
        return replace(report, verdict=report.fault.describe(report.frames))
    if is_same_video(report.source, report.styled):
        return replace(report, verdict=_SAME_VIDEO)
    figures = _read_figures(report)
    if found := find_instabilities(figures):
        rating = " and ".join(
            f"{name} (most {_locate(report, _INSTABILITIES[name].keys[0])})" for name in found
        )
    elif figures["flicker"] is None:
        rating = "can't be judged: that needs three consecutive frames of one shot"
    elif figures["drift"] is None:
        rating = "is stable from frame to frame; its shots are too short or too fast to show slow changes"
    else:
        rating = "is stable"
    return replace(report, verdict=f"The result {rating}.", instabilities=found)


def list_findings(report: FlickerReport) -> list[str]:
    """Return the verdict, the explanation of each fault, and a rating of the sharpness."""
    if report.fault:
        is_offset = report.fault.kind == "out_of_step"
        remedy = "Trim both videos to the same frames" if is_offset else "Check the file, or render it again"
        return [report.verdict, f"{remedy}; the figures below say little about its flicker."]
    reasons = [
        _INSTABILITIES[name].meaning.format_map(_read_figures(report)) for name in report.instabilities
    ]
    return [report.verdict, *reasons, *_rate_sharpness(report)]


def advise(report: FlickerReport) -> str | None:
    """Return what to do next if the output is unstable."""
    if not report.instabilities:
        return None
    remedy = (
        "a lower --consistency lags less"
        if "lags" in report.instabilities
        else "--consistency 1 is the steadiest"
    )
    return f"--report FOLDER shows the worst places; in `stylize` and `deflicker`, {remedy}"


def describe_limit(report: FlickerReport, key: str) -> str:
    """Return a figure's limit in the unit of its row; empty if the verdict doesn't use it."""
    return f"{LIMITS[key] * report.measured_rows[key].scale:g}" if key in LIMITS else ""


def _read_figures(report: FlickerReport) -> dict[str, float | None]:
    return {key: report.value(key) for key in LIMITS}


def _locate(report: FlickerReport, key: str) -> str:
    spot = report.hotspots[key]
    place = _PLACES[3 * spot.y // report.height][3 * spot.x // report.width]
    return f"at the {place}, at {report.hotspot_times_s[key]:.2f} s"


def _rate_sharpness(report: FlickerReport) -> list[str]:
    if (sharpness := report.value("sharpness_ratio")) is None:
        return []
    reference = "the same style frame by frame" if report.per_frame else "the source"
    hint = "" if report.per_frame else "; --per-frame distinguishes stylization from blur"
    if sharpness > 1 / SHARPNESS_FLOOR:
        return [f"It is sharper than {reference} ({sharpness:.0%})."]
    if sharpness >= SHARPNESS_FLOOR:
        return [f"It is as sharp as {reference}."]
    return [f"It is less sharp than {reference} ({sharpness:.0%}{hint})."]
