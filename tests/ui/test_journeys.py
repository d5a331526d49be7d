"""People and what they came for: from the first file to what they take home."""

from __future__ import annotations

import zipfile
from pathlib import Path

import pytest
from pages import bring, needs_browser, paint, saved, shot, sync_api
from servers import h264_clip

from scenivid import StylizeSettings

pytestmark = [pytest.mark.slow, needs_browser]
expect = sync_api.expect


def test_a_user_without_a_video_tries_the_sample(page: sync_api.Page) -> None:
    page.get_by_role("button", name="Try the example video").click()
    page.locator(".wipe").wait_for()
    expect(page.locator(".files")).to_contain_text("1280 × 720")


def test_a_filmmaker_compares_two_styles_and_renders_a_part_with_one(
    page: sync_api.Page, tmp_path: Path
) -> None:
    bring(page, h264_clip(tmp_path / "walk.mp4", frames=12))
    page.get_by_role("radio", name="cel").check()
    page.get_by_text("Your styles").click()
    page.get_by_role("button", name="Save as style").click()
    kept = page.get_by_role("radio", name="cel 100 %")
    expect(kept).to_be_checked()
    page.get_by_role("radio", name="cel", exact=True).check()  # although its options are the same
    page.get_by_role("radio", name="gouache").check()
    page.get_by_role("button", name="Compare: cel 100 %").click()
    expect(page.locator(".wipe figcaption")).to_have_text("cel 100 %gouache 100 %")
    kept.check()
    file = saved(page, page.get_by_role("link", name="Download: cel 100 %"), tmp_path)
    assert file.name == "cel 100 %.toml" and StylizeSettings(str(file)).model == "cel"
    for frame, name in (("3", "Start here"), ("6", "End here")):
        page.get_by_label("Frame", exact=True).fill(frame)
        page.get_by_role("button", name=name).click()
    page.locator(".files").get_by_text("0:00.12 to 0:00.29").wait_for()
    paint(page)
    page.get_by_role("radio", name="gouache").check()
    expect(page.locator("#start")).to_be_visible()  # which isn't painted yet
    page.get_by_role("button", name="Open: walk-cel.mp4").click()
    page.locator(".wipe[data-view=result]").wait_for()
    expect(page.get_by_role("radio", name="gouache")).to_be_checked()
    page.get_by_role("button", name="Use its options").click()
    expect(kept).to_be_checked()  # as it was painted
    expect(page.locator(".actions")).to_have_attribute("data-state", "done")


def test_a_studio_renders_three_clips_in_one_style_with_one_click(
    page: sync_api.Page, tmp_path: Path
) -> None:
    clips = [h264_clip(tmp_path / f"{number}.mp4", frames=1, size=(64, 48)) for number in range(4)]
    bring(page, *clips)
    page.get_by_role("radio", name="cel").check()
    page.get_by_label("Stylize 3.mp4").uncheck()
    expect(page.locator("#start-all")).to_have_text("Stylize 3 files")
    paint(page, "#start-all")
    shot(page, "service")
    archive = saved(page, page.locator(".actions").get_by_role("link", name="Save all 3"), tmp_path)
    with zipfile.ZipFile(archive) as files:
        assert sorted(files.namelist()) == [f"{number}-cel.mp4" for number in range(3)]


def test_the_keyboard_alone_leads_from_a_file_to_its_download(page: sync_api.Page, tmp_path: Path) -> None:
    def go_to(name: str) -> None:
        for _ in range(60):
            page.keyboard.press("Tab")
            if page.locator(":focus").and_(page.get_by_label(name).or_(page.get_by_text(name))).count():
                return
        raise AssertionError(f"Tab doesn't reach {name!r}")

    with page.expect_file_chooser() as asked:  # the browser must know in time
        go_to("Choose a video or image")
        page.keyboard.press("Enter")
    asked.value.set_files(h264_clip(tmp_path / "walk.mp4", frames=3))
    page.locator(".wipe").wait_for()
    go_to("anime")
    page.keyboard.press("ArrowRight")
    expect(page.get_by_role("radio", name="scene", exact=True)).to_be_checked()
    go_to("Stylize video")
    page.keyboard.press("Enter")
    page.locator(".actions[data-state=done]").wait_for()
    expect(page.get_by_role("link", name="Save video")).to_be_focused()
    with page.expect_download() as begun:
        page.keyboard.press("Enter")
    assert begun.value.suggested_filename == "walk-scene.mp4"
