"""One face through a shot: what is learned about it, and its features in each frame."""

from __future__ import annotations

from dataclasses import dataclass, fields
from typing import Any, TypeVar

from scenivid.effects.canvas import Canvas
from scenivid.effects.people.cel import Cel, Mask
from scenivid.effects.people.eyes import draw_brows, draw_eyes, next_gaze, next_openness
from scenivid.effects.people.face import Face
from scenivid.effects.people.features import (
    draw_cheeks,
    draw_lines,
    draw_mouth,
    draw_nose,
    mouth_contents,
)
from scenivid.effects.people.geometry import Array
from scenivid.effects.people.glasses import Glasses, draw_glasses, measure_glasses, wears_glasses
from scenivid.effects.people.head import Head
from scenivid.effects.people.palette import FacePalette
from scenivid.effects.people.traits import FaceTraits, eye_patches, measure
from scenivid.imaging.filters import ramp

T = TypeVar("T", FaceTraits, Glasses)

_SETTLED = 6.0
"""Frontal, open-eyed frames after which the traits are fixed."""


@dataclass(frozen=True, eq=False)
class Character:
    """Everything about a face that is carried from frame to frame, apart from the landmarks."""

    traits: FaceTraits
    glasses: Glasses | None
    evidence: float
    """The number of good frames that `traits` and `glasses` average."""
    mouth: Array
    """The visible teeth and the dark gap, as from `mouth_contents`."""
    eyes: Array
    """How open the eyes are, as from `next_openness`."""
    gaze: Array


def observe(before: Character | None, head: Head, source: Canvas) -> Character:
    """The character after one more frame in which the eyes are in view."""
    face, mouth = head.face, mouth_contents(head)
    worn = wears_glasses(head) > (0.45 if before is None else 0.7 if before.glasses is None else 0.35)
    if before is None or worn != (before.glasses is not None):
        traits = measure(head, eye_patches(source, face), worn)
        glasses = measure_glasses(head) if worn else None
        return Character(
            traits,
            glasses,
            _quality(face, None),
            mouth,
            next_openness(face, traits, None),
            next_gaze(face, None),
        )
    traits, glasses, evidence = before.traits, before.glasses, before.evidence
    if evidence < _SETTLED:
        evidence += (weight := _quality(face, traits))
        traits = _blended(traits, measure(head, eye_patches(source, face), worn), weight / evidence)
        glasses = glasses and _blended(glasses, measure_glasses(head), weight / evidence)
    change = abs(mouth - before.mouth).max()
    mouth = before.mouth + (mouth - before.mouth) * (0.15 + 0.7 * ramp(change, 0.1, 0.3))
    return Character(
        traits,
        glasses,
        evidence,
        mouth,
        next_openness(face, traits, before.eyes),
        next_gaze(face, before.gaze),
    )


def _quality(face: Face, traits: FaceTraits | None) -> float:
    """How much a frame says about a person's looks: little during a blink or in a turn."""
    usual = max(traits.eye_opening if traits else 0.0, 0.2)
    return max(ramp(face.openings.min() / usual, 0.6, 0.85), 0.02) * max(ramp(abs(face.yaw), 0.7, 0.3), 0.1)


def _blended(old: T, new: T, share: float) -> T:
    pairs = {one.name: (getattr(old, one.name), getattr(new, one.name)) for one in fields(old)}
    values: dict[str, Any] = {name: mine + share * (theirs - mine) for name, (mine, theirs) in pairs.items()}
    return type(old)(**values)


def draw_mouth_and_nose(
    cel: Cel,
    face: Face,
    character: Character,
    palette: FacePalette,
    strength: float,
    skin: Mask,
    lower_face: Mask,
) -> None:
    """Draw the features below the eyes and the lines of age, on a cel in head coordinates.

    Args:
        strength: from the filmed proportions, 0, to anime's, 1.
        skin, lower_face: the coverage of the skin, without and with the facial hair.
    """
    traits = character.traits
    draw_cheeks(cel, face, traits, palette, skin)
    draw_lines(cel, face, traits, palette, skin)
    draw_nose(cel, face, traits, palette, skin)
    draw_mouth(cel, face, traits, palette, character.mouth, strength, lower_face)


def draw_upper_face(
    cel: Cel, face: Face, character: Character, palette: FacePalette, strength: float, skin: Mask
) -> None:
    """Draw brows, eyes and glasses, with the arguments of `draw_mouth_and_nose`."""
    traits, glasses = character.traits, character.glasses
    draw_brows(cel, face, traits, palette, skin)
    if glasses is None or glasses.darkness < 1:
        draw_eyes(cel, face, traits, palette, character.eyes[:2], character.gaze, strength, skin)
    if glasses is not None:
        draw_glasses(cel, face, glasses, palette)
