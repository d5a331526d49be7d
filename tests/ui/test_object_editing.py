"""Selecting objects, and saying who a face is, in a browser. Stubs stand for the models."""

from contextlib import contextmanager

import pytest
from pages import SCREENS, bring, needs_browser, options_sheet, paint, shot, sync_api, until, violations
from test_cast import PORTRAITS
from test_cast import surveys as surveys
from test_editing import jobs
from test_objects import followed as followed
from test_shot_editing import clip as clip

pytestmark = [pytest.mark.slow, needs_browser]
expect = sync_api.expect
IS_CLEAR_FROM = """x => {
    const canvas = document.querySelector("canvas.matte");
    const copy = new OffscreenCanvas(20, 1).getContext("2d");
    if (!canvas) return false;
    copy.drawImage(canvas, 0, 0, 20, 1);
    const { data } = copy.getImageData(0, 0, 20, 1), alpha = at => data[4 * Math.round(20 * at) + 3];
    return alpha(x - 0.1) > 0 && alpha(x + 0.05) === 0;
}"""


def press(page, *keys):
    for key in keys:
        page.keyboard.press(key)


def expect_still(page, part):
    return page.expect_response(lambda got: got.ok and "stills" in got.url and part in got.request.post_data)


@contextmanager
def holding(page, route):
    """The page's requests to this route reach the server only afterwards."""
    held = []

    def hold(request):
        if held is None:
            request.continue_()
        else:
            held.append(request)

    page.route(f"**/api/{route}", hold)
    yield
    waiting, held = held, None
    for request in waiting:
        request.continue_()


def test_objects_are_selected_followed_and_kept_across_a_reload_on_a_phone(page, clip, followed):
    def open_panel():
        with options_sheet(page):
            page.get_by_role("button", name="Objects").click()

    page.set_viewport_size(SCREENS["phone"])
    bring(page, clip)
    page.locator(".shot-switch").wait_for()
    page.locator(".track input").fill("4")
    open_panel()
    layer = page.get_by_role("application")
    expect(layer).to_be_focused()
    with holding(page, "objects/follow"):
        press(page, "Enter")
        until(page, IS_CLEAR_FROM, 0.5)
        expect(page.get_by_role("button", name="Cancel")).to_be_in_viewport(ratio=1)
        shot(page, "objects-following")
    page.get_by_role("radio", name="Only").check()
    page.get_by_role("radio", name="New").check()
    layer.press("Enter")  # the same place again
    expect(page.get_by_role("radio", name="Object 1 Only")).to_be_checked()
    press(page, *["ArrowRight"] * 20, "ArrowUp", "-")
    until(page, IS_CLEAR_FROM, 0.7)
    page.get_by_role("radio", name="Part").check()
    page.get_by_role("button", name="Undo").click()
    page.get_by_role("radio", name="Whole", exact=True).check()
    first = "50%,50%-70%,49%@0.166:whole,colour=#c0392b"
    with expect_still(page, first):
        page.get_by_label("#c0392b").check()
    expect(page.locator(".timeline .found")).to_have_count(2)
    with expect_still(page, first):
        page.locator(".track input").fill("19")

    box = layer.bounding_box()
    centre = {"x": box["width"] / 2, "y": box["height"] / 2}
    layer.drag_to(layer, source_position={"x": 20, "y": 20}, target_position=centre)
    layer.click(position=centre)
    page.get_by_role("radio", name="Only").check()
    page.get_by_role("radio", name="This shot").check()
    expect(page.get_by_text("Found in 0.1 s")).to_be_visible()
    shot(page, "objects-phone")
    assert page.evaluate("document.documentElement.scrollWidth") == SCREENS["phone"]["width"]
    assert violations(page) == []

    page.reload()
    paint(page)
    settings = jobs(page)[0]["settings"]
    assert settings["object"] == [first]
    ((second,),) = (entry["object"] for entry in settings["shots"])
    assert second.count("%") == 6 and second.endswith("@0.791:only")
    open_panel()
    page.get_by_role("radio", name="Object 2").check()
    page.get_by_role("button", name="Remove", exact=True).click()
    expect(page.locator(".mark_shot")).to_have_count(0)
    expect(page.get_by_role("radio", name="Object 1 Colour")).to_be_visible()


def test_a_face_and_a_turned_head_are_named_for_their_shot(page, clip, surveys):
    bring(page, clip)
    page.get_by_role("button", name="Edit faces").click()
    page.get_by_role("radio", name="Person 2").wait_for()
    page.get_by_role("button", name="Face 1").click()
    identity = page.get_by_label("In this shot, this face is")
    with expect_still(page, '"30%,51%@0:is=other"'):
        identity.select_option(label="Somebody else")
    with expect_still(page, f'["30%,51%@0:is={PORTRAITS[1]}"]'):
        identity.select_option(label="Person 2")
    expect(page.get_by_role("radio", name="Person 2")).to_be_checked()
    page.get_by_role("group", name="Lips").get_by_label("Bare").check()
    assert violations(page) == []

    page.locator(".track input").fill("30")  # the stub finds no face of Person 2 there
    page.get_by_role("button", name="Mark Person 2 in this shot").click()
    with expect_still(page, "51%,50%@1.25:is="), holding(page, "faces"):
        press(page, "ArrowRight", "Enter")
        page.get_by_role("button", name="Done").click()  # before the server has accepted the name
    page.reload()
    paint(page)
    assert jobs(page)[0]["settings"]["character"] == [
        f"{PORTRAITS[1]}:lips=none",
        f"30%,51%@0:is={PORTRAITS[1]}",
        f"51%,50%@1.25:is={PORTRAITS[1]}",
    ]
