"""scenivid batch: stylize all videos, image sequences and images under a folder."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from scenivid.cli import terminal
from scenivid.cli.command import Command, find_inapplicable
from scenivid.cli.commands.stylize import settings_from
from scenivid.cli.options import VIDEO_HEADINGS, progress_options, shared_options, stylize_options
from scenivid.cli.parameters import FiniteRange, NonEmptyPath
from scenivid.cli.progress import ProgressCallback, progress_display
from scenivid.cli.stopping import resume_hint
from scenivid.engine.applicability import FILE_RULES, STYLE_RULES, not_with
from scenivid.errors import count_noun
from scenivid.progress import Meter, ParallelMeter

if TYPE_CHECKING:
    from scenivid.batch.job_spec import Job
    from scenivid.batch.jobs import Result
    from scenivid.batch.sources import SkippedPath

EXAMPLES = ("scenivid batch examples/ stylized/ --style none",)
_COMMON = "style strength ink sky faces consistency as one-cast quality crf workers shard overwrite"
_RULES = {**STYLE_RULES, "overwrite": not_with("shard"), "shard": not_with("overwrite")}
_COLOURS = {"done": "green", "skipped": "yellow", "failed": "red"}
_MAX_SIMILAR_ROWS = 20
"""If more files than this have the same outcome, the summary shows them in one row."""


@click.command(
    "batch", cls=Command, examples=EXAMPLES, headings=VIDEO_HEADINGS, common=_COMMON, rules=(_RULES,)
)
@click.argument("source", metavar="IN_DIR", type=NonEmptyPath())
@click.argument("output", metavar="OUT_DIR", type=NonEmptyPath())
@click.option(
    "--as",
    "kind",
    type=click.Choice(["auto", "frames", "pictures"]),
    default="auto",
    show_default=True,
    help="Treat the images of a folder as one image sequence (frames) or as separate images (pictures). auto"
    " chooses frames if they are numbered and have one size.",
)
@click.option(
    "--one-cast",
    is_flag=True,
    help="Survey all inputs together, so that a person is one character in every file. A point of --character"
    " may then name its file, as in take1.mp4:40%,30%@2:hair=red, and applies to that person in all files.",
)
@stylize_options
@shared_options("workers ray")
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
    one_cast: bool,
    as_json: bool,
    workers: int | str | None,
    ray: str | None,
    shard: str | None,
    claim_expires: float,
    **options: Any,
) -> None:
    """Stylize every video, image sequence and image under IN_DIR into OUT_DIR, keeping their names.

    Files that are already done are skipped, so repeating the command resumes an interrupted batch. If a file
    fails, the others are still processed and the exit status is 1.
    """
    from scenivid.batch.jobs import find_jobs, prepare_output_folder, run_in_order
    from scenivid.batch.shards import Claims, Shard, run_shard
    from scenivid.cli.first_line import announce_runs
    from scenivid.dispatch import open_pool
    from scenivid.engine.resume.work_folder import count_finished_frames
    from scenivid.imaging.jit.precompile import Precompiler

    settings = settings_from(options)
    skipped: list[SkippedPath] = []
    if settings.quality == "draft" and settings.size is None:
        terminal.say("a draft video is at most 540p unless you pass --size")
    found = find_jobs(source, output, settings, kind, skipped, one_cast=one_cast)
    jobs = [_drop_inapplicable(context, job) for job in found]
    own_shard = None if shard is None else Shard.parse(shard)
    if own_shard is not None and settings.overwrite:
        raise click.UsageError("--shard can't be combined with --overwrite: empty the output folder first")
    prepare_output_folder(output)
    claims = Claims(claim_expires)
    results: list[Result] = []

    def describe_progress(notes: Sequence[str]) -> str:
        count = sum(result.status != "failed" for result in results)
        finished = f"{count} of {count_noun(len(jobs), 'source')} finished"
        if frames := sum(count_finished_frames(job.output) for job in jobs):
            finished += f", and {count_noun(frames, 'frame')} of the others kept"
        return finished if settings.overwrite else f"{finished}; run the same command to process the rest"

    def on_start(index: int, job: Job) -> ProgressCallback:
        terminal.say(f"[{index + 1}/{len(jobs)}] {job.source}", "begun")
        name = _display_name(job.source, source)
        return meter.begin(name, index + 1) if pool is None else parallel_meter.begin(name)

    def on_end(index: int, job: Job, failed: bool) -> None:
        parallel_meter.end(_display_name(job.source, source), failed)

    try:
        with (
            resume_hint(describe_progress),
            announce_runs(settings, ray),
            open_pool(workers, ray, settings.device, [job.source for job in jobs], output) as pool,
            progress_display() as show,
            Precompiler(expects_kernels=settings.changes_image and pool is None),
        ):
            meter, parallel_meter = Meter(show, files=len(jobs)), ParallelMeter(show, files=len(jobs))
            if pool is not None:
                from scenivid.batch.parallel import run_on_pool

                ordered = jobs if own_shard is None else own_shard.order(jobs)
                outcomes = run_on_pool(ordered, pool, on_start, on_end, claims if own_shard else None)
            elif own_shard is None:
                outcomes = run_in_order(jobs, begun=on_start)
            else:
                outcomes = run_shard(jobs, own_shard, claims, on_start)
            for result in outcomes:
                results.append(result)
                if result.status == "failed":
                    if pool is None:
                        meter.drop()
                    terminal.fail(_error_text(result))
                elif pool is None:
                    meter.end()
    finally:  # the summary is printed after Ctrl-C too
        _print_summary(results, len(jobs), skipped, as_json)
    if any(result.status == "failed" for result in results):
        context.exit(1)


def _print_summary(results: list[Result], jobs: int, skipped: list[SkippedPath], as_json: bool) -> None:
    rows = list(_summary_rows(results))
    colours = [_COLOURS[status] for status, *_ in rows]
    printer = terminal.Results(as_json)
    printer.table(("status", "source", "frames", "seconds", "remarks"), rows, colours)
    if not terminal.is_human_readable():  # the table is left out
        for result in results:
            for note in result.shortfalls:
                terminal.note(f"{result.source}: {note}")
    counts = Counter[str](result.status for result in results)
    totals = {status: counts[status] for status in _COLOURS}
    unfinished = jobs - len(results)
    words = [f"{count} {status}" for status, count in totals.items()]
    words += [f"{unfinished} not finished"] if unfinished else []
    printer.say(f"{count_noun(jobs, 'source')}: {', '.join(words)}", "done")
    if as_json:
        others = [{"path": str(item.path), "why": item.why} for item in skipped]
        summary = {**totals, "jobs": [result.as_json() for result in results], "passed_over": others}
        click.echo(json.dumps(summary))


def _summary_rows(results: list[Result]) -> Iterator[tuple[str, str, str, str, str]]:
    """Yield the rows of the summary, merging similar results so that thousands of files stay readable."""
    groups: dict[tuple[str, str], list[Result]] = {}
    for result in results:
        words = result.message.replace(str(result.source), "").replace(str(result.output), "")
        groups.setdefault((result.status, words), []).append(result)
    for group in groups.values():
        for merged in [group] if len(group) > _MAX_SIMILAR_ROWS else [[result] for result in group]:
            first, more = merged[0], f" and {len(merged) - 1} more" if len(merged) > 1 else ""
            frames = sum(result.frames for result in merged)
            seconds = sum(result.seconds for result in merged)
            yield first.status, f"{first.source}{more}", str(frames), f"{seconds:.1f}", first.message


def _error_text(result: Result) -> str:
    """Return the error message, prefixed with the source unless it already names it."""
    named = str(result.source) in result.message
    return result.message if named else f"{result.source}: {result.message}"


def _drop_inapplicable(context: click.Context, job: Job) -> Job:
    # An image sequence is written to a folder, even if its name looks like a file's.
    output = job.source if job.source.is_dir() else job.output
    defaults = find_inapplicable(context, FILE_RULES, source=job.source, output=output)
    return replace(job, settings=replace(job.settings, **defaults)) if defaults else job


def _display_name(path: Path, root: Path) -> str:
    return path.name if path == root else str(path.relative_to(root))
