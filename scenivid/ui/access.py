"""Access control: ASGI middleware around the whole server.

- A server that listens only on this machine accepts only this machine's host names, so that another site
  can't reach it through a name of its own that points here (DNS rebinding).
- A request that changes state must come from our own front end, or from a program, which sends no `Origin`.
- The server has a secret URL, `http://host:port/KEY/`, since other accounts can reach a loopback address too.
  A browser that opens it gets a cookie; programs put the key into every URL, or send it as
  `Authorization: Bearer …`.
- Browsers don't bind cookies to a port, so cookie names end in a suffix that identifies the home folder.
  Otherwise two servers on one machine would log each other out.
- With --multi-user, each secret is a user. Browsers get theirs as a cookie, and programs choose one and send
  it as `Authorization: Bearer …`. Only its digest is stored. `/me/SECRET` is a user's personal link.
- HEAD is answered like GET, without the body, because FastAPI's routes handle only GET.
"""

from __future__ import annotations

import hashlib
import hmac
import ipaddress
import secrets
import socket
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from tempfile import NamedTemporaryFile
from urllib.parse import quote, urlsplit

import anyio
from starlette.datastructures import Headers, MutableHeaders
from starlette.requests import cookie_parser
from starlette.responses import HTMLResponse, JSONResponse, RedirectResponse, Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from scenivid.machine import atomic
from scenivid.machine.addresses import LOOPBACK_HOSTS

SINGLE_USER = "me"
"""The user name when the server runs without --multi-user."""
COOKIE = "scenivid"
"""Name of the cookie with a user's secret, followed by `cookie_suffix`."""
KEY_COOKIE = "scenivid-key"
"""Name of the cookie with the key of the secret URL, also followed by the suffix."""
MIN_SECRET_LENGTH = 16
"""A shorter secret could be guessed."""
_SAFE_METHODS = ("GET", "HEAD", "OPTIONS")
_POLICY = (
    "default-src 'self'; style-src 'self' 'unsafe-inline';"
    " img-src 'self' data: blob:; media-src 'self' blob:; frame-ancestors 'self'"
)

_PAGE = (
    '<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">'
    "<title>scenivid</title><body style='font:1.1rem system-ui;max-width:36rem;margin:4rem auto'>"
    "<h1>scenivid</h1>{}"
)


