"""Which treatment a tracked head gets, and how confidently each of its parts can be drawn.

A head has one of three treatments. It keeps that for at least half a second, and while it hardly moves:

- A drawn face has all its features on the landmarks. In a turn, its nose merges with the silhouette.
- A drawn profile has no landmarks. It gets flat skin and the parser's eye, and its nose and lips are traced.
  They are legible only on a silhouette, so no skin may lie in front of it.
- Any other head keeps all its filmed features.

A clear view from the front never waits for its drawing, and gets it at once if it was just uncovered.

Each part has a `Fader`. As its level falls, the feature first shrinks to the filmed one, and then dissolves
into the style's drawing of it. What covers a face doesn't wait for that: the matte clips the drawing at once.
Each pair of thresholds holds the value at which a part is given up, and that at which it is taken up.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field, replace

import numpy as np

from scenivid.imaging.geometry import Array, ellipse
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.eye_places import EyePlaces, ParsedEyes
from scenivid.perception.faces.face import LIPS, OUTWARDS, Face
from scenivid.perception.faces.fader import Fader
from scenivid.perception.faces.head import Head
from scenivid.perception.faces.tracking import SEARCH_FRAMES, SMALLEST_UNIT, FaceTrack
from scenivid.perception.people_parser import ANIMAL, FACE, MOUTH, SKIN

# Ramps of a part's level. They are staggered, so that the two drawings of a feature are never both faint.
_APPEARS = (0.0, 0.4)
_ERASES = (0.15, 0.55)
_GROWS = (0.4, 1.0)

# The parser's probability of a visible face.
_HUMAN = (0.1, 0.3)  # over the whole face, minus an animal's; a profile fills only half of the probes
_UNCOVERED = (0.4, 0.7)  # on a feature
_GLIMPSED = (0.15, 0.35)  # on the second eye, which must match the first even if only a part of it shows

# An eye needs the parser and a second model.
_CONFIRMED_EYE = (0.03, 0.15)  # `Head.parsed_eyes`, for the clearer eye of a trusted mesh
_CONFIRMED_SECOND_EYE = (0.005, 0.03)
_IN_FOCUS = 0.09  # the `Head.depth_of_eye` from which one is taken up; a blur has half of it
_BEHIND_LENSES = 0.3  # the `Head.lenses` from which an eye may show no depth

_FEATURED = 0.015  # the least RMS of `Head.valleys` in a face; a profile has about 0.04
_AROUND_FACE = ellipse((0, 0), 1.8, 1.8)  # probes around its middle, in head units
_MOST_SKIN_AROUND = 0.45  # their share on skin; a neck and an ear make about 0.2
_AHEAD = np.linspace((1.0, -0.3), (1.0, 1.3), 9)  # probes from the leading eye of a head that faces right
_FREE = (0.6, 0.35)  # their share on skin, which is a hand's or a companion's
_CUT_OFF = 1.0  # head units below the lips within which the frame cuts off the chin or the neck
_ON_CHEEK = (0.9, 0.7)  # the probability of the face at the mesh's lips, minus the highest one of a mouth

_PRESENCE = (0.5, 4.5)  # the mesh model's logit
_CLEAR = 7.0  # the logit from which a face that isn't turned doesn't waver between two treatments
_UNCOVERING = 0.25  # the `FaceTrack.change` of a hand that leaves such a face
_COVERING = 0.3  # the same of one that arrives; a blur changes a face less
_BLURRING = 2.0  # the speed of a head that can be blurred, in head units a second
_ADRIFT = 0.4  # the `FaceTrack.surprise` from which a lost mesh no longer lies on the face
_SUDDEN = 0.45  # the `FaceTrack.change` of a punch or a whip of hair; a turn has about 0.15
_MOVED = 0.45  # the sum of that over which a head keeps a treatment without evidence; three frames of a turn
_UNDECIDED = 0.5  # evidence with which a `Fader` keeps its decision
_UNSEEN = (SEARCH_FRAMES, 0)  # frames; the rest of the track's life is left for the handover
_SIZE = (0.85 * SMALLEST_UNIT, SMALLEST_UNIT)
_PROFILE_SIZE = (21, 25)  # on a smaller head, the parser's eye and lips are only blots
_PITCH = (0.95, 0.8)  # radians

# Yaw in radians. The mesh underestimates it: a full profile has about 1.
_FORM_YAW = (1.12, 1.02)  # beyond this, the landmarks no longer fit
_CLEAR_YAW = 0.6  # up to this, only a cover or a blur loses them
_HALF_HIDDEN = (0.3, 0.6)  # a ramp over which the far half of the nose and the lips stops counting
_FAR_EYE_YAW = (0.9, 0.8)  # the eye is behind the nose

_NOSE = [1, 4, 5, 195, 98, 327]  # mesh points


@dataclass(frozen=True)
class Visibility:
    """The confidence in each part of a face's drawing."""

    skin: Fader = Fader()
    """Whether this is a person's face, with skin to paint."""
    mesh: Fader = Fader()
    """The landmarks. Without them, the parser places the eyes and brows."""
    drawn: Fader = Fader()
    """A drawn face or a drawn profile, whose flat skin replaces the style's lines and shadows."""
    form: Fader = Fader()
    """A drawn face, with its jaw, its creases and the shadows of its cheeks."""
    eyes: tuple[Fader, ...] = (Fader(), Fader())
    """Each with its brow."""
    nose: Fader = Fader()
    mouth: Fader = Fader()
    shows_eye: bool = False
    """Whether two models agree on an eye, even if the head keeps its filmed features."""
    unsupported: float = field(default=0.0, compare=False)
    """The sum of `FaceTrack.change` since the drawn treatment last had any evidence."""

    def limit(self, level: float) -> Visibility:
        """The same with no level above `level`."""
        limited = self._map(lambda part: Fader(part.on and level > 0, min(part.level, level)))
        return replace(limited, mesh=self.mesh)

    def complete(self) -> Visibility:
        """The same with each part that is switched on at its full level."""
        return self._map(lambda part: replace(part, level=max(part.level, float(part.on))))

    def release(self) -> Visibility:
        """The same with no part that is switched off waiting to return."""
        return self._map(lambda part: part if part.on else replace(part, wait_s=0.0))

    def _map(self, change: Callable[[Fader], Fader]) -> Visibility:
        parts = self.skin, self.mesh, self.drawn, self.form, self.nose, self.mouth
        skin, mesh, drawn, form, nose, mouth = map(change, parts)
        eyes = tuple(map(change, self.eyes))
        return Visibility(skin, mesh, drawn, form, eyes, nose, mouth, self.shows_eye, self.unsupported)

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
        return all(part.is_settled for part in (self.skin, self.mesh, self.drawn, *self.features))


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


