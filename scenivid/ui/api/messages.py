"""The request bodies and file responses that the routes share.

FastAPI's own parsing has no size limit, and needs a content type that `curl -d` doesn't send. So a route
takes its body from `Body.read`, and documents it with `Body.openapi`.
"""

from __future__ import annotations

import json
import math
from collections.abc import Mapping, Sequence
from dataclasses import fields
from pathlib import Path
from typing import Annotated, Any, ClassVar, Self
from urllib.parse import quote

from fastapi import Depends
from pydantic import BaseModel, Field, ValidationError
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import FileResponse, Response

from scenivid.effects.settings import SKIES
from scenivid.errors import ConfigError, InputError
from scenivid.options import OPTIONS, PROPAGATIONS, Option
from scenivid.ui.api.times import resolve_request
from scenivid.ui.choices import FORMATS, SHOT_OPTIONS, Choices

_MAX_JSON_BYTES = 2**19
"""Size limit of a JSON request, enough for a thousand shots with all their options."""


async def _user_of(request: Request) -> str:  # FastAPI would run a synchronous dependency in a thread
    return str(request.state.user)


User = Annotated[str, Depends(_user_of)]
"""The name of the requesting user, as the access control middleware has set it."""


async def read_body(request: Request, max_bytes: int) -> bytes:
    """Read the request body, and refuse it if it exceeds `max_bytes`."""
    body = bytearray()
    async for chunk in request.stream():
        body += chunk
        if len(body) > max_bytes:
            raise ConfigError("the request body is too large")
    return bytes(body)


def json_object(text: str | bytes, name: str = "the body") -> dict[str, Any]:
    """Parse a JSON object; errors refer to it as `name`."""
    try:
        values = json.loads(text)
    except ValueError as exc:
        raise ConfigError(f"{name} is not valid JSON: {exc}") from exc
    if not isinstance(values, dict):
        raise ConfigError(f"{name} must be a JSON object")
    return values


_INLINE_TYPES = {
    ".mp4": "video/mp4", ".m4v": "video/mp4", ".mov": "video/mp4", ".webm": "video/webm", ".gif": "image/gif",
    ".png": "image/png", ".jpg": "image/jpeg", ".jpeg": "image/jpeg", ".webp": "image/webp",
}  # fmt: skip
"""Media types that are served inline. It has none that a browser would execute."""


def attachment(name: str) -> dict[str, str]:
    """Return the header that makes a browser save a response as `name`."""
    return {"Content-Disposition": f"attachment; filename*=UTF-8''{quote(name)}"}


def inline_file(path: Path) -> Response:
    """Serve a file for display in the browser, as opposed to a download."""
    if not path.is_file():
        raise InputError(f"{path.name} no longer exists")
    media_type = _INLINE_TYPES.get(path.suffix.lower(), "application/octet-stream")
    return FileResponse(path, media_type=media_type, headers={"Cache-Control": "private, max-age=60"})


def _schema(option: Option) -> dict[str, Any]:
    """Return the JSON schema of an option's value."""
    schema: dict[str, Any] = {"type": "string"}
    if option.kind in ("number", "integer", "time"):
        schema = {"type": "integer" if option.kind == "integer" else "number", "minimum": option.minimum}
        if option.maximum < math.inf:
            schema["maximum"] = option.maximum
    if option.kind == "time":
        schema = {"oneOf": [schema, {"type": "string"}]}
    if option.kind == "flag":
        schema = {"type": "boolean"}
    if option.choices:
        enum = {"enum": option.choices}
        schema = schema | enum if schema["type"] == "string" else {"oneOf": [schema, enum]}
    return schema | {"description": option.help}


