"""OpenAPI schemas of the request bodies, which FastAPI can't derive because the routes parse them."""

from __future__ import annotations

import math
from dataclasses import fields
from typing import Any

from scenivid.effects.settings import SKIES
from scenivid.engine.settings import OPTIONS, Option
from scenivid.ui.choices import FORMATS, Choices


def _schema(option: Option) -> dict[str, Any]:
    """Return the JSON schema of an option's value."""
    schema: dict[str, Any] = {"type": "string"}
    if option.kind in ("number", "integer", "time"):
        schema = {"type": "integer" if option.kind == "integer" else "number", "minimum": option.minimum}
        if option.maximum < math.inf:
            schema["maximum"] = option.maximum
    if option.kind == "flag":
        schema = {"type": "boolean"}
    if option.choices:
        enum = {"enum": option.choices}
        schema = schema | enum if schema["type"] == "string" else {"oneOf": [schema, enum]}
    return schema | {"description": option.help}


SECONDS = {"type": "number", "minimum": 0}
SOURCE = {"type": "string", "description": "the name of an upload (`upload:…`), or a path inside a --folder"}
TEXT = {"type": "string"}
FLAG = {"type": "boolean"}
JOB_OPTIONS: dict[str, Any] = {
    field.name: _schema(OPTIONS[field.name]) for field in fields(Choices) if field.name in OPTIONS
} | {
    "style": TEXT,
    "sky": TEXT | {"description": f"{', '.join(SKIES)}, or an upload (`upload:…`) with your own image"},
    "mask": TEXT | {"description": "an upload (image or video): white is stylized, black is left unchanged"},
    "like": TEXT | {"description": "an upload with an image whose palette and tone are applied"},
    "format": {"type": "string", "enum": list(FORMATS)},
    "painted": {
        "type": "array",
        "items": TEXT,
        "description": "uploads with painted keyframes of this video, used instead of a style",
    },
    "minutes": {"description": "ignored; accepted for compatibility"},
}


def json_body(required: dict[str, Any], optional: dict[str, Any] | None = None) -> dict[str, Any]:
    """Return the `openapi_extra` of a route whose body is a JSON object with these fields."""
    schema = {"type": "object", "required": list(required), "properties": required | (optional or {})}
    return {"requestBody": {"required": True, "content": {"application/json": {"schema": schema}}}}


def file_body() -> dict[str, Any]:
    """Return the `openapi_extra` of a route whose body is a file."""
    schema = {"type": "string", "format": "binary"}
    return {"requestBody": {"required": True, "content": {"application/octet-stream": {"schema": schema}}}}
