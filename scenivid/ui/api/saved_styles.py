"""Routes that save, list, download and delete a user's styles."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from typing import Any

from fastapi import APIRouter, Request
from fastapi.responses import FileResponse, Response
from starlette.concurrency import run_in_threadpool

from scenivid.ui import saved_styles
from scenivid.ui.api.messages import (
    JOB_OPTIONS,
    SECONDS,
    SOURCE,
    TEXT,
    attachment,
    inline_file,
    json_body,
    parse_time,
    read_json,
    user_of,
)
from scenivid.ui.service import UiService, split_request
from scenivid.ui.storage import clean_name


def add_saved_styles(router: APIRouter, service: UiService) -> None:
    """Add the routes below /looks."""
    storage = service.storage

    @router.get("/looks", summary="List your saved styles")
    def list_styles(request: Request) -> list[dict[str, Any]]:
        return [saved.as_json() for saved in saved_styles.load_all(storage, user_of(request))]

    @router.post(
        "/looks",
        status_code=201,
        openapi_extra=json_body({"source": SOURCE}, {"at": SECONDS, "name": TEXT, **JOB_OPTIONS}),
        summary="Save a style: a name, options, and the frame for its thumbnail",
    )
    async def save(request: Request) -> dict[str, Any]:
        fields, choices = split_request(await read_json(request), ("source", "at", "name"))
        user, at = user_of(request), parse_time(fields.get("at", 0))
        source = await run_in_threadpool(service.sources.find, user, fields["source"])
        choices = replace(choices, mask=None, quality=None)  # these are not part of a style
        files = await run_in_threadpool(service.files, user, choices)
        still = await asyncio.wrap_future(
            service.stills.submit(user, source, at, choices, small=True, files=files)
        )
        name = str(fields.get("name") or "")
        return (
            await run_in_threadpool(saved_styles.save, storage, user, name, choices, still.after)
        ).as_json()

    @router.delete("/looks/{number}", status_code=204, summary="Delete a saved style")
    def delete(number: str, request: Request) -> None:
        saved_styles.delete(storage, user_of(request), number)

    @router.get("/looks/{number}/picture", summary="Get the thumbnail of a saved style")
    def thumbnail(number: str, request: Request) -> Response:
        return inline_file(saved_styles.file_of(storage, user_of(request), number, ".jpg"))

    @router.get(
        "/looks/{number}/file",
        summary="Download a saved style as TOML, with the option names of the command line",
    )
    def file(number: str, request: Request) -> Response:
        user = user_of(request)
        path = saved_styles.file_of(storage, user, number, ".toml")
        name = next(saved.name for saved in saved_styles.load_all(storage, user) if saved.id == number)
        headers = attachment(clean_name(f"{name}.toml"))
        return FileResponse(path, media_type="application/toml", headers=headers)

    @router.get(
        "/looks/{number}/style",
        summary="Download a saved style for --style; a ZIP archive if it includes images",
    )
    def style(number: str, request: Request) -> Response:
        name, content = saved_styles.style_download(storage, user_of(request), number)
        return Response(
            content, media_type=f"application/{name.rpartition('.')[2]}", headers=attachment(name)
        )
