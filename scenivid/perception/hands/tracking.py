"""Follows the hands that are near a head. Lengths are in head units, or in palms where that is said.

Each hand starts from the previous frame's, or from a detected palm.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import Array, View, lerp, rotation, sample_at
from scenivid.imaging.ramps import ramp
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.head import Head, brighten
from scenivid.perception.hands.hand import KNUCKLES, WRIST, Hand
from scenivid.perception.people import HAND_SIDE, PALM_SIDE, PeopleModels

_MOST_HANDS = 4
_BELOW_FACE = 0.6
"""From the middle of a face to that of the face with its neck."""
_SEARCH_SIDE = 8.0
_NEAR = 2.6
"""The distance from there within which a landmark must lie."""
_NEAR_PALM = 3.8
"""The same for the knuckles from which a hand starts."""
_PALM_LENGTHS = (0.6, 4.0)
"""A usual palm is 1.4 long, and one that is held towards the camera is larger."""
_PALM_SCORE = 0.4
_PRESENCE = (0.3, 0.8)
"""The landmark model's score at which a hand is given up, and that at which it is taken up."""
_ON_SKIN = (0.15, 0.35)
"""The same for the share of its landmarks on skin other than a face's. The model also fits gloves."""
_SAME_HAND = 0.45
"""The mean distance between the landmarks of two hands that are one, in palms."""
_CARRIED = (0.15, 0.5)
"""A ramp of the flow's confidence on a hand."""
_CORRECTION = (-0.03, 0.1)
"""A ramp of a landmark's distance from the flow's prediction, in palms, to the weight of the measurement."""
_HAND_MARGIN = 0.2
_ONLY_HAND = 0.65
"""The share of a face within that margin of a hand, from which it is none. A hand at the mouth covers 0.5."""

# The model's crop, as in MediaPipe.
_RIGID = [0, 1, 2, 3, 5, 6, 9, 10, 13, 14, 17, 18]
_CROP_SCALE = 2.0
_CROP_SHIFT = 0.1
"""Relative to the box around those landmarks."""
_SEED_SCALE = 2.9
"""Its side around the knuckles of a new hand, in palms."""


