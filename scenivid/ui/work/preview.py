"""The video preview: a few seconds with and without deflickering, published frame by frame."""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from dataclasses import replace
from fractions import Fraction
from itertools import count
from pathlib import Path
from typing import Any

import numpy as np

from scenivid.engine.resume.states import load_states
from scenivid.engine.stream import StyledFrame, stylize_clips
from scenivid.pixels import Clip
from scenivid.progress import Meter
from scenivid.ui.choices import Choices, as_paths, exact_time
from scenivid.ui.images import encode_jpeg, resize_clip, square_pixels
from scenivid.ui.work.propagation import engine_settings
from scenivid.ui.work.views import FOR_BROWSERS, proxy_info
from scenivid.video.colour_conversion import ColourConversion
from scenivid.video.info import VideoInfo
from scenivid.video.open import open_video
from scenivid.video.writing.writer import open_writer

PREVIEW_S = 5.0
SHORT_SIDE = 540
"""Shorter side in pixels: near the inference size, so that strokes are as large as in the result."""
SHOT_STATE = "shot.safetensors"
"""The file in a preview's folder that holds the `ShotState` of its first frame."""
VARIANTS = ("source", "with", "without")
"""The three videos of a preview: the source, and the style with and without deflickering."""


def frame_file(folder: Path, variant: str, number: int) -> Path:
    """Return the JPEG of a preview frame; numbers start at 0."""
    return folder / variant / f"{number:05}.jpg"


def count_frames(folder: Path) -> dict[str, int]:
    """Count the finished frames of a preview's videos: 'source', and 'with' and 'without' deflickering."""
    counts = dict.fromkeys(VARIANTS, 0)
    for variant in reversed(VARIANTS):  # once 'without' has begun, the other counts must be final
        with suppress(OSError):
            counts[variant] = sum(path.suffix == ".jpg" for path in (folder / variant).iterdir())
    return counts


def render_preview(values: Mapping[str, Any], meter: Meter) -> None:
    """Write a video preview's source, and its result with and without deflickering, as JPEGs and MP4s."""
    folder, choices = Path(values["folder"]), Choices.from_json(values["choices"])
    files = as_paths(values.get("files", {}))
    settings = engine_settings(Path(values["source"]), choices, values["device"], files)
    part = (exact_time(values["at"]), exact_time(values["seconds"]))
    shot = load_states(folder / SHOT_STATE) if (folder / SHOT_STATE).exists() else None
    (folder / SHOT_STATE).unlink(missing_ok=True)  # it has face embeddings, and the folder outlasts the task
    progress, times = meter.begin("preview"), []
    with open_video(Path(values["source"]), "auto", *part, settings.reading) as reader:
        info, total = proxy_info(reader.info, SHORT_SIDE), reader.frames
        colour = ColourConversion(reader.info, lut=settings.lut)
        aspect = float(info.sample_aspect)
        with (
            _variant_writer(folder, "source", info, *part) as write_source,
            _variant_writer(folder, "with", info, *part) as write,
        ):

            def source_clips() -> Generator[Clip, None, None]:
                for clip in colour.read(reader, 1, stored=False):
                    assert isinstance(clip, Clip)
                    clip = resize_clip(clip, info.width, info.height)
                    times.append((clip.pts, clip.durations))
                    write_source(clip)
                    yield clip

            with closing(stylize_clips(source_clips(), settings, aspect, reader, shot=shot)) as frames:
                for number, frame in enumerate(frames):
                    if number == 0:  # the estimated time should not include loading the style
                        progress = meter.begin("preview", done=1)
                    write(_clip(frame, times[number]))
                    progress(number + 1, None if total is None else 2 * total)
    per_frame = replace(settings, consistency=0.0)
    with _variant_writer(folder, "without", info, *part) as write, open_video(folder / "source.mp4") as copy:
        clips = (Clip(clip.array, pts) for clip, (pts, _) in zip(copy.clips(1), times, strict=True))
        with closing(stylize_clips(clips, per_frame, aspect, reader, shot=shot)) as frames:
            for number, frame in enumerate(frames):
                write(_clip(frame, times[number]))
                progress(len(times) + number + 1, 2 * len(times))
    meter.end()


@contextmanager
def _variant_writer(
    folder: Path, variant: str, info: VideoInfo, start: Fraction | None, duration: Fraction | None
) -> Iterator[Callable[[Clip], None]]:
    """Yield a function that writes a frame both as a JPEG, which is available at once, and to the MP4."""
    (folder / variant).mkdir(exist_ok=True)
    numbers = count()
    with open_writer(folder / f"{variant}.mp4", info, FOR_BROWSERS, start=start, duration=duration) as writer:

        def write(clip: Clip) -> None:
            file = frame_file(folder, variant, next(numbers))
            part = file.with_suffix(".part")
            part.write_bytes(encode_jpeg(square_pixels(clip, info.sample_aspect), quality=85))
            part.replace(file)  # so that a request never gets half a file
            writer.write(clip)

        yield write


def _clip(frame: StyledFrame, times: tuple[Any, Any]) -> Clip:
    return Clip(np.ascontiguousarray(np.moveaxis(frame.pixels[..., :3], 2, 0))[None], *times)
