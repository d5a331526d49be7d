"""The Pyramid network gives the same result in every engine, and the built-in models draw as intended."""

from __future__ import annotations

from dataclasses import asdict, replace

import cv2
import numpy as np
import pytest
import torch
from measure.shimmer import roof

from scenivid.errors import ConfigError
from scenivid.imaging import fields
from scenivid.imaging.colour import MATRICES, to_planes
from scenivid.machine.cores import Threads
from scenivid.styles.checkpoint import ModelCard, load_checkpoint, save_checkpoint
from scenivid.styles.legacy.grade import Grade
from scenivid.styles.openvino_stylizer import _has_vnni, load_without_torch
from scenivid.styles.paths import built_in_dir
from scenivid.styles.pyramid.network import Pyramid, PyramidParams, UngradedPyramid
from scenivid.styles.zoo import load_style

SMALL = PyramidParams(Grade(curve=(0, 0.6, 1)), widths=(8, 8, 16, 8))


@pytest.fixture(params=["aozora", "cel", "gouache", "ink"])
def built_in(request):
    return built_in_dir() / f"{request.param}.safetensors"


def stylize(path, frame, precision="fp32", strength=1.0):
    """Of [3, H, W], or of a grey [H, W]."""
    frame = np.broadcast_to(frame, (3, *frame.shape[-2:])).astype(np.float32, order="C")
    compiled = load_without_torch(path, precision, strength).compile(frame.shape[1:], Threads(1, 1, 1))
    return compiled.paint(frame, False, None)[0]


def patches(rows=8, columns=12):
    return np.kron(
        np.random.default_rng(3).random((3, rows, columns), np.float32), np.ones((19, 19), np.float32)
    )


@pytest.mark.parametrize(
    ("strength", "more"), [(1.0, {}), (0.5, {}), (1.0, {"shading": 0.9}), (1.0, {"patches": 1.0})]
)
@pytest.mark.parametrize("size", [(64, 96), (171, 201), (9, 2)])
def test_both_engines_agree(tmp_path, size, strength, more):
    torch.manual_seed(1)
    path, params = tmp_path / "drawn.safetensors", replace(SMALL, **more)
    save_checkpoint(path, Pyramid(params), ModelCard("drawn", "pyramid", asdict(params), commercial_use=True))
    frame = np.random.default_rng(0).random((3, *size), np.float32)
    stylizer = load_style(str(path), torch.device("cpu"), "fp32", strength=strength)
    expected, _ = stylizer.translate(torch.from_numpy(frame)[None], [False], None, None)
    difference = np.abs(stylize(path, frame, strength=strength) - expected[0].numpy())
    assert (
        difference.max() < 0.02 and difference.mean() < 0.002
    )  # OpenCV takes the nearest of 129 values of blue


def test_processors_without_avx2_give_the_same_result(monkeypatch):
    path, images = built_in_dir() / "aozora.safetensors", []
    for has in (True, False):
        monkeypatch.setattr(cv2, "checkHardwareSupport", lambda _, has=has: has)
        images.append(stylize(path, patches()))
    difference = np.abs(np.subtract(*images))
    assert difference.max() < 0.02 and difference.mean() < 1e-5


@pytest.mark.parametrize("size", [(160, 96), (151, 45)])
def test_ycbcr_planes_match_the_rgb_output(built_in, size):
    frame = np.ascontiguousarray(patches(9)[:, : size[0], : size[1]])
    compiled = load_without_torch(built_in, "fp32", 1.0).compile(size, Threads(1, 1, 1))
    image, _ = compiled.paint(frame, False, None)
    for matrix in MATRICES.values():
        expected = *to_planes(image[:3], matrix), image[3]
        for found, plane in zip(compiled.paint_planes(frame, matrix), expected, strict=True):
            np.testing.assert_allclose(found, plane, atol=1e-5)


