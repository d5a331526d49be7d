"""Renders one frame of a video into an image file, as the web UI previews it."""

from __future__ import annotations

import logging
import time
from contextlib import closing, suppress
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

from scenivid.engine.preview.footage import Footage, cached_scan
from scenivid.engine.request import Request
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.still import still_settings
from scenivid.errors import InputError
from scenivid.machine.times import FrameCount
from scenivid.video.container import is_pipe
from scenivid.video.formats import ANIMATED_CODECS
from scenivid.video.frame_clock import FrameClock
from scenivid.video.open import probe
from scenivid.video.patterns import is_image_file

_REPORT_S = 5.0
"""Seconds between two messages about the analysis of a long shot."""
_log = logging.getLogger(__name__)


def select_still(source: Path, output: Path, settings: StylizeSettings) -> StylizeSettings:
    """End a range that has only a start after its first frame, if the output can hold no more."""
    if settings.start is None or settings.duration is not None or is_pipe(source):
        return settings
    if not _holds_one_frame(source, output, settings):
        return settings
    clock = FrameClock(source, settings.reading, scan=cached_scan(source))
    start, duration = clock.span(settings.start, FrameCount(1))
    return replace(settings, start=start, duration=duration)


def prepare_still(request: Request) -> Request:
    """Adapt the request of a run with one frame, which gets the sky, the light and the people of its shot."""
    reader, settings = request.reader, request.settings
    assert reader is not None
    info = reader.info
    request = replace(request, settings=still_settings(settings), still=info.frames == 1)
    if request.still or request.stylizer or request.prestylized or not settings.changes_image:
        return request
    from scenivid.engine.preview.lead_in import LeadIn  # it imports all that analyses a shot

    starts = FrameClock(info.path, settings.reading, scan=cached_scan(info.path)).starts
    time_s = Fraction(starts.seconds(starts.frame_at(settings.start or 0)))
    size, length_s = (info.width, info.height), float(info.duration or 0)
    source = Footage(info.path, *size, float(info.rate_hz), length_s, False, settings.reading)
    whole = replace(settings, start=None, duration=None)
    # Damage in an earlier frame leaves the still to its own.
    with closing(LeadIn(request.model_cache, is_exact=True)) as lead_in, suppress(InputError):
        while True:
            shot, done = lead_in.follow(source, time_s, whole, time.monotonic() + _REPORT_S)
            if done == 1:
                return replace(request, shot=shot)
            if done:  # until then, the survey reports
                _log.info("Analysing the shot: %.0f %%", 100 * done, extra={"event": "survey"})
    return request


def _holds_one_frame(source: Path, output: Path, settings: StylizeSettings) -> bool:
    """WebP is animated for any video, and PNG for an animated image."""
    suffix = output.suffix.lower()
    if not is_image_file(output) or suffix == ".webp":
        return False
    return suffix != ".png" or probe(source, settings.reading).codec not in ANIMATED_CODECS