def is_blurred_by_motion(before: Face, track: FaceTrack, drawn: Visibility, elapsed_s: float) -> bool:
    """Whether a drawn face has lost its landmarks only because the head moves. A cover changes it more."""
    if not (drawn.form.on and drawn.mesh.on) or trusts_mesh(track, drawn):
        return False
    speed = np.linalg.norm(track.face.centre - before.centre) / before.unit / elapsed_s
    is_frontal = abs(before.yaw) < _CLEAR_YAW
    return bool(is_frontal and speed > _BLURRING and track.change < _COVERING and track.surprise < _ADRIFT)


def check_visibility(
    head: Head, track: FaceTrack, parsed: ParsedEyes | None, before: Visibility, step: float
) -> Visibility:
    """The state after one more frame, in which each level moves by `step`. A trusted mesh has no `parsed`."""
    face = head.face
    human = (head.at(head.visible, head.probes) - head.probability(ANIMAL, head.probes)).mean()
    found = min(ramp(human, *_HUMAN), ramp(track.unseen, *_UNSEEN), ramp(face.unit, *_SIZE))
    evidence = _rate_parsed_eyes(head, parsed, before) if parsed else _rate_mesh_eyes(head, before)
    if parsed and not before.skin.on and max(evidence) < 1 and (_is_blank(head) or _is_amid_skin(head)):
        found = 0.0
    skin = before.skin.follow(found, step)
    # A mesh is taken up only with an eye, because it can also fit a mouth to an ear.
    placed = float(skin.on and not parsed and (before.mesh.on or max(evidence) == 1))
    mesh = before.mesh.follow(placed, step)
    if before.form.on and not track.has_mesh and track.change > _SUDDEN:
        # Fading features would lie beside the filmed ones.
        return Visibility(skin, mesh, drawn=before.drawn.drop())

    fit = 1.0 if parsed else _rate_fit(head)
    as_face = min(placed, ramp(abs(face.yaw), *_FORM_YAW), fit)
    is_clear = min(as_face, max(evidence)) == 1 and track.presence > _CLEAR and abs(face.yaw) < _CLEAR_YAW
    if is_clear:
        before = before.release()
    silhouette = _rate_silhouette(head, parsed.places if parsed else EyePlaces.on_mesh(face))
    as_profile = min(skin.on, max(evidence), fit, silhouette, ramp(face.unit, *_PROFILE_SIZE))
    is_adrift = not skin.on or (not track.has_mesh and track.surprise > _ADRIFT)
    is_supported = as_face if before.form.on else max(as_face, as_profile)
    unsupported = 0.0 if is_supported else before.unsupported + track.change
    if skin.on and unsupported < _MOVED and not (before.form.on and is_adrift):
        as_face, as_profile = max(as_face, _UNDECIDED), max(as_profile, _UNDECIDED)
    drawn, form = _choose_treatment(before, as_face, as_profile, is_adrift, step)
    if not form.on and not max(evidence):  # a profile keeps its eye for as long as it is drawn
        evidence = [eye.on for eye in before.eyes]
    is_eyeless = form.on and not any(eye.on for eye in before.eyes)  # such a face doesn't wait for them
    eyes = tuple(
        (replace(eye, wait_s=0) if is_eyeless else eye).hold(one, step) if drawn.on else eye.follow(0, step)
        for eye, one in zip(before.eyes, evidence, strict=True)
    )
    nose, mouth = (_rate_uncovered(head, points) for points in (_NOSE, LIPS))
    is_hidden = not placed and not mouth  # what is left of the mouth would lie on what covers it
    after = Visibility(
        skin=skin,
        mesh=mesh,
        drawn=drawn,
        form=form,
        eyes=eyes,
        nose=before.nose.follow(form.on * nose, step),
        mouth=Fader() if is_hidden else before.mouth.follow(form.on * mouth, step),
        shows_eye=bool(skin.on and max(evidence) == 1),
        unsupported=unsupported,
    )
    return after.complete() if is_clear and track.change > _UNCOVERING else after


