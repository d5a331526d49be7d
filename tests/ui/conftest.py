"""A service in a temporary home, and people who visit a server with their browsers."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from fake_children import FakeChildren, make_service
from quick_server import QuickServer, quick_server
from servers import Server, serving

from scenivid.ui.service import UiService

if TYPE_CHECKING:
    from pages import Visit
    from playwright import sync_api

VIEWPORT: sync_api.ViewportSize = {"width": 1280, "height": 900}


@pytest.fixture
def children() -> FakeChildren:
    """All children of the test."""
    return FakeChildren()


@pytest.fixture
def service(tmp_path: Path, children: FakeChildren) -> Iterator[UiService]:
    """A service at work; files below `tmp_path/named` may be named by path."""
    created = make_service(tmp_path, children)
    created.queue.start()
    created.tasks.start()
    yield created
    created.queue.close()
    created.tasks.close()


@pytest.fixture
def wrong() -> Iterator[list[str]]:
    """What the console complains of: it fails the test."""
    message: list[str] = []
    yield message
    assert not message


@pytest.fixture(scope="module")
def browser() -> Iterator[sync_api.Browser]:
    """Not for the whole session: it keeps an event loop, and other tests have their own."""
    from pages import launched

    with launched() as browser:
        yield browser


@pytest.fixture(scope="session")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    """One for all: it keeps users apart, and each page is a user."""
    with serving(tmp_path_factory.mktemp("home"), "--multi-user") as server:
        yield server


@pytest.fixture(scope="module")
def quick(tmp_path_factory: pytest.TempPathFactory) -> Iterator[QuickServer]:
    """Each page is a user of it. It ends with its module, since other tests count this process's threads."""
    with quick_server(tmp_path_factory.mktemp("quick"), multi_user=True) as server:
        yield server


@pytest.fixture(scope="module")
def tab(browser: sync_api.Browser) -> Iterator[sync_api.Page]:
    """An open page: a new one takes the browser longer than the page itself."""
    with browser.new_context(viewport=VIEWPORT, reduced_motion="reduce") as context:
        yield context.new_page()


@pytest.fixture
def visit(
    quick: QuickServer, browser: sync_api.Browser, tab: sync_api.Page, wrong: list[str]
) -> Iterator[Visit]:
    """Opens the page as somebody new, at 1280 pixels."""
    from pages import PATIENCE_MS

    def complain(message: sync_api.ConsoleMessage) -> None:
        if message.type in ("error", "warning"):
            wrong.append(message.text)

    def fail(error: sync_api.Error) -> None:
        wrong.append(str(error))

    pages: list[sync_api.Page] = []

    def visited() -> sync_api.Page:
        page = browser.new_context(viewport=VIEWPORT, reduced_motion="reduce").new_page() if pages else tab
        pages.append(page)
        page.set_default_timeout(PATIENCE_MS)
        page.on("console", complain)
        page.on("pageerror", fail)
        page.goto(quick.address)
        page.get_by_role("heading", name="Turn your video into anime").wait_for()
        return page

    yield visited
    for page in pages[1:]:
        page.context.close()
    if pages:  # the next one is somebody else
        tab.remove_listener("console", complain)
        tab.remove_listener("pageerror", fail)
        tab.unroute_all()
        tab.evaluate("localStorage.clear(), sessionStorage.clear()")
        tab.goto("about:blank")
        tab.context.clear_cookies()
        tab.set_viewport_size(VIEWPORT)


@pytest.fixture
def page(visit: Visit) -> sync_api.Page:
    """Somebody's page."""
    return visit()
