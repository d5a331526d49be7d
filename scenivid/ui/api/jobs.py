"""Jobs: submitted, followed, fetched, forgotten."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated, Any

from fastapi import APIRouter, Query, Request
from fastapi.responses import FileResponse, Response, StreamingResponse
from starlette.concurrency import run_in_threadpool

from scenivid.errors import ConfigError, InputError
from scenivid.ui.api.messages import inline_file, read_json, user_of
from scenivid.ui.api.schemas import JOB_OPTIONS, SOURCE, json_body
from scenivid.ui.archive import stream_zip, unique_names
from scenivid.ui.choices import Choices
from scenivid.ui.estimate import estimate, output_size
from scenivid.ui.service import UiService, split_request
from scenivid.ui.stills import poster
from scenivid.ui.work import latest_frame
from scenivid.ui.work.comparison import LAYOUTS


def add_jobs(router: APIRouter, studio: UiService) -> None:
    """Add the routes below /jobs."""
    queue = studio.queue

    @router.post(
        "/jobs",
        status_code=201,
        openapi_extra=json_body({"source": SOURCE}, JOB_OPTIONS),
        summary="Submit a job: a source and options",
    )
    async def submit(request: Request) -> dict[str, Any]:
        own, choices = split_request(await read_json(request), ("source",))
        user = user_of(request)

        def queued() -> dict[str, Any]:
            source = studio.sources.find(user, own["source"])
            pictures, files = studio.pictures(user, choices), studio.files(user, choices)
            return studio.shown(queue.submit(user, source, choices, pictures, files))

        return await run_in_threadpool(queued)

    @router.post(
        "/estimate",
        openapi_extra=json_body(
            {"sources": {"type": "array", "items": SOURCE, "description": "names of sources"}}, JOB_OPTIONS
        ),
        summary="Estimate the frames and seconds of jobs for these `sources`, and the first one's size",
    )
    async def estimated(request: Request) -> dict[str, Any]:
        values = await read_json(request)
        names = values.pop("sources", None)
        if not isinstance(names, list) or not all(isinstance(name, str) for name in names):
            raise ConfigError("sources must be a list of source names")
        user, choices = user_of(request), Choices.of(values)

        def found() -> dict[str, Any]:
            sources = [studio.sources.find(user, name) for name in names]
            studio.files(user, choices)  # refuses what a job would refuse
            answer = estimate(queue, sources, choices, studio.stills.frame_s)
            for first in sources[:1]:
                answer["height"], answer["width"] = output_size(
                    (first.height, first.width), choices, first.still
                )
            return answer

        return await run_in_threadpool(found)

    @router.get("/jobs", summary="List all jobs, newest first")
    def jobs(request: Request) -> list[dict[str, Any]]:
        return [studio.shown(job) for job in queue.all(user_of(request))]

    @router.get("/jobs/{number}", summary="Get the status of a job")
    def status(number: str, request: Request) -> dict[str, Any]:
        return studio.shown(queue.get(user_of(request), number))

    @router.post("/jobs/{number}/cancel", summary="Cancel a job; its progress is kept")
    def cancel(number: str, request: Request) -> dict[str, Any]:
        return studio.shown(queue.cancel(user_of(request), number))

    @router.post("/jobs/{number}/resume", summary="Resume a cancelled or failed job")
    def resume(number: str, request: Request) -> dict[str, Any]:
        return studio.shown(queue.resume(user_of(request), number))

    @router.delete(
        "/jobs/{number}",
        status_code=204,
        summary="Delete a job and its result; with ?undo=true it can be restored for an hour",
    )
    def remove(number: str, request: Request, undo: bool = False) -> None:
        user = user_of(request)
        source = queue.get(user, number).source_path
        queue.remove(user, number, undo)
        if source not in queue.files():
            studio.place.let_go(source)

    @router.post("/jobs/{number}/restore", summary="Restore a deleted job")
    def restore(number: str, request: Request) -> dict[str, Any]:
        return studio.shown(queue.restore(user_of(request), number))

    _add_results(router, studio)


def _add_results(router: APIRouter, studio: UiService) -> None:
    """What jobs have made: files, figures, and what a browser plays."""
    queue = studio.queue

    @router.get("/results.zip", summary="Download all finished results, or those of ?job=…&job=…")
    def results(request: Request, job: Annotated[list[str] | None, Query()] = None) -> Response:
        user = user_of(request)
        wanted = [queue.get(user, number) for number in job] if job else queue.all(user)[::-1]
        done = [one for one in wanted if one.state == "done"]
        if not done:
            raise InputError("no job is done yet")
        names = unique_names([one.result for one in done])
        files = [(name, queue.jobs.folder(one) / one.result) for name, one in zip(names, done, strict=True)]
        headers = {"Content-Disposition": 'attachment; filename="scenivid.zip"'}
        return StreamingResponse(stream_zip(files), media_type="application/zip", headers=headers)

    @router.get("/jobs/{number}/result", summary="Download the result")
    def result(number: str, request: Request) -> FileResponse:
        job = queue.get(user_of(request), number)
        if job.state != "done":
            raise ConfigError(f"job {job.number} is {job.state}, not done")
        return FileResponse(queue.jobs.folder(job) / job.result, filename=job.result)

    @router.get("/jobs/{number}/poster", summary="Get a thumbnail of the result (JPEG)")
    def picture(number: str, request: Request) -> Response:
        job = queue.get(user_of(request), number)
        if job.state != "done":
            raise ConfigError(f"job {job.number} is {job.state}, not done")
        headers = {"Cache-Control": "private, max-age=86400"}
        return Response(poster(queue.jobs.folder(job) / job.result), media_type="image/jpeg", headers=headers)

    @router.get(
        "/jobs/{number}/frame", summary="Get the newest frame of a running job, at `latest_frame` (JPEG)"
    )
    def frame(number: str, request: Request) -> Response:
        job = queue.get(user_of(request), number)
        try:
            return Response(
                (queue.jobs.folder(job) / latest_frame.IMAGE).read_bytes(), media_type="image/jpeg"
            )
        except OSError:
            return Response(status_code=204)  # it has none yet, or has ended meanwhile

    @router.post(
        "/jobs/{number}/comparisons",
        status_code=202,
        openapi_extra=json_body({"way": {"type": "string", "enum": list(LAYOUTS)}}),
        summary="Create a short before/after video: a wipe, or a vertical one for phones",
    )
    async def compare(number: str, request: Request) -> dict[str, Any]:
        way, user = (await read_json(request)).get("way"), user_of(request)
        if way not in LAYOUTS:
            raise ConfigError(f"way must be one of {', '.join(LAYOUTS)}, got {way!r}")
        return (await run_in_threadpool(studio.of_job, user, number, way)).as_json()

    @router.get("/jobs/{number}/comparisons/{way}", summary="Download a before/after video (MP4)")
    def comparison(number: str, way: str, request: Request) -> FileResponse:
        job = queue.get(user_of(request), number)
        file = queue.jobs.folder(job) / f"{way}.mp4"
        if way not in LAYOUTS or not file.is_file():
            raise InputError(f"job {job.number} has no {way!r} comparison yet: create it with POST")
        return FileResponse(file, filename=f"{Path(job.result).stem}-{way}.mp4")

    @router.post("/jobs/{number}/flicker", status_code=202, summary="Measure how much the result flickers")
    def flicker(number: str, request: Request) -> dict[str, Any]:
        return studio.of_job(user_of(request), number, "flicker").as_json()

    @router.post(
        "/jobs/{number}/views",
        status_code=202,
        summary="Create copies of source and result that browsers can play",
    )
    def make_views(number: str, request: Request) -> dict[str, Any]:
        return studio.of_job(user_of(request), number, "views").as_json()

    @router.get("/jobs/{number}/views", summary="Get the URLs of those copies")
    def views(number: str, request: Request) -> dict[str, Any]:
        job = queue.get(user_of(request), number)
        made = studio.views(job)
        rate = None if job.still else studio.view_rate(job)
        return {
            name: {"url": f"/api/jobs/{job.id}/views/{name}", "offset": view["offset"], "rate": rate}
            for name, view in made.items()
        }

    @router.get("/jobs/{number}/views/{which}", summary="Get the playable source or result")
    def view(number: str, which: str, request: Request) -> Response:
        if which not in ("source", "result"):
            raise InputError("views are 'source' and 'result'")
        return inline_file(studio.view(user_of(request), number, which))
