"""Shared by the routes: the user of a request, its JSON body, and files as answers."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

from starlette.requests import Request
from starlette.responses import FileResponse, Response

from scenivid.errors import ConfigError, InputError

_MAX_JSON_BYTES = 2**16
"""Bytes of a JSON request, at most: all dials together need far fewer."""


def user_of(request: Request) -> str:
    """The user of a request, as the gate found it."""
    return str(request.state.user)


async def read_json(request: Request) -> dict[str, Any]:
    """A small JSON object."""
    return json_object(await read_body(request, _MAX_JSON_BYTES))


async def read_body(request: Request, most: int) -> bytes:
    """A body of at most so many bytes."""
    body = bytearray()
    async for chunk in request.stream():
        body += chunk
        if len(body) > most:
            raise ConfigError("the request body is too large")
    return bytes(body)


def json_object(text: str | bytes, name: str = "the body") -> dict[str, Any]:
    """The JSON object in a text; `name` is what errors call it."""
    try:
        values = json.loads(text)
    except ValueError as exc:
        raise ConfigError(f"{name} is not valid JSON: {exc}") from exc
    if not isinstance(values, dict):
        raise ConfigError(f"{name} must be a JSON object")
    return values


def parse_time(value: object) -> float:
    """A place in a source."""
    if isinstance(value, bool) or not isinstance(value, int | float) or not 0 <= value <= 1e6:
        raise ConfigError(f"at must be a time in seconds, got {value!r}")
    return float(value)


_INLINE_TYPES = {
    ".mp4": "video/mp4", ".m4v": "video/mp4", ".mov": "video/mp4", ".webm": "video/webm", ".gif": "image/gif",
    ".png": "image/png", ".jpg": "image/jpeg", ".jpeg": "image/jpeg", ".webp": "image/webp",
}  # fmt: skip
"""Types that are shown inside a page: none that a browser would execute."""


def inline_file(path: Path) -> Response:
    """A file to be shown inside a page."""
    if not path.is_file():
        raise InputError(f"{path.name} no longer exists")
    kind = _INLINE_TYPES.get(path.suffix.lower(), "application/octet-stream")
    return FileResponse(path, media_type=kind, headers={"Cache-Control": "private, max-age=60"})
