"""Bars and margins are detected exactly, for each shot, and never where an image is merely dark."""

from __future__ import annotations

from collections.abc import Iterable

import cv2
import numpy as np
import pytest
from numpy.typing import NDArray

from scenivid.imaging.letterbox import BarDetector, Bars, LumaSampler, detect_bars

Image = NDArray[np.uint8]
SIZE = 240, 320


def scene(light: float = 1.0, size: tuple[int, int] = SIZE, seed: int = 0) -> Image:
    """An image of patches, grey."""
    rng, (height, width) = np.random.default_rng(seed), size
    image = np.full(size, 120, np.uint8)
    for _ in range(90):
        x, y = int(rng.integers(0, width)), int(rng.integers(0, height))
        corner = x + width // 5, y + height // 5
        cv2.rectangle(image, (x, y), corner, int(rng.integers(40, 255)), -1)
    return (image * light).astype(np.uint8)


def barred(image: Image, bars: Bars, level: int = 0, noise: float = 0) -> Image:
    """The image with bars over its border."""
    rows = slice(bars.top, len(image) - bars.bottom)
    columns = slice(bars.left, image.shape[1] - bars.right)
    around = level + noise * np.random.default_rng(1).standard_normal(image.shape)
    results = around.clip(0, 255).astype(np.uint8)
    results[rows, columns] = image[rows, columns]
    return results


def seen(image: Image) -> LumaSampler:
    return LumaSampler((image.shape[0], image.shape[1]), lambda rows, columns: image[rows, columns])


def over(frames: Iterable[Image], state: BarDetector | None = None) -> list[Bars]:
    """The bars after each frame of one shot."""
    found, state = [], state or BarDetector()
    for number, frame in enumerate(frames):
        state = state.after(seen(frame), number == 0)
        found.append(state.bars)
    return found


@pytest.mark.parametrize(
    "bars",
    [
        Bars(30, 30),
        Bars(28, 31),
        Bars(left=40, right=40),
        Bars(left=109, right=109),
        Bars(20, 20, 30, 30),
        Bars(1),
        Bars(0, 2, 1, 0),
    ],
)
@pytest.mark.parametrize(("level", "noise"), [(0, 0), (18, 1.5), (250, 1.5)])
def test_bars_are_found_to_the_line(bars: Bars, level: int, noise: float) -> None:
    assert detect_bars(seen(barred(scene(0.8), bars, level, noise))) == bars


def test_an_image_without_bars_has_none() -> None:
    for seed in range(8):
        assert not detect_bars(seen(scene(seed=seed)))


def test_the_smeared_lines_of_a_codec_belong_to_the_image() -> None:
    soft = np.asarray(cv2.GaussianBlur(barred(scene(), Bars(30, 30)), (0, 0), 0.8), np.uint8)
    found = detect_bars(seen(soft))
    assert 28 <= found.top <= 30 and 28 <= found.bottom <= 30
    assert soft[: found.top].max() < 13


def test_what_is_merely_dark_or_bright_is_no_bar() -> None:
    sky = scene()
    sky[:60] = 2  # a night sky has no partner at the bottom
    glow = np.abs(np.linspace(-1, 1, SIZE[0]))[:, None]
    fading = (scene() * (1 - glow) ** 2 * 0.4).astype(np.uint8)
    haze = np.repeat(np.linspace(255, 60, SIZE[0]).astype(np.uint8)[:, None], SIZE[1], 1)
    credits = np.full(SIZE, 2, np.uint8)
    for y in (80, 120, 160):
        cv2.putText(credits, "a film by nobody", (30, y), cv2.FONT_HERSHEY_SIMPLEX, 0.9, 235, 2, cv2.LINE_AA)
    for image in (sky, fading, haze, np.concatenate([haze[:120], haze[119::-1]]), credits, 255 - credits):
        assert not detect_bars(seen(image))


def test_bars_appear_with_the_image_that_fades_in_and_stay_when_it_fades_out() -> None:
    bars = Bars(30, 30)
    levels = [0, 0, 0.02, 0.1, 0.5, 1, 0.5, 0.1, 0.02, 0]
    found = over(barred(scene(level), bars) for level in levels)
    assert found[:3] == [Bars()] * 3 and found[5:] == [bars] * 5


def test_dark_frames_keep_the_bars_until_content_appears_in_them() -> None:
    bars = Bars(30, 30)
    known = BarDetector().after(seen(barred(scene(), bars)), True)
    night = barred(scene(0.04), bars)
    assert over([night, night], known) == [bars, bars]
    lamp = night.copy()
    lamp[5:20, 200:260] = 200
    assert over([night, lamp, night], known) == [bars, Bars(), Bars()]
    assert over([scene()], known) == [Bars()]


def test_subtitles_do_not_shrink_a_bar() -> None:
    bars, shown = Bars(40, 40), barred(scene(), Bars(40, 40))
    lettered = shown.copy()
    cv2.putText(
        lettered, "Where are we going?", (40, 226), cv2.FONT_HERSHEY_SIMPLEX, 0.7, 235, 2, cv2.LINE_AA
    )
    assert over([shown, lettered, shown]) == [bars] * 3
    assert over([lettered, shown]) == [bars] * 2


@pytest.mark.parametrize("widths", [(40, 40, 30, 20, 0, 30), (0, 0, 1, 2, 3, 8, 16, 46, 46, 20)])
@pytest.mark.parametrize("noise", [0, 1.5])
def test_bars_that_slide_in_or_out_are_followed_in_each_frame(widths: tuple[int, ...], noise: float) -> None:
    for shot in (
        [Bars(width, width) for width in widths],
        [Bars(0, 0, width, width) for width in widths],
        [Bars(width, width, 40, 40) for width in widths],
    ):
        assert over(barred(scene(), bars, 4, noise) for bars in shot) == shot


def test_only_an_empty_black_pair_appears_during_a_shot() -> None:
    occupied = barred(scene(), Bars(40, 40))
    occupied[5:30, 100:180] = 150
    for image in occupied, barred(scene(), Bars(2)), barred(scene(0.8), Bars(30, 30), 255), scene(0.03):
        assert over([scene(), image]) == [Bars()] * 2
    assert over(barred(scene(), Bars(top, 40)) for top in (40, 44)) == [Bars(40, 40)] * 2


def test_a_subtitle_across_the_edge_of_a_bar_does_not_switch_the_bars() -> None:
    plain = barred(scene(), Bars(40, 40))
    lettered = plain.copy()
    lettered[190:212, 40:280:2] = 235
    assert over([plain, lettered, plain]) == [Bars(40, 40)] * 3


def test_the_content_excludes_the_bars_at_any_scale() -> None:
    bars = Bars(30, 31, 0, 7)
    assert bars.content(SIZE) == (slice(32, 207), slice(0, 311))
    assert bars.content(SIZE, (120, 160)) == (slice(16, 103), slice(0, 155))
    assert Bars().content(SIZE) == (slice(0, 240), slice(0, 320))
