"""Measure how long users wait in the web UI: python examples/time_the_web_ui.py [CLIP]

Needs the extras ui and dev, and a Chromium. CLIP: two seconds or more; without it, the clip that the page
offers. Prints the clicks and seconds from the empty page to what is seen or saved, for the screens of a
laptop and a phone.
"""

from __future__ import annotations

import os
import sys
import tempfile
import time
from pathlib import Path

from playwright.sync_api import Browser, Locator, expect

sys.path.append(str(Path(__file__).resolve().parents[1] / "tests" / "ui"))
from pages import launched
from servers import serving

TIMEOUT_MS = 600_000
SCREENS = {"laptop": (1366, 768), "phone": (390, 844)}


class Watch:
    """Counts clicks, and seconds from the first of them on."""

    def __init__(self, screen: str) -> None:
        self._screen, self._clicks, self._began = screen, 0, time.monotonic()

    def click(self, what: Locator) -> None:
        """Press something, as soon as it can be pressed."""
        what.click()
        self._clicks += 1

    def say(self, what: str) -> None:
        """Print what appeared, with the clicks and seconds so far."""
        seconds = time.monotonic() - self._began
        print(f"{self._screen}: {what} after {self._clicks} clicks, {seconds:.1f} s", flush=True)


def walk(browser: Browser, address: str, screen: str, clip: Path | None) -> None:
    """From the empty page to a downloaded before/after video."""
    width, height = SCREENS[screen]
    with browser.new_context(viewport={"width": width, "height": height}, accept_downloads=True) as context:
        page = context.new_page()
        page.set_default_timeout(TIMEOUT_MS)
        page.goto(address)
        page.locator(".welcome").wait_for()
        watch = Watch(screen)
        if clip is None:
            watch.click(page.get_by_role("button", name="Try the example video"))
        else:
            with page.expect_file_chooser() as asked:
                watch.click(page.locator("#file"))
            asked.value.set_files(clip)
        page.locator(".wipe").wait_for()
        watch.say("first preview")

        with page.expect_request("**/with/23"):  # the 24th stylized frame
            watch.click(page.locator(".play"))
            page.locator(".wipe[data-view=motion]").wait_for()
            watch.say("first frame of the video preview")
        watch.say("first second of motion")

        watch.click(page.locator("#start"))
        with page.expect_download():
            watch.click(page.locator(".actions[data-state=done] a"))
        watch.say("the video is saved")
        with page.expect_download():
            watch.click(page.get_by_role("button", name="9:16 before/after"))
        watch.say("the 9:16 export is saved")


def main(clip: Path | None) -> None:
    """Walk through the page with a stopwatch, on each screen."""
    print(f"load {os.getloadavg()[0]:.1f}, {os.cpu_count()} cores")
    expect.set_options(timeout=TIMEOUT_MS)
    for screen in SCREENS:
        with tempfile.TemporaryDirectory() as home, serving(Path(home)) as server, launched() as browser:
            walk(browser, server.address, screen, clip)


if __name__ == "__main__":
    main(Path(sys.argv[1]) if len(sys.argv) > 1 else None)
