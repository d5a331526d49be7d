"""Access control: a layer around the whole server, before any route.

- A server that listens on this machine alone answers to this machine's own names only, so that a page from
  elsewhere can't reach it by a name of its own that points here (DNS rebinding).
- What changes something must come from our own page, or from a program, which sends no `Origin`.
- A server that others reach has a secret address, `http://host:port/KEY/`: whoever opens it gets a cookie;
  programs put the key into every address, or send it as `Authorization: Bearer …`.
- Browsers don't bind cookies to a port: the names of ours have a word of the home in them, so that two
  servers on one machine don't log each other out.
- With several users, whoever knows a secret is a user: browsers get theirs as a cookie, programs send one of
  their own choice, `Authorization: Bearer …`. Only a digest of it is kept. `/me/SECRET` is a user's own link.
- HEAD is answered as GET is, without the body: FastAPI's routes know GET alone.
"""

from __future__ import annotations

import hashlib
import hmac
import ipaddress
import secrets
import socket
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from urllib.parse import quote, urlsplit

import anyio
from starlette.datastructures import Headers, MutableHeaders
from starlette.responses import HTMLResponse, JSONResponse, RedirectResponse, Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send

SINGLE_USER = "me"
"""The user where there is only one."""
COOKIE = "scenivid"
"""Cookie with a user's secret; after it comes the word of the home. Earlier releases had none."""
KEY_COOKIE = "scenivid-key"
"""Cookie with the key, likewise."""
MIN_SECRET_LENGTH = 16
"""Characters of a secret, at least: a shorter one could be guessed."""
_LOOPBACK = {"127.0.0.1", "::1", "localhost"}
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
    """The ASGI layer. It puts the user's name into the request's state."""

    app: ASGIApp
    host: str
    """Host name or address at which the server listens."""
    multi_user: bool = False
    key: str | None = None
    """Key in the secret address; None lets everybody in who reaches the server."""
    names: tuple[str, ...] = ()
    """Other names that it answers to."""
    known: Callable[[str], bool] = lambda user: False
    """Tells whether a user has been here before: their secret then gives access as the key does."""
    word: str = ""
    """What tells this home's cookies from those of others on this machine."""

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Let a request pass, or answer it."""
        if scope["type"] == "websocket":  # nothing of ours uses them
            await send({"type": "websocket.close", "code": 1008})
            return
        if scope["type"] != "http":
            await self.app(scope, receive, send)
            return
        headers = Headers(scope=scope)
        refused = self._refused(scope, headers)
        if refused is not None:
            await JSONResponse({"error": refused[1]}, refused[0])(scope, receive, send)
            return
        secret = self._secret(headers)
        if (answer := self._log_in(scope, headers)) is not None:
            await answer(scope, receive, send)
            return
        scope, in_address = self._without_key(scope)
        if not (in_address or self._allowed(headers, secret)):
            await _unauthorized(scope)(scope, receive, send)
            return
        new = None
        if self.multi_user and secret is None:
            if scope["path"].startswith("/api"):
                error = f"send `Authorization: Bearer` and a secret of {MIN_SECRET_LENGTH} characters"
                await JSONResponse({"error": error}, 401)(scope, receive, send)
                return
            new = secret = secrets.token_urlsafe(24)
        state = scope.setdefault("state", {})
        state["user"] = user_of(secret) if self.multi_user and secret else SINGLE_USER
        state["link"] = f"/me/{secret}" if self.multi_user and secret else None

        async def send_with_headers(message: Message) -> None:
            if message["type"] == "http.response.start":
                _add_headers(MutableHeaders(scope=message))
                if new is not None:
                    message["headers"].append(
                        (b"set-cookie", _cookie_header(self._named(COOKIE), new).encode())
                    )
            await send(message)

        if scope["method"] == "HEAD":
            await _head(self.app, scope, receive, send_with_headers)
        else:
            await self.app(scope, receive, send_with_headers)

    def _refused(self, scope: Scope, headers: Headers) -> tuple[int, str] | None:
        host = headers.get("host", "")
        if not self._is_own_host(_hostname(host)):
            return 403, f"unknown host {host[:80]!r}: start the server with --name, or use its IP address"
        if scope["method"] not in _SAFE_METHODS:
            origin = headers.get("origin")
            foreign = origin is not None and urlsplit(origin).netloc != host
            if foreign or headers.get("sec-fetch-site") in ("cross-site", "same-site"):
                return (
                    403,
                    "cross-origin requests are refused (a proxy must forward the Host header with its port)",
                )
        return None

    def _is_own_host(self, name: str) -> bool:
        """Whether a page of that host may be ours: others could point names of theirs at this machine."""
        if name in _LOOPBACK or name in self.names:
            return True
        if self.host in _LOOPBACK:
            return False
        own = name == self.host or name.partition(".")[0] == _machine_name()
        return self.key is None or own or _is_ip_address(name)

    def _log_in(self, scope: Scope, headers: Headers) -> Response | None:
        """Somebody opens the secret address, or a link of their own: a cookie, and on to the page."""
        path = scope["path"]
        if self.key is not None and hmac.compare_digest(path.strip("/").encode(), self.key.encode()):
            return _with_cookie(headers, self._named(KEY_COOKIE), self.key)
        secret = path.removeprefix("/me/").strip("/")
        if not (self.multi_user and path.startswith("/me/") and len(secret) >= MIN_SECRET_LENGTH):
            return None
        if not self.known(user_of(secret)):
            return HTMLResponse(_PAGE.format("This link does not belong to any user."), 404)
        if scope["method"] != "POST" and headers.get("sec-fetch-site") in ("cross-site", "same-site"):
            button = '<form method="post"><button>Open the files of this link</button></form>'
            return HTMLResponse(_PAGE.format(button))  # another page may not choose whose files are seen
        return _with_cookie(headers, self._named(COOKIE), secret)

    def _without_key(self, scope: Scope) -> tuple[Scope, bool]:
        """The request as it would be without the key in its address, and whether it was there."""
        first, _, rest = scope["path"].removeprefix("/").partition("/")
        if self.key is None or not hmac.compare_digest(first.encode(), self.key.encode()):
            return scope, False
        return {**scope, "path": f"/{rest}", "raw_path": quote(f"/{rest}").encode()}, True

    def _allowed(self, headers: Headers, secret: str | None) -> bool:
        if self.key is None or (self.multi_user and secret is not None and self.known(user_of(secret))):
            return True
        given = (_bearer(headers), self._cookie(headers, KEY_COOKIE))
        return any(hmac.compare_digest(one.encode(), self.key.encode()) for one in given if one)

    def _secret(self, headers: Headers) -> str | None:
        found = _bearer(headers) or self._cookie(headers, COOKIE)
        return found if found and len(found) >= MIN_SECRET_LENGTH else None

    def _cookie(self, headers: Headers, name: str) -> str | None:
        """Ours, or the one that an earlier release gave."""
        return _cookie(headers, self._named(name)) or _cookie(headers, name)

    def _named(self, cookie: str) -> str:
        return f"{cookie}-{self.word}" if self.word else cookie


def address_key(home: Path) -> str:
    """The key of a home's secret address: the same one at each start, so that links last."""
    return _persistent_token(home / "key", MIN_SECRET_LENGTH)


