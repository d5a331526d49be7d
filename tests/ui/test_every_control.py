"""Each control through preview, estimate and render, with the real engine."""

import io
from contextlib import contextmanager
from fractions import Fraction
from pathlib import Path

import av
import numpy as np
import pytest
from pages import (
    PATIENCE_MS,
    SCREENS,
    bring,
    needs_browser,
    open_keyframe_panel,
    options_sheet,
    paint,
    saved,
    sync_api,
    until,
)
from PIL import Image
from servers import ROOT

from scenivid.engine import StylizeSettings, stylize
from scenivid.ui import server as server_module
from scenivid.video.open import probe
from scenivid.weights.wheel import FACES

pytestmark = [pytest.mark.slow, needs_browser]
expect = sync_api.expect
PIXELS = """() => {
    const context = new OffscreenCanvas(96, 54).getContext("2d");
    context.drawImage(document.querySelector("canvas.after"), 0, 0, 96, 54);
    return context.getImageData(0, 0, 96, 54).data.join();
}"""
CONTROLS = [
    ("file", "#like-file", "like", None),
    ("slider", "Strength", "strength", 0.5),
    ("slider", "Line width", "line_width", 2.5),
    ("slider", "Brightness", "exposure", 0.5),
    ("slider", "Colour", "saturation", 1.6),
    ("slider", "Line opacity", "ink", 0.2),
    ("checkbox", "Glow", "glow", 0),
    ("slider", "Glow", "glow", 1),
    ("file", "#sky-file", "sky", None),
    ("radio", "Dusk", "sky", "dusk"),
    ("radio", "People", "only", "people"),
    ("file", "#mask-file", "mask", None),
    ("slider", "Deflicker", "consistency", 0.4),
    ("checkbox", "Animate on twos", "twos", True),
    ("radio", "Coarse", "inference_size", 360),
    ("radio", "Best", "quality", "best"),
    ("combobox", "Format", "format", "mkv-ffv1"),
]
HINTS = {
    "consistency": "motion",
    "twos": "motion",
    "inference_size": "larger",
    "quality": "larger",
    "format": "saved file",
}


@pytest.fixture(scope="module")
def clip(tmp_path_factory):
    """Three small frames of the example, which has a sky."""
    example = Path(server_module.__file__).with_name("static") / "clip.mp4"
    settings = StylizeSettings("none", size="144p", duration=Fraction(1, 10))
    return stylize(example, tmp_path_factory.mktemp("clip") / "clip.mp4", settings).output


@pytest.fixture(params=SCREENS)
def empty_page(request, browser, server, wrong):
    def skip_thumbnails(route):
        is_thumbnail = route.request.post_data_json.get("thumbnail")
        route.fulfill(body=blank.getvalue()) if is_thumbnail else route.continue_()

    Image.new("RGB", (8, 8)).save(blank := io.BytesIO(), "JPEG")
    with browser.new_context(
        viewport=SCREENS[request.param], reduced_motion="reduce", base_url=server.address
    ) as context:
        page = context.new_page()
        page.set_default_timeout(PATIENCE_MS)
        page.on("response", lambda response: response.status < 400 or wrong.append(response.url))
        page.route("**/api/stills", skip_thumbnails)
        yield page


@pytest.fixture
def page(empty_page, clip):
    """With the clip, in `anime` without faces, whose models would need a download."""
    empty_page.route("**/api/models/faces", lambda route: route.fulfill(json={"state": "failed"}))
    empty_page.goto("./")
    bring(empty_page, clip)
    empty_page.get_by_role("radio", name="anime", exact=True).check()
    empty_page.get_by_role("button", name="Turn off anime faces").click()
    return empty_page


def open_in_cel(page, clip):
    """Open a clip as a user who last chose `cel`, which loads no model but its own."""
    page.add_init_script("localStorage['scenivid-dials'] = JSON.stringify({ style: 'cel', dials: {} })")
    page.goto("./")
    bring(page, clip)
    expect(page.get_by_role("radio", name="cel")).to_be_checked()


def preview(page):
    page.locator(".stage .status").wait_for(state="detached")
    return np.array(page.evaluate(PIXELS).split(","), int).reshape(54, 96, 4)[..., :3]


def result(page, folder):
    paint(page)
    with av.open(str(saved(page, page.get_by_role("link", name="Save video"), folder))) as file:
        return np.asarray(next(file.decode(video=0)).to_image().resize((96, 54)), int)


def test_each_control_changes_the_preview_or_says_why_not_and_reaches_the_render(page, tmp_path):
    image = np.linspace((255, 220, 160), (150, 160, 255), 360).astype(np.uint8)[:, None].repeat(640, 1)
    Image.fromarray(image).save(tmp_path / "image.png")
    with options_sheet(page):
        page.get_by_text("Advanced").click()
        for role, name, option, value in CONTROLS:
            before = preview(page)
            with estimated(page, option, value):
                operate(page, role, name, tmp_path / "image.png" if role == "file" else value)
            if option in HINTS:
                expect(page.locator(".messages")).to_contain_text(HINTS[option])
            else:
                assert (abs(preview(page) - before).max(axis=2) >= 6).mean() > 0.01, name
    assert abs(preview(page) - result(page, tmp_path)).mean() < 6  # they are scaled with different filters
    (job,) = page.request.get(f"{page.url}api/jobs").json()
    expected = {option: value for *_, option, value in CONTROLS if value is not None} | {"only": None}
    assert expected.items() <= job["settings"].items()
    page.get_by_role("radio", name="cel").check()
    expect(page.get_by_label("Line width")).to_have_count(0)
    expect(page.get_by_label("Auto exposure")).to_have_count(0)


