"""What a face does in one frame, measured independently of the head's pose.

Lengths are in head units, and a pair of thresholds is a ramp from "not at all" to "fully".
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from scenivid.imaging.geometry import Array, follow, follow_share, lerp
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.eye_places import ParsedEyes
from scenivid.perception.faces.face import LIP_BOTTOM, MOUTH_BOTTOM, MOUTH_TOP, Face
from scenivid.perception.faces.grin import Grin, follow_grin
from scenivid.perception.faces.head import Head
from scenivid.perception.faces.traits import NARROWEST_EYE, FaceTraits
from scenivid.perception.people_parser import FACE, GLASSES

SHUT = 0.18
"""An eye that is less open than this fraction is drawn as a line."""
LOWERED_GAZE = 0.09
"""The downward `Expression.gaze` of fully lowered eyes."""

# The mouth. Colours are divided by the skin's.
_PARTED = 0.05  # the gap above which the mouth opens
_CLOSED = 0.035  # the gap below which it closes again
_SURE_GAP = (0.04, 0.13)  # a gap that counts whatever shows in it
_NOT_LIPS = (0.0, 0.6)  # a narrower one counts if this share of it is teeth or darkness
_GAP_ROWS = np.linspace(0.1, 0.9, 8)[:, None, None]  # where it is sampled, from lip to lip
_TEETH_GREEN = (0.22, 0.42)
_TEETH_PALLOR = (0.82, 0.97)  # green divided by red
_THROAT_RED = (0.6, 0.4)
_PALER_THAN_LIPS = (1.04, 1.15)  # the ratio of their pallors
_BRIGHTER_THAN_LIPS = (1.1, 1.4)  # the ratio of their greens
_ABOVE_DARKEST = (1.8, 2.5)  # the same against the gap's darkest point: haze makes a throat pale too
_GRIN = (0.3, 0.6)  # the `Face.smile` that bares the teeth, even if blur gives them the colour of the lips
_GRIN_TEETH = (0.5, 0.9)  # the brightness that they then need, as their green
_GRIN_SHARE = 0.7  # of the gap, at most
_TEETH_RATE = 0.35  # the weight of a new frame: the lips' shadow comes and goes with each syllable
_POUT = (0.39, 0.29)  # the mouth's width minus the lips' thickness; a mouth at rest has about 0.54

# A smile that the mesh underrates.
_SMILE_YAW = (0.2, 0.8)  # over this yaw, the `Face.smile` of the same smile falls from 0.8 to 0.36
_PROFILE_GAIN = 2.2  # restores it
_GRIN_SMILE = 0.8  # the least `Expression.smile` of a grin
_SPEECH_SMILE = 0.55  # the share of a smile that is left where a grin is denied

# The brows.
_GLABELLA = np.dstack(np.meshgrid(np.linspace(-0.18, 0.18, 15), np.linspace(-0.12, 0.02, 6)))
_FURROW = (0.008, 0.032)  # a frown's depth there, in log brightness
_BARE = (0.8, 0.95)  # the parser's probability that it is no strand of hair
_NO_GLASSES = (0.5, 0.3)  # `Head.lenses`; the parser also takes a deep furrow for their bridge
_LOW_BROWS = (0.27, 0.23)  # `Face.brow_height`
_USUAL_BROWS = (0.23, 0.31)  # its range at rest; a shot may begin with raised brows
_RAISED_BROWS = (0.015, 0.05)  # its excess over the usual
_LOWERED = (-0.008, 0.025)  # a furrow counts in full only once the brows have come down

# The eyes.
_WINK_YAW = (0.5, 0.3)  # the eyes of a turned head differ anyway
_WINK = (0.15, 0.3)  # the difference of the openings
_WINK_OPEN = (0.66, 0.8)  # the wider of the two; in a blink, one eye may merely lead
_WINK_UNIT_PX = (35, 45)  # smaller faces have false winks
_SMILE_SQUINT = 0.3  # the share of the usual opening that a broad smile takes; the drawn smile shows that
_FILMED_OPENINGS = (0.3, 0.5, 0.85, 1.1, 1.4)  # as shares of the usual
_DRAWN_OPENINGS = (0.45, 0.58, 1, 1, 1.25)  # for each of those; the plateau keeps an open eye still
_BLINK = 0.37  # the share below which an eye shuts; closed lashes pass for a gap
_LOWERED_BLINK = 0.22  # the same for an eye that was already looking down, or stays narrow for long
_LONGEST_BLINK_S = 0.3  # many a look downwards begins with a blink
_REOPENS = 0.05  # added to both for a shut eye
_PARSED_SHUT = 0.85  # the probability at which the parser shuts an eye; a narrow one must stay open
_PARSED_OPEN = 0.55  # and that at which it opens it again
_PARSED_LAUGH = 0.3  # subtracted from both in a grin
_DOUBTFUL_RATE = 0.15  # the weight of a new frame whose eyelids are in doubt
_LID_NOISE = 5.0  # a change of the drawn opening that is only noise, times `Face.unit`
_WAS_OPEN = 0.6  # a drawn opening
_AJAR = 0.12  # the `Face.openings` at which the iris still shows
_IRIS_AT_REST = (0, -0.075)  # from the middle of the eye's corners, in eye widths
_GAZE_SLACK = (0.03, 0.018)  # a change that is only noise, in eye widths: right and down

# Lowered and laughing eyes are known by their shape, because a shot may never show the person's usual eyes.
_LOWERED_LIDS = (0.17, 0.125)  # `Face.lid_height`; the landmark of a half-hidden iris hardly moves
_LOWERED_SHAPE = (0.6, 0.47)  # its share of the opening; an eye that is merely narrow keeps about two thirds
_LOWERING_RATE = 0.4  # the weight of a new frame, so that the start of a blink isn't a glance
_GAZE_DOWN = (0.4, 0.75)  # in `LOWERED_GAZE`; its slack keeps the gaze short of that
_STAYS_LOWERED = 0.025  # subtracted from the height of lids that are down already
_LAUGH = (0.6, 0.95)  # `Face.smile`; a laugh lowers the lids too, as a wink does
_RAISED_CHEEKS = (0.055, 0.03)  # the lower lids' depth below the corners; only a laugh pushes them up
_LIDS_YAW = (0.85, 0.55)  # the mesh flattens the lids of a profile
_LOWERED_PROFILE = (0.21, 0.14)  # `Face.openings` there; an eye that is drawn too open stares
_PARSED_LOWERED = (0.25, 0.65)  # the parser's probability of shut eyes; lowered ones lie between its classes
_BOWED = (0.2, 0.45)  # radians by which a profile leans forwards
_NODDED = (0.1, 0.35)  # the same for `Face.pitch`
_TWO_SIGNS = (1.0, 1.9)  # of rough lids, the parser and the pitch; any one alone makes a crowd look sleepy
_SQUINTING = (0.25, 0.14)  # `Face.openings` in a smile
_NARROWEST_SQUINT = 0.35  # the `Expression.squint` of an eye that stays open
_LAUGH_SHUTS = (0.14, 0.2)  # the opening below which a laugh shuts eyes that are parsed as open, and as shut
_LAUGH_REOPENS = 0.04  # added to that once it has
_LAUGH_BEGINS = 0.7  # `Face.smile`
_LAUGH_ENDS = 0.45
_LOOKS_DOWN = 0.5  # the lowering from which a laugh leaves the eyes open

_SLACK = 0.12  # a change of any amount in 0..1 that is only noise


@dataclass(frozen=True, eq=False)
class Expression:
    """The state of the eyes and the mouth. Numbers run from 0 to 1."""

    eyes: Array
    """How open each eye is drawn, where 1 is this person's usual opening, [2]."""
    gaze: Array
    """Where both irises lie relative to the middle of the eyes, in eye widths: right and down."""
    parted: bool
    teeth: float
    """The fraction of the gap between the lips that shows teeth."""
    smile: float
    pout: float
    frown: float
    surprise: float
    squint: float = 0.0
    """The share of `eyes` that a smile closes; 1 in a laugh that shuts them."""
    narrow_s: float = 0.0
    """For how long the filmed eyes have been as narrow as in a blink."""
    grin: Grin = Grin()

    @property
    def may_be_blink(self) -> bool:
        """Whether it is too early to tell a blink from a look downwards."""
        return 0 < self.narrow_s < _LONGEST_BLINK_S


