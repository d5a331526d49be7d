"""Follows the eyes and noses of pets along the flow, and measures each again when its image changes."""

from __future__ import annotations

import math
from dataclasses import dataclass, replace

import cv2
import numpy as np

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import Array, View, compose, follow_share, lerp, map_points
from scenivid.imaging.planes import Plane, cv
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.handover import USUAL_INTERVAL_S, approach_share
from scenivid.perception.pets.finding import (
    HEAD_FEATURES,
    LIKELY,
    Check,
    Outline,
    Sighting,
    find_new,
    fits_head,
    measure,
)
from scenivid.perception.scene_model import PET_NOSE, SceneModel

_SEARCH_S = 0.5
_SEARCH_COMPLETE_S = 1.5
"""Time between searches, and the same while each animal shows three features."""
_MEASURE_S = 0.6
"""Time after which a feature is measured although its image hasn't changed."""
_RETRY_S = 0.12
"""The same for one that wasn't found at the last attempt."""
_LOST_S = 0.5
"""Time for which a feature that isn't found is still followed. It outlasts a blink."""
_UNCHANGED = 0.9
"""The correlation with its image at the last measurement, below which a feature is measured again."""
_MATCHED = 0.7
"""The correlation from which that image corrects the flow."""
_PATCH_SIDE = 24
_PATCH_RADII = 3.0
"""Side of that image in its pixels, and in radii of the feature."""
_REACH = 6
"""Its pixels by which the flow may be wrong."""
_TURN_SHARE = 0.5
"""The share of the flow's rotation and zoom that is followed. Much of it comes from the jaw and the ears."""
_MOST_GROWTH = 1.6
"""If an unchanged feature is measured this much longer, the outline includes a marking of the fur."""
_REPEATED_WEIGHT = 0.4
"""The weight of a measurement of an unchanged image, which differs from the last one only by noise."""
_SLACK = 0.06
"""The model's noise, in radii. Smaller changes of an outline are ignored."""
_SETTLE_S = 0.05
"""Time constant with which the drawn outline follows a measurement."""
_APPEAR_S = 0.1
_VANISH_S = 0.06


@dataclass(frozen=True, eq=False)
class PetFeature:
    """One eye or nose through a shot."""

    number: int
    kind: int
    """As in `Sighting`."""
    outline: Outline
    """What is drawn. It approaches `measured`."""
    measured: Outline
    """The last measurement, carried to this frame."""
    patch: Plane
    """The luma around the feature when it was measured."""
    patch_matrix: Array
    """From its pixels to this frame's."""
    opacity: float
    is_visible: bool = True
    """False for an eye that is shut, and for whatever is covered or turned away."""
    measured_s: float = 0.0
    missing_s: float = 0.0
    """Times since the last attempt to measure it, and since the first of those that have failed."""


@dataclass(frozen=True, eq=False)
class PetTracks:
    """The features in a frame of a shot."""

    features: tuple[PetFeature, ...] = ()
    time_s: float | None = None
    """Of that frame; None before the first."""
    searched_s: float | None = None
    """Time since the last search."""
    count: int = 0
    """Number of features so far."""

    def elapsed_until(self, time_s: float) -> float:
        """The time to the next frame."""
        return time_s - self.time_s if self.time_s is not None and time_s > self.time_s else USUAL_INTERVAL_S


def track_pets(
    tracks: PetTracks,
    model: SceneModel,
    frame: Canvas,
    motion: PlaneMotion | None,
    time_s: float,
    animals: list[Array],
    is_on_animal: Check,
) -> PetTracks:
    """Advance to the next frame, which has square pixels. `animals` is the result of `find_animals`."""
    elapsed_s = tracks.elapsed_until(time_s)
    features: list[PetFeature] = []
    for feature in tracks.features:
        feature, correlation = _align(_carry(feature, motion, frame.size), frame)
        feature = _update(feature, model, frame, correlation < _UNCHANGED, elapsed_s, is_on_animal)
        is_gone = feature.kind == PET_NOSE and not feature.is_visible and not feature.opacity
        if feature.missing_s < _LOST_S and not is_gone and not _is_duplicate(feature, features):
            features.append(_settle(feature, elapsed_s))
    count = tracks.count
    searched_s = None if tracks.searched_s is None else tracks.searched_s + elapsed_s
    is_complete = sum(one.is_visible for one in features) >= HEAD_FEATURES * len(animals)
    if animals and (searched_s is None or searched_s >= (_SEARCH_COMPLETE_S if is_complete else _SEARCH_S)):
        searched_s = 0.0
        opacity = 1.0 if tracks.time_s is None else min(elapsed_s / _APPEAR_S, 1.0)
        known = [Sighting(one.kind, one.measured, 1.0) for one in features]
        for new in find_new(model, frame, animals, known, is_on_animal):
            patch = _read_patch(frame, new.outline)
            features.append(PetFeature(count, new.kind, new.outline, new.outline, *patch, opacity))
            count += 1
    return PetTracks(tuple(features), time_s, searched_s, count)


def _is_duplicate(feature: PetFeature, others: list[PetFeature]) -> bool:
    return any(one.kind == feature.kind and one.measured.overlaps(feature.measured) for one in others)


