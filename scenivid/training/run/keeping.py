"""Decides which checkpoints are kept: the newest, and for runs that can collapse also the last sound one.

A collapse may take some logged intervals to show. So a checkpoint counts as sound once the run has been
healthy for `_CONFIRM_INTERVALS` intervals after it; until then the one before it is kept.
"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

_CONFIRM_INTERVALS = 2
"""Healthy logged intervals after which a checkpoint counts as sound. What a step logs was computed before it
changed the weights, so one isn't enough."""


class CheckpointRotation:
    """Checkpoints of one run in this process.

    Args:
        path: the newest.
        cautious: whether the run is watched for a collapse.
    """

    def __init__(self, path: Path, cautious: bool) -> None:
        self.path, self.before, self.cautious = (
            path,
            path.with_name(f".{path.stem}-before{path.suffix}"),
            cautious,
        )
        if self.before.exists() and not path.exists():  # killed between two renamings
            self.before.replace(path)
        self._calm = _CONFIRM_INTERVALS  # what an earlier process has left has been gone on from

    @property
    def due(self) -> bool:
        """Whether the newest has proved sound, so that another may take its place."""
        return not self.cautious or self._calm >= _CONFIRM_INTERVALS

    def healthy(self) -> None:
        """Record that a logged interval was healthy."""
        self._calm += 1

    def save(self, write: Callable[[Path], None]) -> None:
        """Write the newest; the one before it is kept if it has proved sound."""
        if self.cautious and self.due and self.path.exists():
            self.path.replace(self.before)
        write(self.path)
        self._calm = 0

    def collapsed(self) -> None:
        """Replace the newest checkpoint by the last sound one."""
        if not self.due and self.before.exists():
            self.before.replace(self.path)

    def finished(self) -> None:
        """Remove all checkpoints but the newest."""
        self.before.unlink(missing_ok=True)
