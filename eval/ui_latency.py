"""Times the web UI in Chromium: from Play to motion, and from the main button to the first rendered frame.

    python eval/ui_latency.py CLIP CHECKOUT... [--repeats 1]

Each checkout gets a new server. A button is pressed once the tiles are drawn and the server is idle, as by a
user who has looked at the preview. It prints seconds of wall-clock time, and of the server's processor time.
"""

from __future__ import annotations

import argparse
import os
import re
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory

import psutil
from playwright.sync_api import Page, sync_playwright

_IDLE_S = 0.04
"""Processor time within a second below which the server is idle."""
_PRESS = """async ([button, views, frames]) => {
    const began = performance.now(), seen = new Set();
    document.querySelector(button).click();
    while (seen.size < frames) {
        await new Promise(resolve => setTimeout(resolve, 15));
        if (views.includes(document.querySelector(".wipe").dataset.view))
            seen.add(document.querySelector(".track input")?.value);
    }
    return (performance.now() - began) / 1000;
}"""
_BUTTONS = {"play": [".play", ["motion"], 2], "render": ["#start", ["live", "result"], 1]}
"""The selector of each button, the views that it leads to, and the number of frames to wait for."""


def processor_time(server: psutil.Process) -> float:
    total = 0.0
    for process in server, *server.children(recursive=True):
        with suppress(psutil.NoSuchProcess):
            total += sum(process.cpu_times()[:4])
    return total


def measure(page: Page, clip: Path, clock: Callable[[], float]) -> str:
    page.locator("#file").set_input_files(clip)
    page.locator(".tiles canvas").last.and_(page.locator("[data-ready]")).wait_for()
    figures = []
    for name, arguments in _BUTTONS.items():
        if not page.locator(str(arguments[0])).count():  # an image has no Play
            continue
        before = 0.0
        while (now := clock()) - before > _IDLE_S:
            before = now
            time.sleep(1)
        seconds = page.evaluate(_PRESS, arguments)
        figures.append(f"{name} {seconds:.2f} s ({clock() - now:.2f} s of processor time)")
        if name == "play":
            page.reload()  # which cancels the preview
            page.locator(".wipe").wait_for()
    return ", ".join(figures)


def measure_checkout(page: Page, clip: Path, checkout: Path) -> str:
    with TemporaryDirectory() as home:
        command = [sys.executable, "-m", "scenivid", "ui", "--port", "0", "--home", home]
        environment = os.environ | {"PYTHONPATH": str(checkout.resolve())}
        with subprocess.Popen(
            command, cwd=checkout, env=environment, stderr=subprocess.PIPE, text=True
        ) as server:
            try:
                page.goto(
                    next(
                        found[0] for line in server.stderr or () if (found := re.search(r"http://\S+/", line))
                    )
                )
                return measure(page, clip, lambda: processor_time(psutil.Process(server.pid)))
            finally:
                page.close()
                server.terminate()
                server.communicate()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("clip", type=Path)
    parser.add_argument("checkouts", nargs="+", type=Path)
    parser.add_argument("--repeats", type=int, default=1)
    options = parser.parse_args()
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"), args=["--disable-gpu"])
        for checkout in options.checkouts * options.repeats:
            page = browser.new_page(viewport={"width": 1440, "height": 900}, reduced_motion="reduce")
            page.set_default_timeout(300_000)
            print(f"{checkout}: {measure_checkout(page, options.clip, checkout)}", flush=True)


if __name__ == "__main__":
    main()
