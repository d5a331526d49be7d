"""How confidently each part of a tracked face can be drawn.

Each part has a `Fader`. As its level falls, the feature first shrinks to the filmed one, and then dissolves
into the style's drawing of it. What covers a face doesn't wait for that: the matte clips the drawing at once.
Each pair of thresholds holds the value at which a part is given up, and that at which it is taken up.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.imaging.filters import ramp
from scenivid.imaging.geometry import Array
from scenivid.perception.faces.face import LIPS, OUTWARDS
from scenivid.perception.faces.fader import Fader
from scenivid.perception.faces.head import Head
from scenivid.perception.faces.tracking import SEARCH_FRAMES, SMALLEST_UNIT, FaceTrack
from scenivid.perception.people_parser import ANIMAL

# Ramps of a part's level. They are staggered, so that the two drawings of a feature are never both faint.
_APPEARS = (0.0, 0.4)
_ERASES = (0.15, 0.55)
_GROWS = (0.4, 1.0)

# The parser's probability of a visible face.
_HUMAN = (0.1, 0.3)  # over the whole face, minus an animal's; a profile fills only half of the probes
_UNCOVERED = (0.4, 0.7)  # on a feature
_GLIMPSED = (0.15, 0.35)  # on the second eye, which must match the first even if only a part of it shows

_PRESENCE = (0.5, 4.5)  # the mesh model's logit
_ADRIFT = 0.4  # the `FaceTrack.surprise` from which a lost mesh no longer lies on the face
_HURRY = 1.6  # its features then leave this much faster
_SUDDEN = 0.45  # the `FaceTrack.change` of a punch or a whip of hair; a turn has about 0.15
_FEATURED = 0.015  # the least RMS of `Head.valleys` in a face; a profile has about 0.04
_UNSEEN = (SEARCH_FRAMES, 0)  # frames; the rest of the track's life is left for the handover
_SIZE = (0.85 * SMALLEST_UNIT, SMALLEST_UNIT)
_PITCH = (0.8, 0.65)  # radians

# Yaw in radians. The mesh underestimates it: a full profile has about 1.
_NOSE_YAW = (0.66, 0.56)  # beyond this, the nose is a part of the silhouette
_MOUTH_YAW = (0.88, 0.76)  # the same for the lips
_SMALL_UNITS = (45, 65)
_SMALL_YAWS = (0.2, 0.0)  # added to both at those sizes, where the style draws no nose or lips
_FAR_EYE_YAW = (0.9, 0.8)  # the eye is behind the nose
_SIDE_VIEW = (0.7, 0.95)  # a ramp to a profile, in which the mesh easily slips
_SIDE_DOUBT = 3.0  # subtracted from the logit there

_ACROSS_EYE = np.linspace((0, -0.2), (0, 0.2), 11)[:, None]  # from the lid to the cheek, in head units
_EYE_RATIO = 3.0  # side light or a wink can make one eye this much fainter
_MISMATCH = (0.36, 0.1)  # the contrast by which the other eye exceeds that ratio
_EQUALLY_DARK = (0.25, 0.15)  # the difference between the eyes in log brightness
_RESOLVED = (30, 45)  # a ramp of `Face.unit`; smaller eyes have no reliable contrast

_NOSE = [1, 4, 5, 195, 98, 327]  # mesh points
_GLASSES = (0.08, 0.35)  # `Head.glasses`
_BELOW_LIDS = (0, 0.1)  # where a lens shows plain skin, in head units
_DARK_LENS = (0.65, 0.3, 0.3)  # `Head.relative` of sunglasses, which the parser doesn't tell from clear ones
_TINT = (1.4, 1.0)  # in multiples of that
_CLARITY = (-0.8, -0.2)  # an eye's contrast minus its lens's darkness; the range is wide enough for a blink


@dataclass(frozen=True)
class Visibility:
    """The confidence in each part of a face's drawing."""

    skin: Fader = Fader()
    """The flat paint, which needs no landmarks."""
    form: Fader = Fader()
    """The jaw, the creases and the designed shadows, which replace the style's lines inside the face."""
    eyes: tuple[Fader, ...] = (Fader(), Fader())
    """Each with its brow."""
    nose: Fader = Fader()
    mouth: Fader = Fader()
    glasses: Fader = Fader()
    """Whether there are rims to be spared."""
    is_interrupted: bool = False
    """Whether a sudden change took the mesh away. Fading features would lie beside the filmed ones."""

    @property
    def shown(self) -> Visibility:
        """What is drawn. An interruption hides the features at once, and they resume if it is brief."""
        return Visibility(skin=self.skin, glasses=self.glasses) if self.is_interrupted else self

    @property
    def features(self) -> tuple[Fader, ...]:
        """The parts that are drawn from landmarks."""
        return self.form, *self.eyes, self.nose, self.mouth

    @property
    def has_features(self) -> bool:
        """Whether any of those is drawn."""
        return any(part.level for part in self.features)

    @property
    def jaw_level(self) -> float:
        """The confidence in the jaw, which a mesh only guesses if its mouth is covered."""
        return min(self.form.level, self.mouth.level)

    @property
    def is_settled(self) -> bool:
        return all(part.is_settled for part in (self.skin, self.glasses, *self.features))


