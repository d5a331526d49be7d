"""Routes that submit, query, cancel and delete jobs, and deliver their results."""

from __future__ import annotations

from functools import partial
from pathlib import Path
from typing import Annotated, Any, Literal

from fastapi import APIRouter, Depends, Query, Request
from fastapi.responses import FileResponse, Response, StreamingResponse
from pydantic import Field

from scenivid.engine.configuration import read_configured
from scenivid.engine.preview.cuts import check_entries
from scenivid.engine.shots.entries import read_entries
from scenivid.errors import ConfigError, InputError
from scenivid.exports.export import CHOICES, CROP_PATTERN, Export
from scenivid.ui.api.messages import JOB_OPTIONS, Body, JobBody, User, inline_file
from scenivid.ui.api.times import resolve_request
from scenivid.ui.archive import stream_zip, unique_names
from scenivid.ui.choices import Choices
from scenivid.ui.estimate import estimate, estimate_following, output_size
from scenivid.ui.export_preview import preview_export
from scenivid.ui.images import poster
from scenivid.ui.service import UiService
from scenivid.ui.sources import cached_probe
from scenivid.ui.work import latest_frame
from scenivid.ui.work.tasks import LAYOUTS, export_file

_EXPORT_FIELDS: dict[str, Any] = {name: {"enum": list(known)} for name, known in CHOICES.items()}
_EXPORT_FIELDS["crop"] = {"type": "string", "pattern": CROP_PATTERN}


class _EstimateBody(Body):
    option_schemas = JOB_OPTIONS
    sources: list[str] = Field(description="names of sources")


class _ExportBody(Body):
    option_schemas = _EXPORT_FIELDS


class _ComparisonBody(Body):
    way: Literal["wipe", "upright"]


def add_jobs(router: APIRouter, service: UiService) -> None:
    """Add the routes below /jobs."""
    queue = service.queue

    @router.post(
        "/jobs",
        status_code=201,
        openapi_extra=JobBody.openapi(),
        summary="Submit a job: a source and options; ?omits_objects=true notes that objects were left out"
        " because the style draws no cels",
    )
    def submit(
        user: User, body: Annotated[JobBody, Depends(JobBody.read)], omits_objects: bool = False
    ) -> dict[str, Any]:
        choices = body.choices(is_job=True)
        source = service.sources.find(user, body.source, choices)
        if entries := read_entries(choices.shots):
            check_entries(source, entries, source.title, read_configured(["lut"]).get("lut"))
        keyframe_files, files = service.keyframe_files(user, choices), service.files(user, choices)
        return queue.jobs.as_json(queue.submit(user, source, choices, keyframe_files, files, omits_objects))

    @router.post(
        "/estimate",
        openapi_extra=_EstimateBody.openapi(),
        summary="Estimate the frames and seconds of jobs for these `sources`, and the first one's size",
    )
    def estimate_jobs(
        user: User, body: Annotated[_EstimateBody, Depends(_EstimateBody.read)]
    ) -> dict[str, Any]:
        first_name = next(iter(body.sources), None)
        values = resolve_request(service.sources, user, first_name, body.options)
        choices = Choices.from_json(values, is_job=True)
        sources = [service.sources.find(user, name) for name in body.sources]
        measure = partial(service.stills.time_frame, files=service.files(user, choices))
        estimates = estimate(queue, sources, choices, measure)
        for first in sources[:1]:
            size = output_size((first.height, first.width), choices, first.still)
            if queue.find_reusable(user, first.path, first.with_format(choices)):
                estimates["seconds"] = None  # only the run knows which shots have changed
            elif choices.object and estimates["seconds"] is not None:
                source = service.sources.find(user, body.sources[0], choices)
                settings = choices.settings(service.device, service.files(user, choices), source.path)
                unfollowed_s = service.stills.objects.measure_unfollowed(source, choices, settings)
                estimates["seconds"] = round(estimates["seconds"] + estimate_following(unfollowed_s), 1)
            estimates["height"], estimates["width"] = size
        return estimates

    @router.get("/jobs", summary="List all jobs, newest first")
    def jobs(user: User) -> list[dict[str, Any]]:
        return [queue.jobs.as_json(job) for job in queue.all(user)]

    @router.get("/jobs/{number}", summary="Get the status of a job")
    def status(number: str, user: User) -> dict[str, Any]:
        return queue.jobs.as_json(queue.get(user, number))

    @router.post("/jobs/{number}/cancel", summary="Cancel a job; its progress is kept")
    def cancel(number: str, user: User) -> dict[str, Any]:
        return queue.jobs.as_json(queue.cancel(user, number))

    @router.post("/jobs/{number}/resume", summary="Resume a cancelled or failed job")
    def resume(number: str, user: User) -> dict[str, Any]:
        return queue.jobs.as_json(queue.resume(user, number))

    @router.delete(
        "/jobs/{number}",
        status_code=204,
        summary="Delete a job and its result; with ?undo=true it can be restored for an hour",
    )
    def remove(number: str, user: User, undo: bool = False) -> None:
        source = queue.get(user, number).source_path
        queue.remove(user, number, undo)
        if source not in queue.files():
            service.storage.expire_soon(source)

    @router.post("/jobs/{number}/restore", summary="Restore a deleted job")
    def restore(number: str, user: User) -> dict[str, Any]:
        return queue.jobs.as_json(queue.restore(user, number))

    _add_results(router, service)


def _parse_export(values: dict[str, Any]) -> Export:
    if unknown := sorted(values.keys() - _EXPORT_FIELDS.keys()):
        raise ConfigError(f"unknown field {unknown[0]!r}; known fields: {', '.join(_EXPORT_FIELDS)}")
    return Export(**values)


