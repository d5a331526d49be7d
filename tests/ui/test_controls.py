"""The web UI in a real browser: effects, several files, the timeline, and the layout on phones."""

import av
import numpy as np
import pytest
from pages import bring, first, needs_browser, open_keyframe_panel, paint, saved, shot, sync_api, until
from PIL import Image
from quick_server import QuickChild
from servers import h264_clip

pytestmark = [pytest.mark.slow, needs_browser]
expect = sync_api.expect
STEP = 6
"""Grey levels by which each frame of `counting` is brighter than the one before."""
NUMBERS = f"""(query) => [...document.querySelectorAll(query)].map((element, side) => {{
    const context = new OffscreenCanvas(1, 1).getContext("2d");
    context.drawImage(element, 0, 0, 1, 1);
    const [grey] = context.getImageData(0, 0, 1, 1).data;
    return Math.round((side ? grey : 255 - grey) / {STEP});
}})"""
"""The frame numbers that result and source show; the test server's results are inverted."""


@pytest.fixture
def clip(tmp_path):
    return h264_clip(tmp_path / "walk.mp4", frames=12)


@pytest.fixture
def counting(tmp_path):
    with av.open(str(tmp_path / "count.mp4"), "w") as file:
        stream = file.add_stream("libx264", rate=24, options={"crf": "1"}, width=64, height=48)
        for index in range(36):
            pixels = np.full((48, 64, 3), STEP * index, np.uint8)
            file.mux(stream.encode(av.VideoFrame.from_ndarray(pixels, "rgb24")))
        file.mux(stream.encode())
    return tmp_path / "count.mp4"


def jobs(page):
    """The settings of each job, by the name of its source."""
    return {job["title"]: job["settings"] for job in page.request.get(f"{page.url}api/jobs").json()}


def models(page, state):
    """Answer for the face models; `state["now"]` is what a download leads to."""

    def answer(route):
        state["asked"] = state.get("asked") or route.request.method == "POST"
        route.fulfill(json={"state": state["now"] if state["asked"] else "missing", "error": "no connection"})

    page.route("**/api/models/faces", answer)
    page.reload()


def test_effects_reach_preview_tiles_preset_and_job(page, clip, tmp_path):
    sky = tmp_path / "clouds.png"
    Image.new("RGB", (960, 540), "orange").save(sky)
    bring(page, clip)
    page.get_by_role("radio", name="aozora").check()

    def asked(**expected):
        return page.expect_request(
            lambda sent: sent.url.endswith("/stills") and expected.items() <= sent.post_data_json.items()
        )

    with asked(style="aozora", sky="dusk", small=True), asked(style="cel", sky="dusk", thumbnail=True):
        page.get_by_role("radio", name="Dusk", exact=True).check()
    page.get_by_role("radio", name="night", exact=True).check()  # a style brings its own sky and glow
    expect(page.get_by_role("radio", name="Night", exact=True)).to_be_checked()
    page.get_by_role("checkbox", name="Glow").uncheck()
    page.get_by_text("Advanced").click()
    for name in "sky", "mask", "like":
        page.locator(f"#{name}-file").set_input_files(sky)
        expect(page.locator(f"label:has(#{name}-file)")).to_have_text("clouds.png")
    page.get_by_text("Your styles").click()
    page.get_by_role("button", name="Save as style").click()
    preset = page.get_by_role("radio", name="night 100 %")
    expect(preset).to_be_checked()
    page.get_by_role("radio", name="Original").check()
    page.reload()
    preset.check()
    paint(page)
    settings = jobs(page)["walk.mp4"]
    assert (settings["style"], settings["glow"]) == ("night", 0)
    assert all(settings[name].startswith("upload:") for name in ("sky", "mask", "like"))


def test_face_models_are_downloaded_for_anime_and_a_failure_breaks_nothing(page, clip):
    state = {"now": "downloading"}
    models(page, state)
    page.locator("#file").wait_for(state="attached")
    bring(page, clip)
    expect(page.get_by_role("radio", name="anime", exact=True)).to_be_checked()
    expect(page.locator(".messages")).to_contain_text("Downloading")
    state["now"] = "failed"
    expect(page.locator(".messages")).to_contain_text("could not be downloaded")
    expect(page.locator("#start")).to_be_enabled()
    shot(page, "models")
    page.get_by_role("button", name="Turn off anime faces").click()
    expect(page.get_by_role("checkbox", name="Anime faces")).not_to_be_checked()
    expect(page.get_by_role("alert")).to_be_hidden()


def test_a_trim_belongs_to_its_clip(page, clip, tmp_path):
    bring(page, clip, h264_clip(tmp_path / "other.mp4", frames=12))
    strip = page.locator(".filmstrip").bounding_box()
    page.mouse.move(strip["x"] + strip["width"] + 8, strip["y"] + 20)  # the handle at the end
    page.mouse.down()
    page.mouse.move(strip["x"] + strip["width"] / 2 + 8, strip["y"] + 20, steps=2)
    page.mouse.up()
    expect(page.locator(".files li").first).to_contain_text("0:00.00 to 0:00.25")
    page.get_by_role("button", name="other.mp4 160").click()
    expect(page.get_by_label("Trim end")).to_have_value("12")
    paint(page, "#start-all")
    assert {name: job["duration"] for name, job in jobs(page).items()} == {
        "walk.mp4": 0.25,
        "other.mp4": None,
    }


