"""Routes for uploads, either in one request or in chunks that resume after a lost connection."""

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
from scenivid.ui.api.messages import FLAG, TEXT, JsonBody, file_body, json_body, user_of
from scenivid.ui.disk import in_use
from scenivid.ui.service import UiService
from scenivid.ui.storage import UPLOAD


def add_uploads(router: APIRouter, service: UiService) -> None:
    """Add the routes below /uploads."""
    storage, sources = service.storage, service.sources
    generations: defaultdict[str, int] = defaultdict(int)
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
    def start(request: Request, body: JsonBody) -> dict[str, Any]:
        name, size = body.get("name"), body.get("size")
        if not isinstance(name, str):
            raise ConfigError("name and size (in bytes) are required")
        if body.get("painting"):
            uploads.check_keyframe(name, size)  # type: ignore[arg-type]
        started = uploads.begin(storage, user_of(request), name, size)  # type: ignore[arg-type]
        return started.as_json()

    @router.get(
        "/uploads/{number}", summary="Get the progress of an upload, or the properties of a finished one"
    )
    def status(number: str, request: Request) -> dict[str, Any]:
        user = user_of(request)
        try:
            return uploads.find(storage, user, number).as_json()
        except InputError:
            return sources.find(user, f"{UPLOAD}{number}").as_json()

    @router.patch(
        "/uploads/{number}",
        openapi_extra=file_body(),
        summary="Upload a chunk; ?at=… is its offset in bytes",
    )
    async def upload_chunk(number: str, at: int, request: Request) -> Any:
        user = user_of(request)
        generations[number] += 1
        generation = generations[number]
        async with locks[number]:  # the rest of a lost connection's chunk may still be arriving
            upload = uploads.find(storage, user, number)
            if at != upload.received:
                return JSONResponse(
                    {"error": "wrong offset: continue at `received`", **upload.as_json()}, 409
                )
            try:
                await _receive(
                    request, upload.part, lambda: generations[number] == generation, upload.size - at
                )
            except ClientDisconnect:
                return Response(status_code=499)
            if upload.received < upload.size:
                return upload.as_json()
            return await _finish_upload(service, user, upload.name, upload.complete())

    @router.delete("/uploads/{number}", status_code=204, summary="Delete an upload that is not in use")
    def delete(number: str, request: Request) -> None:
        user = user_of(request)
        try:
            part = uploads.find(storage, user, number).part
        except InputError:
            part = sources.find(user, f"{UPLOAD}{number}").path
            if part in in_use(storage, service.queue):
                raise ConfigError(
                    f"{part.name} is used by a job or a saved style: delete that first"
                ) from None
        generations[number] += 1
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
        await run_in_threadpool(uploads.check_disk_space, storage, user, length)
        source, part = sources.begin_upload(user, name)
        try:
            await _receive(request, part)
        except ClientDisconnect:
            sources.drop_upload(part)
            return Response(status_code=499)
        except BaseException:
            sources.drop_upload(part)
            raise
        return await _finish_upload(service, user, source, part)


async def _finish_upload(service: UiService, user: str, name: str, part: Path) -> Response:
    """Answer with the properties of a complete upload, or delete it if it is neither a video nor an image."""
    try:
        properties = await run_in_threadpool(
            lambda: service.sources.finish_upload(user, name, part).as_json()
        )
    except InputError as exc:
        return JSONResponse({"error": str(exc)}, 422)
    return JSONResponse(properties, 201)


async def _receive(
    request: Request, part: Path, is_current: Any = lambda: True, max_bytes: int | None = None
) -> None:
    """Stream the body to the end of `part`, until `is_current` reports that a newer request took over."""
    try:
        async with await anyio.open_file(part, "ab") as file:
            async for chunk in request.stream():
                if not is_current():
                    return
                if max_bytes is not None:
                    if len(chunk) > max_bytes:
                        raise ConfigError("the upload is larger than its announced size")
                    max_bytes -= len(chunk)
                await file.write(chunk)
    except OSError as exc:
        raise OutputError(f"the file can't be stored: {exc.strerror or exc}") from exc
