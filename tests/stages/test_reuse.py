"""`--quality standard` runs the model where frames change, and stays close to `best`."""

from dataclasses import replace

import cv2
import numpy as np
import pytest
from shots_clip import Stop, check_ways, make_film

from scenivid import stylize
from scenivid.engine import StylizeSettings, plan, session
from scenivid.engine.build import Request, build
from scenivid.engine.stream import frames
from scenivid.errors import InputError
from scenivid.imaging.planes import Planes
from scenivid.stages.reuse.stages import DeflickerTiles
from scenivid.stages.reuse.tiles import TILE_WIDTH, TileGrid
from scenivid.stages.shots import SegmentLengths
from scenivid.styles.card import ModelCard
from scenivid.styles.interface import Stylizer
from scenivid.video.open import open_video

SIZE = 361, 643
"""Odd, and just large enough for reuse to pay."""
STANDARD = StylizeSettings(device="cpu", serial=True)
BEST = replace(STANDARD, quality="best")


class Posterize(Stylizer):
    """Steepens the midtones, and counts the pixels that it is given."""

    card, stateless, context = ModelCard("posterize", "own"), True, 16

    def __init__(self, fails_at=None):
        self.pixels, self._fails_at = [], fails_at

    def paint(self, rgb, cut, state):
        self.pixels.append(rgb[0].size)
        result = np.concatenate([rgb * rgb * (3 - 2 * rgb), np.zeros_like(rgb[:1])])
        return result * np.float32(np.nan if len(self.pixels) == self._fails_at else 1), None


def shot(count, pan_px=0.0, blink_at=None):
    """Shapes before a moving camera; from `blink_at` on, a small dark spot is there."""
    draw, scene = np.random.default_rng(0), np.full((SIZE[0], 2 * SIZE[1], 3), 150, np.uint8)
    for x, y, radius, *colour in draw.integers(
        0, (2 * SIZE[1], SIZE[0], 70, 200, 200, 200), (60, 6)
    ).tolist():
        cv2.circle(scene, (x, y), radius, [value + 40 for value in colour], -1, cv2.LINE_AA)
    scene, made = cv2.GaussianBlur(scene, (0, 0), 1), []
    for number in range(count):
        frame = cv2.warpAffine(scene, np.array([[1, 0, -pan_px * number], [0, 1, 0]]), SIZE[::-1])
        if blink_at is not None and number >= blink_at:
            frame[200:206, 300:312] = 5
        made.append((frame + draw.normal(0, 1, frame.shape)).clip(0, 255).astype(np.uint8))
    return made


def stylized(source, settings, stylizer=None):
    return np.stack([frame.pixels for frame in frames(source, settings, stylizer=stylizer)]).astype(float)


def psnr(one, other):
    return 10 * np.log10(255**2 / np.mean(np.square(one - other)))


@pytest.mark.parametrize("seed", range(12))
def test_regions_cover_the_chosen_tiles_and_equal_the_whole_frame(seed):
    draw = np.random.default_rng(seed)
    size = tuple(draw.integers((200, 900), (800, 1400)).tolist())
    grid, image = TileGrid(size, 16 * (1 + seed % 2)), draw.random((3, *size), np.float32)
    chosen = np.zeros(grid.shape, bool)
    chosen[0, 0] = chosen[-1, -1] = chosen.flat[draw.integers(chosen.size)] = True

    def model(rgb):  # it reaches exactly as far as the margin
        side = 2 * grid.margin + 1
        planes = [cv2.dilate(plane, np.ones((side, side))) for plane in rgb]
        return Planes(planes[0], np.stack(planes[1:]))

    regions = grid.regions(chosen, draw.random(grid.shape, np.float32))
    covered = np.zeros(size, bool)
    for region, patch in zip(
        regions, grid.stylize_strip(grid.strip(image, regions), regions, model), strict=True
    ):
        region.crop(covered)[:] = True
        for whole, part in zip(model(image).arrays, patch.arrays, strict=True):
            wanted = region.crop(whole)
            assert np.array_equal(part[..., : wanted.shape[-2], : wanted.shape[-1]], wanted)
    assert covered[:: grid.row_height, ::TILE_WIDTH][chosen].all()


@pytest.mark.parametrize(
    "size", [(720, 1280), (1280, 720), (721, 1283), (540, 960), (360, 640), (1082, 1920)]
)
@pytest.mark.parametrize("margin", [16, 32])
def test_bands_overlap_little_and_equal_the_whole_frame(size, margin):
    grid, image, seen = TileGrid(size, margin), np.random.default_rng(0).random((3, *size), np.float32), []

    def model(rgb):  # it reaches as far as the margin, less half of the cross-fade
        seen.append(rgb.shape[1:])
        luma, *chroma = (cv2.dilate(plane, np.ones((2 * margin - 15, 1))) for plane in rgb)
        return Planes(luma, np.stack(chroma)[:, ::2, ::2], rgb[0])

    joined = grid.stylize_frame(image, model)
    assert set(seen) == {grid.band} and len(seen) * grid.band[0] < 1.2 * size[0]
    assert all(map(np.array_equal, joined.arrays, model(image).arrays))


def test_most_tiles_mean_the_whole_frame():
    grid = TileGrid((720, 1280), 16)
    errors = np.zeros(grid.shape, np.float32)
    assert grid.regions(errors == 0, errors) is None and grid.regions(errors != 0, errors) == ()


