"""Files are brought: as one body, or piece by piece, going on after a lost connection."""

from __future__ import annotations

from collections import defaultdict
from pathlib import Path
from typing import Any

import anyio
from fastapi import APIRouter, Request
from fastapi.responses import JSONResponse, Response
from starlette.concurrency import run_in_threadpool
from starlette.requests import ClientDisconnect

from scenivid.errors import ConfigError, InputError, OutputError
from scenivid.ui import uploads
from scenivid.ui.api.messages import read_json, user_of
from scenivid.ui.api.schemas import FLAG, TEXT, file_body, json_body
from scenivid.ui.disk import in_use
from scenivid.ui.service import UiService
from scenivid.ui.storage import UPLOAD


def add_uploads(router: APIRouter, studio: UiService) -> None:
    """Add the routes below /uploads."""
    place, sources = studio.place, studio.sources
    turns: defaultdict[str, int] = defaultdict(int)
    locks: defaultdict[str, anyio.Lock] = defaultdict(anyio.Lock)

    @router.post(
        "/uploads",
        status_code=201,
        openapi_extra=json_body(
            {"name": TEXT, "size": {"type": "integer", "minimum": 1, "description": "bytes"}},
            {"painting": FLAG},
        ),
        summary="Start a resumable upload; fails if there is no disk space for it",
    )
    async def announce(request: Request) -> dict[str, Any]:
        values = await read_json(request)
        name, size = values.get("name"), values.get("size")
        if not isinstance(name, str):
            raise ConfigError("name and size (in bytes) are required")
        if values.get("painting"):
            uploads.check_keyframe(name, size)  # type: ignore[arg-type]
        begun = await run_in_threadpool(uploads.begin, place, user_of(request), name, size)  # type: ignore[arg-type]
        return begun.as_json()

    @router.get(
        "/uploads/{number}", summary="Get the progress of an upload, or the properties of a finished one"
    )
    def status(number: str, request: Request) -> dict[str, Any]:
        user = user_of(request)
        try:
            return uploads.find(place, user, number).as_json()
        except InputError:
            return sources.find(user, f"{UPLOAD}{number}").as_json()

    @router.patch(
        "/uploads/{number}",
        openapi_extra=file_body(),
        summary="Upload a chunk; ?at=… is its offset in bytes",
    )
    async def piece(number: str, at: int, request: Request) -> Any:
        user = user_of(request)
        turns[number] += 1
        turn = turns[number]
        async with locks[number]:  # of a connection that was lost, the rest may still be coming
            upload = uploads.find(place, user, number)
            if at != upload.received:
                return JSONResponse(
                    {"error": "wrong offset: continue at `received`", **upload.as_json()}, 409
                )
            try:
                await _receive(request, upload.part, lambda: turns[number] == turn, upload.size - at)
            except ClientDisconnect:
                return Response(status_code=499)
            if upload.received < upload.size:
                return upload.as_json()
            return await _finish_upload(studio, user, upload.name, upload.whole())

    @router.delete("/uploads/{number}", status_code=204, summary="Delete an upload that is not in use")
    def forget(number: str, request: Request) -> None:
        user = user_of(request)
        try:
            part = uploads.find(place, user, number).part
        except InputError:
            part = sources.find(user, f"{UPLOAD}{number}").path
            if part in in_use(place, studio.queue):
                raise ConfigError(
                    f"{part.name} is used by a job or a saved style: delete that first"
                ) from None
        turns[number] += 1
        sources.drop_upload(part)

    @router.put(
        "/uploads/{name:path}",
        status_code=201,
        openapi_extra=file_body(),
        summary="Upload a file as the request body",
    )
    async def upload(name: str, request: Request) -> Any:
        user = user_of(request)
        length = int(request.headers.get("content-length") or 0)
        await run_in_threadpool(uploads.check_disk_space, place, user, length)
        source, part = sources.begin_upload(user, name)
        try:
            await _receive(request, part)
        except ClientDisconnect:
            sources.drop_upload(part)
            return Response(status_code=499)
        except BaseException:
            sources.drop_upload(part)
            raise
        return await _finish_upload(studio, user, source, part)


async def _finish_upload(studio: UiService, user: str, name: str, part: Path) -> Response:
    """What the whole file is; of what is no video and no picture, nothing is kept."""
    try:
        found = await run_in_threadpool(lambda: studio.sources.finish_upload(user, name, part).as_json())
    except InputError as exc:
        return JSONResponse({"error": str(exc)}, 422)
    return JSONResponse(found, 201)


async def _receive(request: Request, part: Path, wanted: Any = lambda: True, most: int | None = None) -> None:
    """The body to the end of a file, a piece at a time: it is never in memory as a whole."""
    try:
        async with await anyio.open_file(part, "ab") as file:
            async for chunk in request.stream():
                if not wanted():
                    return
                if most is not None:
                    if len(chunk) > most:
                        raise ConfigError("the upload is larger than its announced size")
                    most -= len(chunk)
                await file.write(chunk)
    except OSError as exc:
        raise OutputError(f"the file can't be stored: {exc.strerror or exc}") from exc
