"""Deflickers a video that another program has stylized frame by frame.

It first checks that both videos show the same scene. Colours, lighting and brush strokes may all differ, so
only the layout is compared: band-passed luma, even if inverted, and the positions of edges.
"""

from __future__ import annotations

from contextlib import closing
from dataclasses import replace
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.engine.keywords import keywords_in_errors
from scenivid.engine.prestylized.reader import PrestylizedReader, is_same_video, to_sdr_image
from scenivid.engine.run import Report, stylize
from scenivid.engine.session import Progress
from scenivid.engine.settings import StylizeSettings, merge_settings, resolve_times
from scenivid.engine.style_source import PrestylizedSource
from scenivid.errors import ConfigError, InputError
from scenivid.machine.arguments import check_flags
from scenivid.pixels import PlanarImage
from scenivid.video.container import is_pipe
from scenivid.video.pairing import frame_times
from scenivid.video.random_access import IndexedReader

_MIN_SIMILARITY = 0.3
"""Below this, two videos count as different scenes. On eight clips in five styles (strokes, outlines,
negatives, mosaics, slight displacement), the same scene scored at least 0.46, and others at most 0.23."""
_SAMPLES = 5
"""Number of evenly spaced frames that are compared: more are more reliable, but take longer to decode."""
_SAMPLE_SIZE = (72, 128)
"""Height and width at which frames are compared: the layout survives, but brush strokes hardly do."""
_MIN_CONTRAST = 0.004
"""Standard deviation of band-passed luma below which a frame counts as blank and isn't compared."""


def deflicker_video(
    source: Path | str,
    painted: Path | str,
    output: Path | str,
    settings: StylizeSettings | None = None,
    progress: Progress | None = None,
    *,
    checked: bool = True,
    unchecked: bool = False,
    finish: bool = True,
    **options: Any,
) -> Report:
    """Remove the flicker from a video that was stylized frame by frame, using the optical flow of its source.

    Args:
        source: the original video: a file, a folder, a named pipe, or `-`. Its audio, other tracks and
            timestamps are kept.
        painted: the stylized video, at any size, frame rate and codec. If it is `source` itself, that video's
            own flicker is removed: the pumping of a time-lapse, or the rolling bands of lamps.
        output: a file, a folder, or `-`.
        settings: as for `stylize`, but those of the style are ignored.
        checked: first check that both videos show the same scene.
        unchecked: skip that check, like `checked=False`.
        finish: upscale stylized frames that are smaller than the source along its edges; False, like
            `inference_size='full'`, only resizes them.
        **options: fields of `StylizeSettings`, such as `consistency=1`; they override `settings`.

    Raises:
        InputError: one of the videos can't be read, or they don't show the same scene.
        OutputError: the output can't be written; an existing file is left untouched.
        ConfigError: the settings are incompatible.
    """
    check_flags(checked=checked, unchecked=unchecked, finish=finish)
    with keywords_in_errors():
        settings = merge_settings(settings, options if finish else options | {"inference_size": "full"})
        settings = deflicker_settings(Path(source), Path(painted), settings, checked and not unchecked)
    return stylize(source, output, settings, progress)


def deflicker_settings(
    source: Path, painted: Path, settings: StylizeSettings, checked: bool
) -> StylizeSettings:
    """Return the settings with which `stylize` does what `deflicker_video` does; see there for the errors."""
    settings = resolve_times(source, replace(settings, style="none"))
    is_single = is_same_video(source, painted)
    if is_single and is_pipe(source) and (settings.effects or settings.like):
        raise ConfigError(
            "with effects, the video is read twice, so it can't come from one pipe: save it first"
        )
    has_pipe = is_pipe(source) or is_pipe(painted)
    if settings.resume and has_pipe:
        raise ConfigError("--resume needs files: a pipe can't be read or written again")
    if checked and not has_pipe and not is_single:
        _check_same_scene(source, painted, settings)
    return replace(settings, painted_film=painted if is_pipe(painted) else painted.absolute())


def _check_same_scene(source: Path, stylized: Path, settings: StylizeSettings) -> None:
    """Compare a few frames, and raise `InputError` if the two videos show different scenes."""
    scores = []
    frames = PrestylizedSource(stylized, settings.painted_fps)
    with (
        closing(IndexedReader(source, settings.reading)) as video,
        closing(PrestylizedReader(frames, video.reader, settings)) as prestylized,
    ):
        times = frame_times(video.reader)
        assert times is not None, "the source is not a pipe"
        first, stop = times.frame_range(settings.start, settings.duration)
        for number in sorted({first + int((i + 0.5) / _SAMPLES * (stop - first)) for i in range(_SAMPLES)}):
            clip = video.frame(number)
            original = to_sdr_image(clip, video.reader.info, _SAMPLE_SIZE)
            if score := _similarity(
                original, prestylized.unscreened_frame(number, clip.pts[0], _SAMPLE_SIZE)
            ):
                scores.append(score)
    if scores and max(abs(np.mean(scores, axis=0))) < _MIN_SIMILARITY:
        raise InputError(
            f"{stylized.name} doesn't match the content of {source.name}: is it from another clip or another "
            "part? (pass --unchecked if this is intended)"
        )


def _similarity(first: PlanarImage, second: PlanarImage) -> tuple[float, float] | None:
    """Return the correlations of luma (negative if inverted) and of edges; None if an image is blank."""
    lumas = first.mean(0), second.mean(0)
    details = [_band_pass(luma, 2.0, 5.0) for luma in lumas]
    if min(float(plane.std()) for plane in details) < _MIN_CONTRAST:
        return None
    edges = [_band_pass(np.sqrt(_gradient_magnitude(luma)), 1.5, 6.0) for luma in lumas]
    return _correlation(*details), max(0.0, _correlation(*edges))


def _band_pass(plane: NDArray[np.float32], narrow: float, wide: float) -> NDArray[np.float32]:
    return np.asarray(cv2.GaussianBlur(plane, (0, 0), narrow) - cv2.GaussianBlur(plane, (0, 0), wide))


def _gradient_magnitude(plane: NDArray[np.float32]) -> NDArray[np.float32]:
    return np.hypot(cv2.Sobel(plane, cv2.CV_32F, 1, 0), cv2.Sobel(plane, cv2.CV_32F, 0, 1))


def _correlation(first: NDArray[np.float32], second: NDArray[np.float32]) -> float:
    return float(np.corrcoef(first.ravel(), second.ravel())[0, 1])