def _choose_treatment(
    before: Visibility, as_face: float, as_profile: float, is_adrift: bool, step: float
) -> tuple[Fader, Fader]:
    """`Visibility.drawn` and `form`, given the evidence for a drawn face and for a drawn profile.

    A change of either holds both. Only landmarks that have left the face end a drawn face sooner.
    """
    wait_s = 0.0 if before.form.on and is_adrift else max(before.drawn.wait_s, before.form.wait_s)
    form = replace(before.form, wait_s=wait_s).hold(as_face, step)
    return replace(before.drawn, wait_s=wait_s).hold(max(form.on, as_profile), step), form


def _rate_fit(head: Head) -> float:
    """0 if the mesh has squeezed a face into the frame, which ends below lips that lie on plain skin."""
    face = head.face
    if not 0 < head.frame.size[0] - face.points[LIPS, 1].max() < _CUT_OFF * face.unit:
        return 1.0
    lips = face.mesh[LIPS]
    return float(ramp(head.probability(FACE, lips).mean() - head.probability(MOUTH, lips).max(), *_ON_CHEEK))


def _rate_silhouette(head: Head, eyes: EyePlaces) -> float:
    """The evidence that the nose and the lips stand out against something other than skin."""
    ahead = eyes.centres[int(eyes.yaw >= 0)] + _AHEAD * (np.copysign(1, eyes.yaw), 1)
    return ramp(_share_on_skin(head, ahead), *_FREE)


def _rate_uncovered(head: Head, points: list[int]) -> float:
    """The evidence that a feature shows. In profile, its far half lies beyond the silhouette."""
    face = head.face
    is_far = face.frontal[points, 0] * face.yaw > 0
    weights = 1 - is_far * ramp(abs(face.yaw), *_HALF_HIDDEN) + 1e-6
    return float(ramp(np.average(head.at(head.visible, face.mesh[points]), weights=weights), *_UNCOVERED))


def _rate_parsed_eyes(head: Head, parsed: ParsedEyes, before: Visibility) -> list[float]:
    """The evidence for each eye of a face without a mesh."""
    ratings: list[float] = parsed.ratings.tolist()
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
    return _share_on_skin(head, head.probes.mean(0) + _AROUND_FACE) > _MOST_SKIN_AROUND


def _share_on_skin(head: Head, points: Array) -> float:
    return float((head.probability(FACE, points) + head.probability(SKIN, points)).mean())


def _is_blank(head: Head) -> bool:
    """Whether there are no features. Both the detector and the parser can take backlit hair for a face."""
    return bool(np.average(head.valleys**2, weights=head.core + 1e-6) < _FEATURED**2)
