"""`VideoReader`, which reads clips from any source in a background thread."""

from __future__ import annotations

from collections.abc import Callable, Container, Generator, Iterator
from contextlib import ExitStack, closing
from dataclasses import replace
from functools import partial
from typing import Any, Protocol, Self, TypeVar

import numpy as np
import numpy.typing as npt

from scenivid.machine.read_ahead import ReadAhead
from scenivid.pixels import Clip, StoredClip
from scenivid.video.info import VideoInfo
from scenivid.video.reading.diagnostics import ReadDiagnostics
from scenivid.video.reading.images.profiles import clip_to_srgb
from scenivid.video.reading.resize import AnyClip, Resizer
from scenivid.video.reading.timestamps.timeline import Timeline
from scenivid.video.tonemap import as_sdr

_CLIPS_AHEAD = 1
"""Clips decoded in advance. One is enough to overlap with other work, since the decoder buffers too."""
_THUMBNAIL_SIDE = 256
"""Longer side, in pixels, of the thumbnails that a `Watcher` gets."""
_Decoded = TypeVar("_Decoded")


class Watcher(Protocol):
    """Sees each decoded frame as a thumbnail, whatever the size and the format in which the frame is read."""

    @property
    def is_complete(self) -> bool:
        """Whether it needs no more frames."""

    def record(self, thumbnails: Iterator[Clip]) -> Generator[object, None, None]:
        """Take one clip of thumbnails in each step."""


