"""What all writers share: by itself, one whose output is made in one go."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import Any, Self

from scenivid.pixels import Clip, HasBitDepth, Layout, StoredClip
from scenivid.video.writing.video_track.segments import Segment


class VideoWriter(HasBitDepth, ABC):
    """Takes clips in order. Leaving `with` finishes the output; leaving with an error removes it."""

    encoder: str
    """FFmpeg's name of the encoder, or 'png'."""
    notes: list[str]
    """What could not be kept, in sentences; complete once `with` is left."""
    stored: Layout | None = None
    """How frames lie in the file, if that is 8 bits of 4:2:0: `write` then takes such clips too."""
    restartable = False
    """Whether the output is made of pieces, so that it can be resumed and made in parts."""

    @property
    def ticks(self) -> dict[str, Any]:
        """Position in the output's time, as plain values: see `WorkPlace.ticks`."""
        return {}

    def skip(self, clip: Clip | StoredClip) -> None:
        """Pass over frames that somebody else writes."""

    def end_piece(self) -> Segment | None:
        """Finish what was written since the last piece, so that it survives whatever happens.

        None where there is nothing, or where the format can't be taken up again.
        """
        return None

    @abstractmethod
    def write(self, clip: Clip | StoredClip) -> None:
        """Append frames of the size that `open_writer` was told, with pixels of `depth` or as `stored`.

        Raises:
            OutputError: the disk is full, or the encoder or the container refuses.
            InputError: the source's sound or subtitles, which are read along, are damaged.
        """

    def __enter__(self) -> Self:
        return self

    @abstractmethod
    def __exit__(self, kind: type[BaseException] | None, *details: object) -> None: ...
