"""Estimates how long jobs will take: from those that are done, before them from a frame painted now."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from math import prod
from pathlib import Path
from typing import Any

from scenivid.engine.output_size import output_shape
from scenivid.engine.quality import inference_side, inference_size, reuse_for
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ScenividError
from scenivid.styles.card import PAINTED_AT
from scenivid.styles.families import enlarged_size
from scenivid.styles.pyramid.shape import MULTIPLE
from scenivid.styles.zoo import card_of
from scenivid.ui.choices import PAINTED, Choices
from scenivid.ui.sources import Source, probed
from scenivid.ui.work.jobs import Job
from scenivid.ui.work.queue import Queue
from scenivid.video.size import Shape

_BEGIN_S = 2.0
"""Seconds until a job's process paints, about."""
_SOURCE_SHARE, _OUTPUT_SHARE = 0.07, 0.18
"""Time for a pixel of the source (decoding) and of the result (upscaling, encoding) relative to a painted
one; fitted to the speeds of `aozora` at 540p, 1080p and 2160p."""
_REUSE_SHARE = 0.8
"""Time for a painted pixel of typical footage when results are reused, relative to that without."""
_EFFECT_SHARE = 0.25
"""Time that a sky, or finding and drawing people, adds to a run, relative to the run without it."""
_FEWEST_FRAMES = 10
"""Frames from which a job shows the pace; shorter ones, images above all, are mostly start-up time."""


@dataclass(frozen=True)
class Pace:
    """The speed of a job."""

    pixel_s: float
    """Seconds for a unit of `_work`."""
    begin_s: float
    """Seconds until it began to paint."""


Measure = Callable[[Source, Choices], tuple[float, tuple[int, int]]]
"""Paints a frame: seconds, and its height and width."""


def estimate(
    queue: Queue, sources: Sequence[Source], choices: Choices, measure: Measure | None = None
) -> dict[str, Any]:
    """Frames of these sources, and the seconds that they will take; None if nothing tells.

    Raises:
        ConfigError: the size is too large.
    """
    counts = [_frames(source, choices) for source in sources]
    pace = _of_jobs(queue, choices, alike=True)
    if pace is None and measure is not None and sources:
        took, size = measure(sources[0], choices)
        pace = Pace(took / _work(size, choices, still=True), _BEGIN_S)
    pace = pace or _of_jobs(queue, choices, alike=False)
    if pace is None:
        return {"frames": sum(counts), "seconds": None}
    pixels = [_work((source.height, source.width), choices) * _effects(choices) for source in sources]
    painted = sum(count * each for count, each in zip(counts, pixels, strict=True))
    return {
        "frames": sum(counts),
        "seconds": round(pace.begin_s * len(sources) + painted * pace.pixel_s, 1),
    }


def painted_pixels(size: tuple[int, int], choices: Choices, reused: bool = False) -> int:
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
    small = inference_size(settings, size, inference_side(settings, (card and card.paint) or PAINTED_AT))
    larger = enlarged_size(card, size) if card and choices.paint == "auto" and small == size else None
    context = MULTIPLE if reused and card and card.architecture == "pyramid" else None
    return round(prod(larger or small) * (_REUSE_SHARE if reuse_for(settings, context, size, small) else 1))


def output_size(size: tuple[int, int], choices: Choices, still: bool = False) -> tuple[int, int]:
    """Height and width of the result, given those of the source.

    Raises:
        ConfigError: it would be too large.
    """
    shape = output_shape(replace(_settings(choices), size=choices.size), Shape(size[1], size[0]), still)
    return shape.height, shape.width


def _work(size: tuple[int, int], choices: Choices, still: bool = False) -> float:
    """The cost of a frame of this height and width without effects, in painted pixels.

    Args:
        still: it is a preview, which keeps its size and reuses nothing.
    """
    output = size if still else output_size(size, choices)
    return (
        painted_pixels(output, choices, not still) + _SOURCE_SHARE * prod(size) + _OUTPUT_SHARE * prod(output)
    )


def _settings(choices: Choices) -> StylizeSettings:
    return choices.settings(files={name: Path(name) for name in choices.uploads})


def _effects(choices: Choices) -> float:
    """The factor by which effects lengthen a run."""
    effects = _settings(choices).effects
    return 1 + _EFFECT_SHARE * (bool(effects.sky) + bool(effects.faces or effects.only))


def _size_of(job: Job) -> tuple[int, int] | None:
    """Height and width of its source; None if that is gone."""
    try:
        info = probed(job.source_path)
    except (OSError, ScenividError):
        return None
    return info.height, info.width


def _of_jobs(queue: Queue, choices: Choices, alike: bool) -> Pace | None:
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
        if size and report.get("frames", 0) >= _FEWEST_FRAMES and job.started and job.finished:
            pixels = _work(_size_of(job) or (int(size[2]), int(size[1])), job.choices) * _effects(job.choices)
            begin_s = max(0.0, job.finished - job.started - report["seconds"])
            found.append((job.finished, Pace(report["seconds"] / report["frames"] / pixels, begin_s)))
    return max(found, key=lambda one: one[0])[1] if found else None


def _frames(source: Source, choices: Choices) -> int:
    if source.still or source.duration is None:
        return source.frames or 1
    left = max(0.0, source.duration - (choices.start or 0))
    return max(1, round(min(left, choices.duration or left) * source.rate_hz))