TEXT = {"type": "string"}
JOB_OPTIONS: dict[str, Any] = {
    field.name: _schema(OPTIONS[field.name]) for field in fields(Choices) if field.name in OPTIONS
} | {
    "style": TEXT,
    "end": _schema(OPTIONS["end"]),
    "sky": TEXT | {"description": f"{', '.join(SKIES)}, or an upload (`upload:…`) with your own image"},
    "mask": TEXT | {"description": "an upload (image or video): white is stylized, black is left unchanged"},
    "like": TEXT | {"description": "an upload with an image whose palette and tone are applied"},
    "format": {"type": "string", "enum": list(FORMATS)},
    "painted": {
        "type": "array",
        "items": TEXT,
        "description": "uploads with painted keyframes of this video, used instead of a style;"
        " `upload:…@TIME` binds one to the frame at that time",
    },
    "propagation": TEXT | {"enum": list(PROPAGATIONS), "description": "how painted keyframes are moved"},
    "over": TEXT | {"description": "the style that shows through transparent keyframes"},
    "keep_face": {"type": "array", "items": TEXT, "description": "faces to leave undrawn, as X%,Y%[@TIME]"},
    "character": {
        "type": "array",
        "items": TEXT,
        "description": "choices for one face or all, as [X%,Y%[@TIME]:]KEY=VALUE,…, as in --character;"
        " POINT:is=POINT and POINT:is=other say who a face is in its shot",
    },
    "object": {"type": "array", "items": TEXT, "description": "things to follow, as in --object"},
    "shots": {
        "type": "array",
        "items": {"type": "object", "required": ["at"]},
        "description": "the entries of --shots, each with `at`, and any of `cut` and, for jobs only, "
        + ", ".join(SHOT_OPTIONS),
    },
}


Seconds = Annotated[float, Field(ge=0, le=1e6)]
QueryTime = Annotated[Seconds | str, Field(union_mode="left_to_right")]
"""Seconds, or text for `resolve_request`."""
Flag = Annotated[bool, Field(strict=False)]


class Body(BaseModel, strict=True, extra="allow"):
    """A small JSON object. A route that takes one needn't be asynchronous, and then gets a thread."""

    option_schemas: ClassVar[Mapping[str, Any]] = {}
    """The schemas of further fields, which the product's own settings validate."""

    @classmethod
    async def read(cls, request: Request) -> Self:
        """Parse a request; raise `ConfigError` if it is invalid."""
        values = json_object(await read_body(request, _MAX_JSON_BYTES))
        if issubclass(cls, JobBody):
            sources, user = request.app.state.sources, await _user_of(request)
            values = await run_in_threadpool(resolve_request, sources, user, values.get("source"), values)
        try:
            return cls.model_validate(values)
        except ValidationError as exc:
            raise ConfigError(describe_errors(exc.errors())) from exc

    @classmethod
    def openapi(cls) -> dict[str, Any]:
        """The `openapi_extra` of a route that takes this body."""
        schema = cls.model_json_schema()
        schema["properties"] |= cls.option_schemas
        return {"requestBody": {"required": True, "content": {"application/json": {"schema": schema}}}}

    @property
    def options(self) -> dict[str, Any]:
        """The further fields."""
        return self.model_extra or {}


class JobBody(Body):
    """A source, and the options of a job."""

    option_schemas = JOB_OPTIONS
    source: str = Field(description="the name of an upload (`upload:…`), or a path inside a --folder")

    def choices(self, is_job: bool = False) -> Choices:
        return Choices.from_json(self.options, is_job)


class FrameBody(JobBody):
    """A frame of a source, and the options of a job."""

    at: Seconds = 0


def describe_errors(errors: Sequence[Mapping[str, Any]]) -> str:
    """Join pydantic's errors into one line."""
    return ", ".join(f"{'.'.join(map(str, error['loc']))}: {error['msg']}" for error in errors)


def file_body() -> dict[str, Any]:
    """Return the `openapi_extra` of a route whose body is a file."""
    schema = {"type": "string", "format": "binary"}
    return {"requestBody": {"required": True, "content": {"application/octet-stream": {"schema": schema}}}}
