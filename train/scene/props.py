"""Pastes food, other things and drawn paper into people's hands, and before their chests and mouths."""

from __future__ import annotations

from pathlib import Path

import cv2
import numpy as np
from numpy.random import Generator

from scene.colours import skin_tone_of
from scene.labels import CLOTHES, FACE, SKIN, THING
from scenivid.training.segmenter.samples import blend, dye

_SHEET = 64, 128
"""Height and width in pixels at which a sheet of paper is drawn."""
_PAPER_COLOURS = np.array(
    [(235, 232, 225), (232, 185, 185), (215, 160, 155), (195, 160, 120), (175, 200, 175)]
)
"""White, two pinks, cardboard and green."""
_MIN_ANCHOR_PX = 30


class Props:
    """The cut-outs that labelling has left in a folder."""

    def __init__(self, folder: Path) -> None:
        self._files = {kind: sorted((folder / kind).glob("*.png")) for kind in ("food", "things", "hands")}

    def paste(self, rng: Generator, rgb: np.ndarray, label: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """The image and its label with one more thing; unchanged if there is nobody to hold it."""
        limbs = label == SKIN
        anchors = (limbs, label == CLOTHES, label & FACE > 0)[rng.choice(3, p=(0.6, 0.3, 0.1))]
        if anchors.sum() < _MIN_ANCHOR_PX:
            return rgb, label
        tone = skin_tone_of(rng, rgb, label)
        size = _face_size(label) * rng.uniform(0.9, 2.4)
        grip = rng.choice(np.argwhere(anchors))[::-1]
        centre = grip + size * rng.normal((0, -0.2), 0.2)
        front, inside = _place(rng, self._pick_thing(rng, tone), centre, size, label.shape)
        if anchors is limbs and rng.random() < 0.6:  # the fingers are in front
            near_grip = cv2.circle(np.zeros_like(label), grip.tolist(), int(0.5 * size), 1, -1) > 0
            inside &= ~(limbs & near_grip)
        shadow = cv2.GaussianBlur(np.float32(np.roll(inside, 3, 0)), (0, 0), 3)[..., None]
        rgb = np.uint8(rgb * (1 - rng.uniform(0, 0.4) * shadow))
        rgb, label = blend(rgb, front, inside), np.where(inside, THING, label)
        if rng.random() < 0.35:  # a pasted hand, so that a pasted edge doesn't predict the label
            hand = _dye_cutout(self._read(rng, "hands"), tone, 0.4)
            below = centre + size * rng.normal((0, 0.4), 0.2)
            front, inside = _place(rng, hand, below, size * rng.uniform(0.7, 1.3), label.shape)
            rgb, label = blend(rgb, front, inside), np.where(inside, SKIN, label)
        return rgb, label

    def _pick_thing(self, rng: Generator, tone: np.ndarray) -> np.ndarray:
        kind = rng.choice(("food", "things", "paper"), p=(0.4, 0.2, 0.4))
        if kind == "paper":
            colour = tone if rng.random() < 0.3 else rng.choice(_PAPER_COLOURS) * rng.uniform(0.7, 1.05)
            return draw_paper(rng, self._read(rng, "things")[..., :3], colour)
        rgba = self._read(rng, kind)
        if kind == "food" and rng.random() < 0.35:  # a roll, a sausage or a bar
            rgba = cv2.resize(rgba, (int(rng.uniform(22, 45)), 100), interpolation=cv2.INTER_AREA)
        return _dye_cutout(rgba, tone, rng.uniform(0.15, 0.4)) if rng.random() < 0.3 else rgba

    def _read(self, rng: Generator, kind: str) -> np.ndarray:
        path = self._files[kind][rng.integers(len(self._files[kind]))]
        return cv2.cvtColor(cv2.imread(str(path), cv2.IMREAD_UNCHANGED), cv2.COLOR_BGRA2RGBA)


def draw_paper(rng: Generator, picture: np.ndarray, colour: np.ndarray) -> np.ndarray:
    """A card, a note or a fan of them as RGBA, printed faintly with a picture."""
    height, width = _SHEET
    side = 2 * width
    fan = np.zeros((side, side, 4), np.uint8)
    spread, aspect = rng.uniform(3, 20), rng.uniform(0.8, 1.6)
    for index in range(rng.choice((1, 1, 2, 3, 5, 7))):
        sheet = np.dstack([_draw_sheet(rng, picture, colour), np.full(_SHEET, np.uint8(255))])
        linear = cv2.getRotationMatrix2D((0, 0), index * spread + rng.normal(0, 3), 0.9)[:, :2] * (1, aspect)
        matrix = np.column_stack([linear, side / 2 - linear @ (0.1 * width, height / 2)])
        turned = cv2.warpAffine(sheet, matrix, (side, side), flags=cv2.INTER_NEAREST)
        fan = np.where(turned[..., 3:] > 0, turned, fan)
    left, top, width, height = cv2.boundingRect(fan[..., 3].copy())
    return fan[top : top + height, left : left + width]


def _draw_sheet(rng: Generator, picture: np.ndarray, colour: np.ndarray) -> np.ndarray:
    height, width = _SHEET
    sheet = cv2.resize(picture, (width, height), interpolation=cv2.INTER_AREA)
    for _ in range(rng.integers(4)):
        origin = int(rng.integers(width - 30)), int(rng.integers(12, height))
        cv2.putText(sheet, str(rng.integers(10, 100_000)), origin, 0, rng.uniform(0.3, 0.7), (30, 30, 30))
    if rng.random() < 0.5:
        cv2.rectangle(sheet, (0, 0), (width, height), (230, 230, 230), int(rng.integers(4, 14)))
    sheet = dye(sheet, np.ones(_SHEET, bool), colour * rng.uniform(0.88, 1.05), rng.uniform(0.03, 0.22))
    folds = cv2.resize(rng.normal(1, 0.07, (2, 5)), (width, height))[..., None]
    shaded = np.uint8((sheet * folds).clip(0, 255))
    return cv2.rectangle(shaded, (0, 0), (width - 1, height - 1), (colour * rng.uniform(0.6, 1)).tolist())


def _dye_cutout(rgba: np.ndarray, colour: np.ndarray, contrast: float) -> np.ndarray:
    return np.dstack([dye(rgba[..., :3].copy(), rgba[..., 3] > 0, colour, contrast), rgba[..., 3]])


def _face_size(label: np.ndarray) -> float:
    """The side of a square as large as the largest face, within the sizes that suit a held thing."""
    areas = cv2.connectedComponentsWithStats(label & FACE)[2][1:, cv2.CC_STAT_AREA]
    return float(np.clip(np.sqrt(areas.max(initial=0)), 30, 0.22 * len(label)))


def _place(
    rng: Generator, rgba: np.ndarray, centre: np.ndarray, size: float, shape: tuple[int, ...]
) -> tuple[np.ndarray, np.ndarray]:
    """A cut-out at any angle, with `size` as its longer side, as an image of this shape and a mask."""
    scale = size / max(rgba.shape[:2])
    rgba = cv2.resize(rgba, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA)
    linear = cv2.getRotationMatrix2D((0, 0), rng.uniform(0, 360), 1)[:, :2]
    matrix = np.column_stack([linear, centre - linear @ np.array(rgba.shape[1::-1]) / 2])
    front = cv2.warpAffine(rgba[..., :3], matrix, shape[::-1], borderMode=cv2.BORDER_REPLICATE)
    if rng.random() < 0.3:  # held things move fast
        front = cv2.blur(front, tuple(rng.permutation([2, 5]).tolist()))
    return front, cv2.warpAffine(rgba[..., 3], matrix, shape[::-1]) > 127
