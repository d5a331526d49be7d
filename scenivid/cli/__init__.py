"""The `scenivid` command and its entry point. Each subcommand is a module in commands/, loaded on demand."""

from __future__ import annotations

import atexit
import difflib
import gc
import os
import sys
from collections.abc import Sequence
from contextlib import nullcontext, suppress
from importlib import import_module

import click

from scenivid.cli.command import BROKEN_PIPE, HELP_OPTIONS
from scenivid.cli.config import read_defaults
from scenivid.cli.stopping import GRACE_S, NOTHING_LEFT, exit_now, stop_watchdog
from scenivid.cli.terminal import close, configure, fail, say
from scenivid.errors import Cancelled, one_line
from scenivid.machine.child_environment import ONE_BLAS_THREAD
from scenivid.machine.lazy import explain_import_error
from scenivid.machine.signals import INTERRUPTED, cancellable

COMMANDS = {
    "demo": "Write a short sample clip for trying the examples.",
    "stylize": "Stylize a video, an image or an image sequence.",
    "shots": "List the shots of a video, to give them their own options.",
    "deflicker": "Deflicker a video that was stylized by another program.",
    "batch": "Stylize all videos and images in a folder.",
    "frame": "Export frames to paint over as keyframes.",
    "live": "Stylize a webcam or a network stream in real time.",
    "eval": "Measure flicker, fidelity and style.",
    "train": "Prepare training data and train models.",
    "styles": "List, preview, import, export and learn styles.",
    "ui": "Start the web UI and its HTTP API.",
    "weights": "List and download third-party model weights.",
    "cache": "Show the size of the cache, or empty it.",
    "probe": "Show the properties of a video file.",
    "compare": "Make a before/after video.",
    "bench": "Benchmark every stage on this machine.",
    "doctor": "Check the installation and suggest fixes.",
}

_COMPLETION = "_SCENIVID_COMPLETE"
"""Environment variable that the shell sets to request tab completion."""
_TRAINING_SPIN = "10000"
"""Spins of an idle OpenMP thread before it sleeps. A training step has thousands of small operations, and
waking a thread for each makes two cores slower than one."""
_STOPPED = f"stopped; {NOTHING_LEFT}"


class _LazyGroup(click.Group):
    """A group that imports a command's module only when the command is used, which keeps `--help` fast."""

    def list_commands(self, context: click.Context) -> list[str]:
        return list(COMMANDS)

    def get_command(self, context: click.Context, name: str) -> click.Command | None:
        if name not in COMMANDS:
            return None
        command: click.Command = import_module(f"scenivid.cli.commands.{name}").command
        return command

    def resolve_command(
        self, context: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        name = args[0]
        matches = difflib.get_close_matches(name.lower(), COMMANDS, n=1)
        if name not in COMMANDS and matches and not name.startswith("-"):
            context.fail(f"no command {name!r}; did you mean {matches[0]!r}?")
        return super().resolve_command(context, args)

    def invoke(self, context: click.Context) -> object:
        try:
            return super().invoke(context)
        except KeyboardInterrupt as stop:  # click would print a newline, even if stderr carries JSON lines
            if sys.stderr.isatty():
                click.echo(err=True)
            raise Cancelled(_STOPPED) from stop

    def format_commands(self, context: click.Context, formatter: click.HelpFormatter) -> None:
        with formatter.section("Commands"):
            formatter.write_dl(list(COMMANDS.items()))


@click.group(cls=_LazyGroup, context_settings={"help_option_names": ["-h", "--help"]})
@click.version_option(package_name="scenivid")
def cli() -> None:
    """Turn real footage into anime-style video, with deflickering.

    \b
    Example:
      scenivid demo
      scenivid stylize examples/clip.mp4 out.mp4

    Run `scenivid COMMAND --help` for the options of a command.
    """


_EXTRAS = {"train": "train", "learn": "train", "eval": "eval", "export": "onnx"}
"""The extra that installs what each of these commands needs."""


def main(arguments: Sequence[str] | None = None) -> None:
    """Run the command line and exit with 0 on success, 1 on an error or 2 on wrong usage.

    The status is 141 if the reader of stdout closed the pipe. An interrupted run cleans up and then ends by
    the signal, which a shell reports as 130 for Ctrl-C, 143 for SIGTERM and 129 for SIGHUP.
    """
    if arguments is None:  # The imports create many objects and no garbage, so collecting would waste time.
        gc.set_threshold(10_000)
        atexit.register(gc.freeze)
    words = list(sys.argv[1:] if arguments is None else arguments)
    _limit_spinning(is_training=words[:1] == ["train"])
    if "#" in words:
        del words[words.index("#") :]  # zsh passes a trailing comment on as arguments
    if words and _is_file(words[0]):
        words.insert(0, "stylize")
    debug = "--debug" in words or os.environ.get("SCENIVID_DEBUG") == "1"
    configure(verbose="--verbose" in words or "-v" in words, debug=debug)
    name = words[0] if words else ""
    watchdog = arguments is None and name in GRACE_S
    try:
        with cancellable(), stop_watchdog(GRACE_S[name]) if watchdog else nullcontext():
            status = _run(words, debug)
    except (Cancelled, KeyboardInterrupt) as stop:  # the signal arrived outside the handlers of `_run`
        status = stop.status if isinstance(stop, Cancelled) else INTERRUPTED
    finally:
        close()
    if arguments is None and status > 128 and (watchdog or status != BROKEN_PIPE):
        exit_now(status)
    if status == BROKEN_PIPE:  # flushing stdout at exit would fail again
        with suppress(OSError, ValueError):
            os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
    sys.exit(status)


def _limit_spinning(is_training: bool) -> None:
    """Make idle threads sleep, since spinning ones starve a shared machine. The libraries read this once."""
    if is_training and "OMP_WAIT_POLICY" not in os.environ:
        os.environ.setdefault("GOMP_SPINCOUNT", _TRAINING_SPIN)
    os.environ.setdefault("OMP_WAIT_POLICY", "PASSIVE")
    for name, value in ONE_BLAS_THREAD.items():
        os.environ.setdefault(name, value)


def _is_file(word: str) -> bool:
    """Whether the first word names a source instead of a command."""
    if word in COMMANDS or (word.startswith("-") and word != "-"):
        return False
    return word == "-" or "." in word or os.path.lexists(word)


def _run(words: list[str], debug: bool) -> int:
    try:
        defaults = None if HELP_OPTIONS & {*words} or _COMPLETION in os.environ else read_defaults(COMMANDS)
        status = cli.main(args=words, prog_name="scenivid", standalone_mode=False, obj=defaults)
        return status if isinstance(status, int) else 0
    except click.ClickException as error:  # its status is 2 for wrong usage, and otherwise 1
        error.show()
        return error.exit_code
    except (KeyboardInterrupt, click.Abort):
        say(_STOPPED, "stopped")
        return INTERRUPTED
    except Cancelled as stop:
        say(str(stop), "stopped")
        return stop.status
    except Exception as error:  # even a bug of ours is reported in one line
        if debug:
            raise
        if isinstance(error, ModuleNotFoundError):
            extras = [extra for word, extra in _EXTRAS.items() if word in words[:2]]
            fail(one_line(explain_import_error(error, *extras[:1])))
        else:
            fail(one_line(error))
        return 1
