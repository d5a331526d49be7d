"""Views: a job's source and result in a form that browsers can play, which is the original if possible."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import Any

from scenivid.errors import InputError
from scenivid.machine import atomic
from scenivid.progress import Meter
from scenivid.ui.choices import exact_time
from scenivid.ui.images import image_as_jpeg, resize_clip
from scenivid.video.info import VideoInfo
from scenivid.video.open import open_video, probe
from scenivid.video.reading.settings import ReadSettings
from scenivid.video.writing.writer import WriterSettings, open_writer

SHORT_SIDE = 720
"""Shorter side, in pixels, of the copies made for browsers that can't play the original."""
VIEWS = "views.json"
"""File in the job's folder with each view's `file` (None for the original) and time `offset` in seconds."""
FOR_BROWSERS = WriterSettings(crf=20, preset="veryfast", overwrite=True, pixel_format="yuv420p")
_BROWSER_CODECS = {"h264", "vp8", "vp9"}
"""Codecs that every browser plays. Not AV1: many of Apple's devices can't."""
_CONTAINERS = ("mov", "mp4", "matroska,webm", "webm")
_BROWSER_IMAGES = (".png", ".jpg", ".jpeg", ".webp", ".gif")


def is_playable(info: VideoInfo) -> bool:
    """Whether every browser plays this video smoothly without transcoding."""
    return (
        info.codec in _BROWSER_CODECS
        and info.chroma == "420"
        and info.bit_depth == 8
        and info.container.startswith(_CONTAINERS)
        and info.path.suffix.lower() in (".mp4", ".m4v", ".mov", ".webm")
        and min(info.width, info.height) <= 1440
    )


def _transcode(
    source: Path,
    output: Path,
    start: Fraction | None,
    duration: Fraction | None,
    reading: ReadSettings,
    progress: Callable[[int, int | None], None],
) -> None:
    """Write a part of a video as H.264 of at most `SHORT_SIDE`, with its audio."""
    with open_video(source, "auto", start, duration, reading) as reader:
        info = proxy_info(reader.info, SHORT_SIDE)
        with open_writer(output, info, FOR_BROWSERS, start=start, duration=duration) as writer:
            done = 0
            for clip in reader.sdr_clips(8):
                writer.write(resize_clip(clip, info.width, info.height))
                done += len(clip)
                progress(done, reader.frames)


def proxy_info(info: VideoInfo, short_side: int) -> VideoInfo:
    """Return the `VideoInfo` of a proxy video: 8-bit 4:2:0, even sides, the shorter at most `short_side`."""
    scale = min(1.0, short_side / min(info.width, info.height))
    width, height = (max(2, 2 * round(side * scale / 2)) for side in (info.width, info.height))
    return replace(info, width=width, height=height, bit_depth=8, chroma="420", alpha=False, names=())


def make_views(values: Mapping[str, Any], meter: Meter) -> None:
    """Transcode a job's source and result where browsers can't play them, and list both in views.json."""
    folder = Path(values["folder"])
    views: dict[str, Any] = {}
    for name in ("source", "result"):
        path = Path(values[name])
        start, duration = _time_range(name, values)
        if (original := _original_view(path, start)) is not None:
            views[name] = original
            continue
        with open_video(path) as reader:
            info = reader.info
        if info.names and path.is_file():
            view = f"{name}.view.jpg"
            (folder / view).write_bytes(image_as_jpeg(path, values["tone_map"]))
        else:
            view = f"{name}.view.mp4"
            reading = ReadSettings(tone_map=values["tone_map"], order=values["order"])
            _transcode(path, folder / view, start, duration, reading, meter.begin(name))
            meter.end()
        views[name] = {"file": view, "offset": 0.0}
    atomic.write_file(folder / VIEWS, json.dumps(views))


def reuse_originals(values: Mapping[str, Any], folder: Path) -> bool:
    """Let the web UI play a job's source and result without transcoding, if a browser can; False if not."""
    if (folder / VIEWS).is_file():
        return True
    views = {}
    for name in ("source", "result"):
        original = _original_view(Path(values[name]), _time_range(name, values)[0])
        if original is None:
            return False
        views[name] = original
    atomic.write_file(folder / VIEWS, json.dumps(views))
    return True


def _time_range(name: str, values: Mapping[str, Any]) -> tuple[Fraction | None, Fraction | None]:
    """Return the (start, duration) to play: the stylized part of the 'source', or all of the 'result'."""
    return (exact_time(values["start"]), exact_time(values["duration"])) if name == "source" else (None, None)


def _original_view(path: Path, start: Fraction | None) -> dict[str, Any] | None:
    """Return the views.json entry (`file`, time `offset`) if browsers can play `path` as it is, or None."""
    try:
        info = probe(path)
    except (InputError, OSError):
        return None  # `make_views` reports the error
    playable = path.suffix.lower() in _BROWSER_IMAGES if info.names and path.is_file() else is_playable(info)
    return {"file": None, "offset": float(start or 0)} if playable else None
