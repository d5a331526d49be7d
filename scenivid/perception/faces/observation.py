"""All that is measured of a tracked face. None of it depends on how the face is drawn."""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from scenivid.imaging.geometry import Array, lerp
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.dissolving import Remainder, measure_remainder
from scenivid.perception.faces.expression import (
    AT_REST,
    Expression,
    measure_expression,
    without_lids,
    without_lips,
)
from scenivid.perception.faces.eye_places import EyePlaces, find_eyes
from scenivid.perception.faces.eye_votes import add_votes, carry_votes, vote_for
from scenivid.perception.faces.head import Head, parser_view, regrid
from scenivid.perception.faces.headwear import Headwear, update_headwear
from scenivid.perception.faces.tracking import FaceTrack
from scenivid.perception.faces.traits import FaceTraits, hand_over_traits, update_traits
from scenivid.perception.faces.visibility import (
    Visibility,
    check_visibility,
    is_blurred_by_motion,
    trusts_mesh,
)
from scenivid.perception.people import PeopleModels

_PARSER_CHANGE = (-0.3, 0.8)
"""Ramp of a new result's weight. A small change is the parser's noise, and a large one is motion."""
_LONGEST_BLUR_S = 0.21


@dataclass(frozen=True, eq=False)
class Observation:
    """One face after a frame."""

    track: FaceTrack
    parts: Array
    """The filtered result of `parse_head`."""
    eyes: EyePlaces
    visibility: Visibility = Visibility()
    expression: Expression = AT_REST
    traits: FaceTraits | None = None
    """None until the face has had trusted landmarks."""
    replaced: float = 0.0
    """The share of what is known that this frame replaces, because the face is becoming another."""
    votes: Array | None = None
    """As in `eye_votes.py`; None while the mesh is trusted."""
    headwear: Headwear | None = None
    remainder: Remainder | None = None
    """None while nothing of the face is drawn."""
    blurred_s: float = 0.0
    """The time for which `bridge_blur` has kept all this."""

    @property
    def feature_opacity(self) -> float:
        """Below 1 while the face dissolves."""
        return self.remainder.feature_opacity if self.remainder else 1.0

    @property
    def is_seen(self) -> bool:
        """Whether this frame shows it, and it is a person's."""
        return self.visibility.skin.on and not self.track.unseen


def carry_observation(before: Observation | None, track: FaceTrack, parts: Array | None) -> Observation:
    """What is known at the start of a frame. `parts` is the result of `parse_head`, if the parser ran."""
    if before is None:
        assert parts is not None
        return Observation(track, _regrid(parts, track, None), EyePlaces.on_mesh(track.face))
    return replace(before, track=track, parts=_filter_parts(before.parts, parts, track), blurred_s=0.0)


def bridge_blur(before: Observation, track: FaceTrack, elapsed_s: float) -> Observation | None:
    """The last features of a briefly blurred face, moved with its head; None for any other face.

    The models would take the blur for a cover, and leave the face without its eyes.
    """
    blurred_s = before.blurred_s + elapsed_s
    is_blurred = is_blurred_by_motion(before.track.face, track, before.visibility, elapsed_s)
    if not is_blurred or before.replaced or blurred_s > _LONGEST_BLUR_S:
        return None
    carried = carry_observation(before, track.expire(), None)
    return replace(carried, eyes=EyePlaces.on_mesh(track.face), blurred_s=blurred_s)


