"""Previews: a frame at once, a few seconds as they are painted."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable
from typing import Any, Literal

from fastapi import APIRouter, Request
from fastapi.responses import Response
from starlette.concurrency import run_in_threadpool

from scenivid.errors import InputError
from scenivid.ui.api.messages import inline_file, json_object, parse_time, read_body, read_json, user_of
from scenivid.ui.api.schemas import FLAG, JOB_OPTIONS, SECONDS, SOURCE, file_body, json_body
from scenivid.ui.choices import Choices
from scenivid.ui.cuts import LONGEST_S, cuts_between
from scenivid.ui.face_models import FaceModels
from scenivid.ui.service import UiService, split_request
from scenivid.ui.sources import poster_at
from scenivid.ui.storage import strip_folders
from scenivid.ui.work.background import BackgroundTask
from scenivid.ui.work.moving_files import frame_file

_SIZES = ("thumbnail", "small", "whole")
"""Of a still, in place of the usual one."""
_MAX_CAMERA_BYTES = 2**21
"""Bytes of a camera frame, at most."""


async def _start_task(
    request: Request, studio: UiService, begin: Callable[..., BackgroundTask]
) -> dict[str, Any]:
    """Have something made of a moment of a source: `begin` is `UiService.moving` or its like."""
    own, choices = split_request(await read_json(request), ("source", "at", "watched"))
    user, at = user_of(request), parse_time(own.get("at", 0))

    def task() -> dict[str, Any]:
        source = studio.sources.find(user, own["source"])
        return studio.shown_task(begin(user, source, at, choices, bool(own.get("watched"))))

    return await run_in_threadpool(task)


def add_previews(router: APIRouter, studio: UiService) -> None:
    """Add the routes below /stills, /live, /cuts, /previews and /models."""
    faces = FaceModels()
    router.get("/models/faces", summary="State of the face models: missing, downloading, failed or ready")(
        faces.status
    )
    router.post("/models/faces", status_code=202, summary="Start downloading the face models")(faces.download)

    @router.post(
        "/stills",
        openapi_extra=json_body(
            {"source": SOURCE},
            {"at": SECONDS, "before": FLAG, **{name: FLAG for name in _SIZES}, **JOB_OPTIONS},
        ),
        summary="Stylize one frame (JPEG); `before` returns the source frame",
    )
    async def still(request: Request) -> Response:
        own, choices = split_request(await read_json(request), ("source", "at", "before", *_SIZES))
        user = user_of(request)
        source = await run_in_threadpool(studio.sources.find, user, own["source"])
        at = parse_time(own["at"]) if "at" in own else await run_in_threadpool(poster_at, source.path)
        files = await run_in_threadpool(studio.files, user, choices)
        sizes = {name: bool(own.get(name)) for name in _SIZES}
        asked = studio.stills.ask(user, source, at, choices, files=files, **sizes)
        found = await asyncio.wrap_future(asked)
        notes = [strip_folders(note, *(path.parent for path in files.values())) for note in found.notes]
        content = found.before if own.get("before") else found.after
        return Response(content, media_type="image/jpeg", headers={"Scenivid-Notes": json.dumps(notes)})

    @router.post(
        "/live",
        openapi_extra=file_body(),
        summary="Stylize a camera frame (JPEG to JPEG); ?options= is a JSON object with the options of a job",
    )
    async def live(request: Request, options: str = "{}") -> Response:
        image = await read_body(request, _MAX_CAMERA_BYTES)
        choices = await run_in_threadpool(Choices.of, json_object(options, "options"))
        files = await run_in_threadpool(studio.files, user_of(request), choices)
        stylized = await asyncio.wrap_future(studio.stills.live(image, choices, files))
        return Response(stylized, media_type="image/jpeg")

    @router.get("/cuts", summary=f"Find the scene cuts between two times, at most {LONGEST_S:g} s apart")
    def cuts(source: str, start: float, end: float, request: Request) -> dict[str, list[float]]:
        found = studio.sources.find(user_of(request), source)
        return {"cuts": cuts_between(found, parse_time(start), parse_time(end))}

    @router.get("/stills/{token}/{which}", summary="Get a recently stylized frame")
    def made(token: str, which: str, request: Request) -> Response:
        found = studio.stills.fetch(user_of(request), token)
        content = found.before if which == "before" else found.after
        return Response(content, media_type="image/jpeg", headers={"Cache-Control": "private, max-age=3600"})

    @router.post(
        "/previews",
        status_code=202,
        openapi_extra=json_body({"source": SOURCE}, {"at": SECONDS, "watched": FLAG, **JOB_OPTIONS}),
        summary="Start a five-second preview with and without deflickering",
    )
    async def moving(request: Request) -> dict[str, Any]:
        return await _start_task(request, studio, studio.moving)

    @router.get("/previews/{number}", summary="Get the status of a preview or another background task")
    def status(number: str, request: Request) -> dict[str, Any]:
        return studio.shown_task(studio.tasks.get(user_of(request), number))

    @router.post("/previews/{number}/cancel", summary="Cancel a background task")
    def cancel(number: str, request: Request) -> dict[str, Any]:
        return studio.shown_task(studio.tasks.cancel(user_of(request), number))

    @router.get(
        "/previews/{number}/{way}/{frame}",
        summary="Get a frame of a preview as soon as it is ready, counted from 0 (JPEG)",
    )
    def frame(
        number: str, way: Literal["source", "with", "without"], frame: int, request: Request
    ) -> Response:
        task = studio.tasks.get(user_of(request), number)
        return inline_file(frame_file(task.folder, way, frame))

    @router.get(
        "/previews/{number}/{which}", summary="Get a finished preview: 'source', 'with' or 'without' (MP4)"
    )
    def video(number: str, which: str, request: Request) -> Response:
        task = studio.tasks.get(user_of(request), number)
        if which not in ("source", "with", "without") or (task.kind, task.state) != ("moving", "done"):
            raise InputError(f"this preview has no {which!r} video yet")
        return inline_file(task.folder / f"{which}.mp4")
