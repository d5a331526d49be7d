"""Serves a live stream to a browser as MJPEG, using the standard library's HTTP server."""

from __future__ import annotations

import json
import secrets
import socket
import threading
from collections.abc import Callable
from contextlib import suppress
from dataclasses import asdict
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from importlib.resources import files

from scenivid.errors import ConfigError, OutputError
from scenivid.live.controls import LiveControls
from scenivid.live.loop import Status
from scenivid.machine.addresses import local_url

_BOUNDARY = "frame"
_LOOPBACK = ("127.0.0.1", "localhost", "::1")
_MAX_BODY_BYTES = 1000
"""Size limit of a request body; the controls need far less."""
_KEEPALIVE_S = 30.0
"""Seconds without a new frame after which the last one is sent again: this shows whether the browser is
still there."""


class LiveServer:
    """Shows the newest frame to every browser that knows the URL. Use it in `with`.

    The URL contains a random token, so that neither other users of the machine nor other sites in the same
    browser can watch what may be a camera.
    """

    def __init__(
        self,
        name: str,
        style: str,
        host: str = "127.0.0.1",
        port: int = 0,
        controls: LiveControls | None = None,
    ) -> None:
        """Bind to `host` and `port`; port 0 picks a free one.

        The viewer displays `name` and `style`, and can change `controls` if they are given.

        Raises:
            OutputError: the address can't be bound.
        """
        self._changed = threading.Condition()
        self._jpeg, self._number, self._ended = b"", 0, False
        self._status: dict[str, object] = {"name": name, "style": style, "shown": 0, "ended": False}
        self.controls = controls
        self._secret = secrets.token_urlsafe(16)
        page = files("scenivid.live").joinpath("page.html").read_bytes()
        try:
            self._server = _Server((host, port), _handler(self, page, host))
        except (OSError, OverflowError) as exc:
            raise OutputError(
                f"can't listen on {host}:{port}: {getattr(exc, 'strerror', None) or exc}"
            ) from exc
        self.address = local_url(host, self._server.server_address[1], f"{self._secret}/")
        self._thread = threading.Thread(target=self._server.serve_forever, args=(0.1,), daemon=True)

    def show(self, jpeg: bytes, status: Status) -> None:
        """Publish a new frame."""
        with self._changed:
            self._jpeg, self._number = jpeg, self._number + 1
            self._status |= asdict(status)
            self._changed.notify_all()

    def wait_for_frame(self, number: int) -> tuple[bytes, int]:
        """Wait for a frame after `number`, and return the newest JPEG and its number; b"" at the end."""
        with self._changed:
            self._changed.wait_for(lambda: self._ended or self._number > number, _KEEPALIVE_S)
            return (b"" if self._ended else self._jpeg), self._number

    def status(self) -> bytes:
        """Return the stream's statistics and controls as JSON."""
        with self._changed:
            controls = self.controls.as_json() if self.controls else {}
            return json.dumps(self._status | controls | {"dials": bool(controls)}).encode()

    def resource_of(self, path: str) -> str | None:
        """Return the resource that a URL path names, or None if the path lacks the token."""
        token, _, rest = path.removeprefix("/").partition("/")
        return rest if secrets.compare_digest(token.encode(), self._secret.encode()) else None

    def __enter__(self) -> LiveServer:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        with self._changed:
            self._ended = True
            self._status["ended"] = True
            self._changed.notify_all()
        self._server.shutdown()
        self._server.server_close()
        self._thread.join()


class _Server(ThreadingHTTPServer):
    daemon_threads = True
    block_on_close = False

    def __init__(self, address: tuple[str, int], handler: type[BaseHTTPRequestHandler]) -> None:
        self.address_family = socket.AF_INET6 if ":" in address[0] else socket.AF_INET
        super().__init__(address, handler)

    def handle_error(self, request: object, client_address: object) -> None:
        """Stay silent: a browser that disconnects is not an error."""


def _handler(live: LiveServer, page: bytes, host: str) -> type[BaseHTTPRequestHandler]:
    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        timeout = 60

        def _is_foreign_host(self) -> bool:
            """Whether another site's name was pointed at this machine (DNS rebinding)."""
            name = (self.headers.get("Host") or "").rsplit(":", 1)[0].strip("[]")
            return host in _LOOPBACK and name not in _LOOPBACK

        def do_GET(self) -> None:
            if self._is_foreign_host():
                self.send_error(403)
                return
            routes: dict[str | None, Callable[[], None]] = {
                "": lambda: self._respond("text/html; charset=utf-8", page),
                "status": lambda: self._respond("application/json", live.status()),
                "stream": self._stream,
            }
            routes.get(live.resource_of(self.path), lambda: self.send_error(404))()

        do_HEAD = do_GET  # the handlers omit the body

        def do_POST(self) -> None:
            self.close_connection = True  # so that an unread body is never parsed as a request
            length = self.headers.get("Content-Length") or ""
            if self._is_foreign_host():
                self.send_error(403)
            elif live.resource_of(self.path) != "dials" or live.controls is None:
                self.send_error(404)
            elif not length.isdecimal() or int(length) > _MAX_BODY_BYTES:
                self.send_error(413)
            else:
                try:
                    values = json.loads(self.rfile.read(int(length)))
                    live.controls.update(values if isinstance(values, dict) else {"": None})
                except (ValueError, ConfigError) as exc:
                    self._respond("application/json", json.dumps({"error": str(exc)}).encode(), 422)
                else:
                    self._respond("application/json", live.status())

        def log_message(self, format: str, *args: object) -> None:
            """Disable the access log."""

        def _respond(self, content_type: str, body: bytes, status: int = 200) -> None:
            self.send_response(status)
            self.send_header("Content-Type", content_type)
            self.send_header("Content-Length", str(len(body)))
            self.send_header("Cache-Control", "no-store")
            self.send_header("X-Content-Type-Options", "nosniff")
            self.end_headers()
            if self.command != "HEAD":
                self.wfile.write(body)

        def _stream(self) -> None:
            self.close_connection = True
            self.send_response(200)
            self.send_header("Content-Type", f"multipart/x-mixed-replace; boundary={_BOUNDARY}")
            self.send_header("Cache-Control", "no-store")
            self.send_header("Connection", "close")
            self.end_headers()
            if self.command == "HEAD":
                return
            number = 0
            boundary = f"--{_BOUNDARY}\r\n".encode()
            with suppress(OSError):  # the browser has gone
                self.wfile.write(boundary)
                while True:
                    jpeg, number = live.wait_for_frame(number)
                    if not jpeg:
                        return
                    head = f"Content-Type: image/jpeg\r\nContent-Length: {len(jpeg)}\r\n\r\n"
                    # Send the next boundary at once: Chromium shows a frame only after receiving it.
                    self.wfile.write(head.encode() + jpeg + b"\r\n" + boundary)
                    self.wfile.flush()

    return Handler
