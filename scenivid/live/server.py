"""Serves a live stream to a browser as MJPEG."""

from __future__ import annotations

import json
import secrets
import threading
from collections.abc import Iterator
from dataclasses import asdict
from importlib.resources import files

from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import HTMLResponse, JSONResponse, Response, StreamingResponse
from starlette.routing import Route

from scenivid.errors import ConfigError, OutputError
from scenivid.live.controls import LiveControls
from scenivid.live.loop import Status
from scenivid.machine.addresses import local_url
from scenivid.machine.serving import http_server, listen

_BOUNDARY = "frame"
_LOOPBACK = ("127.0.0.1", "localhost", "::1")
_MAX_BODY_BYTES = 1000
"""Size limit of a request body; the controls need far less."""
_KEEPALIVE_S = 1.0
"""Seconds without a new frame after which the last one is sent again. This frees the thread of a browser that
has gone, and Chromium shows no image until a second one follows."""
_HEADERS = {"Cache-Control": "no-store", "X-Content-Type-Options": "nosniff"}


class LiveServer:
    """Shows the newest frame to every browser that knows the URL. Use it in `with`.

    The URL contains a random token, so that neither other users of the machine nor other sites in the same
    browser can watch what may be a camera.
    """

    def __init__(self, name: str, controls: LiveControls, host: str = "127.0.0.1", port: int = 0) -> None:
        """Bind to `host` and `port`; port 0 picks a free one. The viewer displays `name` and sets `controls`.

        Raises:
            OutputError: the address can't be bound.
        """
        self._changed = threading.Condition()
        self._jpeg, self._number, self._ended = b"", 0, False
        self._status: dict[str, object] = {"name": name, "shown": 0}
        self._controls = controls
        self._secret = secrets.token_urlsafe(16)
        self._host, self._socket = host, listen(host, port, OutputError)
        self.address = local_url(host, self._socket.getsockname()[1], f"{self._secret}/")
        app = Starlette(routes=[Route("/{token}/{name:path}", self._respond, methods=["GET", "POST"])])
        # It stays silent: a browser that disconnects is not an error, and stderr may carry JSON lines.
        self._server = http_server(app, log_config=None, log_level="critical")
        self._thread = threading.Thread(target=self._server.run, args=([self._socket],), daemon=True)

    def show(self, jpeg: bytes, status: Status) -> None:
        """Publish a new frame."""
        with self._changed:
            self._jpeg, self._number = jpeg, self._number + 1
            self._status |= asdict(status)
            self._changed.notify_all()

    def __enter__(self) -> LiveServer:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        with self._changed:
            self._ended = True
            self._changed.notify_all()
        self._server.should_exit = True
        self._thread.join()
        self._socket.close()

    async def _respond(self, request: Request) -> Response:
        name = request.headers.get("host", "").rsplit(":", 1)[0].strip("[]")
        if self._host in _LOOPBACK and name not in _LOOPBACK:
            return Response(status_code=403)  # another site's name points at this machine (DNS rebinding)
        if not secrets.compare_digest(request.path_params["token"].encode(), self._secret.encode()):
            return Response(status_code=404)
        match request.method, request.path_params["name"]:
            case "GET" | "HEAD", "":
                return HTMLResponse(files("scenivid.live").joinpath("page.html").read_bytes(), 200, _HEADERS)
            case "GET" | "HEAD", "status":
                return self._status_response()
            case "GET" | "HEAD", "stream":
                parts = self._parts() if request.method == "GET" else ()
                return StreamingResponse(
                    parts, 200, _HEADERS, f"multipart/x-mixed-replace; boundary={_BOUNDARY}"
                )
            case "POST", "dials":
                return await self._update(request)
        return Response(status_code=404)

    async def _update(self, request: Request) -> Response:
        length = request.headers.get("content-length", "")
        if not length.isdecimal() or int(length) > _MAX_BODY_BYTES or "transfer-encoding" in request.headers:
            return Response(status_code=413)
        try:
            values = await request.json()
            self._controls.update(values if isinstance(values, dict) else {"": None})
        except (ValueError, ConfigError) as exc:
            return JSONResponse({"error": str(exc)}, 422, _HEADERS)
        return self._status_response()

    def _status_response(self) -> Response:
        with self._changed:
            text = json.dumps(self._status | self._controls.as_json() | {"ended": self._ended, "dials": True})
        return Response(text, 200, _HEADERS, "application/json")

    def _parts(self) -> Iterator[bytes]:
        """Yield the newest frame whenever there is another, until the stream ends."""
        boundary, sent = f"--{_BOUNDARY}\r\n".encode(), 0
        yield boundary
        while not self._ended:
            with self._changed:
                if self._number == sent and not self._ended:
                    self._changed.wait(_KEEPALIVE_S)
                jpeg, sent = self._jpeg, self._number
            head = f"Content-Type: image/jpeg\r\nContent-Length: {len(jpeg)}\r\n\r\n"
            # Send the next boundary at once: Chromium shows a frame only after receiving it.
            yield head.encode() + jpeg + b"\r\n" + boundary if jpeg else b""
