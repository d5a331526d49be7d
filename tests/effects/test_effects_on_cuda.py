"""The sky and the glow draw on a CUDA device what they draw on the host. The device is simulated."""

from fractions import Fraction

import cv2
import numpy as np
import pytest
from landscapes import as_bytes, blue_sky, by_colour, landscape
from simulated_cuda import SimulatedCuda

from scenivid.effects.light import Glow
from scenivid.effects.scene import Scene
from scenivid.effects.sky.layer import Sky
from scenivid.engine.memory_budget import _EFFECTS
from scenivid.imaging.canvas import Canvas
from scenivid.perception.scene_model import SKY_MAPS
from scenivid.perception.sky import SkyDetection
from scenivid.pixels import Clip
from scenivid.stages.composite.tensors import download_clip, upload_canvas

pytestmark = pytest.mark.torch
SIZE = 180, 320
CLEAR, IS_SKY = blue_sky(*SIZE)


def above_hills(rgb):
    return SkyDetection(np.float32(IS_SKY), True)


def above_lake(rgb):
    water = np.zeros(SIZE, np.float32)
    water[130:] = 0.97
    return SkyDetection(np.float32(IS_SKY), True, water)


def as_clip(rgb):
    return Clip(np.ascontiguousarray(as_bytes(rgb).transpose(2, 0, 1))[None], (Fraction(0),))


def with_title():
    return (
        cv2.putText(as_bytes(CLEAR), "TITLE", (90, 45), cv2.FONT_HERSHEY_SIMPLEX, 1, (255, 255, 0), 2) / 255
    )


def with_moon():
    return cv2.circle(CLEAR * np.float32(0.2), (220, 40), 7, (0.95, 0.95, 0.9), cv2.FILLED)


def with_sun():
    haze = np.where(IS_SKY[..., None], np.float32([0.98, 0.85, 0.65]), CLEAR)
    return cv2.circle(haze, (200, 60), 14, (1.0, 0.98, 0.92), cv2.FILLED)


def with_lake():
    return np.vstack([CLEAR[:130], 0.6 * CLEAR[:50]])


def with_smoke():
    return cv2.GaussianBlur(cv2.circle(CLEAR.copy(), (160, 45), 18, (0.3, 0.3, 0.3), cv2.FILLED), (0, 0), 4)


def finds_smoke(rgb):
    maps = np.ones((SKY_MAPS.stop, 36, 64), np.float32)
    maps[-1] = cv2.circle(np.zeros((36, 64), np.float32), (32, 9), 5, 1, cv2.FILLED)
    return maps


def image_sky(folder):
    cv2.imwrite(str(folder / "sky.png"), as_bytes(landscape(200, 400, seed=2)))
    return Sky(folder / "sky.png", by_colour)


@pytest.mark.parametrize(
    ("footage", "create"),
    [
        (with_title, lambda _: Sky("auto", above_hills, is_eager=True)),
        (with_moon, lambda _: Sky("night", above_hills)),
        (with_sun, lambda _: Sky("auto", above_hills, is_eager=True)),
        (with_lake, lambda _: Sky("dusk", above_lake, variation=3)),
        (with_smoke, lambda _: Sky("dusk", above_hills, model=finds_smoke)),
        (CLEAR.copy, image_sky),
        (with_moon, lambda _: Glow(1.0)),
    ],
    ids=["title", "moon", "sun", "lake", "smoke", "image", "glow"],
)
def test_a_layer_draws_on_the_device_as_on_the_host(footage, create, monkeypatch, tmp_path):
    frame = as_clip(footage())
    on_host = Scene(Canvas.of(frame), Canvas.of(frame))
    create(tmp_path)(on_host)
    expected = on_host.result.as_clip(frame).array.astype(int)
    cuda = SimulatedCuda(monkeypatch)
    with cuda.use():
        scene = Scene(*(upload_canvas(frame, str(cuda.device)) for _ in range(2)))
        create(tmp_path)(scene)
        errors = abs(download_clip(scene.result, frame).array - expected)
    assert cuda.memory.peak < _EFFECTS * IS_SKY.size
    assert abs(expected - frame.array).max() > 10
    # The libraries reduce a frame with other weights, which moves some pixels of an edge.
    assert errors.mean() < 0.3
    assert np.quantile(errors, 0.999) <= 3


def test_what_is_drawn_on_the_host_returns_to_the_device(monkeypatch):
    frame = as_clip(CLEAR)
    cuda = SimulatedCuda(monkeypatch)
    with cuda.use():
        scene = Scene(*(upload_canvas(frame, str(cuda.device)) for _ in range(2)))
        with scene.on_host() as local:
            local.result.luma[:10] = 0.0
            local.result.chroma[:, :10] = 0.0
        result = download_clip(scene.result, frame).array
    assert not result[..., :10, :].any()
    assert np.array_equal(result[..., 10:, :], frame.array[..., 10:, :])