AT_REST = Expression(np.ones(2), np.zeros(2), parted=False, teeth=0, smile=0, pout=0, frown=0, surprise=0)


def without_lids(before: Expression, parsed: ParsedEyes, roll: float, step: float) -> Expression:
    """The expression of a face without a mesh, which is tilted by `roll`. Its gaze moves by `step`."""
    is_shut = _is_parsed_shut(parsed.shut, before.eyes.max() <= SHUT, before.grin)
    eyes = np.zeros(2) if is_shut else lerp(np.maximum(before.eyes, _DRAWN_OPENINGS[1]), 1, step)
    gaze = 0, LOWERED_GAZE * _guess_lowering(parsed.shut, roll, parsed.places.yaw)
    squint = float(lerp(before.squint, _NARROWEST_SQUINT * before.grin.shown.level, step))
    return replace(before, eyes=eyes, gaze=lerp(before.gaze, gaze, step), squint=squint)


def without_lips(before: Expression, head: Head, yaw: float, elapsed_s: float, step: float) -> Expression:
    """The expression of a drawn profile, whose only smile is a grin. A `step` of 1 forgets the past."""
    grin = follow_grin(head, before.grin if step < 1 else None, None, yaw, elapsed_s)
    smile = float(lerp(before.smile, _GRIN_SMILE * grin.shown.level, step))
    return replace(before, parted=bool(grin.shown.level), smile=smile, grin=grin)


