"""Routes for uploads, either in one request or in chunks that resume after a lost connection."""

from __future__ import annotations

import contextlib
import shutil
from collections import defaultdict
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated, Any

import anyio
from fastapi import APIRouter, Depends, Request
from fastapi.responses import JSONResponse, Response
from pydantic import Field
from starlette.concurrency import run_in_threadpool
from starlette.requests import ClientDisconnect

from scenivid.errors import ConfigError, InputError, OutputError
from scenivid.ui.api.messages import Body, Flag, User, file_body, inline_file
from scenivid.ui.disk import in_use
from scenivid.ui.service import UiService
from scenivid.ui.sources import PART
from scenivid.ui.storage import UPLOAD, Storage, clean_name, is_id

RESERVED_BYTES = 2**28
"""Bytes of the disk that uploads must leave free."""
_KEYFRAME_SUFFIXES = (".png", ".jpg", ".jpeg", ".webp", ".avif", ".tif", ".tiff", ".bmp")
_MAX_KEYFRAME_BYTES = 10**8
"""Size limit of a painted keyframe; an 8K frame as PNG is smaller."""


class _UploadBody(Body):
    name: str
    size: int = Field(ge=0, description="bytes")
    painting: Flag = False


@dataclass(frozen=True)
class _Upload:
    """An upload in progress."""

    name: str
    """Its name in the API: `upload:<id>`."""
    part: Path
    """File with the bytes received so far; its name holds the final size."""
    size: int
    """The announced size in bytes."""

    @property
    def received(self) -> int:
        """Bytes received so far."""
        return self.part.stat().st_size

    def complete(self) -> Path:
        """Remove the size from the file's name, as `Sources.finish_upload` expects; return the path."""
        title = self.part.name.removesuffix(f".{self.size}{PART}")
        return self.part.replace(self.part.with_name(f"{title}{PART}"))

    def as_json(self) -> dict[str, Any]:
        return {"name": self.name, "size": self.size, "received": self.received}


def add_uploads(router: APIRouter, service: UiService) -> None:
    """Add the routes below /uploads."""
    storage, sources = service.storage, service.sources
    generations: defaultdict[str, int] = defaultdict(int)
    locks: defaultdict[str, anyio.Lock] = defaultdict(anyio.Lock)

    @router.post(
        "/uploads",
        status_code=201,
        openapi_extra=_UploadBody.openapi(),
        summary="Start a resumable upload; fails if there is no disk space for it",
    )
    def start(user: User, body: Annotated[_UploadBody, Depends(_UploadBody.read)]) -> dict[str, Any]:
        name, size = body.name, body.size
        if body.painting:
            _check_keyframe(name, size)
        if size == 0:
            raise ConfigError("size must be a positive number of bytes, got 0: is the file empty?")
        _check_disk_space(storage, user, size)
        source, part = sources.begin_upload(user, name)
        part = part.with_suffix(f".{size}{PART}")
        part.touch()
        return _Upload(source, part, size).as_json()

    @router.get(
        "/uploads/{number}", summary="Get the progress of an upload, or the properties of a finished one"
    )
    def status(number: str, user: User) -> dict[str, Any]:
        try:
            return _find_unfinished(storage, user, number).as_json()
        except InputError:
            return sources.find(user, f"{UPLOAD}{number}").as_json()

    @router.get("/uploads/{number}/image", summary="Get an upload that is an image, such as a sheet")
    def image(number: str, user: User) -> Response:
        file = sources.find(user, f"{UPLOAD}{number}")
        if not file.still:
            raise ConfigError(f"{file.title} is not an image")
        return inline_file(file.path)

    @router.patch(
        "/uploads/{number}",
        openapi_extra=file_body(),
        summary="Upload a chunk; ?at=… is its offset in bytes",
    )
    async def upload_chunk(number: str, at: int, user: User, request: Request) -> Any:
        generations[number] += 1
        generation = generations[number]
        async with locks[number]:  # the rest of a lost connection's chunk may still be arriving
            upload = _find_unfinished(storage, user, number)
            if at != upload.received:
                return JSONResponse(
                    {"error": "wrong offset: continue at `received`", **upload.as_json()}, 409
                )
            try:
                await _receive(
                    request, upload.part, lambda: generations[number] == generation, upload.size - at
                )
            except ClientDisconnect:
                return Response(status_code=499)
            if upload.received < upload.size:
                return upload.as_json()
            return await _finish_upload(service, user, upload.name, upload.complete())

    @router.delete("/uploads/{number}", status_code=204, summary="Delete an upload that is not in use")
    def delete(number: str, user: User) -> None:
        try:
            part = _find_unfinished(storage, user, number).part
        except InputError:
            part = sources.find(user, f"{UPLOAD}{number}").path
            if part in in_use(storage, service.queue):
                raise ConfigError(
                    f"{part.name} is used by a job or a saved style: delete that first"
                ) from None
        generations[number] += 1
        sources.drop_upload(part)
        service.stills.forget_deleted()

    @router.put(
        "/uploads/{name:path}",
        status_code=201,
        openapi_extra=file_body(),
        summary="Upload a file as the request body",
    )
    async def upload(name: str, user: User, request: Request) -> Any:
        length = int(request.headers.get("content-length") or 0)
        await run_in_threadpool(_check_disk_space, storage, user, length)
        source, part = sources.begin_upload(user, name)
        try:
            await _receive(request, part)
        except ClientDisconnect:
            sources.drop_upload(part)
            return Response(status_code=499)
        except BaseException:
            sources.drop_upload(part)
            raise
        return await _finish_upload(service, user, source, part)


