"""One face through a shot: what is learned about it, and how it looks in the current frame."""

from __future__ import annotations

from dataclasses import dataclass, field, replace

from scenivid.effects.canvas import Canvas
from scenivid.effects.people.expression import Expression, measure_expression
from scenivid.effects.people.geometry import Array, mix
from scenivid.effects.people.head import GLASSES_FROM, GLASSES_UNTIL, Head
from scenivid.effects.people.matte import SkinMatte, measure_matte
from scenivid.effects.people.tracking import FaceTrack
from scenivid.effects.people.traits import FaceTraits, update_traits
from scenivid.effects.people.visibility import Visibility, check_visibility
from scenivid.imaging.filters import ramps

_BEARD_FROM, _BEARD_UNTIL = -1.0, -2.0  # `FaceTraits.whiskers`; with less, shadows would pass for a beard
_GLASSES_LATER = 0.65, GLASSES_UNTIL  # to put them on and to keep them: a deep frown can pass for a frame
_PARSER_CHANGE = -0.3, 0.8
"""Ramp of a new result's weight. A small change is the parser's noise, and a large one is motion."""


@dataclass(frozen=True, eq=False)
class Character:
    """Everything from which a face is drawn, apart from the landmarks."""

    traits: FaceTraits
    glasses: bool
    bearded: bool
    expression: Expression
    matte: SkinMatte


@dataclass(frozen=True, eq=False)
class Observation:
    """What the frames so far have shown of a tracked face."""

    visibility: Visibility = field(default_factory=Visibility)
    parts: Array | None = None
    """The filtered result of `parse_head`; None while the track is not drawable."""
    character: Character | None = None
    """None until the eyes have been in view."""

    def update(self, track: FaceTrack, parts: Array | None, source: Canvas, cut: bool) -> Observation:
        """The observation after one more frame. `parts` is the parser's result, if it ran on this frame."""
        if not track.drawable:
            return replace(self, parts=None, visibility=self.visibility.hide())
        if track.held and not self.visibility.streak.any():
            return self
        if parts is not None and self.parts is not None:
            parts = mix(self.parts, parts, ramps(abs(parts - self.parts).max(0), *_PARSER_CHANGE))
        parts = self.parts if parts is None else parts
        assert parts is not None
        head, before = Head(track.face, track.face.view.read(source), parts), self.character
        visibility = check_visibility(head, self.visibility, cut, track.jumped)
        if not visibility.eyes:
            return Observation(visibility, parts, before)
        glasses = head.glasses > (_GLASSES_LATER[before.glasses] if before else GLASSES_FROM)
        traits = update_traits(before.traits if before else None, head, source)
        bearded = traits.whiskers > (_BEARD_UNTIL if before and before.bearded else _BEARD_FROM)
        before = before if self.visibility.eyes else None  # only the traits outlast a gap
        expression = measure_expression(head, traits, before.expression if before else None)
        matte = measure_matte(head, glasses, bearded, traits.age, before.matte if before else None)
        return Observation(visibility, parts, Character(traits, glasses, bearded, expression, matte))
