"""One face through a shot: what is learned about it, and how it looks in the current frame."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

import numpy as np

from scenivid.effects.character_choices import CharacterChoices, Design
from scenivid.effects.people.casting import cast_design
from scenivid.effects.people.jaw import Jaw
from scenivid.effects.people.matte import SkinMatte, measure_matte
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.filters import ramps
from scenivid.imaging.geometry import Array, lerp
from scenivid.motion.handover import Handover
from scenivid.perception.faces.expression import Expression, measure_expression
from scenivid.perception.faces.facial_hair import rate_facial_hair
from scenivid.perception.faces.fader import Fader
from scenivid.perception.faces.head import Head, parser_view, regrid
from scenivid.perception.faces.identity import Identity, read_appearance
from scenivid.perception.faces.tracking import FaceTrack
from scenivid.perception.faces.traits import FaceTraits, hand_over_traits, rate_view, update_traits
from scenivid.perception.faces.visibility import Visibility, check_visibility

_CLOSE_UP_FROM = 110  # `Face.unit`
_CLOSE_UP_UNTIL = 90
_MATTE_FRAMES = 4  # the age at which a matte is measured again
_MATTE_SLACK = 0.04  # or when a landmark has moved this far on its grid, in head units
_CLEAR_VIEW = 0.6  # the `rate_view` from which a face is compared with its earlier self
_PARSER_CHANGE = (-0.3, 0.8)
"""Ramp of a new result's weight. A small change is the parser's noise, and a large one is motion."""


@dataclass(frozen=True, eq=False)
class Observation:
    """What shows of a tracked face. It doesn't depend on how the face is drawn."""

    visibility: Visibility
    parts: Array
    """The filtered result of `parse_head`."""


@dataclass(frozen=True, eq=False)
class Character:
    """Everything from which a face is drawn, apart from the landmarks."""

    visibility: Visibility
    traits: FaceTraits
    is_known: bool
    """Whether the traits were measured at trusted landmarks. Until then, no feature is drawn."""
    beard: Fader
    expression: Expression
    matte: SkinMatte
    matte_age: int
    """Frames since the matte was measured."""
    jaw: Jaw
    """The one that is drawn. It follows that of the matte."""
    prominence: float
    """As in `Cel`."""
    close_up: bool
    """Whether the face is so large that the masks of its skin are computed at half size."""
    identity: Identity | None = None
    """None until the face has been seen clearly."""
    designs: Mapping[Design, float] = field(default_factory=dict)
    """The result of `cast_design`."""
    choices: CharacterChoices = CharacterChoices()


def observe(
    before: Observation | None, track: FaceTrack, parts: Array | None, source: Canvas, step: float
) -> tuple[Observation, Head]:
    """The observation after one more frame, and the head in that frame.

    Args:
        parts: the result of `parse_head`, if the parser ran in this frame.
        step: how far a `Fader` moves in this frame.
    """
    if before is not None:
        old = before.parts
        if track.slip is not None or old.shape[1] != track.grid.parser_side // 2:
            views = parser_view(old.shape[1]), parser_view(track.grid.parser_side // 2)
            old = np.array([regrid(plane, *views, track.slip) for plane in old])
        parts = old if parts is None else lerp(old, parts, ramps(abs(parts - old).max(0), *_PARSER_CHANGE))
    assert parts is not None
    head = Head(track.face, source, parts, track.grid)
    is_leaving = before is not None and before.visibility.skin.on and track.is_dormant
    if before is not None and track.is_unchanged and before.visibility.is_settled and not is_leaving:
        return before, head
    visibility = check_visibility(head, track, before.visibility if before else Visibility(), step)
    return Observation(visibility, parts), head


def update_character(
    before: Character | None,
    track: FaceTrack,
    head: Head,
    visibility: Visibility,
    step: float,
    handover: Handover,
    elapsed_s: float,
) -> Character:
    """The character after one more frame. While the landmarks are in doubt, it keeps its expression.

    Args:
        step: how far a `Fader` moves in the `elapsed_s` since the previous frame.
    """
    identity = before.identity if before else None
    is_new_view = not track.is_unchanged and all(part.on for part in visibility.features)
    seen = read_appearance(head.face, head.frame) if is_new_view and rate_view(head) > _CLEAR_VIEW else None
    if identity is not None:
        identity = identity.after(seen, elapsed_s)
        if identity.changing_s is not None:
            handover = handover.with_content_since(identity.changing_s)
    elif seen is not None:
        identity = Identity(seen)
    share = handover.content_share(elapsed_s)
    character = _measure_character(before, track, head, visibility, step, share)
    designs = cast_design(
        before.designs if before and before.is_known else {}, character.traits, share > 0, step
    )
    return replace(character, identity=identity, designs=designs)


def _measure_character(
    before: Character | None, track: FaceTrack, head: Head, visibility: Visibility, step: float, share: float
) -> Character:
    """`share` is that of the traits which this frame replaces, because the person is changing."""
    is_settled = before and before.visibility == visibility and before.beard.is_settled and not share
    settled = before if is_settled else None
    if settled and track.is_unchanged:
        return settled if track.held else _keep_matte(settled)
    is_placed = any(part.on for part in visibility.features)
    known = before if before is not None and before.is_known else None
    if before is None or is_placed:
        if known and share:
            traits = hand_over_traits(known.traits, head, share)
        else:
            traits = update_traits(known.traits if known else None, head)
        expression = measure_expression(head, traits, known.expression if known else None, track.is_precise)
    else:
        traits = before.traits
        expression = before.expression
    whiskers = rate_facial_hair(head, traits)
    beard = known.beard.follow(whiskers, step) if known else Fader().follow(whiskers, 1.0)
    if settled and settled.beard == beard and _matte_still_fits(settled, track, head):
        return replace(_keep_matte(settled), traits=traits, expression=expression)
    previous = before.matte.moved(head.grid, track.slip) if before and before.visibility.skin.level else None
    matte = measure_matte(head, visibility, beard.level, previous)
    return Character(
        visibility=visibility,
        traits=traits,
        is_known=is_placed or known is not None,
        beard=beard,
        expression=expression,
        matte=matte,
        matte_age=0,
        jaw=before.jaw.approach(matte.jaw) if before and before.visibility.jaw_level else matte.jaw,
        prominence=track.precise.level,
        close_up=head.face.unit > (_CLOSE_UP_UNTIL if before and before.close_up else _CLOSE_UP_FROM),
    )


def _keep_matte(before: Character) -> Character:
    return replace(before, matte_age=before.matte_age + 1, jaw=before.jaw.approach(before.matte.jaw))


def _matte_still_fits(before: Character, track: FaceTrack, head: Head) -> bool:
    """Whether the previous matte serves for one more frame. It moves with the head."""
    is_recent = before.matte_age + 1 < _MATTE_FRAMES and not track.needs_parsing
    is_same_grid = (
        track.slip is None and before.matte.grid == head.grid and before.prominence == track.precise.level
    )
    has_moved = abs(head.face.mesh - before.matte.mesh).max() > _MATTE_SLACK
    return is_recent and is_same_grid and not has_moved and not head.thin_objects.any()
