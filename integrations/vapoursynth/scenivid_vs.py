"""scenivid as a VapourSynth filter, which stylizes and deflickers the frames in order.

import vapoursynth as vs
from scenivid_vs import stylize

clip = vs.core.bs.VideoSource("in.mkv")
stylize(clip, style="cel", strength=0.8).set_output()
"""

from __future__ import annotations

import threading
from collections import OrderedDict
from typing import Any

import numpy as np
import vapoursynth as vs

import scenivid

_AHEAD = 8
"""Frames that are stylized ahead of the last requested one."""
_CACHED = 64
"""Finished frames that are kept for later or repeated requests."""
_CATCH_UP = 100
"""A request up to this far ahead also computes the frames in between; a farther one is a seek."""
RESTART = "ScenividRestart"
"""Frame property that is 1 where deflickering restarted: at the first frame, and after each seek."""


def stylize(
    clip: vs.VideoNode, settings: scenivid.StylizeSettings | None = None, **options: Any
) -> vs.VideoNode:
    """Stylize a clip; its length, rate, format and frame properties are preserved.

    Deflickering needs the frames in order, so they are computed in order however the host requests them. A
    seek, such as scrubbing in a previewer, restarts it, logs a warning and sets `ScenividRestart`.

    Args:
        clip: of constant size and format. YUV and grey are converted to RGB and back with the matrix and
            range of their frame properties, or else BT.709 from 720 rows on and BT.601 below.
        settings: all options at once; `options` override single ones.
        options: `style`, `strength`, `ink`, `consistency`, `inference_size`, … of `scenivid.StylizeSettings`.
    """
    if clip.format is None or not clip.width or not clip.height:
        raise vs.Error("scenivid: the clip must have one format and one size throughout")
    values = {**vars(settings), **options} if settings is not None else options
    try:
        resolved = scenivid.StylizeSettings(**values)
        rgb = _as_rgb(clip)
        stylizer = scenivid.FrameStylizer(
            resolved, clip.width, clip.height, deep=rgb.format.bits_per_sample > 8
        )
    except (scenivid.ScenividError, TypeError) as exc:
        raise vs.Error(f"scenivid: {exc}") from exc
    if vs.core.num_threads < 2:
        vs.core.num_threads = 2  # one waits for frames, another fetches them
    producer = _FrameProducer(rgb, stylizer)
    vs.register_on_destroy(producer.close)
    empty = vs.core.std.BlankClip(rgb, keep=True)
    return _restore_format(vs.core.std.ModifyFrame(empty, empty, producer.frame), clip)


