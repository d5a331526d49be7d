"""What the browser app has in common with the web UI: cuts, before/after videos and saved styles."""

import shutil

import numpy as np
import pytest

sync_api = pytest.importorskip("playwright.sync_api", reason="no playwright: pip install 'scenivid[dev]'")
from browser_clips import decoded, pan, psnr  # noqa: E402
from browser_page import BROWSER, choose, finished, launched, served  # noqa: E402

from scenivid import StylizeSettings  # noqa: E402

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(BROWSER is None or shutil.which("npm") is None, reason="no Chromium or no npm here"),
]


def test_cuts_before_after_videos_and_saved_styles(built, tmp_path):
    def saved(role, name):
        with page.expect_download() as download:
            page.get_by_role(role, name=name).click()
        download.value.save_as(path := tmp_path / download.value.suggested_filename)
        return path

    pan(source := tmp_path / "pan.mp4", 10, cut=5)
    with served(built, prelude="") as address, launched() as browser:
        page = browser.new_page(reduced_motion="reduce")
        page.set_default_timeout(240_000)
        page.goto(address)
        choose(page, source, "cel", "Draft")
        page.get_by_role("button", name="Cut at").click()  # fails if there are several
        assert page.get_by_label("Frame", exact=True).input_value() == "5"
        page.get_by_label("Trim start").fill("2")
        page.get_by_label("Strength").fill("0.9")
        finished(page, tmp_path / "result.mp4")
        wipe, upright = (decoded(saved("button", name)) for name in ("Before/after", "Vertical"))
        page.get_by_text("Your styles").click()
        page.get_by_label("Name of the style").fill("mine")
        page.get_by_role("button", name="Save as style").click()
        settings = StylizeSettings(str(saved("link", "Download: mine")))

    before, after = decoded(source)[2:], decoded(tmp_path / "result.mp4")
    assert len(wipe) == len(upright) == 8 and upright[0].shape == (200, 160, 3)
    for index, shown, hidden in (1, before, after), (5, after, before):
        assert psnr(wipe[index], shown[index]) > psnr(wipe[index], hidden[index]) + 3
    # The upper half is the source, cut where the source is.
    changes = np.abs(np.diff([frame[:100].astype(int) for frame in upright], axis=0)).mean(axis=(1, 2, 3))
    assert changes.argmax() == 2
    assert (settings.model, settings.strength) == ("cel", 0.9)
