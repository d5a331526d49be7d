"""Colour conversion around stylization: tone mapping of HDR and its inverse, and LUTs for log footage."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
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
from scenivid.video.reading.reader import VideoReader
from scenivid.video.rgb import plane_view
from scenivid.video.tonemap import PEAK, HdrResidual, restore_hdr, tonemap, tonemap_reversibly
from scenivid.video.yuv import rgb_to_stored


class ColourConversion:
    """Converts source clips to SDR before stylization, and back to HDR afterwards if that is requested."""

    def __init__(
        self, info: VideoInfo, hdr: str = "sdr", lut: Path | None = None, stylized: bool = True
    ) -> None:
        """
        Args:
            hdr: 'sdr' tone-maps HDR; 'keep' also restores its brightness and colours after stylization.
            lut: a .cube file for log footage, in place of tone mapping.
            stylized: whether the frames are changed in between; if not, 'keep' skips both conversions.

        Raises:
            ConfigError: a LUT is combined with 'keep'.
            InputError: the LUT can't be read.
        """
        if lut is not None and hdr == "keep":
            raise ConfigError("--hdr keep can't be combined with --lut: the LUT's output is SDR")
        self._source = info
        self.info = info
        """The description of the converted frames, for the writer."""
        self._lut = None if lut is None else Lut(lut)
        keep_hdr = hdr == "keep" and info.color.hdr
        self._restores_hdr = keep_hdr and stylized
        self._residuals: deque[tuple[Fraction, HdrResidual]] = deque()
        if self._lut is not None:
            rgb = info.color.matrix == "gbr"
            self.info = replace(
                info, color=info.color if rgb else ColorInfo("bt709", False, "bt709", "bt709", True)
            )
        elif keep_hdr:
            self.info = replace(info, color=replace(info.color, kept=True))
            self._source = info if stylized else self.info
        levels = info.side_data.levels
        if self._restores_hdr and levels is not None:
            self.info = replace(self.info, side_data=replace(info.side_data, levels=levels.up_to(PEAK)))
        elif lut is not None or (info.color.hdr and not keep_hdr):
            self.info = replace(self.info, side_data=replace(info.side_data, levels=None, dynamic=()))

    @property
    def changes(self) -> bool:
        """Whether frames differ from the reader's own SDR frames: a LUT is set, or HDR is kept."""
        return self._lut is not None or self.info.color.kept

    def read(self, reader: VideoReader, batch: int, stored: bool) -> Iterator[Clip | StoredClip]:
        """Yield the reader's clips, converted as by `before`, but without a detour through RGB if possible.

        Args:
            stored: yield 4:2:0 planes. The reader must support them, and HDR must not be kept.
        """
        if not self.changes:
            yield from reader.stored_clips(batch) if stored else reader.sdr_clips(batch)
            return
        for clip in map(self.before, reader.clips(batch)):
            yield rgb_to_stored(clip) if stored else clip

    def before(self, clip: Clip) -> Clip:
        """Apply the LUT or the tone mapping, if any, to source frames before they are stylized."""
        if self._lut is not None:
            return self._lut(clip)
        if not self._source.color.hdr:
            return clip
        if not self._restores_hdr:
            return tonemap(clip, self._source)
        mapped, residuals = tonemap_reversibly(clip, self._source)
        self._residuals.extend(zip(clip.pts, residuals, strict=True))
        return mapped

    def after(self, clip: Clip | StoredClip, has_drawn_faces: bool = False) -> Clip | StoredClip:
        """Restore HDR to stylized frames for `--hdr keep`. They come in source order; some may be missing.

        With `has_drawn_faces`, no detail is restored, since that would show the filmed faces.
        """
        if not self._restores_hdr or isinstance(clip, StoredClip):
            return clip
        residuals = [self._pop_residual(time) for time in clip.pts]
        if has_drawn_faces:
            residuals = [one.without_detail() for one in residuals]
        return restore_hdr(clip, residuals, self._source)

    def forget(self, clip: Clip | StoredClip) -> None:
        """Drop the data that was kept to restore HDR to these frames, which won't be written."""
        while self._residuals and self._residuals[0][0] <= clip.pts[-1]:
            self._residuals.popleft()

    def _pop_residual(self, time: Fraction) -> HdrResidual:
        while (entry := self._residuals.popleft())[0] < time:
            pass
        assert entry[0] == time
        return entry[1]


class Lut:
    """Applies a LUT file to clips."""

    def __init__(self, path: Path) -> None:
        """Raises InputError if the file can't be read or is not a valid LUT."""
        lut = read_cube(path)
        self._curve = _quantize_curve(lut.curve)
        self._output_curve = _quantize_curve(lut.output_curve)
        self._cube = None if lut.cube is None else FrameFilter(partial(_lut3d_graph, lut.cube_text()))

    def __call__(self, clip: Clip) -> Clip:
        """Apply the LUT to the colours; alpha is unchanged."""
        depth = clip.array.dtype.type
        has_curves = self._curve is not None or self._output_curve is not None
        pixels = convert_depth(clip.array, np.uint16) if has_curves else clip.array
        pixels = _apply_curve(self._curve, pixels)
        if self._cube is not None:
            pixels = _filter_planes(self._cube, pixels)
        pixels = convert_depth(_apply_curve(self._output_curve, pixels), depth)
        return Clip(pixels, clip.pts, clip.durations, clip.opacity)


def _filter_planes(apply: FrameFilter, pixels: npt.NDArray[Any]) -> npt.NDArray[Any]:
    """Pass RGB, [T, 3, H, W], through a filter in a planar format, which needs no interleaving."""
    depth, (height, width) = pixels.dtype.type, pixels.shape[2:]
    channels = 1, 2, 0  # FFmpeg stores G, B, R
    results = np.empty(pixels.shape, depth)
    for image, result in zip(pixels, results, strict=True):
        frame = VideoFrame(width, height, "gbrp" if depth is np.uint8 else "gbrp16le")
        for channel, plane in zip(channels, frame.planes, strict=True):
            plane_view(plane, depth)[:] = image[channel]
        for channel, plane in zip(channels, apply(frame).planes, strict=True):
            result[channel] = plane_view(plane, depth)
    return results


def _lut3d_graph(cube_text: str, frame: VideoFrame) -> Graph:
    with TemporaryDirectory() as folder:
        path = Path(folder) / "table.cube"
        path.write_text(cube_text, encoding="utf-8")
        return filter_graph(frame, "lut3d", file=str(path))


def _quantize_curve(curve: Colours | None) -> npt.NDArray[np.uint16] | None:
    """Convert a 1D LUT, [65536, 3] in [0, 1], to a uint16 table, [3, 65536]."""
    return None if curve is None else np.rint(curve.T.clip(0, 1) * 65535).astype(np.uint16)


def _apply_curve(curve: npt.NDArray[np.uint16] | None, pixels: npt.NDArray[Any]) -> npt.NDArray[Any]:
    """Map 16-bit pixels, [T, 3, H, W], through a 1D LUT for each channel; None leaves them unchanged."""
    if curve is None:
        return pixels
    return np.stack([np.take(curve[channel], pixels[:, channel]) for channel in range(3)], axis=1)
