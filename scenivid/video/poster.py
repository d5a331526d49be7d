"""The frame that stands for a film in thumbnails, previews and sheets: one that shows something."""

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

_MOMENTS = 10
"""Frames that are compared, evenly spread over the film."""
_PLENTY = 2.5
"""Bits of information in the light of a frame from which it is taken at once. Black has none, words on black
have 0.5 to 1.5, pictures mostly 3 to 5."""
_NEARLY = 0.85
"""Share of the most that is found with which an earlier frame is preferred."""
_SIZE = (96, 54)
"""Width and height, in pixels, at which frames are compared: noise and dithering don't count then."""


def poster_time(path: Path, how: ReadSettings | None = None) -> Fraction:
    """Seconds after the first frame at which an early frame shows something: that one itself, if it does.

    Raises:
        InputError: the film can't be read.
    """
    how = how or ReadSettings()
    if is_pipe(path):
        return Fraction(0)
    info = probe(path, how)
    if info.frames == 1 or not info.duration:
        return Fraction(0)
    found: list[tuple[Fraction, float]] = []
    for at, clip in _looks(info, info.duration, how):
        found.append((at, _information(clip)))
        if found[0][1] >= _PLENTY:
            break
    most = max((told for _, told in found), default=0.0)
    return next((at for at, told in found if told >= _NEARLY * most), Fraction(0))


def _looks(info: VideoInfo, duration: Fraction, how: ReadSettings) -> Iterator[tuple[Fraction, Clip]]:
    """Frames from all over the film, and when they are shown."""
    looked = None
    for number in range(_MOMENTS):
        at = (duration * number / _MOMENTS).limit_denominator(1000)
        clip = seek_frame(info, at)
        if clip is None:
            looked = looked or scan_video(info.path, how)
            try:
                start = at or None
                with (
                    open_scanned(looked, start, how=how)
                    if looked
                    else open_video(info.path, start=start, how=how) as reader
                ):
                    clip = next(iter(reader.clips(1)))
            except InputError:
                if not number:
                    raise
                return  # the film is shorter than it says, or damaged from here on
        yield at, as_sdr(clip, info)


def _information(clip: Clip) -> float:
    """Entropy of a frame's light, in bits."""
    picture = cv2.resize(
        interleave(convert_depth(clip.array[0], np.uint8)), _SIZE, interpolation=cv2.INTER_AREA
    )
    light = cv2.cvtColor(picture, cv2.COLOR_RGB2GRAY)
    shares = np.bincount(light.ravel() // 8, minlength=32) / light.size
    shares = shares[shares > 0]
    return float(-(shares * np.log2(shares)).sum())
