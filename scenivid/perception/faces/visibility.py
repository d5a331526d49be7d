"""How confidently each part of a tracked face can be drawn.

Each part has a `Fader`. As its level falls, the feature first shrinks to the filmed one, and then dissolves
into the style's drawing of it. What covers a face doesn't wait for that: the matte clips the drawing at once.
Each pair of thresholds holds the value at which a part is given up, and that at which it is taken up.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from scenivid.imaging.filters import ramp
from scenivid.imaging.geometry import Array, ellipse
from scenivid.perception.faces.eye_places import ParsedEyes
from scenivid.perception.faces.face import LIPS, OUTWARDS
from scenivid.perception.faces.fader import Fader
from scenivid.perception.faces.head import Head
from scenivid.perception.faces.tracking import SEARCH_FRAMES, SMALLEST_UNIT, FaceTrack
from scenivid.perception.people_parser import ANIMAL, FACE, SKIN

# Ramps of a part's level. They are staggered, so that the two drawings of a feature are never both faint.
_APPEARS = (0.0, 0.4)
_ERASES = (0.15, 0.55)
_GROWS = (0.4, 1.0)

# The parser's probability of a visible face.
_HUMAN = (0.1, 0.3)  # over the whole face, minus an animal's; a profile fills only half of the probes
_UNCOVERED = (0.4, 0.7)  # on a feature
_GLIMPSED = (0.15, 0.35)  # on the second eye, which must match the first even if only a part of it shows

# An eye needs the parser and a second model.
_PARSED_EYE = (0.04, 0.2)  # `ParsedEyes.probabilities`
_CONFIRMED_EYE = (0.03, 0.15)  # `Head.parsed_eyes`, for the clearer eye of a trusted mesh
_CONFIRMED_SECOND_EYE = (0.005, 0.03)
_IN_FOCUS = 0.09  # the `Head.depth_of_eye` from which one is taken up; a blur has half of it
_BEHIND_LENSES = 0.3  # the `Head.lenses` from which an eye may show no depth

_FEATURED = 0.015  # the least RMS of `Head.valleys` in a face; a profile has about 0.04
_AROUND_FACE = ellipse((0, 0), 1.8, 1.8)  # probes around its middle, in head units
_MOST_SKIN_AROUND = 0.45  # their share on skin; a neck and an ear make about 0.2

_PRESENCE = (0.5, 4.5)  # the mesh model's logit
_ADRIFT = 0.4  # the `FaceTrack.surprise` from which a lost mesh no longer lies on the face
_HURRY = 1.6  # its features then leave this much faster
_SUDDEN = 0.45  # the `FaceTrack.change` of a punch or a whip of hair; a turn has about 0.15
_UNSEEN = (SEARCH_FRAMES, 0)  # frames; the rest of the track's life is left for the handover
_SIZE = (0.85 * SMALLEST_UNIT, SMALLEST_UNIT)
_PITCH = (0.8, 0.65)  # radians

# Yaw in radians. The mesh underestimates it: a full profile has about 1.
_NOSE_YAW = (0.66, 0.56)  # beyond this, the nose is a part of the silhouette
_MOUTH_YAW = (0.88, 0.76)  # the same for the lips
_SMALL_UNITS = (45, 65)
_SMALL_YAWS = (0.1, 0.0)  # added to both at those sizes, where the style draws no nose or lips
_FAR_EYE_YAW = (0.9, 0.8)  # the eye is behind the nose

_NOSE = [1, 4, 5, 195, 98, 327]  # mesh points


@dataclass(frozen=True)
class Visibility:
    """The confidence in each part of a face's drawing."""

    skin: Fader = Fader()
    """The flat paint, which needs no landmarks."""
    mesh: Fader = Fader()
    """The landmarks. Without them, only the eyes and brows are drawn, where the parser sees them."""
    form: Fader = Fader()
    """The jaw, the creases and the designed shadows, which replace the style's lines inside the face."""
    eyes: tuple[Fader, ...] = (Fader(), Fader())
    """Each with its brow."""
    nose: Fader = Fader()
    mouth: Fader = Fader()
    is_interrupted: bool = False
    """Whether a sudden change took the mesh away. Fading features would lie beside the filmed ones."""

    @property
    def shown(self) -> Visibility:
        """What is drawn. An interruption hides the mesh's features at once; they resume if it is brief."""
        eyes = tuple(eye if eye.on else Fader() for eye in self.eyes)
        return Visibility(skin=self.skin, eyes=eyes) if self.is_interrupted else self

    def limit(self, level: float, eye_level: float) -> Visibility:
        """The same with no level above `level`, and none of an eye above `eye_level` either."""

        def cap(part: Fader, most: float) -> Fader:
            return Fader(part.on and most > 0, min(part.level, most))

        skin, form, nose, mouth = (cap(one, level) for one in (self.skin, self.form, self.nose, self.mouth))
        eyes = tuple(cap(eye, min(level, eye_level)) for eye in self.eyes)
        return replace(self, skin=skin, form=form, eyes=eyes, nose=nose, mouth=mouth)

    @property
    def features(self) -> tuple[Fader, ...]:
        """The parts that replace filmed ones."""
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
        return all(part.is_settled for part in (self.skin, self.mesh, *self.features))


