"""What the buttons act on, trimming, chosen faces and exports, on a desktop and on a phone."""

import av
import numpy as np
import pytest
from pages import SCREENS, bring, first, needs_browser, options_sheet, paint, saved, shot, sync_api, until
from PIL import Image
from servers import h264_clip

pytestmark = [pytest.mark.slow, needs_browser]
expect = sync_api.expect


@pytest.fixture(params=SCREENS)
def page(request, visit):
    page = visit()
    page.set_viewport_size(SCREENS[request.param])
    return page


@pytest.fixture
def clip(tmp_path):
    return h264_clip(tmp_path / "a.mp4", frames=12)


def jobs(page):
    return page.request.get(f"{page.url}api/jobs").json()[::-1]


def test_the_button_renders_the_clip_in_view_or_says_why_not(page, clip, tmp_path):
    bring(page, clip)
    paint(page)
    bring(page, h264_clip(tmp_path / "b.mp4", frames=2))
    page.locator(".files").get_by_text("a.mp4").click()
    page.get_by_role("radio", name="ink").check()
    paint(page)
    assert [job["result_name"] for job in jobs(page)] == ["a-anime.mp4", "a-ink.mp4"]
    page.get_by_label("Stylize a.mp4").check()
    shot(page, f"batch-{page.viewport_size['width']}")
    page.get_by_role("button", name="Stylize 2 files").click()
    page.locator(".actions").get_by_role("link", name="Save all 2").wait_for()
    (tmp_path / "c.mp4").touch()
    page.locator("#file").set_input_files(tmp_path / "c.mp4")
    page.locator(".files [data-failed=true]").get_by_text("c.mp4").click()
    expect(page.locator("#start")).to_be_disabled()
    expect(page.locator("#start")).to_have_accessible_description(
        "This file can't be used. Choose another one."
    )


def test_play_stays_between_the_trim_handles_and_counts_only_those_frames(page, clip):
    def half_done(route):
        progress = {"done": 3, "total": 12, "eta_seconds": 9}  # the total includes the second pass
        route.fulfill(json=route.fetch().json() | {"state": "running", "progress": progress})

    bring(page, clip)
    page.get_by_label("Trim start").fill("3")
    page.get_by_label("Trim end").fill("9")
    expect(page.get_by_text("0:00.12 to 0:00.37").locator("visible=true")).to_be_in_viewport(ratio=1)
    page.route("**/api/previews/*", half_done)
    page.get_by_role("button", name="Play").click()
    expect(page.locator(".stage .status")).to_have_text("0:03 left")
    page.unroute_all(behavior="wait")
    page.locator(".stage .status").wait_for(state="detached")
    seen = page.evaluate("""async () => {
        const seen = [];
        while (seen.length < 14) {
            await new Promise(requestAnimationFrame);
            const frame = document.querySelector(".track input").valueAsNumber;
            if (frame !== seen.at(-1)) seen.push(frame);
        }
        return seen;
    }""")
    assert set(seen) <= set(range(3, 9))


def test_the_preview_comes_before_the_tiles_and_says_while_it_is_provisional(page, clip):
    held, tiles = [], []

    def hold_preview(route):
        body = route.request.post_data_json
        tiles.append(body.get("thumbnail"))
        route.continue_() if body.get("thumbnail") or body.get("before") else held.append(route)

    page.route("**/api/stills", hold_preview)
    page.locator("#file").set_input_files(clip)
    first(page, held)
    page.wait_for_timeout(3300)  # longer than tiles are delayed anyway
    assert not any(tiles)
    waiting, status = page.locator(".tiles [aria-busy=true]"), page.locator(".field-tiles > .quiet")
    expect(waiting).to_have_count(count := page.locator(".tiles canvas").count())
    expect(status).to_have_text(f"Rendering previews: {count} left")
    shot(page, f"waiting-tiles-{page.viewport_size['width']}")
    held[0].fulfill(response=held.pop().fetch(), headers={"Scenivid-Lead-In": "0.4"})
    expect(page.locator(".stage .status")).to_have_text("Sky and light are provisional · 40 %")
    first(page, held).continue_()
    page.locator(".stage .status").wait_for(state="detached")
    expect(page.locator(".tiles [data-ready]")).to_have_count(count)
    expect(waiting.or_(status)).to_have_count(0)


