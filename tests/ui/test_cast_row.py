"""The row of the cast in a browser, on a desktop and on a phone. It needs no face models."""

import json

import numpy as np
import pytest
from pages import (
    SCREENS,
    bring,
    first,
    needs_browser,
    options_sheet,
    paint,
    shot,
    sync_api,
    until,
    violations,
)
from servers import h264_clip
from test_cast import PORTRAITS
from test_cast import surveys as surveys
from test_configured import configure

from scenivid.pixels import Clip
from scenivid.styles.paths import models_dir
from scenivid.ui.images import encode_jpeg
from scenivid.ui.stills import Still

pytestmark = [pytest.mark.slow, needs_browser]
expect = sync_api.expect
DRAWN_COLOUR = """index => {
    const context = new OffscreenCanvas(1, 1).getContext("2d");
    context.drawImage(document.querySelectorAll(".portraits canvas:last-child")[index], 0, 0);
    return context.getImageData(0, 0, 1, 1).data[0];
}"""


@pytest.mark.parametrize("screen", SCREENS)
def test_the_row_of_the_cast_edits_each_person(visit, surveys, screen, tmp_path, monkeypatch):
    def render(stills, clip, settings, *_):
        """White if somebody has bare lips, and otherwise black."""
        level = 255 * ("lips=none" in json.dumps(settings.character))
        return Still(encode_jpeg(clip), encode_jpeg(Clip(np.full_like(clip.array, level), clip.pts)))

    def is_still(request, part):
        return request.url.endswith("/stills") and part in request.post_data

    monkeypatch.setattr("quick_server.QuickStills._render", render)
    page = visit()
    page.set_viewport_size(SCREENS[screen])
    bring(page, h264_clip(tmp_path / "a.mp4", frames=24))
    held = []
    page.route("**/api/cast", lambda route: held.append(route))
    with options_sheet(page):
        page.get_by_role("button", name="Edit faces").click()
    first(page, held)
    row = page.get_by_role("group", name="Cast")
    expect(row.get_by_role("status")).to_have_text("Finding the people…")
    with page.expect_response(lambda got: is_still(got.request, "design=round")):  # the preview doesn't wait
        page.get_by_role("radio", name="Round").check()
    page.unroute("**/api/cast")
    expect(row.locator("canvas[data-ready]")).to_have_count(4)

    row.get_by_role("radio", name="Everyone").focus()
    page.keyboard.press("ArrowRight")
    page.keyboard.press("ArrowRight")
    expect(row.get_by_role("radio", name="Person 2")).to_be_focused()
    expect(page.locator(".track input").first).to_have_value("12")
    expect(page.get_by_role("button", name="Face 3")).to_have_attribute("aria-pressed", "true")
    page.get_by_role("group", name="Lips").get_by_label("Bare").check()
    until(page, f"({DRAWN_COLOUR})(1) > 200")
    assert page.evaluate(DRAWN_COLOUR, 0) < 50
    expect(row.get_by_role("radio", name="Person 2 edited")).to_be_checked()

    page.locator(".track input").first.fill("0")
    page.get_by_role("button", name="Face 1").click()  # in another frame than their portrait
    expect(row.get_by_role("radio", name="Person 1")).to_be_checked()
    page.get_by_label("Keep the real face").check()
    page.get_by_role("button", name="Face 2").click()
    expect(row.get_by_role("radio", name="Person 3")).to_be_checked()
    page.get_by_role("group", name="Lips").get_by_label("#c0283c").check()
    shot(page, f"cast-{screen}")
    assert page.evaluate("document.documentElement.scrollWidth") == SCREENS[screen]["width"]
    assert violations(page) == []

    with page.expect_request(lambda sent: is_still(sent, '"face_recognition":"off"')):
        page.get_by_label("Face recognition").uncheck()
    expect(row.get_by_role("radio")).to_have_count(4)
    assert surveys[-1].face_recognition == "off"
    page.get_by_role("button", name="Done").click()
    paint(page)
    (job,) = page.request.get(f"{page.url}api/jobs").json()
    assert job["command"].endswith(
        "--face-recognition off --keep-face 30%,51%@0 --character design=round"
        f" --character {PORTRAITS[1]}:lips=none --character '50%,51%@0:lips=#c0283c'"
    )


@pytest.mark.usefixtures("own_home")
@pytest.mark.parametrize("way", ["config.toml", "style file"])
def test_the_checkbox_shows_that_face_recognition_is_off_and_can_turn_it_on(visit, surveys, way, tmp_path):
    models_dir().mkdir(parents=True)
    off = 'face-recognition = "off"\n'
    (models_dir() / "private.toml").write_text('base = "anime"\n' + off * (way == "style file"))
    configure(off * (way == "config.toml"))
    page = visit()
    bring(page, h264_clip(tmp_path / "a.mp4", frames=24))
    page.get_by_role("radio", name="private").check()
    with page.expect_request("**/api/faces") as sent:
        page.get_by_role("button", name="Edit faces").click()
    assert sent.value.post_data_json["style"] == "private"
    people = page.get_by_role("group", name="Cast").get_by_role("radio")
    expect(people).to_have_count(3)
    expect(page.get_by_label("Face recognition")).not_to_be_checked()
    assert {settings.face_recognition for settings in surveys} == {"off"}
    with page.expect_response(
        lambda got: "/cast" in got.url and 'recognition":"on"' in got.request.post_data
    ):
        page.get_by_label("Face recognition").check()
    assert surveys[-1].face_recognition == "on"
