"""Turns accumulated metrics into a report, as docs/metrics.md defines it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from scenivid.evaluation.accumulator import MetricAccumulator
from scenivid.evaluation.drift import DriftMeter
from scenivid.evaluation.lockstep import LockstepReader, Window
from scenivid.evaluation.results import (
    MIN_CHANGED_PIXELS,
    NOT_AVAILABLE,
    TOO_FEW_CHANGES,
    Curve,
    FlickerReport,
    Row,
)
from scenivid.evaluation.stability import StabilityMeter
from scenivid.evaluation.sync import SyncChecker
from scenivid.evaluation.verdict import SHARPNESS_FLOOR, add_verdict

_MIN_EXCESS = 0.1
"""Fraction of the per-frame result's flicker that must exceed the source's; with less, the ratio is noise."""
_TRIM = 2
"""Frames that tOF and tLP leave out at both ends (Chu et al. 2020)."""
_NEEDS_PER_FRAME = "n/a (needs the per-frame result)"
_TOO_SHORT = "n/a (too short)"
_NO_DRIFT = "n/a (nothing in the source stays unchanged for long enough)"
_SKIPPED = "n/a (with --quick)"
_QUICK_ROWS = {
    *("flicker", "drift", "drift_worst", "trailing"),
    *("e_warp", "e_warp_over_source", "e_warp_over_per_frame"),
    *("popping", "popping_worst", "lag", "lag_worst"),
    *("sharpness", "sharpness_ratio"),
}


def summarise(
    metrics: MetricAccumulator,
    drift: DriftMeter,
    paths: Mapping[str, Path],
    reader: LockstepReader,
    sync: SyncChecker,
    flow: str,
    window: Window,
    seconds: float,
) -> FlickerReport:
    """Build the report. `paths` has the keys `metrics.videos`."""
    rows = (
        *verdict_rows(metrics.videos, metrics.stability, drift),
        *_warping_rows(metrics),
        *_popping_rows(metrics),
        *_temporal_rows(metrics),
        *_fidelity_rows(metrics),
    )
    if metrics.quick:
        rows = tuple(
            row if row.key in _QUICK_ROWS else replace(row, values={}, note=_SKIPPED) for row in rows
        )
    frames = len(metrics.curves["e_warp"]["source"]) + 1
    pairs = max(1, metrics.pairs)
    visible = metrics.sums["visible"] / pairs
    worst = {
        "flicker": metrics.stability.worst_flicker,
        "drift": drift.tallies[-1].worst,
        "trailing": metrics.stability.worst_trailing,
        "popping": metrics.meter.popping[-1].worst,
        "lag": metrics.meter.lag[-1].worst,
    }
    hotspots = {name: hotspot for name, hotspot in worst.items() if hotspot}
    report = FlickerReport(
        source=paths["source"],
        styled=paths["output"],
        per_frame=paths.get("per_frame"),
        frames=frames,
        width=reader.size[1],
        height=reader.size[0],
        flow=flow,
        cuts=tuple(metrics.cuts),
        visible=visible,
        gain=_contrast_gain(metrics) if metrics.has_per_frame and not metrics.quick else None,
        rows=rows,
        curves={
            metric: {video: tuple(curve) for video, curve in curves.items()}
            for metric, curves in metrics.curves.items()
            if any(value is not None for value in curves["output"])
        },
        window=window,
        heat=tuple(map(tuple, (metrics.sums["heat"] / pairs).tolist())),
        warnings=tuple(_warnings(rows, metrics, reader, visible)),
        seconds=seconds,
        hotspots=hotspots,
        pairs=metrics.pairs,
        quick=metrics.quick,
        hotspot_times_s={
            name: drift.worst_time_s if name == "drift" else metrics.times_s[one.frame]
            for name, one in hotspots.items()
        },
        changed_pixels=tuple(metrics.changed_pixels.get(index, 0) for index in range(1, frames)),
        fault=sync.find_fault(frames, reader.surplus),
    )
    return add_verdict(report)


def verdict_rows(videos: Sequence[str], stability: StabilityMeter, drift: DriftMeter) -> Iterator[Row]:
    """Yield the figures on which the verdict rests."""

    def row(
        key: str, label: str, values: Sequence[float | None], missing: str, digits: int, scale: int = 100
    ) -> Row:
        by_video = dict(zip(videos, values, strict=True))
        return Row(
            key, label, "lower", by_video, missing if values[-1] is None else "", digits=digits, scale=scale
        )

    means = [one.mean if one.tested else None for one in drift.tallies]
    peaks = [one.peak if one.tested else None for one in drift.tallies]
    yield row("flicker", "flicker ratio", stability.flicker, _TOO_SHORT, digits=2, scale=1)
    yield row("drift", "drift, %", means, _NO_DRIFT, digits=2)
    yield row("drift_worst", "drift at the worst place, % of its area", peaks, _NO_DRIFT, digits=1)
    yield row("trailing", "trailing, %", stability.trailing, TOO_FEW_CHANGES, digits=1)


def _warping_rows(metrics: MetricAccumulator) -> list[Row]:
    error, error_8, near, far = (_means(metrics.curves[key]) for key in ("e_warp", "e_warp_8", "near", "far"))
    long = {video: _add(near[video], far[video]) for video in metrics.videos}
    over_source = {video: _ratio(value, error["source"]) for video, value in error.items()}
    static_note = "" if error["source"] else "n/a (the source has no warping error)"
    scaled = partial(Row, scale=1000)

    def over_per_frame(key: str, label: str, values: Mapping[str, float | None]) -> Row:
        ratios = {video: _ratio(values[video], values.get("per_frame")) for video in metrics.videos[1:]}
        return Row(key, label, "lower", ratios, "" if metrics.has_per_frame else _NEEDS_PER_FRAME)

    return [
        scaled("e_warp", "E_warp × 1000", "lower", error, digits=4),
        scaled("e_warp_8", "E_warp over 8 frames × 1000", "lower", error_8, _length_note(error_8), digits=4),
        over_per_frame("e_warp_8_over_per_frame", "E_warp over 8 frames / per-frame", error_8),
        scaled("e_warp_long", "E_warp long (L1) × 1000", "lower", long, digits=2),
        scaled("e_warp_near", "  of it (t, t−1)", "lower", near, digits=2),
        scaled("e_warp_first", "  of it (t, 1)", "lower", far, digits=2),
        Row("e_warp_over_source", "E_warp / source", "lower", over_source, static_note),
        over_per_frame("e_warp_over_per_frame", "E_warp / per-frame", error),
        _excess_row(metrics, error["source"], error.get("per_frame"), error["output"]),
    ]


def _excess_row(
    metrics: MetricAccumulator, source: float | None, per_frame: float | None, output: float | None
) -> Row:
    """Compute (E(per-frame) − E(output)) / (E(per-frame) − g²·E(source)), where g is the contrast gain.

    At 1, the output is as stable as the source would be at the style's contrast. Flicker doesn't follow the
    source's gradients, so it can't raise g: the result is, if anything, too low.
    """
    value, note = None, _NEEDS_PER_FRAME
    if source is not None and per_frame is not None and output is not None:
        excess = per_frame - _contrast_gain(metrics) ** 2 * source
        note = "n/a (the per-frame result hardly flickers more than the source)"
        if excess > _MIN_EXCESS * per_frame:
            value, note = (per_frame - output) / excess, ""
    label = "flicker excess removed, %"
    return Row("excess_removed", label, "higher", {"output": value}, note, digits=1, scale=100)


def _contrast_gain(metrics: MetricAccumulator) -> float:
    """Return the per-frame result's contrast gain over the source (least squares); 0 for a flat source."""
    source, per_frame = metrics.sums["gradients"][:2].tolist()
    return float(per_frame / source) if source > 0 else 0.0


