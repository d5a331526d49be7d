"""Options for single shots, in the page."""

import json

import pytest
from pages import bring, first, needs_browser, options_sheet, paint, shot, sync_api, until, violations
from quick_server import QuickChild
from servers import h264_clip
from test_editing import jobs
from test_editing import page as page
from test_front_end import LOCALES

from scenivid.engine.analysis.cuts import SourceCuts

pytestmark = [pytest.mark.slow, needs_browser]
expect = sync_api.expect

PAUSE_OUTSIDE_SHOT_2 = """() => {
    const index = document.querySelector(".track input").valueAsNumber;
    return (index < 12 || index >= 24) && (document.querySelector(".play").click(), true);
}"""


@pytest.fixture
def clip(tmp_path, monkeypatch):
    """Three shots of half a second."""
    monkeypatch.setattr(SourceCuts, "detects", lambda _, frame: frame in (12, 24))
    return h264_clip(tmp_path / "a.mp4", frames=36)


def click_timeline(page, fraction):
    page.locator(".shot-switch").wait_for()  # on a phone, it moves the timeline
    box = page.locator(".track").bounding_box()
    page.mouse.click(box["x"] + fraction * box["width"], box["y"] + box["height"] / 2)


def expect_preview(page, **options):
    def matches(request):
        body = request.post_data_json if request.url.endswith("/api/stills") else {}
        return options.items() <= body.items() and not body.get("thumbnail")

    return page.expect_request(matches)


def test_a_shot_gets_its_own_options_which_survive_a_reload_until_one_click_resets_them(page, clip):
    bring(page, clip)
    click_timeline(page, 0.5)
    page.get_by_role("radio", name="This shot").check()
    page.get_by_role("radio", name="scene", exact=True).check()
    with options_sheet(page):
        with expect_preview(page, style="scene", exposure=0.5, shots=None):
            page.get_by_label("Brightness", exact=True).fill("0.5")
        expect(page.get_by_role("group", name="Quality")).to_have_count(0)
        assert violations(page) == []
    shot(page, f"shot-{page.viewport_size['width']}")
    with expect_preview(page, style="anime", exposure=None):
        page.get_by_role("button", name="Next shot").click()
    expect(page.get_by_role("radio", name="anime", exact=True)).to_be_checked()
    page.reload()
    expect(page.locator(".shot-switch [role=status]")).to_have_text("Shot 3")
    paint(page)
    settings = jobs(page)[0]["settings"]
    assert (settings["style"], settings["exposure"]) == ("anime", None)
    assert settings["shots"] == [{"at": 0.75, "style": "scene", "exposure": 0.5}]
    bar = page.get_by_role("button", name="The shot at 0:00.50 has its own options")
    assert page.viewport_size["width"] > 800 or bar.bounding_box()["height"] >= 24
    bar.click()
    page.get_by_role("button", name="Reset this shot").click()
    expect(page.locator(".mark_shot")).to_have_count(0)
    page.locator(".results .poster").click()
    page.get_by_role("button", name="Use its options").click()
    expect(page.locator(".mark_shot")).to_have_count(1)


def test_a_shot_can_undo_an_option_of_the_video_and_loses_its_mark_when_they_agree(visit, clip):
    page = visit()
    bring(page, clip)
    page.get_by_role("radio", name="People").check()
    page.get_by_role("radio", name="Dusk", exact=True).check()
    page.get_by_role("radio", name="All shots").press("ArrowRight")
    page.get_by_role("radio", name="All", exact=True).check()
    page.get_by_role("radio", name="Auto", exact=True).check()  # the style's own sky
    with expect_preview(page, only="all"):
        page.get_by_label("Frame", exact=True).fill("3")
    with page.expect_request("**/api/previews") as sent:
        page.get_by_role("button", name="Play").click()
    assert sent.value.post_data_json["duration"] == 0.5
    paint(page)
    assert jobs(page)[0]["settings"]["shots"] == [{"at": 0.25, "only": "all", "sky": "auto"}]
    page.get_by_label("Frame", exact=True).fill("3")
    page.get_by_role("radio", name="People").check()
    page.get_by_role("radio", name="Dusk", exact=True).check()
    expect(page.locator(".mark_shot")).to_have_count(0)


