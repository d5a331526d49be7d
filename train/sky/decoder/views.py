"""The training views: whole photographs, and composites with what the sky segmenter gets wrong."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import cv2
import numpy as np
from numpy.random import Generator

from scenivid.perception.scene_layers import CELLS, PATCH
from sky import drawing as scenery
from sky.dataset import GROUND
from sky.decoder import drawing
from sky.decoder.features import SIZE, to_view
from sky.decoder.photos import Photograph
from sky.samples import (
    find_band,
    find_plainest,
    measure_cloudiness,
    measure_greenness,
    over,
    pick,
    place,
    random_crop,
)

UNKNOWN = 255
"""The label of a cell that teaches nothing."""
_CELL = PATCH // CELLS
_SOME_SKY = 0.005
"""The share of a photograph from which the segmenter has seen a sky in it."""
_FLYING = ("kite", "bird", "airplane", "frisbee")
_PALE_GROUND = ("skis", "snowboard", "surfboard")
"""COCO's classes that come with snow or surf."""
_TREES = 40


@dataclass(frozen=True, eq=False)
class View:
    """An image of `SIZE` with its masks."""

    rgba: np.ndarray
    """uint8. Alpha is 0 in the sky, and behind what stands in it."""
    kept: np.ndarray | float = 0.0
    """The opacity of what stands in the sky."""

    def label(self) -> np.ndarray:
        """Whether each cell shows some sky, and whether something stands in that: 0, 1 or `UNKNOWN`."""
        alpha = self.rgba[..., 3]
        sky, doubt, kept, faint = (
            np.float32(mask).reshape(SIZE[0] // _CELL, _CELL, -1, _CELL).mean((1, 3))
            for mask in np.broadcast_arrays(alpha < 50, alpha < 215, self.kept > 0.3, self.kept > 0.05)
        )
        is_sky = np.select([sky > 0.2, doubt == 0], [1, 0], UNKNOWN)
        is_kept = np.select([(kept > 0.1) & (sky > 0.2), faint == 0], [1, 0], UNKNOWN)
        return np.dstack([is_sky, is_kept]).astype(np.uint8)


def has_sky(photograph: Photograph) -> bool:
    """Whether the segmenter sees a sky in it, rightly or not."""
    return bool(np.mean(photograph.segment()[..., 0] > 0.3) > _SOME_SKY)


def view_whole(photograph: Photograph) -> View:
    """A photograph as it is. What COCO has boxed as flying stands in its sky."""
    rgba, kept = to_view(photograph.read_labelled()), np.zeros(SIZE, np.float32)
    for kind, *corners in photograph.boxes:
        left, top, right, bottom = np.rint(np.multiply(corners, SIZE[::-1] * 2)).astype(int)
        box = np.s_[top : bottom + 1, left : right + 1]
        if kind in _FLYING:  # a large box holds plain sky too
            kept[box] = 1 if max(right - left, bottom - top) < 2 * PATCH else 0.1
    return View(rgba, kept)


class Composer:
    """Draws composites. The same things are drawn before the sky and the ground, so no edge tells a label."""

    def __init__(self, photographs: Sequence[Photograph]) -> None:
        self._skyless = [one for one in photographs if not has_sky(one)]
        self._pale = [one for one in photographs if any(box[0] in _PALE_GROUND for box in one.boxes)]
        with_sky = [
            one for one in photographs if has_sky(one) and not any(b[0] in _FLYING for b in one.boxes)
        ]
        self._outdoors = [one.read_labelled() for one in with_sky]
        self._wide = [rgba for rgba in self._outdoors if np.mean(rgba[::4, ::4, 3] < 128) > 0.3]
        cloudy = sorted(self._wide, key=measure_cloudiness)[len(self._wide) // 2 :]
        self._skies = [band for rgba in cloudy if len(band := find_band(rgba, sky=True)) >= 70]
        grounds = [band for rgba in self._outdoors if len(band := find_band(rgba, sky=False)) >= 100]
        self._greens = sorted(grounds, key=measure_greenness)[-_TREES:]
        rng = np.random.default_rng(0)
        self._trees = [
            scenery.tree(rng, green[..., :3] if rng.random() < 0.7 else None) for green in self._greens
        ]

    def __call__(self, rng: Generator) -> View:
        shares = {
            self._house: 0.22,
            self._bleached: 0.1,
            self._outdoor: 0.11,
            self._plain: 0.09,
            self._snow_or_surf: 0.08,
            self._lake: 0.05,
            self._parasol: 0.04,
            self._rainbow: 0.1,
            self._smoke: 0.11,
            self._night: 0.05,
            self._kites: 0.05,
        }
        view = list(shares)[rng.choice(len(shares), p=list(shares.values()))](rng)
        view.rgba[..., :3] = _film(rng, view.rgba[..., :3])
        return view

    def _house(self, rng: Generator) -> View:
        plaster = find_plainest(pick(rng, self._skyless).read_labelled())
        behind = self._sky(rng) if rng.random() < 0.6 else self._landscape(rng)
        rgba = over(behind, drawing.house(rng, SIZE, plaster))
        if rng.random() < 0.7:
            front = random_crop(rng, pick(rng, self._greens if rng.random() < 0.5 else self._outdoors), SIZE)
            outline = np.minimum(scenery.outline(rng, SIZE), front[..., 3])
            front[..., 3] = np.roll(outline, drop := int(SIZE[0] * rng.uniform(0.1, 0.5)), 0)
            front[:drop, :, 3] = 0
            rgba = over(rgba, front)
        return View(self._add_trees(rng, rgba))

    def _bleached(self, rng: Generator) -> View:
        """Real buildings and land, whitewashed, before other clouds."""
        land = random_crop(rng, pick(rng, self._outdoors), SIZE)
        grey = land[..., :3].mean(2, keepdims=True)
        pale = np.minimum(1, (grey / rng.uniform(110, 220))) ** rng.uniform(0.4, 1) * rng.uniform(205, 255)
        land[..., :3] = (pale + (land[..., :3] - grey) * rng.uniform(0, 0.4)).clip(0, 255)
        land[..., 3] = cv2.erode(land[..., 3], np.ones((2, 2), np.uint8))  # hides the old sky's fringe
        return View(self._add_trees(rng, over(self._sky(rng), land)))

    def _outdoor(self, rng: Generator) -> View:
        rgba = random_crop(rng, pick(rng, self._outdoors), SIZE) if rng.random() < 0.8 else self._sky(rng)
        if rng.random() < 0.3:  # a blank sky, as most phones film a grey day
            rgba = over(np.dstack([scenery.plain_sky(rng, SIZE), np.zeros(SIZE, np.uint8)]), rgba)
        return View(self._add_trees(rng, rgba))

    def _plain(self, rng: Generator) -> View:
        """A photograph without sky, or the half of it around its plainest part."""
        rgba = pick(rng, self._skyless).read_labelled()
        if rng.random() < 0.3:
            rgba = find_plainest(rgba)
        rgba = random_crop(rng, rgba, SIZE)
        rgba[..., 3] = GROUND
        return View(rgba)

    def _snow_or_surf(self, rng: Generator) -> View:
        rgba = random_crop(rng, pick(rng, self._pale).read_labelled(), SIZE)
        if rng.random() < 0.5:
            return View(rgba)
        rgba[..., 3] = np.minimum(rgba[..., 3], scenery.outline(rng, SIZE))
        return View(over(self._sky(rng), rgba))

    def _lake(self, rng: Generator) -> View:
        rgba, shore = self._landscape(rng), int(SIZE[0] * rng.uniform(0.3, 0.6))
        rgba[:shore] = cv2.resize(rgba, (SIZE[1], shore), interpolation=cv2.INTER_AREA)
        rgba[shore:, :, :3] = scenery.reflection(rng, np.ascontiguousarray(rgba[..., :3]), shore)[shore:]
        rgba[shore:, :, 3] = GROUND
        return View(rgba)

    def _parasol(self, rng: Generator) -> View:
        return View(over(random_crop(rng, pick(rng, self._outdoors), SIZE), drawing.parasol(rng, SIZE)))

    def _rainbow(self, rng: Generator) -> View:
        rgba = self._landscape(rng)
        rgba[..., :3] = rgba[..., :3] * rng.uniform(0.75, 1)
        return View(rgba, drawing.add_rainbow(rng, rgba[..., :3]))

    def _smoke(self, rng: Generator) -> View:
        land = self._landscape(rng)
        column = rng.integers(SIZE[1])
        rgba = land.copy()
        opacity = drawing.add_smoke(rng, rgba[..., :3], (column, np.sum(land[:, column, 3] < 128) + 10.0))
        is_seen = cv2.blur(cv2.absdiff(rgba, land).max(2), (9, 9)) > 12
        return View(over(rgba, land), np.where(is_seen, opacity, np.minimum(opacity, 0.1)))

    def _night(self, rng: Generator) -> View:
        land = self._landscape(rng)
        land[..., :3] = land[..., :3] * (np.array([0.7, 0.8, 1]) * rng.uniform(0.2, 0.7) ** 2)
        if rng.random() < 0.25:
            return View(land)
        rgba = land.copy()
        sparks = drawing.add_fireworks(rng, rgba[..., :3])
        return View(over(rgba, land), sparks)

    def _kites(self, rng: Generator) -> View:
        rgba = self._landscape(rng)
        return View(rgba, drawing.add_kites(rng, rgba[..., :3]))

    def _landscape(self, rng: Generator) -> np.ndarray:
        return random_crop(rng, pick(rng, self._wide), SIZE)

    def _sky(self, rng: Generator) -> np.ndarray:
        if rng.random() < 0.75:
            return random_crop(rng, pick(rng, self._skies), SIZE)
        return np.dstack([scenery.plain_sky(rng, SIZE), np.zeros(SIZE, np.uint8)])

    def _add_trees(self, rng: Generator, rgba: np.ndarray) -> np.ndarray:
        for _ in range(rng.choice(3, p=(0.5, 0.3, 0.2))):
            tall = rng.uniform(0.6, 1.8)
            rgba = over(rgba, place(rng, pick(rng, self._trees), SIZE, tall, max(1.05, tall * 0.7)))
        if rng.random() < 0.15:
            scenery.add_wires(rng, rgba)
        return rgba


def _film(rng: Generator, rgb: np.ndarray) -> np.ndarray:
    """Vary the exposure, the white balance and the sharpness, and compress."""
    exposed = rgb * np.exp(rng.normal(0.02, 0.1) + rng.normal(0, 0.02, 3), dtype=np.float32)
    softened = cv2.convertScaleAbs(cv2.GaussianBlur(exposed, (0, 0), rng.uniform(0.2, 0.7)))
    quality = [cv2.IMWRITE_JPEG_QUALITY, int(rng.integers(75, 100))]
    return cv2.imdecode(cv2.imencode(".jpg", softened, quality)[1], cv2.IMREAD_COLOR)
