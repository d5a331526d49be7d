"""Routes for the round trip through an image editor: sheets, prompts, and the images that come back."""

from __future__ import annotations

from typing import Annotated, Any

from fastapi import APIRouter, Depends
from pydantic import Field

from scenivid.errors import ConfigError
from scenivid.keyframes.sheets.prompts import FRAME_PROMPTS, SHEET_PROMPTS
from scenivid.options import MAX_SUGGESTED
from scenivid.ui.api.messages import JOB_OPTIONS, JobBody, Seconds, User
from scenivid.ui.service import UiService

_TRIM = {name: JOB_OPTIONS[name] for name in ("start", "duration", "end")}
_IMAGES = JOB_OPTIONS["painted"] | {"description": "uploads with redrawn sheets or single frames"}


class _SheetsBody(JobBody):
    option_schemas = _TRIM
    count: int | None = Field(None, ge=1, le=MAX_SUGGESTED, description="the number of panels")


class _KeyframesBody(JobBody):
    option_schemas = _TRIM | {"painted": _IMAGES}
    likely: list[Seconds] = Field(
        [],
        description="times of the single frames that were exported, the latest first; one is used unless the"
        " image clearly shows another frame",
    )
    saved: list[Seconds] = Field(
        [],
        description="the same, but one is used unless the image states another time or shows another scene;"
        " with more images than times, they count as `likely`",
    )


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
        openapi_extra=_SheetsBody.openapi(),
        summary="Start putting a video's key poses on sheets; the finished task lists them as `sheets`",
    )
    def sheets(user: User, body: Annotated[_SheetsBody, Depends(_SheetsBody.read)]) -> dict[str, Any]:
        choices = body.choices()
        source = service.sources.find(user, body.source, choices)
        return service.task_json(service.start_round_trip(user, "sheets", source, choices, count=body.count))

    @router.post(
        "/keyframes",
        status_code=202,
        openapi_extra=_KeyframesBody.openapi(),
        summary="Start finding the frames of painted images; the finished task lists them as `located`",
    )
    def locate(user: User, body: Annotated[_KeyframesBody, Depends(_KeyframesBody.read)]) -> dict[str, Any]:
        choices = body.choices()
        source = service.sources.find(user, body.source, choices)
        if not choices.painted:
            raise ConfigError("painted must be a list of uploads")
        times = {"likely": body.likely, "saved": body.saved}
        return service.task_json(service.start_round_trip(user, "locating", source, choices, **times))
