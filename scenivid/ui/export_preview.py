"""One frame of an export, which shows its crop before the export is made."""

from __future__ import annotations

from fractions import Fraction
from pathlib import Path

from scenivid.exports.compare import Focus, compare_frames
from scenivid.exports.export import Export
from scenivid.exports.framing import follow_person
from scenivid.machine.paths import cached_by_file
from scenivid.pixels import Clip
from scenivid.progress import Meter
from scenivid.ui.choices import exact_time
from scenivid.ui.images import encode_jpeg, small_frame
from scenivid.ui.sources import poster_at
from scenivid.ui.work.jobs import UiJob
from scenivid.video.open import open_video
from scenivid.video.reading.settings import ReadSettings

_SEARCH_S = 6.0
"""Seconds after the frame in which subjects are searched. Later ones rarely affect its crop."""


def preview_export(job: UiJob, result: Path, export: Export) -> bytes:
    """Return a JPEG of the first frame that is not blank; raise `InputError` if a file can't be read."""
    start = job.choices.start or 0.0
    at = 0.0 if job.still else poster_at(result)
    duration = None if job.still else min(at + _SEARCH_S, job.choices.duration or at + _SEARCH_S)
    source, order = job.source_path, job.choices.order
    focus = _focus(source, start, duration, order)(start + at) if export.follows else export.position
    before = small_frame(source, start + at, job.choices.tone_map, order).array[0]
    after = small_frame(result, at, job.choices.tone_map).array[0]
    image = compare_frames(before, after, export.shape, export.layout, focus, export.language)
    return encode_jpeg(Clip(image[None], (Fraction(0),)))


@cached_by_file
def _focus(source: Path, start: float, duration: float | None, order: str) -> Focus:
    reading = ReadSettings(order=order)
    with open_video(source, "auto", exact_time(start or None), exact_time(duration), reading) as reader:
        return follow_person(reader, Meter(lambda state: None))
