"""Atomic output: files are written under a temporary name and renamed when they are complete."""

from __future__ import annotations

import atexit
import contextlib
import errno
import hashlib
import json
import os
import shutil
import time
from collections.abc import Callable, Iterator
from functools import partial
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING, TypeVar

from scenivid.errors import OutputError
from scenivid.machine.hidden import is_hidden

if TYPE_CHECKING:
    from av.error import FFmpegError

_DISK_FULL = {errno.ENOSPC, errno.EDQUOT}
_MAX_PATH = 259 if os.name == "nt" else 32_767
"""Longest path, in characters, that Windows opens by default."""
_TEMP_PATH_EXTRA = 40
"""Number of characters by which the longest temporary path exceeds the output's path."""
_MAX_NAME_BYTES = 200
"""Length of an output's name within a hidden one, whose limit is 255 bytes."""
_RETRY_DELAYS_S = (0.02, 0.05, 0.1, 0.2, 0.4, 0.8, 1.5)
"""An indexer or a virus scanner lets go of a file within this time, and a player doesn't."""
_T = TypeVar("_T")
_unfinished: dict[Path, int] = {}
"""Temporary files and folders not yet published or discarded, with the ID of the process that owns each."""
_exit_callbacks: dict[Callable[[], object], int] = {}
"""The same for the callbacks of `call_at_exit`."""


class HeldFileError(PermissionError):
    """A file can't be moved or replaced, which Windows refuses while any program has it open."""


@contextlib.contextmanager
def output_errors(output: Path) -> Iterator[None]:
    """Translate OS and FFmpeg errors raised while writing `output` into an OutputError."""
    from av.error import FFmpegError  # slow to import

    try:
        yield
    except (OSError, FFmpegError) as exc:
        if exc.errno == errno.ENOENT and len(str(output.absolute())) + _TEMP_PATH_EXTRA > _MAX_PATH:
            raise OutputError(
                f"{output} can't be written: its path is too long for Windows; "
                "choose a shorter one, or turn on long paths"
            ) from exc
        raise OutputError(f"{output} can't be written: {_reason(exc)}") from exc


def check_output(output: Path, source: Path, overwrite: bool) -> Path:
    """Check that `output` may be written, and return the path to write: its target if it is a link.

    Raises:
        OutputError: its folder doesn't exist; it is the input, contains it or is part of it; it exists and
            `overwrite` is off; or it is neither a file nor a folder.
    """
    target = output.resolve() if output.is_symlink() else output
    if not target.parent.is_dir():
        raise OutputError(f"{output} can't be written: there is no folder {target.parent}; create it first")
    if not with_own_name(target).name:
        raise OutputError(f"{output} is the root of a drive: name a folder in it")
    if not target.exists():
        return target
    _protect_input(target, source, output)
    if not (target.is_file() or target.is_dir()):
        raise OutputError(f"{output} is a device, a pipe or a socket: it is never replaced")
    if not overwrite and not _is_empty_folder(target):
        raise OutputError(f"{output} already exists: pass --overwrite to replace it, or choose another name")
    return target


def create_temp_file(target: Path) -> Path:
    """Create an empty, uniquely named temporary file next to `target`."""
    part = _temp_path(target)
    _unfinished[part] = os.getpid()  # registered first, since a signal can arrive at any time
    with output_errors(target):
        os.close(os.open(part, os.O_CREAT | os.O_EXCL | os.O_WRONLY, 0o666))  # the umask applies
    return part


def create_temp_folder(target: Path) -> Path:
    """Create an empty, uniquely named temporary folder next to `target`."""
    part = _temp_path(target)
    _unfinished[part] = os.getpid()
    with output_errors(target):
        part.mkdir()
    return part


def remove_at_exit(path: Path) -> None:
    """Register a file or a folder for removal when this process exits."""
    _unfinished[path] = os.getpid()


@contextlib.contextmanager
def call_at_exit(callback: Callable[[], object]) -> Iterator[None]:
    """Call `callback` if the process exits without leaving this block, as when its main thread hangs."""
    _exit_callbacks[callback] = os.getpid()
    try:
        yield
    finally:
        del _exit_callbacks[callback]


def publish(part: Path, target: Path, overwrite: bool) -> None:
    """`put_in_place`, but if another program holds `target`, the result gets a similar name."""
    with output_errors(target), _keep_if_held(part, target):
        put_in_place(part, target, overwrite)