@pytest.mark.parametrize("empty_page", ["phone"], indirect=True)
def test_size_and_hdr_say_that_they_act_on_the_file_and_do(empty_page, tmp_path):
    page = empty_page
    open_in_cel(page, hlg_clip(tmp_path / "hlg.mkv"))
    with options_sheet(page):
        with estimated(page, "size", "360p"):
            operate(page, "combobox", "Size", "360")
        expect(page.locator(".messages")).to_contain_text("saved file")
        page.get_by_text("Advanced").click()
        with estimated(page, "hdr", "keep"):
            operate(page, "checkbox", "Keep HDR", True)
        expect(page.locator(".messages")).to_contain_text("saved file")
    expect(page.locator(".estimate")).to_contain_text("360 × 360")
    assert preview(page).std() > 10
    paint(page)
    info = probe(saved(page, page.get_by_role("link", name="Save video"), tmp_path))
    assert (info.width, info.height, info.color) == (360, 360, probe(tmp_path / "hlg.mkv").color)


@pytest.mark.skipif(not FACES.is_cached, reason="needs the face models")
@pytest.mark.parametrize("empty_page", ["phone"], indirect=True)
def test_face_strength_and_a_tapped_face_change_the_preview_and_the_render(empty_page, tmp_path):
    page = empty_page
    with Image.open(ROOT / "tests" / "effects" / "portraits.jpg") as portraits:
        write_clip(tmp_path / "faces.mp4", portraits.resize((480, 240)))
    open_in_cel(page, tmp_path / "faces.mp4")
    plain = preview(page)
    with options_sheet(page):
        with estimated(page, "faces", "anime"):
            operate(page, "checkbox", "Anime faces", True)
        strong = preview(page)
        page.get_by_text("Advanced").click()
        with estimated(page, "face_strength", 0.3):
            operate(page, "slider", "Face strength", 0.3)
        weak = preview(page)
        expect(page.locator(".messages")).to_contain_text("open eyes")
        page.get_by_role("button", name="Edit faces").click()
    page.get_by_role("button", name="Face 2").click()
    with estimated(page, "keep_face", None):
        page.get_by_label("Keep the real face").click()
    is_right = np.arange(96) >= 48
    for image in preview(page), result(page, tmp_path):
        for expected, other, side in (weak, strong, ~is_right), (plain, weak, is_right):
            changed = (abs(expected - other).max(axis=2) >= 24) & side
            assert changed.mean() > 0.002
            assert abs(image - expected)[changed].mean() < abs(image - other)[changed].mean()


def write_clip(path, image, **codec):
    with av.open(str(path), "w") as file:
        stream = file.add_stream("libx264", 24, {"crf": "8"}, width=image.width, height=image.height, **codec)
        for _ in range(2):
            file.mux(stream.encode(av.VideoFrame.from_image(image)))
        file.mux(stream.encode())
    return path


def hlg_clip(path):
    tags = {"color_primaries": 9, "color_trc": 18, "colorspace": 9, "color_range": 1}
    return write_clip(path, Image.radial_gradient("L").resize((384, 384)), pix_fmt="yuv420p10le", **tags)


@contextmanager
def estimated(page, option, value):
    """Wait until the time is estimated with this value of an option; None stands for any."""

    def is_estimate(response):
        if not response.url.endswith("/estimate"):
            return False
        sent = response.request.post_data_json[option]
        return sent is not None and value in (None, sent)

    with page.expect_response(is_estimate) as estimate:
        yield
    assert estimate.value.json()["seconds"] > 0


def operate(page, role, name, value):
    if role == "file":
        return page.locator(name).set_input_files(value)
    control = page.get_by_role(role, name=name, exact=True)
    if role == "slider":
        return control.fill(str(value))
    return control.select_option(value) if role == "combobox" else control.click()


@pytest.mark.parametrize("empty_page", ["desktop"], indirect=True)
def test_a_transparent_keyframe_lies_over_the_chosen_style(page, tmp_path):
    plain = preview(page)
    open_keyframe_panel(page)
    file = saved(page, page.get_by_role("link", name="Save it stylized"), tmp_path)
    with Image.open(file) as frame:
        assert abs(np.asarray(frame.resize((96, 54))) - plain).mean() < 6
        layer = Image.new("RGBA", frame.size)
    layer.paste("magenta", (0, frame.height * 2 // 3, frame.width // 3, frame.height))
    layer.save(file)
    page.locator("#keyframe-file").set_input_files(file)
    until(page, "document.querySelector('.wipe').dataset.view === 'motion'")
    expect(page.get_by_label("Show anime under the layer")).to_be_checked()
    page.get_by_role("button", name="Back to styles").click()
    expect(page.get_by_role("radio", name="anime", exact=True)).to_be_checked()
    for image in preview(page), result(page, tmp_path):
        assert abs(image[45, 15] - (255, 0, 255)).max() < 30
        assert abs(image[:30].mean((0, 1)) - plain[:30].mean((0, 1))).max() < 4
    assert "--painted painted --style anime" in page.request.get(f"{page.url}api/jobs").json()[0]["command"]