def _popping_rows(metrics: MetricAccumulator) -> Iterator[Row]:
    note = "" if metrics.pairs else _TOO_SHORT
    percent = partial(Row, note=note, scale=100)
    for key, tallies in ("popping", metrics.meter.popping), ("lag", metrics.meter.lag):
        measured = list(zip(metrics.videos, tallies, strict=True)) if metrics.pairs else []
        mean = percent(key, f"{key}, %", "lower", {video: tally.mean for video, tally in measured})
        if key == "lag" and measured and (changed := tallies[-1].tested) < MIN_CHANGED_PIXELS:
            # Scripts rely on a lag of 0 for a source that never changes.
            mean = replace(mean, values={} if changed else mean.values, note=TOO_FEW_CHANGES)
        yield mean
        peaks: dict[str, float | None] = {video: tally.peak for video, tally in measured[1:]}
        yield percent(f"{key}_worst", f"{key} at the worst place, % of its area", "lower", peaks, digits=1)


def _temporal_rows(metrics: MetricAccumulator) -> Iterator[Row]:
    tof = _means(metrics.curves["tof"], _TRIM)
    yield Row("tof", "tOF, px", "lower", tof, _length_note(tof))
    if metrics.networks.lpips is None:
        yield Row("tlp", "tLP", "lower", {}, NOT_AVAILABLE)
    else:
        curves = metrics.curves["lpips"]
        tlp = _means({video: _tlp(curve, curves["source"]) for video, curve in curves.items()}, _TRIM)
        yield Row("tlp", "tLP", "lower", tlp, _length_note(tlp))
    # VBench's score is (255 − mean|f_t − f_{t+1}|) / 255 for values up to 255, which is 1 − mean for ours.
    scores = {video: _subtract(1, change) for video, change in _means(metrics.curves["change"]).items()}
    relative = {video: _subtract(score, scores["source"]) for video, score in scores.items()}
    yield Row("vbench_flicker", "VBench flicker score", "higher", scores, digits=4)
    yield Row(
        "vbench_minus_source", "VBench flicker − source's × 1000", "higher", relative, digits=2, scale=1000
    )
    for key in ("clip", "dino"):
        available = getattr(metrics.networks, key) is not None
        values, note = _means(metrics.curves[key]) if available else {}, "" if available else NOT_AVAILABLE
        yield Row(f"{key}_consistency", f"{key.upper()} consistency", "higher", values, note, digits=4)


