"""A few seconds with coherence and without: every frame is there as soon as it is painted."""

from __future__ import annotations

from collections.abc import Generator, Mapping
from contextlib import ExitStack
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import numpy as np

from scenivid.engine.stream import StyledFrame, stylize_clips
from scenivid.pixels import Clip
from scenivid.progress import Meter
from scenivid.ui.choices import Choices, as_paths, exact_time
from scenivid.ui.stills import encode_jpeg, square_pixels
from scenivid.ui.work.moving_files import VARIANTS, frame_file
from scenivid.ui.work.propagation import engine_settings
from scenivid.ui.work.views import FOR_BROWSERS, proxy_info, resize_clip
from scenivid.video.info import VideoInfo
from scenivid.video.open import open_video
from scenivid.video.writing.writer import VideoWriter, open_writer

SHORT_SIDE = 540
"""Shorter side of a moving preview, in pixels: what styles paint at, so that strokes are as large as in the
result."""


def render_preview(values: Mapping[str, Any], meter: Meter) -> None:
    """Paint with coherence first, then without."""
    folder, choices = Path(values["folder"]), Choices.of(values["choices"])
    files = as_paths(values.get("files", {}))
    settings = engine_settings(Path(values["source"]), choices, values["device"], files)
    part = (exact_time(values["at"]), exact_time(values["seconds"]))
    tell, times = meter.begin("preview"), []
    with open_video(Path(values["source"]), start=part[0], duration=part[1]) as reader, ExitStack() as films:
        info, total = proxy_info(reader.info, SHORT_SIDE), reader.frames
        aspect = float(info.sample_aspect)
        source, steady = (
            films.enter_context(_PreviewWriter(folder, way, info, part)) for way in VARIANTS[:2]
        )

        def small() -> Generator[Clip, None, None]:
            for clip in reader.sdr_clips(1):
                clip = resize_clip(clip, info.width, info.height)
                times.append((clip.pts, clip.durations))
                source.add(clip)
                yield _with_time(clip, clip.pts[0] - info.start)

        for number, frame in enumerate(stylize_clips(small(), settings, aspect, reader)):
            if number == 0:  # the time left shouldn't count what had to be loaded once
                tell = meter.begin("preview", done=1)
            steady.add(_clip(frame, times[number]))
            tell(number + 1, None if total is None else 2 * total)
    with _PreviewWriter(folder, VARIANTS[2], info, part) as alone, open_video(folder / "source.mp4") as copy:
        again = (
            _with_time(clip, pts[0] - info.start) for clip, (pts, _) in zip(copy.clips(1), times, strict=True)
        )
        for number, frame in enumerate(
            stylize_clips(again, replace(settings, consistency=0.0), aspect, reader)
        ):
            alone.add(_clip(frame, times[number]))
            tell(len(times) + number + 1, 2 * len(times))
    meter.end()


class _PreviewWriter:
    """One way of a preview: pictures as they come, and a video in the end. Use it in `with`."""

    def __init__(
        self, folder: Path, way: str, info: VideoInfo, part: tuple[Fraction | None, Fraction | None]
    ) -> None:
        self._folder, self._way, self._count, self._aspect = folder, way, 0, info.sample_aspect
        (folder / way).mkdir(exist_ok=True)
        self._writer: VideoWriter = open_writer(
            folder / f"{way}.mp4", info, FOR_BROWSERS, start=part[0], duration=part[1]
        )

    def add(self, clip: Clip) -> None:
        """The next frame."""
        file = frame_file(self._folder, self._way, self._count)
        part = file.with_suffix(".part")
        part.write_bytes(encode_jpeg(square_pixels(clip, self._aspect), quality=85))
        part.replace(file)  # whoever fetches it gets the whole
        self._count += 1
        self._writer.write(clip)

    def __enter__(self) -> _PreviewWriter:
        self._writer.__enter__()
        return self

    def __exit__(self, *error: Any) -> None:
        self._writer.__exit__(*error)


def _with_time(clip: Clip, seconds: Fraction) -> Clip:
    """A frame at its time after the source's first frame, by which a mask is matched."""
    return Clip(clip.array, (seconds,))


def _clip(frame: StyledFrame, times: tuple[Any, Any]) -> Clip:
    return Clip(np.ascontiguousarray(np.moveaxis(frame.pixels[..., :3], 2, 0))[None], *times)
