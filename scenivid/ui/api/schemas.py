"""What the OpenAPI page says of request bodies: FastAPI knows only those that it reads itself."""

from __future__ import annotations

import math
from dataclasses import fields
from typing import Any

from scenivid.effects.settings import SKIES
from scenivid.engine.settings import OPTIONS, Option
from scenivid.ui.choices import FORMATS, Choices


def _schema(option: Option) -> dict[str, Any]:
    """What a value of an option may be."""
    found: dict[str, Any] = {"type": "string"}
    if option.kind in ("number", "whole", "time"):
        found = {"type": "integer" if option.kind == "whole" else "number", "minimum": option.minimum}
        if option.maximum < math.inf:
            found["maximum"] = option.maximum
    if option.kind == "flag":
        found = {"type": "boolean"}
    if option.choices:
        words = {"enum": option.choices}
        found = found | words if found["type"] == "string" else {"oneOf": [found, words]}
    return found | {"description": option.help}


SECONDS = {"type": "number", "minimum": 0}
SOURCE = {
    "type": "string",
    "description": "the name of an upload (`upload:…`), or a path inside a --folder",
}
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


def json_body(needed: dict[str, Any], more: dict[str, Any] | None = None) -> dict[str, Any]:
    """For `openapi_extra`: a JSON object with these fields."""
    schema = {"type": "object", "required": list(needed), "properties": needed | (more or {})}
    return {"requestBody": {"required": True, "content": {"application/json": {"schema": schema}}}}


def file_body() -> dict[str, Any]:
    """For `openapi_extra`: the bytes of a file."""
    schema = {"type": "string", "format": "binary"}
    return {"requestBody": {"required": True, "content": {"application/octet-stream": {"schema": schema}}}}