def _tlp(curve: Curve, source: Curve) -> Curve:
    """Return 100·|LPIPS(O_{t−1}, O_t) − LPIPS(I_{t−1}, I_t)| for each pair (Chu et al. 2020)."""
    return [None if a is None or b is None else 100 * abs(a - b) for a, b in zip(curve, source, strict=True)]


def _fidelity_rows(metrics: MetricAccumulator) -> list[Row]:
    sharpness = dict(zip(metrics.videos, (metrics.sums["sharpness"] / metrics.frames).tolist(), strict=True))
    ssim = dict(zip(metrics.videos, (metrics.sums["ssim"] / metrics.frames).tolist(), strict=True))
    reference, name = (1, "per-frame") if metrics.has_per_frame else (0, "source")
    guard, note = partial(Row, guard=True), "" if metrics.has_per_frame else _NEEDS_PER_FRAME

    def ratio(key: str, label: str, values: Sequence[float], power: float = 1) -> Row:
        value = (values[-1] / values[reference]) ** power if values[reference] else None
        return guard(key, f"{label} / {name}", "1", {"output": value}, "n/a (flat image)")

    def mean(total: float, measured: bool = True) -> dict[str, float | None]:
        return {"output": total / metrics.frames if metrics.has_per_frame and measured else None}

    has_lpips, colour = metrics.networks.lpips is not None, mean(metrics.sums["colour_shift"])
    lpips, lpips_note = (
        mean(metrics.sums["lpips_to_per_frame"], has_lpips),
        note if has_lpips else NOT_AVAILABLE,
    )
    return [
        guard("sharpness", "sharpness (mean |gradient|) × 1000", "", sharpness, digits=2, scale=1000),
        ratio("sharpness_ratio", "sharpness", list(sharpness.values())),
        ratio("energy_ratio", "high frequencies", metrics.sums["energy"].tolist(), 0.5),
        ratio("detail_ratio", "detail that follows the source", metrics.sums["gradients"].tolist()),
        guard("psnr", "PSNR to per-frame, dB", "higher", mean(metrics.sums["psnr"]), note, digits=2),
        guard("lpips", "LPIPS to per-frame", "lower", lpips, lpips_note, digits=4),
        guard("ssim", "content SSIM (luma) to source", "higher", ssim, digits=4),
        guard("colour_shift", "mean colour difference to per-frame, /255", "lower", colour, note, scale=255),
    ]


def _warnings(
    rows: Sequence[Row], metrics: MetricAccumulator, reader: LockstepReader, visible: float
) -> Iterator[str]:
    yield from reader.notes
    if len(set(reader.original_sizes)) > 1:
        *sizes, common = (f"{width}×{height}" for height, width in (*reader.original_sizes, reader.size))
        yield f"the videos differ in size ({', '.join(sizes)}), so they were measured at {common}"
    ratio = next(row for row in rows if row.key == "sharpness_ratio").values["output"]
    if metrics.has_per_frame and ratio is not None and ratio < SHARPNESS_FLOOR:
        yield (
            f"the output has {ratio:.0%} of the per-frame result's sharpness (floor {SHARPNESS_FLOOR:.0%}): "
            "blur lowers every flicker metric"
        )
    if metrics.pairs and visible < 0.5:
        yield (
            f"only {visible:.0%} of the pixels are measured: the rest are masked as occlusions or motion "
            "boundaries"
        )


def _means(curves: Mapping[str, Curve], trim: int = 0) -> dict[str, float | None]:
    """Average each video's curve without its missing values, and without `trim` pairs at both ends."""
    means: dict[str, float | None] = {}
    for video, curve in curves.items():
        values = [value for value in curve[trim : len(curve) - trim] if value is not None]
        means[video] = sum(values) / len(values) if values else None
    return means


def _length_note(values: Mapping[str, float | None]) -> str:
    return _TOO_SHORT if values["output"] is None else ""


def _add(first: float | None, second: float | None) -> float | None:
    return None if first is None or second is None else first + second


def _subtract(first: float | None, second: float | None) -> float | None:
    return None if first is None or second is None else first - second


def _ratio(value: float | None, reference: float | None) -> float | None:
    return value / reference if value is not None and reference else None
