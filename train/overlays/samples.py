"""Composes batches: crops of photographs, things that resemble text, overlays, and video compression."""

from __future__ import annotations

import colorsys
from collections.abc import Sequence
from fractions import Fraction
from functools import cache
from pathlib import Path
from typing import NamedTuple

import av
import cv2
import numpy as np

from overlays.canvas import (
    HEIGHT,
    WIDTH,
    Canvas,
    blur,
    draw_gradient,
    draw_plate,
    fill,
    log_uniform,
    pick_colour,
    smear,
)
from overlays.graphics import draw_overlay
from scenivid.errors import DataError

SHARES = {
    "everyday": 0.54,
    "things": 0.06,
    "people/street": 0.2,
    "people/faces": 0.08,
    "people/heads": 0.08,
    "people/portraits": 0.04,
}
"""The folders of photographs, and how often each is used."""
_LONGEST_SIDE = 832
_LUMA = np.array([0.299, 0.587, 0.114])


class View(NamedTuple):
    """A crop of a photograph."""

    photograph: int
    x: float
    y: float
    """Its centre, as a share of the photograph's width and height."""
    zoom: float


class Photographs:
    """The JPEG files in the folders of `SHARES`.

    Raises:
        DataError: a folder has none.
    """

    def __init__(self, data: Path) -> None:
        self.paths: list[Path] = []
        shares: list[float] = []
        for folder, share in SHARES.items():
            if not (paths := sorted((data / folder).glob("*.jpg"))):
                raise DataError(f"{data / folder} has no JPEG files; the model card lists the photographs")
            self.paths += paths
            shares += [share / len(paths)] * len(paths)
        self._limits = np.cumsum(shares)[:-1]

    def pick_view(self, rng: np.random.Generator) -> View:
        return View(int(self._limits.searchsorted(rng.random())), *rng.random(2), log_uniform(rng, 0.55, 2))

    def crop(self, view: View, rng: np.random.Generator) -> np.ndarray:
        """The view as float32, perhaps mirrored and tilted."""
        image = read_photograph(self.paths[view.photograph])
        size = np.array(image.shape[1::-1])
        margin = np.minimum(np.array([WIDTH, HEIGHT]) / view.zoom, size) / 2
        centre = margin + (view.x, view.y) * (size - 2 * margin)
        matrix = cv2.getRotationMatrix2D(centre, rng.normal(0, 3), view.zoom * rng.uniform(0.9, 1.1))
        matrix[0] *= rng.choice((-1, 1))
        matrix[:, 2] = rng.normal((WIDTH / 2, HEIGHT / 2), 8) - matrix[:, :2] @ centre
        crop = cv2.warpAffine(image, matrix, (WIDTH, HEIGHT), borderMode=cv2.BORDER_REFLECT)
        return crop * np.float32(1 / 255)


def compose_batch(
    photographs: Photographs, views: Sequence[View], rng: np.random.Generator
) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """Images, uint8 [N, HEIGHT, WIDTH, 3], and the `label` and `importance` of each."""
    canvases = [_compose(photographs.crop(view, rng), rng) for view in views]
    return finish_batch(canvases, rng)


def finish_batch(
    canvases: Sequence[Canvas], rng: np.random.Generator
) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """Compress samples, and return them as `compose_batch` does."""
    strip = cv2.convertScaleAbs(np.vstack([one.rgb for one in canvases]).clip(0, 1), alpha=255)
    if rng.random() < 0.4:  # an edit that was uploaded again
        strip = _soften_chroma(_compress(strip, rng), rng.uniform(0.3, 1.2))
    images = _compress(strip, rng).reshape(-1, HEIGHT, WIDTH, 3)
    return images, np.stack([one.label for one in canvases]), np.stack([one.importance for one in canvases])


def _compose(photograph: np.ndarray, rng: np.random.Generator) -> Canvas:
    canvas = Canvas.unlabelled(vary_look(photograph, rng))
    if rng.random() < 0.05:  # an end card or a clear sky
        colour = pick_colour(rng)
        canvas.rgb = draw_gradient(colour, (colour + rng.normal(0, 0.1, 3) * rng.integers(2)).clip(0, 1))
    if rng.random() < 0.2:
        draw_distractor(canvas, rng)
    letter_colour = None
    if rng.random() < 0.2:  # vivid letters without an outline, which resemble a filmed sign
        letter_colour = np.array(colorsys.hsv_to_rgb(rng.random(), *rng.uniform((0.7, 0.9), 1)))
    elif rng.random() < 0.28:
        letter_colour = pick_colour(rng, white=0.25, black=0)
        _camouflage(canvas, letter_colour, rng)
    for _ in range(rng.choice(3, p=(0.28, 0.62, 0.1))):
        draw_overlay(canvas, rng, letter_colour)
    softness = rng.random()
    if softness < 0.3:
        canvas.rgb = blur(canvas.rgb, rng.uniform(0.4, 1))
    elif softness < 0.4:
        canvas.rgb = _sharpen(canvas.rgb, rng.uniform(0.2, 0.8))
    return canvas


