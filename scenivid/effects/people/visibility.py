"""Whether a tracked face can be drawn. The mesh model places landmarks on hands and masks too.

So each feature must show in the image where its landmarks are, and the face must look as it did before.
Contrasts are differences of log brightness, which makes them the same for every skin tone.
"""

from __future__ import annotations

import numpy as np

from scenivid.effects.people.face import CHEEKS, MOUTH_BOTTOM, MOUTH_TOP
from scenivid.effects.people.geometry import Array
from scenivid.effects.people.glasses import wears_glasses
from scenivid.effects.people.head import Head
from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import ramp
from scenivid.perception.people_parser import CLOTHES, FACIAL_HAIR, GLASSES

SMALLEST_UNIT = 16.0
"""Pixels between the eyes below which a face isn't drawn; such a face is about 36 pixels wide."""
_LARGEST_YAW, _LARGEST_PITCH = 1.05, 0.7
"""In radians, as the mesh has them; it underestimates a turn by about a fifth."""
_LEAST_CONTRAST = np.array([0.32, 0.32, 0.29, 0.1])
"""Of each eye, the mouth and the nostrils; just below the faintest among the portraits of eval/faces.py."""
_DEEP_SHADOW = -0.7
"""Log brightness of a cheek, relative to lit skin, below which the eye above it is too dark to be judged."""
_LENIENCE = 0.75
"""A face that is being drawn may miss the limits by this factor, so that it doesn't flicker at a limit."""
_UPPER_PROBES = [*CHEEKS[0][:4], *CHEEKS[1][:4], 168, 9]
_LOWER_PROBES = [
    *CHEEKS[0][4:],
    *CHEEKS[1][4:],
    197,
    5,
    4,
    164,
    206,
    426,
    216,
    436,
    18,
    200,
    202,
    422,
    194,
    418,
]
"""Mesh points whose colour is watched."""
_LIPS, _AROUND_LIPS = [72, 302, 85, 15, 16, 315], [164, 167, 393, 200, 201, 421]
_ACROSS = np.linspace(-1, 1, 9)[:, None, None] * (0, 1)


def check_visibility(head: Head, usual: Array | None, drawn: Array) -> tuple[Array, Array | None]:
    """Whether the eyes and whether the whole face are in view, [2], and the next frame's `usual`.

    Args:
        usual: the face's contrasts and colours when uncovered; None if it hasn't been seen so.
        drawn: this function's answer for the previous frame.
    """
    face = head.face
    turned = max(abs(face.yaw) / _LARGEST_YAW, abs(face.pitch) / _LARGEST_PITCH)
    if max(turned, SMALLEST_UNIT / face.unit) > (1.12 if drawn[0] else 1.0):
        return np.zeros(2, bool), usual
    contrasts, slack = _contrasts(head), np.where(drawn, _LENIENCE, 1.0)
    # Dim and small faces lose contrast.
    luma = float(head.skin @ LUMA)
    expected = min(1.15 * luma / (luma + 0.06), 1) * (0.5 + 0.5 * ramp(face.unit, SMALLEST_UNIT, 50))
    least = _LEAST_CONTRAST * expected * slack.repeat(2)
    shut = face.openings < 0.18
    if drawn[0]:  # closed lids show less
        least[:2] *= np.where(shut, 0.5, 1)
    else:
        least[:2] = max(least[0], 0.25 * contrasts[:2].max())
    if wears_glasses(head) > 0.3:  # dark lenses hide the eyes, and are drawn instead
        contrasts[:2] = 1
    elif abs(face.yaw) > 0.4:  # the far eye may be hidden
        contrasts[:2] = contrasts[int(face.yaw < 0)]
    elif (cheeks := np.median(head.at(head.brightness, face.mesh[CHEEKS]), axis=1)).min() < _DEEP_SHADOW:
        contrasts[cheeks.argmin()] = contrasts[:2].max()
    around = face.mesh[_AROUND_LIPS]
    contrasts[2] = max(contrasts[2], head.probability(FACIAL_HAIR, around).max())
    if contrasts[2] > 2 * least[2]:  # a clear mouth vouches for a nose in flat light
        least[3] = -np.inf
    clear = (contrasts >= least).reshape(2, 2).all(1)
    clear[1] &= head.probability(CLOTHES, around).mean() < 0.4
    probes = face.mesh[_UPPER_PROBES + _LOWER_PROBES]
    now = np.concatenate([contrasts, head.at(head.relative, probes).ravel()])
    if usual is None:
        return np.logical_and.accumulate(clear), now if clear.all() else None
    # Glasses that are put on or taken off change the colours under them, but hide nothing.
    usual = np.where(np.r_[np.zeros(4), head.probability(GLASSES, probes).repeat(3)] > 0.2, now, usual)
    faded = contrasts < usual[:4] * slack.repeat(2) * np.array([*np.where(shut, 0.2, 0.5), 0.3, 0.3])
    changed = np.linalg.norm((now - usual)[4:].reshape(-1, 3) / (0.55, 0.2, 0.2), axis=1) > 1
    covered = (
        np.array([part.mean() for part in np.split(changed, [len(_UPPER_PROBES)])]) > (0.45, 0.25) / slack
    )
    clear = np.logical_and.accumulate(clear & ~faded.reshape(2, 2).any(1) & ~covered)
    # What lasts, such as another light, becomes usual even while the face isn't drawn.
    return clear, usual + (now - usual) * (0.1 if clear.all() else 0.02)


def _contrasts(head: Head) -> Array:
    """How much darker than their surroundings each eye, the line of the mouth and the nostrils are."""
    mesh, brightness = head.face.mesh, head.brightness
    eyes = []
    for lids in head.face.lids:
        darkest = head.at(brightness, (lids[1:8] + lids[9:16]) / 2 + 0.1 * _ACROSS).min(0)
        iris = head.at(brightness, lids[16] + 0.03 * _ACROSS[:, 0]).mean()  # it may be in a corner
        below = np.median(head.at(brightness, lids[2:7] + np.array([0, 0.16])))
        eyes.append(below - min(np.sort(darkest)[1], iris))
    top, bottom = mesh[MOUTH_TOP[1:-1]], mesh[MOUTH_BOTTOM[1:-1]]
    profiles = head.at(brightness, (top + bottom) / 2 + (0.16 + 0.5 * (bottom - top)[:, 1:]) * _ACROSS)
    valley = np.median(np.minimum(profiles[:4].max(0), profiles[5:].max(0)) - profiles[2:7].min(0))
    if bottom[4, 1] - top[4, 1] > 0.06:  # teeth are no valley
        valley = max(valley, np.median(np.ptp(profiles, axis=0)))
    lips, around = (np.median(head.at(head.relative, mesh[one])[:, 1]) for one in (_LIPS, _AROUND_LIPS))
    valley += 1.5 * np.clip(lips - around, 0, 0.15)
    valley *= ramp(max(lips, around), -0.2, -0.12)  # either may be greyer than skin, but only a cup is both
    nostrils = head.at(brightness, mesh[[60, 20, 2, 250, 290]] + 0.06 * _ACROSS).min(0).mean()
    return np.array([*eyes, valley, head.at(brightness, mesh[[4, 45, 275]]).mean() - nostrils])
