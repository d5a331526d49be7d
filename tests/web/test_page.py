"""The page in a real browser: a clip goes in, a video comes out, as it does on a phone."""

from __future__ import annotations

import shutil
import subprocess
import sys
from collections.abc import Iterator
from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np
import psutil
import pytest

sync_api = pytest.importorskip("playwright.sync_api", reason="no playwright: pip install 'scenivid[dev]'")
from browser_clips import CLIP, decoded, pan, photo, psnr, write  # noqa: E402
from browser_page import BROWSER, ONE_CORE, QUIET, choose, finished, launched, served, start_over, unreachable  # noqa: E402
from PIL import Image  # noqa: E402

from scenivid import FlickerSettings, StylizeSettings, evaluate_flicker, frames, stylize  # noqa: E402
from scenivid.styles.onnx.export import export_onnx  # noqa: E402

pytestmark = [pytest.mark.torch]
pytestmark += [
    pytest.mark.slow,
    pytest.mark.skipif(BROWSER is None, reason="no Chromium here"),
    pytest.mark.skipif(shutil.which("npm") is None, reason="no npm here: it builds the page"),
]
ROOT = Path(__file__).resolve().parents[2]
SIZE = 96, 64


@pytest.fixture(scope="module")
def address(built: Path) -> Iterator[str]:
    with served(built) as address:
        yield address


@pytest.fixture(scope="module")
def phone(address: str) -> Iterator[sync_api.Page]:
    """On a phone held sideways."""
    device = {**QUIET, "is_mobile": True, "has_touch": True}
    with launched() as browser, browser.new_context(accept_downloads=True, **device) as context:
        page = context.new_page()
        page.set_default_timeout(240_000)
        wrong: list[str] = []
        page.on("pageerror", lambda error: wrong.append(str(error)))
        page.on("dialog", lambda dialog: dialog.accept())
        page.add_init_script(f"sessionStorage.threads || {ONE_CORE}")
        page.goto(address)
        yield page
        assert not wrong


@pytest.fixture
def page(phone):
    phone.wait_for_function("self.crossOriginIsolated")  # the first visit reloads the page
    yield phone
    start_over(phone)


