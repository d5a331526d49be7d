"""The flicker measurement is one press away from a result, and leads with the terminal's verdict."""

import json

import pytest
from pages import bring, needs_browser, paint, saved, shot, sync_api
from servers import h264_clip

import scenivid

pytestmark = [needs_browser, pytest.mark.slow]
expect = sync_api.expect
CLIPPED = "all => all.filter(one => one.scrollWidth > one.clientWidth).length"


@pytest.mark.parametrize(("width", "height"), [(1366, 650), (360, 664)])
def test_the_button_the_verdict_and_five_figures_are_in_view(page, tmp_path, width, height):
    page.set_viewport_size({"width": width, "height": height})
    page.evaluate("void (navigator.canShare = navigator.share = () => true)")  # one more button
    clip = h264_clip(tmp_path / "walk.mp4", frames=12)
    bring(page, clip)
    paint(page)
    page.get_by_role("button", name="Pause").click()
    result = saved(page, page.get_by_role("link", name="Save video"), tmp_path)
    button = page.locator(".actions").get_by_role("button", name="Measure flicker")
    shot(page, f"flicker-button-{width}")
    expect(button).to_be_in_viewport(ratio=0.99)
    assert page.locator(".actions, .actions span").evaluate_all(CLIPPED) == 0
    button.click()
    verdict = scenivid.evaluate_flicker(clip, result, quick=True, device="cpu").verdict
    expect(page.locator(".metrics [role=status]")).to_have_text(verdict)
    assert 4 <= page.get_by_role("rowheader").count() <= 5
    expect(page.get_by_text("More metrics")).to_be_in_viewport()
    page.get_by_text("More metrics").click()
    shot(page, f"flicker-{width}")
    assert page.locator(".metrics").evaluate_all(CLIPPED) == 0


def test_a_measurement_of_an_earlier_release_leads_with_its_own_figures(page, tmp_path, tmp_path_factory):
    bring(page, h264_clip(tmp_path / "stored.mp4", frames=3))
    paint(page)
    (job,) = page.request.get(f"{page.url}api/jobs").json()
    (result,) = tmp_path_factory.getbasetemp().glob(f"quick[0-9]*/**/{job['result_name']}")
    rows = [
        {"key": key, "label": key, "source": "1", "output": "2", "better": "lower"}
        for key in ("e_warp", "tof")
    ]
    result.with_name("flicker.json").write_text(
        json.dumps({"verdict": "Stable.", "rows": rows, "warnings": []})
    )
    page.reload()
    page.locator(".card").get_by_role("button", name="Metrics").click()
    expect(page.get_by_role("rowheader")).to_have_text(["e_warp"])
    expect(page.get_by_role("columnheader", name="better")).to_be_visible()