def test_choices_for_tapped_faces_reach_the_preview_and_the_job(page, clip, monkeypatch):
    circle = {"y": 0.6, "radius_x": 0.1, "radius_y": 0.17, "chosen_by": [], "kept_by": [], "named_by": []}
    faces = [circle | {"x": x, "point": f"{x:.0%},60%@0"} for x in (0.3, 0.7)]
    monkeypatch.setattr("quick_server.QuickStills.faces", lambda *_: faces)
    monkeypatch.setattr("quick_server.QuickStills.cast", lambda *_: [])  # the survey has missed both
    bring(page, clip)
    page.get_by_role("radio", name="anime", exact=True).check()
    with options_sheet(page):
        page.get_by_text("Advanced").click()
        page.get_by_label("Auto exposure").uncheck()
        page.get_by_role("button", name="Edit faces").click()
    page.get_by_text("tap a face").wait_for()
    page.get_by_role("radio", name="Round").check()
    box = page.locator(".wipe").bounding_box()
    with page.expect_response(
        lambda got: (
            '"keep_face":["70%,60%@0"],"character":["design=round","30%' in (got.request.post_data or "")
            and "stills" in got.url
        )
    ):
        for x in 0.3, 0.7, 0.3:
            page.mouse.click(box["x"] + x * box["width"], box["y"] + 0.6 * box["height"])
            page.get_by_label("Keep the real face").click()
        page.get_by_role("group", name="Skin").get_by_label("#8d5a3c").check()
        page.get_by_role("group", name="Eyes").get_by_label("Another colour").fill("#123456")
    page.get_by_role("group", name="Beard").get_by_label("Goatee").check()
    page.get_by_role("group", name="Glasses").get_by_label("None").check()
    page.get_by_role("group", name="Frames").get_by_label("#c0283c").check()
    expect(page.get_by_role("button", name="Face 1")).to_have_attribute("aria-pressed", "true")
    page.get_by_role("button", name="Done").click()
    expect(page.locator(".face")).to_have_count(0)
    page.reload()
    paint(page)
    assert jobs(page)[0]["command"].endswith(
        "--auto-exposure off --keep-face 70%,60%@0"
        " --character design=round"
        " --character '30%,60%@0:skin=#8d5a3c,eyes=#123456,beard=goatee,glasses=none,frames=#c0283c'"
    )
    page.get_by_role("radio", name="cel").check()  # it would refuse a colour for skin
    with options_sheet(page), page.expect_request(lambda sent: "@0:eyes=#123456," in (sent.post_data or "")):
        page.get_by_label("Anime faces").check()


def test_a_photograph_is_exported_as_previewed_with_translated_labels(page, tmp_path):
    Image.linear_gradient("L").rotate(90).resize((320, 180)).convert("RGB").save(tmp_path / "photo.png")
    bring(page, tmp_path / "photo.png")
    paint(page)
    with av.open(str(saved(page, page.get_by_role("button", name="9:16 before/after"), tmp_path))) as story:
        assert story.streams.video[0].frames > 24 and next(story.decode(video=0)).height == 320
    page.locator(".actions").get_by_role("button", name="Export…").click()
    dialog = page.get_by_role("dialog")
    for name in "Both", "Position", "1080 × 1920":
        dialog.get_by_role("radio", name=name).check()
    dialog.get_by_role("slider").fill("100")
    until(page, "document.querySelector('.export-preview img')?.src.includes('crop=100')")
    shot(page, f"export-{page.viewport_size['width']}")
    (tmp_path / "shown.jpg").write_bytes(
        page.request.get(dialog.locator("img").evaluate("image => image.src")).body()
    )
    english = Image.open(saved(page, dialog.locator(".primary"), tmp_path)).convert("L")
    shown = Image.open(tmp_path / "shown.jpg").convert("L")
    assert english.size == (1080, 1920)
    assert abs(np.asarray(english.resize(shown.size), float) - shown).mean() < 2
    page.keyboard.press("Escape")
    page.get_by_label("Language").select_option("ja")
    page.locator(".actions .row button").last.click()
    japanese = Image.open(saved(page, dialog.locator(".primary"), tmp_path)).convert("L")
    change = abs(np.asarray(japanese, float) - english)
    assert change[:150].max() > 100 and change[960:1110].max() > 100 and not change[150:950].any()
