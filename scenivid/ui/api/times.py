"""Converts the frame numbers, timecodes and `end` of a request to the seconds that the service takes."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import cache
from typing import Any

from scenivid.engine.keywords import convert_time
from scenivid.engine.people.face_point import FRAME_AFTER_AT, resolve_points
from scenivid.machine.times import format_microseconds
from scenivid.ui.choices import Choices
from scenivid.ui.sources import Sources
from scenivid.video.frame_clock import FrameClock

_SPAN = "start", "duration", "end"
_TIMES = "at", "likely", "saved"
_POINTS = "point", "keep_face", "character", "object", "painted"
"""Fields whose values may have an @TIME."""


def resolve_request(sources: Sources, user: str, source: object, values: Mapping[str, Any]) -> dict[str, Any]:
    """Return `values` with all times in seconds. The source is opened only if one is given in another form.

    Raises:
        InputError, ConfigError: as in `FrameClock`, or a text is no time.
    """

    @cache
    def clock() -> FrameClock:
        file = sources.find(user, str(source), Choices())
        return FrameClock(file.path, file.reading, file.title)

    def resolve_time(text: str) -> float:
        return float(format_microseconds(clock().seconds(convert_time("a time", text))))

    def resolve_point(text: str) -> str:
        return resolve_points([text], clock())[0] if FRAME_AFTER_AT.search(text) else text

    resolved = {name: value for name, value in values.items() if name != "end"}
    resolved |= {name: _map_texts(resolve_time, values[name]) for name in _TIMES if name in values}
    resolved |= {name: _map_texts(resolve_point, values[name]) for name in _POINTS if name in values}
    span = {name: values[name] for name in _SPAN if values.get(name) is not None}
    if "end" in span or any(isinstance(value, str) for value in span.values()):
        resolved |= _resolve_span(span, clock())
    return resolved


def _map_texts(convert: Callable[[str], object], value: object) -> object:
    """Convert a text, or those of a list. Other values are left to the request's validation."""
    if isinstance(value, list):
        return [convert(item) if isinstance(item, str) else item for item in value]
    return convert(value) if isinstance(value, str) else value


def _resolve_span(span: Mapping[str, object], clock: FrameClock) -> dict[str, float | None]:
    start, duration = clock.span(
        *(convert_time(name, span[name]) if name in span else None for name in _SPAN)
    )
    # Both are rounded down, so that the first frame stays in the range, and the one at its end stays out.
    return {
        name: None if seconds is None else float(format_microseconds(seconds))
        for name, seconds in (("start", start), ("duration", duration))
    }
