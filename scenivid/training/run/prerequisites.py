"""Fetches published weights before a run starts; a dry run lists what is missing instead."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from types import MappingProxyType
from typing import TypeVar

from scenivid.errors import CheckpointError, DependencyError
from scenivid.training.stylegan.network import StyleGAN2Params
from scenivid.weights.download import fetch_all
from scenivid.weights.entry import PublishedWeights

_log = logging.getLogger(__name__)
RequiredWeights = tuple[PublishedWeights, Path | None]
"""Published weights, and the user's own file to use instead."""
PendingOutputs = Mapping[Path, StyleGAN2Params | None]
"""What earlier stages of a chain are going to make, and the size of networks among it."""
NO_PENDING_OUTPUTS: PendingOutputs = MappingProxyType({})
T = TypeVar("Found")


def open_if_present(
    what: str, find: Callable[[], T], *paths: Path, pending: PendingOutputs = NO_PENDING_OUTPUTS
) -> T | None:
    """The result of `find`; or None if one of `paths` is absent, with a line about what isn't coming."""
    absent = [path for path in paths if not path.exists()]
    if not absent:
        return find()
    if missing := [path for path in absent if path not in pending]:
        _log.warning("missing: %s: %s", what, ", ".join(map(str, missing)))
    return None


@contextmanager
def report_missing_packages() -> Iterator[None]:
    """For a dry run: report a package that isn't installed instead of raising an error."""
    try:
        yield
    except DependencyError as exc:
        _log.warning("missing package: %s", exc)


def fetch_weights(needed: Iterable[RequiredWeights]) -> None:
    """Fetch missing published weights, before the first image is read.

    Raises:
        CheckpointError: what can't be had, all of it in one line, with where to put it by hand.
    """
    wanted = list(needed)
    gone = [str(own) for _, own in wanted if own is not None and not own.exists()]
    if gone:
        raise CheckpointError(f"no such weights: {', '.join(gone)}")
    fetch_all(published for published, own in wanted if own is None)


def report_missing_weights(needed: Iterable[RequiredWeights]) -> None:
    """For a dry run: report the weights that are missing."""
    for published, own in needed:
        if not (own.exists() if own is not None else published.is_cached):
            place = own or f"{published.path} (scenivid weights fetch {published.name}; {published.licence})"
            _log.warning("missing: weights of %s: %s", published.name, place)
