"""What a face does in one frame, measured independently of the head's pose."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.effects.people.face import LIP_BOTTOM, MOUTH_BOTTOM, MOUTH_TOP, Face
from scenivid.effects.people.geometry import Array, mix
from scenivid.effects.people.head import Head, snap
from scenivid.effects.people.traits import FaceTraits
from scenivid.imaging.filters import ramp, ramps
from scenivid.perception.people_parser import SKIN

_PARTED, _CLOSED = 0.065, 0.045
"""The gap between the lips, in head units, above which the mouth opens and below which it closes again."""
_BROW_REACH, _SEAM_REACH = 0.1, 0.075
"""How far from the mesh the brows and the line between closed lips are looked for, in head units. The mesh
follows neither a frown nor a pout."""
_GLABELLA = np.dstack(np.meshgrid(np.linspace(-0.18, 0.18, 15), np.linspace(-0.12, 0.02, 6)))
_FURROW = 0.02, 0.055
"""The depth of a faint furrow there and of a clear one, in log brightness."""
_JITTER = 0.012, 0.06
"""Changes of those lines, in head units, that are damped as noise and that are followed at once."""


@dataclass(frozen=True, eq=False)
class Expression:
    """The state of the eyes and the mouth."""

    eyes: Array
    """How open each eye is drawn, where 1 is this person's usual opening, and the evidence of a wink: [3]."""
    gaze: Array
    """Where both irises lie relative to the middle of the eyes, in eye widths: right and down."""
    parted: bool
    """Whether the mouth is open."""
    teeth: float
    """The fraction of the gap between the lips that shows teeth."""
    frown: float
    """1 if the brows are knitted."""
    brows: Array
    """How far each point of `Face.brows` lies above the filmed brow, in head units, [2, n]."""
    seam: Array
    """The same for the line between closed lips at the points of `MOUTH_TOP`."""


def measure_expression(
    head: Head, traits: FaceTraits, bearded: bool, before: Expression | None
) -> Expression:
    """The expression in one frame, filtered against that of the previous one."""
    face = head.face
    teeth, dark = _mouth_contents(head)
    # The mesh leaves a gap between closed lips, so a narrow one must show something other than lips.
    gap = face.gap * max(min(1.5 * (teeth + dark), 1), ramp(face.gap, 0.07, 0.13))
    valleys, reach = head.valleys(0.3), np.array([0, _BROW_REACH])
    brows = _BROW_REACH * np.array(
        [snap(valleys * (1 - head.eye_zone), one, reach, 2)[:, 0] for one in face.brows]
    )
    line = (face.mesh[MOUTH_TOP] + face.mesh[MOUTH_BOTTOM]) / 2
    seam = _SEAM_REACH * snap(head.valleys(0.14), line, np.array([0, _SEAM_REACH]), 2)[:, 0]
    seam *= ramp(face.gap, 0.08, 0.03) * (not bearded) * ramp(face.smile, 0.4, 0)
    frown = _frown(head) * (1 - face.smile) * (1 - traits.age)
    if before is None:
        eyes, gaze = _next_openness(face, traits, None), _next_gaze(face, None)
        return Expression(eyes, gaze, gap > _PARTED, teeth, frown, brows, seam)
    return Expression(
        _next_openness(face, traits, before.eyes),
        _next_gaze(face, before.gaze),
        gap > (_CLOSED if before.parted else _PARTED),
        float(mix(before.teeth, teeth, 0.1 + 0.5 * ramp(abs(teeth - before.teeth), 0.15, 0.5))),
        float(mix(before.frown, frown, 0.3)),
        _damp(before.brows, brows),
        _damp(before.seam, seam),
    )


def _frown(head: Head) -> float:
    """How deep the upright furrows between the brows are, 0..1."""
    points = head.face.mesh[[9, 8]].mean(0) + _GLABELLA
    across = head.at(head.brightness, points).mean(0)
    depth = (np.minimum(across[:-4], across[4:]) - across[2:-2]).max()
    return ramp(depth, *_FURROW) * ramp(head.probability(SKIN, points).min(), 0.8, 0.95)


