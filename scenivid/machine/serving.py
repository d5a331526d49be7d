"""The HTTP server of the web UI and of the live viewer."""

from __future__ import annotations

import logging
import socket
from concurrent.futures import ThreadPoolExecutor, wait
from typing import Any

import uvicorn

from scenivid.errors import ScenividError

_POLL_S = 0.2
"""On Windows, Ctrl-C doesn't interrupt a wait for a thread."""


def listen(host: str, port: int, error: type[ScenividError]) -> socket.socket:
    """Open a socket, at which connections wait until a server runs, or raise `error`. Port 0 is any."""
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    try:
        both = host == "::" and socket.has_dualstack_ipv6()
        return socket.create_server((host, port), family=family, dualstack_ipv6=both)
    except (OSError, OverflowError, TypeError) as exc:  # TypeError: the name can't be encoded
        reason = str(getattr(exc, "strerror", None) or exc).partition(" (while")[0]
        raise error(f"can't listen on {host}:{port}: {reason}; choose another --host or --port") from exc


def http_server(app: Any, **options: Any) -> uvicorn.Server:
    """Create a server for an ASGI application; its `run` takes a list of sockets."""
    return uvicorn.Server(uvicorn.Config(app, timeout_graceful_shutdown=1, lifespan="on", **options))


def run_until_interrupted(server: uvicorn.Server, listener: socket.socket) -> None:
    """Serve in another thread, where neither the server nor its event loop takes over the signals."""
    with ThreadPoolExecutor(1, "scenivid-http") as thread:
        try:
            running = thread.submit(server.run, [listener])
            while not running.done():
                wait([running], _POLL_S)
            running.result()
        finally:
            # Each request that the shutdown cancels would print a traceback. A new server resets the level.
            logging.getLogger("uvicorn.error").setLevel(logging.CRITICAL)
            server.should_exit = True
