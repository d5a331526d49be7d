"""One face through a shot: what is learned about it, and how it looks in the current frame."""

from __future__ import annotations

from dataclasses import dataclass, fields
from typing import Any

from scenivid.effects.canvas import Canvas
from scenivid.effects.people.expression import Expression, measure_expression
from scenivid.effects.people.face import Face
from scenivid.effects.people.head import GLASSES_FROM, Head
from scenivid.effects.people.matte import SkinMatte, measure_matte
from scenivid.effects.people.traits import FaceTraits, eye_patches, measure
from scenivid.imaging.filters import ramp

_SETTLED = 6.0
"""Frontal, open-eyed frames after which the traits are fixed."""
_GLASSES_OFF = 0.1
"""`Head.glasses` below which they have been taken off."""
_BEARD_ON, _BEARD_OFF = -1.6, -2.6
"""`FaceTraits.facial_hair` from which a face has a beard, and below which that was a mistake."""


@dataclass(frozen=True, eq=False)
class Character:
    """Everything from which a face is drawn, apart from the landmarks."""

    traits: FaceTraits
    evidence: float
    """The number of good frames that `traits` averages."""
    glasses: bool
    bearded: bool
    expression: Expression
    matte: SkinMatte


def observe(before: Character | None, head: Head, source: Canvas) -> Character:
    """The character after one more frame in which the eyes are in view."""
    face = head.face
    glasses = head.glasses > (_GLASSES_OFF if before and before.glasses else GLASSES_FROM)
    if before is None:
        traits, evidence = measure(head, eye_patches(source, face), glasses), _quality(face, None)
    else:
        traits, evidence = before.traits, before.evidence
        if evidence < _SETTLED:
            evidence += (weight := _quality(face, traits))
            traits = _blend(traits, measure(head, eye_patches(source, face), glasses), weight / evidence)
    bearded = traits.facial_hair > (_BEARD_OFF if before and before.bearded else _BEARD_ON)
    expression = measure_expression(head, traits, bearded, before.expression if before else None)
    matte = measure_matte(head, glasses, bearded, before.matte if before else None)
    return Character(traits, evidence, glasses, bearded, expression, matte)


def _quality(face: Face, traits: FaceTraits | None) -> float:
    """How much a frame says about a person's looks: little during a blink or in a turn."""
    usual = max(traits.eye_opening if traits else 0.0, 0.2)
    return max(ramp(face.openings.min() / usual, 0.6, 0.85), 0.02) * max(ramp(abs(face.yaw), 0.7, 0.3), 0.1)


def _blend(old: FaceTraits, new: FaceTraits, share: float) -> FaceTraits:
    pairs = {one.name: (getattr(old, one.name), getattr(new, one.name)) for one in fields(old)}
    values: dict[str, Any] = {name: mine + share * (theirs - mine) for name, (mine, theirs) in pairs.items()}
    return FaceTraits(**values)