def minute(path: Path) -> Path:
    """A clip of a minute, its frames at uneven times, with a tone."""
    y, x = np.mgrid[: SIZE[1], : SIZE[0]]
    tone = np.sin(np.arange(1024) * 2 * np.pi * 12 / 1024, dtype=np.float32)[None]
    with av.open(str(path), "w") as file:
        video, audio = file.add_stream("libx264", rate=30), file.add_stream("aac", rate=48_000, layout="mono")
        video.codec_context.width, video.codec_context.height = SIZE
        video.codec_context.time_base = Fraction(1, 1000)
        for index in range(90):
            bands = [127 + 100 * np.sin((x + k * y + 3 * index) / (9 + 4 * k)) for k in range(3)]
            frame = av.VideoFrame.from_ndarray(np.dstack(bands).astype(np.uint8), "rgb24")
            frame.pts, frame.time_base = index * 667 + 100 * (index % 3 == 1), Fraction(1, 1000)
            file.mux(video.encode(frame))
        for index in range(60 * 48_000 // 1024):
            samples = av.AudioFrame.from_ndarray(tone, "fltp", "mono")
            samples.rate, samples.pts, samples.time_base = 48_000, 1024 * index, Fraction(1, 48_000)
            file.mux(audio.encode(samples))
        file.mux([*video.encode(), *audio.encode()])
    return path


def read(path: Path) -> tuple[list[float], list[bytes]]:
    """Times of the frames, from the first one on, and the audio packets."""
    with av.open(str(path)) as file:
        times = [frame.time for frame in file.decode(video=0)]
    with av.open(str(path)) as file:
        audio = [bytes(packet) for packet in file.demux(audio=0) if packet.size]
    return [time - times[0] for time in times], audio


def memory_mb() -> float:
    """What the browser's processes hold."""
    processes = psutil.Process().children(recursive=True)
    return sum(each.memory_info().rss for each in processes if "chrom" in each.name()) / 2**20


def test_a_video_keeps_timestamps_and_audio_and_a_minute_needs_little_memory(
    page: sync_api.Page, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    source, film = minute(tmp_path / "minute.mp4"), tmp_path / "film.mp4"
    choose(page, source)
    page.get_by_role("button", name="Whole video").click()
    before = memory_mb()
    seconds = finished(page, film)
    grown = memory_mb() - before
    assert str(page.locator("html").get_attribute("data-where")).startswith("WebAssembly")
    (times, audio), (created, kept) = read(source), read(film)
    assert created == pytest.approx(times, abs=2e-3)
    assert kept == audio
    with capsys.disabled():
        sys.stdout.write(
            f"\nthe page: {len(created) / seconds:.1f} frames a second, {grown:.0f} MB for a minute\n"
        )
    assert grown < 250


def test_a_draft_flickers_less_than_its_source(page, tmp_path):
    source, result = tmp_path / "source.mp4", tmp_path / "result.mp4"
    stylize(CLIP, source, StylizeSettings(style="none", duration=Fraction(2, 5), size=168))
    choose(page, source, quality="draft")
    finished(page, result)
    found = evaluate_flicker(source, result, settings=FlickerSettings(perceptual=False))
    assert found.value("e_warp_over_source") < 0.52  # it is 0.46


def test_interpolated_frames_match_the_models_even_next_to_a_cut(page, tmp_path):
    choose(page, pan(tmp_path / "pan.mp4", 9, cut=5, size=SIZE))
    for quality in "draft", "best":
        page.get_by_role("radio", name=quality).check()
        finished(page, tmp_path / f"{quality}.mp4")
    scores = list(map(psnr, decoded(tmp_path / "draft.mp4"), decoded(tmp_path / "best.mp4")))
    assert len(scores) == 9
    assert 28 < min(scores) < 60  # close, but the draft did interpolate


def test_a_digit_changes_in_its_own_frame_between_two_inferred_ones(page, tmp_path):
    views = np.full((7, 96, 640, 3), 30, np.uint8)  # wide, so that the flow has half the resolution
    for view, digit in zip(views, "8888899", strict=True):
        cv2.putText(view, f"12:5{digit}", (40, 50), cv2.FONT_HERSHEY_SIMPLEX, 0.4, (110, 200, 110))
    choose(page, write(tmp_path / "clock.mp4", views), quality="draft")
    finished(page, tmp_path / "result.mp4")
    step = views[-1].astype(float) - views[0]
    result = np.array(decoded(tmp_path / "result.mp4"), float)
    progress = ((result - result[0]) * step).sum((1, 2, 3)) / np.square(step).sum()
    assert progress[:5].max() < 0.25 and progress[5:].min() > 0.7, progress


def test_a_trim_applies_to_its_own_clip_and_unusable_files_are_listed(page, tmp_path):
    (text := tmp_path / "text.mp4").write_text("not a video", encoding="utf-8")
    clips = [pan(tmp_path / f"{name}.mp4", 8, size=SIZE) for name in ("first", "second")]
    page.set_input_files("#file", [*clips, text])
    assert "not a video" in page.locator(".files [data-failed=true]").inner_text()
    page.get_by_role("slider", name="Strength").fill("0")
    page.locator(".trim_start").fill("2")
    page.locator(".trim_end").fill("7")
    page.click("#start-all")
    page.locator(".actions[data-state=done]").wait_for()
    for clip, kept in zip(clips, (slice(2, 7), slice(None)), strict=True):
        with page.expect_download() as download:
            page.get_by_role("link", name=f"Save: {clip.stem}").click()
        download.value.save_as(tmp_path / "result.mp4")
        pairs = zip(decoded(tmp_path / "result.mp4"), decoded(clip)[kept], strict=True)
        assert min(psnr(*pair) for pair in pairs) > 26


def test_cuts_before_after_videos_and_saved_styles(page, tmp_path):
    def saved(role, name):
        with page.expect_download() as download:
            page.get_by_role(role, name=name).click()
        download.value.save_as(path := tmp_path / download.value.suggested_filename)
        return path

    pan(source := tmp_path / "pan.mp4", 10, cut=5, size=SIZE)
    choose(page, source, "aozora", "Draft")
    page.get_by_role("button", name="Cut at").click()  # fails if there are several
    assert page.get_by_label("Frame", exact=True).input_value() == "5"
    assert page.get_by_role("radio", name="This shot").count() == 0  # this back end has no options for shots
    page.get_by_label("Trim start").fill("2")
    page.get_by_label("Strength").fill("0.9")
    finished(page, tmp_path / "result.mp4")
    story = decoded(saved("button", "9:16 before/after"))
    page.locator(".card").get_by_role("button", name="Export").click()
    page.get_by_role("dialog").get_by_label("Original").check()
    wipe = decoded(saved("button", "Save video"))
    page.get_by_label("4:5").check()
    page.get_by_label("Both").check()
    upright = decoded(saved("button", "Save video"))
    page.keyboard.press("Escape")
    page.get_by_text("Your styles").click()
    page.get_by_label("Name of the style").fill("mine")
    page.get_by_role("button", name="Save as style").click()
    settings = StylizeSettings(str(saved("link", "Download: mine")))
    page.get_by_role("button", name="Delete: mine").click()

    before, after = decoded(source)[2:], decoded(tmp_path / "result.mp4")
    assert len(story) == len(wipe) == len(upright) == 8
    assert [len(one[0]) / len(one[0][0]) for one in (story, upright)] == [16 / 9, 5 / 4]
    for index, shown, hidden in (1, before, after), (5, after, before):
        assert psnr(wipe[index], shown[index]) > psnr(wipe[index], hidden[index]) + 3
    # The upper half is the source, cut where the source is.
    changes = np.abs(np.diff([frame[: len(frame) // 2].astype(int) for frame in upright], axis=0)).mean(
        axis=(1, 2, 3)
    )
    assert changes.argmax() == 2
    assert (settings.model, settings.strength) == ("aozora", 0.9)


def stylized_photo(page, tmp_path, style, own=None):
    """The PSNR of the app's result to that of `stylize`; `own` is the style's exported file."""
    source, result = tmp_path / "photo.png", tmp_path / "result.png"
    Image.fromarray(photo()).save(source)
    if own:
        page.set_input_files("#file", own)
    choose(page, source, Path(style.style).stem)
    page.get_by_role("slider", name="Strength").fill(f"{style.strength:g}")
    finished(page, result)
    return psnr(np.asarray(Image.open(result).convert("RGB")), next(frames(source, style)).pixels)


@pytest.mark.parametrize("strength", [1.0, 0.6])
def test_an_image_is_what_stylize_makes_of_it(page, tmp_path, strength):
    assert stylized_photo(page, tmp_path, StylizeSettings(style="aozora", strength=strength)) > 40


def test_an_exported_style_file_keeps_its_grade_and_ink(page, tmp_path):
    style = tmp_path / "mine.toml"
    style.write_text('base = "aozora"\nink = 1\n[grade]\nsaturation = 0.3\n', encoding="utf-8")
    page.set_input_files("#file", style)
    assert "scenivid styles export" in page.get_by_role("alert").inner_text()
    export_onnx(str(style), tmp_path / "mine.onnx")
    assert stylized_photo(page, tmp_path, StylizeSettings(style=str(style)), tmp_path / "mine.onnx") > 40


def test_the_keyboard_reaches_every_control_and_axe_finds_nothing(page, tmp_path):
    from axe_playwright_python.sync_playwright import Axe

    def problems():
        found = Axe().run(page).response["violations"]
        return [(one["help"], node["html"]) for one in found for node in one["nodes"]] + unreachable(page)

    assert problems() == []
    choose(page, pan(tmp_path / "pan.mp4", 4, size=SIZE))
    finished(page, tmp_path / "result.mp4")
    page.get_by_text("Advanced").press("Enter")
    page.get_by_role("button", name="Dark theme").click()
    assert problems() == []
    page.get_by_text("Advanced").press("Enter")
    assert "installed program adds" in page.locator(".options").inner_text()
    link = page.get_by_role("link", name="Install scenivid").evaluate("link => link.href")
    assert "pip install" in page.request.get(link).text()


def test_without_a_network_it_works_with_threads_after_the_first_visit(page, tmp_path):
    source = pan(tmp_path / "pan.mp4", 2, size=SIZE)
    if not page.evaluate("localStorage.getItem('scenivid-loaded')"):  # the first visit
        choose(page, source)
        page.wait_for_function("localStorage.getItem('scenivid-loaded')")
    page.context.set_offline(True)
    assert not page.evaluate("fetch('nowhere').then(() => true, () => false)")
    page.evaluate("sessionStorage.threads = true")
    page.reload()
    page.get_by_text("Works offline").wait_for()
    choose(page, source, "gouache")
    threads = page.evaluate("Math.min(navigator.hardwareConcurrency, 8)")
    assert f"{threads} thread" in page.locator("html").get_attribute("data-where")


@pytest.mark.usefixtures("built")  # it installs the packages
@pytest.mark.parametrize(
    "command",
    [
        "node_modules/typescript/bin/tsc --noEmit",
        "node_modules/prettier/bin/prettier.cjs --check src",
        "build-ui.mjs --check",
    ],
)
def test_the_sources_are_typed_formatted_and_bundled(command):
    subprocess.run(["node", *command.split()], cwd=ROOT / "web", check=True)
