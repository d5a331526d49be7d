"""The layer that draws the eyes, noses and mouths of pets. scenivid/README.md lists its steps."""

from __future__ import annotations

import math
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

import cv2
import numpy as np

from scenivid.anime.drawing.exposure import expose
from scenivid.anime.faces.cel import Cel
from scenivid.anime.pets.eyes import EyeLook, draw_eye, measure_eye
from scenivid.anime.pets.muzzle import MOUTH_GRID, draw_mouth, draw_nose, measure_nose
from scenivid.anime.pets.patches import GRID
from scenivid.effects.scene import Scene
from scenivid.imaging.geometry import Array, View, invert, lerp, map_points, rotation, sample_at, warp_affine
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import ramp
from scenivid.motion.handover import approach_share
from scenivid.perception.pets.finding import Outline, find_animals
from scenivid.perception.pets.tracking import PetFeature, PetTracks, track_pets
from scenivid.perception.scene_model import PET_EYE, SceneModel

_COLOUR_S = 0.4
_GAZE_S = 0.08
_ROLL_S = 0.15
"""Time constants of a feature's paint, its pupil and its tilt."""
_UNEQUAL = (1.0, 0.7)
"""The ratios of two eyes' sizes at which the larger one is fully enlarged, and not at all."""


@dataclass(frozen=True, eq=False)
class PetLook:
    """How one feature is drawn."""

    roll: float
    """The tilt of the head, in radians."""
    inside: EyeLook | Array
    """For a nose, the RGB of its paint."""


class Pets:
    """Redraws the eyes and the nose of each animal in `Scene.matte`, over what the style drew."""

    def __init__(self, strength: float, model: SceneModel | None) -> None:
        """
        Args:
            strength: goes from the filmed size of the eyes, 0, to the enlarged one, 1.
            model: without it, nothing is drawn.
        """
        self._strength = strength
        self._model = model
        self._tracks = PetTracks()
        self._looks: dict[int, PetLook] = {}

    def __call__(self, scene: Scene, /) -> None:
        if self._model is None or scene.matte is None:
            return
        animals = scene.matte.animals
        boxes = find_animals(animals)
        with ExitStack() as stack:
            with scene.turn.in_order("pets"):
                if scene.cut:
                    self._tracks = PetTracks()
                    self._looks = {}
                if not boxes and not self._tracks.features:
                    self._tracks = replace(self._tracks, time_s=float(scene.time_s))
                    return
                local = stack.enter_context(scene.on_host())
                self._update(local, self._model, animals, boxes)
                drawn = [one for one in self._tracks.features if one.opacity]
                looks = self._looks
            for feature in sorted(drawn, key=lambda one: one.kind == PET_EYE):
                self._draw(local, feature, drawn, looks, animals)
                scene.applied("faces")

    def state(self) -> object:
        return self._tracks, self._looks

    def restore(self, state: Any, /) -> None:
        self._tracks, self._looks = state

    def _update(self, scene: Scene, model: SceneModel, animals: Plane, boxes: list[Array]) -> None:
        time_s = float(scene.time_s)
        elapsed_s = self._tracks.elapsed_until(time_s)
        check = partial(_is_on_animal, scene, animals)
        self._tracks = track_pets(self._tracks, model, scene.displayed, scene.motion, time_s, boxes, check)
        features = self._tracks.features
        looks = {}
        for feature in features:
            look = self._looks.get(feature.number)
            if look is None or (feature.is_visible and not scene.handover.flash):
                look = _update_look(look, scene, feature, _measure_roll(feature, features), elapsed_s)
            looks[feature.number] = look
        self._looks = looks

    def _draw(
        self,
        scene: Scene,
        feature: PetFeature,
        drawn: Sequence[PetFeature],
        looks: dict[int, PetLook],
        animals: Plane,
    ) -> None:
        look = looks[feature.number]
        matrix, outline = _place(feature.outline, look.roll)
        colour = 1.0 if scene.light is None else np.asarray(scene.light.colour).item()
        cel = Cel(scene.result, _to_plane(scene, scene.result.size), colour).through(matrix)
        if isinstance(look.inside, EyeLook):
            other = _find_eyes(feature, drawn)[-1]  # itself, if it is the only one
            beside = looks[other.number].inside
            assert isinstance(beside, EyeLook)
            strength = self._strength * _limit_enlargement(feature, other)
            draw_eye(cel, outline, look.inside.paired_with(beside), strength, feature.opacity)
            return
        mouth = MOUTH_GRID.then(matrix)
        on_matte = mouth.then(_to_plane(scene, animals.shape))
        is_fur = warp_affine(animals, on_matte.matrix, mouth.size, cv2.BORDER_CONSTANT)
        draw_mouth(cel, mouth.read_luma(scene.displayed), is_fur, feature.opacity)
        draw_nose(cel, outline, look.inside, _read_patch(scene, matrix), feature.opacity)


