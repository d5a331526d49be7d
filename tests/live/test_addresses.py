"""Addresses of streams: certificates are checked, and cameras behind a router are reached."""

from __future__ import annotations

import shutil
import ssl
import subprocess
import threading
from collections.abc import Iterator
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import pytest
from small_runs import FRAMES

from scenivid.errors import InputError
from scenivid.live import sources
from scenivid.live.sources import open_stream


@pytest.fixture
def site(clip: Path, tmp_path: Path) -> Iterator[tuple[str, Path]]:
    """The clip's folder at https://localhost, and the file with its certificate."""
    if shutil.which("openssl") is None:
        pytest.skip("no openssl")
    key, own = tmp_path / "key.pem", tmp_path / "own.pem"
    name = ["-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost"]
    created = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-keyout", str(key)]
    subprocess.run([*created, "-out", str(own), *name], check=True, capture_output=True)

    class Quiet(SimpleHTTPRequestHandler):
        def log_message(self, format: str, *args: object) -> None: ...

    class Patient(ThreadingHTTPServer):
        def handle_error(self, request: Any, client_address: Any) -> None: ...

    server = Patient(("127.0.0.1", 0), partial(Quiet, directory=str(clip.parent)))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(own, key)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    thread = threading.Thread(target=server.serve_forever, args=(0.05,))
    thread.start()
    yield f"https://localhost:{server.server_address[1]}/in.mkv", own
    server.shutdown()
    server.server_close()
    thread.join()


def test_a_server_must_prove_its_name(site: tuple[str, Path], monkeypatch: pytest.MonkeyPatch) -> None:
    address, own = site
    with pytest.raises(InputError, match="SSL_CERT_FILE"):
        next(open_stream(address))
    monkeypatch.setenv("SSL_CERT_FILE", str(own))
    assert len(list(open_stream(address))) == FRAMES
    with pytest.raises(InputError, match="can't be opened"):
        next(open_stream(address.replace("localhost", "127.0.0.1")))  # the certificate is for another name


def test_cameras_send_through_routers(monkeypatch: pytest.MonkeyPatch) -> None:
    asked: list[dict[str, str]] = []

    def opened(url: str, mode: str, container_options: dict[str, str], **how: Any) -> None:
        asked.append(container_options)
        raise OSError("nobody is there")

    monkeypatch.setattr(sources.av, "open", opened)
    with pytest.raises(InputError, match="nobody is there"):
        next(open_stream("rtsp://camera.local/stream"))
    assert asked[0]["rtsp_flags"] == "prefer_tcp"
