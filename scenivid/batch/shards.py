"""One batch shared out among machines that see the same folders, with nothing but files between them.

Each job is claimed by a file, which its holder touches every few seconds. A claim that hasn't changed for a
minute expires, and the job is taken up by another from where it stands. Clocks need not agree: each reader
measures the minute by its own, and what the file's time says doesn't matter as long as it changes.

    .scenivid/3f2a….claim.0     the first holder; .1 is whoever took the job up after it had died, …

A claim is never taken away, only topped by one with the next number, which one process alone can create.
"""

from __future__ import annotations

import errno
import os
import re
import socket
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from scenivid.batch.editions import pin_model_versions
from scenivid.batch.jobs import Begun, Check, Job, Result, local_lock, retry_locked_jobs, try_job
from scenivid.dispatch import stylize_video
from scenivid.engine.model_cache import ModelCache
from scenivid.errors import ConfigError, OutputError

EXPIRES_S = 60.0
"""Seconds without a sign of life after which a claim expires: less frees a dead machine's job sooner, more
forgives a slow network folder."""
_BEATS = 6
"""How often a holder touches its claim within that time, so that a few may be late."""
_seen: dict[Path, tuple[int, float]] = {}
"""Other holders' claims as this process last saw them: the file's time, and when we first saw that time, by
our own clock. Not a part of `Claims`, which is sent to workers on machines with other clocks."""


@dataclass(frozen=True)
class Shard:
    """The share of the jobs with which one process begins."""

    number: int
    """Number of the share, from 1."""
    count: int

    @classmethod
    def parse(cls, text: str) -> Shard:
        """Parse `2/5`.

        Raises:
            ConfigError: it is anything else.
        """
        found = re.fullmatch(r"(\d{1,6})/(\d{1,6})", text)
        if not found or not 1 <= int(found[1]) <= int(found[2]):
            raise ConfigError(
                f"{text!r} is not a valid shard: give, for example, 1/4, 2/4, 3/4 and 4/4 to four processes"
            )
        return cls(int(found[1]), int(found[2]))

    def order(self, jobs: Sequence[Job]) -> list[Job]:
        """The jobs of this share, then those of the others, the next one's first."""
        return [
            job
            for step in range(self.count)
            for job in jobs[(self.number - 1 + step) % self.count :: self.count]
        ]


@dataclass(frozen=True)
class Claims:
    """`Hold` for processes on several machines."""

    expires_s: float = EXPIRES_S

    @property
    def poll_s(self) -> float:
        """Seconds between two looks at claims held by others."""
        return min(5.0, self.expires_s / _BEATS)

    @contextmanager
    def __call__(self, record: Path) -> Iterator[Check | None]:
        """Hold a job; None where another has it."""
        with local_lock(record) as mine:
            claim = None if mine is None else self._claim(record)
            if claim is None:
                yield None
                return
            over = threading.Event()
            beats = threading.Thread(target=self._beat, args=(claim, over), name="scenivid-claim")
            beats.daemon = True
            beats.start()
            try:
                yield lambda: _still(record, claim)
            finally:
                over.set()
                beats.join()
                for known in _claims(record):
                    if _number(known) <= _number(claim):
                        known.unlink(missing_ok=True)

    def _claim(self, record: Path) -> Path | None:
        known = _claims(record)
        number = 0
        if known:
            if not self._expired(known[-1]):
                return None
            number = _number(known[-1]) + 1
        path = record.with_suffix(f".claim.{number}")
        try:
            file = os.open(path, os.O_CREAT | os.O_EXCL | os.O_WRONLY, 0o666)
        except FileExistsError:
            return None
        with os.fdopen(file, "w") as opened:
            opened.write(f"{socket.gethostname()} {os.getpid()}\n")
        return path

    def _expired(self, claim: Path) -> bool:
        """Whether it hasn't changed for long enough. The first look never says so."""
        now = time.monotonic()
        try:
            # An SMB client writes its own clock into the time, so only changes count. NFS asks the server for
            # a file that is opened, and may answer a stat from memory: nfs(5), close-to-open consistency.
            with claim.open("rb") as file:
                changed = os.fstat(file.fileno()).st_mtime_ns
        except OSError as exc:
            if exc.errno not in (errno.ENOENT, errno.ESTALE):
                raise
            _seen.pop(claim, None)  # its holder has just ended: the next look finds the job free, or done
            return False
        known, since = _seen.get(claim, (None, now))
        if known != changed:
            since = now
        _seen[claim] = changed, since
        return now - since >= self.expires_s

    def _beat(self, claim: Path, over: threading.Event) -> None:
        while not over.wait(self.expires_s / _BEATS):
            with suppress(OSError):  # storage that is away for a moment
                os.utime(claim)


def run_shard(
    jobs: Sequence[Job], shard: Shard, claims: Claims, begun: Begun | None = None
) -> Iterator[Result]:
    """Run the jobs of one share, then those left of other shares; wait for jobs that others work on.

    So the last process ends when all jobs are done, even if other processes died.

    Returns:
        One result for every job; "skipped" for what others have done.
    """
    networks: dict[str, str | None] = {}
    make = partial(stylize_video, cache=ModelCache())
    yield from retry_locked_jobs(
        list(enumerate(shard.order(pin_model_versions(jobs)))),
        lambda index, job: try_job(index, job, networks, make, begun, claims, take_up=True),
        claims.poll_s,
    )


def _claims(record: Path) -> list[Path]:
    """All claims on a job, the newest last."""
    # glob() would find nothing in a folder that can't be read, from Python 3.13 on.
    begin = f"{record.stem}.claim."
    return sorted((path for path in record.parent.iterdir() if path.name.startswith(begin)), key=_number)


def _number(claim: Path) -> int:
    return int(claim.suffix[1:])


def _still(record: Path, claim: Path) -> None:
    try:
        known = _claims(record)
    except OSError:  # storage that is away for a moment: whoever has the job can't be seen
        return
    if not known or known[-1] != claim:
        raise OutputError(
            "another process has taken over this job because this one was unresponsive for too long"
        )
