"""The page in a real browser: a clip goes in, a film comes out, as it does on a phone."""

from __future__ import annotations

import shutil
import sys
from collections.abc import Iterator
from fractions import Fraction
from pathlib import Path

import av
import numpy as np
import psutil
import pytest

sync_api = pytest.importorskip("playwright.sync_api", reason="no playwright: pip install 'scenivid[dev]'")
from browser_page import BROWSER, choose, finished, launched, served  # noqa: E402
from PIL import Image  # noqa: E402

from scenivid import FlickerSettings, StylizeSettings, evaluate_flicker, frames, stylize  # noqa: E402

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(BROWSER is None, reason="no Chromium here"),
    pytest.mark.skipif(shutil.which("npm") is None, reason="no npm here: it builds the page"),
]
ROOT = Path(__file__).resolve().parents[2]
CLIP = ROOT / "scenivid" / "learn" / "example.mp4"
SIZE = 160, 96


@pytest.fixture(scope="module")
def address(built: Path) -> Iterator[str]:
    with served(built) as address:
        yield address


@pytest.fixture(scope="module")
def page(address: str) -> Iterator[sync_api.Page]:
    """On a phone held upright."""
    phone = {"viewport": {"width": 390, "height": 780}, "is_mobile": True, "has_touch": True}
    with launched() as browser, browser.new_context(accept_downloads=True, **phone) as context:
        page = context.new_page()
        page.set_default_timeout(240_000)
        wrong: list[str] = []
        page.on("pageerror", lambda error: wrong.append(str(error)))
        page.goto(address)
        yield page
        assert not wrong


def minute(path: Path) -> Path:
    """A clip of a minute, its frames at uneven times, with a tone."""
    y, x = np.mgrid[: SIZE[1], : SIZE[0]]
    tone = np.sin(np.arange(1024) * 2 * np.pi * 12 / 1024, dtype=np.float32)[None]
    with av.open(str(path), "w") as file:
        video, sound = file.add_stream("libx264", rate=30), file.add_stream("aac", rate=48_000, layout="mono")
        video.width, video.height, video.pix_fmt = *SIZE, "yuv420p"
        video.codec_context.time_base = Fraction(1, 1000)
        for index in range(90):
            bands = [127 + 100 * np.sin((x + k * y + 3 * index) / (9 + 4 * k)) for k in range(3)]
            frame = av.VideoFrame.from_ndarray(np.dstack(bands).astype(np.uint8), "rgb24")
            frame.pts, frame.time_base = index * 667 + 100 * (index % 3 == 1), Fraction(1, 1000)
            file.mux(video.encode(frame))
        for index in range(60 * 48_000 // 1024):
            samples = av.AudioFrame.from_ndarray(tone, "fltp", "mono")
            samples.rate, samples.pts, samples.time_base = 48_000, 1024 * index, Fraction(1, 48_000)
            file.mux(sound.encode(samples))
        file.mux([*video.encode(), *sound.encode()])
    return path


def read(path: Path) -> tuple[list[float], list[bytes]]:
    """Times of the frames, from the first one on, and the packets of the sound."""
    with av.open(str(path)) as file:
        times = [frame.time for frame in file.decode(video=0)]
    with av.open(str(path)) as file:
        sound = [bytes(packet) for packet in file.demux(audio=0) if packet.size]
    return [time - times[0] for time in times], sound


def memory_mb() -> float:
    """What the browser's processes hold."""
    processes = psutil.Process().children(recursive=True)
    return sum(each.memory_info().rss for each in processes if "chrom" in each.name()) / 2**20


def test_a_film_keeps_times_and_sound_and_a_minute_needs_little_memory(
    page: sync_api.Page, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    source, film = minute(tmp_path / "minute.mp4"), tmp_path / "film.mp4"
    choose(page, source)
    before = memory_mb()
    seconds = finished(page, film)
    grown = memory_mb() - before
    assert page.evaluate("document.body.dataset.where").startswith("WebAssembly")
    (times, sound), (made, kept) = read(source), read(film)
    assert made == pytest.approx(times, abs=2e-3)
    assert kept == sound
    with capsys.disabled():
        sys.stdout.write(
            f"\nthe page: {len(made) / seconds:.1f} frames a second, {grown:.0f} MB for a minute\n"
        )
    assert grown < 250


def test_a_film_is_steadier_than_its_source(page: sync_api.Page, tmp_path: Path) -> None:
    source, film = tmp_path / "source.mp4", tmp_path / "film.mp4"
    stylize(CLIP, source, StylizeSettings(style="none", duration=Fraction(2, 5)))
    page.click("#again")
    choose(page, source)
    finished(page, film)
    ratio = evaluate_flicker(source, film, settings=FlickerSettings(perceptual=False)).value(
        "e_warp_over_source"
    )
    assert ratio is not None
    assert ratio < 0.58  # 0.68 where frames aren't painted towards those that were encoded


@pytest.mark.parametrize("strength", [1.0, 0.6])
def test_a_picture_is_what_stylize_makes_of_it(page: sync_api.Page, tmp_path: Path, strength: float) -> None:
    source, painted = tmp_path / "photo.png", tmp_path / "painted.png"
    pixels, _ = next(frames(CLIP, StylizeSettings(style="none")))
    Image.fromarray(pixels).save(source)
    expected, _ = next(frames(source, StylizeSettings(style="aozora", strength=strength)))
    page.click("#again")
    choose(page, source)
    page.locator("#strength").fill(str(strength))
    finished(page, painted)
    error = np.square(np.asarray(Image.open(painted).convert("RGB"), float) - expected).mean()
    assert 10 * np.log10(255**2 / error) > 40


def test_without_a_network_it_works_after_the_first_visit(page: sync_api.Page, tmp_path: Path) -> None:
    page.context.set_offline(True)
    assert not page.evaluate("fetch('nowhere').then(() => true, () => false)")
    page.reload()
    choose(page, CLIP)
    page.click("#go")
    page.click("#cancel")
    page.wait_for_function("document.body.dataset.state === 'source'")
    assert page.locator("#trouble").is_hidden()
