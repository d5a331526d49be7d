"""Frames to paint over, and the painted ones, which their film follows."""

from __future__ import annotations

from fractions import Fraction
from typing import Any
from urllib.parse import quote

from fastapi import APIRouter, Request
from fastapi.responses import Response

from scenivid.engine.settings import StylizeSettings
from scenivid.keyframes.frame import frame_at, name_for, png
from scenivid.ui.api.answers import seconds, user_of
from scenivid.ui.api.bodies import DIALS, FLAG, SECONDS, SOURCE, body
from scenivid.ui.api.previews import begun
from scenivid.ui.choices import exact
from scenivid.ui.studio import Studio


def add_painted(router: APIRouter, studio: Studio) -> None:
    """Add the routes /frames and /painted."""

    @router.get("/frames", summary="Download a frame to paint over (PNG)")
    def frame(source: str, request: Request, at: float = 0.0) -> Response:
        found = studio.sources.find(user_of(request), source)
        seen = frame_at(found.path, exact(seconds(at)) or Fraction(0), StylizeSettings())
        name = quote(name_for(found.path, seen.time))
        headers = {"Content-Disposition": f"attachment; filename*=UTF-8''{name}"}
        return Response(png(seen, found.path), media_type="image/png", headers=headers)

    @router.post(
        "/painted",
        status_code=202,
        openapi_extra=body(
            {"source": SOURCE, "painted": DIALS["painted"]},
            {"at": SECONDS, "minutes": DIALS["minutes"], "paint": DIALS["paint"], "watched": FLAG},
        ),
        summary="Propagate painted keyframes; stills and previews are available once `followed` is true",
    )
    async def follow(request: Request) -> dict[str, Any]:
        return await begun(request, studio, studio.learning)
