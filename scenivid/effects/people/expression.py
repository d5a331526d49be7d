"""What a face does in one frame, measured independently of the head's pose."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.effects.people.face import MOUTH_BOTTOM, MOUTH_TOP, Face
from scenivid.effects.people.geometry import Array, mix
from scenivid.effects.people.head import Head
from scenivid.effects.people.traits import FaceTraits
from scenivid.imaging.filters import ramp, ramps

_PARTED, _CLOSED = 0.06, 0.04
"""The gap between the lips, in head units, above which the mouth opens and below which it closes again."""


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


def measure_expression(head: Head, traits: FaceTraits, before: Expression | None) -> Expression:
    """The expression in one frame, filtered against that of the previous one."""
    face = head.face
    teeth, dark = _mouth_contents(head)
    # The mesh leaves a gap between closed lips, so a narrow one must show something other than lips.
    gap = face.gap * max(min(1.5 * (teeth + dark), 1), ramp(face.gap, 0.09, 0.16))
    if before is None:
        return Expression(_next_openness(face, traits, None), _next_gaze(face, None), gap > _PARTED, teeth)
    return Expression(
        _next_openness(face, traits, before.eyes),
        _next_gaze(face, before.gaze),
        gap > (_CLOSED if before.parted else _PARTED),
        float(mix(before.teeth, teeth, 0.1 + 0.5 * ramp(abs(teeth - before.teeth), 0.15, 0.5))),
    )


def _next_openness(face: Face, traits: FaceTraits, before: Array | None) -> Array:
    """`Expression.eyes`.

    The iris model leaves a gap of up to half the usual opening between closed lids, and in a blink it often
    closes one eye before the other. So both eyes move together unless a difference lasts for some frames.
    """
    ratios = face.openings / max(traits.eye_opening, 0.17)
    ratios = mix(ratios, ratios[int(face.yaw < 0)], ramp(abs(face.yaw), 0.3, 0.5))
    uneven = ramp(np.ptp(ratios), 0.22, 0.36) * ramp(ratios.max(), 0.62, 0.72)
    evidence = uneven if before is None else before[2] + 0.3 * (uneven - before[2])
    wink = ramp(evidence, 0.55, 0.7)
    ratios = mix(
        mix(ratios.mean(), ratios.min(), max(ramp(ratios.mean(), 0.75, 0.5) * 0.7, uneven)), ratios, wink
    )
    shut = 0.4 + max(0.09 * wink, 0.08 * ramp(face.unit, 70, 35))  # in a small face, lashes pass for a gap
    # The plateau keeps the lids of an open eye still.
    opened = np.interp(ratios, [shut, shut + 0.1, 0.84, 1.15, 1.45], [0, 0.4, 1, 1, 1.2])
    if before is not None:
        opened = before[:2] + (opened - before[:2]) * (
            0.15 + 0.85 * ramps(abs(opened - before[:2]), 0.1, 0.4)
        )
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
    teeth = ramps(green, 0.3, 0.55) * ramps(green / red, 0.85, 1.0)
    return float(teeth.mean()), float(ramps(red, 0.6, 0.4).mean())
