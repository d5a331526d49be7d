"""Finds the eyes and noses of pets with the scene model: roughly on a whole animal, and then in close-ups."""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property
from itertools import combinations

import cv2
import numpy as np

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import luma_of
from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.geometry import Array, View, map_points, sample_at
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import resize
from scenivid.perception.scene_layers import PATCH
from scenivid.perception.scene_model import PET_EYE, PET_NOSE, SceneModel

HEAD_FEATURES = 3
"""Two eyes and a nose."""
LIKELY = 0.65
"""The confidence that a feature needs if it is being followed, or is an eye on a known head."""
_SURE = 0.96
"""The confidence that any other feature needs."""
_SMALLEST_RADIUS = {PET_EYE: 3.0, PET_NOSE: 5.0}
"""In pixels. A smaller feature has no room for an iris or for nostrils."""
_HEAD_RADII = 9
"""The distance, in radii of a feature, within which others belong to its head."""
_MOST_ANIMALS = 3
"""Number of separate animals that are searched, largest first. It limits the time that a herd takes."""
_SMALLEST_ANIMAL = 0.01
"""Share of the frame. The eyes of a smaller animal are too small to be drawn."""
_SEARCH_MARGIN = 0.06
"""Around an animal, as a share of its size."""
_ANIMAL_PATCHES = 18 * 18
_HEAD_PATCHES = 13 * 13
_CANDIDATE = 0.6
"""The value from which a place in the search gets a close-up. Only the search sees enough of the head to tell
an eye from a dark corner of the mouth."""
_THIRD_EYE = 0.9
"""The same beside two known eyes. Such an eye must be another animal's."""
_NOSE_MARGIN = 1.3
"""The factor on the first close-up of a nose. One that is too close takes a nostril for the nose."""
_MOST_CANDIDATES = 6
"""For each animal and kind of feature."""
_CLOSE_SIDE = 8 * PATCH
_CLOSE_RADII = 6.8
"""Side of a close-up in pixels, and in radii of the feature. The model was trained on those."""
_CONTOUR_POINTS = 40
_EDGE_PLACE = 0.92
_EDGE_SPREAD = 0.13
"""Where the filmed edge is expected, and its standard deviation, relative to the model's outline."""
_FAINT_EDGE = 0.02
"""The relative rise of the luma, in one step along a ray, below which an edge hardly counts."""
_HARMONICS = 4
"""Of an outline's deviation from an ellipse. They keep a flat lid or a triangle, but no bumps."""
_ANGLES = np.arange(_CONTOUR_POINTS) * 2 * np.pi / _CONTOUR_POINTS
_DIRECTIONS = np.column_stack([np.cos(_ANGLES), np.sin(_ANGLES)])


@dataclass(frozen=True, eq=False)
class Outline:
    """The shape of an eye, with its rim, or of a nose."""

    points: Array
    """In pixels of the frame, [n, 2]. The points of all outlines correspond, so they can be blended."""

    @classmethod
    def circle(cls, centre: Array, radius: float) -> Outline:
        """A round one."""
        return cls(centre + radius * _DIRECTIONS)

    @cached_property
    def centre(self) -> Array:
        """The mean of the points."""
        return np.asarray(self.points.mean(0))

    @cached_property
    def radii(self) -> tuple[float, float]:
        """Half of the length and half of the breadth."""
        short, long = np.sqrt(2 * np.linalg.eigvalsh(np.cov(self.points.T, bias=True)).clip(0))
        return float(long), float(short)

    @property
    def radius(self) -> float:
        """Half of the length, which a blink doesn't change."""
        return self.radii[0]

    def shares_head(self, other: Outline) -> bool:
        """Whether both may belong to one head."""
        return math.dist(self.centre, other.centre) < _HEAD_RADII * (self.radius + other.radius) / 2

    def overlaps(self, other: Outline) -> bool:
        """Whether both are too close to be separate features."""
        return math.dist(self.centre, other.centre) < 0.7 * (self.radius + other.radius)


