"""Routes for objects: the matte of a selection, and following it through its source."""

from __future__ import annotations

from fractions import Fraction
from typing import Annotated, Any

from fastapi import APIRouter, Depends
from fastapi.responses import Response
from pydantic import Field

from scenivid.engine.settings import StylizeSettings
from scenivid.objects.selection import ObjectEdit, Selection
from scenivid.ui.api.messages import JOB_OPTIONS, FrameBody, JobBody, User
from scenivid.ui.choices import exact_time
from scenivid.ui.objects import encode_matte
from scenivid.ui.service import UiService
from scenivid.ui.sources import SourceFile

_READING = {name: JOB_OPTIONS[name] for name in ("tone_map", "order")}
_TRIM = {name: JOB_OPTIONS[name] for name in ("start", "duration", "end")}


class _PrepareBody(FrameBody):
    option_schemas = _READING


class _SelectionBody(JobBody):
    option_schemas = _READING
    object: str = Field(description="one value of --object, whose action doesn't matter")

    @property
    def selection(self) -> Selection:
        return ObjectEdit.parse(self.object, exact_time(self.choices().start)).selection


class _FollowBody(_SelectionBody):
    option_schemas = _READING | _TRIM


def add_objects(router: APIRouter, service: UiService) -> None:
    """Add the routes below /objects."""
    finder = service.stills.objects

    def find(user: str, body: JobBody) -> tuple[SourceFile, StylizeSettings]:
        choices = body.choices()
        source = service.sources.find(user, body.source, choices)
        return source, choices.settings(service.device, service.files(user, choices), source.path)

    @router.post(
        "/objects/prepare",
        status_code=204,
        openapi_extra=_PrepareBody.openapi(),
        summary="Load the model and analyse the frame at `at`, so that selections in it are quick",
    )
    def prepare(user: User, body: Annotated[_PrepareBody, Depends(_PrepareBody.read)]) -> None:
        source, settings = find(user, body)
        finder.prepare(source, exact_time(body.at) or Fraction(0), settings)

    @router.post(
        "/objects/matte",
        openapi_extra=_SelectionBody.openapi(),
        summary="Get the matte of a selection in its own frame, as the alpha of a PNG",
    )
    def matte(user: User, body: Annotated[_SelectionBody, Depends(_SelectionBody.read)]) -> Response:
        source, settings = find(user, body)
        return Response(encode_matte(finder.matte(source, body.selection, settings)), media_type="image/png")

    @router.post(
        "/objects/follow",
        status_code=202,
        openapi_extra=_FollowBody.openapi(),
        summary="Start following a selection; the task lists the `spans` in which it is found",
    )
    def follow(user: User, body: Annotated[_FollowBody, Depends(_FollowBody.read)]) -> dict[str, Any]:
        source, settings = find(user, body)
        finder.matte(source, body.selection, settings)  # refuses what the task would fail on
        return service.task_json(service.start_following(user, source, body.object, body.choices()))
