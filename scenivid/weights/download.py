"""Downloads third-party weights and verifies them. Without a connection it fails quickly.

Two processes that need the same file download it only once. A damaged file is downloaded again.
"""

from __future__ import annotations

import logging
import ssl
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import cache
from http.client import HTTPException
from pathlib import Path
from typing import TypeVar
from urllib.parse import urlsplit

from scenivid.errors import CheckpointError
from scenivid.machine import atomic, locks
from scenivid.machine.compiled_cache import hash_file
from scenivid.weights.connection import CONNECT_TIMEOUT_S, download_error, failure_reason, mirror_url, offline
from scenivid.weights.entry import PublishedWeights
from scenivid.weights.extras import EXTRAS

_log = logging.getLogger(__name__)

T = TypeVar("T")

_SILENT_WAIT_S = 1.0
"""A longer wait for a host is announced."""
_MIN_SHOWN_BYTES = 10_000_000
"""Smaller downloads end too soon for a progress bar."""
_PROGRESS_STEPS = 5
_CHUNK_BYTES = 1 << 20
_MAX_BYTES = 4 << 30
"""A download is aborted beyond this size; no published weights are larger."""


def fetch_published(weights: PublishedWeights, download: bool = True) -> Path:
    """Return the path of the cached weights, downloading them first if they are missing and `download` is on.

    Raises:
        CheckpointError: they are damaged or unavailable; the message says how to install them by hand.
    """
    return _fetch_any_source(weights, download).path


def fetch_all(required: Iterable[PublishedWeights]) -> None:
    """Download all of these weights that aren't cached.

    Raises:
        CheckpointError: some are unavailable; the message says how to install each by hand.
    """
    errors = []
    for weights in dict.fromkeys(required):
        try:
            fetch_published(weights)
        except CheckpointError as error:
            errors.append(str(error))
    if errors:
        raise CheckpointError("; ".join(errors))


def verify_checksum(weights: PublishedWeights) -> bool | None:
    """Whether the cached file matches its checksum; None if the publisher gives none."""
    return hash_file(weights.path).startswith(weights.sha256) if weights.sha256 else None


def load_published(
    published: PublishedWeights, load: Callable[[Path], T], download: bool = True, weights: Path | None = None
) -> tuple[Path, T]:
    """Return the cached file's path and the result of `load`. If loading fails, download it again, once.

    Args:
        load: raises CheckpointError for a file that is damaged or of another kind.
        download: whether the network may be used.
        weights: the user's own file, which is used instead.

    Raises:
        CheckpointError: as `fetch_published`, or `load` fails on the intact file.
    """
    if weights is None:
        published = _fetch_any_source(published, download)
    path = weights or published.path
    try:
        return path, load(path)
    except CheckpointError as error:
        is_intact = published.sha256 and path.is_file() and hash_file(path).startswith(published.sha256)
        if weights is not None or not download or is_intact:
            raise
        _log.warning("%s is damaged (%s): downloading it again", path, error)
    _download_any([source for source in published.sources if source.path == path], replace=True)
    return path, load(path)


@contextmanager
def download_lock(path: Path) -> Iterator[None]:
    """Hold the lock for downloading `path`, waiting for any other process that has it."""
    lock = path.with_name(f".{path.name}.lock")
    try:
        with locks.hold(lock) as acquired:
            if acquired:
                yield
                return
        _log.info("waiting for another process that is downloading %s", path.name)
        with locks.hold(lock, wait=True):
            yield
    except OSError as error:
        raise CheckpointError(f"{path.parent} can't be written: {error.strerror or error}") from error


def _fetch_any_source(weights: PublishedWeights, download: bool) -> PublishedWeights:
    """Return a source of these weights that is cached, or else the first one that can be downloaded."""
    for source in weights.sources:
        if source.is_cached:
            return source
    if not download:
        raise download_error(f"{weights.name} is not cached: {_advice(weights)}", "downloads are turned off")
    return _download_any(weights.sources)


def _download_any(sources: Sequence[PublishedWeights], replace: bool = False) -> PublishedWeights:
    """Return the first source that can be downloaded. With `replace`, a cached file doesn't count."""
    errors = []
    for source in sources:
        try:
            with download_lock(source.path):
                if replace or not source.is_cached:  # another process may have fetched it meanwhile
                    _download(source)
            return source
        except CheckpointError as error:
            errors.append(error)
    message = "; alternatively, ".join(map(str, errors))
    raise CheckpointError(message, summary=errors[0].summary) from errors[0]


def _download(weights: PublishedWeights) -> None:
    host = host_of(weights)
    if offline():
        reason = "HF_HUB_OFFLINE is set"
        raise download_error(f"{weights.name} is not downloaded, and {reason}; {_advice(weights)}", reason)
    if not reachable(host):
        raise download_error(f"{weights.name}: no connection to {host}; {_advice(weights)}", "no connection")
    level = logging.DEBUG if weights.name in EXTRAS else logging.INFO  # their wheel announces them
    _log.log(level, "downloading %s from %s (%s)", weights.name, urlsplit(host).hostname, weights.licence)
    try:
        if weights.parts:
            for part in weights.parts:
                _fetch_first([(f"{weights.url}/{name}", weights.path / name) for name in part.split("|")])
        else:
            retrieve(weights.url, weights.path, weights.sha256)
    except (OSError, ValueError) as error:
        reason = failure_reason(error)
        message = f"{weights.name} could not be downloaded ({reason}); {_advice(weights)}"
        raise download_error(message, reason) from error


