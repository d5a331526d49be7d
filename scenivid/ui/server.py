"""The web server: the front end's static files and the API, behind access control."""

from __future__ import annotations

import mimetypes
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from scenivid.errors import ConfigError
from scenivid.machine.addresses import LOOPBACK_HOSTS, local_url
from scenivid.machine.paths import private_dir
from scenivid.ui.service import UiService, open_service
from scenivid.ui.sources import resolve_folders

_STATIC = Path(__file__).with_name("static")
_MIME_TYPES = {
    ".js": "text/javascript", ".css": "text/css", ".html": "text/html", ".json": "application/json",
    ".png": "image/png", ".webp": "image/webp", ".mp4": "video/mp4",
}  # fmt: skip
"""Types of the static files. Python takes them from the Windows registry, where .js is often text/plain, and
browsers don't run a module of that type: https://github.com/encode/starlette/issues/829"""


@dataclass(frozen=True)
class ServerSettings:
    """The options of `scenivid ui`."""

    host: str = "127.0.0.1"
    port: int = 7860
    """0 picks a free port."""
    folders: tuple[Path, ...] = ()
    """Files below these may be stylized by their path."""
    home: Path | None = None
    """Where jobs and uploads are kept; None for the user's state directory."""
    at_once: int = 1
    """Jobs that run at the same time."""
    device: str = "auto"
    multi_user: bool = False
    names: tuple[str, ...] = ()
    """Additional host names to accept, for example behind a proxy."""
    no_key: bool = False
    """Admits every account on this machine, without the secret URL."""

    def __post_init__(self) -> None:
        if self.no_key and self.is_exposed:
            raise ConfigError(
                "--no-key would admit other machines: omit it, or omit --phone, --host and --name"
            )

    @property
    def is_exposed(self) -> bool:
        """Whether other machines can reach the server."""
        return self.host not in LOOPBACK_HOSTS or bool(self.names)


def build_app(service: UiService, settings: ServerSettings) -> Any:
    """Build the ASGI application."""
    from fastapi import FastAPI
    from starlette.responses import FileResponse, JSONResponse
    from starlette.staticfiles import StaticFiles

    from scenivid.ui.access import AccessControl, address_key, cookie_suffix
    from scenivid.ui.api import add_api

    for suffix, kind in _MIME_TYPES.items():
        mimetypes.add_type(kind, suffix)
    app = FastAPI(title="scenivid", openapi_url=None)  # with one, it adds pages that load from a CDN
    app.get("/api/openapi.json", include_in_schema=False)(lambda: JSONResponse(app.openapi()))
    key = None if settings.no_key else address_key(service.storage.home)
    add_api(app, service, settings.host, key if settings.is_exposed else None)
    app.mount("/scenivid", StaticFiles(directory=_STATIC))
    app.get("/", include_in_schema=False)(lambda: FileResponse(_STATIC / "index.html"))
    return AccessControl(
        app,
        settings.host,
        settings.multi_user,
        key,
        settings.names,
        lambda user: user in service.storage.users(),
        cookie_suffix(service.storage.home),
    )


def serve(settings: ServerSettings, ready: Callable[[str], None]) -> None:
    """Serve until the process is interrupted; `ready` is called with the URL once it accepts connections.

    Raises:
        ConfigError: the port is taken, or another server uses this home folder.
        InputError: a folder doesn't exist.
    """
    from scenivid.machine.serving import http_server, listen, run_until_interrupted
    from scenivid.ui.access import publish_address

    home = settings.home or private_dir("ui")
    folders = resolve_folders(settings.folders)
    with (
        ThreadPoolExecutor(1, "scenivid-warm-up") as background,  # ends last, as it may be compiling
        open_service(home, folders, settings.at_once, settings.device) as service,
        service.precompiler,
    ):
        background.submit(service.stills.warm_up)
        app = build_app(service, settings)
        with listen(settings.host, settings.port, ConfigError) as socket:
            port = socket.getsockname()[1]
            address = local_url(settings.host, port, f"{app.key}/" if app.key else "")
            with publish_address(home, address):
                ready(address)
                run_until_interrupted(http_server(app, log_level="warning"), socket)
