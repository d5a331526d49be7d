"""Cover faces with hands, cups and other objects, cloth, hair and captions.

    PYTHONPATH=train python -m subjects.occluders data/subjects

Reads what `subjects.refine` completed, and writes OUT/covered and OUT/held-out/covered.
"""

from __future__ import annotations

import argparse
import string
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path

import cv2
import numpy as np
from numpy.random import Generator
from people.labels import read_label, read_rgb

from subjects.faces import crop, locate_face, square_around
from subjects.labels import Label
from subjects.prepare import FACE_CROP, FACES_ACROSS, save

_FACE = FACE_CROP / FACES_ACROSS
"""Size of the face in its crop, in pixels."""
_SIDE = 160
"""Side of the square in which an occluder is drawn, in pixels."""
_VARIANTS = {"heads": 2, "faces": 3, "street-faces": 1, "everyday-faces": 3}
"""Covered copies of each face. Everyday photographs are closest to those in videos."""
_RARE = Label.FACIAL_HAIR, Label.GLASSES, Label.SKIN_OR_FACE
"""Faces with much of one of these labels get twice as many. The last is large where a face is in profile."""
_GREY = 0.12
"""Fraction of the copies that are dark and without colour."""
_SHARES = {
    "hand": 0.23,
    "drawn hand": 0.15,
    "object": 0.12,
    "cup": 0.1,
    "straw": 0.08,
    "cloth": 0.08,
    "hair": 0.06,
    "caption": 0.18,
}


@dataclass(frozen=True, eq=False)
class Occluder:
    """Something to paste over a face."""

    rgb: np.ndarray
    """0..255, [h, w, 3]."""
    alpha: np.ndarray
    """0..1, [h, w]."""
    label: Label
    length: float = 1.3
    """Typical length of its longer side, in sizes of the face."""
    roll_degrees: float = 180
    """Standard deviation of its rotation."""


def cutouts(paths: list[Path], label: Label, min_area: int) -> Iterator[Occluder]:
    """The connected regions of one label. Skin that touches a face is a neck, and is left out."""
    for path in paths:
        rgb, labels = read_rgb(path), read_label(path)
        _, regions, stats, _ = cv2.connectedComponentsWithStats((labels == label).astype(np.uint8))
        for number, (left, top, width, height, area) in enumerate(stats[1:], 1):
            box = np.s_[max(top - 2, 0) : top + height + 2, max(left - 2, 0) : left + width + 2]
            is_neck = np.isin(labels[box], (Label.SKIN_OR_FACE, Label.FACE)).any()
            is_leg = path.parent.name == "street" and top + height > 0.62 * len(rgb)
            if area >= min_area and not (label == Label.SKIN and (is_neck or is_leg)):
                alpha = cv2.erode((regions[box] == number).astype(np.float32), np.ones((2, 2), np.uint8))
                yield Occluder(rgb[box].copy(), alpha, label, 0.75 * max(width, height) / np.sqrt(area))


def draw_hand(rng: Generator) -> Occluder:
    """A grey hand of shaded capsules. Few photographed hands are large enough to show their fingers."""
    shade: np.ndarray = np.zeros((_SIDE, _SIDE), np.float32)
    light = rng.normal(0, 0.12, 2)

    def limb(points: np.ndarray, width: float, rim: float) -> None:
        for inwards in np.linspace(0, 0.85, 6):
            line = np.rint(points + light * width * inwards).astype(np.int32)
            tone = rim + (1 - rim) * np.sqrt(inwards)
            cv2.polylines(shade, [line], False, (tone,), max(round(width * (1 - inwards)), 1))

    rim = rng.uniform(0.4, 0.8)
    spread = rng.uniform(0, 0.5) ** 2
    bend = rng.normal(0, 0.2)
    limb(np.array([(80, 100), (rng.normal(80, 12), 170)]), 27, rim)
    limb(np.array([(70, 102), (56, 90), rng.normal((47, 74), 5)]), 11, rim)
    for place, length in zip((-1.5, -0.5, 0.5, 1.5), (14, 16, 15, 12), strict=True):
        angles = place * spread + bend * np.arange(3) + rng.normal(0, 0.05, 3)
        bones = np.column_stack([np.sin(angles), -np.cos(angles)]) * length * rng.choice((1, 1, 1, 0.4))
        limb(np.cumsum([(80 + 9 * place, 88), (0, -14), *bones], 0), 9, rim)
    limb(np.array([(80, 88), (80, 96)]), 35, (1 + rim) / 2)
    alpha = (shade > 0).astype(np.float32)
    shade = cv2.GaussianBlur(np.maximum(shade, rim), (0, 0), 0.7)
    shade = shade * np.exp(0.12 * _noise(rng, 7) + 0.04 * _noise(rng, 50))
    return Occluder(180 * shade[..., None] ** np.array([0.85, 1.05, 1.1]), alpha, Label.SKIN, 2.1, 55)


