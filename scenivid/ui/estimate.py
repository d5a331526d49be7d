"""Estimates how long jobs will take: from those that are done, before them from a frame painted now."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from math import prod
from pathlib import Path
from typing import Any

from scenivid.engine.output_size import output_shape
from scenivid.engine.plan import inference_side, inference_size, plan_reuse
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ScenividError
from scenivid.styles.card import DEFAULT_INFERENCE_SIZE
from scenivid.styles.families import upscaled_size
from scenivid.styles.pyramid.params import MULTIPLE
from scenivid.styles.zoo import card_of
from scenivid.ui.choices import PAINTED, Choices
from scenivid.ui.sources import SourceFile, cached_probe
from scenivid.ui.work.jobs import UiJob
from scenivid.ui.work.queue import Queue
from scenivid.video.size import FrameShape

_STARTUP_S = 2.0
"""Seconds until a job's process paints, about."""
_SOURCE_COST, _OUTPUT_COST = 0.07, 0.18
"""Time for a pixel of the source (decoding) and of the result (upscaling, encoding) relative to a painted
one; fitted to the speeds of `aozora` at 540p, 1080p and 2160p."""
_REUSE_COST = 0.8
"""Time for a painted pixel of typical footage when results are reused, relative to that without."""
_EFFECT_COST = 0.25
"""Time that a sky, or finding and drawing people, adds to a run, relative to the run without it."""
_MIN_FRAMES = 10
"""Frames from which a job shows the pace; shorter ones, images above all, are mostly start-up time."""


@dataclass(frozen=True)
class JobSpeed:
    """The speed of a job."""

    pixel_s: float
    """Seconds for a unit of `_frame_cost`."""
    begin_s: float
    """Seconds until it began to paint."""


Measure = Callable[[SourceFile, Choices], tuple[float, tuple[int, int]]]
"""Paints a frame: seconds, and its height and width."""


def estimate(
    queue: Queue, sources: Sequence[SourceFile], choices: Choices, measure: Measure | None = None
) -> dict[str, Any]:
    """Frames of these sources, and the seconds that they will take; None if nothing tells.

    Raises:
        ConfigError: the size is too large.
    """
    counts = [_frame_count(source, choices) for source in sources]
    pace = _last_job_speed(queue, choices, alike=True)
    if pace is None and measure is not None and sources:
        took, size = measure(sources[0], choices)
        pace = JobSpeed(took / _frame_cost(size, choices, still=True), _STARTUP_S)
    pace = pace or _last_job_speed(queue, choices, alike=False)
    if pace is None:
        return {"frames": sum(counts), "seconds": None}
    pixels = [
        _frame_cost((source.height, source.width), choices) * _effects_factor(choices) for source in sources
    ]
    painted = sum(count * each for count, each in zip(counts, pixels, strict=True))
    return {
        "frames": sum(counts),
        "seconds": round(pace.begin_s * len(sources) + painted * pace.pixel_s, 1),
    }


def inference_pixels(size: tuple[int, int], choices: Choices, reused: bool = False) -> int:
    """Pixels that the style paints of a frame of this height and width.

    Args:
        reused: discount them as for a typical video frame, if these choices reuse results.
    """
    card, settings = None, _settings(choices)
    if choices.style not in (PAINTED, "none"):
        try:
            card = card_of(choices.style)
        except ScenividError:  # it was there when that job ran
            card = None
    small = inference_size(
        settings, size, inference_side(settings, (card and card.paint) or DEFAULT_INFERENCE_SIZE)
    )
    larger = upscaled_size(card, size) if card and choices.paint == "auto" and small == size else None
    context = MULTIPLE if reused and card and card.architecture == "pyramid" else None
    return round(prod(larger or small) * (_REUSE_COST if plan_reuse(settings, context, size, small) else 1))


def output_size(size: tuple[int, int], choices: Choices, still: bool = False) -> tuple[int, int]:
    """Height and width of the result, given those of the source.

    Raises:
        ConfigError: it would be too large.
    """
    shape = output_shape(replace(_settings(choices), size=choices.size), FrameShape(size[1], size[0]), still)
    return shape.height, shape.width


def _frame_cost(size: tuple[int, int], choices: Choices, still: bool = False) -> float:
    """The cost of a frame of this height and width without effects, in painted pixels.

    Args:
        still: it is a preview, which keeps its size and reuses nothing.
    """
    output = size if still else output_size(size, choices)
    return (
        inference_pixels(output, choices, not still) + _SOURCE_COST * prod(size) + _OUTPUT_COST * prod(output)
    )


def _settings(choices: Choices) -> StylizeSettings:
    return choices.settings(files={name: Path(name) for name in choices.uploads})


def _effects_factor(choices: Choices) -> float:
    """The factor by which effects lengthen a run."""
    effects = _settings(choices).effects
    return 1 + _EFFECT_COST * (bool(effects.sky) + bool(effects.faces or effects.only))


def _source_size(job: UiJob) -> tuple[int, int] | None:
    """Height and width of its source; None if that is gone."""
    try:
        info = cached_probe(job.source_path)
    except (OSError, ScenividError):
        return None
    return info.height, info.width


def _last_job_speed(queue: Queue, choices: Choices, alike: bool) -> JobSpeed | None:
    """Pace of the last job that is done.

    Args:
        alike: only those with the same style and size of painting.
    """
    found = []
    for job in queue.finished():
        if alike and (job.choices.style, job.choices.paint) != (choices.style, choices.paint):
            continue
        report = queue.jobs.report(job) or {}
        size = re.fullmatch(r"(\d+)x(\d+)", str(report.get("settings", {}).get("paint")))
        if size and report.get("frames", 0) >= _MIN_FRAMES and job.started and job.finished:
            pixels = _frame_cost(
                _source_size(job) or (int(size[2]), int(size[1])), job.choices
            ) * _effects_factor(job.choices)
            begin_s = max(0.0, job.finished - job.started - report["seconds"])
            found.append((job.finished, JobSpeed(report["seconds"] / report["frames"] / pixels, begin_s)))
    return max(found, key=lambda one: one[0])[1] if found else None


def _frame_count(source: SourceFile, choices: Choices) -> int:
    if source.still or source.duration is None:
        return source.frames or 1
    left = max(0.0, source.duration - (choices.start or 0))
    return max(1, round(min(left, choices.duration or left) * source.rate_hz))