def _fetch_first(choices: Sequence[tuple[str, Path]]) -> None:
    """Download the first of these alternatives, each a URL and a path, that exists on the server."""
    if any(path.is_file() for _, path in choices):
        return
    for url, path in choices[:-1]:
        try:
            return retrieve(url, path)
        except OSError as error:
            if not str(error).startswith("404 "):  # a busy server may still have the file
                raise
    retrieve(*choices[-1])


def _advice(weights: PublishedWeights) -> str:
    if weights.parts:
        names = ", ".join(part.replace("|", " or ") for part in weights.parts)
        return f"download {names} from {weights.url} elsewhere and put them into {weights.path}"
    return f"download {weights.url} elsewhere and put it at {weights.path}"


def host_of(weights: PublishedWeights) -> str:
    return "{0.scheme}://{0.netloc}".format(urlsplit(mirror_url(weights.url)))


def reachable(host: str) -> bool:
    """Whether anything answers at `host` in time, name resolution and proxies included."""
    return start_probe(host)()


@cache
def start_probe(host: str) -> Callable[[], bool]:
    """Begin to find out whether a host is `reachable`, and return a function that waits for the result.

    The waits for several hosts thus overlap. A download's own timeout is no substitute: it applies anew to
    each address of each host, and not at all to name resolution.
    """
    deadline = time.monotonic() + CONNECT_TIMEOUT_S
    answered = threading.Event()

    def probe() -> None:
        try:
            request = urllib.request.Request(host, method="HEAD")
            with urllib.request.urlopen(request, timeout=CONNECT_TIMEOUT_S):
                answered.set()
        except urllib.error.HTTPError as error:
            error.close()
            answered.set()  # an HTTP error is a response too
        except (OSError, ValueError, HTTPException) as error:
            # A proxy's refusal and a bad certificate also count; the download itself then reports them.
            if isinstance(getattr(error, "reason", None), ssl.SSLError) or "Tunnel connection" in str(error):
                answered.set()

    # This is a daemon thread because getaddrinfo blocks uninterruptibly if the name server doesn't respond.
    thread = threading.Thread(target=probe, name="reach", daemon=True)
    thread.start()

    def wait() -> bool:
        if (left_s := deadline - time.monotonic()) > _SILENT_WAIT_S:
            thread.join(_SILENT_WAIT_S)
            if thread.is_alive():
                _log.info("waiting up to %.0f s for %s, to download weights", left_s, urlsplit(host).hostname)
        thread.join(max(deadline - time.monotonic(), 0))
        return answered.is_set()

    return wait


def retrieve(url: str, path: Path, sha256: str = "", max_bytes: int = _MAX_BYTES) -> None:
    """Download `url` to `path` atomically, checking its length and the prefix `sha256` of its checksum.

    Raises:
        OSError: the request fails, or the file can't be written.
        ValueError: the file is truncated, damaged or larger than `max_bytes`.
    """
    import pooch  # slow to import

    if offline():
        raise OSError("HF_HUB_OFFLINE is set: nothing is downloaded")
    path.parent.mkdir(parents=True, exist_ok=True)
    # `pooch.retrieve` would make the file unreadable to other users of a shared cache, and it can't check
    # the prefixes that torchvision publishes.
    with atomic.replacing(path) as part, ExitStack() as responses:
        progress = _Progress(path.name, part, max_bytes)
        hooks = {"response": lambda response, **_: responses.enter_context(response)}  # pooch closes none
        download = pooch.HTTPDownloader(progress, _CHUNK_BYTES, timeout=30, hooks=hooks)
        download(mirror_url(url), part, pooch=None)
        if (size := part.stat().st_size) < max(progress.total, 1):
            raise ValueError(f"only {size} of {progress.total or 'some'} bytes were received")
        if not (digest := hash_file(part)).startswith(sha256):
            raise ValueError(f"damaged: SHA-256 begins with {digest[:8]}, not {sha256[:8]}")


@dataclass
class _Progress:
    """A progress bar for pooch, in bytes. It writes to the log, which reaches the terminal and ComfyUI."""

    name: str
    file: Path
    max_bytes: int
    total: int = 0
    done: int = 0

    def update(self, _count: int) -> None:
        before, self.done = self.done, self.file.stat().st_size  # pooch counts short chunks as whole ones
        if self.done > self.max_bytes:
            raise ValueError(f"more than {self.max_bytes} bytes")
        if self.total < _MIN_SHOWN_BYTES:
            return
        if (steps := _PROGRESS_STEPS * self.done // self.total) > _PROGRESS_STEPS * before // self.total:
            bar = "####" * steps + "----" * (_PROGRESS_STEPS - steps)
            _log.info("[%s] %.0f of %.0f MB of %s", bar, self.done / 1e6, self.total / 1e6, self.name)

    def close(self) -> None:
        pass

    reset = close