class VideoReader:
    """Frames of one source, in presentation order, rotated upright, as full-range RGB.

    A reader is opened by `open_video` and closed by `with`. Reading ahead is bounded whatever the
    consumer's speed, and an error in a reader's thread is raised in `clips`.
    """

    def __init__(
        self,
        info: VideoInfo,
        decoder: str,
        frames: int | None,
        produce: Callable[[int, ReadDiagnostics], Generator[Clip, None, None]],
        known: ReadDiagnostics | None = None,
        strict: bool = False,
        produce_stored: Callable[[int, ReadDiagnostics], Generator[StoredClip, None, None]] | None = None,
        seeks: bool = False,
    ) -> None:
        """
        Args:
            produce: takes the batch size and the diagnostics to fill; opens the source, yields its clips in
                order, and closes it.
            known: the diagnostics from opening the source.
            strict: damage is an error.
            produce_stored: like `produce`, but for 4:2:0 clips; None if the source doesn't support them.
            seeks: whether `open_video` honours `at` for this source.
        """
        self.info = info
        """The description of the source."""
        self.decoder = decoder
        """'decord', 'pyav' or 'images', with the reason it was chosen: 'pyav (10 bits)'."""
        self.frames = frames
        """Number of frames that `clips` will yield, for progress; None if unknown in advance."""
        self._produce = produce
        self._produce_stored = produce_stored
        self._known = known or ReadDiagnostics(info.path)
        self._strict, self._seeks = strict, seeks
        self.ended: Callable[[ReadDiagnostics], None] | None = None
        """Checks the source for changes after the last clip; may raise InputError."""
        self.produce_selected: Callable[..., Generator[Clip, None, None]] | None = None
        """Like `produce`, but it tone-maps HDR, and converts only the frames `selected`, if given."""
        self.profile = b""
        """The source's ICC profile, from which clips are converted to sRGB; empty for none."""
        self.seconds: npt.NDArray[np.float64] | None = None
        """Start of every frame of the source, in seconds after the first; None if unknown in advance."""
        self.timeline: Timeline | None = None
        """The timestamps of a whole video file, with which it can be opened again cheaply."""
        self.size: tuple[int, int] | None = None
        """Height and width to which frames are scaled, if it is set before reading."""
        self.watcher: Watcher | None = None
        """It sees the frames if it is set before reading, except with `--decoder decord`."""
        self.companions = ExitStack()
        """Other readers of the same source, which are closed with this one."""
        self._diagnostics = self._known
        self._ahead: ReadAhead[Any] | None = None

    @property
    def notes(self) -> tuple[str, ...]:
        """Notes for the user about the source; complete once `clips` has ended."""
        return self._diagnostics.notes

    @property
    def frames_lost(self) -> int:
        """Frames lost to damage, as far as that can be known; complete once `clips` has ended."""
        return self._diagnostics.frames_lost

    def clips(self, batch: int) -> Iterator[Clip]:
        """Yield clips of `batch` frames, the last one maybe shorter; a second call ends the first.

        Raises:
            InputError: damaged data, or fewer frames decoded than the container holds.
        """
        yield from self._read(self._produce, batch)

    def sdr_clips(self, batch: int) -> Iterator[Clip]:
        """Like `clips`, but HDR is tone-mapped to 8-bit BT.709."""
        if self.produce_selected is not None and not self.profile:  # a profile applies before tone mapping
            yield from self._read(self.produce_selected, batch)
        else:
            yield from (as_sdr(clip, self.info) for clip in self.clips(batch))

    def sdr_frames_at(self, selected: Container[int]) -> Iterator[Clip]:
        """Like `sdr_clips(1)`, but yield only the frames with these indices. All frames are decoded."""
        if self.produce_selected is not None and not self.profile:
            return self._read(partial(self.produce_selected, selected=selected), 1)
        clips = (clip for index, clip in enumerate(self.clips(1)) if index in selected)
        return (as_sdr(clip, self.info) for clip in clips)

    @property
    def stores(self) -> bool:
        """Whether `stored_clips` can yield this source's frames as 8-bit 4:2:0, without RGB conversion."""
        return self._produce_stored is not None and not self.profile

    def stored_clips(self, batch: int) -> Iterator[StoredClip]:
        """Like `sdr_clips`, but yield 8-bit 4:2:0 planes without converting them to RGB."""
        if self._produce_stored is None:
            raise ValueError(f"{self.info.path} can't be read in its stored pixel format")
        yield from self._read(self._produce_stored, batch)

    @property
    def seeks(self) -> bool:
        """Whether a new reader that seeks to the current position would yield the same frames."""
        diagnostics = self._diagnostics
        return self._seeks and not diagnostics.stateful and not diagnostics.frames_lost

    @property
    def is_reading(self) -> bool:
        """Whether reading has begun, and `close` is still to come."""
        return self._ahead is not None

    def close(self) -> None:
        """Stop and join the thread; safe to call twice."""
        self.companions.close()
        if self._ahead is not None:
            self._ahead.close()
            self._ahead = None

    def show_to_watcher(
        self, frames: Iterator[_Decoded], to_clips: Callable[[Iterator[_Decoded]], Iterator[Clip]]
    ) -> Iterator[_Decoded]:
        """Pass frames through. `to_clips` converts each one to an SDR clip for the watcher."""
        if self.watcher is None or self.info.frames == 1 or self.watcher.is_complete:
            yield from frames
            return
        pending: list[_Decoded] = []
        thumbnails = map(Resizer(thumbnail_size(self.info)), to_clips(iter(pending.pop, None)))
        with closing(self.watcher.record(thumbnails)) as steps:
            for frame in frames:
                pending.append(frame)
                next(steps)
                yield frame

    def _to_srgb(self, clip: AnyClip) -> AnyClip:
        return clip_to_srgb(clip, self.profile) if self.profile and isinstance(clip, Clip) else clip

    def _read(
        self, produce: Callable[[int, ReadDiagnostics], Generator[AnyClip, None, None]], batch: int
    ) -> Iterator[AnyClip]:
        if batch < 1:
            raise ValueError(f"batch must be at least 1, got {batch}")
        self.close()
        self._diagnostics = diagnostics = ReadDiagnostics(self.info.path, self._strict, self._known)

        def finished_clips() -> Generator[AnyClip, None, None]:
            with closing(produce(batch, diagnostics)) as decoded:
                clips = map(self._to_srgb, decoded)
                yield from clips if self.size is None else map(Resizer(self.size), clips)
            if self.ended is not None:
                self.ended(diagnostics)

        ahead = ReadAhead(finished_clips(), _CLIPS_AHEAD, "decode")
        self._ahead = ahead
        try:
            yield from ahead
        finally:
            ahead.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, *details: object) -> None:
        self.close()


def thumbnail_size(info: VideoInfo) -> tuple[int, int]:
    """The height and width of a source's thumbnails. They are even, which speeds up tone mapping."""
    scale = _THUMBNAIL_SIDE / max(info.height, info.width)
    if scale >= 1:
        return info.height, info.width
    return max(2, 2 * round(scale * info.height / 2)), max(2, 2 * round(scale * info.width / 2))


def thumbnail_info(info: VideoInfo) -> VideoInfo:
    """The description by which thumbnails are converted, which has the same tone curve in every run."""
    return replace(info, color=replace(info.color, tone_map="standard"))
