"""The browser app with the files that phones record, and on devices where something fails."""

import os
import shutil
from contextlib import contextmanager
from fractions import Fraction

import av
import numpy as np
import pytest

sync_api = pytest.importorskip("playwright.sync_api", reason="no playwright: pip install 'scenivid[dev]'")
from browser_clips import decoded, pan, psnr  # noqa: E402
from browser_page import BROWSER, ONE_CORE, QUIET, alerts, choose, finished, launched, served, start_over  # noqa: E402

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(BROWSER is None, reason="no Chromium here"),
    pytest.mark.skipif(shutil.which("npm") is None, reason="no npm here: it builds the page"),
]
HLG, PQ, BT2020 = 18, 16, 9
ANDROID = {"com.android.version": "15"}
"""Code points of ITU-T H.273."""
LOCATION = "+48.8577+002.2950/"
HARDWARE_ADAPTER = "Object.defineProperty(GPUAdapterInfo.prototype, 'isFallbackAdapter', {get: () => false})"
HARDWARE_WEBGL = """
const parameter = WebGL2RenderingContext.prototype.getParameter, UNMASKED_RENDERER = 0x9246;
WebGL2RenderingContext.prototype.getParameter = function (name) {
  return name === UNMASKED_RENDERER ? "a GPU" : parameter.call(this, name);
};"""
NO_WEBGL = """
const context = OffscreenCanvas.prototype.getContext;
OffscreenCanvas.prototype.getContext = function (kind, options) {
  return kind === "webgl2" ? null : context.call(this, kind, options);
};"""
LOSE_CONTEXT = """
const draw = WebGL2RenderingContext.prototype.drawArrays;
WebGL2RenderingContext.prototype.drawArrays = function (...values) {
  if (--self.drawsLeft === 0) this.getExtension("WEBGL_lose_context").loseContext();
  draw.apply(this, values);
}"""


@pytest.fixture(scope="module")
def browser():
    # For images this small, optimizing the WebAssembly takes longer than it saves.
    with launched("--js-flags=--liftoff-only") as browser:
        yield browser


@contextmanager
def opened(browser, folder, prelude="", script=""):
    """The app without its service worker; `prelude` runs in its worker and `script` in its page."""
    with served(folder, prelude) as address, browser.new_context(service_workers="block", **QUIET) as context:
        page = context.new_page()
        page.set_default_timeout(240_000)
        page.add_init_script(script)
        page.on("dialog", lambda dialog: dialog.accept())
        page.goto(address)
        yield page


@pytest.fixture(scope="module")
def app(browser, built):
    """It takes software WebGL for a GPU, and so composites in shaders."""
    with opened(browser, built, HARDWARE_WEBGL + LOSE_CONTEXT, ONE_CORE) as page:
        yield page


@pytest.fixture
def page(app):
    yield app
    start_over(app)


