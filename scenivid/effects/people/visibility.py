"""Whether a tracked face can be drawn. The mesh model places landmarks on hands and masks too.

So each feature must show in the image where its landmarks are, and the face must look as it did before.
Contrasts are differences of log brightness, which makes them the same for every skin tone.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, field

import numpy as np

from scenivid.effects.people.face import CHEEKS, LIPS, MOUTH_BOTTOM, MOUTH_TOP, Face
from scenivid.effects.people.geometry import Array, mix
from scenivid.effects.people.head import FINE, GLASSES_FROM, GLASSES_UNTIL, Head
from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import fast_blur, gradient, ramp, ramps
from scenivid.imaging.planes import cv
from scenivid.perception.people_parser import FACIAL_HAIR, GLASSES, HAIR, SKIN

_SMALLEST_UNIT, _SMALLEST_SHARE = 22.0, 1 / 32
"""The least distance between the eyes of a face that is drawn: in pixels, for the landmarks' accuracy, and as
a fraction of the frame's shorter side, below which the style's lines say as much."""
_FIRST_WAIT, _LATER_WAIT, _GRACE = 3, 12, 2
"""Consecutive frames in view after which a part is drawn, the same after it was hidden, and consecutive
frames in doubt after which it is hidden."""
_LARGEST_YAW, _LARGEST_PITCH = 0.6, 0.5  # radians; the mesh underestimates a turn by about a fifth
_LENIENCE = 0.75  # a face that is being drawn may miss the limits by this factor, so that it doesn't flicker
_LEAST_CONTRAST, _FADED = np.array([[0.32, 0.32, 0.29, 0.1], [0.5, 0.5, 0.3, 0.3]])
"""Of each eye, the mouth and the nostrils: just below the faintest portrait's; a share of the usual."""
_DIM, _SMALL = ((0, 0.06, 0.15, 0.4), (0, 0.57, 0.82, 1)), (-6, 50)  # what remains of it, by luma and by size
_SHUT, _SHUT_CONTRAST, _OTHER_EYE = 0.18, 0.4, 0.25  # a closed eye's opening and share; an open one's least
_HIDING_YAW, _DEEP_SHADOW = 0.4, -0.7  # an eye is not judged behind the nose, or above so dark a cheek
_MOST_COVERED = 0.2  # the share of the eyes or of the lips that may seem to be something other than a face
_MOST_CROSSING = 3.1  # creases rarely reach this `_crossing`; a hand of the face's own colour just exceeds it
_RINGS = np.linspace(0.1, 0.4, 6)[:, None, None]  # where it is measured, from the jaw (0) to the mouth (1)
_HAIRLESS, _SMOOTHEST = (0.3, 0.05), 0.005  # a ramp of the parser's probability; the least texture of skin
_LEAST_SHARPNESS = 0.42  # portraits have 0.6 or more, and under 0.35 when blurred by 0.05 head units
_TINTED, _CHANGED = (0.65, 0.3, 0.3), (0.55, 0.2, 0.2)  # `Head.relative` of sunglasses, and of a covering
_MOST_CHANGED, _ADAPTATION = (0.45, 0.25), (0.02, 0.1)  # upper and lower probes; per frame, covered and not
_TEETH_GAP, _RED_LIPS, _GREY = 0.06, ((0, 0.15), (0, 0.22)), (-0.2, -0.12)  # see `_contrasts`
_UPPER_PROBES = [*CHEEKS[0][:4], *CHEEKS[1][:4], 168, 9]
_NOSE_AND_CHIN = [197, 5, 4, 164, 206, 426, 216, 436, 18, 200, 202, 422, 194, 418]
_LOWER_PROBES = [*CHEEKS[0][4:], *CHEEKS[1][4:], *_NOSE_AND_CHIN]
"""Mesh points whose colour is watched."""
_ON_LIPS, _AROUND_LIPS = [72, 302, 85, 15, 16, 315], [164, 167, 393, 200, 201, 421]
_ACROSS, _LENS, _CHEEK = np.linspace(-1, 1, 9)[:, None, None] * (0, 1), (0, 0.1), (0, 0.16)  # below the lids
_EYE_REACH, _IRIS_REACH, _MOUTH_REACH, _NOSE_REACH = 0.1, 0.03, 0.16, 0.06  # of the profiles, in head units


@dataclass(frozen=True, eq=False)
class Visibility:
    """What is drawn of a face. A part is switched, never faded, because a fade shows two pairs of eyes."""

    drawn: Array = field(default_factory=lambda: np.zeros(2, bool))
    """Whether the eyes are drawn, and whether the nose, the mouth and the jaw are."""
    streak: Array = field(default_factory=lambda: np.zeros(2, int))
    """For each, the consecutive frames that have contradicted `drawn`."""
    wait: int = _FIRST_WAIT
    usual: Array | None = None
    """The face's contrasts and colours when uncovered; None if it hasn't been seen so."""

    @property
    def eyes(self) -> bool:
        """Whether anything is drawn."""
        return bool(self.drawn[0])

    @property
    def mouth(self) -> bool:
        """Whether the whole face is drawn."""
        return bool(self.drawn.all())

    def hide(self) -> Visibility:
        """The state after a frame without usable landmarks."""
        return Visibility(wait=_LATER_WAIT if self.eyes else self.wait, usual=self.usual)