@dataclass(frozen=True, eq=False)
class Sighting:
    """A feature in one frame."""

    kind: int
    """`PET_EYE` or `PET_NOSE`."""
    outline: Outline
    confidence: float
    """0..1."""

    def reaches(self, confidence: float) -> bool:
        """Whether it has this confidence, and is large enough to be drawn."""
        return self.confidence >= confidence and self.outline.radius >= _SMALLEST_RADIUS[self.kind]


Check = Callable[[Outline], bool]
"""Whether a feature may be there."""


def find_animals(animals: Plane) -> list[Array]:
    """The boxes of the largest animals in a matte: left, top, right and bottom as fractions of the frame."""
    _, _, stats, _ = cv.connectedComponentsWithStats((animals > 0.5).view(np.uint8))
    largest = sorted(stats[1:].tolist(), key=lambda row: -row[cv2.CC_STAT_AREA])[:_MOST_ANIMALS]
    boxes = []
    for left, top, width, height, area in largest:
        if area >= _SMALLEST_ANIMAL * animals.size:
            margin = _SEARCH_MARGIN * max(width, height)
            box = np.array([left - margin, top - margin, left + width + margin, top + height + margin])
            boxes.append((box / np.tile(animals.shape[::-1], 2)).clip(0, 1))
    return boxes


def find_new(
    model: SceneModel, frame: Canvas, animals: list[Array], known: list[Sighting], is_on_animal: Check
) -> list[Sighting]:
    """The features within the boxes of `find_animals`, but for those that are known."""
    found = list(known)

    def confirm(box: Array, patches: int, eye_confidence: float) -> None:
        for candidate in _search(model, frame, box, patches):
            if _has_room(candidate, found) and is_on_animal(candidate.outline):
                confidence = eye_confidence if candidate.kind == PET_EYE else _SURE
                seen = _look_closely(model, frame, candidate, confidence)
                if seen and _has_room(seen, found) and is_on_animal(seen.outline):
                    found.append(seen)

    for animal in animals:
        confirm(animal * np.tile(frame.size[::-1], 2), _ANIMAL_PATCHES, _SURE)
    # One drawn eye beside an undrawn one looks wrong, so the rest of a head gets a closer search.
    searched: list[Outline] = []
    for outline in [one.outline for one in found]:
        is_complete = sum(outline.shares_head(one.outline) for one in found) >= HEAD_FEATURES
        if not is_complete and not any(map(outline.shares_head, searched)):
            searched.append(outline)
            confirm(_head_box(outline), _HEAD_PATCHES, LIKELY)
    return found[len(known) :]


def measure(model: SceneModel, frame: Canvas, kind: int, near: Outline) -> Sighting | None:
    """The feature in a close-up of where it is expected; None if it isn't there, or is a shut eye."""
    view = View.square(near.centre, _CLOSE_RADII * near.radius, _CLOSE_SIDE)
    rgb = view.read(frame)
    cells = model(rgb)[kind]
    cover = cv.resize(cells, view.size, interpolation=cv2.INTER_CUBIC)
    count, parts, _, centres = cv.connectedComponentsWithStats((cover > 0.5).view(np.uint8))
    if count < 2:
        return None
    nearest = 1 + np.linalg.norm(centres[1:] - _CLOSE_SIDE / 2, axis=1).argmin()
    inside = (parts == nearest).astype(np.float32)
    outline = Outline(map_points(view.matrix, _trace(inside, luma_of(rgb))))
    confidence = float((cells * (resize(inside, cells.shape) > 0)).max())
    return Sighting(kind, outline, confidence) if outline.overlaps(near) else None


def fits_head(model: SceneModel, frame: Canvas, seen: Sighting) -> bool:
    """Whether a search of the whole head finds this feature too."""
    candidates = _search(model, frame, _head_box(seen.outline), _HEAD_PATCHES)
    return any(one.kind == seen.kind and one.outline.overlaps(seen.outline) for one in candidates)


def _head_box(outline: Outline) -> Array:
    reach = _HEAD_RADII * outline.radius
    return np.concatenate([outline.centre - reach, outline.centre + reach])


