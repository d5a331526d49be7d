"""What the page takes from config.toml, and what it keeps across a reload."""

import json

import pytest
from pages import bring, needs_browser, paint, sync_api
from servers import h264_clip
from test_configured import configure
from test_editing import jobs

pytestmark = [pytest.mark.slow, needs_browser, pytest.mark.usefixtures("own_home")]
expect = sync_api.expect


@pytest.fixture
def clip(tmp_path):
    return h264_clip(tmp_path / "a.mp4", frames=12)


def test_a_typo_in_the_configuration_is_shown_and_discards_no_clip(page, clip, wrong):
    bring(page, clip)
    page.get_by_label("Trim start").fill("3")
    configure("strenght = 0.5")
    for _ in range(2):
        page.reload()
        expect(page.get_by_role("alert")).to_contain_text("did you mean strength?")
        expect(page.locator(".files li")).to_contain_text("a.mp4")
    configure("")
    page.reload()
    expect(page.get_by_label("Trim start")).to_have_value("3")
    wrong[:] = [message for message in wrong if "status of 422" not in message]


def test_only_a_clip_whose_upload_has_expired_is_dropped(page, clip, wrong):
    bring(page, clip)
    page.route("**/api/sources?*", lambda route: route.abort())
    page.reload()
    page.get_by_role("alert").wait_for()
    page.unroute_all()
    name = json.loads(page.evaluate("localStorage['scenivid-tray']"))[0]["name"]
    assert page.request.delete(f"{page.url}api/uploads/{name.removeprefix('upload:')}").ok
    page.reload()
    page.get_by_role("heading", name="Turn your video into anime").wait_for()
    wrong[:] = [message for message in wrong if "Failed to load resource" not in message]


def test_a_file_that_is_added_again_after_a_reload_is_listed_once_with_its_trim(page, clip, tmp_path):
    bring(page, clip)
    page.get_by_label("Trim start").fill("3")
    bring(page, h264_clip(tmp_path / "b.mp4", frames=2))
    expect(page.locator(".files .pending")).to_have_count(0)
    page.reload()
    bring(page, clip)
    expect(page.get_by_label("Trim start")).to_have_value("3")
    expect(page.locator(".files strong")).to_have_text(["a.mp4", "b.mp4"])


def test_the_controls_show_what_is_configured_and_can_override_it(page, clip):
    bring(page, clip)
    page.get_by_label("Trim start").fill("3")  # this stores the options, none of which was chosen
    configure('style = "cel"\nstrength = 0.5\nconsistency = 0.2\nquality = "draft"\nonly = "people"')
    page.reload()
    for name in "cel", "Draft", "People":
        expect(page.get_by_role("radio", name=name, exact=True)).to_be_checked()
    expect(page.get_by_label("Strength", exact=True)).to_have_value("0.5")
    paint(page)
    assert "--style cel --strength 0.5 --consistency 0.2" in jobs(page)[0]["command"]
    page.get_by_role("radio", name="All", exact=True).check()
    page.get_by_role("radio", name="Standard").check()
    page.get_by_label("Strength", exact=True).fill("1")
    page.get_by_role("radio", name="gouache").check()
    page.reload()
    paint(page)
    chosen = {"style": "gouache", "strength": 1, "only": "all", "quality": "standard"}
    assert chosen.items() <= jobs(page)[1]["settings"].items()


def test_a_double_click_saves_or_deletes_one_style_and_deleting_can_be_undone(page, clip):
    bring(page, clip)
    page.get_by_text("Your styles").click()
    for count, name in enumerate(["first", "second"], 1):
        page.get_by_placeholder("anime 100 %").fill(name)
        page.get_by_role("button", name="Save as style").dblclick(delay=150)
        expect(page.locator(".preset")).to_have_count(count)
    page.get_by_role("button", name="Delete: second").dblclick(delay=150)
    expect(page.locator(".options").get_by_role("button", name="Undo")).to_be_focused()
    expect(page.locator(".preset > :first-child")).to_have_text(["first"])
    page.keyboard.press("Enter")
    expect(page.locator(".preset > :first-child")).to_have_text(["second", "first"])
    for name in "first", "second":  # they have the same options
        page.get_by_role("radio", name=name).check()


def test_a_built_in_tile_leaves_a_saved_style_that_is_based_on_it(page, clip):
    bring(page, clip)
    brightness = page.get_by_label("Brightness", exact=True)
    brightness.fill("0.5")
    page.get_by_text("Your styles").click()
    page.get_by_role("button", name="Save as style").click()
    expect(page.get_by_role("radio", name="anime 100 %")).to_be_checked()
    page.get_by_role("radio", name="anime", exact=True).check()
    expect(brightness).to_have_value("0")
