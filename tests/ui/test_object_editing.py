"""Selecting objects in a browser. Stubs stand for the models."""

import pytest
from pages import (
    SCREENS,
    bring,
    holding,
    needs_browser,
    options_sheet,
    paint,
    shot,
    sync_api,
    until,
    violations,
)
from servers import h264_clip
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
TILES_DIFFER = """() => {
    const [one, other] = document.querySelectorAll(".cast canvas[data-ready]");
    return other && one.toDataURL() !== other.toDataURL();
}"""
LIST_COVERED = """() => [...document.querySelectorAll(".object-panel :is(button, .chip), header button")]
    .filter(control => {
        const { x, y, width, height } = control.getBoundingClientRect();
        const middle = y + height / 2;
        const part = (control.closest(".controls") ?? control).getBoundingClientRect();
        const isShown = width > 0 && part.top < middle && middle < part.bottom;
        return isShown && !control.matches(":disabled, :disabled *")
            && !control.contains(document.elementFromPoint(x + width / 2, middle));
    })
    .map(control => control.outerHTML)"""


def press(page, *keys):
    for key in keys:
        page.keyboard.press(key)


def expect_still(page, part):
    return page.expect_response(lambda got: got.ok and "stills" in got.url and part in got.request.post_data)


def test_objects_are_selected_followed_and_kept_across_a_reload_on_a_phone(page, clip, followed):
    page.set_viewport_size(SCREENS["phone"])
    bring(page, clip)
    page.locator(".shot-switch").wait_for()
    page.locator(".track input").fill("4")
    open_objects(page)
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
    painted = "50%,50%-70%,49%@0.166:whole,colour=#c0392b"
    with expect_still(page, painted):
        page.get_by_label("#c0392b").check()
    expect(page.locator(".timeline .found")).to_have_count(2)
    with expect_still(page, painted):
        page.locator(".track input").fill("19")

    box = layer.bounding_box()
    centre = {"x": box["width"] / 2, "y": box["height"] / 2}
    layer.drag_to(layer, source_position={"x": 20, "y": 20}, target_position=centre)
    expect(layer).to_have_attribute("aria-busy", "false")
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
    assert settings["object"] == [painted]
    ((second,),) = (entry["object"] for entry in settings["shots"])
    assert second.count("%") == 6 and second.endswith("@0.791:only")
    open_objects(page)
    page.get_by_role("radio", name="Object 2").check()
    page.get_by_role("button", name="Remove", exact=True).click()
    expect(page.locator(".mark_shot")).to_have_count(0)
    expect(page.get_by_role("radio", name="Object 1 Colour")).to_be_visible()


def open_objects(page):
    with options_sheet(page):
        page.get_by_role("button", name="Objects").click()


def click_at(page, x, y=0.5):
    """Click at fractions of the picture, and wait for the matte."""
    layer = page.get_by_role("application")
    box = layer.bounding_box()
    page.mouse.click(box["x"] + x * box["width"], box["y"] + y * box["height"])
    expect(layer).to_have_attribute("aria-busy", "false")


def list_objects(page):
    """The stored objects, as the horizontal percentages of their points, and their actions."""
    values = page.evaluate("JSON.parse(localStorage['scenivid-tray'])[0].object")
    parts = (value.partition("@") for value in values)
    return [
        ([round(float(point.partition("%")[0])) for point in points.split("+")], rest.partition(":")[2])
        for points, _, rest in parts
    ]


def test_a_click_outside_the_selection_begins_a_new_thing_unless_it_is_to_be_added(page, clip, followed):
    bring(page, clip)
    open_objects(page)
    click_at(page, 0.7)
    page.locator(".cast canvas[data-ready]").wait_for()
    page.get_by_role("radio", name="Add").check()
    page.get_by_role("button", name="Done").click()
    open_objects(page)
    until(page, IS_CLEAR_FROM, 0.7)
    click_at(page, 0.4)
    page.get_by_label("#c0392b").check()
    assert list_objects(page) == [([70], "keep"), ([40], "colour=#c0392b")]
    until(page, TILES_DIFFER)
    click_at(page, 0.5)
    page.get_by_role("radio", name="Add").check()
    click_at(page, 0.2)
    assert list_objects(page) == [([70], "keep"), ([40, 50, 20], "colour=#c0392b")]


