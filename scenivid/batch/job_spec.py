"""What describes a job of a batch: its files and settings, its lock, and the inputs that share its cast."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from functools import cached_property
from os.path import realpath, relpath
from pathlib import Path
from typing import Any

from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError
from scenivid.machine.arguments import convert_path_fields

LockCheck = Callable[[], None]
"""Raises an error if another process has taken over the locked job."""
JobLock = Callable[[Path], AbstractContextManager[LockCheck | None]]
"""Locks a job, given the path of its record. The context yields None if another process holds the lock."""


@dataclass(frozen=True)
class Job:
    """One video, image sequence or image to stylize. It can be pickled and sent to another machine."""

    source: Path
    output: Path
    settings: StylizeSettings
    records: Path | None = None
    """Folder of the records that say which outputs are done; None for `.scenivid` next to the output."""
    inputs: BatchInputs | None = field(default=None, repr=False)
    """All sources of the batch, if they share one cast."""
    error: str | None = None
    """Why the source couldn't join that cast, which fails the job."""
    lineup: Any = field(default=None, repr=False, compare=False)
    """Its part of that cast, as an opaque value that `run_jobs` sets."""

    def __post_init__(self) -> None:
        convert_path_fields(self, Job)


@dataclass(frozen=True, eq=False)
class BatchInputs:
    """All inputs of a batch. Each job refers to them, so that a few jobs get the same cast as all."""

    folder: Path
    sources: tuple[Path, ...]
    records: Path

    def name(self, source: Path) -> str:
        """The path of a source within the folder, the same on every system."""
        return Path(relpath(source, self.folder)).as_posix()

    def find(self, name: str) -> Path:
        """The source with this path, within the folder or from the working directory, or `ConfigError`."""
        for spelling in name, name.replace("\\", "/"):
            for path in self.folder / spelling, Path(spelling):
                if source := self._by_real_path.get(Path(realpath(path))):
                    return source
        raise ConfigError(
            f"--character: {name} is not among the inputs; give its path within {self.folder},"
            f" such as {self.name(self.sources[0])}"
        )

    @cached_property
    def _by_real_path(self) -> dict[Path, Path]:
        return {Path(realpath(source)): source for source in self.sources}
