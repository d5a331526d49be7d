"""Fetches published weights before a run starts; a dry run lists what is missing instead."""

from __future__ import annotations

import logging
from collections.abc import Callable, Container, Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TypeVar

from scenivid.errors import CheckpointError, DependencyError
from scenivid.weights.download import fetch_all
from scenivid.weights.entry import PublishedWeights

_log = logging.getLogger(__name__)
RequiredWeights = tuple[PublishedWeights, Path | None]
"""Published weights, and the user's own file to use instead."""
T = TypeVar("T")


def open_if_present(
    description: str, load: Callable[[], T], *paths: Path, pending: Container[Path] = ()
) -> T | None:
    """Return `load()`, or None if one of `paths` is absent, which is logged.

    Args:
        pending: paths that earlier stages of a chain will write, so that their absence isn't logged.
    """
    absent = [path for path in paths if not path.exists()]
    if not absent:
        return load()
    if missing := [path for path in absent if path not in pending]:
        _log.warning("missing: %s: %s", description, ", ".join(map(str, missing)))
    return None


@contextmanager
def report_missing_packages() -> Iterator[None]:
    """For a dry run: report a package that isn't installed instead of raising an error."""
    try:
        yield
    except DependencyError as exc:
        _log.warning("missing package: %s", exc)


def fetch_weights(required: Iterable[RequiredWeights]) -> None:
    """Fetch missing published weights, before the first image is read.

    Raises:
        CheckpointError: weights are unavailable. The message lists them all, and where to put them manually.
    """
    weights = list(required)
    absent = [str(user_file) for _, user_file in weights if user_file is not None and not user_file.exists()]
    if absent:
        raise CheckpointError(
            f"no such weights: {', '.join(absent)}; correct the path in the recipe or in --set"
        )
    fetch_all(published for published, user_file in weights if user_file is None)


def report_missing_weights(required: Iterable[RequiredWeights]) -> None:
    """For a dry run: report the weights that are missing."""
    for published, user_file in required:
        is_cached = any(source.is_cached for source in published.sources)
        if not (user_file.exists() if user_file is not None else is_cached):
            location = (
                user_file
                or f"{published.path} (scenivid weights fetch {published.name}; {published.licence})"
            )
            _log.warning("missing: weights of %s: %s", published.name, location)
