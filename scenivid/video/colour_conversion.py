"""Colour conversion before and after painting: HDR to SDR, and back if wanted; tables for log footage."""

from __future__ import annotations

from collections import deque
from dataclasses import replace
from fractions import Fraction
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import numpy as np
import numpy.typing as npt
from av.filter import Graph
from av.video.frame import VideoFrame

from scenivid.errors import ConfigError
from scenivid.pixels import Clip, StoredClip, convert_depth
from scenivid.video.cube import Colours, read_cube
from scenivid.video.filters import FrameFilter, filter_graph
from scenivid.video.info import ColorInfo, VideoInfo
from scenivid.video.tonemap import PEAK, HdrResidual, restore_hdr, tonemap, tonemap_reversibly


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
        self._source = info
        self.info = info
        """The description of the converted frames, for the writer."""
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


class Lut:
    """One table, applied to clips."""

    def __init__(self, path: Path) -> None:
        """Raises InputError where it can't be read, or is no such table."""
        table = read_cube(path)
        self._curve, self._after = _steps(table.curve), _steps(table.output_curve)
        self._cube = None if table.cube is None else FrameFilter(partial(_lut3d_graph, table.cube_text()))

    def __call__(self, clip: Clip) -> Clip:
        """The clip's colours looked up; transparency stays."""
        depth = clip.array.dtype.type
        curved = self._curve is not None or self._after is not None
        pixels = convert_depth(clip.array, np.uint16) if curved else clip.array
        pixels = _looked_up(self._curve, pixels)
        if self._cube is not None:
            name = "rgb24" if pixels.dtype == np.uint8 else "rgb48le"
            images = (np.ascontiguousarray(frame.transpose(1, 2, 0)) for frame in pixels)
            frames = [self._cube(VideoFrame.from_ndarray(image, name)).to_ndarray() for image in images]
            pixels = np.ascontiguousarray(np.stack(frames).transpose(0, 3, 1, 2))
        pixels = convert_depth(_looked_up(self._after, pixels), depth)
        return Clip(pixels, clip.pts, clip.durations, clip.opacity)


def _lut3d_graph(cube_text: str, frame: VideoFrame) -> Graph:
    with TemporaryDirectory() as folder:
        path = Path(folder) / "table.cube"
        path.write_text(cube_text, encoding="utf-8")
        return filter_graph(frame, "lut3d", file=str(path))


def _steps(curve: Colours | None) -> npt.NDArray[np.uint16] | None:
    """A curve in 16 bits, [3, 65536]."""
    return None if curve is None else np.rint(curve.T.clip(0, 1) * 65535).astype(np.uint16)


def _looked_up(curve: npt.NDArray[np.uint16] | None, pixels: npt.NDArray[Any]) -> npt.NDArray[Any]:
    """[T, 3, H, W] through a curve."""
    if curve is None:
        return pixels
    return np.stack([np.take(curve[one], pixels[:, one]) for one in range(3)], axis=1)
