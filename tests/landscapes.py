"""Synthetic landscapes with a known sky and a known camera, for tests of compositing."""

from __future__ import annotations

from fractions import Fraction

import cv2
import numpy as np

import scenivid
from scenivid.effects.scene import Scene
from scenivid.imaging.canvas import Canvas
from scenivid.perception.sky import SkyDetection
from scenivid.pixels import Clip

OVERCAST = np.array([0.9, 0.91, 0.94], np.float32)


def landscape(height, width, seed=0, skyline=0.55):
    """Textured green hills under a sky without any texture; RGB float32, [h, w, 3]."""
    rng = np.random.default_rng(seed)
    texture = cv2.resize(rng.random((height // 5, width // 5), np.float32), (width, height), None, 0, 0, 2)
    ground = np.clip(texture, 0, 1)[..., None] * np.float32([0.2, 0.4, 0.2]) + np.float32([0.05, 0.1, 0.05])
    angle = np.arange(width) * 2 * np.pi / width
    ridge = height * (skyline + 0.03 * np.sin(5 * angle + seed) + 0.015 * np.sin(13 * angle))
    sky = np.clip(ridge - np.arange(height)[:, None], 0, 1).astype(np.float32)[..., None]
    return sky * OVERCAST + (1 - sky) * ground


def by_colour(rgb):
    """A coarse segmenter for these landscapes: like the real one, it is blind to thin things."""
    small = cv2.resize(rgb, None, fx=0.25, fy=0.25, interpolation=cv2.INTER_AREA)
    probability = cv2.GaussianBlur(
        (small[..., 2] > 0.55 * small[..., 2].max() + 0.01).astype("f4"), (0, 0), 0.7
    )
    probability *= small[..., 2].max() > small[..., 1].max()
    return SkyDetection(probability, bool(probability.mean() > 0.05))


def as_bytes(rgb):
    return np.rint(np.clip(rgb, 0, 1) * 255).astype(np.uint8)


def canvas(rgb):
    return Canvas.of(Clip(np.ascontiguousarray(as_bytes(rgb).transpose(2, 0, 1))[None], (Fraction(0),)))


def draw_layer(layer, rgb, overlays=None):
    """A layer's result on one unstylized image, and its notes."""
    scene = Scene(canvas(rgb), canvas(rgb), overlays=overlays)
    layer(scene)
    return scene.result.read(), scene.outcomes.notes


def stylize_frames(frames, **options):
    settings = scenivid.StylizeSettings(style="none", device="cpu", **options)
    return np.array([pixels for pixels, _ in scenivid.frames(map(as_bytes, frames), settings)]) / 255


def blue_sky(height=360, width=640):
    """A landscape under a clear sky, and where that is."""
    rgb = landscape(height, width)
    sky = rgb[..., 2] > 0.8
    rgb[sky] = 0.25, 0.5, 0.9
    return rgb, sky
