"""One face through a shot: what is learned about it, and how it looks in the current frame."""

from __future__ import annotations

from dataclasses import dataclass, field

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
_CLOSE_UP_FROM, _CLOSE_UP_UNTIL = 160, 120  # `Face.unit`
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
    close_up: bool
    """Whether the face is so large that the masks of its skin are computed at half size."""


@dataclass(frozen=True, eq=False)
class Observation:
    """What the frames so far have shown of a tracked face."""

    visibility: Visibility = field(default_factory=Visibility)
    parts: Array | None = None
    """The filtered result of `parse_head`; None while the track is not drawable."""

    def update(
        self, track: FaceTrack, parts: Array | None, source: Canvas, cut: bool
    ) -> tuple[Observation, Head | None]:
        """The next observation, and the head if its character needs an update. `parts` is a new parse."""
        if not track.drawable:
            return Observation(self.visibility.hide()), None
        if track.held and not self.visibility.streak.any():
            return self, None
        if parts is not None and self.parts is not None:
            parts = mix(self.parts, parts, ramps(abs(parts - self.parts).max(0), *_PARSER_CHANGE))
        parts = self.parts if parts is None else parts
        assert parts is not None
        head = Head(track.face, track.face.view.read(source), parts)
        visibility = check_visibility(head, self.visibility, cut, track.jumped)
        return Observation(visibility, parts), head if visibility.eyes else None


def update_character(before: Character | None, head: Head, source: Canvas, was_drawn: bool) -> Character:
    """The character after one more frame. `was_drawn` refers to the previous frame."""
    glasses = head.glasses > (_GLASSES_LATER[before.glasses] if before else GLASSES_FROM)
    traits = update_traits(before.traits if before else None, head, source)
    bearded = traits.whiskers > (_BEARD_UNTIL if before and before.bearded else _BEARD_FROM)
    close_up = head.face.unit > (_CLOSE_UP_UNTIL if before and before.close_up else _CLOSE_UP_FROM)
    before = before if was_drawn else None  # only the traits outlast a gap
    expression = measure_expression(head, traits, before.expression if before else None)
    matte = measure_matte(head, glasses, bearded, traits.age, before.matte if before else None)
    return Character(traits, glasses, bearded, expression, matte, close_up)
