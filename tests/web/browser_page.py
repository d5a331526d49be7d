"""The browser's page, served from where `make web` put it, in headless Chromium."""

from __future__ import annotations

import functools
import os
import shutil
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from playwright import sync_api

BUILT = Path(os.environ.get("SCENIVID_PAGE", Path(__file__).resolve().parents[2] / "build" / "web"))
BROWSERS = "chromium", "chromium-browser", "google-chrome"
BROWSER = os.environ.get("SCENIVID_BROWSER") or next(filter(None, map(shutil.which, BROWSERS)), None)
FLAGS = (
    "--enable-unsafe-swiftshader",  # WebGL without a graphics card
    "--enable-unsafe-webgpu",
    "--use-webgpu-adapter=swiftshader",  # the app uses a software adapter only if a test hides that it is one
    "--use-fake-device-for-media-stream",
    "--use-fake-ui-for-media-stream",
)


class Quiet(SimpleHTTPRequestHandler):
    """A plain static server, as most are."""

    def log_message(self, *_: object) -> None:
        """Say nothing."""


class Patched(Quiet):
    """Isolates the app without a service worker, and runs `prelude` in its worker first."""

    prelude = ""

    def end_headers(self) -> None:
        self.send_header("Cross-Origin-Opener-Policy", "same-origin")
        self.send_header("Cross-Origin-Embedder-Policy", "require-corp")
        super().end_headers()

    def do_GET(self) -> None:
        if not self.path.endswith("/worker.js"):
            return super().do_GET()
        self.send_response(200)
        self.send_header("Content-Type", "text/javascript")
        self.end_headers()
        self.wfile.write(f"{self.prelude};\n".encode() + Path(self.translate_path(self.path)).read_bytes())
        return None


@contextmanager
def served(folder: Path = BUILT, prelude: str | None = None) -> Iterator[str]:
    """The address of a folder on this machine."""
    handler = Quiet if prelude is None else type("Handler", (Patched,), {"prelude": prelude})
    server = ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(handler, directory=str(folder)))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    try:
        yield f"http://127.0.0.1:{server.server_port}/"
    finally:
        server.shutdown()
        server.server_close()


@contextmanager
def launched() -> Iterator[sync_api.Browser]:
    """The browser, without a window."""
    from playwright import sync_api

    with sync_api.sync_playwright() as play:
        browser = play.chromium.launch(executable_path=BROWSER, args=list(FLAGS))
        yield browser
        browser.close()


def choose(page: sync_api.Page, source: Path, style: str = "aozora") -> None:
    """Bring a file, and wait until its first frame is painted."""
    page.wait_for_function("self.crossOriginIsolated && document.readyState === 'complete'")
    page.locator(f"#looks [value={style}]").check(force=True)
    page.set_input_files("#file", source)
    page.wait_for_function(
        "document.body.dataset.state === 'source' && document.getElementById('busy').hidden"
    )


def finished(page: sync_api.Page, into: Path) -> float:
    """Press the button, wait for the file and save it; the seconds that it took.

    Raises:
        AssertionError: the page says that something went wrong.
    """
    if page.locator("#parts").is_visible():
        page.locator("#parts [value=all]").check(force=True)
    began = time.perf_counter()
    page.click("#go")
    page.wait_for_function("['done', 'source'].includes(document.body.dataset.state)")
    seconds = time.perf_counter() - began
    assert page.locator("#trouble").is_hidden(), page.locator("#trouble").inner_text()
    with page.expect_download() as download:
        page.click("#save")
    download.value.save_as(into)
    return seconds