def test_both_sides_show_one_frame_and_that_frame_is_saved(page, counting, tmp_path):
    bring(page, counting)
    paint(page)
    page.locator(".wipe[data-view=result]").wait_for()
    pairs = page.evaluate(f"""async () => {{
        const [seen, source] = [new Map(), document.querySelector(".videos :last-child")];
        while (seen.size < 12) {{
            if (seen.size === 4 && !seen.pushed) seen.pushed = source.currentTime += 0.07;
            await new Promise(requestAnimationFrame);
            const pair = ({NUMBERS})(".wipe canvas");
            seen.set(String(pair), pair);
        }}
        return [...seen.values()];
    }}""")
    assert all(result == source for result, source in pairs)
    for _ in range(3):
        page.evaluate("""() => {
            document.querySelector(".videos :last-child").currentTime += 0.07;
            document.querySelector(".play").click();
        }""")
        until(page, "[...document.querySelectorAll('.videos video')].every(v => !v.seeking)")
        frame = int(page.get_by_label("Frame", exact=True).input_value())
        until(page, f"String(({NUMBERS})('.wipe canvas')) === '{frame},{frame}'")
        page.get_by_role("button", name="Play").click()
    page.get_by_label("Frame", exact=True).fill("17")
    open_keyframe_panel(page)
    with Image.open(saved(page, page.get_by_role("link", name="Save this frame"), tmp_path)) as image:
        assert round(np.mean(image) / STEP) == 17
    page.get_by_role("button", name="Back to styles").click()
    page.get_by_role("radio", name="cel").check()  # the preview stays at that frame
    page.locator(".wipe[data-view=still]").wait_for()
    assert page.evaluate(NUMBERS, ".wipe canvas") == [17, 17]


def test_the_timeline_marks_cuts(page, clip):
    page.route("**/api/cuts?*", lambda route: route.fulfill(json={"cuts": [6 / 24]}))
    bring(page, clip)
    page.get_by_role("button", name="Cut at 0:00.25").wait_for()
    page.get_by_label("Frame", exact=True).press("PageUp")
    expect(page.get_by_label("Timecode")).to_have_value("0:00.25")
    shot(page, "marks")


def test_the_filmstrip_spans_the_clip_and_a_running_job_shows_its_frames(page, counting):
    bring(page, counting)
    page.locator(".filmstrip [data-ready]:last-child").wait_for()
    _, *strip = page.evaluate(NUMBERS, ".after, .filmstrip canvas")
    assert strip == list(range(1, 36, 3))
    QuickChild.hold.set()
    try:
        page.locator("#start").click()
        page.locator(".wipe[data-view=live]").wait_for()
        assert page.evaluate(NUMBERS, "canvas.after") == [3]
        expect(page.get_by_label("Timecode")).to_have_value("0:00.12")
        page.locator(".actions").get_by_role("button", name="Cancel").click()
        expect(page.locator(".actions")).to_have_text("Resume")
    finally:
        QuickChild.hold.clear()


def test_the_camera_is_stylized_live_and_a_photo_becomes_a_file(page):
    page.evaluate("""() => {
        const canvas = Object.assign(document.createElement("canvas"), { width: 64, height: 48 });
        const context = Object.assign(canvas.getContext("2d"), { fillStyle: "rgb(60 60 60)" });
        window.camera = canvas.captureStream();
        navigator.mediaDevices.getUserMedia = async () => (context.fillRect(0, 0, 64, 48), camera);
    }""")
    page.get_by_role("button", name="Camera").click()
    page.locator(".wipe[data-view=camera]").wait_for()
    assert page.evaluate(NUMBERS, ".wipe canvas") == [10, 10]
    page.get_by_role("button", name="Take a photo").click()
    expect(page.locator("#start")).to_have_text("Stylize image")
    assert page.evaluate("camera.getTracks()[0].readyState") == "ended"


def test_share_is_offered_only_where_the_browser_has_it(page, clip):
    """Browsers lack Web Share on plain HTTP, which is what `--phone` serves."""
    bring(page, clip)
    page.evaluate("navigator.canShare = undefined")
    paint(page)
    expect(page.get_by_role("button", name="Share")).to_have_count(0)
    page.get_by_role("button", name="Open on phone").click()
    expect(page.locator("dialog")).to_contain_text("only over HTTPS")
    page.keyboard.press("Escape")
    page.evaluate("() => { navigator.canShare = () => true; }")
    page.get_by_role("radio", name="cel").check()
    paint(page)
    expect(page.get_by_role("button", name="Share")).to_be_visible()


def test_a_failed_or_slow_preview_is_marked_as_out_of_date(page, clip, wrong):
    bring(page, clip)
    status, held = page.locator(".stage .status"), []

    def hold(route):
        is_stage = route.request.post_data_json.get("small") and route.request.post_data_json.get("exposure")
        held.append(route) if is_stage else route.continue_()

    page.route("**/api/stills", hold)
    page.get_by_label("Brightness", exact=True).fill("0.5")
    expect(status).to_have_text("Out of date · Stylizing…")
    expect(page.locator("canvas.after")).to_have_css("opacity", "0.55")
    shot(page, "stale")
    first(page, held).fulfill(status=422, json={"error": "refused"})
    expect(status).to_have_text("Out of date")
    page.get_by_role("button", name="Undo").click()
    expect(status).to_have_count(0)
    wrong[:] = [text for text in wrong if "status of 422" not in text]