def test_a_still_shot_is_stylized_once_and_a_small_change_at_once():
    source, model = shot(8, blink_at=5), Posterize()
    made, best = stylized(source, STANDARD, model), stylized(source, BEST, Posterize())
    assert model.pixels[0] == SIZE[0] * SIZE[1] and 0 < sum(model.pixels[1:]) < model.pixels[0]
    assert np.abs(made - best)[:, 196:210, 296:316].mean((1, 2, 3)).max() < 2
    assert psnr(made, best) > 45


@pytest.mark.parametrize("style", ["aozora", "cel"])
def test_a_pan_stays_within_40_db_of_the_best_quality(style, monkeypatch):
    monkeypatch.setattr(plan, "gains_from_tiles", lambda *_: True)
    source = shot(8, pan_px=2.4)
    made, best = (stylized(source, replace(one, style=style)) for one in (STANDARD, BEST))
    assert np.array_equal(made[0], best[0]) and 40 < psnr(made[4:], best[4:]) < 70


def test_the_tiles_of_a_drawing_get_its_exposure():
    source = [frame // 2 for frame in shot(3, pan_px=2.4, blink_at=2)]
    drawn = replace(STANDARD, style="ink", layers="on", paint="full")
    made = stylized(source, drawn)
    assert 36 < psnr(made[-1], stylized(source, replace(drawn, quality="best"))[-1]) < 70
    assert made[-1].mean() > 1.1 * stylized(source[-1:], replace(drawn, auto_exposure="off")).mean()


def test_a_repeated_frame_is_repeated_without_the_model():
    source, model = shot(3, pan_px=9.0), Posterize()
    made = stylized([*source, source[-1]], STANDARD, model)
    calls = len(model.pixels)
    stylized(source, STANDARD, model)
    assert np.array_equal(made[-1], made[-2]) and len(model.pixels) == 2 * calls


@pytest.mark.parametrize("call", [1, 2])
def test_a_failed_call_stops_the_run_or_leaves_no_trace(call):
    source = shot(4, blink_at=1)
    with pytest.raises(InputError, match=f"frame {call} .*NaN"):
        stylized(source, STANDARD, Posterize(call))
    made = stylized(source, replace(STANDARD, on_error="keep"), Posterize(call))
    assert np.array_equal(made[call - 1], source[call - 1])
    assert psnr(made[call:], stylized(source, BEST, Posterize())[call:]) > 38


def test_resumed_runs_and_workers_give_the_same_bytes(tmp_path, monkeypatch):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(10, 6))
    check_ways(make_film(tmp_path / "in.mp4", size=(640, 360), shots=4), StylizeSettings(device="cpu"))


@pytest.mark.slow
def test_a_run_that_an_earlier_release_began_with_tiles_continues_on_whole_frames(tmp_path, monkeypatch):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(4, 2))
    source = make_film(tmp_path / "in.mp4", size=(512, 480), shots=1)
    settings = replace(STANDARD, style="cel", resume=True)
    current_state = DeflickerTiles.state

    def stop(done, expected):
        if done == 6:
            raise Stop

    with monkeypatch.context() as earlier, pytest.raises(Stop):
        earlier.setattr(plan, "gains_from_tiles", lambda *_: True)
        earlier.setattr(DeflickerTiles, "state", lambda self: current_state(self)[1])
        stylize(source, tmp_path / "resumed.mp4", settings, stop)
    counts = []
    report = stylize(source, tmp_path / "resumed.mp4", settings, lambda done, _: counts.append(done))
    assert min(filter(None, counts)) >= 4 and "select" not in report.stages
    stylize(source, tmp_path / "whole.mp4", settings)
    resumed, whole = (
        stylized(tmp_path / name, StylizeSettings("none")) for name in ("resumed.mp4", "whole.mp4")
    )
    assert psnr(resumed, whole) > 35  # both are lossy


@pytest.mark.parametrize(
    ("options", "reuses"),
    [
        ({}, True),
        ({"quality": "draft"}, True),
        ({"quality": "best"}, False),
        ({"consistency": 0}, False),
        ({"twos": True}, False),
        ({"key_frames": 2}, False),
        ({"guard": "on"}, False),
        ({"paint": 180}, False),
        ({"style": "cel"}, False),
        ({"style": "gouache"}, False),
        ({"style": "ink", "quality": "draft"}, False),
        ({"style": "cel-4"}, False),
    ],
)
def test_results_are_reused_only_where_that_can_work(options, reuses):
    chain = build(Request(replace(STANDARD, **options), (720, 1280)))
    assert ("select" in [stage.name for stage in chain.stages]) == reuses


def test_a_draft_runs_the_model_at_360_pixels_unless_told_otherwise():
    draft = replace(STANDARD, quality="draft")
    sizes = [
        build(Request(one, (540, 960))).resolved["paint"] for one in (draft, replace(draft, paint="full"))
    ]
    assert sizes == ["640x360", "960x540"]


@pytest.mark.parametrize(("size", "stage"), [((640, 360), "select"), ((360, 360), "interpolate")])
def test_a_draft_reuses_tiles_or_else_interpolates(tmp_path, size, stage):
    with open_video(make_film(tmp_path / "in.mp4", size=size, shots=1)) as reader:
        chain = build(Request(replace(STANDARD, quality="draft"), size[::-1], reader=reader))
    assert {one.name for one in chain.stages} & {"select", "interpolate"} == {stage}
