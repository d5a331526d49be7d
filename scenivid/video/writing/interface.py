"""The interface of all writers. Its defaults suit outputs that are not written in segments."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from fractions import Fraction
from pathlib import Path
from typing import Any, Self

from scenivid.pixels import Clip, HasBitDepth, Layout, StoredClip
from scenivid.video.writing.video_track.segments import Segment

Publish = Callable[[Path], None]
"""Takes over the finished temporary file or folder of a writer."""


class VideoWriter(HasBitDepth, ABC):
    """Takes clips in order. Leaving `with` finishes the output; leaving with an error removes it."""

    encoder: str
    """FFmpeg's name of the encoder, or 'png'."""
    notes: list[str]
    """Notes for the user about anything that could not be preserved; complete once `with` is left."""
    stored: Layout | None = None
    """The output's matrix and range if it is 8-bit 4:2:0; `write` then also accepts a `StoredClip`."""
    names: tuple[str, ...] = ()
    """The files of an image sequence, once it is finished."""
    restartable = False
    """Whether the output is written in segments, so that it can be resumed or split among workers."""

    @property
    def ticks(self) -> dict[str, Any]:
        """The JSON-serializable state from which a resumed run continues the output's timestamps."""
        return {}

    def skip(self, clip: Clip | StoredClip) -> None:
        """Advance past frames that another writer encodes."""

    def skip_to(self, frames: int, ticks: Mapping[str, Any]) -> None:
        """The same up to a total of `frames`, after which `ticks` is known."""

    def copy(self, earlier: Path, times: Sequence[Fraction], ticks: Mapping[str, Any]) -> Segment:
        """Take the next frames from an output with the same settings, in which they are whole segments.

        Only a restartable writer can do so, and only between two segments.

        Args:
            times: the timestamps of these frames in the source.
            ticks: what `ticks` was after them.
        """
        raise NotImplementedError

    def end_piece(self) -> Segment | None:
        """Finish the current segment and flush it to disk.

        Returns None if it has no frames, or if the writer is not restartable.
        """
        return None

    @abstractmethod
    def write(self, clip: Clip | StoredClip) -> None:
        """Append frames. They have the output's size, and are RGB of dtype `depth` or 4:2:0 as `stored`.

        Raises:
            OutputError: the disk is full, or the encoder or the container refuses.
            InputError: the source's audio or subtitles, which are copied at the same time, are damaged.
        """

    def __enter__(self) -> Self:
        return self

    @abstractmethod
    def __exit__(self, kind: type[BaseException] | None, *details: object) -> None: ...
