"""One undo for all edits, in a browser."""

import pytest
from pages import bring, first, needs_browser, paint, sync_api, violations
from servers import h264_clip
from test_editing import jobs
from test_objects import followed as followed
from test_shot_editing import clip as clip

pytestmark = [pytest.mark.slow, needs_browser]
expect = sync_api.expect


def button(page, name):
    return page.get_by_role("button", name=name, exact=True)


def test_a_shots_reset_remove_and_closing_the_file_are_undone_also_after_a_reload(page, clip, followed):
    bring(page, clip)
    page.get_by_role("radio", name="This shot").check()
    button(page, "Objects…").click()
    page.get_by_role("application").press("Enter")
    page.get_by_label("#c0392b").check()
    button(page, "Remove").click()
    button(page, "Undo").click()
    expect(page.get_by_role("radio", name="Object 1 Colour")).to_be_checked()
    button(page, "Done").click()

    button(page, "Reset this shot").click()
    expect(button(page, "Objects…")).to_be_visible()
    button(page, "Remove a.mp4 from the list").click()
    page.reload()
    page.get_by_role("heading", name="Turn your video into anime").wait_for()
    assert violations(page) == []
    button(page, "Undo").click()
    expect(button(page, "Objects…")).to_be_visible()
    page.keyboard.press("ControlOrMeta+Z")
    expect(button(page, "Objects: 1")).to_be_visible()
    for _ in range(2):
        page.keyboard.press("ControlOrMeta+Shift+Z")
    expect(page.locator(".editor")).to_have_count(0)
    for _ in range(2):
        button(page, "Undo").click()
    page.reload()
    paint(page)
    ((value,),) = (entry["object"] for entry in jobs(page)[0]["settings"]["shots"])
    assert value.endswith(":colour=#c0392b")


def test_a_drag_is_one_step_and_undoing_returns_to_the_clip_of_the_edit(page, clip, tmp_path):
    bring(page, clip, h264_clip(tmp_path / "b.mp4", frames=2))
    expect(button(page, "Undo")).to_be_disabled()
    page.get_by_role("radio", name="ink", exact=True).check()
    page.get_by_label("Trim end").fill("30")
    strength = page.get_by_label("Strength", exact=True)
    box = strength.bounding_box()
    page.mouse.move(box["x"] + 0.9 * box["width"], box["y"] + box["height"] / 2)
    page.mouse.down()
    page.mouse.move(box["x"] + 0.2 * box["width"], box["y"] + box["height"] / 2, steps=5)
    page.mouse.up()
    page.get_by_role("button", name="b.mp4 160").click()

    button(page, "Undo").click()
    expect(strength).to_have_value("1")
    expect(page.get_by_label("Trim end")).to_have_value("30")
    button(page, "Undo").click()
    expect(page.get_by_label("Trim end")).to_have_value("36")
    button(page, "Undo").click()
    expect(page.get_by_role("radio", name="anime", exact=True)).to_be_checked()
    expect(button(page, "Undo")).to_be_disabled()
    button(page, "Redo").click()
    expect(page.get_by_role("radio", name="ink", exact=True)).to_be_checked()
    page.get_by_role("radio", name="cel", exact=True).check()
    expect(button(page, "Redo")).to_be_disabled()


def test_a_file_that_was_removed_during_its_upload_comes_back(page, clip, wrong):
    held = []
    page.route("**/api/uploads", lambda route: held.append(route), times=1)
    page.locator("#file").set_input_files(clip)
    route = first(page, held)
    button(page, "Remove a.mp4 from the list").click()
    route.continue_()
    button(page, "Undo").click()
    expect(page.locator(".files")).to_contain_text("160 × 96")
    wrong[:] = [text for text in wrong if "status of 404" not in text]  # it looks for the deleted part
