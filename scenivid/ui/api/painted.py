"""Frames to paint over, and the painted ones, which their film follows."""

from __future__ import annotations

from fractions import Fraction
from typing import Any
from urllib.parse import quote

from fastapi import APIRouter, Request
from fastapi.responses import Response

from scenivid.engine.settings import StylizeSettings
from scenivid.keyframes.frame import encode_png, frame_file_name, read_frame
from scenivid.ui.api.messages import parse_time, user_of
from scenivid.ui.api.previews import _start_task
from scenivid.ui.api.schemas import FLAG, JOB_OPTIONS, SECONDS, SOURCE, json_body
from scenivid.ui.choices import exact_time
from scenivid.ui.service import UiService


def add_painted(router: APIRouter, studio: UiService) -> None:
    """Add the routes /frames and /painted."""

    @router.get("/frames", summary="Download a frame to paint over (PNG)")
    def frame(source: str, request: Request, at: float = 0.0) -> Response:
        found = studio.sources.find(user_of(request), source)
        seen = read_frame(found.path, exact_time(parse_time(at)) or Fraction(0), StylizeSettings())
        name = quote(frame_file_name(found.path, seen.time))
        headers = {"Content-Disposition": f"attachment; filename*=UTF-8''{name}"}
        return Response(encode_png(seen, found.path), media_type="image/png", headers=headers)

    @router.post(
        "/painted",
        status_code=202,
        openapi_extra=json_body(
            {"source": SOURCE, "painted": JOB_OPTIONS["painted"]},
            {
                "at": SECONDS,
                "minutes": JOB_OPTIONS["minutes"],
                "paint": JOB_OPTIONS["paint"],
                "watched": FLAG,
            },
        ),
        summary="Propagate painted keyframes; stills and previews are available once `followed` is true",
    )
    async def follow(request: Request) -> dict[str, Any]:
        return await _start_task(request, studio, studio.learning)