def measure_expression(
    head: Head, traits: FaceTraits, before: Expression | None, has_lids: bool, elapsed_s: float
) -> Expression:
    """The expression in one frame, filtered against that of the previous one, `elapsed_s` earlier.

    Args:
        has_lids: whether the eyelids come from the precise models. Others flutter, and are followed slowly.
    """
    face = head.face
    teeth, dark = _mouth_contents(head)
    gap = face.gap * max(ramp(teeth + dark, *_NOT_LIPS), ramp(face.gap, *_SURE_GAP))
    smile = min(face.smile * float(lerp(1, _PROFILE_GAIN, ramp(abs(face.yaw), *_SMILE_YAW))), 1)
    grin = follow_grin(head, before.grin if before else None, smile, face.yaw, elapsed_s)
    parted = bool(grin.shown.level) or gap > (_CLOSED if before and before.parted else _PARTED)
    teeth = max(teeth, grin.shown.level)
    smile = max(smile * float(lerp(1, _SPEECH_SMILE, grin.denied)), _GRIN_SMILE * grin.shown.level)
    pout = ramp(face.mouth_width - face.lip_thickness + face.gap, *_POUT) * (1 - grin.shown.level)
    lowered = ramp(traits.brow_height - face.brow_height, *_LOWERED) * ramp(face.brow_height, *_LOW_BROWS)
    frown = ramp(_furrow(head) * lowered, *_FURROW) * (1 - smile) * (1 - traits.age)
    surprise = ramp(face.brow_height - np.clip(traits.brow_height, *_USUAL_BROWS), *_RAISED_BROWS)
    amounts = np.array([smile, pout, frown, surprise])
    if before is not None:
        teeth = float(lerp(before.teeth, teeth, _TEETH_RATE)) if parted else before.teeth
        last = before.smile, before.pout, before.frown, before.surprise
        amounts = follow(last, amounts, _SLACK)
    ratios = _compare_openings(head, traits)
    narrow_s = 0.0
    if ratios.max() < _BLINK + _REOPENS:
        narrow_s = before.narrow_s + elapsed_s if before else _LONGEST_BLINK_S
    is_lasting = narrow_s >= _LONGEST_BLINK_S and head.parsed_shut < _PARSED_SHUT
    eyes = _openness(face, ratios, before, is_lasting)
    if before is not None and not has_lids:
        eyes = lerp(before.eyes, eyes, _DOUBTFUL_RATE)
    lowering = _measure_lowering(head, before, has_lids)
    reopens = is_lasting and before is not None and before.eyes.max() <= SHUT < eyes.max()
    gaze = _gaze(face, eyes, lowering, None if reopens else before, has_lids)
    smile, pout, frown, surprise = amounts.tolist()
    squint = _squint(head, grin, parted, lowering, before, has_lids)
    if has_lids and before and _is_closing(face, before) and eyes.max() * (1 - squint) <= SHUT:
        eyes, squint = np.full(2, _DRAWN_OPENINGS[0]), before.squint
    return Expression(eyes, gaze, parted, teeth, smile, pout, frown, surprise, squint, narrow_s, grin)


