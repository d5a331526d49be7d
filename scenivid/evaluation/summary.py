"""Sums up a flicker measurement in one sentence."""

from __future__ import annotations

from scenivid.evaluation.results import FlickerReport
from scenivid.evaluation.summary_rows import SHARPNESS_FLOOR

_AS_STEADY, _NEARLY = 1.1, 2.0
"""Warping errors, relative to the source's, up to which a result counts as equally steady, or as nearly
so."""
_UNSEEN = 1 / 255**2
"""Mean square of one step of 8 bits: a smaller error is invisible, whatever the source's is."""


def describe_flicker(report: FlickerReport) -> str:
    """Whether the output is as steady as the source, and as sharp as what it is compared with."""
    error, own = report.value("e_warp") or 0.0, report.value("e_warp", "source") or 0.0
    steady = error <= max(_AS_STEADY * own, _UNSEEN)
    if own >= _UNSEEN and error < own / _AS_STEADY:
        first = f"The result is more stable than the source ({error / own:.2f} times its warping error)"
    elif steady:
        first = "The result is as stable as the source"
    elif own < _UNSEEN:
        first = "The result flickers where the source doesn't"
    elif error <= _NEARLY * own:
        first = (
            f"The result is a little less stable than the source ({error / own:.1f} times its warping error)"
        )
    else:
        first = f"The result flickers: {error / own:.1f} times the source's warping error"
    sharpness = report.value("sharpness_ratio")
    if sharpness is None:
        return f"{first}."
    sharp = sharpness >= SHARPNESS_FLOOR
    other = "the same style frame by frame" if report.per_frame else "the source"
    hint = "" if report.per_frame else "; --per-frame distinguishes stylization from blur"
    second = f"as sharp as {other}" if sharp else f"less sharp than {other} ({sharpness:.0%}{hint})"
    return f"{first}, {'and' if steady == sharp else 'but'} {'' if steady else 'it is '}{second}."
