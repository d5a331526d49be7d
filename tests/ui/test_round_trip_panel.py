"""The round trip through an image editor in the browser. `test_round_trip.py` tests its tasks."""

import io
import json
from collections import defaultdict
from urllib.parse import parse_qs

import pytest
from pages import SCREENS, bring, first, needs_browser, paint, saved, shot, sync_api, until, violations
from PIL import Image
from servers import h264_clip

from scenivid.keyframes.sheets.prompts import FRAME_PROMPTS, SHEET_PROMPTS

pytestmark = [pytest.mark.slow, needs_browser]
expect = sync_api.expect
PANELS = (0.083, None), (0.5, "mismatch"), (0.833, None)


def open_panel(page, folder, **fields):
    """Open the panel, with two sheets that come back as `PANELS`. Return the requests by route."""
    Image.new("RGB", (160, 96), "teal").save(png := io.BytesIO(), "PNG")
    names = [
        page.request.put(f"{page.url}api/uploads/a.png", data=png.getvalue()).json()["name"] for _ in PANELS
    ]
    located = [
        {"name": name, "aligned": name, "time": time, "problem": problem}
        for name, (time, problem) in zip(names, PANELS, strict=True)
    ]
    task = {
        "state": "done", "sheets": [{"name": name} for name in names[:2]], "located": located,
        "keyframes": {"placed": [{"time": 2 / 24}], "least_certain": {"time": 9 / 24}}, **fields,
    }  # fmt: skip
    requests = defaultdict(list)

    def answer(route):
        requests[route.request.url.rpartition("/")[2]].append(route.request.post_data_json)
        route.fulfill(json=task)

    page.route("**/api/{sheets,keyframes,painted,previews,estimate}", answer)
    page.route("**/api/stills", lambda route: route.fulfill(body=png.getvalue()))
    bring(page, h264_clip(folder / "in.mp4", 24))
    page.get_by_role("button", name="image editor").click()
    page.get_by_role("img", name="Sheet 1 of 2").wait_for()
    return requests


def button(page, name):
    return page.get_by_role("button", name=name, exact=True)


def propagated_times(page, requests):
    expect(page.locator("#start")).to_be_enabled()
    return [float(entry.partition("@")[2]) for entry in requests["painted"][-1]["painted"]]


def bring_back(page, colour=None, time=None, problem=None):
    """Choose an image, which comes back as `PANELS`, or else as one keyframe of a colour."""
    Image.new("RGB", (160, 96), colour).save(png := io.BytesIO(), "PNG")
    if colour:
        name = page.request.put(f"{page.url}api/uploads/b.png", data=png.getvalue()).json()["name"]
        task = {
            "state": "done",
            "located": [{"name": name, "aligned": name, "time": time, "problem": problem}],
        }
        page.route("**/api/keyframes", lambda route: route.fulfill(json=task), times=1)
    file = {"name": f"{colour}.png", "mimeType": "image/png", "buffer": png.getvalue()}
    with page.expect_response("**/api/keyframes") as answer:
        page.locator("#keyframe-file").set_input_files(file)
    return answer.value.request.post_data_json


def test_the_suggested_frame_is_copied_with_an_example_and_its_keyframe_can_be_moved(page, tmp_path):
    page.set_viewport_size(SCREENS["desktop"])
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    requests = open_panel(page, tmp_path)
    bring_back(page)
    page.locator(".next").click()
    expect(page.get_by_label("Prompt")).to_have_value(FRAME_PROMPTS["example"])
    for name in "Copy frame", "Copy example":
        page.evaluate("navigator.clipboard.writeText('')")
        button(page, name).click()
        until(page, "navigator.clipboard.read().then(([item]) => item?.types.includes('image/png'))")
    (options,) = parse_qs(page.get_by_text("Save it stylized").get_attribute("href"))["options"]
    assert json.loads(options)["painted"] == requests["painted"][-1]["painted"]
    assert bring_back(page, "red", 0.375)["saved"] == [0.375]

    track = page.locator(".track")
    width = track.bounding_box()["width"] / 24
    button(page, "Keyframe at 0:00.37").drag_to(track, target_position={"x": 11.5 * width, "y": 20})
    button(page, "Keyframe at 0:00.45").press("ArrowRight")  # frame 12 is taken
    expect(button(page, "Keyframe at 0:00.54")).to_be_focused()
    page.locator(".paintings [data-problem]").drag_to(track, target_position={"x": 6.5 * width, "y": 20})
    page.get_by_role("button", name="Compare keyframe 1 with its frame").click()
    button(page, "Move it one frame earlier").click()
    assert propagated_times(page, requests) == [0.041, 0.25, 0.541, 0.833]


