"""How a phone reaches the window: an address with its key, and a QR code of it."""

from __future__ import annotations

import io
from dataclasses import dataclass

import segno
from starlette.requests import Request

from scenivid.machine.addresses import lan_url


@dataclass(frozen=True)
class RemoteAccess:
    """Where the server listens, and what opens it."""

    host: str
    key: str | None
    """The key in its address; None where nobody else reaches it."""

    def address(self, request: Request) -> str | None:
        """The address for another device of whoever asks; None where there is none."""
        if self.key is None:
            return None
        path = (request.state.link or f"/{self.key}").removeprefix("/") + "/"
        server = request.scope.get("server") or ("", 0)
        found = lan_url(self.host, server[1] or 0, path)
        if found is None:  # behind a proxy, whoever asks knows the name
            found = f"{request.headers.get('x-forwarded-proto', 'http')}://{request.headers['host']}/{path}"
        return found


def qr_svg(address: str) -> bytes:
    """An address as a QR code, for pages."""
    file = io.BytesIO()
    segno.make(address, error="m", micro=False).save(file, kind="svg", border=3, xmldecl=False, light="#fff")
    return file.getvalue()


def qr_lines(address: str) -> list[str]:
    """An address as a QR code of half blocks, for terminals: white on black, whatever their colours are."""
    file = io.StringIO()
    segno.make(address, error="l", micro=False).terminal(out=file, border=2, compact=True)
    return [f"\x1b[40;97m{line}\x1b[0m" for line in file.getvalue().splitlines()]
