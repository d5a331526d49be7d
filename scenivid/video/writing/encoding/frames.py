"""Converting pixels to tagged frames in an encoder's pixel format."""

from __future__ import annotations

import os
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from fractions import Fraction
from functools import lru_cache

import numpy as np
import numpy.typing as npt
from av.filter import Graph
from av.video.format import VideoFormat
from av.video.frame import VideoFrame
from av.video.reformatter import ColorRange, Interpolation, VideoReformatter

from scenivid.pixels import Clip, Layout, Pixels, StoredClip, interleave
from scenivid.video.colour_tags import (
    FULL,
    MATRIX_TAGS,
    RGB,
    SWSCALE_MATRICES,
    ColourTags,
    apply_tags,
    has_alpha,
)
from scenivid.video.filters import left_siting_filter
from scenivid.video.rgb import ACCURATE, over_black, plane_view
from scenivid.video.writing.encoding.encoders import Encoding

_ENVIRONMENT_LOCK = threading.RLock()
"""Held by `quiet_encoders`, since the threads of a batch open their encoders at the same time."""


def gif_palette_graph(frame: VideoFrame, time_base: Fraction) -> Graph:
    """Build a graph that reduces each rgb24 or rgba frame to pal8, with a palette of its own.

    With alpha, one palette entry is reserved for pixels that are more than half transparent.
    """
    graph = Graph()
    source = graph.add_buffer(
        width=frame.width, height=frame.height, format=frame.format, time_base=time_base
    )
    split = graph.add("split")
    generate = graph.add("palettegen", f"stats_mode=single:reserve_transparent={has_alpha(frame.format):d}")
    use = graph.add("paletteuse", "new=1:dither=bayer:bayer_scale=4")
    sink = graph.add("buffersink")
    source.link_to(split)
    split.link_to(use, 0, 0)
    split.link_to(generate, 1, 0)
    generate.link_to(use, 0, 1)
    use.link_to(sink)
    graph.configure()
    return graph


_EXACT = Interpolation.AREA | ACCURATE  # chroma is averaged over the pixels that share it


class FrameConverter:
    """Turn [T, 3, H, W] pixels into frames of one pixel format, with an explicit matrix and range."""

    def __init__(self, encoding: Encoding, tags: ColourTags, alpha: bool = False) -> None:
        """`alpha` keeps transparency in palette formats."""
        self._format = encoding.pix_fmt
        if encoding.pix_fmt == "pal8":  # the palette is made later
            self._format = "rgba" if alpha else "rgb24"
        self._alpha = has_alpha(VideoFormat(self._format))
        self._tags = tags
        self._scaler = VideoReformatter()
        self._site_left = left_siting_filter()

    def clip_frames(self, clip: Clip | StoredClip) -> Iterator[VideoFrame]:
        """Yield the frames of an RGB or a 4:2:0 clip."""
        if isinstance(clip, StoredClip):
            return _stored_frames(clip, self._tags)
        return self(clip.array, clip.opacity)

    def __call__(self, pixels: Pixels, alpha: Pixels | None = None) -> Iterator[VideoFrame]:
        """Yield a frame for each image of uint8 or uint16 `pixels`; the frames own their memory.

        Args:
            pixels: [T, 3, H, W].
            alpha: [T, 1, H, W] of the same dtype; formats without alpha are composited over black.
        """
        if alpha is not None and not self._alpha:
            pixels = over_black(pixels, alpha)
        elif self._alpha:
            opaque = np.iinfo(pixels.dtype).max
            alpha = np.full_like(pixels[:, :1], opaque) if alpha is None else alpha
            pixels = np.concatenate([pixels, alpha], axis=1)
        deep = pixels.dtype == np.uint16
        name = ("rgba64le" if deep else "rgba") if self._alpha else ("rgb48le" if deep else "rgb24")
        rgb = self._tags.matrix == RGB or self._format == name
        for planes in pixels:
            image = interleave(planes)
            if deep and not rgb:
                image = np.concatenate([_to_swscale()[image[..., :3]], image[..., 3:]], axis=2)
            if self._format == name:
                yield VideoFrame.from_ndarray(image, name)
                continue
            # PyAV doesn't recognise a single column as contiguous.
            wrap = VideoFrame.from_ndarray if image.shape[1] == 1 else VideoFrame.from_numpy_buffer
            frame = wrap(image, name)
            if rgb:
                frame = self._scaler.reformat(frame, format=self._format)
            else:
                frame = self._scaler.reformat(
                    self._site_left(frame),
                    format=self._format,
                    dst_colorspace=SWSCALE_MATRICES[MATRIX_TAGS[self._tags.matrix]],
                    src_color_range=ColorRange.JPEG,
                    dst_color_range=ColorRange(self._tags.color_range),
                    interpolation=_EXACT,
                )
            apply_tags(frame, self._tags)
            yield frame


def stored_layout(encoding: Encoding, tags: ColourTags) -> Layout | None:
    """The output's matrix and range if it is 8-bit 4:2:0; otherwise None."""
    if encoding.pix_fmt not in ("yuv420p", "nv12"):
        return None
    return Layout(MATRIX_TAGS[tags.matrix], tags.color_range == FULL)


def _stored_frames(clip: StoredClip, tags: ColourTags) -> Iterator[VideoFrame]:
    """Yield the frames of a 4:2:0 clip; they own their memory.

    They are yuv420p: PyAV interleaves the chroma of encoders that take nv12.
    """
    for luma, chroma in zip(clip.luma, clip.chroma, strict=True):
        height, width = luma.shape
        frame = VideoFrame(width, height, "yuv420p")
        for plane, values in zip(frame.planes, (luma, *chroma), strict=True):
            np.copyto(plane_view(plane), values)
        apply_tags(frame, tags)
        yield frame


@contextmanager
def quiet_encoders() -> Iterator[None]:
    """Keep SVT-AV1, which ignores FFmpeg's log level, from writing to stderr while it opens."""
    with _ENVIRONMENT_LOCK:
        previous = os.environ.get("SVT_LOG")
        os.environ["SVT_LOG"] = "1"  # errors only
        try:
            yield
        finally:
            if previous is None:
                del os.environ["SVT_LOG"]
            else:
                os.environ["SVT_LOG"] = previous


@lru_cache
def _to_swscale() -> npt.NDArray[np.uint16]:
    """Table from white = 65535 to swscale's 16-bit white of 255·256."""
    table: npt.NDArray[np.uint16] = np.rint(np.arange(65536) * (65280 / 65535)).astype(np.uint16)
    return table
