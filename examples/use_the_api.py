"""Stylize a clip through the HTTP API of `scenivid ui`.

scenivid ui &
python examples/use_the_api.py examples/clip.mp4 out.mp4 --style cel
"""

from __future__ import annotations

import argparse
import json
import os
import shutil
import sys
import time
from pathlib import Path
from typing import Any
from urllib.error import HTTPError, URLError
from urllib.parse import quote
from urllib.request import Request, urlopen

import platformdirs


def find_address() -> str:
    """Read the URL of the running server, with its key, from the web UI's default folder."""
    home = os.environ.get("SCENIVID_HOME") or platformdirs.user_state_dir("scenivid", appauthor=False)
    try:
        return Path(home, "ui", "address").read_text(encoding="utf-8").strip()
    except FileNotFoundError:
        sys.exit("no server is running: start one with `scenivid ui`, or pass its URL as --address")


class Client:
    """Talks to one server."""

    def __init__(self, address: str, secret: str | None = None) -> None:
        """`secret` identifies the user to a server with --multi-user."""
        self._address = address.rstrip("/")
        self._headers = {"Authorization": f"Bearer {secret}"} if secret else {}

    def upload(self, path: Path) -> str:
        """Upload a file, and return its name in the API."""
        size = {"Content-Length": str(path.stat().st_size)}
        with path.open("rb") as file:  # streamed in chunks
            return str(self._request("PUT", f"/api/uploads/{quote(path.name)}", file, size)["name"])

    def submit(self, source: str, **options: Any) -> str:
        """Queue a job, and return its ID."""
        return str(
            self._request("POST", "/api/jobs", json.dumps({"source": source, **options}).encode())["id"]
        )

    def status(self, job: str) -> dict[str, Any]:
        """Return a job's state and progress."""
        return self._request("GET", f"/api/jobs/{job}")

    def cancel(self, job: str) -> None:
        """Stop a job; it can be resumed later."""
        self._request("POST", f"/api/jobs/{job}/cancel")

    def fetch(self, job: str, output: Path) -> None:
        """Download the result."""
        request = Request(f"{self._address}/api/jobs/{job}/result", headers=self._headers)
        with urlopen(request) as response, output.open("wb") as file:
            shutil.copyfileobj(response, file)

    def _request(
        self, method: str, path: str, body: Any = None, headers: dict[str, str] | None = None
    ) -> Any:
        request = Request(self._address + path, body, self._headers | (headers or {}), method=method)
        try:
            with urlopen(request) as response:
                return json.load(response)
        except HTTPError as error:
            sys.exit(json.load(error)["error"])
        except URLError as error:
            sys.exit(f"no server answers at {self._address} ({error.reason}): start one with `scenivid ui`")


def main() -> None:
    """Upload, submit, wait and download."""
    parser = argparse.ArgumentParser()
    parser.add_argument("source", type=Path)
    parser.add_argument("output", type=Path)
    parser.add_argument("--style", default="aozora")
    parser.add_argument("--address", help="the URL that the server printed, if it has its own --home")
    parser.add_argument("--secret")
    arguments = parser.parse_args()
    client = Client(arguments.address or find_address(), arguments.secret)
    job = client.submit(client.upload(arguments.source), style=arguments.style)
    while (status := client.status(job))["state"] in ("queued", "running"):
        progress = status["progress"] or {}
        print(f"{status['state']}: {progress.get('done', 0)} of {progress.get('total', '?')} frames")
        time.sleep(1)
    if status["state"] != "done":
        sys.exit(f"{status['state']}: {status['error']}")
    client.fetch(job, arguments.output)


if __name__ == "__main__":
    main()