def opacity_of(part: Fader) -> float:
    """The opacity of a drawn feature."""
    return ramp(part.level, *_APPEARS)


def erasure_of(part: Fader) -> float:
    """How much of the style's drawing under a feature is painted over, 0..1."""
    return ramp(part.level, *_ERASES)


def growth_of(part: Fader) -> float:
    """How far a feature may depart from the filmed one's size and place, 0..1."""
    return ramp(part.level, *_GROWS)


def trusts_mesh(track: FaceTrack, before: Visibility) -> bool:
    """Whether features may be drawn on this frame's landmarks."""
    return before.mesh.follow(
        min(ramp(track.presence, *_PRESENCE), ramp(abs(track.face.pitch), *_PITCH)), 0
    ).on


def check_visibility(
    head: Head, track: FaceTrack, parsed: ParsedEyes | None, before: Visibility, step: float
) -> Visibility:
    """The state after one more frame, in which each level moves by `step`. A trusted mesh has no `parsed`."""
    face = head.face
    turn = abs(face.yaw)
    human = (head.at(head.visible, head.probes) - head.probability(ANIMAL, head.probes)).mean()
    found = min(ramp(human, *_HUMAN), ramp(track.unseen, *_UNSEEN), ramp(face.unit, *_SIZE))
    evidence = _rate_parsed_eyes(head, parsed, before) if parsed else _rate_mesh_eyes(head, before)
    if parsed and not before.skin.on and max(evidence) < 1 and (_is_blank(head) or _is_amid_skin(head)):
        found = 0.0
    skin = before.skin.follow(found, step)
    # A mesh is taken up only with an eye, because it can also fit a mouth to an ear.
    placed = float(skin.on and not parsed and (before.mesh.on or max(evidence) == 1))
    eyes = tuple(eye.follow(skin.on * one, step) for eye, one in zip(before.eyes, evidence, strict=True))
    if not track.has_mesh and (track.unseen or track.surprise > _ADRIFT):
        step *= _HURRY

    turn -= np.interp(face.unit, _SMALL_UNITS, _SMALL_YAWS)
    form = min(placed, ramp(turn, *_MOUTH_YAW))
    nose, mouth = (ramp(head.at(head.visible, face.mesh[one]).mean(), *_UNCOVERED) for one in (_NOSE, LIPS))
    is_hidden = not placed and not mouth  # what is left of the mouth would lie on what covers it
    is_sudden = before.mesh.on and not track.has_mesh and track.change > _SUDDEN
    return Visibility(
        skin=skin,
        mesh=before.mesh.follow(placed, step),
        form=before.form.follow(form, step),
        eyes=eyes,
        nose=before.nose.follow(min(placed, nose, ramp(turn, *_NOSE_YAW)), step),
        mouth=Fader() if is_hidden else before.mouth.follow(min(form, mouth), step),
        is_interrupted=is_sudden or (before.is_interrupted and not placed and before.mesh.level > 0),
    )


def _rate_parsed_eyes(head: Head, parsed: ParsedEyes, before: Visibility) -> list[float]:
    """The evidence for each eye of a face without a mesh."""
    ratings = [ramp(one, *_PARSED_EYE) for one in parsed.probabilities]
    is_new = max(ratings) == 1 and not any(eye.on for eye in before.eyes)
    if is_new and _is_blurred(head, parsed.places.centres):
        return [0.0, 0.0]
    return ratings


def _rate_mesh_eyes(head: Head, before: Visibility) -> list[float]:
    """The same with a mesh, which also places covered eyes. Behind glasses, `Accessories` decides."""
    shares = head.at(head.visible, head.face.lids).mean(1)
    confirmed = np.maximum(head.parsed_eyes, head.lenses)
    pair = min(ramp(shares.max(), *_UNCOVERED), ramp(confirmed.max(), *_CONFIRMED_EYE))
    if pair and any(eye.on for eye in before.eyes):
        pair = 1.0  # an eye that comes back into view joins the other
    elif head.lenses < _BEHIND_LENSES and _is_blurred(head, head.face.lids[:, :16].mean(1)):
        pair = 0.0
    return [
        min(
            pair,
            ramp(shares[side], *_GLIMPSED),
            ramp(confirmed[side], *_CONFIRMED_SECOND_EYE),
            ramp(outwards * head.face.yaw, *_FAR_EYE_YAW),
        )
        for side, outwards in enumerate(OUTWARDS)
    ]


def _is_blurred(head: Head, centres: Array) -> bool:
    """Whether no eye shows at these points. Any model guesses eyes on a blurred head."""
    return max(map(head.depth_of_eye, centres)) < _IN_FOCUS


def _is_amid_skin(head: Head) -> bool:
    """Whether the skin is too wide for a head. Both the detector and the parser can take fur for a face."""
    around = head.probes.mean(0) + _AROUND_FACE
    return bool((head.probability(FACE, around) + head.probability(SKIN, around)).mean() > _MOST_SKIN_AROUND)


def _is_blank(head: Head) -> bool:
    """Whether there are no features. Both the detector and the parser can take backlit hair for a face."""
    return bool(np.average(head.valleys**2, weights=head.core + 1e-6) < _FEATURED**2)
