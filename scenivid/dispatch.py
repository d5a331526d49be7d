"""Runs one video in this process, or in parts on a worker pool. Only the latter imports `cluster`."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import AbstractContextManager, nullcontext
from pathlib import Path
from typing import TYPE_CHECKING, Any

from scenivid.engine.model_cache import ModelCache, default_cache
from scenivid.engine.resume.work_folder import has_unfinished_parts
from scenivid.engine.run import Report, add_keyframe_time, stylize_cached
from scenivid.engine.session import Progress
from scenivid.engine.settings import StylizeSettings
from scenivid.styles.interface import Stylizer
from scenivid.video.container import is_pipe

if TYPE_CHECKING:
    from scenivid.cluster.pool import WorkerPool
    from scenivid.engine.people.lineup import Lineup


def open_pool(
    workers: Any, ray: str | None, device: str, sources: Sequence[Path], folder: Path
) -> AbstractContextManager[WorkerPool | None]:
    """Open the requested worker pool for `with`, which gives None if the work stays in this process.

    Args:
        workers: a number or 'auto'. None is 1, or 'auto' with `ray`.
        ray: address of a cluster, or 'local'.
        sources: the inputs, which every Ray node must be able to access, like the output `folder`.
    """
    if ray is None and workers in (None, 1):
        return nullcontext()
    from scenivid.cluster.pool import WorkerPool
    from scenivid.cluster.processes import ProcessProvider, auto_worker_count

    if ray is not None:
        from scenivid.cluster.ray_workers import RayProvider

        return WorkerPool(RayProvider(ray, workers or "auto", device, sources, folder))
    count = auto_worker_count(device) if workers == "auto" else workers
    return nullcontext() if count == 1 else WorkerPool(ProcessProvider(count, device))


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

    report = stylize_in_parts(source, output, settings, pool or InlinePool(cache), progress, lineup)
    return add_keyframe_time(report, settings)
