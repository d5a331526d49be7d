"""All output for people: it is escaped here, so that no name or text from a file can act as markup.

Messages are log records of the logger `scenivid`: on stderr as they are (or as JSON lines), in the log file
with the time before them.
"""

from __future__ import annotations

import io
import json
import logging
import os
import sys
import unicodedata
from collections.abc import Iterable, Sequence
from contextlib import AbstractContextManager, nullcontext
from pathlib import Path
from typing import Literal

import click

from scenivid.errors import OutputError
from scenivid.progress import ProgressState

Mode = Literal["auto", "plain", "json"]
_log = logging.getLogger(__name__)
_BIDI = frozenset("\u061c\u200e\u200f\u202a\u202b\u202c\u202d\u202e\u2066\u2067\u2068\u2069")
"""Characters that change the direction of text, and so what a line seems to say."""


def escape_controls(text: str) -> str:
    """`text` with control characters, and those that a terminal can't print, written as escapes."""
    return "".join(_escape(char) if _is_control(char) else char for char in text)


def say(line: str, event: str = "note", level: int = logging.INFO) -> None:
    """Print a message of one line."""
    _log.log(level, " ".join(line.split()), extra={"event": event})


def fail(line: str) -> None:
    """Print an error; --quiet doesn't silence it."""
    say(line, "error", logging.ERROR)


def out(line: str) -> None:
    """Write a result on stdout."""
    click.echo(escape_controls(line))


def print_blocks(lines: Sequence[str]) -> None:
    """Print a picture of our own block characters on stderr, where people and their terminal can see it."""
    text = "\n".join(lines)
    try:
        text.encode(sys.stderr.encoding or "ascii")
    except UnicodeEncodeError:
        return
    if is_human_readable():
        click.echo(text, err=True)


def table(columns: Sequence[str], rows: Iterable[Sequence[str]], colours: Sequence[str] = (), *,
          err: bool = False) -> None:  # fmt: skip
    """Print a table of plain words.

    Args:
        colours: one a row, for its first cell; empty for none.
        err: on stderr, for people only; left out under --quiet and --progress json.
    """
    if err and not is_human_readable():
        return
    from rich.console import Console  # half of the time that --help takes
    from rich.table import Column, Table
    from rich.text import Text

    grid = Table(*(Column(name, overflow="fold") for name in columns), box=None)  # a path is never cut
    for index, row in enumerate(rows):
        styles = [colours[index] if colours else "", *[""] * len(row)]
        grid.add_row(*(Text(escape_controls(cell), style) for cell, style in zip(row, styles, strict=False)))
    Console(stderr=err).print(grid)


def spinner(what: str) -> AbstractContextManager[object]:
    """Show that work of unknown length goes on: by a spinner on a terminal, by a line elsewhere."""
    if not (is_human_readable() and sys.stderr.isatty()):
        say(what, "begun")
        return nullcontext()
    from rich.console import Console
    from rich.text import Text

    return Console(stderr=True).status(Text(escape_controls(what)))


def configure(*, verbose: bool = False, debug: bool = False) -> None:
    """Begin: messages go to stderr, as lines."""
    _open_missing_streams()
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):  # Windows' code pages lack most characters
            stream.reconfigure(errors="backslashreplace")
    close()
    logger = logging.getLogger("scenivid")
    handler = _StderrHandler()
    handler.setFormatter(_TextFormatter())
    logger.addHandler(handler)
    logger.setLevel(logging.DEBUG if verbose or debug else logging.INFO)


def use_json() -> None:
    """From now on, every line on stderr is one JSON value."""
    for handler in _stderr_handlers():
        handler.setFormatter(_JsonFormatter())


def quiet() -> None:
    """From now on, print only errors."""
    for handler in _stderr_handlers():
        handler.setLevel(logging.ERROR)


def add_log_file(path: Path) -> None:
    """Append every message to a file as well.

    Raises:
        OutputError: it can't be written, or what is there is no text (the video itself, say).
    """
    if path.is_fifo() or (path.is_file() and _is_binary(path)):
        raise OutputError(f"--log-file {path} is not a text file, so nothing was appended to it")
    try:
        handler = logging.FileHandler(path, encoding="utf-8", errors="backslashreplace")
    except OSError as exc:
        raise OutputError(f"--log-file {path} can't be written: {exc.strerror or exc}") from exc
    handler.setFormatter(_FileFormatter("%(asctime)s %(levelname)s %(message)s"))
    logging.getLogger("scenivid").addHandler(handler)