def _damp(old: Array, new: Array) -> Array:
    return mix(old, new, 0.1 + 0.6 * ramp(abs(new - old).mean(), *_JITTER))


def _next_openness(face: Face, traits: FaceTraits, before: Array | None) -> Array:
    """`Expression.eyes`.

    The iris model leaves a gap of up to half the usual opening between closed lids, and in a blink it often
    closes one eye before the other. So both eyes move together unless a difference lasts for some frames.
    """
    ratios = face.openings / max(traits.eye_opening, 0.22)
    ratios = mix(ratios, ratios[int(face.yaw < 0)], ramp(abs(face.yaw), 0.3, 0.5))
    uneven = ramp(np.ptp(ratios), 0.22, 0.36) * ramp(ratios.max(), 0.62, 0.72)
    evidence = uneven if before is None else before[2] + 0.3 * (uneven - before[2])
    wink = ramp(evidence, 0.55, 0.7) * ramp(face.unit, 50, 60)  # in a small face, a shadow passes for one
    ratios = mix(
        mix(ratios.mean(), ratios.min(), max(ramp(ratios.mean(), 0.75, 0.5) * 0.7, uneven)), ratios, wink
    )
    shut = 0.4 + max(0.09 * wink, 0.08 * ramp(face.unit, 70, 35))  # in a small face, lashes pass for a gap
    # The plateau keeps the lids of an open eye still.
    opened = np.interp(ratios, [shut, shut + 0.1, 0.84, 1.15, 1.45], [0, 0.4, 1, 1, 1.2])
    if before is not None:
        opened = mix(before[:2], opened, 0.15 + 0.85 * ramps(abs(opened - before[:2]), 0.1, 0.4))
    return np.append(opened, evidence)


def _next_gaze(face: Face, before: Array | None) -> Array:
    """`Expression.gaze`. Drawn eyes hold their gaze until it has clearly changed, as an animator's do."""
    lids = face.lids
    spans = np.maximum(abs(lids[:, 0, 0] - lids[:, 8, 0]), 0.1)
    offsets = (lids[:, 16] - (lids[:, 0] + lids[:, 8]) / 2) / np.column_stack([spans, face.eye_widths])
    trust = (face.openings + 0.02) ** 3 * spans
    seen: Array = trust @ offsets / trust.sum() + (0, 0.075)
    if before is None:
        return seen
    # Lids that close pull the iris model's estimate down.
    share = (
        0.45
        * ramp(np.hypot(*(seen - before) * (1, 0.5)), 0.025, 0.12)
        * ramp(face.openings.max(), 0.15, 0.22)
    )
    return mix(before, seen, share)


def _mouth_contents(head: Head) -> tuple[float, float]:
    """The fractions of the gap between the lips that are teeth, and that are dark, in the source."""
    mesh = head.face.mesh
    steps = np.linspace(0.1, 0.9, 8)[:, None, None]
    colours = head.at(head.source, mix(mesh[MOUTH_TOP[3:8]], mesh[MOUTH_BOTTOM[3:8]], steps))
    # Teeth are brighter than the throat, and less red than the lips and the tongue.
    red, green = np.median((colours[..., :2] + 0.01) / (head.skin[:2] + 0.01), axis=1).T
    lips = head.at(head.source, mix(mesh[MOUTH_BOTTOM[3:8]], mesh[LIP_BOTTOM[3:8]], 0.4)).mean(0)
    lip_red, lip_green = (lips[:2] + 0.01) / (head.skin[:2] + 0.01)
    unlike_lips = np.maximum(
        ramps(green / red * lip_red / lip_green, 1.04, 1.15), ramps(green / lip_green, 1.1, 1.4)
    )
    teeth = ramps(green, 0.3, 0.55) * ramps(green / red, 0.85, 1.0) * unlike_lips
    return float(teeth.mean()), float(ramps(red, 0.6, 0.4).mean())
