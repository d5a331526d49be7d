"""The HTTP API. All bodies are JSON except for files, and an error is `{"error": "one line"}`."""

from __future__ import annotations

import io
from dataclasses import asdict
from typing import Annotated, Any

import segno
from fastapi import APIRouter, Depends, FastAPI, Request
from fastapi.exceptions import RequestValidationError
from fastapi.responses import JSONResponse, Response
from pydantic import Field

from scenivid.errors import ConfigError, InputError, OutputError, ScenividError, one_line
from scenivid.machine.addresses import lan_url
from scenivid.ui.api.jobs import add_jobs
from scenivid.ui.api.messages import Body, JobBody, User, describe_errors
from scenivid.ui.api.objects import add_objects
from scenivid.ui.api.previews import add_previews
from scenivid.ui.api.round_trip import add_round_trip
from scenivid.ui.api.saved_styles import add_saved_styles
from scenivid.ui.api.uploads import add_uploads
from scenivid.ui.choices import Choices
from scenivid.ui.disk import free_space, usage
from scenivid.ui.error_hints import explain_error
from scenivid.ui.service import UiService, style_cards

_METHODS = ["GET", "POST", "PUT", "DELETE", "PATCH"]
_STATUS: list[tuple[type[Exception], int]] = [(ConfigError, 422), (InputError, 404), (OutputError, 507)]


class _FreeBody(Body):
    keep: list[str] = Field([], description="names of sources")


def add_api(app: FastAPI, service: UiService, host: str, key: str | None) -> None:
    """Add the routes below /api. The server listens on `host`; `key` is None unless phones can reach it."""
    router = APIRouter(prefix="/api")
    app.state.sources = service.sources  # for `JobBody`

    @router.get("/styles", summary="List the installed styles")
    def styles() -> list[dict[str, Any]]:
        return style_cards()

    @router.get("/sources", summary="Get the properties of a source: ?source=upload:… or a path")
    def describe(user: User, source: str) -> dict[str, Any]:
        return service.sources.find(user, source, Choices()).as_json()

    @router.get("/here", summary="Get the configuration of this server")
    def configuration(request: Request, user: User) -> dict[str, Any]:
        service.storage.jobs(user)  # creates the user's folder, which makes their link valid
        folders = [str(folder) for folder in service.sources.folders]
        return {
            "folders": folders,
            "link": request.state.link,
            "phone": _phone_address(request, host, key),
        }

    @router.get("/kernels", summary="Get the progress of the first start's compilation: 0 to 1, or null")
    def kernels() -> dict[str, float | None]:
        return {"progress": service.precompiler.progress}

    @router.get("/phone.svg", summary="Get the address for phones as a QR code")
    def phone(request: Request) -> Response:
        address = _phone_address(request, host, key)
        if address is None:
            raise InputError(
                "the server is only reachable from this machine: start it with `scenivid ui --phone`"
            )
        return Response(_qr_svg(address), media_type="image/svg+xml", headers={"Cache-Control": "no-store"})

    @router.post(
        "/command", openapi_extra=JobBody.openapi(), summary="Get the command line for a source and options"
    )
    def command(user: User, body: Annotated[JobBody, Depends(JobBody.read)]) -> dict[str, Any]:
        return service.command(user, body.source, body.choices(is_job=True))

    @router.get("/disk", summary="Get the disk space used by your files, and the free space")
    def disk(user: User) -> dict[str, Any]:
        return asdict(usage(service.storage, service.queue, user))

    @router.post(
        "/disk/free",
        openapi_extra=_FreeBody.openapi(),
        summary="Delete unused uploads, except the sources in `keep`",
    )
    def free(user: User, body: Annotated[_FreeBody, Depends(_FreeBody.read)]) -> dict[str, Any]:
        left = free_space(service.storage, service.queue, user, body.keep)
        service.stills.forget_deleted()
        return asdict(left)

    add_uploads(router, service)
    add_jobs(router, service)
    add_previews(router, service)
    add_objects(router, service)
    add_round_trip(router, service)
    add_saved_styles(router, service)

    @router.api_route("/{rest:path}", methods=_METHODS, include_in_schema=False)
    def unknown_route(rest: str) -> None:
        raise InputError(f"no route /api/{rest}; /api/openapi.json lists the routes")

    app.include_router(router)
    app.add_exception_handler(ScenividError, _error_response)
    app.add_exception_handler(RequestValidationError, _validation_response)


def _phone_address(request: Request, host: str, key: str | None) -> str | None:
    """Return the URL for another device of the requesting user, or None if the server is local only."""
    if key is None:
        return None
    path = (request.state.link or f"/{key}").removeprefix("/") + "/"
    server = request.scope.get("server") or ("", 0)
    url = lan_url(host, server[1] or 0, path)
    if url is None:  # behind a proxy, the request carries the public host name
        url = f"{request.headers.get('x-forwarded-proto', 'http')}://{request.headers['host']}/{path}"
    return url


def _qr_svg(address: str) -> bytes:
    file = io.BytesIO()
    segno.make(address, error="m", micro=False).save(file, kind="svg", border=3, xmldecl=False, light="#fff")
    return file.getvalue()


async def _validation_response(request: Request, exc: Exception) -> Response:
    assert isinstance(exc, RequestValidationError)
    return JSONResponse({"error": describe_errors(exc.errors())}, 422)


async def _error_response(request: Request, exc: Exception) -> Response:
    status = next((status for kind, status in _STATUS if isinstance(exc, kind)), 400)
    problem = explain_error(one_line(exc))
    offers = {"offers": problem.offers} if problem.offers else {}
    return JSONResponse({"error": problem.text, **offers}, status)
