"""The page in a real browser: every part of it does what it says."""

from __future__ import annotations

import re
from pathlib import Path

import av
import pytest
from pages import Visit, bring, first, needs_browser, paint, saved, shot, sync_api, until, violations
from quick_server import QuickChild, QuickServer, quick_server
from servers import h264_clip, wait_for

from scenivid.ui.service import style_cards

pytestmark = [pytest.mark.slow, needs_browser]
expect = sync_api.expect


@pytest.fixture
def clip(tmp_path: Path) -> Path:
    """A second and a half, as browsers play it."""
    return h264_clip(tmp_path / "walk.mp4", frames=36)


def test_source_and_result_play_in_step(page: sync_api.Page, clip: Path) -> None:
    """Also where the source comes late: the result waits."""
    bring(page, clip)
    late: list[sync_api.Route] = []
    page.route("**/views/source", late.append)
    paint(page)
    until(page, "document.querySelector('.videos video')?.readyState >= 3")
    assert page.locator(".videos video").first.evaluate("video => video.currentTime") < 0.2
    first(page, late).continue_()
    page.unroute("**/views/source")
    apart = page.evaluate("""async () => {
        const [one, other] = document.querySelectorAll(".videos video");
        let [rounds, last, far, all] = [0, 0, 0, 0];
        while (rounds < 2) {  // it goes on at its end by itself
            await new Promise(requestAnimationFrame);
            if (one.currentTime < last) rounds++;
            last = one.currentTime;
            all++;
            far += Math.abs(one.currentTime - other.currentTime) > 0.2;
        }
        return far / all;
    }""")
    assert apart < 0.02
    page.get_by_role("button", name="Pause").click()
    page.get_by_label("Next frame").click()
    until(page, "[...document.querySelectorAll('.videos video')].every(v => v.paused && !v.seeking)")
    times = page.locator(".videos video").evaluate_all("all => all.map(video => video.currentTime)")
    assert abs(times[0] - times[1]) < 0.04  # a frame
    shot(page, "result")


def test_a_job_that_finishes_before_the_first_poll_is_shown(page: sync_api.Page, clip: Path) -> None:
    def when_done(route: sync_api.Route) -> None:
        wait_for(lambda: all(job["state"] == "done" for job in route.fetch().json()))
        route.continue_()

    bring(page, clip)
    page.route("**/api/jobs", lambda way: when_done(way) if way.request.method == "GET" else way.continue_())
    paint(page)
    expect(page.locator(".wipe[data-view=result]")).to_be_visible()
    expect(page.get_by_role("button", name="Pause")).to_be_visible()


def test_a_preview_plays_while_it_is_rendered_and_pauses_at_any_frame(
    page: sync_api.Page, clip: Path
) -> None:
    bring(page, clip)
    page.get_by_label("Frame", exact=True).fill("2")
    page.get_by_role("button", name="Play").click()
    side = page.get_by_role("button", name="before")
    expect(side).to_be_enabled()
    page.get_by_role("button", name="Pause").click()
    page.get_by_label("Frame", exact=True).fill("10")
    page.get_by_label("Next frame").click()
    expect(page.get_by_label("Timecode")).to_have_value("0:00.45")
    before = "document.querySelector('canvas.before').toDataURL()"
    source = page.evaluate(before)
    side.click()
    until(page, f"was => {before} !== was", arg=source)
    expect(page.get_by_role("button", name="frame by frame")).to_be_visible()
    page.get_by_label("Frame", exact=True).fill("30")  # which isn't painted: back to the still
    page.locator(".wipe[data-view=still]").wait_for()


def test_the_wipe_and_the_zoom_follow_mouse_and_keys(page: sync_api.Page, clip: Path) -> None:
    bring(page, clip)
    at = "parseFloat(document.querySelector('.wipe').style.getPropertyValue('--at'))"
    slider = page.get_by_role("slider", name="Before and after")
    slider.focus()
    page.keyboard.press("Home")
    assert page.evaluate(at) == 0
    box = page.locator(".wipe").bounding_box()
    assert box is not None
    page.mouse.click(box["x"] + box["width"] * 0.75, box["y"] + box["height"] / 2)
    assert 74 < page.evaluate(at) < 76
    page.get_by_role("button", name="100 %").click()
    until(page, "document.querySelector('canvas.after').clientWidth === 160")  # as many as it has
    page.get_by_role("button", name="Full screen").click()
    until(page, "document.querySelector('.stage').clientWidth > 1200")
    page.keyboard.press("Escape")
    expect(page.get_by_role("button", name="Full screen")).to_have_attribute("aria-pressed", "false")