def _update_look(
    before: PetLook | None, scene: Scene, feature: PetFeature, roll: float, elapsed_s: float
) -> PetLook:
    if before is not None:
        roll = float(lerp(before.roll, roll, approach_share(elapsed_s, _ROLL_S)))
    matrix, outline = _place(feature.measured, roll)
    rgb = _read_patch(scene, matrix)
    old = None if before is None else before.inside
    paint_share = approach_share(elapsed_s, _COLOUR_S)
    if feature.kind == PET_EYE:
        eye = measure_eye(rgb, outline)
        gaze_share = approach_share(elapsed_s, _GAZE_S)
        return PetLook(roll, old.blend(eye, paint_share, gaze_share) if isinstance(old, EyeLook) else eye)
    paint = measure_nose(rgb, outline)
    return PetLook(roll, lerp(old, paint, paint_share) if isinstance(old, np.ndarray) else paint)


def _limit_enlargement(eye: PetFeature, other: PetFeature) -> float:
    """The share of its enlargement that an eye gets. The larger of two gets less, so that they match."""
    ratio = math.sqrt(math.prod(other.outline.radii) / math.prod(eye.outline.radii))
    return 1 - other.opacity * ramp(ratio, *_UNEQUAL)


def _find_eyes(feature: PetFeature, features: Sequence[PetFeature]) -> list[PetFeature]:
    """The eyes of a feature's head, at most two, the nearest first."""
    eyes = [one for one in features if one.kind == PET_EYE and one.outline.shares_head(feature.outline)]
    return sorted(eyes, key=lambda eye: math.dist(eye.outline.centre, feature.outline.centre))[:2]


def _measure_roll(feature: PetFeature, features: Sequence[PetFeature]) -> float:
    """The tilt of the line through the eyes; 0 unless the head shows both."""
    centres = sorted(eye.outline.centre.tolist() for eye in _find_eyes(feature, features))
    if len(centres) < 2:
        return 0.0
    left, right = centres
    return math.atan2(right[1] - left[1], right[0] - left[0])


def _place(outline: Outline, roll: float) -> tuple[Array, Array]:
    """The map from a feature's own coordinates to the displayed frame, and its outline in them."""
    matrix = np.column_stack([outline.radius * rotation(roll), outline.centre])
    return matrix, map_points(invert(matrix), outline.points)


def _read_patch(scene: Scene, matrix: Array) -> Array:
    """The source on `GRID`, with the exposure and the white balance of the drawing."""
    rgb = GRID.then(matrix).read(scene.displayed)
    if scene.light is None:
        return rgb
    return np.dstack([*np.asarray(expose(np.ascontiguousarray(np.moveaxis(rgb, 2, 0)), scene.light, 1.0))])


def _is_on_animal(scene: Scene, animals: Plane, outline: Outline) -> bool:
    """Whether an outline touches an animal, and lies within the frame, on no person and on no caption."""
    assert scene.matte is not None

    def sample(plane: Array) -> Array:
        return sample_at(plane, map_points(_to_plane(scene, plane.shape), outline.points))

    if not ((outline.centre >= 0) & (outline.centre < scene.display_size[::-1])).all():
        return False
    if scene.overlays is not None and sample(scene.overlays).mean() > 255 / 4:
        return False
    return bool(sample(animals).max() > 0.5 and sample(scene.matte.people).mean() < 0.5)


def _to_plane(scene: Scene, size: tuple[int, ...]) -> Array:
    """The map from the displayed frame to a plane of this height and width that covers it."""
    return invert(View.over((0, 0, *scene.display_size[::-1]), (size[0], size[1])).matrix)