def smallest_unit(size: tuple[int, int]) -> float:
    """The least `Face.unit` that is drawn in a frame of this height and width."""
    return max(_SMALLEST_UNIT, _SMALLEST_SHARE * min(size))


def is_drawable(face: Face, size: tuple[int, int], drawn: bool) -> bool:
    """Whether size and pose allow a drawing. A face may turn farther if it is large or already `drawn`."""
    excess = abs(face.yaw) / _LARGEST_YAW, abs(face.pitch) / _LARGEST_PITCH, smallest_unit(size) / face.unit
    return math.hypot(*excess) * (_LENIENCE if drawn else 1) <= 1


def check_visibility(head: Head, before: Visibility, cut: bool, jumped: bool) -> Visibility:
    """The state after one more frame.

    Args:
        cut: whether the frame is the first of its shot, which is decided without waiting.
        jumped: whether the landmarks disagree with the optical flow. A doubt then hides a part at once.
    """
    slack = np.where(before.drawn, _LENIENCE, 1.0)
    contrasts, present = _find_features(head, slack)
    familiar, usual = _compare(head, contrasts, before.usual, slack, bool(present.all()))
    clear = present & familiar & _unobstructed(head, slack)
    # A mesh that was fitted to half a face is a guess, so a drawing begins only with all of it in view.
    clear[0] &= (before.eyes or clear[1]) and _sharpness(head) > _LEAST_SHARPNESS * slack[0]
    clear = np.logical_and.accumulate(clear)
    streak = np.where(clear == before.drawn, 0, before.streak + 1)
    grace = _GRACE if (present | familiar).all() and not jumped else 1  # two failed checks are not noise
    switch = streak >= (1 if cut else np.where(before.drawn, grace, before.wait))
    drawn = before.drawn ^ switch
    wait = _LATER_WAIT if (before.drawn & ~drawn).any() else before.wait
    return Visibility(drawn, streak * ~switch, wait, usual)


def _find_features(head: Head, slack: Array) -> tuple[Array, Array]:
    """`_contrasts`, and whether the eyes and whether the nose and mouth show at their landmarks, [2]."""
    face, contrasts = head.face, _contrasts(head)
    expected = np.interp(head.skin @ LUMA, *_DIM) * ramp(face.unit, *_SMALL)
    least = _LEAST_CONTRAST * expected * slack.repeat(2)
    if slack[0] < 1:  # closed lids show less
        least[:2] *= np.where(head.face.openings < _SHUT, _SHUT_CONTRAST, 1)
    else:
        least[:2] = max(least[0], _OTHER_EYE * contrasts[:2].max())
    if abs(face.yaw) > _HIDING_YAW:
        contrasts[:2] = contrasts[int(face.yaw < 0)]
    elif (cheeks := np.median(head.at(head.brightness, face.mesh[CHEEKS]), axis=1)).min() < _DEEP_SHADOW:
        contrasts[cheeks.argmin()] = contrasts[:2].max()
    around = face.mesh[_AROUND_LIPS]
    contrasts[2] = max(contrasts[2], head.probability(FACIAL_HAIR, around).max())
    if contrasts[2] > 2 * least[2]:  # a clear mouth vouches for a nose in flat light
        least[3] = -np.inf
    clear = (contrasts >= least).reshape(2, 2).all(1)
    # The mesh model also finds faces on toys, pets and prints.
    for index, points in enumerate((face.lids[:, 1:8] + _LENS, face.mesh[LIPS])):
        facial = sum(head.probability(part, points).mean() for part in (SKIN, FACIAL_HAIR, GLASSES))
        clear[index] &= facial > 1 - _MOST_COVERED / slack[index] ** 2
    return contrasts, clear