class _FrameProducer:
    """Computes frames in order in a background thread, and serves requests in any order."""

    def __init__(self, clip: vs.VideoNode, stylizer: scenivid.FrameStylizer) -> None:
        self._clip, self._stylizer = clip, stylizer
        self._changed = threading.Condition()
        self._done: OrderedDict[int, tuple[np.ndarray[Any, Any], dict[str, Any]]] = OrderedDict()
        self._next, self._requested = 0, -1
        self._restart = True
        self._closed, self._error = False, ""
        self._environment = vs.get_current_environment()
        self._thread = threading.Thread(target=self._run, name="scenivid-vs", daemon=True)

    def frame(self, n: int, f: vs.VideoFrame) -> vs.VideoFrame:
        """Return frame `n`, as a filled copy of the blank frame `f`."""
        with self._changed:
            if not self._thread.is_alive() and not self._closed and not self._thread.ident:
                self._thread.start()
            if n not in self._done and not self._next <= n <= self._next + _CATCH_UP:
                self._seek(n)
            self._requested = max(self._requested, n)
            self._changed.notify_all()
            self._changed.wait_for(lambda: n in self._done or self._error or self._closed)
            if n not in self._done:
                raise vs.Error(f"scenivid: {self._error or 'closed'}")
            pixels, properties = self._done[n]
        output = f.copy()
        for plane in range(3):
            np.copyto(np.asarray(output[plane]), pixels[..., plane])
        for name, value in properties.items():
            output.props[name] = value
        return output

    def close(self) -> None:
        """Stop the thread."""
        with self._changed:
            self._closed = True
            self._changed.notify_all()
        if self._thread.ident and self._thread is not threading.current_thread():
            self._thread.join()
        self._stylizer.close()

    def _seek(self, n: int) -> None:
        vs.core.log_message(
            vs.MESSAGE_TYPE_WARNING,
            f"scenivid: frame {n} was requested instead of frame {self._next}: deflickering restarts there",
        )
        self._next, self._requested, self._restart = n, n, True
        self._done.clear()

    def _run(self) -> None:
        with self._environment.use():
            while True:
                with self._changed:
                    self._changed.wait_for(self._has_work)
                    if self._closed:
                        return
                    number, restart = self._next, self._restart
                try:
                    output = self._stylize(number, restart)
                except Exception as exc:  # raised again in the threads that wait for a frame
                    with self._changed:
                        self._error = str(exc)
                        self._changed.notify_all()
                    return
                with self._changed:
                    if number != self._next or restart != self._restart:
                        continue  # a seek happened meanwhile
                    self._restart, self._next = False, number + 1
                    self._done[number] = output
                    while len(self._done) > _CACHED:
                        self._done.popitem(last=False)
                    self._changed.notify_all()

    def _has_work(self) -> bool:
        ahead = self._next <= min(self._requested + _AHEAD, self._clip.num_frames - 1)
        return self._closed or (ahead and self._requested >= 0)

    def _stylize(self, number: int, restart: bool) -> tuple[np.ndarray[Any, Any], dict[str, Any]]:
        if restart:
            self._stylizer.forget()
        with self._clip.get_frame(number) as source:
            planes = [np.asarray(source[plane]) for plane in range(3)]
            properties = dict(source.props)
            pixels = self._stylizer(np.stack(planes, axis=2))
        return pixels, {**properties, RESTART: int(restart)}


def _as_rgb(clip: vs.VideoNode) -> vs.VideoNode:
    rgb_format = vs.RGB48 if clip.format.bits_per_sample > 8 else vs.RGB24
    if clip.format.id == rgb_format:
        return clip
    arguments = {}
    if clip.format.color_family == vs.YUV and "_Matrix" not in _first_properties(clip):
        arguments["matrix_in_s"] = _default_matrix(clip)
    if clip.format.color_family == vs.GRAY:  # a plane of RGB keeps the RGB matrix, which the resizer refuses
        clip = vs.core.std.RemoveFrameProps(clip, "_Matrix")
    return vs.core.resize.Spline36(clip, format=rgb_format, **arguments)


def _restore_format(output: vs.VideoNode, clip: vs.VideoNode) -> vs.VideoNode:
    if output.format.id == clip.format.id:
        return output
    arguments: dict[str, Any] = {}
    if clip.format.color_family != vs.RGB:
        properties = _first_properties(clip)
        arguments = (
            {"matrix": properties["_Matrix"]}
            if "_Matrix" in properties
            else {"matrix_s": _default_matrix(clip)}
        )
        if (
            properties.get("_Range") == 1 or properties.get("_ColorRange") == 0
        ):  # the older property is inverted
            arguments["range_s"] = "full"
        if clip.format.subsampling_w and "_ChromaLocation" in properties:
            arguments["chromaloc"] = properties["_ChromaLocation"]
    return vs.core.resize.Spline36(output, format=clip.format.id, **arguments)


def _first_properties(clip: vs.VideoNode) -> dict[str, Any]:
    with clip.get_frame(0) as frame:
        properties = dict(frame.props)
    if properties.get("_Matrix") in (0, 2):  # of RGB, unspecified
        del properties["_Matrix"]
    return properties


def _default_matrix(clip: vs.VideoNode) -> str:
    return "709" if clip.height >= 720 else "170m"
