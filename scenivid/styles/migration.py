"""Moves the styles that earlier releases kept in the cache, where cleaning tools delete them."""

from __future__ import annotations

import filecmp
import logging
import os
import shutil
from functools import cache
from pathlib import Path

from scenivid.errors import OutputError
from scenivid.machine import paths
from scenivid.machine.atomic import atomic_write

_SHADOWED = "from-cache"
"""The subfolder for files whose names are taken by other installed files."""
_log = logging.getLogger(__name__)


def move_out_of_cache(models: Path) -> None:
    """Move the cache's folder `models` into the folder of installed styles, or warn if that fails."""
    cached = paths.cache_dir() / "models"
    if os.path.isdir(cached) and cached.resolve() != models.resolve():  # noqa: PTH112 (never raises)
        _move_folder(cached, models)


@cache  # so that a failure is reported once
def _move_folder(cached: Path, models: Path) -> None:
    try:
        for folder, _, names in os.walk(cached, onerror=_raise, followlinks=True):
            for file in (Path(folder, name) for name in names):
                _copy(file, _choose_target(file, file.relative_to(cached), models))
        if cached.is_symlink():  # others may use the folder to which it points
            cached.unlink()
        else:
            shutil.rmtree(cached)
    except (OSError, OutputError) as error:
        if cached.exists():  # otherwise another process has just moved it
            _log.warning("can't move %s (%s): move its files to %s yourself", cached, error, models)
        return
    _log.info("the installed styles have moved from %s to %s", cached, models)


def _choose_target(file: Path, relative: Path, models: Path) -> Path:
    """Return a path that is free or holds the same bytes. Names of styles ignore case."""
    target = models / relative
    namesakes = [other for other in target.parent.glob("*") if other.name.lower() == target.name.lower()]
    if all(filecmp.cmp(file, other, shallow=False) for other in namesakes):
        return target
    return _choose_target(file, relative, models / _SHADOWED)


def _copy(file: Path, target: Path) -> None:
    """Keep the modification time, by which stopped runs recognize their inputs."""
    stat = file.stat()
    with atomic_write(target) as part:
        shutil.copyfile(file, part)
        os.utime(part, ns=(stat.st_atime_ns, stat.st_mtime_ns))


def _raise(error: OSError) -> None:
    raise error
