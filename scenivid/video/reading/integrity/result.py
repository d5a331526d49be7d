"""Whether a file's structure is intact, for formats in which FFmpeg silently skips damage."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class ContainerIntegrity:
    """What was found."""

    whole: bool = True
    """Whether the structure is intact: no data between the frames is corrupted."""
    complete: bool = True
    """Whether there are as many bytes as the header announces."""
    closed: bool = True
    """Whether the data end at the end of an element, not in the middle of one."""
    frames: int | None = None
    """Frames that the skeleton counts or its header announces, where it does."""
    listed: int | None = None
    """Frames that a broken index names; by an edit list, fewer may be meant to be shown."""