def _is_parsed_shut(probability: float, was_shut: bool, grin: Grin) -> bool:
    return bool(probability > (_PARSED_OPEN if was_shut else _PARSED_SHUT) - _PARSED_LAUGH * grin.shown.on)


def _is_closing(face: Face, before: Expression) -> bool:
    """Whether the lids are only halfway down, in a blink's first frame. Shut eyes would be ahead of them."""
    return bool(before.eyes.min() * (1 - before.squint) > _WAS_OPEN and face.openings.max() > _AJAR)


def _furrow(head: Head) -> float:
    """How deep the upright furrows between the brows are, in log brightness."""
    points = head.face.mesh[[9, 8]].mean(0) + _GLABELLA
    across = head.at(head.brightness, points).mean(0)
    depth = (np.minimum(across[:-4], across[4:]) - across[2:-2]).max()
    mistaken = head.probability(GLASSES, points) * ramp(head.lenses, *_NO_GLASSES)
    bare = head.probability(FACE, points) + mistaken
    return float(depth * ramp(bare.min(), *_BARE))


def _compare_openings(head: Head, traits: FaceTraits) -> Array:
    """Each eye's opening as a share of the usual. Both move together unless they clearly differ."""
    face = head.face
    ratios = face.openings / max(traits.eye_opening, NARROWEST_EYE)
    ratios = np.maximum(ratios, np.minimum(ratios / (1 - _SMILE_SQUINT * face.smile), 1))
    wink = ramp(np.ptp(ratios), *_WINK) * ramp(ratios.max(), *_WINK_OPEN)
    wink *= ramp(face.unit, *_WINK_UNIT_PX) * ramp(abs(face.yaw), *_WINK_YAW)
    if wink:  # the landmarks also take one of two closed eyes for open
        wink *= 1 - ramp(head.rate_shut(int(ratios.argmax())), *_PARSED_LOWERED)
    return lerp(ratios.mean(), ratios, wink)


def _openness(face: Face, ratios: Array, before: Expression | None, is_lasting: bool) -> Array:
    """Shut and open, 0 and 1, are reached exactly.

    Args:
        is_lasting: whether the eyes have been narrow for longer than a blink, and don't look asleep.
    """
    opened = np.interp(ratios, _FILMED_OPENINGS, _DRAWN_OPENINGS)
    blink = lerp(_BLINK, _LOWERED_BLINK, max(_looks_down(before), is_lasting))
    if before is None:
        return np.where(ratios < blink + _REOPENS * is_lasting, 0, opened)
    opened[ratios < blink + _REOPENS * (before.eyes <= SHUT)] = 0
    slack = max(_SLACK, _LID_NOISE / face.unit)
    return np.where(opened % 1, follow(before.eyes, opened, slack), opened)


def _looks_down(expression: Expression | None) -> float:
    return ramp(expression.gaze[1] / LOWERED_GAZE, *_GAZE_DOWN) if expression else 0.0


def _squint(
    head: Head, grin: Grin, parted: bool, lowering: float, before: Expression | None, has_lids: bool
) -> float:
    """The rough mesh leaves smiling eyes wide open, so the smile alone narrows those."""
    face = head.face
    opening = face.openings.max()
    was_shut = before is not None and before.squint == 1
    if grin.shown.on and _is_parsed_shut(head.parsed_shut, was_shut, grin):
        return 1.0
    if was_shut:
        is_laughing = face.smile > _LAUGH_ENDS and lowering < 1
    else:
        is_laughing = face.smile > _LAUGH_BEGINS and lowering < _LOOKS_DOWN and parted
    if is_laughing and opening < lerp(*_LAUGH_SHUTS, head.parsed_shut) + was_shut * _LAUGH_REOPENS:
        return 1.0
    squint = _NARROWEST_SQUINT * face.smile * (ramp(opening, *_SQUINTING) if has_lids else 1)
    return float(follow(before.squint, squint, _SLACK)) if before else squint


