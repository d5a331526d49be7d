"""Red puppets before green and blue scenery, their paintings, and a parser that knows their colour."""

from dataclasses import dataclass
from fractions import Fraction

import cv2
import numpy as np
from paintings import save, scene, sequence

from scenivid import StylizeSettings, keyframe_settings
from scenivid.keyframe_rendering.coverage import read_keyframes
from scenivid.keyframe_rendering.renderer import KeyframeRenderer
from scenivid.perception import people_parser

RATE_HZ = 24
COAT = (250, 120, 30)
EAR = (240, 90, 90)
INK = (10, 10, 10)
SCENERY = (scene(3, 420, 160) * (0.15, 0.6, 0.6) + (20, 90, 90)).astype(np.uint8)


@dataclass(frozen=True)
class Puppet:
    x: int
    y: int = 90
    pattern: int = 0
    """Seed of its clothes. Another one stands for another pose, which no warp reproduces."""

    def silhouette(self, margin=0):
        mask = np.zeros((160, 256), np.uint8)
        cv2.ellipse(mask, (self.x, self.y), (22 + margin, 36 + margin), 0, 0, 360, 1, -1)
        return cv2.circle(mask, (self.x, self.y - 46), 14 + margin, 1, -1) > 0

    def draw_source(self, image):
        clothes = cv2.resize(np.random.default_rng(self.pattern).random((16, 26)), (256, 160), None, 0, 0, 2)
        shade = np.roll(clothes.clip(0, 1), (self.y, self.x), (0, 1))[..., None]
        mask = self.silhouette()
        image[mask] = ((150, 10, 10) + shade * (105, 60, 60))[mask]
        image[mask & (np.arange(160) < self.y - 36)[:, None], 1] += 60

    def paint(self, image, coat=COAT):
        """Flat, outlined, larger than it was filmed, and with an ear that wasn't."""
        image[self.silhouette(5)] = INK
        image[self.silhouette(3)] = coat
        cv2.circle(image, (self.x + 14, self.y - 60), 6, EAR, -1)


def draw_source(*puppets, pan=0):
    image = SCENERY[:, pan : pan + 256].copy()
    for puppet in puppets:
        puppet.draw_source(image)
    return image


def paint(*puppets, pan=0, coat=COAT):
    image = (SCENERY[:, pan : pan + 256] // 32 * 32)[..., [0, 2, 1]] + np.uint8((10, 30, 30))
    image = np.ascontiguousarray(image)
    for puppet in puppets:
        puppet.paint(image, coat)
    return image


def parse(rgb):
    red, green, blue = np.moveaxis(rgb[::2, ::2], 2, 0)
    is_puppet = red > np.maximum(green, blue) + 0.1
    classes = np.zeros((10, *red.shape), np.float32)
    is_head = is_puppet & (green > blue + 0.12) & (green < blue + 0.3)
    classes[people_parser.HAIR] = is_head
    classes[people_parser.CLOTHES] = is_puppet & ~is_head
    classes[people_parser.BACKGROUND] = ~is_puppet
    return classes


def where(image, colour, tolerance=30):
    return np.abs(image - np.array(colour)).max(2) < tolerance


class Animation:
    """The result of `--painted` for some frames and their keyframes."""

    def __init__(self, folder, frames, keyframes, propagation="cels", **options):
        self.source = sequence(frames, folder / "frames")
        for number, image in keyframes.items():
            save(image, folder / "keys" / f"key-{number / RATE_HZ:.3f}s.png")
        self.settings = keyframe_settings(
            self.source, folder / "keys", StylizeSettings(**options), propagation=propagation
        )
        self.keyframes = read_keyframes(self.settings.carried)
        renderer = KeyframeRenderer(self.settings.carried)
        self.frames = [renderer.render(frame, Fraction(n, RATE_HZ)) for n, frame in enumerate(frames)]
