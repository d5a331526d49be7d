"""From a clip to a post, in a real browser: the first result, the phone layout, exports and languages."""

import base64
import json

import av
import pytest
from pages import bring, needs_browser, paint, saved, shot, sync_api, until, violations
from servers import h264_clip
from test_times import write_numbered

from scenivid.notes import note_code

pytestmark = [pytest.mark.slow, needs_browser]
expect = sync_api.expect
DROP = """([name, bytes]) => {
    const file = new File([Uint8Array.from(atob(bytes), (one) => one.charCodeAt(0))], name);
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(file);
    document.body.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true, cancelable: true }));
}"""


@pytest.fixture
def clip(tmp_path):
    return h264_clip(tmp_path / "selfie.mp4", frames=6, size=(90, 160))


@pytest.fixture
def phone(page):
    page.set_viewport_size({"width": 390, "height": 664})
    return page


def size_of(path):
    with av.open(str(path)) as file:
        context = file.streams.video[0].codec_context
        return context.width, context.height


def test_a_portrait_clip_fills_a_phone_and_two_more_taps_save_it_in_9_16(phone, clip, tmp_path):
    phone.evaluate(DROP, [clip.name, base64.b64encode(clip.read_bytes()).decode()])
    phone.locator(".wipe").wait_for()
    assert phone.locator(".wipe").bounding_box()["width"] >= 230
    for query in ".wipe", ".timeline", ".tiles", "#start":
        expect(phone.locator(query)).to_be_in_viewport(ratio=0.99)
    clipped = "all => all.filter(one => one.scrollWidth > one.clientWidth).length"
    assert phone.locator("html, .tiles .tile > span").evaluate_all(clipped) == 0
    paint(phone)
    path = saved(phone, phone.get_by_role("button", name="9:16 before/after"), tmp_path)
    assert (path.name, size_of(path)) == ("selfie-anime-wipe-9x16.mp4", (90, 160))
    assert phone.locator(".actions, .actions span").evaluate_all(clipped) == 0
    assert phone.evaluate("scrollY") == 0
    shot(phone, "phone-done")


def test_the_options_slide_over_the_image_and_give_the_focus_back(phone, clip):
    bring(phone, clip)
    box, opener = phone.locator(".wipe").bounding_box(), phone.get_by_role("button", name="Options")
    expect(phone.get_by_label("Strength", exact=True)).to_be_hidden()
    opener.click()
    expect(phone.get_by_role("button", name="Done")).to_be_focused()
    expect(phone.get_by_label("Strength", exact=True)).to_be_in_viewport()
    assert phone.locator(".wipe").bounding_box() == box and violations(phone) == []
    phone.keyboard.press("Escape")
    expect(opener).to_be_focused()


def test_every_bad_file_has_a_readable_error_and_the_good_one_is_shown(phone, clip, tmp_path, wrong):
    for name in "notes.mp4", "more.mp4":
        (tmp_path / name).write_text("This is text.")
    bring(phone, tmp_path / "notes.mp4", tmp_path / "more.mp4", clip)
    for name in "notes.mp4", "more.mp4":
        bad = phone.locator(".files li", has_text=name)
        expect(bad).to_contain_text("Can't be used: not a video file")
        expect(bad).to_be_in_viewport(ratio=0.99)
    paint(phone)
    phone.route("**/exports", lambda route: route.fulfill(status=507, json={"error": "the disk is full"}))
    phone.get_by_role("button", name="9:16 before/after").click()
    for query in "[role=alert]", ".track", ".actions":
        expect(phone.locator(query)).to_be_in_viewport(ratio=0.99)
        phone.locator(query).click(trial=True)  # fails if something lies on top of it
    wrong[:] = [text for text in wrong if "status of 422" not in text and "status of 507" not in text]


def test_one_sweep_reveals_the_whole_result_before_the_divider_is_offered(page, clip):
    page.emulate_media(reduced_motion="no-preference")
    page.evaluate("""() => {
        window.seen = [];
        new MutationObserver(() => {
            const wipe = document.querySelector(".wipe[data-sweeping=true]:not([hidden])");
            if (wipe) seen.push([
                parseFloat(wipe.style.getPropertyValue("--at")),
                getComputedStyle(wipe.querySelector(".divider .icon")).visibility,
            ]);
        }).observe(document.body, { subtree: true, attributes: true });
    }""")
    bring(page, clip)
    until(page, "seen.length && document.querySelector('.wipe[data-sweeping=false]')")
    page.emulate_media(reduced_motion="reduce")
    positions, handles = zip(*page.evaluate("seen"), strict=True)
    assert positions[0] > 90 and list(positions) == sorted(positions, reverse=True)
    assert set(handles) == {"hidden"}
    expect(page.get_by_role("slider", name="Before and after")).to_have_value("0")
    expect(page.locator(".divider .icon")).to_be_visible()


