"""scenivid batch: folders of videos, trees of frame folders, folders of pictures."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from scenivid.cli import terminal
from scenivid.cli.command import Command
from scenivid.cli.commands.stylize import settings_from
from scenivid.cli.headings import VIDEO_HEADINGS
from scenivid.cli.options import progress_options, stylize_options
from scenivid.cli.parameters import FiniteRange, NonEmptyPath
from scenivid.cli.progress import parallel_meter, progress_meter
from scenivid.cli.stopping import resume_hint
from scenivid.cli.workers import open_pool, worker_options
from scenivid.errors import count_noun

if TYPE_CHECKING:
    from scenivid.batch.jobs import Job, Result
    from scenivid.batch.sources import SkippedPath
    from scenivid.progress import Meter, ParallelMeter

EXAMPLES = ("scenivid batch examples/ stylized/ --style none",)
_COMMON = "style strength ink sky faces consistency as quality crf workers shard overwrite"
_COLOURS = {"done": "green", "skipped": "yellow", "failed": "red"}
_MAX_SIMILAR_ROWS = 20
"""Files with the same outcome that get a line each; more share one."""


@click.command("batch", cls=Command, examples=EXAMPLES, headings=VIDEO_HEADINGS, common=_COMMON)
@click.argument("source", metavar="IN_DIR", type=NonEmptyPath())
@click.argument("output", metavar="OUT_DIR", type=NonEmptyPath())
@click.option(
    "--as",
    "kind",
    type=click.Choice(["auto", "frames", "pictures"]),
    default="auto",
    show_default=True,
    help="Treat the images of a folder as one image sequence (frames) or as separate images (pictures). auto"
    " chooses frames if they are numbered, have one size and the folder holds no video.",
)
@stylize_options
@worker_options
@click.option(
    "--shard",
    metavar="I/N",
    help="Run as shard I of N. The shards may run on any machines that share both folders.",
)
@click.option("--claim-expires", type=FiniteRange(1), default=60, hidden=True)
@progress_options
@click.pass_context
def command(
    context: click.Context,
    /,
    source: Path,
    output: Path,
    kind: str,
    as_json: bool,
    workers: int | str,
    ray: str | None,
    shard: str | None,
    claim_expires: float,
    **options: Any,
) -> None:
    """Stylize every video, image sequence and image under IN_DIR into OUT_DIR, keeping their names.

    Files that are already done are skipped, so repeating the command resumes an interrupted batch. If a file
    fails, the others are still processed and the exit status is 1.
    """
    from scenivid.batch.jobs import find_jobs, prepare_output_folder, run_jobs
    from scenivid.batch.shards import Claims, Shard, run_shard

    settings = settings_from(options)
    passed_over: list[SkippedPath] = []
    if settings.quality == "draft" and settings.size is None:
        terminal.say("a draft video is at most 540p unless you pass --size")
    jobs = find_jobs(source, output, settings, kind, passed_over)
    share = None if shard is None else Shard.parse(shard)
    if share is not None and settings.overwrite:
        raise click.UsageError("--shard can't be combined with --overwrite: empty the output folder first")
    prepare_output_folder(output)
    claims = Claims(claim_expires)
    results: list[Result] = []

    def kept() -> str:
        finished = (
            f"{sum(one.status != 'failed' for one in results)} of {count_noun(len(jobs), 'source')} finished"
        )
        return finished if settings.overwrite else f"{finished}; run the same command to process the rest"

    try:
        with resume_hint(kept), ExitStack() as opened:
            sources = [job.source for job in jobs]
            pool = opened.enter_context(open_pool(workers, ray, settings.device, sources, output))
            display: _SerialDisplay | _ParallelDisplay
            ran: Iterator[Result]
            if pool is not None:
                from scenivid.batch.parallel import run_on_pool

                display = crowd = _ParallelDisplay(
                    opened.enter_context(parallel_meter(len(jobs))), source, len(jobs)
                )
                if share is None:
                    ran = run_on_pool(jobs, pool, crowd.begun, crowd.ended)
                else:
                    shared = share.order(jobs)
                    ran = run_on_pool(
                        shared, pool, crowd.begun, crowd.ended, claims, resume=True, poll_s=claims.poll_s
                    )
            else:
                display = _SerialDisplay(
                    opened.enter_context(progress_meter(files=len(jobs))), source, len(jobs)
                )
                if share is None:
                    ran = run_jobs(jobs, begun=display.begun)
                else:
                    ran = run_shard(jobs, share, claims, display.begun)
            for result in ran:
                results.append(result)
                display.over(result)
                if result.status == "failed":
                    terminal.fail(_error_text(result))
    finally:  # also after Ctrl-C: what is done is told
        _print_summary(results, len(jobs), passed_over, as_json)
    if any(result.status == "failed" for result in results):
        context.exit(1)


class _SerialDisplay:
    """Tells of jobs that run one after the other."""

    def __init__(self, meter: Meter, root: Path, count: int) -> None:
        self._meter, self._root, self._count = meter, root, count

    def begun(self, index: int, job: Job) -> Callable[[int, int | None], None]:
        terminal.say(f"[{index + 1}/{self._count}] {job.source}", "begun")
        return self._meter.begin(_display_name(job.source, self._root), index + 1)

    def over(self, result: Result) -> None:
        if result.status == "failed":
            self._meter.drop()
        else:
            self._meter.end()


class _ParallelDisplay:
    """Tells of jobs that run at the same time."""

    def __init__(self, crowd: ParallelMeter, root: Path, count: int) -> None:
        self._crowd, self._root, self._count = crowd, root, count

    def begun(self, index: int, job: Job) -> Callable[[int, int | None], None]:
        terminal.say(f"[{index + 1}/{self._count}] {job.source}", "begun")
        return self._crowd.begin(_display_name(job.source, self._root))

    def ended(self, index: int, job: Job, failed: bool) -> None:
        self._crowd.end(_display_name(job.source, self._root), failed)

    def over(self, result: Result) -> None:
        """`ended` has told it."""


def _print_summary(results: list[Result], jobs: int, passed_over: list[SkippedPath], as_json: bool) -> None:
    rows = list(_summary_rows(results))
    colours = [_COLOURS[status] for status, *_ in rows]
    terminal.table(("status", "source", "frames", "seconds", "remarks"), rows, colours, err=True)
    counts = Counter[str](result.status for result in results)
    totals = {status: counts[status] for status in _COLOURS}
    left = jobs - len(results)
    words = [f"{count} {status}" for status, count in totals.items()]
    words += [f"{left} not finished"] if left else []
    terminal.say(f"{count_noun(jobs, 'source')}: {', '.join(words)}", "done")
    if as_json:
        others = [{"path": str(one.path), "why": one.why} for one in passed_over]
        summary = {**totals, "jobs": [result.as_json() for result in results], "passed_over": others}
        click.echo(json.dumps(summary))


def _summary_rows(results: list[Result]) -> Iterator[tuple[str, str, str, str, str]]:
    """Of the table at the end, which must stay readable after thousands of files."""
    alike: dict[tuple[str, str], list[Result]] = {}
    for result in results:
        words = result.message.replace(str(result.source), "").replace(str(result.output), "")
        alike.setdefault((result.status, words), []).append(result)
    for group in alike.values():
        for some in [group] if len(group) > _MAX_SIMILAR_ROWS else [[one] for one in group]:
            more = f" and {len(some) - 1} more" if len(some) > 1 else ""
            frames, seconds = sum(one.frames for one in some), sum(one.seconds for one in some)
            yield some[0].status, f"{some[0].source}{more}", str(frames), f"{seconds:.1f}", some[0].message


def _error_text(result: Result) -> str:
    """The message, with the source before it unless it names it anyway."""
    named = str(result.source) in result.message
    return result.message if named else f"{result.source}: {result.message}"


def _display_name(path: Path, root: Path) -> str:
    return path.name if path == root else str(path.relative_to(root))