@pytest.mark.parametrize("scope", ["All shots", "This shot"])
def test_the_preview_and_the_result_say_that_a_style_leaves_out_a_colour(page, clip, followed, scope):
    note = "A style without cels leaves out an object's Colour"
    bring(page, clip)
    open_objects(page)
    click_at(page, 0.5)
    page.get_by_label("#c0392b").check()
    page.get_by_role("button", name="Done").click()
    expect(page.locator(".messages")).not_to_contain_text(note)
    page.get_by_role("radio", name=scope).check()
    page.get_by_role("radio", name="gouache").check()
    expect(page.locator(".messages")).to_contain_text(note)
    paint(page)
    page.reload()
    expect(page.locator(".card")).to_contain_text(note)
    shot(page, f"no-cels-{scope}")

    page.get_by_role("radio", name="This shot").check()
    page.get_by_role("radio", name="scene", exact=True).check()
    paint(page)
    settings = jobs(page)[1]["settings"]
    (value,) = settings["object"] or settings["shots"][0]["object"]
    assert value.endswith("colour=#c0392b")
    assert page.locator(".card").first.get_by_text(note).count() == (scope == "All shots")


def test_the_panel_says_what_the_model_and_following_have_done(page, clip, followed):
    progress = {"done": 0, "total": 900}
    task = {"id": "1", "state": "running", "progress": progress}
    page.route("**/api/{objects/follow,previews/1,previews/1/cancel}", lambda route: route.fulfill(json=task))
    bring(page, clip)
    panel = page.locator(".object-panel")
    with holding(page, "objects/prepare"):
        open_objects(page)
        expect(panel).to_contain_text("Loading the model")
        with page.expect_response("**/api/previews/1"):
            click_at(page, 0.5)
        expect(panel).to_contain_text("It is shown as filmed")
    expect(panel.locator("progress:indeterminate")).to_be_visible()
    progress["done"] = 1
    expect(panel.locator(".progress")).to_have_text("1 %")
    panel.get_by_role("button", name="Cancel").click()


def test_a_phone_has_a_large_picture_that_can_be_zoomed_and_no_covered_control(page, tmp_path, followed):
    page.set_viewport_size({"width": 390, "height": 720})
    bring(page, h264_clip(tmp_path / "tall.mp4", frames=24, size=(540, 960)))
    open_objects(page)
    layer = page.get_by_role("application")
    fitted = layer.bounding_box()
    assert fitted["height"] >= 380
    with holding(page, "objects/follow"):
        click_at(page, 0.8, 0.8)
        assert layer.bounding_box() == fitted
        shot(page, "objects-720")
        for offset in 0, 30, 60, 999:
            page.locator(".controls").evaluate("(box, top) => (box.scrollTop = top)", offset)
            assert page.evaluate(LIST_COVERED) == []
    assert violations(page) == []

    page.get_by_role("button", name="100 %").click()
    until(page, "document.querySelector('.point-layer').clientWidth === 540")
    until(page, IS_CLEAR_FROM, 0.8)
    expect(layer.locator(".point")).to_be_in_viewport(ratio=1)
    shot(page, "objects-720-zoomed")
    before = layer.bounding_box()
    page.mouse.move(100, 100)
    page.mouse.down()
    page.mouse.move(160, 300, steps=3)
    page.mouse.up()
    moved = layer.bounding_box()
    assert (moved["x"] - before["x"], moved["y"] - before["y"]) == pytest.approx((60, 200), abs=1)
    assert moved == page.locator("canvas.after").bounding_box()
    click_at(page, 0.4)
    assert list_objects(page) == [([80], "keep"), ([40], "keep")]