def _compare(
    head: Head, contrasts: Array, usual: Array | None, slack: Array, present: bool
) -> tuple[Array, Array | None]:
    """Whether the upper and whether the lower face look as they usually do, [2], and the next `usual`."""
    probes = head.face.mesh[_UPPER_PROBES + _LOWER_PROBES]
    now = np.concatenate([contrasts, head.at(head.relative, probes).ravel()])
    if usual is None:
        return np.ones(2, bool), now if present else None
    # Glasses that are put on or taken off change the colours under them, but hide nothing.
    usual = np.where(
        np.r_[np.zeros(4), head.probability(GLASSES, probes).repeat(3)] > GLASSES_UNTIL, now, usual
    )
    least = _FADED * [*np.where(head.face.openings < _SHUT, _SHUT_CONTRAST, 1), 1, 1]
    faded = contrasts < usual[:4] * slack.repeat(2) * least
    changed = np.linalg.norm((now - usual)[4:].reshape(-1, 3) / _CHANGED, axis=1) > 1
    covered = np.array([part.mean() for part in np.split(changed, [len(_UPPER_PROBES)])])
    clear = ~faded.reshape(2, 2).any(1) & (covered * slack <= _MOST_CHANGED)
    # What lasts, such as another light, becomes usual even while the face isn't drawn.
    return clear, usual + (now - usual) * _ADAPTATION[int(present and clear.all())]


def _unobstructed(head: Head, slack: Array) -> Array:
    """Whether the eyes and whether the lower face are free of captions, sunglasses and objects, [2]."""
    lettered = [(head.lettering * zone).sum() / (zone.sum() + 1) for zone in (head.eye_zone, head.lip_zone)]
    tints = np.median(head.at(head.relative, head.face.lids[:, 1:8] + _LENS), axis=1) / _TINTED
    tint = np.linalg.norm(tints, axis=1).min() * (head.glasses > GLASSES_FROM)
    excess = np.maximum(np.divide(lettered, _MOST_COVERED), (tint, _crossing(head) / _MOST_CROSSING))
    return np.asarray(excess * slack < 1)


def _crossing(head: Head) -> float:
    """The sharpest edge that runs from the jaw towards the mouth, relative to the skin's texture.

    A hand or a cup may have the skin's colour, and the parser may take it for skin, but it has such an edge.
    """
    rings = mix(head.face.jaw, head.face.mesh[13], _RINGS)
    texture = head.relative - fast_blur(head.relative, 2 * FINE)
    detail, grain = head.at(texture, rings) * (1, 2, 2), abs(head.at(texture, head.face.mesh[_LOWER_PROBES]))
    steps = np.linalg.norm(detail[:, 2:] - detail[:, :-2], axis=2)
    hairless = ramps(head.probability(HAIR, rings) + head.probability(FACIAL_HAIR, rings), *_HAIRLESS)
    slanted = cv.dilate(steps * hairless[:, 1:-1], np.ones((1, steps.shape[1] // 6), np.uint8))
    return float(slanted.min(0).max() / (np.median(steps) + np.median(grain[:, 0]) / 2 + _SMOOTHEST))


def _sharpness(head: Head) -> float:
    """How much steeper the edges of the eyes are than after a blur: 0 if they are blurred already."""
    planes = head.brightness, fast_blur(head.brightness, 2)
    sharp, blurred = ((gradient(plane) ** 2 * head.eye_zone).sum() for plane in planes)
    return float(np.sqrt(sharp / (blurred + 1e-6)) - 1)


def _contrasts(head: Head) -> Array:
    """How much darker than their surroundings each eye, the line of the mouth and the nostrils are."""
    mesh, brightness = head.face.mesh, head.brightness
    eyes = []
    for lids in head.face.lids:
        darkest = head.at(brightness, (lids[1:8] + lids[9:16]) / 2 + _EYE_REACH * _ACROSS).min(0)
        # In a sidelong glance, the iris lies farther in the corner than its landmark.
        around_iris = lids[16] + _IRIS_REACH * _ACROSS + _EYE_REACH * _ACROSS[:, 0, ::-1]
        iris = head.at(brightness, around_iris).mean(0).min()
        below = np.median(head.at(brightness, lids[2:7] + _CHEEK))
        eyes.append(below - min(np.sort(darkest)[1], iris))
    top, bottom = mesh[MOUTH_TOP[1:-1]], mesh[MOUTH_BOTTOM[1:-1]]
    profiles = head.at(brightness, (top + bottom) / 2 + (_MOUTH_REACH + (bottom - top)[:, 1:] / 2) * _ACROSS)
    valley = np.median(np.minimum(profiles[:4].max(0), profiles[5:].max(0)) - profiles[2:7].min(0))
    if bottom[4, 1] - top[4, 1] > _TEETH_GAP:  # teeth are no valley
        valley = max(valley, np.median(np.ptp(profiles, axis=0)))
    lips, around = (np.median(head.at(head.relative, mesh[one])[:, 1]) for one in (_ON_LIPS, _AROUND_LIPS))
    valley += np.interp(lips - around, *_RED_LIPS)
    valley *= ramp(max(lips, around), *_GREY)  # either may be greyer than skin, but only a cup is both
    nostrils = head.at(brightness, mesh[[60, 20, 2, 250, 290]] + _NOSE_REACH * _ACROSS).min(0).mean()
    return np.array([*eyes, valley, head.at(brightness, mesh[[4, 45, 275]]).mean() - nostrils])