def test_200_shots_can_be_stepped_through_before_all_are_found_in_every_language(page, clip):
    held = []

    def stretch(route):
        route.fulfill(json=route.fetch().json() | {"frames": 14400, "duration": 600})

    def search(route):
        start, end = (int(part.partition("=")[2]) for part in route.request.url.split("&")[1:])
        if start == 300 and not held:
            return held.append(route)
        return route.fulfill(json={"cuts": [time for time in range(3, 600, 3) if start < time <= end]})

    def first_frame(route):
        route.continue_(post_data=json.dumps(route.request.post_data_json | {"at": 0}))

    bring(page, clip)
    page.route("**/api/sources?*", stretch)
    page.route("**/api/cuts?*", search)
    page.route("**/api/stills", first_frame)
    page.reload()
    page.get_by_role("radio", name="This shot").check()
    page.get_by_label("Frame", exact=True).fill(str(24 * 301))
    expect(page.get_by_role("radio", name="gouache")).to_be_disabled()  # the shot's ends aren't known
    search(first(page, held))
    page.get_by_role("radio", name="gouache").check()
    page.get_by_role("button", name="Previous shot").click()
    page.get_by_role("radio", name="scene", exact=True).check()
    expect(page.locator(".shot-switch [role=status]")).to_have_text("Shot 100")
    expect(page.locator(".tick")).to_have_count(199)
    expect(page.locator(".timeline button")).to_have_count(2)
    for language, texts in LOCALES.items():
        page.locator("header select").select_option(language)
        for control in page.locator(".shot-switch :is(button, label), #start").all():
            expect(control).to_be_in_viewport(ratio=1)
        expect(page.get_by_role("radio", name=texts["shot_this"])).to_be_checked()
        shot(page, f"shots-{language}-{page.viewport_size['width']}")
    assert violations(page) == []
    page.locator("header select").select_option("en")
    page.get_by_role("radio", name="All shots").check()
    page.get_by_role("button", name="Reset all shots: 2").press("Enter")
    expect(page.locator(".mark_shot")).to_have_count(0)
    expect(page.get_by_role("radio", name="All shots")).to_be_focused()


def test_a_repair_plays_from_its_shot_which_stays_chosen_and_no_result_discards_the_next_edit(visit, clip):
    page = visit()
    bring(page, clip)
    click_timeline(page, 0.5)
    page.get_by_role("radio", name="This shot").check()
    page.get_by_role("radio", name="scene", exact=True).check()
    held, playhead = [], page.get_by_label("Frame", exact=True)
    page.route("**/api/jobs/*/views", lambda route: held.append(route), times=1)  # playback waits for it
    paint(page)
    expect(playhead).to_have_value("12")
    expect(page.locator(".results .card")).to_contain_text("changed shots: 1")
    first(page, held).continue_()
    until(page, PAUSE_OUTSIDE_SHOT_2)
    brightness = page.get_by_label("Brightness", exact=True)
    brightness.fill("0.5")
    assert 12 <= int(playhead.input_value()) < 24
    page.get_by_label("Trim end").fill("30")  # this shows the third shot, without choosing it
    expect(page.locator(".shot-switch [role=status]")).to_have_text("Shot 2")
    page.locator(".results .poster").click()
    page.locator(".wipe[data-view=result]").wait_for()
    expect(brightness).to_have_value("0.5")
    page.get_by_role("button", name="Use its options").click()
    expect(brightness).to_have_value("0")
    page.get_by_role("button", name="Undo").click()
    paint(page)
    settings = jobs(page)[1]["settings"]
    assert (settings["shots"], settings["duration"]) == (
        [{"at": 0.75, "style": "scene", "exposure": 0.5}],
        1.25,
    )