def clip(path, count=3, transfer=None, rotation=0, audio=None, rate_hz=44_100, tags=None):
    """Four patches of colour, 64 x 48, with a location."""
    patches = np.array([[(150, 120, 90), (60, 110, 70)], [(190, 190, 200), (90, 100, 160)]], np.uint8)
    frame = av.VideoFrame.from_ndarray(patches.repeat(24, 0).repeat(32, 1), "rgb24")
    with av.open(str(path), "w", options={"movflags": "use_metadata_tags"} if tags else {}) as file:
        file.metadata.update({"location": LOCATION, **(tags or {})})
        video = file.add_stream("libx264", rate=10, options={"crf": "8"}, width=64, height=48)
        if transfer:
            context = video.codec_context
            context.pix_fmt = "yuv420p10le"
            context.color_trc, context.color_primaries, context.colorspace = transfer, BT2020, BT2020
            frame = frame.reformat(format="yuv420p10le", dst_colorspace=BT2020)
        if rotation:
            video.set_display_rotation(rotation)
        sound = audio and file.add_stream(audio, rate=rate_hz, layout="stereo", options={"strict": "-2"})
        for index in range(count):
            frame.pts, frame.time_base = index, Fraction(1, 10)
            file.mux(video.encode(frame))
        file.mux(video.encode())
        if sound:
            tone = np.sin(np.arange(rate_hz * count // 10, dtype=np.float32) / 9) / 2
            samples = av.AudioFrame.from_ndarray(np.stack([tone, tone]), "fltp", "stereo")
            samples.rate, samples.pts = rate_hz, 0
            file.mux([*sound.encode(samples), *sound.encode()])
    return path


def colours(pixels):
    """The centres of the four patches."""
    height, width = pixels.shape[:2]
    return pixels[height // 4 :: height // 2, width // 4 :: width // 2, :3].astype(float)


@pytest.mark.parametrize(
    ("transfer", "rotation", "tags"), [(HLG, 90, None), (HLG, 0, ANDROID), (PQ, 0, ANDROID)]
)
def test_hdr_is_tone_mapped_as_stylize_does_in_preview_and_result(page, tmp_path, transfer, rotation, tags):
    source = clip(tmp_path / "hdr.mp4", transfer=transfer, rotation=rotation, tags=tags)
    expected = decoded(source)[0]
    choose(page, source)
    preview = page.locator("canvas.before").evaluate(
        "canvas => [...canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height).data]"
    )
    page.get_by_role("slider", name="Strength").fill("0")
    finished(page, tmp_path / "result.mp4")
    # Chromium converts the signal to 8-bit RGB with rounded coefficients, and the result is compressed.
    assert colours(np.reshape(preview, (*expected.shape[:2], 4))) == pytest.approx(colours(expected), abs=10)
    assert colours(decoded(tmp_path / "result.mp4")[0]) == pytest.approx(colours(expected), abs=12)


@pytest.mark.parametrize(("name", "codec"), [("pcm.mov", "pcm_s16le"), ("vorbis.mkv", "vorbis")])
def test_audio_that_mp4_players_lack_is_encoded(page, tmp_path, name, codec):
    choose(page, clip(tmp_path / name, audio=codec))
    finished(page, tmp_path / "result.mp4")
    assert page.locator(".messages .notice").is_hidden()
    with av.open(str(tmp_path / "result.mp4")) as file:
        assert file.streams.audio[0].codec_context.name in ("aac", "opus")
        samples = np.hstack([frame.to_ndarray() for frame in file.decode(audio=0)])
    assert np.abs(samples).max() == pytest.approx(0.5, abs=0.15)


def test_audio_that_is_left_out_is_announced_and_the_location_is_removed(page, tmp_path):
    source, result = clip(tmp_path / "alac.mov", audio="alac"), tmp_path / "result.mp4"
    choose(page, source)
    assert "can't convert ALAC audio" in page.locator(".messages .notice").inner_text()
    finished(page, result)
    assert page.locator(".messages .notice").is_visible()
    assert LOCATION.encode() in source.read_bytes()
    assert LOCATION.encode() not in result.read_bytes()


@pytest.mark.parametrize("name", ["cut-off.mp4", "cut-off.mkv"])
def test_a_video_that_was_cut_off_is_refused(page, tmp_path, name):
    source = pan(tmp_path / name, 60, size=(64, 48))
    source.write_bytes(source.read_bytes()[: source.stat().st_size * 6 // 10])
    with pytest.raises(AssertionError, match="damaged or incomplete"):
        choose(page, source)


def test_a_lost_webgl_context_is_an_error_and_the_next_try_works(page, tmp_path):
    choose(page, clip(tmp_path / "clip.mp4"))
    [worker] = [worker for worker in page.workers if worker.url.endswith("/worker.js")]
    page.locator(".estimate", has_text="about").wait_for()
    sync_api.expect(page.locator("canvas.thumbnail:not([data-ready])")).to_have_count(0, timeout=240_000)
    worker.evaluate("self.drawsLeft = 6")
    with pytest.raises(AssertionError, match="reset its graphics"):
        finished(page, tmp_path / "result.mp4")
    finished(page, tmp_path / "result.mp4")
    assert [pixels.mean() > 60 for pixels in decoded(tmp_path / "result.mp4")] == [True] * 3


def test_the_camera_works_without_a_microphone(page):
    page.evaluate("""() => {
      const devices = navigator.mediaDevices, ask = devices.getUserMedia.bind(devices);
      devices.getUserMedia = ({audio}) =>
        audio ? Promise.reject(new DOMException("", "NotFoundError")) : ask({video: {width: 64, height: 48}});
    }""")
    page.get_by_role("button", name="Camera").click()
    page.locator(".wipe[data-view=camera]").wait_for()
    assert "No microphone" in page.locator(".messages .notice").inner_text()
    page.get_by_role("button", name="Take a photo").click()
    page.get_by_role("button", name="Stylize image").wait_for()


def cancel_behind_a_preview(page, tmp_path):
    choose(page, clip(tmp_path / "clip.mp4", count=2))
    page.evaluate("""async () => {
      const click = async (selector, index = 0) => {
        document.querySelectorAll(selector)[index].click();
        for (let turn = 0; turn < 50; turn++) await null; // the page renders, but the worker can't answer
      };
      await click("[name=style]", 1);
      await click("#start");
      await click(".actions .button");
    }""")
    page.locator(".actions[data-state=stopped]").wait_for()
    assert not alerts(page)
    finished(page, tmp_path / "result.mp4")
    assert len(decoded(tmp_path / "result.mp4")) == 2


def test_cancel_reaches_a_queued_job(page, tmp_path):
    cancel_behind_a_preview(page, tmp_path)


@pytest.mark.skipif(
    not os.environ.get("SCENIVID_TEST_WEBGPU"), reason="software WebGPU is slow: set SCENIVID_TEST_WEBGPU=1"
)
def test_overlapping_calls_do_not_hang_webgpu(browser, built, tmp_path):
    with opened(browser, built, script=HARDWARE_ADAPTER) as page:
        cancel_behind_a_preview(page, tmp_path)
        assert page.locator("html").get_attribute("data-where") == "WebGPU"


def test_without_webgpu_threads_and_webgl_a_draft_is_the_same(browser, built, page, tmp_path):
    broken = "GPU.prototype.requestAdapter = async () => null; self.Worker = function () { throw Error() }"
    cores = "Object.defineProperty(navigator, 'hardwareConcurrency', {value: 2})"
    source = pan(tmp_path / "pan.mp4", 4, size=(96, 64))
    choose(page, source, quality="draft")
    finished(page, tmp_path / "shaders.mp4")
    with opened(browser, built, NO_WEBGL + broken, f"{HARDWARE_ADAPTER}; {cores}") as plain:
        choose(plain, source, quality="draft")
        finished(plain, tmp_path / "javascript.mp4")
        assert plain.locator("html").get_attribute("data-where") == "WebAssembly, 1 thread"
    assert min(map(psnr, decoded(tmp_path / "javascript.mp4"), decoded(tmp_path / "shaders.mp4"))) > 33


def test_a_page_never_loads_files_of_another_release(browser, built, tmp_path):
    site = shutil.copytree(built, tmp_path / "site")
    old, new = next(site.glob("*/worker.js")).parent.name, "0123456789ab"
    with served(site) as address, browser.new_context(**QUIET) as context:
        page = context.new_page()
        page.set_default_timeout(240_000)
        page.goto(address)
        page.wait_for_function("self.crossOriginIsolated && document.readyState === 'complete'")
        (site / old).rename(site / new)
        page.set_input_files("#file", clip(tmp_path / "clip.mp4"))
        sync_api.expect(page.get_by_role("alert")).to_contain_text("A new version", timeout=60_000)
        page.evaluate("navigator.serviceWorker.oncontrollerchange = () => self.updated = true; null")
        # The browser also checks for updates by itself, so the service worker is replaced last, and at once.
        for file in site / "index.html", site / new / "page.js", site / "offline.js":
            (tmp_path / "part").write_text(file.read_text("utf-8").replace(old, new), "utf-8")
            (tmp_path / "part").replace(file)
        update = "navigator.serviceWorker.ready.then(worker => worker.update()).catch(() => {})"
        page.wait_for_function(f"self.updated || void {update}", polling=500)
        assert page.locator(f"script[src='{old}/page.js']").count()  # a page in use is not reloaded
        page.get_by_role("button", name="from the list").click()
        page.locator(f"script[src='{new}/page.js']").wait_for(state="attached")