@dataclass(frozen=True)
class AccessControl:
    """The middleware. It rejects unauthorized requests, and puts the user's name into the request's state."""

    app: ASGIApp
    host: str
    """Host name or address at which the server listens."""
    multi_user: bool = False
    key: str | None = None
    """Key of the secret URL; None admits everybody who can reach the server."""
    names: tuple[str, ...] = ()
    """Additional host names to accept."""
    user_exists: Callable[[str], bool] = lambda user: False
    """Whether a user exists. The secret of an existing user grants access like the key."""
    suffix: str = ""
    """Distinguishes this server's cookies from those of others on this machine."""

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "websocket":  # no route uses them
            await send({"type": "websocket.close", "code": 1008})
            return
        if scope["type"] != "http":
            await self.app(scope, receive, send)
            return
        headers = Headers(scope=scope)
        if (response := self._rejection(scope, headers) or self._log_in(scope, headers)) is not None:
            await response(scope, receive, send)
            return
        secret = self._secret(headers)
        scope, in_address = self._without_key(scope)
        if not (in_address or self._is_authorized(headers, secret)):
            await _unauthorized(scope)(scope, receive, send)
            return
        cookies = {KEY_COOKIE: self.key} if in_address and self.key else {}  # for the page's own requests
        if self.multi_user and secret is None:
            if scope["path"].startswith("/api"):
                error = f"send `Authorization: Bearer` and a secret of {MIN_SECRET_LENGTH} characters"
                await JSONResponse({"error": error}, 401)(scope, receive, send)
                return
            cookies[COOKIE] = secret = secrets.token_urlsafe(24)
        state = scope.setdefault("state", {})
        state["user"] = user_of(secret) if self.multi_user and secret else SINGLE_USER
        state["link"] = f"/me/{secret}" if self.multi_user and secret else None

        async def send_with_headers(message: Message) -> None:
            if message["type"] == "http.response.start":
                reply = MutableHeaders(scope=message)
                _add_headers(reply)
                for name, value in cookies.items():
                    reply.append("Set-Cookie", _cookie_header(headers, self._cookie_name(name), value))
            await send(message)

        if scope["method"] == "HEAD":
            await _head(self.app, scope, receive, send_with_headers)
        else:
            await self.app(scope, receive, send_with_headers)

    def _rejection(self, scope: Scope, headers: Headers) -> Response | None:
        host = headers.get("host", "")
        if not self._is_own_host(urlsplit(f"//{host}").hostname or ""):
            error = f"unknown host {host[:80]!r}: start the server with --name, or use its IP address"
            return JSONResponse({"error": error}, 403)
        if scope["method"] not in _SAFE_METHODS:
            origin = headers.get("origin")
            foreign = origin is not None and urlsplit(origin).netloc != host
            if foreign or headers.get("sec-fetch-site") in ("cross-site", "same-site"):
                hint = "a proxy must forward the Host header with its port"
                return JSONResponse({"error": f"cross-origin requests are refused ({hint})"}, 403)
        return None

    def _is_own_host(self, name: str) -> bool:
        """Whether to accept this host name; anybody can point a name of their own at this machine."""
        if name in LOOPBACK_HOSTS or name in self.names:
            return True
        if self.host in LOOPBACK_HOSTS:
            return False
        is_this_machine = name == self.host or name.partition(".")[0] == _machine_name()
        return self.key is None or is_this_machine or _is_ip_address(name)

    def _log_in(self, scope: Scope, headers: Headers) -> Response | None:
        """Answer the secret URL or a personal link with a cookie and a redirect; None for other paths."""
        path = scope["path"]
        if self.key is not None and hmac.compare_digest(path.strip("/").encode(), self.key.encode()):
            return _with_cookie(headers, self._cookie_name(KEY_COOKIE), self.key)
        secret = path.removeprefix("/me/").strip("/")
        if not (self.multi_user and path.startswith("/me/") and len(secret) >= MIN_SECRET_LENGTH):
            return None
        if not self.user_exists(user_of(secret)):
            return HTMLResponse(_PAGE.format("This link does not belong to any user."), 404)
        if scope["method"] != "POST" and headers.get("sec-fetch-site") in ("cross-site", "same-site"):
            button = '<form method="post"><button>Open the files of this link</button></form>'
            return HTMLResponse(_PAGE.format(button))  # another site must not switch the user
        return _with_cookie(headers, self._cookie_name(COOKIE), secret)

    def _without_key(self, scope: Scope) -> tuple[Scope, bool]:
        """Return the request without the key in its path, and whether the key was there."""
        first, _, remainder = scope["path"].removeprefix("/").partition("/")
        if self.key is None or not hmac.compare_digest(first.encode(), self.key.encode()):
            return scope, False
        return {**scope, "path": f"/{remainder}", "raw_path": quote(f"/{remainder}").encode()}, True

    def _is_authorized(self, headers: Headers, secret: str | None) -> bool:
        if self.key is None or (self.multi_user and secret is not None and self.user_exists(user_of(secret))):
            return True
        candidates = (_bearer(headers), self._cookie(headers, KEY_COOKIE))
        return any(hmac.compare_digest(item.encode(), self.key.encode()) for item in candidates if item)

    def _secret(self, headers: Headers) -> str | None:
        secret = _bearer(headers) or self._cookie(headers, COOKIE)
        return secret if secret and len(secret) >= MIN_SECRET_LENGTH else None

    def _cookie(self, headers: Headers, name: str) -> str | None:
        return cookie_parser(headers.get("cookie", "")).get(self._cookie_name(name))

    def _cookie_name(self, cookie: str) -> str:
        return f"{cookie}-{self.suffix}" if self.suffix else cookie


