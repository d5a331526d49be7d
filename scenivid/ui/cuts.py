"""Scene cuts for the timeline, a few seconds at a time."""

from __future__ import annotations

from scenivid.errors import ConfigError
from scenivid.stages.analyse.cuts import CutDetector
from scenivid.ui.choices import exact_time
from scenivid.ui.sources import SourceFile
from scenivid.ui.stills import open_at

LONGEST_S = 30.0
"""Seconds that one request may search."""
_LEAD_IN = 6
"""Frames before the range that the detector sees: it compares each frame with the last few."""


def cuts_between(source: SourceFile, start: float, end: float) -> list[float]:
    """Times of the frames that begin a new shot, with `start` < time <= `end`.

    Raises:
        ConfigError: the range is empty or longer than `LONGEST_S`.
        InputError: the source can't be read there.
    """
    if not 0 < end - start <= LONGEST_S:
        raise ConfigError(f"end must be after start, by at most {LONGEST_S:g} seconds")
    if source.still or (source.duration is not None and start >= source.duration):
        return []
    frame_s = 1 / max(source.rate_hz, 1.0)
    first = max(0.0, start - _LEAD_IN * frame_s)
    detector, times = CutDetector(), []
    with open_at(source, exact_time(first)) as reader:
        for clip in reader.clips(1):
            if (time := round(float(clip.pts[0] - reader.info.start), 6)) > end:
                break
            if detector.cuts(clip)[0]:
                times.append(time)
    return [time for time in times[1:] if time > start]  # the first frame always begins a shot