def _carry(feature: PetFeature, motion: PlaneMotion | None, size: tuple[int, int]) -> PetFeature:
    """Move a feature by the similarity that fits the flow around it."""
    if motion is None:
        return feature
    before = Outline.circle(feature.measured.centre, 2 * feature.measured.radius).points
    now = before
    for _ in range(3):  # the flow points backwards, so it is inverted by iteration
        now = before - motion.sample(now, size)
    old, new = (points @ (1, 1j) for points in (before, now))
    turn = np.vdot(old - old.mean(), new - new.mean()) / np.vdot(old - old.mean(), old - old.mean())
    turn **= _TURN_SHARE
    shift = new.mean() - turn * old.mean()
    return _move(feature, np.array([[turn.real, -turn.imag, shift.real], [turn.imag, turn.real, shift.imag]]))


def _align(feature: PetFeature, frame: Canvas) -> tuple[PetFeature, float]:
    """Remove the flow's drift by matching the feature's patch. Also returns their correlation."""
    side = _PATCH_SIDE + 2 * _REACH
    wider = compose(feature.patch_matrix, np.array([[1, 0, -_REACH], [0, 1, -_REACH]]))
    around = _read_luma(frame, View(wider, (side, side)))
    scores = cv.matchTemplate(around, feature.patch, cv2.TM_CCOEFF_NORMED)
    _, best, _, (x, y) = cv.minMaxLoc(scores[1:-1, 1:-1])
    if best < _MATCHED:
        return feature, best
    offset = np.array([x + _find_peak(scores[y + 1, x : x + 3]), y + _find_peak(scores[y : y + 3, x + 1])])
    shift = feature.patch_matrix[:, :2] @ (offset + 1 - _REACH)
    return _move(feature, np.column_stack([np.eye(2), shift])), best


def _find_peak(scores: Array) -> float:
    """The offset of a parabola's maximum from the middle one of three values."""
    left, middle, right = scores.tolist()
    return float(np.clip((right - left) / (2 * max(2 * middle - left - right, 1e-6)), -1, 1))


def _move(feature: PetFeature, matrix: Array) -> PetFeature:
    return replace(
        feature,
        outline=Outline(map_points(matrix, feature.outline.points)),
        measured=Outline(map_points(matrix, feature.measured.points)),
        patch_matrix=compose(matrix, feature.patch_matrix),
    )


def _update(
    feature: PetFeature,
    model: SceneModel,
    frame: Canvas,
    has_changed: bool,
    elapsed_s: float,
    is_on_animal: Check,
) -> PetFeature:
    """Measure a feature if that is due."""
    missing_s = feature.missing_s + elapsed_s
    measured_s = feature.measured_s + elapsed_s
    # A nose doesn't blink, and a close-up alone could take the mouth for it, so only a search finds it again.
    if not is_on_animal(feature.measured) or (feature.kind == PET_NOSE and not feature.is_visible):
        return replace(feature, is_visible=False, missing_s=missing_s)
    if not has_changed and measured_s < (_RETRY_S if feature.missing_s else _MEASURE_S):
        return replace(feature, measured_s=measured_s, missing_s=missing_s if feature.missing_s else 0.0)
    seen = measure(model, frame, feature.kind, feature.measured)
    longest = math.inf if has_changed else _MOST_GROWTH * feature.measured.radius
    is_found = seen is not None and seen.reaches(LIKELY) and seen.outline.radius <= longest
    # A hidden eye may have drifted to a place that looks like one in a close-up.
    if seen is None or not is_found or not (feature.is_visible or fits_head(model, frame, seen)):
        # A feature that looks as it did is still there, whatever the model says.
        is_visible = feature.is_visible and not has_changed
        return replace(feature, is_visible=is_visible, measured_s=0.0, missing_s=missing_s)
    change = np.linalg.norm(seen.outline.points - feature.measured.points, axis=1).max()
    share = follow_share(change, _SLACK * seen.outline.radius) * (1 if has_changed else _REPEATED_WEIGHT)
    measured = Outline(lerp(feature.measured.points, seen.outline.points, share))
    outline = feature.outline if feature.opacity else measured
    return PetFeature(
        feature.number, feature.kind, outline, measured, *_read_patch(frame, measured), feature.opacity
    )


def _settle(feature: PetFeature, elapsed_s: float) -> PetFeature:
    """Move the outline and the opacity towards what was measured."""
    points = lerp(feature.outline.points, feature.measured.points, approach_share(elapsed_s, _SETTLE_S))
    is_staying = feature.is_visible and feature.missing_s < _LOST_S - 2 * _VANISH_S
    opacity = feature.opacity + (elapsed_s / _APPEAR_S if is_staying else -elapsed_s / _VANISH_S)
    return replace(feature, outline=Outline(points), opacity=min(max(opacity, 0.0), 1.0))


def _read_patch(frame: Canvas, outline: Outline) -> tuple[Plane, Array]:
    view = View.square(outline.centre, _PATCH_RADII * outline.radius, _PATCH_SIDE)
    return _read_luma(frame, view), view.matrix


def _read_luma(frame: Canvas, view: View) -> Plane:
    """Blurred, so that noise doesn't count as a change."""
    return np.asarray(cv.GaussianBlur(view.read_luma(frame), (3, 3), 0))
