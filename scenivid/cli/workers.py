"""--workers and --ray: the pool that a command runs on."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from scenivid.cli.parameters import CountOrWord

if TYPE_CHECKING:
    from scenivid.cluster.pool import WorkerPool


def worker_options(function: Callable[..., Any]) -> Callable[..., Any]:
    """--workers and --ray, for `open_pool`."""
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


@contextmanager
def open_pool(
    workers: int | str, ray: str | None, device: str, sources: Sequence[Path], folder: Path
) -> Iterator[WorkerPool | None]:
    """The pool that is asked for; None for this process alone.

    Args:
        workers: a number or 'auto'.
        ray: address of a cluster, or 'local'.
        device: as in the settings.
        sources: what will be read.
        folder: where results go.
    """
    if ray is None and workers == 1:
        yield None
        return
    from scenivid.cluster.pool import WorkerPool
    from scenivid.cluster.processes import ProcessProvider, auto_worker_count

    if ray is not None:
        from scenivid.cluster.ray_workers import RayProvider

        context = click.get_current_context()
        asked = context.get_parameter_source("workers") is not click.core.ParameterSource.DEFAULT
        size: Any = workers if asked else "auto"
        with WorkerPool(RayProvider(ray, size, device, sources, folder)) as pool:
            yield pool
        return
    number = auto_worker_count(device) if isinstance(workers, str) else workers
    if number == 1:
        yield None
        return
    with WorkerPool(ProcessProvider(number, device)) as pool:
        yield pool