def test_a_repair_is_offered_in_view_on_small_screens_and_gets_its_own_name(page, tmp_path):
    open_panel(page, tmp_path)
    bring_back(page)
    paint(page)
    for width, height in (390, 844), (844, 390), (1366, 768), (1366, 640):
        page.set_viewport_size({"width": width, "height": height})
        shot(page, f"repair-{width}x{height}")
        for control in page.locator(".next"), page.get_by_role("link", name="Save video"):
            expect(control).to_be_in_viewport(ratio=1)
    page.locator(".next").click()
    expect(button(page, "Copy frame")).to_be_in_viewport(ratio=1)
    bring_back(page, "red", 0.375)
    paint(page)
    expect(page.locator(".card strong")).to_have_text(["in-painted-2.mp4", "in-painted.mp4"])
    expect(page.locator(".card")).to_contain_text(["Keyframes: 3", "Keyframes: 2"])


def test_a_stray_image_and_a_removal_are_undone_and_the_comparison_follows(page, tmp_path):
    requests = open_panel(page, tmp_path)
    bring_back(page)
    propagated_times(page, requests)
    original, cards = requests["painted"][-1]["painted"], page.locator(".paintings li")
    bring_back(page, "grey", 0.083, "unpainted")
    expect(page.get_by_role("alert")).to_contain_text("wasn't redrawn")
    page.get_by_role("button", name="Compare keyframe 1 with its frame").click()
    bring_back(page, "red", 0.083)
    expect(page.locator(".last-change")).to_contain_text("Keyframes replaced: 1")
    red = """(() => {
        const copy = new OffscreenCanvas(1, 1).getContext("2d");
        copy.drawImage(document.querySelector(".wipe canvas"), 0, 0);
        return copy.getImageData(0, 0, 1, 1).data[0];
    })()"""
    until(page, f"{red} === 255")
    page.keyboard.press("ControlOrMeta+Z")
    until(page, f"{red} === 0")
    button(page, "Redo").click()
    propagated_times(page, requests)  # otherwise the original may still be propagated, and need no request
    button(page, "Remove all").click()
    expect(cards).to_have_count(0)
    page.reload()
    button(page, "Undo").click()
    button(page, "Undo").click()
    expect(cards).to_have_count(3)
    propagated_times(page, requests)
    assert requests["painted"][-1]["painted"] == original


def test_shots_without_a_panel_are_named_and_can_be_added(page, tmp_path):
    requests = open_panel(page, tmp_path, missing_shots=[0.5], complete_count=9)
    expect(page.locator(".missing")).to_contain_text("0:00.50")
    with page.expect_response("**/api/sheets"):
        button(page, "Add them").click()
    assert requests["sheets"][-1]["count"] == 9


def test_a_sheet_is_copied_pasted_reviewed_and_rendered_across_reloads(page, tmp_path):
    page.set_viewport_size(SCREENS["desktop"])
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    requests = open_panel(page, tmp_path)
    expect(page.locator("#start")).to_be_disabled()
    page.get_by_role("radio", name="manga").check()
    expect(page.get_by_label("Prompt")).to_have_value(SHEET_PROMPTS["manga"])
    page.get_by_label("Prompt").fill("<b>Mine</b>")
    button(page, "Copy prompt").click()
    until(page, "navigator.clipboard.readText().then(text => text === '<b>Mine</b>')")
    button(page, "Copy sheet").click()
    until(page, "navigator.clipboard.read().then(([item]) => item?.types.includes('image/png'))")
    button(page, "Back to styles and options").click()
    expect(button(page, "Redraw with an image editor")).to_be_focused()

    page.reload()
    page.locator(".wipe").wait_for()
    page.keyboard.press("ControlOrMeta+V")
    expect(page.locator(".paintings li")).to_have_count(3)
    expect(page.locator(".files li")).to_have_count(1)
    assert propagated_times(page, requests) == [0.083, 0.833]
    assert page.locator(".options").evaluate("box => box.scrollHeight <= box.clientHeight")
    assert violations(page) == []
    page.get_by_role("button", name="Compare keyframe 2 with its frame").click()
    page.locator(".wipe[data-view=keyframe]").wait_for()
    expect(page.get_by_label("Frame", exact=True)).to_have_value("12")
    button(page, "Use anyway").click()
    button(page, "Remove keyframe 1").click()
    page.get_by_role("radio", name="Cels").check()

    page.reload()
    expect(page.get_by_label("Prompt")).to_have_value("<b>Mine</b>")
    assert propagated_times(page, requests) == [0.5, 0.833]
    assert len(requests["sheets"]) == len(requests["keyframes"]) == 1
    paint(page)
    settings = page.request.get(f"{page.url}api/jobs").json()[0]["settings"]
    assert (settings["painted"], settings["propagation"]) == (requests["painted"][-1]["painted"], "cels")


