"""Runs one video in this process, or in parts on a worker pool. Only the latter imports `cluster`."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from scenivid.engine.model_cache import ModelCache, default_cache
from scenivid.engine.resume.work_folder import has_unfinished_parts
from scenivid.engine.run import Report, stylize_cached
from scenivid.engine.session import Progress
from scenivid.engine.settings import StylizeSettings
from scenivid.styles.interface import Stylizer
from scenivid.video.container import is_pipe

if TYPE_CHECKING:
    from scenivid.cluster.pool import WorkerPool
    from scenivid.engine.people.lineup import Lineup


def stylize_video(
    source: Path,
    output: Path,
    settings: StylizeSettings,
    progress: Progress | None = None,
    *,
    pool: WorkerPool | None = None,
    cache: ModelCache | None = None,
    stylizer: Stylizer | None = None,
    lineup: Lineup | None = None,
) -> Report:
    """Run `engine.stylize`, split into parts if a pool is given or has left unfinished parts to resume."""
    cache = cache or default_cache()
    has_pipe = any(map(is_pipe, filter(None, (source, settings.painted_film))))
    if pool is None and (stylizer is not None or has_pipe or not has_unfinished_parts(output)):
        return stylize_cached(cache, source, output, settings, progress, stylizer, lineup)
    from scenivid.cluster.pool import InlinePool
    from scenivid.cluster.split import stylize_in_parts

    return stylize_in_parts(source, output, settings, pool or InlinePool(cache), progress, lineup)
