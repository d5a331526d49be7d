"""Random views of the labelled pets: wide ones, in which features are searched for, and close-ups."""

from __future__ import annotations

from pathlib import Path

import cv2
import numpy as np
from numpy.random import Generator

from pets.labels import KINDS, Feature, Photograph
from scenivid.imaging.geometry import View, map_points, rotation
from scenivid.perception.scene_layers import CELLS, PATCH
from scenivid.training.segmenter.samples import as_poor_footage, degrade

_CLOSE_SIDE = 8 * PATCH
_WIDE_SIDE = 14 * PATCH
_LONGEST_BLUR = {_CLOSE_SIDE: 24, _WIDE_SIDE: 9}
"""In pixels, by the side of the view."""
_SMALLEST_RADIUS = 5
"""In pixels of a view. A smaller feature is labelled with a disc of this size, so that it fills a cell."""
_SHUT_BELOW = 0.25
"""The fraction of its height below which a narrowed eye counts as shut."""
_OPENINGS = (0.03, 0.08, 0.13, 0.18, 0.4, 0.55, 0.7)
"""The fractions to which eyes are narrowed. Few of the photographs show shut or narrow eyes."""


class Views:
    """Composes uint8 RGB views. Their labels are the masks of `read_masks`, averaged over each cell."""

    def __init__(self, photographs: list[Photograph], data: Path, out: Path) -> None:
        self._images = {one: (one.read(), one.read_masks(out)) for one in photographs}
        self._features = [(one, feature) for one in photographs for feature in one.features]
        self._faces = sorted(data.glob("people/faces/*.jpg"))

    def compose_close(self, rng: Generator) -> tuple[np.ndarray, np.ndarray]:
        """A close-up of a feature, of the fur and ears around it, or of a person's face."""
        if rng.random() < 0.06:
            return self._compose_person(rng, _CLOSE_SIDE, 0.3)
        photograph, feature = self._features[rng.integers(len(self._features))]
        radius = feature.radius * (0.2 if feature.kind == "fur" else 1)
        miss = 5 if feature.kind == "fur" or rng.random() < 0.2 else 0.45
        centre = feature.centre + rng.normal(0, miss * radius, 2)
        side = radius * 6.5 * np.exp(rng.normal(0, 0.25))
        if feature.kind == "nose" and rng.random() < 0.3:  # a dark mouth resembles a small nose
            centre[1] += rng.uniform(1.5, 3.2) * radius
            side *= rng.uniform(0.45, 1)
        return self._compose(rng, photograph, centre, side, _CLOSE_SIDE)

    def compose_wide(self, rng: Generator) -> tuple[np.ndarray, np.ndarray]:
        """A head, a whole animal, or a person's face."""
        if rng.random() < 0.06:
            return self._compose_person(rng, _WIDE_SIDE, 1)
        photograph, feature = self._features[rng.integers(len(self._features))]
        longest = max(self._images[photograph][0].shape)
        side = min(feature.radius * np.exp(rng.uniform(np.log(14), np.log(70))), 1.2 * longest)
        centre = feature.centre + rng.uniform(-0.35, 0.35, 2) * side
        return self._compose(rng, photograph, centre, side, _WIDE_SIDE)

    def _compose_person(self, rng: Generator, pixels: int, share: float) -> tuple[np.ndarray, np.ndarray]:
        rgb = cv2.imread(str(self._faces[rng.integers(len(self._faces))]), cv2.IMREAD_COLOR_RGB)
        side = round(share * min(rgb.shape[:2]))
        top, left = (round(rng.uniform(0.2, 0.8) * (extent - side)) for extent in rgb.shape[:2])
        crop = cv2.resize(rgb[top : top + side, left : left + side], (pixels, pixels))
        cells = pixels * CELLS // PATCH
        return degrade(rng, crop), np.zeros((cells, cells, 3), np.uint8)

    def _compose(
        self, rng: Generator, photograph: Photograph, centre: np.ndarray, side: float, pixels: int
    ) -> tuple[np.ndarray, np.ndarray]:
        rgb, masks = self._images[photograph]
        roll = rng.normal(0, 0.3) if rng.random() < 0.85 else rng.uniform(-np.pi, np.pi)
        view = View.square(centre, side, 2 * pixels, roll, mirror=rng.random() < 0.5)
        points = map_points(view.matrix, np.dstack(np.indices(view.size)[::-1]))
        opening = rng.choice(_OPENINGS) if rng.random() < 0.25 else 1
        for feature in photograph.features:
            if feature.kind == "eye":
                points = _narrow(points, feature, opening)
        image = _sample(rgb, points, cv2.BORDER_REPLICATE)
        label = _sample(masks, (points + 0.5) * len(masks) / len(rgb) - 0.5, cv2.BORDER_CONSTANT)
        smallest = _SMALLEST_RADIUS * side / pixels
        for feature in photograph.features:
            if feature.kind in KINDS and feature.radius < smallest:
                is_inside = np.linalg.norm(points - feature.centre, axis=2) < smallest
                label[is_inside, KINDS.index(feature.kind)] = 255
        if opening < _SHUT_BELOW:
            label[..., KINDS.index("eye")] = 0
        if rng.random() < 0.25:
            image = _dye_nose(rng, image, label[..., KINDS.index("nose")])
        image = cv2.resize(image, (pixels, pixels), interpolation=cv2.INTER_AREA)
        if rng.random() < 0.2:
            image = _blur_by_motion(rng, image, _LONGEST_BLUR[pixels])
        if rng.random() < 0.1:  # other colours of eyes and fur
            image = np.ascontiguousarray(image[..., rng.permutation(3)])
        if rng.random() < 0.2:
            image = as_poor_footage(rng, image)
        cells = pixels * CELLS // PATCH
        return degrade(rng, image), cv2.resize(label, (cells, cells), interpolation=cv2.INTER_AREA)


def _narrow(points: np.ndarray, eye: Feature, opening: float) -> np.ndarray:
    """Move the points at which a photograph is sampled so that the fur closes over an eye."""
    across, down = np.moveaxis((points - eye.centre) / eye.radius, 2, 0)
    shift = np.sign(down) * np.interp(abs(down), (0, 0.8 * opening, 2.6), (0, 0.8 * (1 - opening), 0))
    shift *= np.interp(abs(across), (1, 2), (1, 0))
    return points + np.dstack([np.zeros_like(shift), shift * eye.radius])


def _dye_nose(rng: Generator, rgb: np.ndarray, nose: np.ndarray) -> np.ndarray:
    """Make a nose brown or pink, since most are black."""
    share = cv2.GaussianBlur(nose, (0, 0), 2)[..., None] / 255
    tint = rng.uniform(0.3, 1) * np.array([150, rng.uniform(60, 90), rng.uniform(45, 90)])
    return np.uint8(rgb + share * tint * (1 - rgb / 255))


def _blur_by_motion(rng: Generator, rgb: np.ndarray, longest: float) -> np.ndarray:
    reach = rng.uniform(0.15, 0.5) * longest
    end = reach * rotation(rng.uniform(0, np.pi))[0]
    middle = round(reach) + 1
    kernel = np.zeros((2 * middle + 1, 2 * middle + 1), np.float32)
    cv2.line(kernel, np.int32(middle - end).tolist(), np.int32(middle + end).tolist(), 1)
    return cv2.filter2D(rgb, -1, kernel / kernel.sum())


def _sample(image: np.ndarray, points: np.ndarray, border: int) -> np.ndarray:
    return cv2.remap(image, np.float32(points), None, cv2.INTER_LINEAR, borderMode=border)