def opacity_of(part: Fader) -> float:
    """The opacity of a drawn feature."""
    return ramp(part.level, *_APPEARS)


def erasure_of(part: Fader) -> float:
    """How much of the style's drawing under a feature is painted over, 0..1."""
    return ramp(part.level, *_ERASES)


def growth_of(part: Fader) -> float:
    """How far a feature may depart from the filmed one's size and place, 0..1."""
    return ramp(part.level, *_GROWS)


def check_visibility(head: Head, track: FaceTrack, before: Visibility, step: float) -> Visibility:
    """The state after one more frame, in which each level moves by `step`."""
    face = head.face
    turn = abs(face.yaw)
    human = (head.at(head.visible, head.probes) - head.probability(ANIMAL, head.probes)).mean()
    found = min(ramp(human, *_HUMAN), ramp(track.unseen, *_UNSEEN), ramp(face.unit, *_SIZE))
    if found and not before.skin.on and track.presence < _PRESENCE[1] and _is_blank(head):
        found = 0.0
    skin = before.skin.follow(found, step)
    worn = head.lenses if before.form.on and not before.glasses.on else head.glasses
    glasses = before.glasses.follow(ramp(worn, *_GLASSES), step) if track.has_mesh else before.glasses

    eye_shares = head.at(head.visible, face.lids).mean(1)
    presence = track.presence - _SIDE_DOUBT * ramp(turn, *_SIDE_VIEW)
    placed = min(found, ramp(presence, *_PRESENCE), ramp(abs(face.pitch), *_PITCH))
    if placed and not glasses.on and eye_shares.min() > _UNCOVERED[0] and turn < _SIDE_VIEW[0]:
        placed = min(placed, _eyes_match(head))
    pair = min(placed, ramp(eye_shares.max(), *_UNCOVERED), _lenses_are_clear(head) if glasses.on else 1)
    if pair and any(eye.on for eye in before.eyes):
        pair = placed = 1.0  # what comes back into view joins the rest
    if not track.has_mesh and (track.unseen or track.surprise > _ADRIFT):
        step *= _HURRY
    eyes = tuple(
        eye.follow(min(pair, ramp(share, *_GLIMPSED), ramp(outwards * face.yaw, *_FAR_EYE_YAW)), step)
        for eye, share, outwards in zip(before.eyes, eye_shares, OUTWARDS, strict=True)
    )

    turn -= np.interp(face.unit, _SMALL_UNITS, _SMALL_YAWS)
    form = min(placed, ramp(turn, *_MOUTH_YAW))
    nose, mouth = (ramp(head.at(head.visible, face.mesh[one]).mean(), *_UNCOVERED) for one in (_NOSE, LIPS))
    is_hidden = not placed and not mouth  # what is left of the mouth would lie on what covers it
    is_sudden = not track.has_mesh and track.change > _SUDDEN
    return Visibility(
        skin=skin,
        form=before.form.follow(form, step),
        eyes=eyes,
        nose=before.nose.follow(min(placed, nose, ramp(turn, *_NOSE_YAW)), step),
        mouth=Fader() if is_hidden else before.mouth.follow(min(form, mouth), step),
        glasses=glasses,
        is_interrupted=is_sudden or (before.is_interrupted and placed < 1),
    )


def _is_blank(head: Head) -> bool:
    """Whether there are no features. Both the detector and the parser can take backlit hair for a face."""
    return bool(np.average(head.valleys**2, weights=head.core + 1e-6) < _FEATURED**2)


def _eyes_match(head: Head) -> float:
    """Evidence that no other face covers an eye, as in a kiss. To the parser, both are visible faces."""
    levels, contrasts = _measure_eyes(head)
    fainter, darker = np.sort(contrasts)
    mismatch = (darker - _EYE_RATIO * fainter) * ramp(head.face.unit, *_RESOLVED)
    # Beside a lock of hair or in a shadow, an eye has no contrast either, but it is as dark as the other.
    return max(ramp(mismatch, *_MISMATCH), ramp(np.ptp(levels), *_EQUALLY_DARK))


def _lenses_are_clear(head: Head) -> float:
    """Evidence against sunglasses: the skin keeps its colour behind a lens, and the near eye shows."""
    tints = np.median(head.at(head.relative, head.face.lids[:, 1:8] + _BELOW_LIDS), axis=1)
    tint = np.linalg.norm(tints / _DARK_LENS, axis=1).min()
    _, contrasts = _measure_eyes(head)
    clarity = (contrasts + tints[:, 0])[head.face.near_side]
    return min(ramp(tint, *_TINT), ramp(clarity, *_CLARITY))


def _measure_eyes(head: Head) -> tuple[Array, Array]:
    """The log brightness of each eye, [2], and how much darker it is than the skin above and below it."""
    lids = head.face.lids
    middles = ((lids[:, 1:8] + lids[:, 9:16]) / 2).reshape(-1, 2)
    profiles = head.at(head.brightness, middles + _ACROSS_EYE)
    levels = profiles[3:-3].min(0)
    depths = np.minimum(profiles[:4].max(0), profiles[-4:].max(0)) - levels
    return np.median(levels.reshape(2, -1), axis=1), np.median(depths.reshape(2, -1), axis=1)