def test_options_reach_the_command_line_and_survive_a_reload(page: sync_api.Page, clip: Path) -> None:
    bring(page, clip)
    page.get_by_role("radio", name="cel").check()
    page.get_by_text("Advanced").click()
    lines = page.get_by_label("Line opacity", exact=True)
    (own,) = (card["lines"] for card in style_cards() if card["name"] == "cel")
    assert float(lines.input_value()) == own  # where the style itself is
    page.get_by_label("Strength", exact=True).fill("0.5")
    command = page.locator(".command code")
    plain = "scenivid stylize walk.mp4 walk-cel.mp4 --style cel --strength 0.5 --consistency 0.7"
    plain += " --inference-size auto"
    expect(command).to_have_text(plain)
    lines.fill("0.4")
    for name in "Fine", "Animate on twos", "Draft":
        page.get_by_label(name).check()
    expect(command).to_have_text(re.compile(r"--ink 0\.4 .*--inference-size full --twos --quality draft"))
    page.reload()
    page.get_by_text("Advanced").click()
    assert page.get_by_label("Strength", exact=True).input_value() == "0.5"
    expect(page.get_by_role("radio", name="cel")).to_be_checked()
    page.get_by_role("button", name="Reset", exact=True).click()
    expect(command).to_have_text(plain.replace("0.5", "1"))


def test_a_job_started_during_an_upload_uses_the_options_of_that_moment(
    page: sync_api.Page, clip: Path
) -> None:
    held: list[sync_api.Route] = []
    page.route("**/api/uploads/*", held.append)
    page.locator("#file").set_input_files(clip)
    page.get_by_role("radio", name="cel").check()
    page.locator("#start").click()
    page.get_by_text("Starts when the upload is complete.").wait_for()
    page.get_by_role("radio", name="gouache").check()
    first(page, held).continue_()
    page.unroute("**/api/uploads/*")
    expect(page.locator(".card")).to_contain_text("walk-cel.mp4 cel")


def test_the_browsers_own_copy_may_load_later_than_its_upload(page: sync_api.Page, clip: Path) -> None:
    held: list[sync_api.Route] = []
    page.route("**/api/uploads/*", held.append)
    page.locator("#file").set_input_files(clip)
    video = page.locator("video.local").element_handle()
    first(page, held).continue_()
    page.unroute("**/api/uploads/*")
    page.locator(".wipe").wait_for()
    loaded = """video => new Promise((ended) => {
        video.onloadedmetadata = video.onerror = ({ type }) => ended(type);
        video.load();
    })"""
    assert video.evaluate(loaded) == "loadedmetadata"


def test_an_upload_resumes_after_a_lost_connection(page: sync_api.Page, clip: Path, wrong: list[str]) -> None:
    page.route("**/api/uploads/*", lambda route: route.abort())
    page.locator("#file").set_input_files(clip)
    page.locator(".files").get_by_text("connection lost").wait_for()
    page.unroute("**/api/uploads/*")
    expect(page.locator(".files")).to_contain_text("160 × 96")
    wrong[:] = [text for text in wrong if "ERR_FAILED" not in text]


def test_an_unusable_file_is_reported_at_once(page: sync_api.Page, tmp_path: Path, wrong: list[str]) -> None:
    for name, text, says in (("notes.mp4", "This is text.", "not a video file"), ("none.mp4", "", "0 bytes")):
        (tmp_path / name).write_text(text)
        page.locator("#file").set_input_files(tmp_path / name)
        expect(page.get_by_role("alert")).to_contain_text(says)
        expect(page.locator("#start")).to_be_disabled()
    page.evaluate("""() => {
        const file = new File(["x"], "big.mp4");
        Object.defineProperty(file, "size", { value: 1e16 });
        const transfer = { types: ["Files"], items: [], files: [file] };
        document.dispatchEvent(Object.assign(new Event("drop"), { dataTransfer: transfer }));
    }""")
    expect(page.get_by_role("alert")).to_contain_text("not enough disk space for")
    wrong[:] = [text for text in wrong if "status of 422" not in text and "status of 507" not in text]


def test_a_double_click_removes_one_job_and_each_can_be_restored(page: sync_api.Page, clip: Path) -> None:
    bring(page, clip)
    for style in "ink", "cel", "scene":
        page.get_by_role("radio", name=style, exact=True).check()
        paint(page)
    film = page.locator(".card")
    for left in 2, 1:
        film.get_by_role("button", name="Delete").last.dblclick(delay=150)
        expect(film).to_have_count(left)
    film.get_by_role("button", name="Delete").click()
    expect(film).to_have_count(0)
    page.locator(".wipe[data-view=still]").wait_for()  # its files are gone: back to the still
    expect(page.locator("#start")).to_be_visible()  # it could be painted again
    for count in 1, 2, 3:
        page.locator(".results").get_by_role("button", name="Undo").click()
        expect(page.locator(".card[data-state=done]")).to_have_count(count)