def draw_cup(rng: Generator) -> Occluder:
    """A shaded mug or paper cup."""
    top = int(rng.integers(35, 55))
    bottom = int(top * rng.uniform(0.6, 1))
    depth = int(rng.integers(4, 20))
    shade = np.zeros((_SIDE, _SIDE), np.float32)
    if rng.random() < 0.5:
        cv2.ellipse(shade, (80 + bottom, 75), (20, 26), 0, 0, 360, (0.9,), 8)
    outline = np.array([(80 - top, 28), (80 + top, 28), (80 + bottom, 130), (80 - bottom, 130)], np.int32)
    cv2.fillConvexPoly(shade, outline, (1,))
    cv2.ellipse(shade, (80, 130), (bottom, depth), 0, 0, 360, (rng.uniform(0.8, 1),), -1)
    cv2.ellipse(shade, (80, 28), (top, depth), 0, 0, 360, (rng.uniform(0.4, 1),), -1)
    roundness = 0.75 + 0.25 * np.cos(np.linspace(-3, 3, _SIDE) + rng.normal(0, 0.8))
    colour = rng.normal(230, 10, 3) if rng.random() < 0.5 else rng.uniform(15, 240, 3)
    return Occluder((shade * roundness)[..., None] * colour, np.sign(shade), Label.OBJECT, 1.1, 40)


def draw_straw(rng: Generator) -> Occluder:
    """A thin rod of one colour, like a straw or a pen."""
    width = int(rng.integers(5, 12))
    rgb = np.full((_SIDE, width, 3), rng.uniform(10, 255, 3))
    return Occluder(rgb, np.ones((_SIDE, width)), Label.OBJECT, 1.2, 40)


def draw_caption(rng: Generator) -> Occluder:
    """A line of random letters, outlined or on a bar."""
    text = "".join(rng.choice([*string.ascii_letters, *" " * 8], 24))
    letters = np.zeros((40, 400), np.uint8)
    cv2.putText(letters, text, (4, 29), int(rng.choice((0, 2, 3))), 1, (255,), int(rng.integers(2, 4)))
    outline = int(rng.choice((1, 3, 5, 61)))
    alpha = cv2.dilate(letters, np.ones((outline, outline), np.uint8)) / 255
    colour = np.full(3, 250) if rng.random() < 0.6 else rng.uniform(0, 255, 3)
    return Occluder(np.where(letters[..., None] > 99, colour, 255 - colour), alpha, Label.INANIMATE, 2.8, 1)


