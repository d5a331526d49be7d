"""All output of the command line. It is escaped here, so that no file name or metadata can act as markup.

Messages are records of the logger `scenivid`. They go to stderr as text or JSON lines, and to the log file
with a timestamp. Results go to stdout.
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
from dataclasses import dataclass
from pathlib import Path

import click

from scenivid.errors import OutputError
from scenivid.machine.streams import normalize_stream
from scenivid.notes import is_shortfall
from scenivid.progress import ProgressState

_log = logging.getLogger(__name__)
_BIDI = frozenset("\u061c\u200e\u200f\u202a\u202b\u202c\u202d\u202e\u2066\u2067\u2068\u2069")
"""Characters that change the direction of text, and can therefore disguise a line."""


def escape_controls(text: str) -> str:
    """Replace control characters, and those that a terminal can't print, with backslash escapes."""
    return "".join(_escape(char) if _is_control(char) else char for char in text)


def say(line: str, event: str = "note", level: int = logging.INFO) -> None:
    """Print a one-line message on stderr; `event` is its type in the JSON output."""
    _log.log(level, " ".join(line.split()), extra={"event": event})


def note(line: str) -> None:
    """Print a note about a result; --quiet silences it only if it is known to be harmless."""
    say(line, level=logging.WARNING if is_shortfall(line) else logging.INFO)


def fail(line: str) -> None:
    """Print an error; --quiet doesn't silence it."""
    say(line, "error", logging.ERROR)


def out(line: str) -> None:
    """Write a result on stdout."""
    click.echo(escape_controls(line))


def print_qr_code(address: str) -> None:
    """Print a URL as a QR code of half blocks on stderr, if its encoding and mode allow it."""
    import segno

    file = io.StringIO()
    segno.make(address, error="l", micro=False).terminal(out=file, border=2, compact=True)
    # White on black, regardless of the terminal's colours.
    text = "\n".join(f"\x1b[40;97m{line}\x1b[0m" for line in file.getvalue().splitlines())
    try:
        text.encode(sys.stderr.encoding or "ascii")
    except UnicodeEncodeError:
        return
    if is_human_readable():
        click.echo(text, err=True)


def table(columns: Sequence[str], rows: Iterable[Sequence[str]], colours: Sequence[str] = (), *,
          err: bool = False) -> None:  # fmt: skip
    """Print a table of plain text on stdout.

    Args:
        colours: the colour of each row's first cell; empty for none.
        err: print on stderr instead.
    """
    from rich.console import Console  # importing it at the top would double the time of --help
    from rich.table import Column, Table
    from rich.text import Text

    grid = Table(*(Column(name, overflow="fold") for name in columns), box=None)  # a path is never cut
    for index, row in enumerate(rows):
        styles = [colours[index] if colours else "", *[""] * len(row)]
        grid.add_row(*(Text(escape_controls(cell), style) for cell, style in zip(row, styles, strict=False)))
    console = Console(stderr=err)
    with console.capture() as captured:  # rich would answer a closed pipe with exit status 1
        console.print(grid)
    click.echo(captured.get(), nl=False, err=err)


@dataclass(frozen=True)
class Results:
    """Prints a command's findings on stdout. With --json, --progress json or --quiet, they are messages."""

    as_json: bool

    def say(self, line: str, event: str = "note") -> None:
        """Print one line, which the log file gets too."""
        line = " ".join(line.split())
        _log.info(line, extra={"event": event, "hidden": self._on_stdout})
        if self._on_stdout:
            out(_label(line, event))

    def table(
        self, columns: Sequence[str], rows: Sequence[Sequence[str]], colours: Sequence[str] = ()
    ) -> None:
        if is_human_readable():
            table(columns, rows, colours, err=self.as_json)

    @property
    def _on_stdout(self) -> bool:
        return is_human_readable() and not self.as_json


def spinner(text: str) -> AbstractContextManager[object]:
    """Indicate work of unknown length, with a spinner on a terminal and one line elsewhere."""
    if not is_interactive():
        say(text, "begun")
        return nullcontext()
    from rich.console import Console
    from rich.text import Text

    return Console(stderr=True).status(Text(escape_controls(text)))


def configure(*, verbose: bool = False, debug: bool = False) -> None:
    """Set up the standard streams, and send log messages to stderr as text."""
    _open_missing_streams()
    for stream in (sys.stdout, sys.stderr):
        normalize_stream(stream)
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
    """From now on, print only errors and warnings."""
    for handler in _stderr_handlers():
        handler.setLevel(logging.WARNING)


