"""Black bars are preserved byte for byte, and no stage sees them."""

from __future__ import annotations

from collections.abc import Sequence
from fractions import Fraction
from pathlib import Path
from typing import Any

import numpy as np
import pytest
import torch
from PIL import Image
from scenes import texture
from small_runs import Failing
from torch import Tensor

from scenivid.engine import StylizeSettings, stylize
from scenivid.engine.build import Request, build
from scenivid.imaging import colour
from scenivid.pixels import Clip, Layout, Pixels, StoredClip
from scenivid.stages.pipeline import Stopwatch
from scenivid.stages.shots import TRACKER_NAME, SegmentLengths, States
from scenivid.stages.stylize.palette_transfer import read_palette

HEIGHT, WIDTH, BAR = 96, 160, 13
LAYOUT = Layout("bt709", False)
WAYS = ["stored", "rgb", "tensors"]


class Negative(Failing):
    """A style that sees what is around a pixel, and turns black into white."""

    def __init__(self) -> None:
        super().__init__(RuntimeError())

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: None, tile: int | None
    ) -> tuple[Tensor, None]:
        return 1 - torch.nn.functional.avg_pool2d(image, 9, 1, 4, count_include_pad=False), None


def frame(light: float = 1.0) -> Pixels:
    """Faint patches between bars that aren't quite black, RGB."""
    picture = (100 + 20 * texture(HEIGHT, WIDTH)[0].numpy()) * light
    picture[:, :BAR] = picture[:, -BAR:] = 6 + np.arange(WIDTH) % 3
    return np.rint(picture).astype(np.uint8)


def clips(frames: Sequence[Pixels], way: str, first: int = 0) -> list[Clip | StoredClip]:
    made: list[Clip | StoredClip] = []
    for number, pixels in enumerate(frames, first):
        times = (Fraction(number, 25),)
        if way != "stored":
            made.append(Clip(pixels[None], times))
            continue
        values, tints = colour.to_planes(np.float32(pixels / 255), colour.MATRICES["bt709"])
        luma, chroma = np.empty(values.shape, np.uint8), np.empty(tints.shape, np.uint8)
        colour.to_bytes(values, colour.LIMITED_LUMA, luma)
        for plane, out in zip(tints, chroma, strict=True):
            colour.to_bytes(plane, colour.LIMITED_CHROMA, out)
        made.append(StoredClip(luma[None], chroma[None], LAYOUT, times))
    return made


def run_stages(
    frames: Sequence[Pixels], way: str, first: int = 0, states: States = (), **settings: Any
) -> list[Any]:
    """The parts that a run gives, with segments of three frames."""
    asked, style = StylizeSettings(**{"style": "aozora", "flow": "none", "batch": 2, **settings}), Negative()
    stored, tensors = (LAYOUT if way == "stored" else None), way == "tensors"
    chain = build(
        Request(
            asked,
            (HEIGHT, WIDTH),
            "cpu",
            stylizer=style,
            stored=stored,
            tensors=tensors,
            segment_lengths=SegmentLengths(3),
        )
    )
    chain.restore(states)
    with chain.running(chain.parts(clips(frames, way, first), first), Stopwatch()) as parts:
        return list(parts)


def planes(parts: Sequence[Any]) -> list[list[Pixels]]:
    """What each frame holds: RGB, or luma and chroma."""
    sources = [part.result for part in parts]
    if isinstance(sources[0], StoredClip):
        return [[one.luma[0], *one.chroma[0]] for one in sources]
    return [list(pixels) for one in sources for pixels in one.array]


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize("paint", ["full", 64])
def test_bars_keep_their_bytes_and_cause_no_halo(way: str, paint: int | str) -> None:
    frames = [frame()] * 3
    source = planes([type("Part", (), {"result": clip}) for clip in clips(frames, way)])
    for before, after in zip(source, planes(run_stages(frames, way, inference_size=paint)), strict=True):
        for one, other in zip(before, after, strict=True):
            bar = BAR if len(one) == HEIGHT else BAR // 2 + 1
            assert np.array_equal(one[:bar], other[:bar]) and np.array_equal(one[-bar:], other[-bar:])
        light = after[0][BAR:-BAR].astype(float)
        assert abs(light[0] - light[6]).max() < 12 and light.min() > 120


