"""Runs a batch on a worker pool: one file per worker, and the last files split at their scene cuts."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import ExitStack
from functools import partial

from scenivid.batch.job_spec import Job, JobLock
from scenivid.batch.jobs import (
    JobRunner,
    Result,
    StartCallback,
    local_lock,
    prepare_jobs,
    retry_locked_jobs,
)
from scenivid.batch.shards import Claims
from scenivid.cluster.pool import Task, WorkerContext, WorkerPool
from scenivid.dispatch import stylize_video
from scenivid.engine.observer import observe_setup, setup_observer
from scenivid.engine.run_setup import RunSetup
from scenivid.engine.session import Progress
from scenivid.errors import OutputError


def run_on_pool(
    jobs: Sequence[Job],
    pool: WorkerPool,
    on_start: StartCallback,
    on_end: Callable[[int, Job, bool], None],
    claims: Claims | None = None,
) -> Iterator[Result]:
    """Run a batch's jobs on several workers, skipping finished ones, and yield each result as it ends.

    While at least as many files are left as there are workers, each worker takes a whole file. The remaining
    files are split at scene cuts. If a worker dies, another one resumes its job.

    Args:
        on_start: called from several threads.
        on_end: called after each attempt with the job's index, the job, and whether it failed.
        claims: for a shard, which resumes interrupted jobs and waits for those that other processes have
            locked; None skips locked jobs.

    Raises:
        Cancelled, KeyboardInterrupt: after the pool has been closed.
    """
    lock, resume = claims or local_lock, claims is not None
    on_setup = setup_observer.get()

    def run(index: int, job: Job) -> Result | None:
        result: Result | None = None
        on_progress: Progress | None = None

        def forward(message: RunSetup | tuple[int, int | None]) -> None:
            nonlocal on_progress
            if isinstance(message, RunSetup):
                on_setup(message)
                return
            on_progress = on_progress or on_start(index, job) or (lambda *_: None)
            on_progress(*message)

        try:
            if len(jobs) - index < pool.size:
                runner = JobRunner(partial(stylize_video, pool=pool), on_start, lock, resume)
                with observe_setup(on_setup):
                    result = runner.run(index, job)
            else:
                task = Task(_run_in_worker, (index, job, lock, resume), str(job.source))
                result = pool.submit(task, forward).result()
        except OutputError as error:  # from the pool: workers have repeatedly died on this job
            result = Result(job.source, job.output, "failed", str(error), 0, 0.0)
        finally:
            on_end(index, job, result is None or result.status == "failed")
        return result

    threads = ThreadPoolExecutor(pool.size, "scenivid-batch")
    stack = ExitStack()
    try:
        prepared = stack.enter_context(prepare_jobs(jobs, lock=lock, pool=pool))
        locked = []
        futures = {threads.submit(run, *item): item for item in enumerate(prepared)}
        for future in as_completed(futures):
            if (result := future.result()) is None:
                locked.append(futures[future])
            else:
                yield result
        yield from retry_locked_jobs(locked, run, claims.poll_s if claims else None)
    except BaseException:
        pool.close()
        raise
    finally:
        threads.shutdown(cancel_futures=True)
        stack.close()  # last, since a job may write what this removes


def _run_in_worker(
    context: WorkerContext, index: int, job: Job, lock: JobLock, resume: bool
) -> Result | None:
    def send_progress(done: int, expected: int | None) -> None:
        context.send((done, expected))

    stylize = partial(stylize_video, cache=context.cache)
    with observe_setup(context.send):
        return JobRunner(stylize, lambda *_: send_progress, lock, resume or context.is_retry).run(index, job)
