"""The screenshot of the web UI: python -m media.make_web_ui_screenshot CLIP docs/pictures

Needs the extras ui and dev, and a Chromium. The manual shows examples/demo.mp4. It takes a minute or more.
"""

from __future__ import annotations

import io
import sys
import tempfile
from pathlib import Path

from PIL import Image
from playwright.sync_api import Page, expect

sys.path.append(str(Path(__file__).resolve().parents[1] / "tests" / "ui"))
from pages import launched
from servers import serving

LAPTOP = 1366, 820
TIMEOUT_MS = 600_000


def screenshot(page: Page) -> Image.Image:
    """Capture the page once it has settled."""
    page.wait_for_timeout(1000)
    return Image.open(io.BytesIO(page.screenshot())).convert("RGB")


def main(clip: Path, out: Path) -> None:
    """Write window.webp."""
    expect.set_options(timeout=TIMEOUT_MS)
    with tempfile.TemporaryDirectory() as home, serving(Path(home)) as server, launched() as browser:
        page = browser.new_page(viewport={"width": LAPTOP[0], "height": LAPTOP[1]})
        page.set_default_timeout(TIMEOUT_MS)
        page.goto(server.address)
        page.locator("#file").set_input_files(clip)
        page.locator(".wipe").wait_for()
        page.get_by_text("Downloading").wait_for(state="hidden")
        expect(page.locator("canvas.thumbnail:not([data-ready])")).to_have_count(0)
        expect(page.locator(".estimate")).not_to_be_empty()
        expect(page.locator(".stage .status")).to_have_count(0)
        page.get_by_role("slider", name="Before and after").fill("22")
        page.locator("h1").click()  # removes the focus ring
        screenshot(page).save(out / "window.webp", quality=80, method=6)


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))
