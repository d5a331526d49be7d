"""Writes a chain's HTML report: training curves, samples, selected pairs and the final result."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from scenivid.machine.atomic import write_file
from scenivid.reports import Axis, render_page, svg_chart
from scenivid.training.chain.recipe import DISTILLATION, Recipe
from scenivid.training.chain.summary import Metrics, StageResult, compare_with_baseline, describe_lost_image
from scenivid.training.pairs.program import read_manifest
from scenivid.training.run.log import read_log

_MAX_POINTS = 240
"""Maximum points per curve. Longer curves are downsampled by averaging."""


def line_chart(log: Sequence[Mapping[str, float]], names: Sequence[str]) -> str:
    """Plot the named values from the lines of a log.jsonl as SVG; empty if none was logged twice."""
    series = {name: [(line["step"], line[name]) for line in log if name in line] for name in names}
    series = {name: _downsample(points) for name, points in series.items() if len(points) > 1}
    curves = {f"{name} {points[-1][1]:.4g}": points for name, points in series.items()}
    return svg_chart(", ".join(series), curves, (Axis("step"), Axis()), (360, 186))


def _downsample(points: Sequence[tuple[float, float]]) -> list[tuple[float, float]]:
    stride = -(-len(points) // _MAX_POINTS)
    groups = [points[i : i + stride] for i in range(0, len(points), stride)]
    return [(group[-1][0], sum(value for _, value in group) / len(group)) for group in groups]


REPORT = "chain.html"
_SAMPLES = 5
"""Sample sheets shown for each stage, evenly spaced over its training."""
_CHARTS: dict[str, tuple[tuple[str, ...], ...]] = {
    "stylegan": (
        ("fd_effnet",), ("d_loss", "g_loss"), ("d_real", "d_fake"), ("critic", "features"), ("ada_p",),
    ),
    "finetune": (
        ("fd_effnet",), ("agreement",), ("d_loss", "g_loss"), ("critic", "features"),
        ("embedding", "perceptual", "patch", "directional"), ("ada_p",),
    ),
    "pairs": (("kept", "agreement"),),
    "redraw": (),
    "translator": (
        ("d", "gan", "d_pair", "pair_gan"), ("critic", "features"), ("hdce", "hdce_identity", "style_nce"),
        ("src",), ("temporal", "contrast"),
    ),
    DISTILLATION: (
        ("pixel", "gradient", "sharpness", "edges", "colour"), ("shift", "temporal"),
        ("adversarial", "perceptual"),
    ),
}  # fmt: skip
"""Values of each stage's log that share a chart."""
_CHARTS["plain"] = _CHARTS["translator"]
_MIN_COMPLETION = 0.5
"""Fraction of its steps that every stage must finish, or the report warns of too few."""
_DESCRIPTIONS = {
    "stylegan": "A StyleGAN2 of the photographs. In samples, the first row is real.",
    "finetune": "The same model, fine-tuned to the style under semantic constraints. Rows: source, "
    "fine-tuned; the last is real.",
    "pairs": "The same latents through both; pairs whose segmentations disagree are dropped.",
    "redraw": "More pairs: photographs, stylized with an existing style.",
    "translator": "Photographs to the style. Rows: photographs, translated; sources, targets, translated.",
    "plain": "The same without StylePatchNCE, for comparison.",
    DISTILLATION: (
        "The fast style: the drawing of scene in the translator's colours, or a distilled network. Rows of "
        "any samples: photographs, translator, result."
    ),
}


def write_report(
    recipe: Recipe, out: Path, metrics: Metrics, results: Sequence[StageResult], rows: Sequence[str]
) -> None:
    """Write `out`/chain.html, which links to the images and the video in the same folder.

    Args:
        rows: labels for the rows of the comparison sheet.
    """
    stages = [_stage_context(result, out) for result in results]
    html = render_page(
        "training/chain/page.html",
        name=recipe.name,
        photos=recipe.photos.name,
        anime=recipe.anime.name,
        figures=metrics,
        crops=recipe.crops,
        side=recipe.side or recipe.translator.augment.size,
        rows=rows,
        failure=describe_lost_image(metrics),
        verdicts=[distance.describe() for distance in compare_with_baseline(metrics)],
        stages=stages,
        short=[stage for stage in stages if stage["step"] < _MIN_COMPLETION * stage["steps"]],
        hours=sum(result.seconds for result in results) / 3600,
    )
    write_file(out / REPORT, html)


def _stage_context(stage: StageResult, out: Path) -> dict[str, Any]:
    name, folder = stage.name, out / stage.name
    log = read_log(folder / "log.jsonl") if (folder / "log.jsonl").exists() else []
    sheets = sorted((folder / "samples").glob("*.png"))
    count = min(_SAMPLES, len(sheets))
    picked = [sheets[round(i * (len(sheets) - 1) / max(count - 1, 1))] for i in range(count)]
    return {
        "name": name,
        "about": _DESCRIPTIONS[name],
        "step": stage.step,
        "steps": stage.steps,
        "minutes": stage.seconds / 60,
        "rate": stage.step / stage.seconds if stage.seconds else 0.0,
        "charts": [chart for names in _CHARTS[name] if (chart := line_chart(log, names))],
        "pairs": _pairs_context(folder, out) if name in ("pairs", "redraw") else None,
        "samples": [(int(sheet.stem), sheet.relative_to(out).as_posix()) for sheet in picked],
    }


def _pairs_context(folder: Path, out: Path) -> dict[str, Any]:
    records = read_manifest(folder)
    calibration = folder / "calibration.json"
    return {
        "total": len(records),
        "kept": sum(bool(record["kept"]) for record in records),
        "calibration": json.loads(calibration.read_text(encoding="utf-8")) if calibration.exists() else None,
        "sheets": {
            name: (folder / f"{name}.jpg").relative_to(out).as_posix()
            for name in ("kept", "dropped")
            if (folder / f"{name}.jpg").exists()
        },
    }
