"""Generates results whose temporal stability is known, from the frames of any clip.

The thresholds of `eval flicker` were chosen on these controls, and `flicker_controls.py` and the tests check
its verdicts against them. Lengths are in pixels of a 360p frame, and amounts in 8-bit levels.
"""

from __future__ import annotations

import io
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import product
from typing import Any, Literal

import av
import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.pixels import Bitmap

Image = NDArray[Any]
"""float32 RGB from 0 to 255, [H, W, 3]."""
Video = Sequence[Bitmap]
_NOMINAL_SIDE = 360
_UNCLIPPED_PERCENT = 65
_BLANK_SHARE = 0.45
_PAN_PER_S = (200, 10)
"""Pixels to the right and down: an ordinary pan by hand."""
_DRIFT_COLOUR = np.array([1, -0.3, -1], np.float32)
_RED_CHROMA = np.array([1, -0.509, 0], np.float32)
"""A change of colour that keeps the luma."""


@dataclass(frozen=True, eq=False)
class Control:
    """A source and a result. Consecutive controls share their `source` if it is the same."""

    name: str
    truth: str
    """'stable', or the fault that a verdict must name."""
    source: Video
    render: Callable[[], Video]
    """Returns the result."""
    strength: Literal["plain", "faint"] = "plain"
    is_dim: bool = False
    """Whether the result is a dim, soft copy."""


def make_controls(frames: Video, rate_hz: float, seed: int = 0) -> Iterator[Control]:
    """Yield all controls of a shot, which should last at least a second."""
    for name, strength, is_dim in product(_FAULTS, _STRENGTHS, (False, True)):
        fault = _FAULTS[name]
        render = partial(_add_fault, frames, rate_hz, seed, fault, getattr(fault, strength), is_dim)
        yield Control(name, fault.truth, frames, render, strength, is_dim)
    for name, change in _FIXED_CHANGES.items():
        yield Control(name, "stable", frames, partial(_apply, change, frames))
    yield Control("re-encoded", "stable", frames, partial(_reencode, frames))
    for name, relight in ("fade", _fade), ("lamp", _switch_lamp):
        source = _quantize(relight(frames))
        yield Control(f"{name} in the source too", "stable", source, partial(_apply, _grade, source))
    pumping = _add_fault(frames, rate_hz, seed, _FAULTS["pumping"], 0.05, is_dim=False)
    yield Control("pumping only in the source", "stable", pumping, lambda: frames)
    gain = np.float32(255 / np.percentile(frames[0], _UNCLIPPED_PERCENT))
    gains = gain * np.random.default_rng(seed).uniform(0.9, 1.1, len(frames)).astype(np.float32)
    clipped = _quantize(map(np.multiply, frames, gains))
    steady = partial(_apply, lambda image: gain * image, frames)
    yield Control("pumping only in a clipped source", "stable", clipped, steady)
    yield Control("bands only in the source", "stable", _quantize(_roll_bands(frames)), lambda: frames)
    still = frames[0].astype(np.float32)
    yield Control(
        "moved drawing", "stable", _move(still, len(frames)), lambda: _move(_draw(still), len(frames))
    )
    yield from _blank_controls(still, len(frames), rate_hz, seed)
    yield from sky_controls(still, len(frames), rate_hz, seed)


def sky_controls(still: Image, count: int, rate_hz: float, seed: int = 0) -> Iterator[Control]:
    """In a fast pan, clouds are painted on a clear sky, whose vignette and codec blocks stay in place."""
    shot = _Shot([still], rate_hz, np.random.default_rng(seed))
    grid: Image = np.indices(still.shape[:2], np.float32)
    rows, columns = grid[0], grid[1]
    times_s = np.arange(count) / rate_hz

    def pan(image: Image, time_s: float, offset: Any = (0, 0)) -> Image:
        x, y = (np.multiply(_PAN_PER_S, time_s) + offset) * _scale(still)
        moved = cv2.remap(
            image,
            columns + np.float32(x),
            rows + np.float32(y),
            cv2.INTER_LINEAR,
            borderMode=cv2.BORDER_REFLECT,
        )
        return np.atleast_3d(moved)

    is_sky = (rows < _BLANK_SHARE * len(still)).astype(np.float32)
    clear = (200 - 30 * rows / len(still) - 30 * np.square(columns / rows.shape[1] - 0.5))[..., None]
    areas = [pan(is_sky, time_s) for time_s in times_s]
    filmed = [area * clear + (1 - area) * pan(still, at) for area, at in zip(areas, times_s, strict=True)]
    source = _reencode(_quantize(image + shot.draw_noise(1)[..., None] for image in filmed))
    clouds, others = (45 * np.tanh(4 * shot.draw_noise(30)) for _ in range(2))
    jolts = shot.rng.normal(0, 3, (count, 2))

    def paint(draw: Callable[[int, float], Image]) -> Video:
        return _quantize(filmed[index] + areas[index] * draw(index, at) for index, at in enumerate(times_s))

    skies: dict[tuple[str, str], Callable[[int, float], Image]] = {
        ("steady clouds", "stable"): lambda _, at: pan(clouds, at),
        ("distant clouds", "stable"): lambda _, at: pan(clouds, 0.8 * at),
        ("jolting clouds", "flickers"): lambda index, at: pan(clouds, at, jolts[index]),
        ("slipping clouds", "drifts"): lambda _, at: pan(clouds, at, (0, 40 * at)),
        ("overtaking clouds", "drifts"): lambda _, at: pan(clouds, 1.4 * at),
        ("changing clouds", "drifts"): lambda _, at: pan(clouds + min(float(at), 1) * (others - clouds), at),
    }
    for (name, truth), draw in skies.items():
        yield Control(f"{name} in a fast pan", truth, source, partial(paint, draw))


