"""The URL at which other devices reach the web UI, and its QR code."""

from __future__ import annotations

import io
from dataclasses import dataclass

import segno
from starlette.requests import Request

from scenivid.machine.addresses import lan_url


@dataclass(frozen=True)
class RemoteAccess:
    """The host that the server listens on, and the key of its secret URL."""

    host: str
    key: str | None
    """None if the server is reachable only from this machine."""

    def address(self, request: Request) -> str | None:
        """Return the URL for another device of the requesting user, or None if the server is local only."""
        if self.key is None:
            return None
        path = (request.state.link or f"/{self.key}").removeprefix("/") + "/"
        server = request.scope.get("server") or ("", 0)
        url = lan_url(self.host, server[1] or 0, path)
        if url is None:  # behind a proxy, the request carries the public host name
            url = f"{request.headers.get('x-forwarded-proto', 'http')}://{request.headers['host']}/{path}"
        return url


def qr_svg(address: str) -> bytes:
    """Render a URL as a QR code in SVG."""
    file = io.BytesIO()
    segno.make(address, error="m", micro=False).save(file, kind="svg", border=3, xmldecl=False, light="#fff")
    return file.getvalue()


def qr_lines(address: str) -> list[str]:
    """Render a URL as a QR code of half blocks, white on black regardless of the terminal's colours."""
    file = io.StringIO()
    segno.make(address, error="l", micro=False).terminal(out=file, border=2, compact=True)
    return [f"\x1b[40;97m{line}\x1b[0m" for line in file.getvalue().splitlines()]