def test_a_job_resumes_in_the_web_ui_after_a_server_restart(
    browser: sync_api.Browser, tmp_path: Path, clip: Path
) -> None:
    page = browser.new_page(reduced_motion="reduce")
    with quick_server(tmp_path / "home") as server:
        page.goto(server.address)
        QuickChild.hold.set()
        bring(page, clip)
        page.locator("#start").click()
        page.get_by_text("0:03 left").first.wait_for()
    page.get_by_text("scenivid is not responding").wait_for()
    with quick_server(tmp_path / "home", server.port):
        expect(page.get_by_text("scenivid is not responding")).to_be_hidden()
        page.get_by_role("link", name="Save video").wait_for()
        page.close()


def test_two_servers_on_one_machine_dont_log_each_other_out(
    browser: sync_api.Browser, tmp_path: Path
) -> None:
    page = browser.new_page(reduced_motion="reduce")
    outside = {"names": ("paint.example",)}
    with (
        quick_server(tmp_path / "one", **outside) as one,
        quick_server(tmp_path / "other", **outside) as other,
    ):
        for server in (one, other, one, other):  # the second time without the key
            page.goto(server.address)
            server_root = f"http://127.0.0.1:{server.port}/"
            assert page.url == server_root
            page.goto(server_root)
            page.get_by_role("heading", name="Turn your video into anime").wait_for()
        page.goto(f"http://127.0.0.1:{one.port}/")
        page.get_by_role("heading", name="Turn your video into anime").wait_for()
        page.get_by_role("button", name="Open on phone").click()
        expect(page.locator("dialog code")).to_have_text(one.address)
        until(page, "document.querySelector('dialog img').naturalWidth > 20")
        page.close()


def test_android_gets_its_note_from_a_worker(
    quick: QuickServer, browser: sync_api.Browser, clip: Path
) -> None:
    """There, `new Notification` throws; whatever came after it never happened."""
    with browser.new_context(permissions=["notifications"], reduced_motion="reduce") as context:
        page = context.new_page()
        page.add_init_script("""
            window.Notification = class { constructor() { throw new TypeError("Illegal constructor"); }
                static permission = "granted"; };
            const worker = ServiceWorkerRegistration.prototype;
            worker.showNotification = async (title, { body }) => (window.noted = body);
        """)
        page.goto(quick.address)
        bring(page, clip)
        QuickChild.hold.set()
        page.locator("#start").click()
        page.get_by_label("Notify me when finished").check()
        QuickChild.hold.clear()
        until(page, "window.noted === 'All jobs are finished.'")
        expect(page).to_have_title("scenivid")


def test_two_users_dont_see_each_others_videos(visit: Visit, clip: Path) -> None:
    one, other = visit(), visit()
    bring(one, clip)
    paint(one)
    address = one.locator(".card a").get_attribute("href")
    other.reload()
    other.get_by_text("Your results appear here.").wait_for()
    assert other.locator(".card").count() == 0
    assert other.request.get(f"{other.url.rstrip('/')}{address}").status == 404


def test_the_browsers_language_decides(quick: QuickServer, browser: sync_api.Browser) -> None:
    for language, invitation in (
        ("de-AT", "Mach dein Video zum Anime"),
        ("fr-FR", "Turn your video into anime"),
    ):
        with browser.new_context(locale=language, reduced_motion="reduce") as context:
            page = context.new_page()
            page.goto(quick.address)
            page.get_by_role("heading", name=invitation).wait_for()


def test_axe_finds_nothing_in_the_light_and_in_the_dark(
    page: sync_api.Page, quick: QuickServer, clip: Path
) -> None:
    assert violations(page) == []
    bring(page, h264_clip(clip, frames=4))
    paint(page)
    page.get_by_role("button", name="Pause").click()
    page.locator(".actions").get_by_role("button", name="Measure flicker").click()
    page.locator(".metrics summary").click()
    assert violations(page) == []
    page.keyboard.press("Escape")
    for panel in "Advanced", "Your styles":
        page.get_by_text(panel).click()
    page.get_by_role("button", name="Save as style").click()
    page.locator(".preset").wait_for()
    assert violations(page) == []
    # The confirmation lasts only a second, so the page itself waits for it.
    text_and_label = """button => new Promise(resolve => {
      new MutationObserver(() => resolve([button.textContent, button.ariaLabel]))
        .observe(button, {subtree: true, childList: true, characterData: true});
      button.focus();
      button.click();
    })"""
    copy = page.locator(".preset").get_by_role("button", name="Copy command")
    assert copy.evaluate(text_and_label) == ["Copied", None]
    page.get_by_role("button", name="Dark theme").click()
    assert violations(page) == []
    page.goto(f"{quick.address}scenivid/api.html")
    page.get_by_role("heading", name="POST /api/jobs").first.wait_for()
    assert violations(page) == []


def test_a_video_has_all_its_frames(page: sync_api.Page, clip: Path, tmp_path: Path) -> None:
    bring(page, clip)
    paint(page)
    with av.open(str(saved(page, page.get_by_role("link", name="Save video"), tmp_path))) as file:
        assert sum(1 for _ in file.decode(video=0)) == 36