@pytest.mark.parametrize("more", [{}, {"shading": 1.0}, {"patches": 1.0}])
def test_the_receptive_field_is_within_the_radius(more):
    torch.manual_seed(0)
    net, image = UngradedPyramid(replace(SMALL, **more)), torch.rand(1, 3, 16, 768, requires_grad=True)
    net(image)[..., 384:400].sum().backward()
    seen = image.grad.abs().sum((0, 1, 2)).nonzero()
    assert 384 - net.radius <= seen.min() < 384 - net.radius / 2 and seen.max() < 400 + net.radius


@pytest.mark.parametrize("name", ["cel", "gouache"])
def test_tiles_do_not_show(name):
    stylizer, frame = load_style(name, torch.device("cpu"), "fp32"), torch.from_numpy(patches(4, 56))[None]
    whole, tiled = (stylizer.translate(frame, [False], None, tile)[0] for tile in (None, 128))
    assert (whole - tiled).abs().max() < 1e-3


@torch.no_grad()
def test_low_precision_gives_nearly_the_same_result(built_in):
    frame = patches()[:, :128, :192]
    halved = load_checkpoint(built_in)[0].bfloat16()(torch.from_numpy(frame)[None])[0].numpy()
    for short in (stylize(built_in, frame, "int8"), halved):
        assert 0 < np.square(stylize(built_in, frame) - short)[:3].mean() < 10**-3.5  # 35 dB


def test_less_strength_changes_less(built_in):
    difference = [
        np.abs(stylize(built_in, patches(), strength=share)[:3] - patches()).mean() for share in (0.3, 0.6, 1)
    ]
    assert difference == sorted(difference) and difference[0] < 0.5 * difference[-1]


def test_outlines_have_no_gaps_and_flat_areas_have_none(built_in):
    disc = cv2.circle(np.full((128, 128), 0.8), (64, 64), 40, 0.3, -1)
    line = stylize(built_in, cv2.GaussianBlur(disc, (0, 0), 0.8))[3]
    rays = cv2.warpPolar(line, (60, 90), (64, 64), 60, cv2.INTER_LINEAR)
    assert rays[:, 36:44].max(1).min() > 0.4
    assert rays[:, :30].max() < 0.05 and rays[:, 50:].max() < 0.05