def test_the_saved_frame_and_the_trim_reach_the_search_and_the_timeline_gets_marks(page, tmp_path):
    requests = open_panel(page, tmp_path)
    page.get_by_label("Trim end").fill("18")
    page.get_by_label("Frame", exact=True).fill("2")
    frame = saved(page, page.get_by_role("link", name="Save this frame"), tmp_path)
    page.locator("#keyframe-file").set_input_files(frame)
    assert propagated_times(page, requests) == [0.083]
    expect(page.locator(".paintings li").last).to_have_text("Trimmed off")
    assert requests["keyframes"][0]["likely"] == [0.083]
    assert requests["keyframes"][0]["duration"] == requests["painted"][0]["duration"] == 0.75
    for name, index in ("Paint the next keyframe at 0:00.37", "9"), ("Keyframe at 0:00.08", "2"):
        button(page.locator(".timeline"), name).click()
        expect(page.get_by_label("Frame", exact=True)).to_have_value(index)
    button(page, "Whole video").click()
    assert propagated_times(page, requests) == [0.083, 0.833]

    # Earlier releases stored only the uploads' names.
    page.evaluate("""() => {
        const [{ name, trip }] = JSON.parse(localStorage["scenivid-tray"]);
        const own = { painted: [trip.paintings[0].image], taken: true };
        localStorage["scenivid-tray"] = JSON.stringify([{ name, seen: true, own }]);
    }""")
    page.reload()
    expect(page.locator("#start")).to_be_enabled()
    page.locator("#keyframe-tile.chosen").click()
    button(page, "Remove keyframe 1").click()
    expect(page.locator("#start")).to_be_disabled()


def test_the_tile_stays_in_view_on_a_phone_and_takes_a_dropped_image_as_a_keyframe(page, tmp_path):
    page.set_viewport_size(SCREENS["phone"])
    requests = open_panel(page, tmp_path)
    button(page, "Back to styles and options").click()
    page.locator(".tiles input").last.check()
    expect(tile := page.locator("#keyframe-tile")).to_be_in_viewport(ratio=1)
    transfer = page.evaluate_handle("""async () => {
        const transfer = new DataTransfer(), image = await (await fetch("/scenivid/icon.png")).blob();
        transfer.items.add(new File([image], "redrawn.png"));
        return transfer;
    }""")
    tile.dispatch_event("drop", {"dataTransfer": transfer})
    expect(page.locator(".paintings li")).to_have_count(3)
    expect(page.locator(".files li")).to_have_count(1)
    assert propagated_times(page, requests) == [0.083, 0.833]


def test_an_abandoned_task_that_has_already_ended_is_not_cancelled(page, tmp_path):
    open_panel(page, tmp_path)
    page.evaluate("() => { navigator.sendBeacon = url => (window.cancelled = url); }")
    held = []
    page.route("**/api/sheets", lambda route: held.append(route))
    page.get_by_label("Trim end").fill("18")
    obsolete = first(page, held)
    page.get_by_label("Trim end").fill("12")
    held.clear()
    obsolete.fallback()
    first(page, held).fallback()
    assert page.evaluate("window.cancelled") is None


def test_a_phone_shares_a_sheet_or_else_downloads_it(browser, quick, tmp_path):
    with browser.new_context(viewport=SCREENS["phone"], is_mobile=True, has_touch=True) as context:
        page = context.new_page()
        page.goto(quick.address)
        page.evaluate("navigator.canShare = undefined")
        open_panel(page, tmp_path)
        assert saved(page, page.get_by_text("Download sheet"), tmp_path).name == "in-sheet-1.png"
        page.evaluate("""() => {
            navigator.canShare = () => true;
            navigator.share = async ({ files }) => (window.shared = files[0]);
        }""")
        button(page, "Next sheet").click()
        button(page, "Share sheet").click()
        assert page.evaluate("shared.size > 0 && shared.name") == "in-sheet-2.png"
