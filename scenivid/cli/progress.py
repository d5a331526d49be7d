"""Shows the progress of a run as a bar on a terminal, and as lines elsewhere."""

from __future__ import annotations

import math
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace

import click

from scenivid.cli import terminal
from scenivid.cli.terminal import escape_controls
from scenivid.progress import Meter, ProgressDisplay, ProgressState, show_steps, throttle

ProgressCallback = Callable[[int, int | None], None]
_PLAIN_S = 10.0
"""Minimum seconds between two progress lines of text."""
_JSON_S = 1.0
"""Minimum seconds between two progress lines of JSON."""


@contextmanager
def progress_display() -> Iterator[ProgressDisplay]:
    """Open the display that --progress and --quiet select."""
    with _open_display() as show, show_steps(show):
        yield show


@contextmanager
def _open_display() -> Iterator[ProgressDisplay]:
    context = click.get_current_context(silent=True)
    mode = context.meta.get("scenivid.progress", "auto") if context else "auto"
    if terminal.formatter() is None:  # --quiet; the log file still gets its lines
        yield _line_display(_PLAIN_S, on_stderr=False)
    elif mode == "json":
        yield _line_display(_JSON_S)
    elif mode == "plain" or not sys.stderr.isatty():
        yield _line_display(_PLAIN_S)
    else:
        with _bar_display() as show:
            log = _line_display(_PLAIN_S, on_stderr=False)
            yield lambda state: (show(state), log(state))[0]


@contextmanager
def show_progress(
    title: str, unit: str = "frames", resumed: bool = False, time_left: Callable[[], float] = lambda: math.inf
) -> Iterator[ProgressCallback]:
    """Show the progress of one task; call the yielded function with (done, expected or None).

    Args:
        resumed: the first call may report earlier work, which is then left out of the rate.
        time_left: the seconds after which the task ends even if it is incomplete.
    """
    with progress_display() as show:

        def show_limited(state: ProgressState) -> None:
            if state.eta_seconds is not None and (limit_s := time_left()) < state.eta_seconds:
                state = replace(state, eta_seconds=limit_s, whole_eta_seconds=limit_s)
            show(state)

        meter = Meter(show_limited, unit)
        callback: ProgressCallback | None = None

        def update(done: int, expected: int | None) -> None:
            nonlocal callback
            callback = callback or meter.begin(title, done=done if resumed else 0)
            callback(done, expected)

        if not resumed:
            callback = meter.begin(title)
        yield update
        meter.end()


def _line_display(every_s: float, on_stderr: bool = True) -> ProgressDisplay:
    return throttle(lambda state: terminal.progress_line(state, on_stderr), every_s)


@contextmanager
def _bar_display() -> Iterator[ProgressDisplay]:
    from rich.console import Console
    from rich.progress import BarColumn, Progress, TextColumn, TimeElapsedColumn

    columns = [
        TextColumn("{task.description}", markup=False), BarColumn(),
        TextColumn("{task.fields[count]}", style="green"),
        TimeElapsedColumn(), TextColumn("{task.fields[rate]}", style="cyan", markup=False),
    ]  # fmt: skip
    with Progress(*columns, console=Console(stderr=True), transient=False) as progress:
        file = progress.add_task("", total=None, rate="", count="")
        overall = progress.add_task("files", total=None, visible=False, rate="", count="")

        def show(state: ProgressState) -> None:
            name, rate = escape_controls(state.name), state.line().partition(", ")[2]
            if not state.fraction:
                count = f"{state.done}/{state.total or '?'}"
            else:
                count = f"{100 * state.fraction:3.0f} %"
            done, total = (state.done, state.total) if state.fraction is None else (state.fraction, 1)
            progress.update(file, description=name, completed=done, total=total, rate=rate, count=count)
            if state.files > 1:
                finished = state.file if state.finished else state.file - 1
                count = f"{finished}/{state.files}"
                progress.update(overall, completed=finished, total=state.files, visible=True, count=count)

        yield show