async def _finish_upload(service: UiService, user: str, name: str, part: Path) -> Response:
    """Answer with the properties of a complete upload, or delete it if it is neither a video nor an image."""
    try:
        properties = await run_in_threadpool(
            lambda: service.sources.finish_upload(user, name, part).as_json()
        )
    except InputError as exc:
        return JSONResponse({"error": str(exc)}, 422)
    return JSONResponse(properties, 201)


async def _receive(
    request: Request, part: Path, is_current: Any = lambda: True, max_bytes: int | None = None
) -> None:
    """Stream the body to the end of `part`, until `is_current` reports that a newer request took over."""
    try:
        async with await anyio.open_file(part, "ab") as file:
            async for chunk in request.stream():
                if not is_current():
                    return
                if max_bytes is not None:
                    if len(chunk) > max_bytes:
                        raise ConfigError("the upload is larger than its announced size")
                    max_bytes -= len(chunk)
                await file.write(chunk)
    except OSError as exc:
        raise OutputError(f"the file can't be stored: {exc.strerror or exc}") from exc


def _check_keyframe(name: str, size: int) -> None:
    """Raise `ConfigError` unless the name and the size are plausible for a painted keyframe."""
    title = clean_name(name)
    if not title.lower().endswith(_KEYFRAME_SUFFIXES):
        raise ConfigError(f"{title} is not an image: save the painted keyframe as PNG or JPEG")
    if size > _MAX_KEYFRAME_BYTES:
        limit = _format_size(_MAX_KEYFRAME_BYTES)
        raise ConfigError(
            f"{title} is {_format_size(size)}; a keyframe may be at most {limit}: save it as JPEG"
        )


def _find_unfinished(storage: Storage, user: str, upload_id: str) -> _Upload:
    """Find an upload that is in progress; raise `InputError` if there is none with this ID."""
    if is_id(upload_id):
        with contextlib.suppress(OSError):
            for part in (storage.uploads(user) / upload_id).glob(f"*{PART}"):
                size = part.name.removesuffix(PART).rpartition(".")[2]
                if size.isdecimal():
                    return _Upload(f"{UPLOAD}{upload_id}", part, int(size))
    raise InputError(f"no upload {upload_id!r} is in progress: start it again")


def _check_disk_space(storage: Storage, user: str, size: int) -> None:
    """Raise `OutputError` unless `size` bytes fit on the disk, besides the rest of the unfinished uploads."""
    folder = storage.uploads(user)
    pending = 0
    for part in folder.glob(f"*/*{PART}"):
        with contextlib.suppress(InputError, OSError):
            other = _find_unfinished(storage, user, part.parent.name)
            pending += other.size - other.received
    free = shutil.disk_usage(folder).free - RESERVED_BYTES - pending
    if size > free:
        raise OutputError(
            f"not enough disk space for {_format_size(size)}: {_format_size(max(0, free))} are free"
        )


def _format_size(size: int) -> str:
    return f"{size / 1e9:.1f} GB" if size >= 1e8 else f"{size / 1e6:.0f} MB"
