"""Estimates how long jobs will take, from finished jobs or else by timing one frame."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from math import prod
from typing import Any

from scenivid.engine.inference_sizes import enlarged_size, inference_side, inference_size
from scenivid.engine.output_size import output_shape
from scenivid.errors import ScenividError
from scenivid.styles.card import DEFAULT_INFERENCE_SIZE
from scenivid.styles.families import upscaled_size
from scenivid.styles.zoo import card_of
from scenivid.ui.choices import PAINTED, Choices
from scenivid.ui.sources import SourceFile, cached_probe
from scenivid.ui.work.jobs import UiJob
from scenivid.ui.work.queue import Queue
from scenivid.video.size import FrameShape

_STARTUP_S = 2.0
"""Approximate seconds until a job's process stylizes its first frame."""
_SOURCE_COST = 0.07
"""Cost of decoding a pixel, relative to inference; fitted to `aozora` at 540p, 1080p and 2160p."""
_OUTPUT_COST = 0.18
"""The same for upscaling and encoding a pixel of the output."""
_EFFECT_COST = 0.25
"""Time that a sky, or finding and drawing people, adds to a run, relative to the run without it."""
_FOLLOWING_COST, _SEARCH_COST = 3.0, 0.6
"""Seconds on one core for a second of video that shows an object, and for one that doesn't."""
_SHOWN_S = 15.0
"""The time for which an object is assumed to be visible."""
_MIN_FRAMES = 10
"""Jobs with fewer frames, above all images, are mostly start-up time and don't show the speed."""


@dataclass(frozen=True)
class JobSpeed:
    pixel_s: float
    """Seconds per unit of `_frame_cost`."""
    startup_s: float


Measure = Callable[[SourceFile, Choices], tuple[float, tuple[int, int]]]
"""Stylizes one frame, and returns the seconds that it took and its (height, width)."""


def estimate(
    queue: Queue, sources: Sequence[SourceFile], choices: Choices, measure: Measure | None = None
) -> dict[str, Any]:
    """Return the total `frames` of these sources and the estimated `seconds`, which is None if unknown.

    Raises:
        ConfigError: the size is too large.
    """
    counts = [_frame_count(source, choices) for source in sources]
    speed = _last_job_speed(queue, choices, same_model=True)
    if speed is None and measure is not None and sources:
        seconds, size = measure(sources[0], choices)
        speed = JobSpeed(seconds / _frame_cost(size, choices, still=True), _STARTUP_S)
    speed = speed or _last_job_speed(queue, choices, same_model=False)
    if speed is None:
        return {"frames": sum(counts), "seconds": None}
    cost = sum(
        count * _frame_cost((source.height, source.width), choices) * _effects_factor(choices)
        for count, source in zip(counts, sources, strict=True)
    )
    return {"frames": sum(counts), "seconds": round(speed.startup_s * len(sources) + cost * speed.pixel_s, 1)}


def estimate_following(unfollowed_s: Iterable[float]) -> float:
    """Return the seconds that it takes to follow objects through these durations of video."""
    return sum(
        _FOLLOWING_COST * min(one, _SHOWN_S) + _SEARCH_COST * max(one - _SHOWN_S, 0) for one in unfollowed_s
    )


def inference_pixels(size: tuple[int, int], choices: Choices) -> int:
    """Return the number of pixels that the model processes for a frame of this (height, width)."""
    card, settings = None, choices.job_settings()
    if settings.style not in (PAINTED, "none"):
        with suppress(ScenividError):  # the style of a finished job may have been removed
            card = card_of(settings.style)
    side = inference_side(settings, (card and card.inference_size) or DEFAULT_INFERENCE_SIZE, card)
    small = enlarged_size(settings, size, card) or inference_size(settings, size, side)
    larger = (
        upscaled_size(card, size) if card and choices.inference_size == "auto" and small == size else None
    )
    return prod(larger or small)


def output_size(size: tuple[int, int], choices: Choices, still: bool = False) -> tuple[int, int]:
    """Height and width of the result, given those of the source.

    Raises:
        ConfigError: it would be too large.
    """
    shape = output_shape(choices.job_settings(), FrameShape(size[1], size[0]), still)
    return shape.height, shape.width


def _frame_cost(size: tuple[int, int], choices: Choices, still: bool = False) -> float:
    """Return the work for a (height, width) frame without effects; inference on one pixel counts as 1.

    `still` means a still preview, which keeps its size.
    """
    output = size if still else output_size(size, choices)
    return inference_pixels(output, choices) + _SOURCE_COST * prod(size) + _OUTPUT_COST * prod(output)


def _effects_factor(choices: Choices) -> float:
    """The factor by which effects lengthen a run."""
    effects = choices.job_settings().effects
    return 1 + _EFFECT_COST * (bool(effects.sky) + bool(effects.faces or effects.only))


def _source_size(job: UiJob) -> tuple[int, int] | None:
    """Return the height and width of a job's source, or None if the file can no longer be read."""
    try:
        info = cached_probe(job.source_path)
    except (OSError, ScenividError):
        return None
    return info.height, info.width


def _last_job_speed(queue: Queue, choices: Choices, same_model: bool) -> JobSpeed | None:
    """Return the last finished job's speed; `same_model` requires this style and inference size."""
    for job in sorted(queue.finished(), key=lambda job: -(job.finished or 0)):
        if same_model and (job.choices.style, job.choices.inference_size) != (
            choices.style,
            choices.inference_size,
        ):
            continue
        if job.updates or job.choices.object:  # it has copied frames, or may have followed objects
            continue
        report = queue.jobs.report(job) or {}
        size = re.fullmatch(r"(\d+)x(\d+)", str(report.get("settings", {}).get("inference_size")))
        if size and report.get("frames", 0) >= _MIN_FRAMES and job.started and job.finished:
            source_size = _source_size(job) or (int(size[2]), int(size[1]))
            pixels = _frame_cost(source_size, job.choices) * _effects_factor(job.choices)
            startup_s = max(0.0, job.finished - job.started - report["seconds"])
            render_s = report["seconds"] - report.get("keyframe_seconds", 0.0)
            return JobSpeed(render_s / report["frames"] / pixels, startup_s)
    return None


def _frame_count(source: SourceFile, choices: Choices) -> int:
    if source.still or source.duration is None:
        return source.frames or 1
    remaining = max(0.0, source.duration - (choices.start or 0))
    return max(1, round(min(remaining, choices.duration or remaining) * source.rate_hz))