@dataclass(frozen=True, eq=False)
class HandTracker:
    """Updates the hands with one frame, which has square pixels."""

    models: PeopleModels
    source: Canvas
    faces: Sequence[Face]
    skin_at: Callable[[Array], Array]
    """The probability of skin other than a face's, at points of the frame."""
    step: float
    """How far a `Fader` moves in this frame."""

    def follow(self, before: Sequence[Hand], motion: PlaneMotion | None) -> list[Hand]:
        """The hands of the previous frame in this one. A lost one follows the flow while it fades."""
        hands: list[Hand] = []
        for hand in before:
            predicted = self._advance(hand.points, motion)
            measured, evidence = self._locate(_frame_hand(predicted))
            evidence *= not _is_known(measured, hands)
            shown = hand.shown.follow(evidence, self.step)
            # If the flow has lost it too, its shape would stay behind on the neck.
            shown = replace(shown, level=shown.level * max(evidence, self._rate_flow(predicted, motion)))
            if shown.on:
                errors = np.linalg.norm((measured.points - predicted)[:, :2], axis=1, keepdims=True)
                predicted = lerp(predicted, measured.points, ramp(errors / hand.palm, *_CORRECTION))
            if shown.level:
                hands.append(Hand(predicted, shown))
        return hands

    def search(self, known: Sequence[Hand]) -> list[Hand]:
        """Add the hands whose palms are detected."""
        hands = list(known)
        tried: list[Array] = []
        for wrist, knuckles in self._detect_palms():
            unit = self._find_unit(knuckles[None], _NEAR_PALM)
            taken = [hand.points[KNUCKLES, :2].mean(0) for hand in hands if hand.shown.on]
            if not unit or len(hands) >= _MOST_HANDS or _is_beside(knuckles, taken, unit / 2):
                continue
            if _is_beside(np.append(wrist, knuckles), tried, unit / 2):
                continue
            tried.append(np.append(wrist, knuckles))
            up = knuckles - wrist
            side = _SEED_SCALE * float(np.linalg.norm(up))
            hand, evidence = self._locate(View.square(knuckles, side, HAND_SIDE, _measure_roll(up)))
            if evidence:  # once more, as the next frame will see it
                hand, evidence = self._locate(_frame_hand(hand.points))
            if evidence == 1 and not _is_known(hand, hands):
                fading = next((one for one in hands if _is_same(hand, one)), hand)
                hands = [one for one in hands if one is not fading]
                hands.append(replace(hand, shown=fading.shown.follow(1, self.step)))
        return hands

    def _detect_palms(self) -> Iterator[Array]:
        for face in self.faces:
            middle = face.centre + _BELOW_FACE * face.matrix[:, 1]
            view = View.square(middle, _SEARCH_SIDE * face.unit, PALM_SIDE)
            palms, scores = self.models.palms(
                brighten(view.read(self.source, cv2.BORDER_CONSTANT)), _PALM_SCORE
            )
            for palm in palms[np.argsort(-scores, kind="stable")]:
                yield view.to_frame(palm[[0, 2]])

    def _locate(self, view: View) -> tuple[Hand, float]:
        """The landmarks in a crop, and the evidence that they are a hand's near a head."""
        fractions, score = self.models.hand(brighten(view.read(self.source)))
        points = view.to_frame(fractions[:, :2])
        hand = Hand(np.column_stack([points, fractions[:, 2] * HAND_SIDE * view.scale]))
        unit = self._find_unit(points, _NEAR)
        if not _PALM_LENGTHS[0] * unit < hand.palm < _PALM_LENGTHS[1] * unit:
            return hand, 0.0
        return hand, min(ramp(score, *_PRESENCE), ramp(float(self.skin_at(points).mean()), *_ON_SKIN))

    def _find_unit(self, points: Array, reach: float) -> float:
        """The `Face.unit` of the largest face within reach of any point, or else 0."""
        for face in self.faces:
            offsets = (points - face.centre) @ rotation(face.roll) / face.unit - (0, _BELOW_FACE)
            if np.linalg.norm(offsets, axis=1).min() < reach:
                return face.unit
        return 0.0

    def _rate_flow(self, points: Array, motion: PlaneMotion | None) -> float:
        if motion is None:
            return 1.0
        pixels = points[:, :2] * np.divide(motion.confidence.shape, self.source.size)[::-1]
        return ramp(float(sample_at(motion.confidence, pixels).mean()), *_CARRIED)

    def _advance(self, points: Array, motion: PlaneMotion | None) -> Array:
        if motion is None:
            return points
        places = points[:, :2]
        for _ in range(3):  # the flow leads backwards
            places = points[:, :2] - motion.sample(places, self.source.size)
        return np.column_stack([places, points[:, 2]])


def is_hand(models: PeopleModels, head: Head) -> bool:
    """Whether a head lies within a hand. One that holds something can pass for a face in profile."""
    # What the parser has called a face counts as skin here.
    tracker = HandTracker(models, head.frame, [head.face], lambda points: np.ones(len(points)), 1.0)
    zones = (
        head.grid.zone(head.to_head(one.points[:, :2]), margin=_HAND_MARGIN) for one in tracker.search([])
    )
    return any(head.at(zone, head.probes).mean() > _ONLY_HAND for zone in zones)


def _frame_hand(points: Array) -> View:
    """The crop in which a hand is upright."""
    roll = _measure_roll(points[KNUCKLES[:3], :2].mean(0) - points[WRIST, :2])
    upright = points[_RIGID, :2] @ rotation(roll)
    sides = np.ptp(upright, axis=0)
    centre = upright.min(0) + sides * (0.5, 0.5 - _CROP_SHIFT)
    return View.square(rotation(roll) @ centre, max(_CROP_SCALE * sides.max(), 1.0), HAND_SIDE, roll)


def _measure_roll(up: Array) -> float:
    return float(np.arctan2(up[0], -up[1]))


def _is_beside(point: Array, others: Sequence[Array], distance: float) -> bool:
    return any(np.linalg.norm(point - other) < distance for other in others)


def _is_same(hand: Hand, other: Hand) -> bool:
    return bool(np.linalg.norm((hand.points - other.points)[:, :2], axis=1).mean() < _SAME_HAND * other.palm)


def _is_known(hand: Hand, others: Sequence[Hand]) -> bool:
    return any(other.shown.on and _is_same(hand, other) for other in others)