def _guess_lowering(shut: float, roll: float, yaw: float) -> float:
    """How far eyes look down whose lids have no reliable landmarks, 0..1. `shut` is the parser's."""
    return max(ramp(shut, *_PARSED_LOWERED), ramp(roll * yaw, *_BOWED))


def _measure_lowering(head: Head, before: Expression | None, has_lids: bool) -> float:
    """The same for a face with a mesh."""
    face = head.face
    opening = face.openings.mean()
    height = face.lid_height - _STAYS_LOWERED * _looks_down(before)
    lowered = min(ramp(face.lid_height, *_LOWERED_LIDS), ramp(height / (opening + 1e-3), *_LOWERED_SHAPE))
    guessed = _guess_lowering(head.parsed_shut, face.roll, face.yaw)
    if not has_lids:
        lowered = ramp(lowered + guessed + ramp(face.pitch, *_NODDED), *_TWO_SIGNS)
    guessed = max(guessed, ramp(face.openings[face.near_side], *_LOWERED_PROFILE))
    frontal = ramp(abs(face.yaw), *_LIDS_YAW)
    squeezed = lerp(1, ramp(opening - height, *_RAISED_CHEEKS), frontal * has_lids)
    return float(lerp(guessed, lowered, frontal) * (1 - squeezed * ramp(face.smile, *_LAUGH)))


def _gaze(face: Face, eyes: Array, lowering: float, before: Expression | None, has_lids: bool) -> Array:
    """Drawn eyes hold their gaze until it has clearly changed, as an animator's do."""
    if eyes.max() <= SHUT:
        return before.gaze if before else np.zeros(2)
    lids = face.lids
    spans = abs(lids[:, 0, 0] - lids[:, 8, 0]) + 1e-3
    offsets = (lids[:, 16] - (lids[:, 0] + lids[:, 8]) / 2) / np.column_stack([spans, face.eye_widths])
    right, down = np.average(offsets, 0, face.openings**3 * spans + 1e-6) - _IRIS_AT_REST
    lowered = lowering * (eyes.min() > SHUT)
    seen = np.array([right, lerp(min(down, 0), LOWERED_GAZE, lowered)])
    if before is None:
        return seen
    is_lowering = seen[1] > max(before.gaze[1], 0)
    rates = (1, _LOWERING_RATE if is_lowering else 1) if has_lids else (_DOUBTFUL_RATE, _LOWERING_RATE)
    return lerp(before.gaze, seen, follow_share(abs(seen - before.gaze) / _GAZE_SLACK, 1) * rates)


def _mouth_contents(head: Head) -> tuple[float, float]:
    """The fractions of the gap between the lips that are teeth, and that are dark, in the source."""
    top, bottom, lip = (head.face.mesh[edge[3:8]] for edge in (MOUTH_TOP, MOUTH_BOTTOM, LIP_BOTTOM))
    # Teeth are brighter than the throat, and less red than the lips and the tongue.
    red, green, _ = np.median(head.colours(lerp(top, bottom, _GAP_ROWS)), axis=1).T
    lip_red, lip_green, _ = head.colours((bottom + lip) / 2).mean(0)
    paler = ramp(green / red * lip_red / lip_green, *_PALER_THAN_LIPS)
    whole_gap = lerp(head.face.mesh[MOUTH_TOP], head.face.mesh[MOUTH_BOTTOM], _GAP_ROWS)
    darkest = head.colours(whole_gap)[..., 1].min()
    paler *= ramp(green / darkest, *_ABOVE_DARKEST)
    teeth = np.maximum(paler, ramp(green / lip_green, *_BRIGHTER_THAN_LIPS))
    teeth *= ramp(green, *_TEETH_GREEN) * ramp(green / red, *_TEETH_PALLOR)
    grin = _GRIN_SHARE * ramp(head.face.smile, *_GRIN) * ramp(green, *_GRIN_TEETH)
    return float(max(teeth.mean(), grin.mean())), float(ramp(red, *_THROAT_RED).mean())
