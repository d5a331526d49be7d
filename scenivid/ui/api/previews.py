"""Routes for previews: single frames, camera frames, scene cuts, short videos and painted keyframes."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable
from dataclasses import replace
from fractions import Fraction
from functools import partial
from typing import Annotated, Any, Literal

from fastapi import APIRouter, Depends, Request
from fastapi.responses import Response
from pydantic import Field
from starlette.concurrency import run_in_threadpool

from scenivid.engine.configuration import read_configured
from scenivid.engine.preview.cuts import MAX_CUT_SEARCH_S, cuts_between
from scenivid.engine.resume.model_files import allow_face_models
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import InputError
from scenivid.keyframes.frame import encode_png, frame_file_name, read_frame, resize_image
from scenivid.notes import note_code
from scenivid.pixels import interleave
from scenivid.ui.api.messages import (
    JOB_OPTIONS,
    Flag,
    FrameBody,
    JobBody,
    QueryTime,
    Seconds,
    User,
    attachment,
    file_body,
    inline_file,
    json_object,
    read_body,
)
from scenivid.ui.api.times import resolve_request
from scenivid.ui.cast import add_point
from scenivid.ui.choices import Choices, exact_time
from scenivid.ui.service import UiService
from scenivid.ui.stills import LEAD_IN_WAIT_S
from scenivid.ui.storage import strip_folders
from scenivid.ui.work.background import BackgroundTask
from scenivid.ui.work.preview import VARIANTS, frame_file
from scenivid.ui.work.propagation import PROPAGATION_OPTIONS

_SIZES = ("thumbnail", "small", "whole", "background")
"""Flags that select another size or priority of a still; see `StillRenderer.still`."""
_PAINTED_OPTIONS = {name: JOB_OPTIONS[name] for name in ("painted", *PROPAGATION_OPTIONS)}
_MAX_CAMERA_BYTES = 2**21


class _StillBody(JobBody):
    at: Seconds | None = None
    before: Flag = False
    wait: Seconds = Field(
        LEAD_IN_WAIT_S,
        description="seconds to wait for the analysis of the shot up to this frame. If the header"
        " Scenivid-Lead-In is below 1, sky and exposure are provisional: repeat the request to continue.",
    )
    thumbnail: Flag = False
    small: Flag = False
    whole: Flag = False
    background: Flag = False


class _TaskBody(FrameBody):
    watched: Flag = False


class _PreviewBody(_TaskBody):
    draft: Flag = False


class _PaintedBody(_TaskBody):
    option_schemas = _PAINTED_OPTIONS


class _FacesBody(FrameBody):
    identify: Flag = Field(False, description="wait for the survey, so that each face has its `character`")


class _CastBody(JobBody):
    point: str | None = Field(None, description="one more face to identify, as X%,Y%@TIME")


def _start_task(
    user: str, body: _TaskBody, service: UiService, start: Callable[..., BackgroundTask]
) -> dict[str, Any]:
    """Call `start` with the request's source, time and options; return the new task's status for JSON."""
    choices = body.choices()
    source = service.sources.find(user, body.source, choices)
    return service.task_json(start(user, source, body.at, choices, body.watched))


def add_previews(router: APIRouter, service: UiService) -> None:
    """Add the routes for single frames, times, cuts, previews, faces, keyframes and models."""
    faces = service.face_models
    states = "State of the face models: missing, downloading, failed or ready"
    router.get("/models/faces", summary=states)(faces.status)

    @router.post(
        "/models/faces",
        status_code=202,
        summary="Start downloading the face models; ?options=, as for /live, says which are needed",
    )
    def download(options: str = "{}") -> dict[str, str | None]:
        settings = Choices.from_json(json_object(options, "options")).settings()
        return faces.download(allow_face_models(settings))

    @router.post(
        "/stills",
        openapi_extra=_StillBody.openapi(),
        summary="Stylize one frame (JPEG); `before` returns the source frame",
    )
    async def still(user: User, body: Annotated[_StillBody, Depends(_StillBody.read)]) -> Response:
        choices = body.choices()
        source = await run_in_threadpool(service.sources.find, user, body.source, choices)
        at = await run_in_threadpool(source.find_poster_time) if body.at is None else body.at
        files = await run_in_threadpool(service.files, user, choices)
        sizes = {name: getattr(body, name) for name in _SIZES}
        wait_s = min(body.wait, LEAD_IN_WAIT_S)
        future = service.stills.submit(user, source, at, choices, files=files, wait_s=wait_s, **sizes)
        rendered = await asyncio.wrap_future(future)
        if not (body.before or body.thumbnail or body.small or body.background):
            service.warm_up(source, at, choices, files)
        notes = [strip_folders(note, *(path.parent for path in files.values())) for note in rendered.notes]
        content = rendered.before if body.before else rendered.after
        codes = [note_code(note) for note in notes]
        headers = {
            "Scenivid-Notes": json.dumps(notes),
            "Scenivid-Note-Codes": json.dumps(codes),
            "Scenivid-Lead-In": str(rendered.lead_in),
        }
        return Response(content, media_type="image/jpeg", headers=headers)

    @router.post(
        "/live",
        openapi_extra=file_body(),
        summary="Stylize a camera frame (JPEG to JPEG); ?options= is a JSON object with the options of a job",
    )
    async def live(request: Request, user: User, options: str = "{}") -> Response:
        image = await read_body(request, _MAX_CAMERA_BYTES)
        choices = await run_in_threadpool(Choices.from_json, json_object(options, "options"))
        files = await run_in_threadpool(service.files, user, choices)
        stylized = await asyncio.wrap_future(service.stills.live(image, choices, files))
        return Response(stylized, media_type="image/jpeg")

    @router.get("/times", summary="Convert a frame number or a timecode to seconds, as `start` does")
    def convert_time(source: str, at: QueryTime, user: User) -> dict[str, float]:
        return {"seconds": resolve_request(service.sources, user, source, {"at": at})["at"]}

    @router.get(
        "/cuts", summary=f"Find the scene cuts between two times, at most {MAX_CUT_SEARCH_S:g} s apart"
    )
    def cuts(source: str, start: QueryTime, end: QueryTime, user: User) -> dict[str, list[float]]:
        start_s, end_s = resolve_request(service.sources, user, source, {"at": [start, end]})["at"]
        file = service.sources.find(user, source, Choices())
        return {"cuts": cuts_between(file, start_s, end_s, read_configured(["lut"]).get("lut"))}

    @router.post(
        "/previews",
        status_code=202,
        openapi_extra=_PreviewBody.openapi(),
        summary="Start a five-second preview with and without deflickering",
    )
    def preview(user: User, body: Annotated[_PreviewBody, Depends(_PreviewBody.read)]) -> dict[str, Any]:
        start = partial(service.start_preview, draft=body.draft)
        return _start_task(user, body, service, start)

    @router.get("/previews/{number}", summary="Get the status of a preview or another background task")
    def status(number: str, user: User) -> dict[str, Any]:
        return service.task_json(service.tasks.get(user, number))

    @router.post("/previews/{number}/cancel", summary="Cancel a background task")
    def cancel(number: str, user: User) -> dict[str, Any]:
        return service.task_json(service.tasks.cancel(user, number))

    @router.get(
        "/previews/{number}/{way}/{frame}",
        summary="Get a frame of a preview as soon as it is ready, counted from 0 (JPEG)",
    )
    def frame(number: str, way: Literal["source", "with", "without"], frame: int, user: User) -> Response:
        task = service.tasks.get(user, number)
        return inline_file(frame_file(task.folder, way, frame))

    @router.get(
        "/previews/{number}/{which}", summary="Get a finished preview: 'source', 'with' or 'without' (MP4)"
    )
    def video(number: str, which: str, user: User) -> Response:
        task = service.tasks.get(user, number)
        if which not in VARIANTS or (task.kind, task.state) != ("moving", "done"):
            raise InputError(f"this preview has no {which!r} video yet")
        return inline_file(task.folder / f"{which}.mp4")

    @router.post(
        "/faces",
        openapi_extra=_FacesBody.openapi(),
        summary="Find the faces in a frame, for `character` and `keep_face`",
    )
    def find_faces(user: User, body: Annotated[_FacesBody, Depends(_FacesBody.read)]) -> list[dict[str, Any]]:
        choices = body.choices()
        source = service.sources.find(user, body.source, choices)
        return service.stills.faces(source, body.at, choices, service.files(user, choices), body.identify)

    @router.post(
        "/cast",
        openapi_extra=_CastBody.openapi(),
        summary="List the people of a source; while `people` is null, repeat the request",
    )
    def list_cast(user: User, body: Annotated[_CastBody, Depends(_CastBody.read)]) -> dict[str, Any]:
        choices = body.choices()
        source = service.sources.find(user, body.source, choices)
        if body.point is not None:
            choices = add_point(choices, body.point)
        return {"people": service.stills.cast(source, choices, service.files(user, choices))}

    @router.get(
        "/frames", summary="Download a frame to paint over (PNG); ?options=, as for /live, stylizes it"
    )
    def export_frame(source: str, user: User, at: QueryTime = 0.0, options: str | None = None) -> Response:
        values = resolve_request(
            service.sources, user, source, {**json_object(options or "{}", "options"), "at": at}
        )
        at_s = values.pop("at")
        choices = Choices() if options is None else Choices.from_json(values)
        file = service.sources.find(user, source, choices)
        path, reading = file.path, file.reading
        settings = StylizeSettings(deinterlace=reading.deinterlace, fps=reading.rate_hz, order=reading.order)
        image = read_frame(path, exact_time(at_s) or Fraction(0), settings)
        if options is not None:
            stylized = service.stills.lossless(file, at_s, choices, service.files(user, choices))
            image = replace(image, image=resize_image(interleave(stylized.array[0]), image.image.shape[:2]))
        headers = attachment(frame_file_name(path, image.time))
        return Response(encode_png(image, path), media_type="image/png", headers=headers)

    @router.post(
        "/painted",
        status_code=202,
        openapi_extra=_PaintedBody.openapi(),
        summary="Propagate painted keyframes; stills and previews are available once `followed` is true",
    )
    def propagate(user: User, body: Annotated[_PaintedBody, Depends(_PaintedBody.read)]) -> dict[str, Any]:
        return _start_task(user, body, service, service.start_propagation)
