"""Divides a batch among machines that share folders and communicate only through files.

A process claims a job by creating a file, which it touches every few seconds. A claim that hasn't changed for
a minute expires, and another process resumes the job. Clocks need not be synchronized: each reader measures
the minute on its own clock, and only checks whether the file's modification time changes.

    .scenivid/3f2a….claim.0     the first claim; .1 is that of the process that took over from it, and so on

A claim is never revoked, only superseded by one with the next number, which only one process can create.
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

from scenivid.batch.job_spec import Job, LockCheck
from scenivid.batch.jobs import (
    JobRunner,
    Result,
    StartCallback,
    local_lock,
    prepare_jobs,
    retry_locked_jobs,
)
from scenivid.dispatch import stylize_video
from scenivid.engine.model_cache import ModelCache
from scenivid.errors import ConfigError, OutputError

EXPIRES_S = 60.0
"""Seconds without a heartbeat after which a claim expires. A lower value frees a dead machine's job sooner; a
higher one tolerates a slow network folder."""
_HEARTBEATS = 6
"""How often a claim is touched within its expiry time, so that a few heartbeats may be late."""
_observed: dict[Path, tuple[int, float]] = {}
"""For each claim of another process, its modification time and when this process first saw that time, by its
own clock. This is not part of `Claims`, which is sent to workers on machines with other clocks."""


@dataclass(frozen=True)
class Shard:
    """Selects the jobs with which one of `count` processes starts; `number` counts from 1."""

    number: int
    count: int

    @classmethod
    def parse(cls, text: str) -> Shard:
        """Parse text such as `2/5`, or raise `ConfigError`."""
        match = re.fullmatch(r"(\d{1,6})/(\d{1,6})", text)
        if not match or not 1 <= int(match[1]) <= int(match[2]):
            raise ConfigError(
                f"{text!r} is not a valid shard: give, for example, 1/4, 2/4, 3/4 and 4/4 to four processes"
            )
        return cls(int(match[1]), int(match[2]))

    def order(self, jobs: Sequence[Job]) -> list[Job]:
        """Return all jobs: first those of this shard, then those of the next shard, and so on."""
        return [
            job
            for step in range(self.count)
            for job in jobs[(self.number - 1 + step) % self.count :: self.count]
        ]


@dataclass(frozen=True)
class Claims:
    """Locks batch jobs across machines, with claim files in the shared folder that expire unless touched."""

    expires_s: float = EXPIRES_S

    @property
    def poll_s(self) -> float:
        """Seconds between two checks of whether a job that another process has locked is free."""
        return min(5.0, self.expires_s / _HEARTBEATS)

    @contextmanager
    def __call__(self, record: Path) -> Iterator[LockCheck | None]:
        """Claim a job and keep the claim alive; yield None if another process holds the job."""
        with local_lock(record) as acquired:
            claim = None if acquired is None else self._claim(record)
            if claim is None:
                yield None
                return
            stop = threading.Event()
            thread = threading.Thread(target=self._beat, args=(claim, stop), name="scenivid-claim")
            thread.daemon = True
            thread.start()
            try:
                yield lambda: _check_not_superseded(record, claim)
            finally:
                stop.set()
                thread.join()
                for path in _list_claims(record):
                    if _claim_number(path) <= _claim_number(claim):
                        path.unlink(missing_ok=True)

    def _claim(self, record: Path) -> Path | None:
        claims = _list_claims(record)
        if claims and not self._has_expired(claims[-1]):
            return None
        path = record.with_suffix(f".claim.{_claim_number(claims[-1]) + 1 if claims else 0}")
        try:
            with path.open("x") as file:
                file.write(f"{socket.gethostname()} {os.getpid()}\n")
        except FileExistsError:
            return None
        return path

    def _has_expired(self, claim: Path) -> bool:
        """Whether a job's lock file has been seen unchanged for `expires_s`; never at the first check."""
        now = time.monotonic()
        try:
            # An SMB client writes its own clock into the time, so only changes count. NFS asks the server for
            # a file that is opened, and may answer a stat from its cache: nfs(5), close-to-open consistency.
            with claim.open("rb") as file:
                mtime = os.fstat(file.fileno()).st_mtime_ns
        except OSError as exc:
            if exc.errno not in (errno.ENOENT, errno.ESTALE):
                raise
            _observed.pop(claim, None)  # it was just released: the next check finds the job free or done
            return False
        if claim not in _observed or _observed[claim][0] != mtime:
            _observed[claim] = mtime, now
        return now - _observed[claim][1] >= self.expires_s

    def _beat(self, claim: Path, stop: threading.Event) -> None:
        while not stop.wait(self.expires_s / _HEARTBEATS):
            with suppress(OSError):  # the storage may be briefly unavailable
                os.utime(claim)


def run_shard(
    jobs: Sequence[Job], shard: Shard, claims: Claims, on_start: StartCallback | None = None
) -> Iterator[Result]:
    """Run the jobs of one shard, then what is left of the others, and wait for jobs running elsewhere.

    All jobs are therefore done when the last process ends, even if other processes have died.

    Returns:
        One result for every job, with the status "skipped" if another process has done it.
    """
    runner = JobRunner(partial(stylize_video, cache=ModelCache()), on_start, claims, resume=True)
    with prepare_jobs(jobs, lock=claims) as prepared:
        yield from retry_locked_jobs(list(enumerate(shard.order(prepared))), runner.run, claims.poll_s)


def _list_claims(record: Path) -> list[Path]:
    """List the lock (claim) files of the job with this record, the newest last."""
    # From Python 3.13 on, glob() would return nothing for an unreadable folder instead of raising.
    claims = (path for path in record.parent.iterdir() if path.name.startswith(f"{record.stem}.claim."))
    return sorted(claims, key=_claim_number)


def _claim_number(claim: Path) -> int:
    return int(claim.suffix[1:])


def _check_not_superseded(record: Path, claim: Path) -> None:
    try:
        claims = _list_claims(record)
    except OSError:  # the storage may be briefly unavailable, and then the holder is unknown
        return
    if not claims or claims[-1] != claim:
        raise OutputError(
            "another process has taken over this job because this one was unresponsive for too long"
        )