def test_a_result_card_exports_any_shape_and_offers_the_share_sheet(page, clip, tmp_path):
    page.evaluate("""() => {
        navigator.canShare = () => true;
        navigator.share = async ({ files }) => (window.shared = files[0].name);
    }""")
    bring(page, clip)
    paint(page)
    page.locator(".card").get_by_role("button", name="Export").click()
    dialog = page.get_by_role("dialog")
    for name in "1:1", "Both", "Centre":
        dialog.get_by_label(name, exact=True).check()
    assert size_of(saved(page, dialog.get_by_role("button", name="Save video"), tmp_path)) == (90, 90)
    dialog.get_by_role("button", name="Share").click()
    until(page, "window.shared === 'selfie-anime-both-1x1.mp4'")

    dialog.get_by_role("radio", name="Position").check()
    dialog.get_by_role("slider", name="Position").fill("20")
    with page.expect_download() as download:
        dialog.get_by_role("button", name="Save video").click()
    assert "crop=20%25" in download.value.url and download.value.failure() is None
    assert violations(page) == []

    page.evaluate("() => { navigator.share = () => Promise.reject(new DOMException('', 'NotAllowedError')) }")
    assert size_of(saved(page, dialog.get_by_role("button", name="Share"), tmp_path)) == (90, 90)
    page.evaluate("Object.defineProperty(navigator, 'userActivation', { value: { isActive: false } }), 0")
    dialog.get_by_role("button", name="Share").click()  # a tap that has expired is asked for once more
    assert size_of(saved(page, dialog.get_by_role("button", name="Share now"), tmp_path)) == (90, 90)


def test_adding_a_file_unticks_a_clip_only_if_its_result_is_up_to_date(page, clip, tmp_path):
    bring(page, clip)
    paint(page)
    bring(page, h264_clip(tmp_path / "second.mp4", frames=2))
    expect(page.get_by_label("Stylize selfie.mp4")).not_to_be_checked()
    paint(page)
    page.get_by_role("radio", name="manga").check()
    bring(page, h264_clip(tmp_path / "third.mp4", frames=2))
    expect(page.get_by_label("Stylize second.mp4")).to_be_checked()
    expect(page.locator("#start-all")).to_have_text("Stylize 2 files")


def test_the_time_is_shown_in_minutes_and_seconds_and_accepts_a_timecode(page, clip):
    bring(page, clip)
    field = page.get_by_label("Timecode")
    for typed, shown in ("0.125", "0:00.12"), ("0:00:00:05", "0:00.20"), ("0:00,04", "0:00.04"):
        field.fill(typed)
        field.press("Enter")
        expect(field).to_have_value(shown)


def test_a_timecode_goes_to_the_time_of_the_command_line_at_a_variable_rate(page, tmp_path):
    bring(page, write_numbered(tmp_path / "paused.mp4"))  # 30 fps with a pause, which makes about 9 fps
    field = page.get_by_label("Timecode")
    for typed, shown in ("0:00:00:15", "0:00.43"), ("20f", "0:03.57"):
        field.fill(typed)
        field.press("Enter")
        expect(field).to_have_value(shown)


def test_notes_name_no_command_line_option(page, clip):
    notes = [
        "No person was found for --only people, so nothing was stylized.",
        "decord loses the rotation; --decoder pyav keeps it",
        "1 subtitle track omitted; pass --codec ffv1 to keep it",
        "--line-width and --layers have no effect on this style: use --style scene, ink or anime",
        "scene is drawn with --layers off, because a model is missing",
        "The scene model is missing. To get it, run `scenivid weights fetch faces`.",
        "a--b.png: extend the range (scenivid frame), or pass --propagation flow",
    ]

    def with_notes(route):
        answer = route.fetch()
        sent = {
            "scenivid-notes": json.dumps(notes),
            "scenivid-note-codes": json.dumps([*map(note_code, notes)]),
        }
        route.fulfill(response=answer, headers=answer.headers | sent)

    page.route("**/api/stills", with_notes)
    bring(page, clip)
    page.get_by_role("radio", name="People").check()
    expect(page.locator(".messages")).to_have_text(
        "No person was found. 1 subtitle track omitted Line width and layers have no effect on this style "
        "Scene is drawn with layers off, because a model is missing The scene model is missing. "
        "A--b.png: extend the range"
    )
    page.unroute_all(behavior="ignoreErrors")


def test_the_language_switch_translates_styles_tooltips_and_errors(page, clip, tmp_path, wrong):
    (tmp_path / "sky.mp4").write_text("This is text.")
    page.get_by_label("Language").select_option("de")
    page.reload()
    page.locator("#file").set_input_files(tmp_path / "sky.mp4")
    expect(page.get_by_role("alert")).to_contain_text("Die Datei ist kein Video")
    expect(page.get_by_text("not a video file")).to_be_hidden()
    bring(page, clip)
    tile = page.locator(".tile", has_text="Aquarell")
    expect(tile).to_have_attribute("title", "Durchscheinende Farbe auf rauem Papier")
    page.get_by_label("Sprache").select_option("ja")
    expect(page.get_by_role("radio", name="水彩")).to_be_attached()
    assert page.evaluate("document.documentElement.lang") == "ja"
    wrong[:] = [text for text in wrong if "status of 422" not in text]


def test_the_trim_buttons_cover_no_label_of_the_preview(phone, clip):
    bring(phone, clip)
    phone.get_by_label("Trim start").fill("2")
    button = phone.get_by_role("button", name="Whole video").bounding_box()
    labels = phone.locator(".wipe figcaption").bounding_box()
    assert labels["y"] + labels["height"] <= button["y"]