def _open_missing_streams() -> None:
    """Put the null device where a standard stream is missing, as for daemons, `pythonw` and `2>&-`.

    Otherwise the next file that is opened, a video perhaps, would take the number of the missing one, and get
    what FFmpeg writes there.
    """
    null = Path(os.devnull)
    for number, name, mode in ((0, "stdin", "r"), (1, "stdout", "w"), (2, "stderr", "w")):
        try:
            os.fstat(number)
        except OSError:
            os.set_inheritable(os.open(null, os.O_RDWR), True)  # it takes the lowest number that is free
        if getattr(sys, name) is None:
            setattr(sys, name, null.open(mode, encoding="utf-8"))


def close() -> None:
    """End: forget the handlers, close the log file."""
    logger = logging.getLogger("scenivid")
    for handler in list(logger.handlers):
        logger.removeHandler(handler)
        handler.close()


def progress_line(state: ProgressState, on_stderr: bool) -> None:
    """A line for the log file, and for stderr unless a bar is shown there."""
    line = " ".join(state.line().splitlines())  # a name may have several
    _log.info(line, extra={"event": "progress", "values": state.as_json(), "hidden": not on_stderr})


def formatter() -> logging.Formatter | None:
    """How messages on stderr are written; None where nothing but errors is."""
    loud = [handler.formatter for handler in _stderr_handlers() if handler.level < logging.ERROR]
    return loud[0] if loud else None


def is_human_readable() -> bool:
    """Whether stderr gets lines: not under --quiet or --progress json."""
    return isinstance(formatter(), _TextFormatter)


def format_stop_message(text: str) -> str:
    """A line for stderr on a stop, as other lines are there; takes no lock."""
    return (
        json.dumps({"event": "stopped", "text": text}) if isinstance(formatter(), _JsonFormatter) else text
    ) + "\n"


class _StderrHandler(logging.Handler):
    """Writes to whatever stderr is now: a progress bar may have put itself in front of it.

    Not by `click.echo`, which looks for the stream behind and so writes across the bar.
    """

    def emit(self, record: logging.LogRecord) -> None:
        if getattr(record, "hidden", False):
            return
        try:
            sys.stderr.write(self.format(record) + "\n")
            sys.stderr.flush()
        except BrokenPipeError:  # whoever read it wants no more
            raise
        except OSError:  # its disk is full, or its terminal gone: that costs no film
            pass


class _TextFormatter(logging.Formatter):
    def format(self, record: logging.LogRecord) -> str:
        text = escape_controls(super().format(record))
        event = getattr(record, "event", "")
        return f"{event}: {text}" if event in ("note", "error") else text


class _JsonFormatter(logging.Formatter):
    def format(self, record: logging.LogRecord) -> str:
        event = getattr(record, "event", "warning" if record.levelno >= logging.WARNING else "note")
        values = getattr(record, "values", None) or {"text": super().format(record)}
        return json.dumps({"event": event, **values})


class _FileFormatter(logging.Formatter):
    def format(self, record: logging.LogRecord) -> str:
        return escape_controls(super().format(record))


def _stderr_handlers() -> list[logging.Handler]:
    return [
        handler for handler in logging.getLogger("scenivid").handlers if isinstance(handler, _StderrHandler)
    ]


def _is_binary(path: Path) -> bool:
    """Whether a file holds something else than text."""
    try:
        with path.open("rb") as file:
            head = file.read(4096)
    except OSError:
        return False  # opening it to write says why
    return any(byte < 9 for byte in head)


def _is_control(char: str) -> bool:
    return (char not in "\n\t" and unicodedata.category(char) in ("Cc", "Cs")) or char in _BIDI


def _escape(char: str) -> str:
    code = ord(char)
    if 0xDC80 <= code <= 0xDCFF:  # a byte of a name that is no UTF-8
        return f"\\x{code - 0xDC00:02x}"
    return f"\\x{code:02x}" if code < 256 else f"\\u{code:04x}"