def draw_distractor(canvas: Canvas, rng: np.random.Generator) -> None:
    """Add something that resembles text, without labelling it."""
    distractors = _draw_bars, _draw_grid, _draw_lights, _draw_panel
    distractors[rng.choice(4, p=(0.37, 0.25, 0.26, 0.12))](canvas, rng)


def vary_look(rgb: np.ndarray, rng: np.random.Generator) -> np.ndarray:
    """Vary the colours and the sharpness as cameras and editors do."""
    saturation, contrast = rng.uniform(0.6, 1.6), log_uniform(rng, 0.7, 1.5)
    mix = contrast * rng.normal(1, 0.05, (3, 1)) * (saturation * np.eye(3) + (1 - saturation) / 3)
    if rng.random() < 0.12:
        mix = mix[rng.permutation(3)]
    rgb = cv2.transform(rgb, np.column_stack([mix, np.full(3, (1 - contrast) / 2 + rng.normal(0, 0.06))]))
    focus = rng.random()
    if focus < 0.35:
        rgb = _sharpen(rgb, rng.uniform(0.3, 1.5))
    elif focus < 0.42:
        rgb = blur(rgb, rng.uniform(0.8, 3))
    elif focus < 0.48:
        rgb = smear(rgb, int(rng.integers(4, 24)), rng)
    return rgb.clip(0, 1)


def _sharpen(rgb: np.ndarray, amount: float) -> np.ndarray:
    return cv2.addWeighted(rgb, 1 + amount, blur(rgb, 1), -amount, 0)


def _camouflage(canvas: Canvas, colour: np.ndarray, rng: np.random.Generator) -> None:
    """Give the lighter or darker parts of the backdrop a colour near this one."""
    grey = blur(cv2.cvtColor(canvas.rgb, cv2.COLOR_RGB2GRAY), rng.uniform(1, 4))
    side = rng.choice((-1, 1)) * (grey - grey.mean()) / (grey.std() + 0.01)
    patch = (rng.uniform(2, 8) * (side + rng.uniform(0, 1.5))).clip(0, 1).astype(np.float32)
    offset = rng.normal(0, 1, 3) * (0.25 + colour)
    if colour.std() > 0.2 and rng.random() < 0.6:  # only the hue differs, which codecs blur
        offset -= colour * (offset @ _LUMA) / (colour @ _LUMA)
    near = colour + offset * rng.uniform(0.12, 0.3) / abs(offset).max()
    near = np.where(near > 1, 2 * colour - near, near).clip(0, 1)
    shaded = fill(near) * (1 + np.float32(rng.uniform(0, 0.6)) * (grey - grey.mean()))[..., None]
    canvas.paint(patch * np.float32(rng.uniform(0.75, 1)), shaded)


def _draw_bars(canvas: Canvas, rng: np.random.Generator) -> None:
    """Slats, a fence, window bars or rows of windows."""
    mask = np.zeros((HEIGHT, WIDTH), np.uint8)
    pitch = int(log_uniform(rng, 5, 40))
    mask[:, np.arange(WIDTH) % pitch < max(pitch * rng.uniform(0.1, 0.6), 1)] = 255
    if rng.random() < 0.6:
        pitch = int(pitch * rng.uniform(1, 4))
        mask[np.arange(HEIGHT) % pitch < max(pitch * rng.uniform(0.05, 0.4), 1)] = rng.choice((0, 255))
    mask[int(log_uniform(rng, 15, HEIGHT)) :] = 0
    matrix = cv2.getRotationMatrix2D((WIDTH / 2, HEIGHT / 2), rng.choice((0, 0, 90)) + rng.normal(0, 6), 1)
    matrix[:, 2] += rng.uniform((-40, -10), (40, 100))
    perspective = np.vstack([matrix, [*rng.normal(0, 0.001, 2), 1]])
    alpha = cv2.warpPerspective(mask, perspective, (WIDTH, HEIGHT)) * np.float32(rng.uniform(0.6, 1) / 255)
    canvas.paint(blur(alpha, rng.uniform(0.3, 1)), pick_colour(rng, white=0.45, black=0.3))


