"""The progress of a run as a bar where a person is looking, and as lines elsewhere."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import click
from rich.console import Console
from rich.progress import (
    BarColumn,
    MofNCompleteColumn,
    Progress,
    ProgressColumn,
    Task,
    TextColumn,
    TimeElapsedColumn,
)
from rich.text import Text

from scenivid.cli import terminal
from scenivid.cli.terminal import Mode, escape_controls
from scenivid.progress import Meter, ParallelMeter, ProgressDisplay, ProgressState

ProgressCallback = Callable[[int, int | None], None]
_PLAIN_S, _JSON_S = 10.0, 1.0
"""Least seconds between two progress lines, as text and as JSON."""


@contextmanager
def progress_meter(unit: str = "frames", files: int = 1) -> Iterator[Meter]:
    """A meter whose states are shown as the options of the command say (see `options.progress_options`)."""
    with _display() as show:
        yield Meter(show, unit, files)


@contextmanager
def parallel_meter(files: int) -> Iterator[ParallelMeter]:
    """`progress_meter` for files processed in parallel."""
    with _display() as show:
        yield ParallelMeter(show, files=files)


@contextmanager
def _display() -> Iterator[ProgressDisplay]:
    mode = _mode()
    if terminal.formatter() is None:  # --quiet; the log file still gets its lines
        yield _line_display(_PLAIN_S, on_stderr=False)
    elif mode == "json":
        yield _line_display(_JSON_S)
    elif mode == "plain" or not sys.stderr.isatty():
        yield _line_display(_PLAIN_S)
    else:
        with _bar_display() as show:
            also = _line_display(_PLAIN_S, on_stderr=False)
            yield lambda state: (show(state), also(state))[0]


@contextmanager
def show_progress(title: str, unit: str = "frames", resumed: bool = False) -> Iterator[ProgressCallback]:
    """The progress of one thing: call what this yields with (done, expected or None).

    Args:
        resumed: the first call may come in the middle; the rate counts from there.
    """
    with progress_meter(unit) as meter:
        tell: ProgressCallback | None = None

        def update(done: int, expected: int | None) -> None:
            nonlocal tell
            tell = tell or meter.begin(title, done=done if resumed else 0)
            tell(done, expected)

        if not resumed:
            tell = meter.begin(title)
        yield update
        meter.end()


def _mode() -> Mode:
    context = click.get_current_context(silent=True)
    mode: Mode = context.meta.get("scenivid.progress", "auto") if context else "auto"
    return mode


def _line_display(
    every_s: float, on_stderr: bool = True, clock: Callable[[], float] = time.monotonic
) -> ProgressDisplay:
    """The first state, then one in so many seconds, and each file's last."""
    due = clock()

    def show(state: ProgressState) -> None:
        nonlocal due
        if state.finished or clock() >= due:
            due = clock() + every_s
            terminal.progress_line(state, on_stderr)

    return show


class _RateColumn(ProgressColumn):
    """Rate and time left, as the meter has them."""

    def render(self, task: Task) -> Text:
        return Text(str(task.fields.get("words", "")), style="cyan")


@contextmanager
def _bar_display() -> Iterator[ProgressDisplay]:
    columns = [
        TextColumn("{task.description}", markup=False), BarColumn(), MofNCompleteColumn(),
        TimeElapsedColumn(), _RateColumn(),
    ]  # fmt: skip
    with Progress(*columns, console=Console(stderr=True), transient=False) as progress:
        file = progress.add_task("", total=None)
        whole = progress.add_task("files", total=None, visible=False)

        def show(state: ProgressState) -> None:
            words = state.line().partition(", ")[2]
            progress.update(
                file,
                description=escape_controls(state.name),
                completed=state.done,
                total=state.total,
                words=words,
            )
            if state.files > 1:
                finished = state.file if state.finished else state.file - 1
                progress.update(whole, completed=finished, total=state.files, visible=True)

        yield show
