"""Keeps compiled models, kernels, and the analyses, cuts and mattes of sources on disk.

An entry that is damaged, unreadable or can't be written counts as missing, which costs only time.
"""

from __future__ import annotations

import hashlib
import os
import sys
import threading
import time
import zlib
from contextlib import suppress
from dataclasses import dataclass
from math import inf
from pathlib import Path

from scenivid.errors import ScenividError
from scenivid.machine import atomic
from scenivid.machine.file_version import file_version
from scenivid.machine.paths import CACHE_PARTS, cached_by_file, make_private, private_dir

_MAX_BYTES = 256 << 20
"""Limit of a folder: the models of `anime` at about ten aspect ratios. The least recently used entries go."""
_MAX_CUT_BYTES = 128 << 10
"""The same for cuts: a few thousand lists, so that trimming the folder stays quick."""
_MAX_MATTE_BYTES = 1 << 30
"""The same for mattes: a few hours of video."""
_MAX_ANALYSIS_BYTES = 2 << 30
"""The same for analyses: about ten minutes of video with people."""
_FOOTAGE_KEPT_S = 30 * 86400
"""Time after its last use at which an entry that is derived from footage expires."""
_MAX_UNSAVED_BYTES = 256 << 20
"""Limit of the entries that stay in memory because they can't be written: about an hour of mattes."""
_SMALL_FILE_BYTES = 1 << 20
_LARGE_FILE_BYTES = 32 << 20
"""The sizes from which a process remembers a file's digest, and from which that is kept on disk."""
_CHECKSUM_BYTES = 4
_NAME_LENGTH = 32
"""Hexadecimal digits of an entry's name."""
_unsaved: dict[tuple[CompiledCache, str], bytes] = {}
"""Those entries by their cache and name, the oldest first."""
_unsaved_lock = threading.Lock()


@dataclass(frozen=True)
class CompiledCache:
    """Entries are read from any of its folders, and written to the first writable one."""

    folders: tuple[Path, ...]
    max_bytes: int
    is_private: bool = True
    """Whether entries are written only to a folder that is closed to other users."""
    keeps_unsaved: bool = False
    """Whether entries that can't be written stay in memory, because this process will need them again."""
    max_age_s: float = inf

    def read(self, name: str) -> bytes | None:
        """The content of an entry; None unless it is intact, because damaged code would crash the process."""
        for folder in self.folders:
            with suppress(OSError), (folder / name).open("rb", buffering=0) as file:
                checksum = file.read(_CHECKSUM_BYTES)
                content = file.read()
                if checksum == _checksum(name, content):
                    with suppress(OSError):
                        os.utime(folder / name)
                    return content
        return _unsaved.get((self, name))

    def write(self, name: str, content: bytes) -> None:
        """Store an entry if that is possible. Several processes may do so at once."""
        if not self._save(name, content) and self.keeps_unsaved:
            with _unsaved_lock:
                _unsaved[self, name] = content
                while sum(map(len, _unsaved.values())) > _MAX_UNSAVED_BYTES:
                    del _unsaved[next(iter(_unsaved))]

    def find_writable_folder(self) -> Path | None:
        """Create and return the folder for new entries; None if there is none."""
        for folder in self.folders:
            with suppress(OSError, ScenividError):
                folder.mkdir(parents=True, exist_ok=True)
                if self.is_private:
                    make_private(folder)
                atomic.discard(atomic.create_temp_file(folder / "probe"))  # `os.access` ignores Windows' ACLs
                return folder
        return None

    def trim(self) -> None:
        """Delete the entries that have expired, and the least recently used ones beyond the limit."""
        for folder in self.folders:
            with suppress(OSError):  # another process may be trimming, too
                _trim(folder, self.max_bytes, time.time() - self.max_age_s)

    def delete(self, prefix: str) -> None:
        """Delete the entries whose names begin with a prefix."""
        for folder in self.folders:
            for entry in folder.glob(f"{prefix}*"):
                atomic.discard(entry)

    def _save(self, name: str, content: bytes) -> bool:
        if (folder := self.find_writable_folder()) is None:
            return False
        try:
            part = atomic.create_temp_file(folder / name)
            try:
                part.write_bytes(_checksum(name, content) + content)  # the checksum makes fsync needless
                part.replace(folder / name)
            finally:
                atomic.discard(part)
        except (OSError, ScenividError):
            return False
        self.trim()
        return True


