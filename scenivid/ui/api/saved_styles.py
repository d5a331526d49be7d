"""Routes that save, list, download and delete a user's styles."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from typing import Annotated, Any

from fastapi import APIRouter, Depends
from fastapi.responses import FileResponse, Response
from starlette.concurrency import run_in_threadpool

from scenivid.ui import saved_styles
from scenivid.ui.api.messages import FrameBody, User, attachment, inline_file
from scenivid.ui.service import UiService
from scenivid.ui.storage import clean_name


class _StyleBody(FrameBody):
    name: str | None = None


def add_saved_styles(router: APIRouter, service: UiService) -> None:
    """Add the routes below /looks."""
    storage = service.storage

    @router.get("/looks", summary="List your saved styles")
    def list_styles(user: User) -> list[dict[str, Any]]:
        return [saved.as_json() for saved in saved_styles.load_all(storage, user)]

    @router.post(
        "/looks",
        status_code=201,
        openapi_extra=_StyleBody.openapi(),
        summary="Save a style: a name, options, and the frame for its thumbnail",
    )
    async def save(user: User, body: Annotated[_StyleBody, Depends(_StyleBody.read)]) -> dict[str, Any]:
        choices = body.choices()
        source = await run_in_threadpool(service.sources.find, user, body.source, choices)
        choices = replace(choices, mask=None, quality=None)  # these are not part of a style
        files = await run_in_threadpool(service.files, user, choices)
        still = await asyncio.wrap_future(
            service.stills.submit(user, source, body.at, choices, small=True, files=files)
        )
        name = body.name or ""
        saved = await run_in_threadpool(saved_styles.save, storage, user, name, choices, still.after)
        return saved.as_json()

    @router.delete(
        "/looks/{number}",
        status_code=204,
        summary="Delete a saved style; with ?undo=true it can be restored until the next one is deleted",
    )
    def delete(number: str, user: User, undo: bool = False) -> None:
        saved_styles.delete(storage, user, number, undo)

    @router.post("/looks/{number}/restore", summary="Restore a deleted style")
    def restore(number: str, user: User) -> dict[str, Any]:
        return saved_styles.restore(storage, user, number).as_json()

    @router.get("/looks/{number}/picture", summary="Get the thumbnail of a saved style")
    def thumbnail(number: str, user: User) -> Response:
        return inline_file(saved_styles.file_of(storage, user, number, ".jpg"))

    @router.get(
        "/looks/{number}/file",
        summary="Download a saved style as TOML, with the option names of the command line",
    )
    def file(number: str, user: User) -> Response:
        path = saved_styles.file_of(storage, user, number, ".toml")
        name = next(saved.name for saved in saved_styles.load_all(storage, user) if saved.id == number)
        headers = attachment(clean_name(f"{name}.toml"))
        return FileResponse(path, media_type="application/toml", headers=headers)

    @router.get(
        "/looks/{number}/style",
        summary="Download a saved style for --style; a ZIP archive if it includes images",
    )
    def style(number: str, user: User) -> Response:
        name, content = saved_styles.style_download(storage, user, number)
        return Response(
            content, media_type=f"application/{name.rpartition('.')[2]}", headers=attachment(name)
        )