def cookie_suffix(home: Path) -> str:
    """The word in the names of a home's cookies; whoever reads it learns nothing."""
    return hashlib.sha256(_persistent_token(home / "cookies", MIN_SECRET_LENGTH).encode()).hexdigest()[:8]


def _persistent_token(file: Path, shortest: int) -> str:
    """What a file holds; something random, if it's new."""
    if file.is_file() and len(word := file.read_text(encoding="ascii").strip()) >= shortest:
        return word
    word = secrets.token_urlsafe(16)
    file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    file.touch(0o600)
    file.write_text(word, encoding="ascii")
    return word


def is_exposed(host: str, names: tuple[str, ...]) -> bool:
    """Whether a server at `host` can be reached from other machines."""
    return host not in _LOOPBACK or bool(names)


def _with_cookie(headers: Headers, cookie: str, value: str) -> Response:
    answer = RedirectResponse("/", 303)
    _add_headers(answer.headers)
    answer.headers.append(
        "Set-Cookie", _cookie_header(cookie, value, headers.get("x-forwarded-proto") == "https")
    )
    return answer


def _unauthorized(scope: Scope) -> Response:
    text = "this server has a secret address: ask its owner for the full address"
    if scope["path"].startswith("/api"):
        return JSONResponse({"error": f"{text}, or send its key as `Authorization: Bearer`"}, 401)
    return HTMLResponse(_PAGE.format(f"{text[0].upper()}{text[1:]}."), 401)


async def _head(app: ASGIApp, scope: Scope, receive: Receive, send: Send) -> None:
    """What GET would answer, up to the body."""
    with anyio.CancelScope() as rest:

        async def answer(message: Message) -> None:
            if message["type"] == "http.response.start" and not rest.cancel_called:
                await send(message)
                await send({"type": "http.response.body"})
                rest.cancel()  # or a film would be read for nobody

        await app({**scope, "method": "GET"}, receive, answer)


def user_of(secret: str) -> str:
    """The name of whoever knows `secret`."""
    return hashlib.sha256(secret.encode()).hexdigest()[:32]


def _bearer(headers: Headers) -> str | None:
    kind, _, value = headers.get("authorization", "").partition(" ")
    return value.strip() if kind.lower() == "bearer" else None


def _cookie(headers: Headers, name: str) -> str | None:
    """A cookie by its name. Whatever other programs on this machine have set beside it is passed over."""
    for one in headers.get("cookie", "").split(";"):
        key, _, value = one.partition("=")
        if key.strip() == name and value.strip():
            return value.strip().strip('"')
    return None


def _cookie_header(name: str, value: str, secure: bool = False) -> str:
    more = "; Secure" if secure else ""
    return f"{name}={value}; Path=/; HttpOnly; SameSite=Lax; Max-Age=31536000{more}"


def _is_ip_address(name: str) -> bool:
    """Whether it is an IP address: nobody can point one elsewhere."""
    try:
        ipaddress.ip_address(name)
    except ValueError:
        return False
    return True


@cache
def _machine_name() -> str:
    return socket.gethostname().partition(".")[0].lower()


def _hostname(host: str) -> str:
    """Without the port."""
    return urlsplit(f"//{host}").hostname or ""


def _add_headers(headers: MutableHeaders) -> None:
    headers["X-Content-Type-Options"] = "nosniff"
    headers["Referrer-Policy"] = "same-origin"
    headers.setdefault("Content-Security-Policy", _POLICY)
    headers.setdefault("Cache-Control", "no-cache")  # or old files meet new ones after an upgrade