def _draw_grid(canvas: Canvas, rng: np.random.Generator) -> None:
    """Thin lines on an even ground, as in tiles, nets, checks and glass fronts."""
    rows, columns = np.indices((HEIGHT, WIDTH), np.float32)
    angle, pitch, width = rng.normal(0, 0.08), log_uniform(rng, 9, 50), rng.uniform(1, 3.5)
    across = (columns + angle * rows + rng.uniform(0, pitch)) % pitch
    down = (rows - angle * columns + rng.uniform(0, pitch)) % (pitch * rng.choice((1, 1, 1.5, 3)))
    lines = (width / 2 + 0.5 - np.minimum(abs(across - 3), abs(down - 3))).clip(0, 1).astype(np.float32)
    extent = np.float32(rng.random() < 0.6 or abs(rows - rng.uniform(0, HEIGHT)) < rng.uniform(15, 50))
    canvas.paint(np.ones_like(lines) * extent * np.float32(rng.uniform(0.4, 1)), pick_colour(rng, black=0.45))
    canvas.paint(lines * extent, pick_colour(rng, white=0.55, black=0.2))


def _draw_lights(canvas: Canvas, rng: np.random.Generator) -> None:
    """Lamps, highlights or beads, in a row or scattered."""
    mask = np.zeros((HEIGHT, WIDTH), np.uint8)
    radius = log_uniform(rng, 1, 8)
    steps = rng.normal(0, 3 * radius, 2) + rng.normal(0, log_uniform(rng, 0.5, 25), (rng.integers(2, 16), 2))
    for x, y in (rng.random(2) * (WIDTH, HEIGHT) + steps.cumsum(0)).astype(int):
        axes = np.rint(radius * rng.uniform(0.6, 1.5, 2)).astype(int).tolist()
        cv2.ellipse(mask, (int(x), int(y)), axes, rng.uniform(0, 180), 0, 360, 255, -1, cv2.LINE_AA)
    alpha = mask * np.float32(1 / 255)
    canvas.rgb = canvas.rgb * np.float32(rng.uniform(0.25, 1))
    canvas.paint(blur(alpha, 3), pick_colour(rng, black=0))
    canvas.paint(blur(alpha, rng.uniform(0.4, 1.5)), pick_colour(rng, white=0.7, black=0))


def _draw_panel(canvas: Canvas, rng: np.random.Generator) -> None:
    """A flat shape without text, such as a black bar, a wall, a ball or the sun."""
    radii = np.array([log_uniform(rng, 8, 400), log_uniform(rng, 8, 200)])
    shape = draw_plate(rng.random(2) * (WIDTH, HEIGHT), radii, radii * rng.integers(2))
    canvas.paint(blur(shape, rng.uniform(0.3, 1.2)), pick_colour(rng, black=0.3))


def _soften_chroma(rgb: np.ndarray, sigma: float) -> np.ndarray:
    planes = cv2.cvtColor(rgb, cv2.COLOR_RGB2YCrCb)
    planes[..., 1:] = blur(planes, sigma)[..., 1:]
    return cv2.cvtColor(planes, cv2.COLOR_YCrCb2RGB)


def _compress(rgb: np.ndarray, rng: np.random.Generator) -> np.ndarray:
    """Mostly H.264 or JPEG with 4:2:0 chroma; sometimes nothing."""
    choice = rng.random()
    if choice < 0.12:
        return rgb
    if choice < 0.3:
        _, encoded = cv2.imencode(
            ".jpg", rgb[..., ::-1], [cv2.IMWRITE_JPEG_QUALITY, int(rng.integers(35, 95))]
        )
        return cv2.imdecode(encoded, cv2.IMREAD_COLOR_RGB)
    encoder, decoder = av.CodecContext.create("libx264", "w"), av.CodecContext.create("h264", "r")
    encoder.height, encoder.width = rgb.shape[:2]
    encoder.pix_fmt, encoder.time_base = "yuv420p", Fraction(1, 30)
    encoder.thread_count = decoder.thread_count = 1
    encoder.options = {"preset": "superfast", "qp": str(rng.integers(20, 39)), "coder": "vlc"}
    planes = av.VideoFrame.from_ndarray(cv2.cvtColor(rgb, cv2.COLOR_RGB2YUV_I420), "yuv420p")
    packets = [*encoder.encode(planes), *encoder.encode(None), None]
    (frame,) = (frame for packet in packets for frame in decoder.decode(packet))
    return cv2.cvtColor(frame.to_ndarray(), cv2.COLOR_YUV2RGB_I420)


@cache
def read_photograph(path: Path) -> np.ndarray:
    """RGB, uint8. A large photograph is reduced."""
    image = cv2.imread(str(path), cv2.IMREAD_COLOR_RGB)
    if image is None:
        raise DataError(f"can't read {path}: replace or remove it")
    scale = _LONGEST_SIDE / max(image.shape)
    return cv2.resize(image, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA) if scale < 1 else image