def test_two_tabs_share_the_edits_of_a_clip_and_each_keeps_its_shot_and_its_style(visit, clip, tmp_path):
    page = visit()
    bring(page, clip)
    with page.context.new_page() as other:
        other.goto(page.url)
        for tab, fraction, style in (page, 0.1, "scene"), (other, 0.9, "gouache"):
            tab.bring_to_front()
            tab.get_by_role("radio", name="All shots").check()
            tab.get_by_role("radio", name="ink" if tab is page else "cel", exact=True).check()
            click_timeline(tab, fraction)
            tab.get_by_role("radio", name="This shot").check()
            tab.get_by_role("radio", name=style, exact=True).check()
        bring(other, h264_clip(tmp_path / "b.mp4", frames=2))
        expect(other.locator(".files .pending")).to_have_count(0)
    page.get_by_label("Trim end").fill("30")
    page.reload()
    expect(page.locator(".files strong")).to_have_text(["a.mp4", "b.mp4"])
    expect(page.locator(".shot-switch [role=status]")).to_have_text("Shot 1")
    paint(page)
    settings = jobs(page)[0]["settings"]
    assert [settings["style"], *(entry["style"] for entry in settings["shots"])] == [
        "ink",
        "scene",
        "gouache",
    ]


def test_a_cut_that_a_script_has_removed_stays_removed_when_its_shot_is_changed(visit, clip):
    page = visit()
    bring(page, clip)
    expect(page.locator(".mark_cut")).to_have_count(2)
    name = json.loads(page.evaluate("localStorage['scenivid-tray']"))[0]["name"]
    removal = {"at": 0.5, "cut": False}
    assert page.request.post(f"{page.url}api/jobs", data={"source": name, "shots": [removal]}).ok
    page.reload()
    page.locator(".results .poster").click()
    page.get_by_role("button", name="Use its options").click()
    expect(page.locator(".mark_cut")).to_have_count(1)
    click_timeline(page, 0.5)
    page.get_by_role("radio", name="This shot").check()
    previewed = {"style": "scene", "shots": [removal]}
    with page.expect_request(
        lambda one: one.url.endswith("/api/stills") and previewed.items() <= one.post_data_json.items()
    ):
        page.get_by_role("radio", name="scene", exact=True).check()
    paint(page)
    assert jobs(page)[1]["settings"]["shots"] == [{"at": 0.0208, "style": "scene"}, removal]


def test_cuts_and_the_filmstrip_wait_for_no_style_tile_and_no_thumbnail_spans_a_cut(
    page, tmp_path, monkeypatch
):
    def hold_tiles(route):
        body = route.request.post_data_json
        if body.get("before") or not body.get("thumbnail"):
            route.continue_()

    monkeypatch.setattr(SourceCuts, "detects", lambda _, frame: frame % 120 == 30)
    page.route("**/api/stills", hold_tiles)
    bring(page, h264_clip(tmp_path / "a.mp4", frames=24 * 12))
    expect(page.locator(".mark_cut")).to_have_count(3)
    expect(page.locator(".filmstrip canvas:not([data-ready])")).to_have_count(0)
    edges = [cell.bounding_box()["x"] for cell in page.locator(".filmstrip canvas").all()]
    for mark in page.locator(".mark_cut").all():
        box = mark.bounding_box()
        assert min(abs(edge - box["x"] - box["width"] / 2) for edge in edges) < 1


def test_cuts_and_this_shot_are_offered_while_jobs_run_and_wait(visit, clip, tmp_path):
    page = visit()
    bring(page, h264_clip(tmp_path / "b.mp4", frames=6))
    QuickChild.hold.set()
    try:
        page.locator("#start").click()
        page.locator(".card[data-state=running]").wait_for()
        bring(page, clip)
        page.locator("#start").click()
        page.locator(".card[data-state=queued]").wait_for()
        page.reload()
        expect(page.locator(".mark_cut")).to_have_count(2)
        page.get_by_role("radio", name="This shot").check()
    finally:
        QuickChild.hold.clear()


def test_choosing_a_shot_moves_no_option(page, clip):
    bring(page, clip)
    height = page.locator(".shot-switch").bounding_box()["height"]
    page.get_by_role("radio", name="This shot").check()
    page.locator(".shot-switch [role=status]").evaluate("label => (label.textContent = 'Finding cuts…')")
    assert page.locator(".shot-switch").bounding_box()["height"] == height
