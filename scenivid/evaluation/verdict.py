"""Puts a flicker measurement into sentences, for the terminal, the report page and the web UI."""

from __future__ import annotations

from scenivid.evaluation.results import FlickerReport
from scenivid.evaluation.summary import SHARPNESS_FLOOR

_AS_STABLE = 1.1
"""Warping error, relative to the source's, up to which a result is as stable."""
_NEARLY_STABLE = 2.0
"""Warping error, relative to the source's, up to which a result is nearly as stable."""
_INVISIBLE = 1 / 255**2
"""The square of one 8-bit level. A smaller warping error is invisible, whatever the source's is."""
_PLACES = (
    ("top left", "top", "top right"),
    ("left", "centre", "right"),
    ("bottom left", "bottom", "bottom right"),
)


def describe_flicker(report: FlickerReport) -> str:
    """Return one sentence that rates the output's flicker, relative to the source, and its sharpness."""
    if report.fault:
        return report.fault.describe(report.frames)
    stable, first = _rate_stability(report)
    if (sharpness := _rate_sharpness(report)) is None:
        return f"The result {first}."
    sharp, second = sharpness
    return f"The result {first}, {'and' if stable == sharp else 'but'} {'' if stable else 'it is '}{second}."


def list_findings(report: FlickerReport) -> list[str]:
    """Say how stable the output is, what that has cost, and where its worst moment is; or else its fault."""
    if report.fault:
        is_offset = report.fault.kind == "out_of_step"
        remedy = "Trim both videos to the same frames" if is_offset else "Check the file, or render it again"
        return [describe_flicker(report), f"{remedy}; the figures below say little about its flicker."]
    if not report.pairs:
        return ["No flicker was measured, because every pair of frames spans a scene cut."]
    output, source = (report.value("popping", video) for video in ("output", "source"))
    popping = f"{output:.2%} of its pixels pop, or change abruptly ({source:.2%} in the source)"
    return [
        f"The result {_rate_stability(report)[1]}, and {popping}.",
        _describe_cost(report),
        _describe_worst_moment(report),
    ]


def advise(report: FlickerReport) -> str | None:
    """Return what to do next if the output is less stable than its source."""
    is_stable, _ = _rate_stability(report)
    if is_stable or report.fault:
        return None
    return (
        "outlines raise the warping error, so judge line art such as scene, ink and anime by popping; "
        "`stylize --consistency 1` filters most, and --report FOLDER here shows the worst places"
    )


def _describe_cost(report: FlickerReport) -> str:
    rating = _rate_sharpness(report)
    if "lag" not in report.measured_rows:
        sharpness = f"It is {rating[1]}. " if rating else ""
        return f"{sharpness}Too few pixels of the source change to measure the mean lag."
    sharpness = f"is {rating[1]}, and " if rating else ""
    return f"It {sharpness}lags behind {report.value('lag'):.1%} of the source's large changes."


def _describe_worst_moment(report: FlickerReport) -> str:
    moment = "measured moment" if report.quick else "moment"
    if not report.hotspots:
        return f"No {moment} pops more than the source, or lags behind it."
    name, spot = max(report.hotspots.items(), key=lambda item: item[1].share)
    place = _PLACES[3 * spot.y // report.height][3 * spot.x // report.width]
    when = f"{report.hotspot_times_s[name]:.2f} s (frame {spot.frame})"
    return f"The worst {moment} is at {when}, with {spot.share:.0%} {name} at the {place}."


def _rate_stability(report: FlickerReport) -> tuple[bool, str]:
    error, source = report.value("e_warp") or 0.0, report.value("e_warp", "source") or 0.0
    stable = error <= max(_AS_STABLE * source, _INVISIBLE)
    if source >= _INVISIBLE and error < source / _AS_STABLE:
        rating = f"is more stable than the source ({error / source:.2f} times its warping error)"
    elif stable:
        rating = "is as stable as the source"
    elif source < _INVISIBLE:
        rating = "flickers where the source doesn't"
    elif error <= _NEARLY_STABLE * source:
        rating = f"is a little less stable than the source ({error / source:.1f} times its warping error)"
    else:
        rating = f"flickers: {error / source:.1f} times the source's warping error"
    return stable, rating


def _rate_sharpness(report: FlickerReport) -> tuple[bool, str] | None:
    if (sharpness := report.value("sharpness_ratio")) is None:
        return None
    reference = "the same style frame by frame" if report.per_frame else "the source"
    hint = "" if report.per_frame else "; --per-frame distinguishes stylization from blur"
    if sharpness > 1 / SHARPNESS_FLOOR:
        return True, f"sharper than {reference} ({sharpness:.0%})"
    if sharpness >= SHARPNESS_FLOOR:
        return True, f"as sharp as {reference}"
    return False, f"less sharp than {reference} ({sharpness:.0%}{hint})"