def test_leaves_and_gravel_get_no_ink(built_in):
    random = np.random.default_rng(0)
    for colour in ((0.42, 0.56, 0.2), (0.5, 0.5, 0.5)):
        heap = np.full((256, 256, 3), 0.1)
        for x, y, length, angle in random.integers((0, 0, 3, 0), (256, 256, 9, 180), (3000, 4)).tolist():
            tone = (np.array(colour) * random.uniform(0.25, 1.4)).tolist()
            cv2.ellipse(heap, (x, y), (length, length // 2), angle, 0, 360, tone, -1)
        line = stylize(built_in, cv2.GaussianBlur(heap, (0, 0), 0.7).transpose(2, 0, 1))[3]
        assert (line > 0.3).mean() < 0.002


def test_tiles_keep_their_contrast_at_any_offset_from_the_coarsest_grid(built_in):
    tiles = cv2.resize(roof()[:, 700:1180], (320, 720), interpolation=cv2.INTER_AREA).transpose(2, 0, 1)
    contrasts = []
    for shift in (0, 4, 8, 12):
        green = stylize(built_in, tiles[:, shift:, shift:][:, :704, :304])[1, 32 - shift :, 32 - shift :]
        contrasts.append(green[:640, :240].reshape(16, 40, 3, 80).std((1, 3)))
    levels = 3 if built_in.stem == "ink" else 2.5  # ink is not trained on tiles
    assert 255 * np.ptp(contrasts, axis=0).max() < levels


def test_cel_shades_a_round_arm_in_two_or_three_tones():
    across = np.linspace(-1, 1, 96)
    arm = np.full((3, 192, 192), 0.12)
    arm[..., 48:144] = np.array((0.95, 0.72, 0.6))[:, None, None] * (0.66 + 0.26 * np.sin(1.3 * across))
    green = stylize(built_in_dir() / "cel.safetensors", arm)[1, 96, 54:138]
    slopes = np.abs(np.diff(green)) / np.ptp(green)
    steps = slopes > 2.5 / len(green)
    assert np.count_nonzero(np.diff(steps.astype(int)) == 1) in (1, 2) and slopes[steps].sum() > 0.5


def test_faint_objects_near_outlines_stay_distinct_from_their_background(built_in):
    levels, contrast = range(30, 240, 21), 12
    walls = np.full((len(levels), 128, 128), np.array(levels)[:, None, None], np.uint8)
    for wall, level in zip(walls, levels, strict=True):
        wall[:, :6] = 0
        cv2.circle(wall, (66, 64), 24, level + contrast, -1, cv2.LINE_AA)
    green = 255 * stylize(built_in, cv2.GaussianBlur(np.hstack(walls) / 255, (0, 0), 1.5))[1]
    steps = green[64 - 18, 66::128] - green[64 - 31, 66::128]
    assert steps.min() > 0.2 * contrast and np.median(steps) > 0.5 * contrast


def test_grain_goes_and_a_soft_border_becomes_crisp(built_in):
    soft = cv2.GaussianBlur(np.tile(np.repeat([0.35, 0.55], 64), (96, 1)), (0, 0), 3)
    green = stylize(built_in, soft + np.random.default_rng(0).normal(0, 0.01, (3, 96, 128)))[1, 24:72]
    assert np.diff(green[:, 16:40]).std() < 0.2 * 0.01
    steepest = [np.diff(image).max(1).mean() / np.ptp(image.mean(0)) for image in (soft, green)]
    assert steepest[1] > 1.5 * steepest[0]


def test_a_wire_stays_unbroken(built_in):
    sky = cv2.line(np.full((96, 160), 190, np.uint8), (0, 30), (159, 61), 70, 1, cv2.LINE_AA)
    green = stylize(built_in, sky / 255)[1, :, 8:-8]
    assert (green[8] - green.min(0)).min() > 0.2


def test_a_fade_begins_at_black_and_stays_even(built_in):
    levels = (0, 2, 8, 16, 128, 255)
    frames = [255 * stylize(built_in, np.full((96, 96), level / 255))[:3] for level in levels]
    means = [frame.mean() for frame in frames]
    assert means == sorted(means) and means[0] < 1.5 and means[1] < 8 and means[-1] > 240
    assert max(frame.std((1, 2)).max() for frame in frames) < 1.5


@pytest.mark.parametrize(
    "wrong",
    [
        {"widths": (8, 8)},
        {"widths": (8, 8, 8, 12)},
        {"kept": 2},
        {"shading": -1},
        {"patches": 2},
        {"spans": ((0, 1),)},
    ],
)
def test_invalid_sizes_are_refused(wrong):
    with pytest.raises(ConfigError, match="pyramid"):
        PyramidParams(**wrong)


def test_int8_is_not_chosen_automatically(built_in, monkeypatch):
    monkeypatch.setattr("scenivid.styles.openvino_stylizer.has_bf16", lambda: False)
    monkeypatch.setattr("scenivid.styles.openvino_stylizer._has_vnni", lambda: True)
    assert [load_without_torch(built_in, asked, 1.0).precision for asked in ("auto", "int8")] == [
        "fp32",
        "int8",
    ]


@pytest.mark.parametrize(("feature", "found"), [("AVX512VNNI", True), ("AVX_VNNI", True), ("AVX2", False)])
def test_vnni_is_read_from_the_processor(monkeypatch, feature, found):
    monkeypatch.setattr(cv2, "checkHardwareSupport", lambda one: cv2.getHardwareFeatureName(one) == feature)
    assert _has_vnni() is found


def test_filter_kernels_are_cached_and_allow_training():
    network, image = UngradedPyramid(replace(SMALL, shading=1.0, patches=1.0)), torch.rand(1, 3, 32, 32)
    fields._kernel.cache_clear()
    with torch.inference_mode():
        network(image)
    created = fields._kernel.cache_info().misses
    network(image).sum().backward()
    assert fields._kernel.cache_info().misses == created > 0