def cover(
    rng: Generator, rgb: np.ndarray, label: np.ndarray, occluder: Occluder
) -> tuple[np.ndarray, np.ndarray]:
    """Paste an occluder, with its shadow, on or beside the face. A hand gets the face's colour."""
    front: np.ndarray = occluder.rgb.astype(np.float32)
    if occluder.label == Label.SKIN:
        tone = np.median(rgb[label == Label.FACE], 0) * np.exp(
            rng.normal(0.05, 0.13) + rng.normal(0, 0.025, 3)
        )
        front *= tone / np.median(front[occluder.alpha > 0.5], 0).clip(1)
    extent = np.array(occluder.alpha.shape[::-1])
    scale = occluder.length * _FACE * rng.uniform(0.7, 1.35) / extent.max()
    matrix = cv2.getRotationMatrix2D(tuple(extent / 2), rng.normal(0, occluder.roll_degrees), scale)
    below_centre = -0.1 if occluder.label == Label.HAIR else 0.35
    matrix[:, 2] += (FACE_CROP - extent) / 2 + _FACE * rng.normal((0, below_centre), 0.3)
    front = cv2.warpAffine(front, matrix, label.shape, borderMode=cv2.BORDER_REPLICATE)
    alpha = cv2.warpAffine(occluder.alpha.astype(np.float32), matrix, label.shape)
    softness = rng.choice((0.5, 0.8, 1.6))
    alpha = cv2.GaussianBlur(alpha, (0, 0), softness)
    shadow = np.roll(cv2.blur(alpha, (9, 9)), rng.integers(-4, 5, 2), (0, 1)) * rng.uniform(0, 0.45)
    back = (rgb * (1 - shadow[..., None])).astype(np.float32)
    mixed = cv2.blendLinear(cv2.GaussianBlur(front, (0, 0), 0.7 * softness), back, alpha, 1 - alpha)
    if occluder.label == Label.INANIMATE:  # the gaps between letters are finer than the parser's output
        alpha = cv2.morphologyEx(1.5 * alpha, cv2.MORPH_CLOSE, np.ones((5, 7), np.uint8))
    if rng.random() < _GREY:
        mixed[:] = mixed.mean(2, keepdims=True) * rng.uniform(0.5, 1)
    return mixed.clip(0, 255).astype(np.uint8), np.where(alpha > 0.5, np.uint8(occluder.label), label)


def _noise(rng: Generator, cells: int) -> np.ndarray:
    return cv2.resize(rng.standard_normal((cells, cells)), (_SIDE, _SIDE), interpolation=cv2.INTER_CUBIC)


def _crop_portrait(rgb: np.ndarray, label: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Crop the largest face as `subjects.prepare` crops those of scenes."""
    centre, side = locate_face(label)
    matrix = square_around(centre, FACES_ACROSS * side, FACE_CROP)
    return crop(rgb, matrix, FACE_CROP), crop(label, matrix, FACE_CROP)


def _cover_all(out: Path) -> None:
    def images(*folders: str) -> list[Path]:
        return [path for folder in folders for path in sorted((out / folder).glob("*.jpg"))]

    cloth = cutouts(images("street")[::6], Label.CLOTHES, 9000)
    photographed = {
        "hand": [*cutouts(images("street")[::2] + images("people"), Label.SKIN, 800)],
        "object": [*cutouts(images("things", "people"), Label.OBJECT, 900)],
        "cloth": [replace(one, label=Label.CLOTHES_OR_OBJECT, length=1.5 * one.length) for one in cloth],
        "hair": [*cutouts(images("heads", "faces")[::6], Label.HAIR, 4000)],
    }
    drawn = {"drawn hand": draw_hand, "cup": draw_cup, "straw": draw_straw, "caption": draw_caption}
    rng = np.random.default_rng(0)
    for path in images(*_VARIANTS):
        rgb, label = read_rgb(path), read_label(path)
        if Label.FACE in label and len(label) != FACE_CROP:
            rgb, label = _crop_portrait(rgb, label)
        if Label.FACE not in label:
            continue
        is_rare = max((label == one).sum() for one in _RARE) > 0.2 * (label == Label.FACE).sum()
        copies = _VARIANTS[path.parent.name] * (2 if is_rare else 1)
        for index, kind in enumerate(rng.choice([*_SHARES], copies, p=[*_SHARES.values()])):
            if kind in drawn:
                occluder = drawn[kind](rng)
            else:
                occluder = photographed[kind][rng.integers(len(photographed[kind]))]
            save(out / "covered", f"{path.stem}-{index}", *cover(rng, rgb, label, occluder))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("out", type=Path, help="folder filled by subjects.prepare")
    out = parser.parse_args().out
    _cover_all(out)
    _cover_all(out / "held-out")


if __name__ == "__main__":
    main()
