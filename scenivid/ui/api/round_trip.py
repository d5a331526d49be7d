"""Routes for the round trip through an image editor: sheets, prompts, and the images that come back."""

from __future__ import annotations

from typing import Any

from fastapi import APIRouter

from scenivid.errors import ConfigError
from scenivid.keyframes.sheets.prompts import FRAME_PROMPTS, SHEET_PROMPTS
from scenivid.options import MAX_SUGGESTED
from scenivid.ui.api.messages import SECONDS, SOURCE, SOURCES, JsonBody, User, json_body, parse_time
from scenivid.ui.service import UiService, split_request

_TRIM = {"start": SECONDS, "duration": SECONDS}
_IMAGES = SOURCES | {"description": "uploads with redrawn sheets or single frames"}
_LIKELY = {"type": "array", "items": SECONDS, "description": "times of the single frames that were exported"}
_SAVED = _LIKELY | {"description": "the same, the latest first, but images of their scene are bound to them"}
_COUNT = {"type": "integer", "minimum": 1, "maximum": MAX_SUGGESTED, "description": "the number of panels"}


def add_round_trip(router: APIRouter, service: UiService) -> None:
    """Add the routes below /sheets and /keyframes, and /frames/prompts."""

    @router.get("/sheets/prompts", summary="List prompts that ask an image editor to redraw a sheet")
    def prompts() -> dict[str, str]:
        return dict(SHEET_PROMPTS)

    @router.get("/frames/prompts", summary="List prompts that ask an image editor to redraw a single frame")
    def frame_prompts() -> dict[str, str]:
        return dict(FRAME_PROMPTS)

    @router.post(
        "/sheets",
        status_code=202,
        openapi_extra=json_body({"source": SOURCE}, _TRIM | {"count": _COUNT}),
        summary="Start putting a video's key poses on sheets; the finished task lists them as `sheets`",
    )
    def sheets(user: User, body: JsonBody) -> dict[str, Any]:
        fields, choices = split_request(body, ("source", "count"))
        source = service.sources.find(user, fields["source"], choices)
        count = fields.get("count")
        if count is not None and not (type(count) is int and 1 <= count <= MAX_SUGGESTED):
            raise ConfigError(f"count must be an integer from 1 to {MAX_SUGGESTED}, got {count!r}")
        return service.task_json(service.start_round_trip(user, "sheets", source, choices, count=count))

    @router.post(
        "/keyframes",
        status_code=202,
        openapi_extra=json_body(
            {"source": SOURCE, "painted": _IMAGES}, _TRIM | {"likely": _LIKELY, "saved": _SAVED}
        ),
        summary="Start finding the frames of painted images; the finished task lists them as `located`",
    )
    def locate(user: User, body: JsonBody) -> dict[str, Any]:
        fields, choices = split_request(body, ("source", "likely", "saved"))
        source = service.sources.find(user, fields["source"], choices)
        if not choices.painted:
            raise ConfigError("painted must be a list of uploads")
        times = {name: _parse_times(fields.get(name, []), name) for name in ("likely", "saved")}
        return service.task_json(service.start_round_trip(user, "locating", source, choices, **times))


def _parse_times(times: object, name: str) -> list[float]:
    if not isinstance(times, list):
        raise ConfigError(f"{name} must be a list of times in seconds, got {times!r}")
    return [parse_time(time, name) for time in times]
