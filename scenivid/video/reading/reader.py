"""The reader of every source: a generator of clips, run ahead in a bounded thread."""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator
from contextlib import closing
from typing import Any, Self

import numpy as np
import numpy.typing as npt

from scenivid.machine.read_ahead import ReadAhead
from scenivid.pixels import Clip, StoredClip
from scenivid.video.info import VideoInfo
from scenivid.video.reading.diagnostics import ReadDiagnostics
from scenivid.video.reading.images.profiles import clip_to_srgb
from scenivid.video.reading.resize import AnyClip, Resizer
from scenivid.video.tonemap import as_sdr

_CLIPS_AHEAD = 1
"""Clips decoded in advance: one overlaps with other work, and the decoder's threads are ahead of that."""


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
            info: of the source.
            decoder: who decodes, and why.
            frames: how many will come, where known.
            produce: opens the source, yields its clips in order, and closes it; told the batch, and where
                to say what it finds.
            known: what was found on opening.
            strict: damage is an error.
            produce_stored: the same for clips as the file stores them, where that can be had.
            seeks: whether `open_video` heeds `at` for this source.
        """
        self.info = info
        """What the source says about itself."""
        self.decoder = decoder
        """'decord', 'pyav' or 'images', with the reason it was chosen: 'pyav (10 bits)'."""
        self.frames = frames
        """Number of frames that `clips` will yield, for progress; None if only reading can tell."""
        self._produce = produce
        self._produce_stored = produce_stored
        self._known = known or ReadDiagnostics(info.path)
        self._strict, self._seeks = strict, seeks
        self.ended: Callable[[ReadDiagnostics], None] | None = None
        """Looks at the source again after the last clip; may raise InputError."""
        self.profile = b""
        """ICC, of the colours that are read: clips get them as sRGB."""
        self.seconds: npt.NDArray[np.float64] | None = None
        """Start of every frame of the source, in seconds after the first; None if only reading can tell."""
        self.size: tuple[int, int] | None = None
        """Height and width to which frames are scaled, if it is set before reading."""
        self._findings = self._known
        self._ahead: ReadAhead[Any] | None = None

    @property
    def notes(self) -> tuple[str, ...]:
        """What the user should know about the source, in sentences; complete once `clips` has ended."""
        return self._findings.notes

    @property
    def frames_lost(self) -> int:
        """Frames lost to damage, as far as that can be known; complete once `clips` has ended."""
        return self._findings.frames_lost

    def clips(self, batch: int) -> Iterator[Clip]:
        """Yield clips of `batch` frames, the last one maybe shorter; a second call ends the first.

        Raises:
            InputError: damaged data, or fewer frames decoded than the container holds.
        """
        findings = self._begin(batch)
        yield from self._read_ahead(self._in_srgb(self._produce(batch, findings)), findings)

    def sdr_clips(self, batch: int) -> Iterator[Clip]:
        """`clips` as any screen shows them: HDR is tone-mapped to 8 bits of BT.709."""
        return (as_sdr(clip, self.info) for clip in self.clips(batch))

    @property
    def stores(self) -> bool:
        """Whether `stored_clips` can be called."""
        return self._produce_stored is not None and not self.profile

    def stored_clips(self, batch: int) -> Iterator[StoredClip]:
        """`clips` as the file stores them, where that is 8 bits of 4:2:0."""
        if self._produce_stored is None:
            raise ValueError(f"{self.info.path} can't be read in its stored pixel format")
        findings = self._begin(batch)
        yield from self._read_ahead(self._produce_stored(batch, findings), findings)

    @property
    def seeks(self) -> bool:
        """Whether another reader may begin after the frames that came so far, and give the same ones."""
        found = self._findings
        return self._seeks and not found.chained and not found.frames_lost

    def close(self) -> None:
        """Stop and join the thread; safe to call twice."""
        if self._ahead is not None:
            self._ahead.close()
            self._ahead = None

    def _in_srgb(self, clips: Generator[Clip, None, None]) -> Generator[Clip, None, None]:
        if not self.profile:
            yield from clips
            return
        with closing(clips):
            for clip in clips:
                yield clip_to_srgb(clip, self.profile)

    def _read_ahead(
        self, clips: Generator[AnyClip, None, None], findings: ReadDiagnostics
    ) -> Iterator[AnyClip]:
        def whole() -> Generator[AnyClip, None, None]:
            with closing(clips):
                yield from clips if self.size is None else map(Resizer(self.size), clips)
            if self.ended is not None:
                self.ended(findings)

        ahead = ReadAhead(whole(), _CLIPS_AHEAD, "decode")
        self._ahead = ahead
        try:
            yield from ahead
        finally:
            ahead.close()

    def _begin(self, batch: int) -> ReadDiagnostics:
        if batch < 1:
            raise ValueError(f"batch must be at least 1, got {batch}")
        self.close()
        self._findings = ReadDiagnostics(self.info.path, self._strict, self._known)
        return self._findings

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, *details: object) -> None:
        self.close()


ThreadedReader = VideoReader
"""Former name."""
