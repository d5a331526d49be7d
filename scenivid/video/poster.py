"""Choosing the poster frame that represents a video in thumbnails, previews and contact sheets."""

from __future__ import annotations

from collections.abc import Iterator
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np

from scenivid.errors import InputError
from scenivid.pixels import Clip, convert_depth, interleave
from scenivid.video.container import is_pipe
from scenivid.video.info import VideoInfo
from scenivid.video.open import open_scanned, open_video, probe, scan_video
from scenivid.video.reading.settings import ReadSettings
from scenivid.video.seek import seek_frame
from scenivid.video.tonemap import as_sdr

_CANDIDATES = 10
"""Number of frames that are compared, evenly spread over the video."""
_GOOD_ENTROPY_BITS = 2.5
"""With this luma entropy, the first frame is accepted at once. Black has 0, titles on black have 0.5 to 1.5,
and most footage has 3 to 5."""
_PREFER_EARLIER = 0.85
"""The earliest frame with at least this fraction of the highest entropy is chosen."""
_SIZE = (96, 54)
"""Width and height, in pixels, at which frames are compared: noise and dithering don't count then."""


def poster_time(path: Path, settings: ReadSettings | None = None) -> Fraction:
    """The time of an early frame with visible content, in seconds after the first frame.

    Raises:
        InputError: the video can't be read.
    """
    settings = settings or ReadSettings()
    if is_pipe(path):
        return Fraction(0)
    info = probe(path, settings)
    if info.frames == 1 or not info.duration:
        return Fraction(0)
    scores: list[tuple[Fraction, float]] = []
    for at, clip in _sample_frames(info, info.duration, settings):
        scores.append((at, _luma_entropy(clip)))
        if scores[0][1] >= _GOOD_ENTROPY_BITS:
            break
    best = max((entropy for _, entropy in scores), default=0.0)
    return next((at for at, entropy in scores if entropy >= _PREFER_EARLIER * best), Fraction(0))


def _sample_frames(
    info: VideoInfo, duration: Fraction, settings: ReadSettings
) -> Iterator[tuple[Fraction, Clip]]:
    """Yield evenly spaced frames with their times."""
    scan = None
    for number in range(_CANDIDATES):
        at = (duration * number / _CANDIDATES).limit_denominator(1000)
        clip = seek_frame(info, at)
        if clip is None:
            scan = scan or scan_video(info.path, settings)
            try:
                start = at or None
                with (
                    open_scanned(scan, start, settings=settings)
                    if scan
                    else open_video(info.path, start=start, how=settings) as reader
                ):
                    clip = next(iter(reader.clips(1)))
            except InputError:
                if not number:
                    raise
                return  # the video is shorter than it says, or damaged from here on
        yield at, as_sdr(clip, info)


def _luma_entropy(clip: Clip) -> float:
    image = cv2.resize(
        interleave(convert_depth(clip.array[0], np.uint8)), _SIZE, interpolation=cv2.INTER_AREA
    )
    luma = cv2.cvtColor(image, cv2.COLOR_RGB2GRAY)
    histogram = np.bincount(luma.ravel() // 8, minlength=32) / luma.size
    histogram = histogram[histogram > 0]
    return float(-(histogram * np.log2(histogram)).sum())
