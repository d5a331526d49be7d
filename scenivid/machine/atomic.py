"""Outputs are written to a temporary name and renamed when complete, so nobody sees a half-written one."""

from __future__ import annotations

import atexit
import contextlib
import errno
import os
import secrets
import shutil
import time
from collections.abc import Iterator
from pathlib import Path

from av.error import FFmpegError

from scenivid.errors import OutputError

_DISK_FULL = {errno.ENOSPC, errno.EDQUOT}
_MAX_PATH = 259 if os.name == "nt" else 32_767
"""Longest path, in characters, that Windows opens by default."""
_TEMP_PATH_EXTRA = 40
"""Characters by which the longest path of unfinished work exceeds the output's."""
_unfinished: dict[Path, int] = {}
"""Temporary files and folders not yet published or discarded, and the process that made each."""


@contextlib.contextmanager
def output_errors(output: Path) -> Iterator[None]:
    """Turn errors of the system or of FFmpeg while `output` is written into one clear OutputError."""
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
    """Check that `output` may be written, before any work is done.

    Returns:
        Where to write: `output`, or what it points to if it is a link.

    Raises:
        OutputError: no such folder; `output` is the input, holds it or would replace a part of it; something
            is there and `overwrite` is off; or what is there is neither a file nor a folder.
    """
    target = output.resolve() if output.is_symlink() else output
    if not target.parent.is_dir():
        raise OutputError(f"{output} can't be written: there is no folder {target.parent}; create it first")
    if not target.exists():
        return target
    _protect_input(target, source, output)
    if not (target.is_file() or target.is_dir()):
        raise OutputError(f"{output} is a device, a pipe or a socket: it is never replaced")
    if not overwrite and not _is_empty_folder(target):
        raise OutputError(f"{output} already exists: pass --overwrite to replace it, or choose another name")
    return target


def create_temp_file(target: Path) -> Path:
    """Create an empty file with a name of its own next to `target`."""
    part = _temp_path(target)
    _unfinished[part] = os.getpid()  # first: a signal may come between any two lines
    with output_errors(target):
        os.close(os.open(part, os.O_CREAT | os.O_EXCL | os.O_WRONLY, 0o666))  # the umask applies
    return part


def create_temp_folder(target: Path) -> Path:
    """Create an empty folder with a name of its own next to `target`."""
    part = _temp_path(target)
    _unfinished[part] = os.getpid()
    with output_errors(target):
        part.mkdir()
    return part


def remove_at_exit(folder: Path) -> None:
    """Remove `folder` when this program ends, if it is still there."""
    _unfinished[folder] = os.getpid()


def publish(part: Path, target: Path, overwrite: bool) -> None:
    """Give the finished file, or the files of the finished folder, their names.

    A folder that is there already keeps everything in it but the files that `part` has as well.

    Raises:
        OutputError: something has appeared at `target` meanwhile, or the system refuses.
    """
    with output_errors(target):
        if part.is_dir() and target.is_dir() and any(target.iterdir()):
            _merge(part, target, overwrite)
        else:
            if target.is_dir() and part.is_dir():
                target.rmdir()
            elif target.exists() and not (overwrite and target.is_file() and part.is_file()):
                raise OutputError(
                    f"{target} was created by another program during this run: nothing was replaced"
                )
            part.replace(target)
    _unfinished.pop(part, None)


@contextlib.contextmanager
def atomic_write(path: Path) -> Iterator[Path]:
    """Write a file aside: the block fills the file it is given, which then takes the name `path`, whatever is
    there; its folder is made if need be. After an error nothing has changed.

    Raises:
        OutputError: it can't be written.
    """
    if path.is_dir():
        raise OutputError(f"{path} can't be written: a folder with this name exists")
    with output_errors(path):
        path.parent.mkdir(parents=True, exist_ok=True)
    part = create_temp_file(path)
    try:
        with output_errors(path):
            yield part
            sync(part)
        publish(part, path, overwrite=True)
    finally:
        discard(part)


def sync(path: Path) -> None:
    """Flush a file to the disk: otherwise a crash could keep the rename and lose the content."""
    with path.open("r+b") as file:  # Windows syncs only what may be written
        os.fsync(file.fileno())


def hidden_sibling(target: Path, suffix: str) -> Path:
    """A hidden name next to `target` that begins with its own."""
    name = os.fsencode(target.name)[:200].decode(errors="ignore")  # names end at 255 bytes
    return target.with_name(f".{os.fsdecode(name.encode())}.{suffix}")  # the system's encoding may be ASCII


def ffmpeg_url(path: Path) -> str:
    """`path` as FFmpeg takes it for a file whatever its name: `12:30.mp4`, `concat:a`, `-`."""
    return f"file:{path}"


def find_leftovers(folder: Path, seconds: float) -> list[Path]:
    """Unfinished outputs that killed runs left in `folder`: those not touched for so many seconds."""
    before = time.time() - seconds
    found = []
    for path in [*folder.glob(".*.part"), *folder.glob(".*.work")]:
        with contextlib.suppress(OSError):
            if path.stat().st_mtime < before and path not in _unfinished:
                found.append(path)
    return sorted(found)


def discard(part: Path) -> None:
    """Remove an unfinished file or folder, if it is there."""
    _unfinished.pop(part, None)
    if part.is_dir():
        shutil.rmtree(part, ignore_errors=True)
    else:
        with contextlib.suppress(OSError):
            part.unlink(missing_ok=True)


@atexit.register
def discard_all() -> None:
    """Remove all unfinished outputs of this process, since a signal may come before a `with` guards them."""
    for part, process in list(_unfinished.items()):
        if process == os.getpid():  # a forked process leaves its parent's alone
            discard(part)


def _protect_input(target: Path, source: Path, output: Path) -> None:
    """Refuse an output whose making would cost the input, or a frame of it."""
    if not source.exists():
        return
    if target.samefile(source):
        raise OutputError(f"{output} is the input itself: choose another name for the output")
    real, place = source.resolve(), target.resolve()
    if target.is_dir() and place in real.parents:
        raise OutputError(f"{output} contains the input {source}: choose another folder for the output")
    if target.is_file() and real.is_dir() and place.parent == real:
        raise OutputError(f"{output} is a part of the input {source}: choose another name for the output")


def _is_empty_folder(target: Path) -> bool:
    """Whether writing to `target` replaces nothing: a folder without files of its own."""
    return target.is_dir() and not any(_is_visible_file(path) for path in target.iterdir())


def _is_visible_file(path: Path) -> bool:
    return not path.name.startswith(".") and not path.is_dir()


def _merge(part: Path, target: Path, overwrite: bool) -> None:
    """Move the files of `part` into `target`; none is moved unless all may be."""
    files = sorted(part.iterdir())
    for path in files:
        there = target / path.name
        if os.path.lexists(there) and not (overwrite and (there.is_file() or there.is_symlink())):
            raise OutputError(f"{there} was created by another program during this run: nothing was replaced")
    for path in files:
        path.replace(target / path.name)
    part.rmdir()


def _temp_path(target: Path) -> Path:
    return hidden_sibling(target, f"{secrets.token_hex(4)}.part")


def _reason(exc: OSError | FFmpegError) -> str:
    if exc.errno in _DISK_FULL:
        return "the disk is full; free some space or choose another location"
    if exc.errno == errno.EFBIG:
        return "the file exceeds the size limit of the file system or the process"
    if exc.errno in {errno.EACCES, errno.EPERM}:
        return "no permission to write in this folder"
    if exc.errno == errno.EROFS:
        return "the disk is read-only"
    return str(exc.strerror or exc)