def _blank_controls(still: Image, count: int, rate_hz: float, seed: int) -> Iterator[Control]:
    """In a pan, the upper part of the source has nothing but grain, so its flow is noise."""
    shot = _Shot([still], rate_hz, np.random.default_rng(seed))
    is_blank = np.indices(still.shape)[0] < _BLANK_SHARE * len(still)
    blank = np.where(is_blank, np.float32(190), still)
    clouds = 45 * np.tanh(4 * shot.draw_noise(30))[..., None]
    source = _quantize(frame + shot.draw_noise(3)[..., None] for frame in _move(blank, count))
    yield Control("painted sky", "stable", source, lambda: _move(blank + is_blank * clouds, count))
    area = np.array(_move(255 * is_blank.astype(np.float32), count), np.float32) / 255
    times = np.arange(count, dtype=np.float32)[:, None, None, None]
    flickering = source + area * 8 * (-1) ** times
    yield Control("flicker on a blank wall", "flickers", source, lambda: _quantize(flickering))
    drifting = source + area * _DRIFT_COLOUR * (40 * times / rate_hz)
    yield Control("drift on a blank wall", "drifts", source, lambda: _quantize(drifting))


def _roll_bands(frames: Video) -> Iterator[Image]:
    """The bands of a rolling shutter, which lie along the longer side."""
    height, width = frames[0].shape[:2]
    across = np.indices((height, width, 1), np.float32)[int(height > width)] / min(height, width)
    return (one * (1 + 0.1 * np.sin(20 * across + index)) for index, one in enumerate(frames))


def _quantize(images: Iterable[Image]) -> Video:
    return [np.asarray(cv2.convertScaleAbs(np.maximum(image, 0)), np.uint8) for image in images]


def _apply(change: Callable[[Image], Image], frames: Video) -> Video:
    return _quantize(change(frame.astype(np.float32)) for frame in frames)


def _scale(image: Image) -> float:
    return float(min(image.shape[:2]) / _NOMINAL_SIDE)


def _blur(image: Image, sigma: float = 1.5) -> Image:
    return cv2.GaussianBlur(image, (0, 0), sigma * max(_scale(image), 0.5))


def _dim(image: Image) -> Image:
    return 0.5 * _blur(image)


def _grade(image: Image) -> Image:
    """Lift the shadows, raise the saturation, and warm the colours."""
    matrix = (1.4 * np.eye(3) - 0.4 / 3) * [[1.05], [1], [0.9]]
    return cv2.transform(cv2.pow(image / 255, 0.7), 255 * matrix)


def _find_lines(image: Image) -> Image:
    """The opacity of outlines, [H, W]."""
    grey = cv2.cvtColor(image, cv2.COLOR_RGB2GRAY)
    return np.asarray(np.clip((_blur(grey, 2) - _blur(grey, 1) - 1) / 4, 0, 0.8))