def _add_results(router: APIRouter, service: UiService) -> None:
    """Add the routes for the results of jobs: downloads, flicker metrics and playable copies."""
    queue = service.queue

    @router.get("/results.zip", summary="Download all finished results, or those of ?job=…&job=…")
    def results(user: User, job: Annotated[list[str] | None, Query()] = None) -> Response:
        selected = [queue.get(user, number) for number in job] if job else queue.all(user)[::-1]
        done = [entry for entry in selected if entry.state == "done"]
        if not done:
            raise InputError("no job is done yet")
        names = unique_names([entry.result for entry in done])
        files = [(name, queue.jobs.result(entry)) for name, entry in zip(names, done, strict=True)]
        headers = {"Content-Disposition": 'attachment; filename="scenivid.zip"'}
        return StreamingResponse(stream_zip(files), media_type="application/zip", headers=headers)

    @router.get("/jobs/{number}/result", summary="Download the result")
    def result(number: str, user: User) -> FileResponse:
        job = queue.get_done(user, number)
        return FileResponse(queue.jobs.result(job), filename=job.result)

    @router.get("/jobs/{number}/poster", summary="Get a thumbnail of the result (JPEG)")
    def thumbnail(number: str, user: User) -> Response:
        job = queue.get_done(user, number)
        headers = {"Cache-Control": "private, max-age=86400"}
        return Response(poster(queue.jobs.result(job)), media_type="image/jpeg", headers=headers)

    @router.get(
        "/jobs/{number}/frame", summary="Get the newest frame of a running job, at `latest_frame` (JPEG)"
    )
    def frame(number: str, user: User) -> Response:
        file = queue.jobs.folder(queue.get(user, number)) / latest_frame.IMAGE
        try:
            return Response(file.read_bytes(), media_type="image/jpeg")
        except OSError:
            return Response(status_code=204)  # the job has no frame yet, or has just ended

    @router.post(
        "/jobs/{number}/exports",
        status_code=202,
        openapi_extra=_ExportBody.openapi(),
        summary="Create a video for sharing: by default a 9:16 wipe that follows the main person",
    )
    def make_export(
        number: str, user: User, body: Annotated[_ExportBody, Depends(_ExportBody.read)]
    ) -> dict[str, Any]:
        return service.start_job_task(user, number, "export", _parse_export(body.options)).as_json()

    @router.get(
        "/jobs/{number}/exports/preview", summary="Get one frame of an export before it is made (JPEG)"
    )
    def export_frame(number: str, user: User, request: Request) -> Response:
        job = queue.get_done(user, number)
        image = preview_export(job, queue.jobs.result(job), _parse_export(dict(request.query_params)))
        return Response(image, media_type="image/jpeg", headers={"Cache-Control": "private, max-age=3600"})

    @router.get("/jobs/{number}/exports", summary="Download it, with the same fields in the query")
    def download_export(number: str, user: User, request: Request) -> FileResponse:
        job, export = queue.get(user, number), _parse_export(dict(request.query_params))
        if not (file := queue.jobs.folder(job) / export_file(export, job.still)).is_file():
            raise InputError(f"job {job.number} has no such export yet: create it with POST")
        return FileResponse(file, filename=f"{Path(job.result).stem}-{export.name}{file.suffix}")

    @router.post(
        "/jobs/{number}/comparisons",
        status_code=202,
        openapi_extra=_ComparisonBody.openapi(),
        summary="Create a short before/after video: a wipe, or a vertical one for phones",
    )
    def compare(
        number: str, user: User, body: Annotated[_ComparisonBody, Depends(_ComparisonBody.read)]
    ) -> dict[str, Any]:
        return service.start_job_task(user, number, body.way).as_json()

    @router.get("/jobs/{number}/comparisons/{way}", summary="Download a before/after video (MP4)")
    def comparison(number: str, way: str, user: User) -> FileResponse:
        job = queue.get(user, number)
        file = queue.jobs.folder(job) / f"{way}.mp4"
        if way not in LAYOUTS or not file.is_file():
            raise InputError(f"job {job.number} has no {way!r} comparison yet: create it with POST")
        return FileResponse(file, filename=f"{Path(job.result).stem}-{way}.mp4")

    @router.post("/jobs/{number}/flicker", status_code=202, summary="Measure how much the result flickers")
    def flicker(number: str, user: User, quick: bool = False) -> dict[str, Any]:
        return service.start_job_task(user, number, "flicker", quick=quick).as_json()

    @router.post(
        "/jobs/{number}/views",
        status_code=202,
        summary="Create copies of source and result that browsers can play",
    )
    def make_views(number: str, user: User) -> dict[str, Any]:
        return service.start_job_task(user, number, "views").as_json()

    @router.get("/jobs/{number}/views", summary="Get the URLs of those copies")
    def views(number: str, user: User) -> dict[str, Any]:
        job = queue.get(user, number)
        available = service.views(job)
        rate = None if job.still else float(cached_probe(queue.jobs.result(job)).rate_hz)
        return {
            name: {"url": f"/api/jobs/{job.id}/views/{name}", "offset": view["offset"], "rate": rate}
            for name, view in available.items()
        }

    @router.get("/jobs/{number}/views/{which}", summary="Get the playable source or result")
    def view(number: str, which: str, user: User) -> Response:
        if which not in ("source", "result"):
            raise InputError("views are 'source' and 'result'")
        return inline_file(service.view(user, number, which))
