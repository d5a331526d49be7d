"""Runs the jobs of a batch on a pool: several files in parallel, and the last ones in parts."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor, as_completed
from functools import partial

from scenivid.batch.editions import pin_model_versions
from scenivid.batch.jobs import Begun, Hold, Job, Result, local_lock, retry_locked_jobs, try_job
from scenivid.cluster.pool import WorkerPool
from scenivid.cluster.tasks import Task, WorkerContext
from scenivid.dispatch import stylize_video
from scenivid.errors import OutputError

Ended = Callable[[int, Job, bool], None]
"""Called when a job has ended, with whether it failed."""


def run_on_pool(
    jobs: Sequence[Job],
    pool: WorkerPool,
    begun: Begun | None = None,
    ended: Ended | None = None,
    hold: Hold = local_lock,
    resume: bool = False,
    poll_s: float | None = None,
) -> Iterator[Result]:
    """`jobs.run_jobs` with several workers; results come as jobs end.

    While there are as many files left as workers, each is made by one of them; then the rest is made in
    parts. If a worker dies, another resumes its job.

    Args:
        begun: as in `run_jobs`, but from several threads.
        ended: called for each job that had begun, when it ends.
        hold: locks a job; must be picklable.
        resume: see `try_job`.
        poll_s: seconds between two looks at jobs that others hold, until all are done; None to leave those
            to them.

    Raises:
        Cancelled, KeyboardInterrupt: the pool is then ended.
    """
    one = partial(_one, pool, len(jobs), begun, ended, hold, resume)
    threads = ThreadPoolExecutor(pool.size, "scenivid-batch")
    try:
        waiting = []
        futures = {
            threads.submit(one, index, job): (index, job)
            for index, job in enumerate(pin_model_versions(jobs))
        }
        for future in as_completed(futures):
            if (result := future.result()) is None:
                waiting.append(futures[future])
            else:
                yield result
        yield from retry_locked_jobs(waiting, one, poll_s)
    except BaseException:
        pool.close()
        raise
    finally:
        threads.shutdown(cancel_futures=True)


def _one(
    pool: WorkerPool,
    count: int,
    begun: Begun | None,
    ended: Ended | None,
    hold: Hold,
    resume: bool,
    index: int,
    job: Job,
) -> Result | None:
    failed = True
    result: Result | None
    try:
        if count - index < pool.size:
            result = try_job(index, job, {}, partial(stylize_video, pool=pool), begun, hold, resume)
            failed = result is None or result.status == "failed"
            return result
        tell: Callable[[int, int | None], None] | None = None

        def update(state: tuple[int, int | None]) -> None:
            nonlocal tell
            tell = tell or (begun(index, job) if begun is not None else None) or (lambda *_: None)
            tell(*state)

        task = Task(_whole, (index, job, hold, resume), str(job.source))
        future: Future[Result | None] = pool.submit(task, update)
        result = future.result()
        failed = result is None or result.status == "failed"
        return result
    except OutputError as error:  # of the pool: it died of this job, again and again
        return Result(job.source, job.output, "failed", str(error), 0, 0.0)
    finally:
        if ended is not None:
            ended(index, job, failed)


def _whole(context: WorkerContext, index: int, job: Job, hold: Hold, resume: bool) -> Result | None:
    """One job, in a worker."""
    return try_job(
        index,
        job,
        {},
        partial(stylize_video, cache=context.loaded),
        lambda *_: lambda done, expected: context.tell((done, expected)),
        hold,
        resume or context.again,
    )