def _draw(image: Image) -> Image:
    """Flat colours with outlines."""
    return np.asarray((_blur(image, 2) // 32 * 32 + 16) * (1 - _find_lines(image))[..., None])


def _move(still: Image, count: int) -> Video:
    """Pan by fractions of a pixel, while turning and zooming in."""
    height, width = still.shape[:2]
    moved = []
    for index in range(count):
        matrix = cv2.getRotationMatrix2D((width / 2, height / 2), 0.05 * index, 1 + 0.002 * index)
        matrix[:, 2] += np.multiply((1.37, 0.51), index * _scale(still))
        moved.append(cv2.warpAffine(still, matrix, (width, height), borderMode=cv2.BORDER_REFLECT))
    return _quantize(moved)


def _reencode(frames: Video) -> Video:
    file = io.BytesIO()
    with av.open(file, "w", "matroska") as output:
        stream = output.add_stream("libx264", 24, {"crf": "23", "preset": "veryfast", "threads": "1"})
        stream.codec_context.height, stream.codec_context.width = frames[0].shape[:2]
        for frame in frames:
            output.mux(stream.encode(av.VideoFrame.from_ndarray(frame, "rgb24")))
        output.mux(stream.encode())
    with av.open(io.BytesIO(file.getvalue()), "r") as video:
        return [np.asarray(frame.to_ndarray(format="rgb24"), np.uint8) for frame in video.decode(video=0)]


def _fade(frames: Video) -> Iterator[Image]:
    for frame, gain in zip(frames, np.linspace(1.5, 0.1, len(frames), dtype=np.float32), strict=True):
        yield frame * min(gain, np.float32(1))


def _switch_lamp(frames: Video) -> Iterator[Image]:
    light = np.linspace(0.6, 0.9, frames[0].shape[1], dtype=np.float32)[:, None]
    for index, frame in enumerate(frames):
        yield frame if 3 * index // len(frames) == 1 else frame * light


_FIXED_CHANGES: dict[str, Callable[[Image], Image]] = {
    "gain of 0.5": lambda image: 0.5 * image,
    "gain of 1.5": lambda image: 1.5 * image,
    "warm grade": _grade,
    "S-curve": lambda image: image * image * (3 - image / 127.5) / 255,
    "sharpened": lambda image: 2.5 * image - 1.5 * _blur(image),
    "blurred": partial(_blur, sigma=2.5),
    "dim and soft": _dim,
}


@dataclass(frozen=True, eq=False)
class _Shot:
    images: Sequence[Image]
    rate_hz: float
    rng: np.random.Generator

    def choose_area(self, side: float) -> Image:
        """The mask, [H, W, 1], of a random square whose side is this fraction of the frame's shorter one."""
        mask = np.zeros(self.images[0].shape[:2], np.float32)
        pixels = round(side * min(mask.shape))
        top, left = self.rng.integers(np.subtract(mask.shape, pixels))
        mask[top : top + pixels, left : left + pixels] = 1
        return _blur(mask, 2)[..., None]

    def draw_noise(self, cell: float) -> Image:
        """Gaussian noise, [H, W], that is smooth over this many pixels."""
        height, width = self.images[0].shape[:2]
        cell = max(1, cell * _scale(self.images[0]))
        noise = self.rng.standard_normal((round(height / cell), round(width / cell)), np.float32)
        return cv2.resize(noise, (width, height), interpolation=cv2.INTER_CUBIC)


def _pump(shot: _Shot, gain: float) -> Iterator[Image]:
    for index, image in enumerate(shot.images):
        yield image * (1 + gain * (-1) ** index)


def _pump_under_texture(shot: _Shot, gain: float) -> Iterator[Image]:
    texture = (12 * shot.draw_noise(1) + 8 * shot.draw_noise(6))[..., None]
    return (image + texture for image in _pump(shot, gain))


def _add_grain(shot: _Shot, levels: float) -> Iterator[Image]:
    return (image + levels * shot.draw_noise(1)[..., None] for image in shot.images)


def _boil_lines(shot: _Shot, pixels: float) -> Iterator[Image]:
    grid = np.indices(shot.images[0].shape[:2], np.float32)
    for image in shot.images:
        y, x = (axis + pixels * _scale(image) * shot.draw_noise(12) for axis in grid)
        yield image * (1 - cv2.remap(_find_lines(image), x, y, cv2.INTER_LINEAR))[..., None]


def _blink(shot: _Shot, levels: float) -> Iterator[Image]:
    area = shot.choose_area(1 / 5)
    patch = area * (levels if (area * (shot.images[0] - 128)).sum() < 0 else -levels)
    return (image + patch * (index // 2 % 2) for index, image in enumerate(shot.images))


def _flicker_chroma(shot: _Shot, levels: float) -> Iterator[Image]:
    return (image + levels * (-1) ** index * _RED_CHROMA for index, image in enumerate(shot.images))


def _drift(shot: _Shot, levels_per_s: float) -> Iterator[Image]:
    step = shot.choose_area(2 / 5) * _DRIFT_COLOUR * (levels_per_s / shot.rate_hz)
    return (image + index * step for index, image in enumerate(shot.images))


def _trail(shot: _Shot, kept: float) -> Iterator[Image]:
    average = shot.images[0]
    for image in shot.images:
        yield (average := kept * average + (1 - kept) * image)


@dataclass(frozen=True)
class _Fault:
    truth: str
    add: Callable[[_Shot, float], Iterator[Image]]
    plain: float
    faint: float


_STRENGTHS: tuple[Literal["plain", "faint"], ...] = ("plain", "faint")
_FAULTS = {
    "pumping": _Fault("flickers", _pump, plain=0.03, faint=0.01),
    "pumping under fixed texture": _Fault("flickers", _pump_under_texture, plain=0.03, faint=0.01),
    "fresh grain": _Fault("flickers", _add_grain, plain=6, faint=2),
    "boiling lines": _Fault("flickers", _boil_lines, plain=1.5, faint=0.4),
    "blinking patch": _Fault("flickers", _blink, plain=40, faint=10),
    "flicker in chroma": _Fault("flickers", _flicker_chroma, plain=6, faint=2),
    "drift of one area": _Fault("drifts", _drift, plain=40, faint=14),
    "trails": _Fault("lags", _trail, plain=0.9, faint=0.6),
}


def _add_fault(frames: Video, rate_hz: float, seed: int, fault: _Fault, amount: float, is_dim: bool) -> Video:
    images = [frame.astype(np.float32) for frame in frames]
    shot = _Shot(list(map(_blur, images)) if is_dim else images, rate_hz, np.random.default_rng(seed))
    return _quantize(0.5 * image if is_dim else image for image in fault.add(shot, amount))
