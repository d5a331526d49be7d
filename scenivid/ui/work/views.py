"""Versions of a job's source and result that browsers can play: the files themselves where possible."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from scenivid.errors import InputError
from scenivid.machine import atomic
from scenivid.pixels import Clip, convert_depth
from scenivid.progress import Meter
from scenivid.ui.choices import exact_time
from scenivid.ui.stills import image_as_jpeg
from scenivid.video.info import VideoInfo
from scenivid.video.open import open_video, probe
from scenivid.video.writing.writer import WriterSettings, open_writer

Progress = Callable[[int, int | None], None]
SHORT_SIDE = 720
"""Shorter side, in pixels, of the copies made for browsers that can't play the original."""
VIEWS = "views.json"
FOR_BROWSERS = WriterSettings(
    crf=20, preset="veryfast", overwrite=True, pixel_format="yuv420p", strip_location=True
)
_BROWSER_CODECS = {"h264", "vp8", "vp9"}
"""Codecs that every browser plays. Not AV1: many of Apple's devices can't."""
_CONTAINERS = ("mov", "mp4", "matroska,webm", "webm")
_BROWSER_IMAGES = (".png", ".jpg", ".jpeg", ".webp", ".gif")


def is_playable(info: VideoInfo) -> bool:
    """Whether browsers play a file as it is, and without trouble."""
    return (
        info.codec in _BROWSER_CODECS
        and info.chroma == "420"
        and info.bit_depth == 8
        and info.container.startswith(_CONTAINERS)
        and info.path.suffix.lower() in (".mp4", ".m4v", ".mov", ".webm")
        and min(info.width, info.height) <= 1440
    )


def transcode(
    source: Path,
    output: Path,
    short_side: int,
    part: tuple[Fraction | None, Fraction | None] = (None, None),
    progress: Progress | None = None,
) -> None:
    """Write a video again, at most so large, as browsers play it: H.264, or VP9 for .webm; sound as it is.

    Args:
        short_side: in pixels; smaller videos keep their size.
        part: start and duration, as for `stylize`.

    Raises:
        InputError: it can't be read.
        OutputError: it can't be written.
    """
    start, duration = part
    with open_video(source, start=start, duration=duration) as reader:
        info = reader.info
        plain = proxy_info(info, short_side)
        with open_writer(output, plain, FOR_BROWSERS, start=start, duration=duration) as writer:
            done = 0
            for clip in reader.sdr_clips(8):
                writer.write(resize_clip(clip, plain.width, plain.height))
                done += len(clip)
                if progress is not None:
                    progress(done, reader.frames)


def proxy_info(info: VideoInfo, short_side: int) -> VideoInfo:
    """What is written of a source for a browser: 8 bits, even sides, at most so large."""
    scale = min(1.0, short_side / min(info.width, info.height))
    width, height = (max(2, 2 * round(side * scale / 2)) for side in (info.width, info.height))
    return replace(info, width=width, height=height, bit_depth=8, chroma="420", alpha=False, names=())


def resize_clip(clip: Clip, width: int, height: int) -> Clip:
    """A clip at that size, 8 bits."""
    planes = convert_depth(clip.array, np.uint8).reshape(-1, *clip.array.shape[2:])
    small = [cv2.resize(plane, (width, height), interpolation=cv2.INTER_AREA) for plane in planes]
    return Clip(np.stack(small).reshape(-1, 3, height, width), clip.pts, clip.durations)


def make_views(values: Mapping[str, Any], meter: Meter) -> None:
    """Write what the page plays, and `VIEWS`, which says where it is."""
    folder = Path(values["folder"])
    shown: dict[str, Any] = {}
    for name in ("source", "result"):
        path = Path(values[name])
        start, duration = _time_range(name, values)
        if (found := _original_view(path, start)) is not None:
            shown[name] = found
            continue
        with open_video(path) as reader:
            info = reader.info
        if info.names and path.is_file():
            view = f"{name}.view.jpg"
            (folder / view).write_bytes(image_as_jpeg(path))
        else:
            tell = meter.begin(name)
            view = f"{name}.view.mp4"
            transcode(path, folder / view, SHORT_SIDE, (start, duration), tell)
            meter.end()
        shown[name] = {"file": view, "offset": 0.0}
    _write(folder, shown)


def reuse_originals(values: Mapping[str, Any], folder: Path) -> bool:
    """Whether nothing has to be made, as browsers play both files; if so, `VIEWS` is written."""
    if (folder / VIEWS).is_file():
        return True
    shown = {}
    for name in ("source", "result"):
        found = _original_view(Path(values[name]), _time_range(name, values)[0])
        if found is None:
            return False
        shown[name] = found
    _write(folder, shown)
    return True


def _time_range(name: str, values: Mapping[str, Any]) -> tuple[Fraction | None, Fraction | None]:
    """Start and duration of what is shown: of a source, the part that was stylized."""
    return (exact_time(values["start"]), exact_time(values["duration"])) if name == "source" else (None, None)


def _original_view(path: Path, start: Fraction | None) -> dict[str, Any] | None:
    """The view of a file that needs none."""
    try:
        info = probe(path)
    except (InputError, OSError):
        return None  # whoever has to make one says what is wrong
    shown = path.suffix.lower() in _BROWSER_IMAGES if info.names and path.is_file() else is_playable(info)
    return {"file": None, "offset": float(start or 0)} if shown else None


def _write(folder: Path, views: Mapping[str, Any]) -> None:
    with atomic.atomic_write(folder / VIEWS) as part:
        part.write_text(json.dumps(views), encoding="utf-8")
