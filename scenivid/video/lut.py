"""Colour tables (.cube), which turn the flat pictures of log footage into ones to look at."""

from __future__ import annotations

from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import numpy as np
import numpy.typing as npt
from av.filter import Graph
from av.video.format import VideoFormat
from av.video.frame import VideoFrame

from scenivid.pixels import Clip, convert_depth
from scenivid.video.cube import Colours, read_cube


class Lut:
    """One table, applied to clips."""

    def __init__(self, path: Path) -> None:
        """Raises InputError where it can't be read, or is no such table."""
        table = read_cube(path)
        self._curve, self._after = _steps(table.curve), _steps(table.output_curve)
        self._cube = None if table.cube is None else table.cube_text()
        self._graph: Graph | None = None
        self._kind = (0, 0, "")

    def __call__(self, clip: Clip) -> Clip:
        """The clip's colours looked up; transparency stays."""
        depth = clip.array.dtype.type
        curved = self._curve is not None or self._after is not None
        pixels = convert_depth(clip.array, np.uint16) if curved else clip.array
        pixels = _looked_up(self._curve, pixels)
        if self._cube is not None:
            frames = [self._in_cube(frame.transpose(1, 2, 0)) for frame in pixels]
            pixels = np.ascontiguousarray(np.stack(frames).transpose(0, 3, 1, 2))
        pixels = convert_depth(_looked_up(self._after, pixels), depth)
        return Clip(pixels, clip.pts, clip.durations, clip.opacity)

    def _in_cube(self, picture: npt.NDArray[Any]) -> npt.NDArray[Any]:
        frame = VideoFrame.from_ndarray(
            np.ascontiguousarray(picture), "rgb24" if picture.dtype == np.uint8 else "rgb48le"
        )
        kind = (frame.width, frame.height, frame.format.name)
        if self._graph is None or kind != self._kind:
            self._graph, self._kind = self._made(*kind), kind
        self._graph.vpush(frame)
        return self._graph.vpull().to_ndarray()

    def _made(self, width: int, height: int, name: str) -> Graph:
        graph = Graph()
        source = graph.add_buffer(width=width, height=height, format=VideoFormat(name), time_base=1)  # type: ignore[arg-type]
        assert self._cube is not None
        with TemporaryDirectory() as folder:
            plain = Path(folder) / "table.cube"
            plain.write_text(self._cube, encoding="utf-8")
            table = graph.add("lut3d", file=str(plain))
            sink = graph.add("buffersink")
            source.link_to(table)
            table.link_to(sink)
            graph.configure()
        return graph


def _steps(curve: Colours | None) -> npt.NDArray[np.uint16] | None:
    """A curve in 16 bits, [3, 65536]."""
    return None if curve is None else np.rint(curve.T.clip(0, 1) * 65535).astype(np.uint16)


def _looked_up(curve: npt.NDArray[np.uint16] | None, pixels: npt.NDArray[Any]) -> npt.NDArray[Any]:
    """[T, 3, H, W] through a curve."""
    if curve is None:
        return pixels
    return np.stack([np.take(curve[one], pixels[:, one]) for one in range(3)], axis=1)
