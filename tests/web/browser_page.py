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
    "--disable-gpu-compositing",  # the page itself is drawn much faster without that emulation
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


ONE_CORE = "Object.defineProperty(navigator, 'hardwareConcurrency', {value: 1})"
"""A script for a page: idle threads of ONNX Runtime spin, which costs more than small images do."""
QUIET = {"reduced_motion": "reduce", "viewport": {"width": 780, "height": 390}}
"""Options for a context that draws little: a phone held sideways, without animations."""


@contextmanager
def launched(*flags: str) -> Iterator[sync_api.Browser]:
    """The browser, without a window."""
    from playwright import sync_api

    with sync_api.sync_playwright() as play:
        browser = play.chromium.launch(executable_path=BROWSER, args=[*FLAGS, *flags])
        yield browser
        browser.close()


def choose(page: sync_api.Page, source: Path, style: str = "aozora", quality: str | None = None) -> None:
    """Add a file, wait for its preview, and choose a style and a quality."""
    page.wait_for_function("self.crossOriginIsolated && document.readyState === 'complete'")
    page.set_input_files("#file", source)
    page.locator(".wipe[data-view=still], [role=alert]").filter(visible=True).first.wait_for()
    assert not alerts(page), alerts(page)
    for name in filter(None, (style, quality)):
        page.get_by_role("radio", name=name).check()


def finished(page: sync_api.Page, into: Path) -> float:
    """Start the job, wait for it and save its file. Returns the seconds that the job took.

    Raises:
        AssertionError: the page shows an error.
    """
    began = time.perf_counter()
    page.click(".actions button.primary")
    page.locator(".actions:is([data-state=done], [data-state=failed])").wait_for()
    seconds = time.perf_counter() - began
    assert not alerts(page), alerts(page)
    with page.expect_download() as download:
        page.click(".actions a.primary")
    download.value.save_as(into)
    page.evaluate("document.querySelector('.transport [aria-label=Pause]')?.click()")
    return seconds


def alerts(page: sync_api.Page) -> list[str]:
    """The errors that the page shows."""
    return page.get_by_role("alert").all_inner_texts()


def start_over(page: sync_api.Page) -> None:
    """Reset the options and remove all files, which leads back to the landing page."""
    if page.locator(".editor").count():
        reset = page.get_by_role("button", name="Reset")
        if not reset.is_visible():  # a failed test may have left the panel open
            page.get_by_text("Advanced").click()
        reset.click()
    while (remove := page.get_by_role("button", name="from the list")).count():
        remove.first.click()
    while (delete := page.get_by_role("button", name="Delete")).count():
        delete.first.click()


def unreachable(page: sync_api.Page) -> list[str]:
    """The visible controls that Tab doesn't reach; arrow keys reach the rest of a group of radio buttons."""
    count = page.evaluate("""() => {
      const all = document.querySelectorAll("a[href], button, input, select, summary");
      self.missed = new Set([...all].filter(one => !one.disabled && one.checkVisibility()));
      document.addEventListener("focusin", ({target}) => {
        for (const one of missed)
          if (one === target || (one.name && one.name === target.name)) missed.delete(one);
      });
      return missed.size;
    }""")
    for _ in range(count + 2):
        page.keyboard.press("Tab")
    missed: list[str] = page.evaluate("[...missed].map(one => one.outerHTML)")
    return missed
