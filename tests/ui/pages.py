"""A real browser for tests of the page, and what every person does there first."""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from servers import wait_for

if TYPE_CHECKING:
    from playwright import sync_api
else:
    sync_api = pytest.importorskip("playwright.sync_api", reason="no playwright: pip install 'scenivid[dev]'")

BROWSERS = ("chromium", "chromium-browser", "google-chrome")
BROWSER = os.environ.get("SCENIVID_BROWSER") or next(filter(None, map(shutil.which, BROWSERS)), None)
PICTURES = os.environ.get("SCENIVID_SCREENSHOTS")
"""Where screenshots go, to look at."""
PATIENCE_MS = int(os.environ.get("SCENIVID_PATIENCE_MS", 240_000))
"""A machine may be busy; where it isn't, nothing here takes three seconds."""

SCREENS = {"desktop": {"width": 1440, "height": 900}, "phone": {"width": 390, "height": 844}}

DISABLED_FEATURES = (
    "WebUIOmniboxPopup,WebUIOmniboxAimPopup",  # hidden pages, which take a second for each window
    "RenderDocument",  # a new frame for each navigation
    # This list replaces Playwright's, which keeps the browser off the network and its input reliable.
    "AimEnabled,LensOverlay,MediaRouter,NetworkTimeServiceQuerying,OptimizationHints,PreconnectToSearch",
    "HttpsUpgrades,HttpsFirstBalancedModeAutoEnable,AvoidCorsURLLoaderRestartOnRedirect",
    "AvoidUnnecessaryBeforeUnloadCheckSync,DestroyProfileOnBrowserClose,PaintHolding",
    "SuppressFullscreenFromUnfocusedView",
)
FLAGS = (
    "--disable-gpu",
    "--process-per-site",
    "--renderer-process-limit=1",  # so that no spare process is started for each page
    f"--disable-features={','.join(DISABLED_FEATURES)}",
)

Visit = Callable[[], sync_api.Page]

needs_browser = pytest.mark.skipif(
    BROWSER is None, reason=f"no browser here: install one of {', '.join(BROWSERS)}"
)


@contextmanager
def launched() -> Iterator[sync_api.Browser]:
    """The browser, without a window."""
    with sync_api.sync_playwright() as play:
        sync_api.expect.set_options(timeout=PATIENCE_MS)
        browser = play.chromium.launch(executable_path=BROWSER, args=FLAGS)
        yield browser
        browser.close()


def bring(page: sync_api.Page, *clips: Path) -> None:
    """Choose clips, and wait until the first one is seen before and after."""
    page.locator("#file").set_input_files(clips)
    page.locator(".wipe").wait_for()


def paint(page: sync_api.Page, button: str = "#start") -> None:
    """Press the main button, or that of a batch, and wait until all is done."""
    page.locator(button).click()
    page.locator(".actions[data-state=done]").wait_for()


@contextmanager
def options_sheet(page: sync_api.Page) -> Iterator[None]:
    """On a phone, keep the options open inside this block."""
    if page.locator(".opener").is_visible():
        page.locator(".opener").click()
    yield
    if page.locator(".sheet[data-open=true]").count():
        page.locator(".sheet .title button").click()


def open_keyframe_panel(page: sync_api.Page) -> None:
    """Open the panel for a single frame. Its request for sheets stays unanswered, which saves their time."""
    page.route("**/api/sheets", lambda route: None)
    page.locator("#keyframe-tile").click()


def saved(page: sync_api.Page, link: sync_api.Locator, folder: Path) -> Path:
    """What a press on `link` downloads."""
    with page.expect_download() as begun:
        link.click()
    path = folder / begun.value.suggested_filename
    begun.value.save_as(path)
    return path


def until(page: sync_api.Page, true: str, arg: object = None) -> None:
    """Wait until an expression, or a function of `arg`, is true. The page forbids Playwright its own way."""
    wait_for(lambda: bool(page.evaluate(true, arg)))


def first(page: sync_api.Page, held: list[sync_api.Route]) -> sync_api.Route:
    """The first request that a route holds back; Playwright hands it over only while the page is asked."""
    wait_for(lambda: page.evaluate("true") and bool(held))
    return held[0]


@contextmanager
def holding(page: sync_api.Page, route: str) -> Iterator[None]:
    """The page's requests to this route reach the server only afterwards."""
    held: list[sync_api.Route] | None = []

    def hold(request: sync_api.Route) -> None:
        if held is None:
            request.continue_()
        else:
            held.append(request)

    page.route(f"**/api/{route}", hold)
    yield
    waiting, held = held, None
    for request in waiting or ():
        request.continue_()


def shot(page: sync_api.Page, name: str) -> None:
    """A screenshot, if somebody wants to look at them."""
    if PICTURES:
        page.screenshot(path=Path(PICTURES) / f"{name}.png", full_page=True)


def violations(page: sync_api.Page) -> list[tuple[str, str]]:
    """What axe-core holds against the page, and where."""
    from axe_playwright_python.sync_playwright import Axe

    # axe doesn't check the contrast of text over a gradient, such as the panel's scroll shadow.
    page.locator(".options").evaluate_all("boxes => boxes.forEach(box => (box.style.background = 'none'))")
    found = Axe().run(page).response["violations"]
    return [(one["help"], node["html"]) for one in found for node in one["nodes"]]
