"""Routes for the round trip through an image editor: sheets, prompts, and the images that come back."""

from __future__ import annotations

from typing import Any

from fastapi import APIRouter

from scenivid.errors import ConfigError
from scenivid.keyframes.sheets.prompts import SHEET_PROMPTS
from scenivid.ui.api.messages import SECONDS, SOURCE, SOURCES, JsonBody, User, json_body, parse_time
from scenivid.ui.service import UiService, split_request

_TRIM = {"start": SECONDS, "duration": SECONDS}
_IMAGES = SOURCES | {"description": "uploads with redrawn sheets or single frames"}
_LIKELY = {"type": "array", "items": SECONDS, "description": "times of the single frames that were exported"}


def add_round_trip(router: APIRouter, service: UiService) -> None:
    """Add the routes below /sheets and /keyframes."""

    @router.get("/sheets/prompts", summary="List prompts that ask an image editor to redraw a sheet")
    def prompts() -> dict[str, str]:
        return dict(SHEET_PROMPTS)

    @router.post(
        "/sheets",
        status_code=202,
        openapi_extra=json_body({"source": SOURCE}, _TRIM),
        summary="Start putting a video's key poses on sheets; the finished task lists them as `sheets`",
    )
    def sheets(user: User, body: JsonBody) -> dict[str, Any]:
        fields, choices = split_request(body, ("source",))
        source = service.sources.find(user, fields["source"])
        return service.task_json(service.start_round_trip(user, "sheets", source, choices))

    @router.post(
        "/keyframes",
        status_code=202,
        openapi_extra=json_body({"source": SOURCE, "painted": _IMAGES}, _TRIM | {"likely": _LIKELY}),
        summary="Start finding the frames of painted images; the finished task lists them as `located`",
    )
    def locate(user: User, body: JsonBody) -> dict[str, Any]:
        fields, choices = split_request(body, ("source", "likely"))
        source = service.sources.find(user, fields["source"])
        if not choices.painted or any(time is not None for time in choices.keyframe_times):
            raise ConfigError("painted must be a list of uploads, without times")
        if not isinstance(likely := fields.get("likely", []), list):
            raise ConfigError(f"likely must be a list of times in seconds, got {likely!r}")
        times = [parse_time(time, "likely") for time in likely]
        return service.task_json(service.start_round_trip(user, "locating", source, choices, times))
