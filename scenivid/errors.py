"""The exception hierarchy. Each error is one that the user can fix, with a one-line message that says how."""

from __future__ import annotations

from collections.abc import Sequence

REINSTALL_ADVICE = "run `pip install .` in scenivid's folder"
"""scenivid is not on PyPI, where its name could be somebody else's."""
RESTART_ADVICE = "begin again with --overwrite and without --resume"
"""For a stopped run that can't continue."""
KEPT_ADVICE = "run the same command to resume"
"""Ends the note of an exception that has interrupted a run with finished segments."""
_FAILED_ALLOCATION = (
    "out of memory",  # CUDA, MPS
    "_status_alloc_failed",  # cuBLAS, cuDNN 8
    "_allocation_failed",  # cuDNN 9, on the device or on the host
    "can't allocate memory",  # PyTorch's host allocator
    "not enough memory",  # the same on Windows
)


class ScenividError(Exception):
    """Base class of all errors that a user can fix."""


class InputError(ScenividError):
    """The source can't be read: it is missing, damaged or unsupported, or has no video stream."""


class OutputError(ScenividError):
    """The result can't be written: no permission, a full disk, an existing file or an unsupported format."""


class CheckpointError(ScenividError):
    """A weights file is of the wrong kind, damaged or not available."""

    def __init__(self, *args: object, summary: str = "") -> None:
        super().__init__(*args)
        self.summary = summary or str(self)
        """The message without addresses and paths, for the note of a run that continues without the file."""


class ConfigError(ScenividError):
    """A recipe, an option or a combination of options is invalid."""


class DamagedRunError(OutputError, CheckpointError):
    """A stopped run can't continue, because a segment or its saved state is damaged."""


class ChangedRunError(ConfigError):
    """A stopped run can't continue, because its source, its settings or its models have changed."""


class ArgumentTypeError(ConfigError, TypeError):
    """An argument of the Python API has the wrong type."""


class DataError(ScenividError):
    """A training or evaluation data set is empty, damaged or too small."""


class DivergedError(ScenividError):
    """A training run has collapsed, or its losses are no longer finite. Its last good checkpoint is kept."""


class DependencyError(ScenividError):
    """An optional package is missing; the message names the extra to install."""


class Cancelled(ScenividError):
    """The run was asked to stop, for example by SIGTERM or SIGHUP, and has released its resources."""

    def __init__(self, message: str = "stopped", status: int = 130) -> None:
        """`status` is the process's exit status: 143 after SIGTERM, 129 after SIGHUP, 130 after Ctrl-C."""
        super().__init__(message)
        self.status = status


def count_noun(number: int, noun: str) -> str:
    """Format a count with a regular noun: '1 frame' or '2 frames'."""
    return f"{number} {noun}{'' if number == 1 else 's'}"


def join_names(names: Sequence[str], most: int) -> str:
    """Join the first `most` names with commas, and append "and N more" if there are others."""
    more = f" and {len(names) - most} more" if len(names) > most else ""
    return ", ".join(names[:most]) + more


def one_line(error: BaseException) -> str:
    """Format an error as one line for the user. An unexpected error is marked as a bug to report."""
    kept = (f" ({note})" for note in getattr(error, "__notes__", ()) if note.endswith(KEPT_ADVICE))
    return _describe(error) + "".join(kept)


def _describe(error: BaseException) -> str:
    text = " ".join(str(error).split())
    lowercase = text.lower()
    if is_out_of_memory(error):
        return "out of memory: use a smaller --batch or --tile, or --device cpu"
    if "can't start new thread" in lowercase:
        return "the system can't start another thread: close other programs, or raise the limit on processes"
    if isinstance(error, UnicodeEncodeError) and "surrogates" in lowercase:
        return "a name that is not valid UTF-8 is not supported: rename the file or the folder"
    if isinstance(error, ScenividError | OSError):
        return text
    if isinstance(error, ImportError) and (error.name or "").partition(".")[0] != "scenivid":
        remedy = f"{REINSTALL_ADVICE}, and then `scenivid doctor`"
        return f"{text} (a package is missing, damaged or of the wrong version: {remedy})"
    return f"{type(error).__name__}: {text} (a fault of scenivid: please report it; --debug shows where)"


def first_line(error: BaseException, limit: int = 120) -> str:
    """The first line of an error's message, cut to `limit` characters; its type if it has no message."""
    return (str(error).strip().splitlines() or [type(error).__name__])[0][:limit]


def is_user_error(error: BaseException) -> bool:
    """Whether the user can fix the error, as opposed to a bug in scenivid."""
    return "(a fault of scenivid" not in one_line(error)


def is_out_of_memory(error: BaseException) -> bool:
    """Whether an allocation has failed, on the host or on a device."""
    return isinstance(error, MemoryError) or any(text in str(error).lower() for text in _FAILED_ALLOCATION)
