"""The network that finds captions, emoji and logos (perception/overlays.py)."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import av
import cv2
import numpy as np
import pytest

import scenivid
from scenivid.errors import CheckpointError
from scenivid.perception.overlays import (
    WEIGHTS,
    CompiledOverlayNetwork,
    cuda_overlay_network,
    network_size,
    overlay_network,
)
from scenivid.stages.overlays.prints import track_print

SIZE = 200, 330
"""No multiple of the network's stride."""


def footage():
    with av.open(Path(scenivid.__file__).parent / "training" / "learn" / "example.mp4") as container:
        frame = next(container.decode(video=0)).to_ndarray(format="rgb24")
    return cv2.resize(frame, SIZE[::-1], interpolation=cv2.INTER_AREA) / np.float32(255)


def sky():
    column = np.linspace((0.5, 0.68, 0.92), (0.78, 0.85, 0.93), SIZE[0], dtype=np.float32)
    return column[:, None].repeat(SIZE[1], 1)


def letters(scale=1.2, thickness=3):
    mask = np.zeros(SIZE, np.uint8)
    return cv2.putText(mask, "Summer days", (40, 120), 0, scale, 255, thickness, cv2.LINE_AA) / np.float32(
        255
    )


def planes(rgb, coverage=None, colour=(1, 1, 1)):
    if coverage is not None:
        rgb = rgb + coverage[..., None] * (np.float32(colour) - rgb)
    return np.ascontiguousarray(rgb.transpose(2, 0, 1))


@pytest.mark.parametrize("backdrop", [footage, sky])
@pytest.mark.parametrize("colour", [(1, 1, 1), (1, 0.85, 0)])
@pytest.mark.parametrize(("scale", "thickness"), [(0.5, 1), (1.2, 3)])
def test_letters_are_covered_and_little_else(backdrop, colour, scale, thickness):
    coverage = letters(scale, thickness)
    found = overlay_network()(planes(backdrop(), coverage, colour)).overlays > 0.3
    assert found[coverage > 0.5].mean() >= 0.98
    assert found[cv2.dilate(coverage, np.ones((13, 13))) == 0].mean() < 0.002


@pytest.mark.parametrize("backdrop", [footage, sky])
def test_an_image_without_overlays_has_no_confident_detection(backdrop):
    assert overlay_network()(planes(backdrop())).overlays.max() < 0.9


@pytest.mark.parametrize(("scale", "thickness"), [(0.5, 1), (1.2, 3)])
def test_dull_and_soft_lettering_is_print_and_little_else(scale, thickness):
    coverage = letters(scale, thickness)
    rgb = planes(0.3 * footage() + 0.35, cv2.GaussianBlur(coverage, (0, 0), 0.8), (0.15, 0.2, 0.3))
    printed = cv2.resize(overlay_network()(rgb).printed, SIZE[::-1])
    assert (printed[coverage > 0.5] > 0.5).mean() > 0.9
    shown = track_print(None, printed, None, 0.0).opacity > 0
    assert shown[coverage > 0.5].any()
    assert shown[cv2.dilate(coverage, np.ones((41, 41))) == 0].mean() < 0.01


def test_a_fence_is_no_caption():
    fence = np.zeros(SIZE, np.float32)
    fence[120:150, ::9] = fence[120:150, 1::9] = fence[126:128] = 1
    assert overlay_network()(planes(footage(), cv2.GaussianBlur(fence, (0, 0), 0.6))).overlays.max() < 0.9


@pytest.mark.parametrize("size", [(1, 1), (7, 45), (64, 96)])
def test_an_image_of_any_size_gets_a_probability_for_each_pixel(size):
    found = overlay_network()(np.random.default_rng(0).random((3, *size), np.float32))
    assert found.overlays.shape == size
    assert found.printed.shape == tuple(max(round(side / 8), 1) for side in size)
    for probability in found.overlays, found.printed:
        assert probability.dtype == np.float32
        assert 0 <= probability.min() <= probability.max() <= 1


def test_a_result_depends_on_no_other_call():
    images = [planes(sky(), letters()), planes(footage()), planes(footage()[:64])] * 2
    alone = [overlay_network()(one) for one in images]
    with ThreadPoolExecutor(3) as pool:
        for result, expected in zip(pool.map(overlay_network(), images), alone, strict=True):
            np.testing.assert_equal(vars(result), vars(expected))


@pytest.mark.parametrize(
    ("frame", "examined"),
    [
        ((360, 640), (360, 640)),
        ((960, 540), (960, 540)),
        ((2160, 3840), (540, 960)),
        ((1080, 1080), (720, 720)),
    ],
)
def test_only_large_frames_are_reduced(frame, examined):
    assert network_size(*frame) == examined


def test_damaged_weights_are_reported(tmp_path):
    (tmp_path / "cut.safetensors").write_bytes(WEIGHTS.read_bytes()[:1000])
    with pytest.raises(CheckpointError, match="reinstall scenivid"):
        CompiledOverlayNetwork(tmp_path / "cut.safetensors")


@pytest.mark.torch
def test_the_network_on_the_device_agrees_with_openvino(monkeypatch):
    from simulated_cuda import SimulatedCuda

    cuda, rgb = SimulatedCuda(monkeypatch), planes(footage(), letters())
    with cuda.use():
        found = cuda_overlay_network(cuda.device)(rgb)
    expected = CompiledOverlayNetwork(WEIGHTS)(rgb)
    np.testing.assert_allclose(found.overlays, expected.overlays, atol=1e-3)
    np.testing.assert_allclose(found.printed, expected.printed, atol=1e-3)


def test_bf16_finds_the_same_strokes():
    rgb = planes(footage(), letters())
    exact, fast = (overlay_network(allow_bf16)(rgb).overlays for allow_bf16 in (False, True))
    assert exact.max() > 0.9
    assert np.abs(fast - exact).max() < 0.1  # bf16 has 8 bits, and the sigmoid is steep at a stroke's edge