def _has_room(new: Sighting, known: list[Sighting]) -> bool:
    """Whether its place is free. A nose also needs an eye that has none, as pads and mouths resemble it."""
    if any(new.outline.overlaps(one.outline) for one in known):
        return False
    eyes = [one.outline for one in known if one.kind == PET_EYE and one.outline.shares_head(new.outline)]
    if new.kind == PET_EYE:
        is_on_face = any(_is_on_face(new.outline, *pair) for pair in combinations(eyes, 2))
        return len(eyes) < 2 or (new.confidence >= _THIRD_EYE and not is_on_face)
    noses = [one.outline for one in known if one.kind == PET_NOSE]
    return any(not any(map(eye.shares_head, noses)) for eye in eyes)


def _is_on_face(outline: Outline, one: Outline, other: Outline) -> bool:
    """Whether an outline lies on the face that has these two eyes, as a nostril does."""
    return math.dist(outline.centre, (one.centre + other.centre) / 2) < math.dist(one.centre, other.centre)


def _look_closely(
    model: SceneModel, frame: Canvas, candidate: Sighting, confidence: float
) -> Sighting | None:
    """The feature, if it reaches this confidence. The first close-up only finds the size of the second."""
    radius = candidate.outline.radius * (_NOSE_MARGIN if candidate.kind == PET_NOSE else 1)
    rough = measure(model, frame, candidate.kind, Outline.circle(candidate.outline.centre, radius))
    seen = rough and measure(model, frame, candidate.kind, rough.outline)
    return seen if seen and seen.reaches(confidence) else None


def _search(model: SceneModel, frame: Canvas, box: Array, patches: int) -> list[Sighting]:
    """The likeliest features within a box of pixels. Their outlines are rough circles."""
    width, height = box[2:] - box[:2]
    scale = math.sqrt(patches / (width * height))
    size = PATCH * max(round(scale * height), 1), PATCH * max(round(scale * width), 1)
    maps = model(View.over(box, size).read(frame))
    cells = View.over(box, (maps.shape[1], maps.shape[2]))
    found = []
    for kind in PET_EYE, PET_NOSE:
        count, parts = cv.connectedComponents((maps[kind] > _CANDIDATE / 2).view(np.uint8), connectivity=4)
        candidates = []
        for part in range(1, count):
            weights = maps[kind] * (parts == part)
            centre = map_points(cells.matrix, _measure_moments(weights)[0])
            radius = cells.scale * math.sqrt(weights.sum() / weights.max() / np.pi)
            candidates.append(Sighting(kind, Outline.circle(centre, radius), float(weights.max())))
        found += sorted(candidates, key=lambda one: -one.confidence)[:_MOST_CANDIDATES]
    return [one for one in found if one.confidence >= _CANDIDATE]


def _trace(inside: Plane, luma: Plane) -> Array:
    """The smoothed outline of a mask, by rays that are evenly spaced where its ellipse is a circle.

    The model's masks are too round, so each ray ends where the dark rim gives way to lighter fur, if it does.
    """
    centre, covariance = _measure_moments(inside)
    variances, axes = np.linalg.eigh(covariance + np.eye(2) / 12)  # a pixel has this variance itself
    rays = _DIRECTIONS @ (axes * 2 * np.sqrt(variances)) @ axes.T
    steps, step = np.linspace(0, 1.6, 48, retstep=True)
    places = centre + rays[:, None] * steps[:, None]
    rough = step * (sample_at(inside, places).sum(1, keepdims=True) - 0.5).clip(1)
    expected = np.exp(-0.5 * ((steps / rough - _EDGE_PLACE) / _EDGE_SPREAD) ** 2)
    rise = np.gradient(np.log(sample_at(gaussian_blur(luma, 1.2), places) + 0.1), axis=1).clip(0)
    weights = expected * (_FAINT_EDGE**2 + rise**2)
    lengths = (weights * steps).sum(1) / weights.sum(1)
    smooth = np.fft.irfft(np.fft.rfft(lengths)[: _HARMONICS + 1], _CONTOUR_POINTS)
    return np.asarray(centre + rays * smooth[:, None])


def _measure_moments(weights: Plane) -> tuple[Array, Array]:
    """The centre and the covariance of x and y."""
    moments = cv.moments(weights)
    centre = np.array([moments["m10"], moments["m01"]])
    covariance = np.array([[moments["mu20"], moments["mu11"]], [moments["mu11"], moments["mu02"]]])
    return centre / moments["m00"], covariance / moments["m00"]
