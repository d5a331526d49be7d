"""Colour conversion before and after painting: HDR to SDR, and back if wanted; tables for log footage."""

from __future__ import annotations

from collections import deque
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

from scenivid.errors import ConfigError
from scenivid.pixels import Clip, StoredClip
from scenivid.video.info import ColorInfo, VideoInfo
from scenivid.video.lut import Lut
from scenivid.video.tonemap import PEAK, HdrResidual, restore_hdr, tonemap, tonemap_reversibly

HDR = ("sdr", "keep")
"""Ways to treat HDR: convert it to SDR, or keep it."""


class ColourConversion:
    """Turns a source's clips into what is painted, and the painted ones into what is written."""

    def __init__(
        self, info: VideoInfo, hdr: str = "sdr", lut: Path | None = None, painted: bool = True
    ) -> None:
        """
        Args:
            info: of the source.
            hdr: 'keep' gives HDR its brightness and colours back after painting.
            lut: a .cube file for log footage, in place of tone mapping.
            painted: whether frames are changed in between; HDR that is kept is else left alone.

        Raises:
            ConfigError: both are asked for.
            InputError: the table can't be read.
        """
        if lut is not None and hdr == "keep":
            raise ConfigError("--hdr keep can't be combined with --lut: the LUT's output is SDR")
        self._source = self.info = info
        self._lut = None if lut is None else Lut(lut)
        kept = hdr == "keep" and info.color.hdr
        self._keeps = kept and painted
        self._taken: deque[tuple[Fraction, HdrResidual]] = deque()
        if self._lut is not None:
            rgb = info.color.matrix == "gbr"
            self.info = replace(
                info, color=info.color if rgb else ColorInfo("bt709", False, "bt709", "bt709", True)
            )
        elif kept:
            self.info = replace(info, color=replace(info.color, kept=True))
            self._source = info if painted else self.info
        """What the writer is told."""
        levels = info.side_data.levels
        if self._keeps and levels is not None:
            self.info = replace(self.info, side_data=replace(info.side_data, levels=levels.up_to(PEAK)))
        elif self.changes and not self._keeps:
            self.info = replace(self.info, side_data=replace(info.side_data, levels=None, dynamic=()))

    @property
    def changes(self) -> bool:
        """Whether clips are changed at all."""
        return self._lut is not None or self._source.color.hdr

    def before(self, clip: Clip) -> Clip:
        """Convert a source clip for painting."""
        if self._lut is not None:
            return self._lut(clip)
        if not self._source.color.hdr:
            return clip
        if not self._keeps:
            return tonemap(clip, self._source)
        mapped, lights = tonemap_reversibly(clip, self._source)
        self._taken.extend(zip(clip.pts, lights, strict=True))
        return mapped

    def after(self, clip: Clip | StoredClip) -> Clip | StoredClip:
        """Convert painted frames for writing. They come in the order of the source; some may be missing."""
        if not self._keeps or isinstance(clip, StoredClip):
            return clip
        return restore_hdr(clip, [self._light_of(time) for time in clip.pts], self._source)

    def forget(self, clip: Clip | StoredClip) -> None:
        """Drop what is remembered of these frames: they won't be written."""
        while self._taken and self._taken[0][0] <= clip.pts[-1]:
            self._taken.popleft()

    def _light_of(self, time: Fraction) -> HdrResidual:
        while (found := self._taken.popleft())[0] < time:
            pass
        assert found[0] == time
        return found[1]