def observe(
    models: PeopleModels, seen: Observation, head: Head, replaced: float, elapsed_s: float, step: float
) -> Observation:
    """Measure the head of a carried observation.

    Args:
        replaced: as in `Observation`.
        step: how far a `Fader` moves in the `elapsed_s` since the previous frame.
    """
    track = seen.track
    seen = replace(seen, votes=_update_votes(models, seen, head, elapsed_s))
    if track.needs_parsing or track.slip is not None:
        remembered = None if seen.replaced else seen.headwear
        seen = replace(seen, headwear=update_headwear(remembered, head, track.slip))
    is_leaving = seen.visibility.skin.on and track.is_dormant
    if is_leaving or not (track.is_unchanged and seen.visibility.is_settled):
        seen = _locate_features(seen, head, elapsed_s, step)
    elif seen.visibility.mesh.on:
        seen = replace(seen, eyes=EyePlaces.on_mesh(track.face))
    seen = replace(_follow_dissolve(seen, elapsed_s, step), replaced=replaced)
    is_changing = seen.replaced or seen.expression.may_be_blink or not seen.expression.grin.shown.is_settled
    is_current = seen.traits and track.is_unchanged and not is_changing
    if is_current or not seen.visibility.mesh.on:
        return seen
    if seen.traits and seen.replaced:
        traits = hand_over_traits(seen.traits, head, seen.replaced)
    else:
        traits = update_traits(seen.traits, head)
    before = seen.expression if seen.traits else None
    expression = measure_expression(head, traits, before, track.is_precise, elapsed_s)
    return replace(seen, traits=traits, expression=expression)


def _filter_parts(before: Array, parts: Array | None, track: FaceTrack) -> Array:
    old = _regrid(before, track, track.slip)
    if parts is None:
        return old
    new = _regrid(parts, track, None)
    return lerp(old, new, ramp(abs(new - old).max(0) + track.change, *_PARSER_CHANGE))


def _regrid(parts: Array, track: FaceTrack, slip: Array | None) -> Array:
    side = track.grid.parser_side // 2
    if slip is None and parts.shape[1] == side:
        return parts
    views = parser_view(parts.shape[1]), parser_view(side)
    return np.array([regrid(plane, *views, slip) for plane in parts])


def _update_votes(models: PeopleModels, seen: Observation, head: Head, elapsed_s: float) -> Array | None:
    track = seen.track
    if trusts_mesh(track, seen.visibility):
        return None
    if seen.votes is None:  # a mesh that was just lost votes for the eyes that it had
        votes = vote_for(seen.eyes.slip(track.slip).centres[[eye.on for eye in seen.visibility.eyes]])
    else:
        votes = seen.votes if track.held else carry_votes(seen.votes, track.slip, elapsed_s)
    return add_votes(votes, models, head, track.presence) if track.needs_parsing else votes


def _follow_dissolve(seen: Observation, elapsed_s: float, step: float) -> Observation:
    """End the drawing together with its source. While any model finds the face, that stays covered."""
    if not seen.visibility.skin.level:
        return replace(seen, remainder=None)
    remainder = measure_remainder(seen.remainder, seen.track, elapsed_s, step)
    if seen.track.unseen and remainder.cover < 1:
        seen = replace(seen, visibility=seen.visibility.limit(remainder.cover))
    return replace(seen, remainder=remainder)


def _locate_features(seen: Observation, head: Head, elapsed_s: float, step: float) -> Observation:
    """Decide what can be drawn, and move the eyes to the mesh's or the parser's without a jump."""
    track = seen.track
    is_new = np.array([not eye.level for eye in seen.visibility.eyes])
    last = None if is_new.all() else seen.eyes.slip(track.slip)
    had_both = all(eye.on for eye in seen.visibility.eyes)
    parsed = None if seen.votes is None else find_eyes(head, seen.votes, last, had_both)
    visibility = check_visibility(head, track, parsed, seen.visibility, step)
    target = parsed.places if parsed else EyePlaces.on_mesh(track.face)
    eyes = last.take(target, is_new) if last else target
    if parsed is None:
        return replace(seen, visibility=visibility, eyes=eyes.approach(target, visibility.mesh.level))
    if visibility.drawn.on and not visibility.form.on:
        expression = without_lips(seen.expression, head, eyes.yaw, elapsed_s, step if last else 1.0)
        seen = replace(seen, expression=expression)
    shows = np.array([eye.on for eye in visibility.eyes]) & (parsed.ratings > 0)
    if not shows.any():
        return replace(seen, visibility=visibility, eyes=eyes)
    return replace(
        seen,
        # The detectors lose a profile sooner than the parser does.
        track=replace(track, unseen=0) if track.needs_parsing else track,
        visibility=visibility,
        eyes=eyes.approach(target.take(eyes, ~shows), 0.0),
        expression=without_lids(seen.expression, parsed, track.face.roll, step if last else 1.0),
    )