def put_in_place(part: Path, target: Path, overwrite: bool) -> None:
    """Rename the finished temporary file or folder `part` to `target`. After a failure, both are unchanged.

    If `target` is an existing folder, the files are moved into it, and its other files are kept. The folder
    itself is never replaced, since it may be the current directory of a prompt.

    Raises:
        OutputError: `target` was created in the meantime.
        OSError: the rename fails.
    """
    if part.is_dir() and target.is_dir():
        _merge(part, target, overwrite)
    elif target.exists() and not (overwrite and target.is_file() and part.is_file()):
        raise OutputError(f"{target} was created by another program during this run: nothing was replaced")
    else:
        move(part, target)
    _unfinished.pop(part, None)


def move(source: Path, destination: Path) -> None:
    """`Path.replace` with `retry_while_held`. If that doesn't suffice, it raises `HeldFileError`."""
    try:
        retry_while_held(partial(source.replace, destination))
    except PermissionError as exc:
        held = destination if os.path.lexists(destination) else source
        reason = f"{held.name} is open in another program, or write-protected; close that program"
        raise HeldFileError(exc.errno, reason) from exc


def retry_while_held(operation: Callable[[], _T]) -> _T:
    """Call `operation`, and repeat it for a few seconds while another program may have its file open."""
    for delay_s in _RETRY_DELAYS_S:
        with contextlib.suppress(PermissionError):
            return operation()
        time.sleep(delay_s)
    return operation()


@contextlib.contextmanager
def replacing(path: Path) -> Iterator[Path]:
    """Yield a temporary file that replaces `path` when the block succeeds, and is removed if it fails."""
    with _temporary_file(path.parent) as part:
        yield part
        sync(part)
        move(part, path)


@contextlib.contextmanager
def atomic_write(path: Path) -> Iterator[Path]:
    """`replacing` for the user's outputs, with the fallback of `publish`. Missing parent folders are created.

    Raises:
        OutputError: the file can't be written.
    """
    with output_errors(path):
        if path.exists() and not path.is_file():
            kind = "folder" if path.is_dir() else "device or a pipe"
            raise OutputError(f"{path} can't be written: a {kind} with this name exists")
        path.parent.mkdir(parents=True, exist_ok=True)
        with _temporary_file(path.parent) as part:
            yield part
            sync(part)
            publish(part, path, overwrite=True)


def write_file(path: Path, content: str | bytes) -> None:
    """Write bytes, or text as UTF-8, with `atomic_write`."""
    with atomic_write(path) as part:
        part.write_bytes(content.encode() if isinstance(content, str) else content)


def write_json(path: Path, values: object) -> None:
    """Replace an internal JSON file in an existing folder. Unlike `write_file`, it raises `OSError`."""
    with replacing(path) as part:
        part.write_text(json.dumps(values), encoding="utf-8")


def sync(path: Path) -> None:
    """Flush a file to the disk: otherwise a crash could keep the rename and lose the content."""
    # Windows syncs only files that are open for writing.
    with retry_while_held(lambda: path.open("r+b")) as file:
        os.fsync(file.fileno())


def hidden_sibling(target: Path, suffix: str) -> Path:
    """The hidden path `.NAME.SUFFIX` next to `target`. A name that must be shortened gets a digest."""
    target = with_own_name(target)
    whole = os.fsencode(target.name)
    name = whole[:_MAX_NAME_BYTES].decode(errors="ignore")
    if name.encode() != whole:
        name += f"-{hashlib.sha256(whole).hexdigest()[:16]}"
    return target.with_name(f".{os.fsdecode(name.encode())}.{suffix}")  # the system's encoding may be ASCII


def with_own_name(path: Path) -> Path:
    """Resolve a path like `.` or `..`, whose last component isn't the name of its folder."""
    return path.resolve() if path.name in ("", "..") else path


def ffmpeg_url(path: Path) -> str:
    """A URL that FFmpeg reads as a file even with a name like `12:30.mp4`, `concat:a` or `-`."""
    return f"file:{path}"


def find_leftovers(folder: Path, seconds: float) -> list[Path]:
    """Temporary outputs that killed runs left in `folder`, unmodified for at least `seconds`."""
    cutoff = time.time() - seconds
    leftovers = []
    for path in [*folder.glob(".*.part"), *folder.glob(".*.work")]:
        with contextlib.suppress(OSError):
            if path.stat().st_mtime < cutoff and path not in _unfinished:
                leftovers.append(path)
    return sorted(leftovers)


