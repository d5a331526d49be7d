"""Request parsing and file responses that the routes share."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any
from urllib.parse import quote

from starlette.requests import Request
from starlette.responses import FileResponse, Response

from scenivid.errors import ConfigError, InputError

_MAX_JSON_BYTES = 2**16
"""Size limit of a JSON request; all options together need far less."""


def user_of(request: Request) -> str:
    """Return the name of the requesting user, as the access control middleware has set it."""
    return str(request.state.user)


async def read_json(request: Request) -> dict[str, Any]:
    """Read the request body as a small JSON object."""
    return json_object(await read_body(request, _MAX_JSON_BYTES))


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


def parse_time(value: object) -> float:
    """Validate a time in seconds."""
    if isinstance(value, bool) or not isinstance(value, int | float) or not 0 <= value <= 1e6:
        raise ConfigError(f"at must be a time in seconds, got {value!r}")
    return float(value)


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