def add_log_file(path: Path) -> None:
    """Append every message to a file as well.

    Raises:
        OutputError: it can't be written, or it is an existing binary file, such as the video itself.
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

    Otherwise the next file that is opened, perhaps a video, would get that file descriptor, and FFmpeg's
    messages would be written into it.
    """
    null = Path(os.devnull)
    for descriptor, name, mode in ((0, "stdin", "r"), (1, "stdout", "w"), (2, "stderr", "w")):
        try:
            os.fstat(descriptor)
        except OSError:
            os.set_inheritable(os.open(null, os.O_RDWR), True)  # it gets the lowest free descriptor
        if getattr(sys, name) is None:
            setattr(sys, name, null.open(mode, encoding="utf-8"))


def close() -> None:
    """Remove the log handlers and close the log file."""
    logger = logging.getLogger("scenivid")
    for handler in list(logger.handlers):
        logger.removeHandler(handler)
        handler.close()


def progress_line(state: ProgressState, on_stderr: bool) -> None:
    """Write a progress line to the log file and, if `on_stderr`, to stderr."""
    line = " ".join(state.line().splitlines())  # a file name may contain line breaks
    _log.info(line, extra={"event": "progress", "values": state.as_json(), "hidden": not on_stderr})


def formatter() -> logging.Formatter | None:
    """Return the formatter of stderr, or None under --quiet."""
    formatters = [handler.formatter for handler in _stderr_handlers() if handler.level < logging.WARNING]
    return formatters[0] if formatters else None


def is_human_readable() -> bool:
    """Whether stderr gets text messages, which it doesn't under --quiet or --progress json."""
    return isinstance(formatter(), _TextFormatter)


def is_interactive() -> bool:
    """Whether a person reads the messages on a terminal."""
    return is_human_readable() and sys.stderr.isatty()


def format_stop_message(text: str) -> str:
    """Format the final message of a stopped run like the other lines on stderr, without taking a lock."""
    is_json = isinstance(formatter(), _JsonFormatter)
    return (json.dumps({"event": "stopped", "text": text}) if is_json else text) + "\n"


class _StderrHandler(logging.Handler):
    """Writes to the current `sys.stderr`, which a progress bar may have replaced with its own proxy.

    `click.echo` would bypass that proxy and write across the bar.
    """

    def emit(self, record: logging.LogRecord) -> None:
        if getattr(record, "hidden", False):
            return
        try:
            sys.stderr.write(self.format(record) + "\n")
            sys.stderr.flush()
        except BrokenPipeError:  # the reader wants the program to stop
            raise
        except OSError:  # a full disk or a closed terminal must not abort the video
            pass


class _TextFormatter(logging.Formatter):
    def format(self, record: logging.LogRecord) -> str:
        return _label(escape_controls(super().format(record)), getattr(record, "event", ""))


class _JsonFormatter(logging.Formatter):
    def format(self, record: logging.LogRecord) -> str:
        event = getattr(record, "event", "warning" if record.levelno >= logging.WARNING else "note")
        values = getattr(record, "values", None) or {"text": super().format(record)}
        return json.dumps({"event": event, **values})


class _FileFormatter(logging.Formatter):
    def format(self, record: logging.LogRecord) -> str:
        return escape_controls(super().format(record))


def _label(text: str, event: str) -> str:
    return f"{event}: {text}" if event in ("note", "error") else text


def _stderr_handlers() -> list[logging.Handler]:
    handlers = logging.getLogger("scenivid").handlers
    return [handler for handler in handlers if isinstance(handler, _StderrHandler)]


def _is_binary(path: Path) -> bool:
    try:
        with path.open("rb") as file:
            head = file.read(4096)
    except OSError:
        return False  # opening it for writing reports the reason
    return any(byte < 9 for byte in head)


def _is_control(char: str) -> bool:
    return (char not in "\n\t" and unicodedata.category(char) in ("Cc", "Cs")) or char in _BIDI


def _escape(char: str) -> str:
    code = ord(char)
    if 0xDC80 <= code <= 0xDCFF:  # a byte of a file name that is not valid UTF-8
        return f"\\x{code - 0xDC00:02x}"
    return f"\\x{code:02x}" if code < 256 else f"\\u{code:04x}"
