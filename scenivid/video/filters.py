"""Running single FFmpeg filters on frames, and the filter that sets chroma siting."""

from __future__ import annotations

from collections.abc import Callable
from fractions import Fraction

from av.filter import Graph
from av.video.frame import VideoFrame


def filter_graph(
    frame: VideoFrame, name: str, time_base: Fraction | None = Fraction(1), **options: str
) -> Graph:
    """Build a graph of one filter, for frames of the size and pixel format of `frame`."""
    graph = Graph()
    source = graph.add_buffer(
        width=frame.width, height=frame.height, format=frame.format, time_base=time_base
    )
    graph.link_nodes(source, graph.add(name, None, **options), graph.add("buffersink")).configure()
    return graph


def frame_format(frame: VideoFrame) -> tuple[int, int, str]:
    """The width, height and pixel format that a graph is built for."""
    return frame.width, frame.height, frame.format.name


class FrameFilter:
    """Applies a filter without delay, rebuilding its graph when the frame size or pixel format changes."""

    def __init__(self, build: Callable[[VideoFrame], Graph]) -> None:
        self._build = build
        self._graph: Graph | None = None
        self._format = (0, 0, "")

    def __call__(self, frame: VideoFrame) -> VideoFrame:
        if self._graph is None or frame_format(frame) != self._format:
            self._graph, self._format = self._build(frame), frame_format(frame)
        self._graph.vpush(frame)
        return self._graph.vpull()


def left_siting_filter() -> FrameFilter:
    """A filter that tags chroma as sited on even luma columns; swscale would assume it between two columns.

    Players assume this siting for untagged H.264, HEVC, VP9, AV1 and ProRes. PyAV doesn't expose the
    property, so FFmpeg's `setparams` sets it. Pixels are neither changed nor copied.
    """
    return FrameFilter(lambda frame: filter_graph(frame, "setparams", chroma_location="left"))