@pytest.mark.parametrize("way", WAYS)
def test_a_run_resumed_in_a_dark_frame_keeps_its_bars(way: str) -> None:
    frames = [frame(), frame(0.8), frame(0.4), frame(0.1), frame(0.1)]
    whole = run_stages(frames, way)
    (states,) = [part.segment.after for part in whole if part.segment.ends]
    rest = run_stages(frames[3:], way, 3, states)
    for one, other in zip(planes(whole)[3:], planes(rest), strict=True):
        assert all(np.array_equal(*pair) for pair in zip(one, other, strict=True))
    # A run begun by an earlier version keeps stylizing its bars.
    former = [(name, without(state) if name == TRACKER_NAME else state) for name, state in states]
    again = run_stages(frames[3:], way, 3, tuple(former))
    assert all(shown[0][0].min() > 200 for shown in planes(again))


@pytest.mark.parametrize("way", WAYS)
def test_bars_that_slide_in_during_a_shot_stay_black(way: str) -> None:
    widths = 0, 0, 2, 4, 6, 6
    picture = np.rint(100 + 20 * texture(HEIGHT, WIDTH)[0].numpy()).astype(np.uint8)
    frames = [np.pad(picture[:, bar : HEIGHT - bar], ((0, 0), (bar, bar), (0, 0))) for bar in widths]
    black = 16 if way == "stored" else 0
    for bar, (plane, *_) in zip(widths, planes(run_stages(frames, way)), strict=True):
        assert (plane[:bar] == black).all() and (plane[HEIGHT - bar :] == black).all()
        assert plane[bar : HEIGHT - bar].min() > 120


@pytest.mark.parametrize("way", WAYS)
def test_a_bar_is_stylized_from_the_frame_in_which_a_picture_appears_in_it(way: str) -> None:
    empty = np.rint(100 + 20 * texture(HEIGHT, WIDTH)[0].numpy()).astype(np.uint8)
    empty[:, :26] = empty[:, -26:] = 0
    occupied = empty.copy()
    occupied[:, 2:22, 20:44] = 20 + 2 * np.arange(24)
    frames = [empty, occupied, occupied, empty]
    whole = run_stages(frames, way)
    assert [shown[0][12, 32] > 150 for shown in planes(whole)] == [False, True, True, True]
    assert all(shown[0][-1].max() <= 16 for shown in planes(whole))
    (states,) = [part.segment.after for part in whole if part.segment.ends]
    assert np.array_equal(planes(run_stages(frames[3:], way, 3, states))[0][0], planes(whole)[3][0])


def without(state: Any) -> dict[str, Any]:
    return {name: value for name, value in state.items() if name != "bars"}


def saved(pixels: Pixels, path: Path) -> Path:
    Image.fromarray(np.moveaxis(pixels, 0, 2)).save(path)
    return path


def test_a_palette_excludes_the_bars(tmp_path: Path) -> None:
    evening = (texture(HEIGHT, WIDTH, 3)[0].numpy() * 200 + 20).astype(np.uint8)
    bars, margin = evening.copy(), np.full((3, HEIGHT + 40, WIDTH + 40), 255, np.uint8)
    bars[:, :BAR] = bars[:, -BAR:] = 0
    margin[:, 20:-20, 20:-20] = evening
    cut = read_palette(saved(evening[:, BAR + 2 : -BAR - 2], tmp_path / "cut.png"))
    assert np.array_equal(read_palette(saved(bars, tmp_path / "bars.png")).light, cut.light)
    whole = read_palette(saved(evening, tmp_path / "whole.png"))
    assert abs(read_palette(saved(margin, tmp_path / "margin.png")).light - whole.light).max() < 0.02


def test_an_image_takes_the_palette_as_if_it_had_no_bars(tmp_path: Path) -> None:
    evening = (texture(HEIGHT, WIDTH, 3)[0].numpy() * 200 + 20).astype(np.uint8)
    like = saved(evening, tmp_path / "like.png")
    settings, results = StylizeSettings(style="none", like=like, device="cpu"), []
    for name, pixels in (("bars", frame()), ("cut", frame()[:, BAR:-BAR])):
        stylize(saved(pixels, tmp_path / f"{name}.png"), tmp_path / f"{name}-made.png", settings)
        results.append(np.asarray(Image.open(tmp_path / f"{name}-made.png")).astype(float))
    assert np.array_equal(results[0][:BAR], np.moveaxis(frame(), 0, 2)[:BAR])
    assert abs(results[0][BAR:-BAR] - results[1]).mean() < 3