def address_key(home: Path) -> str:
    """Return the key of the secret URL. It persists in `home`, so that links survive a restart."""
    return _persistent_token(home / "key")


def cookie_suffix(home: Path) -> str:
    """Return a suffix for cookie names that is unique to the web UI's folder, `home`, and reveals nothing."""
    return hashlib.sha256(_persistent_token(home / "cookies").encode()).hexdigest()[:8]


def _persistent_token(file: Path) -> str:
    """Read a token from `file`, or create the file with a random one."""
    if file.is_file() and len(token := file.read_text(encoding="ascii").strip()) >= MIN_SECRET_LENGTH:
        return token
    token = secrets.token_urlsafe(16)
    _write_private(file, token)
    return token


@contextmanager
def publish_address(home: Path, address: str) -> Iterator[None]:
    """Keep the server's URL in the file `address` in `home`, where its owner's scripts find it.

    The file is removed afterwards, since another account could then listen at that port.
    """
    file = home / "address"
    atomic.remove_at_exit(file)
    try:
        _write_private(file, f"{address}\n")
        yield
    finally:
        atomic.discard(file)


def _write_private(file: Path, text: str) -> None:
    """Write a file that only its owner can read, whatever the permissions of its folder."""
    with atomic.output_errors(file):
        file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        with NamedTemporaryFile(dir=file.parent, delete=False) as part:  # created with mode 600
            part.write(text.encode())
        Path(part.name).replace(file)


def _with_cookie(headers: Headers, cookie: str, value: str) -> Response:
    response = RedirectResponse("/", 303)
    _add_headers(response.headers)
    response.headers.append("Set-Cookie", _cookie_header(headers, cookie, value))
    return response


def _unauthorized(scope: Scope) -> Response:
    text = "this server has a secret address: use the full address that `scenivid ui` prints"
    if scope["path"].startswith("/api"):
        return JSONResponse({"error": f"{text}, or send its key as `Authorization: Bearer`"}, 401)
    return HTMLResponse(_PAGE.format(f"{text[0].upper()}{text[1:]}."), 401)


async def _head(app: ASGIApp, scope: Scope, receive: Receive, send: Send) -> None:
    """Answer a HEAD request with the headers of the corresponding GET."""
    with anyio.CancelScope() as request:

        async def send_headers(message: Message) -> None:
            if message["type"] == "http.response.start" and not request.cancel_called:
                await send(message)
                await send({"type": "http.response.body"})
                request.cancel()  # otherwise a whole video would be read and discarded

        await app({**scope, "method": "GET"}, receive, send_headers)


def user_of(secret: str) -> str:
    """Derive a user's name from their secret."""
    return hashlib.sha256(secret.encode()).hexdigest()[:32]


def _bearer(headers: Headers) -> str | None:
    kind, _, value = headers.get("authorization", "").partition(" ")
    return value.strip() if kind.lower() == "bearer" else None


def _cookie_header(request: Headers, name: str, value: str) -> str:
    flags = "; Secure" if request.get("x-forwarded-proto") == "https" else ""
    return f"{name}={value}; Path=/; HttpOnly; SameSite=Lax; Max-Age=31536000{flags}"


def _is_ip_address(name: str) -> bool:
    """Whether `name` is an IP address, which is not subject to DNS rebinding."""
    try:
        ipaddress.ip_address(name)
    except ValueError:
        return False
    return True


@cache
def _machine_name() -> str:
    return socket.gethostname().partition(".")[0].lower()


def _add_headers(headers: MutableHeaders) -> None:
    headers["X-Content-Type-Options"] = "nosniff"
    headers["Referrer-Policy"] = "same-origin"
    headers.setdefault("Content-Security-Policy", _POLICY)
    headers.setdefault("Cache-Control", "no-cache")  # otherwise an upgrade would mix old and new files