def model_cache() -> CompiledCache:
    """The cache of models, in the user's cache folder."""
    return CompiledCache(_user_folders("models"), _MAX_BYTES)


def kernel_cache() -> CompiledCache:
    """The cache of kernels: in `$NUMBA_CACHE_DIR` if that is set, and in the user's cache folder."""
    chosen = os.environ.get("NUMBA_CACHE_DIR")
    first = [Path(chosen, "scenivid-kernels")] if chosen else []
    return CompiledCache((*first, *_user_folders("kernels")), _MAX_BYTES, is_private=False)


def analysis_cache() -> CompiledCache:
    """The folder of the sources' `ResultStore` files."""
    return CompiledCache(_user_folders("analyses"), _MAX_ANALYSIS_BYTES, max_age_s=_FOOTAGE_KEPT_S)


def cut_cache() -> CompiledCache:
    """The cache of the sources' cuts."""
    return CompiledCache(_user_folders("cuts"), _MAX_CUT_BYTES, max_age_s=_FOOTAGE_KEPT_S)


def matte_cache() -> CompiledCache:
    """The cache of the mattes of `--object`."""
    return CompiledCache(
        _user_folders("mattes"), _MAX_MATTE_BYTES, keeps_unsaved=True, max_age_s=_FOOTAGE_KEPT_S
    )


def entry_name(*inputs: object) -> str:
    """Name an entry by the `repr` of everything that determines its content."""
    return hashlib.sha256(repr(inputs).encode()).hexdigest()[:_NAME_LENGTH]


def file_checksum(file: Path | str) -> int:
    """Identify weights or a module's source. A portable build has its modules inside the program."""
    path = Path(file)
    return zlib.crc32(path.read_bytes()) if path.is_file() else Path(sys.executable).stat().st_mtime_ns


def file_stamp(file: Path) -> object:
    """Identify a large file without reading it. None if it is missing, which its reader then reports."""
    with suppress(OSError):
        return str(file.resolve()), *file_version(file)
    return None


def file_sha256(file: Path) -> str:
    """The hexadecimal SHA-256 of a file. Unless that is small, it is cached while the file's stamp stays."""
    size = file.stat().st_size
    if size < _SMALL_FILE_BYTES:
        return hash_file(file)
    if size < _LARGE_FILE_BYTES:
        return _hash_once(file)
    name = entry_name("sha256", file_stamp(file))
    if stored := model_cache().read(name):
        return stored.decode()
    digest = hash_file(file)
    model_cache().write(name, digest.encode())
    return digest


def hash_file(path: Path) -> str:
    """Like `file_sha256`, but it always reads the file."""
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


_hash_once = cached_by_file(hash_file)
"""A run asks for the digest of each model several times."""


def _user_folders(kind: str) -> tuple[Path, ...]:
    try:
        return (private_dir(kind) if CACHE_PARTS[kind].is_private else CACHE_PARTS[kind].folder,)
    except ScenividError:  # there is no home folder
        return ()


def _checksum(name: str, content: bytes) -> bytes:
    return zlib.crc32(content, zlib.crc32(name.encode())).to_bytes(_CHECKSUM_BYTES)


def _trim(folder: Path, max_bytes: int, oldest_s: float) -> None:
    total = 0
    for entry in sorted(os.scandir(folder), key=lambda entry: -entry.stat().st_mtime_ns):
        total += entry.stat().st_size
        if total > max_bytes or entry.stat().st_mtime < oldest_s:
            with suppress(OSError):  # on Windows, an open one stays
                Path(entry).unlink()