def discard(part: Path) -> None:
    """Remove a temporary file or folder, if it exists."""
    _unfinished.pop(part, None)
    if part.is_dir():
        shutil.rmtree(part, ignore_errors=True)
    else:
        with contextlib.suppress(OSError):
            part.unlink(missing_ok=True)


def remove(path: Path) -> None:
    """`discard` with `retry_while_held`, for what this process has closed."""

    def attempt() -> None:
        discard(path)
        if os.path.lexists(path):
            raise HeldFileError

    with contextlib.suppress(HeldFileError):
        retry_while_held(attempt)


@atexit.register
def discard_all() -> None:
    """Remove all unfinished outputs of this process, since a signal may come before a `with` guards them."""
    for callback, process in list(_exit_callbacks.items()):
        if process == os.getpid():
            callback()
    for part, process in list(_unfinished.items()):
        if process == os.getpid():  # a forked process leaves its parent's alone
            discard(part)


def _protect_input(target: Path, source: Path, output: Path) -> None:
    """Refuse an output that would overwrite the input, or a frame of an input image sequence."""
    if not source.exists():
        return
    if target.samefile(source):
        raise OutputError(f"{output} is the input itself: choose another name for the output")
    real_source, real_target = source.resolve(), target.resolve()
    if target.is_dir() and real_target in real_source.parents:
        raise OutputError(f"{output} contains the input {source}: choose another folder for the output")
    if target.is_file() and real_source.is_dir() and real_target.parent == real_source:
        raise OutputError(f"{output} is a part of the input {source}: choose another name for the output")


def _is_empty_folder(target: Path) -> bool:
    """Whether `target` is a folder without visible files; hidden files and subfolders don't count."""
    return target.is_dir() and all(is_hidden(path) or path.is_dir() for path in target.iterdir())


def _merge(part: Path, target: Path, overwrite: bool) -> None:
    """Move all files of `part` into `target`, or none. Those that they replace are first moved aside."""
    files = sorted(part.iterdir())
    for path in files:
        destination = target / path.name
        if os.path.lexists(destination) and not (
            overwrite and (destination.is_file() or destination.is_symlink())
        ):
            raise OutputError(
                f"{destination} was created by another program during this run: nothing was replaced"
            )
    aside = part.with_suffix(".old.part")
    aside.mkdir(exist_ok=True)
    old = [(target / path.name, aside / path.name) for path in files if os.path.lexists(target / path.name)]
    begun = []
    try:
        for source, destination in (*old, *((path, target / path.name) for path in files)):
            begun.append((source, destination))  # recorded first, since a signal can arrive at any time
            move(source, destination)
    except BaseException:
        for source, destination in reversed(begun):
            if not os.path.lexists(source):
                move(destination, source)
        discard(aside)
        raise
    remove(aside)
    remove(part)


@contextlib.contextmanager
def _keep_if_held(part: Path, target: Path) -> Iterator[None]:
    try:
        yield
    except HeldFileError as exc:
        named = with_own_name(target)
        names = (named.with_stem(f"{named.stem}-new{number if number > 1 else ''}") for number in count(1))
        kept = next(name for name in names if not os.path.lexists(name))
        move(part, kept)
        raise OutputError(f"{target} can't be written: {_reason(exc)}; the result is kept as {kept}") from exc


@contextlib.contextmanager
def _temporary_file(folder: Path) -> Iterator[Path]:
    part = folder / f".{os.urandom(4).hex()}.part"  # short, since work folders have long paths
    remove_at_exit(part)
    try:
        part.touch(exist_ok=False)
        yield part
    finally:
        discard(part)


def _temp_path(target: Path) -> Path:
    return hidden_sibling(target, f"{os.urandom(4).hex()}.part")


def _reason(exc: OSError | FFmpegError) -> str:
    if exc.errno in _DISK_FULL:
        return "the disk is full; free some space or choose another location"
    if exc.errno == errno.EFBIG:
        return "the file exceeds the size limit of the file system or the process"
    if exc.errno in {errno.EACCES, errno.EPERM} and not isinstance(exc, HeldFileError):
        return "no permission to write in this folder"
    if exc.errno == errno.EROFS:
        return "the disk is read-only"
    return str(exc.strerror or exc)
