"""The result of a container check."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class ContainerIntegrity:
    """The result of checking a container file's structure; the defaults mean that nothing is wrong."""

    intact: bool = True
    """Whether the structure around the frames is free of corruption."""
    complete: bool = True
    """Whether there are as many bytes as the header announces."""
    closed: bool = True
    """Whether the data end at the end of an element, not in the middle of one."""
    frames: int | None = None
    """The number of frames that were counted or that the header announces, if known."""
    indexed_frames: int | None = None
    """The number of frames in a damaged index; an edit list may hide some of them."""
