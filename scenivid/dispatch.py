"""Runs one video in this process or in parts on a pool. Only the latter imports `cluster`."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from scenivid.engine.model_cache import ModelCache
from scenivid.engine.run import Progress, Report, stylize_cached
from scenivid.engine.segments.journal import has_unfinished_parts
from scenivid.engine.settings import StylizeSettings
from scenivid.styles.interface import Stylizer

if TYPE_CHECKING:
    from scenivid.cluster.split import TaskRunner


def stylize_video(
    source: Path,
    output: Path,
    settings: StylizeSettings,
    progress: Progress | None = None,
    *,
    pool: TaskRunner | None = None,
    cache: ModelCache | None = None,
    stylizer: Stylizer | None = None,
) -> Report:
    """`engine.stylize`, in parts if there is a pool or if one has left parts to resume.

    Args:
        cache: a cache of styles that several runs share.
    """
    cache = cache or ModelCache()
    if pool is None and not (settings.resume and has_unfinished_parts(output)):
        return stylize_cached(cache, source, output, settings, progress, stylizer)
    from scenivid.cluster.pool import InlinePool
    from scenivid.cluster.split import stylize_in_parts

    return stylize_in_parts(source, output, settings, pool or InlinePool(cache), progress)
