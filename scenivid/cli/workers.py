"""Defines --workers and --ray, and opens the pool of worker processes that they request."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, nullcontext
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from scenivid.cli.parameters import CountOrWord

if TYPE_CHECKING:
    from scenivid.cluster.pool import WorkerPool


def worker_options(function: Callable[..., Any]) -> Callable[..., Any]:
    """Add --workers and --ray, whose values `open_pool` takes."""
    for option in reversed(_OPTIONS):
        function = option(function)
    return function


_OPTIONS = [
    click.option("--workers", type=CountOrWord("auto"), default="1", show_default=True,
                 help="Number of worker processes; auto is one per GPU or per four cores. A single video is"
                 " split at scene cuts. The output is the same for any number."),
    click.option("--ray", metavar="local|ADDRESS",
                 help="Run on a Ray cluster. All nodes need access to the input and output."),
]  # fmt: skip


def open_pool(
    workers: int | str, ray: str | None, device: str, sources: Sequence[Path], folder: Path
) -> AbstractContextManager[WorkerPool | None]:
    """Open the requested worker pool for `with`, which gives None if the work stays in this process.

    Args:
        workers: a number or 'auto'.
        ray: address of a cluster, or 'local'.
        sources: the inputs, which every Ray node must be able to access, like the output `folder`.
    """
    if ray is None and workers == 1:
        return nullcontext()
    from scenivid.cluster.pool import WorkerPool
    from scenivid.cluster.processes import ProcessProvider, auto_worker_count

    if ray is not None:
        from scenivid.cluster.ray_workers import RayProvider

        context = click.get_current_context()
        explicit = context.get_parameter_source("workers") is not click.core.ParameterSource.DEFAULT
        size: Any = workers if explicit else "auto"
        return WorkerPool(RayProvider(ray, size, device, sources, folder))
    count = auto_worker_count(device) if isinstance(workers, str) else workers
    return nullcontext() if count == 1 else WorkerPool(ProcessProvider(count, device))
