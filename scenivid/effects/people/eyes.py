"""Eyes and brows, drawn in each person's own proportions."""

# ruff: noqa: RUF005  # a tuple added to an array is an offset, not a concatenation
from __future__ import annotations

from dataclasses import replace

import numpy as np

from scenivid.effects.people.cel import Cel, Mask, between, stroke
from scenivid.effects.people.face import BROW_BOTTOMS, BROW_TOPS, EYE_CORNERS, Face
from scenivid.effects.people.geometry import Array, curve, ellipse
from scenivid.effects.people.paints import mix, saturate
from scenivid.effects.people.palette import FacePalette
from scenivid.effects.people.traits import FaceTraits
from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import ramp, ramps

SHUT = 0.12
"""An eye that is less open than this fraction is drawn as a line."""


def next_openness(face: Face, traits: FaceTraits, before: Array | None) -> Array:
    """How open each eye is drawn, where 1 is this person's usual opening, and the evidence of a wink: [3].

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


def next_gaze(face: Face, before: Array | None) -> Array:
    """Where both irises lie relative to the middle of the eyes, in eye widths: right and down.

    Drawn eyes hold their gaze until it has clearly changed, as an animator's do.
    """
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


def draw_eyes(
    cel: Cel,
    face: Face,
    traits: FaceTraits,
    palette: FacePalette,
    opened: Array,
    look: Array,
    strength: float,
    skin: Mask,
) -> None:
    """Draw the eyes on `skin`. `strength` goes from the filmed proportions, 0, to anime's, 1."""
    size = 1 + strength * (0.25 - 0.17 * traits.age + 0.12 * traits.lashes)
    usual = min(traits.eye_opening, 0.42)
    height = float(
        mix(usual * 1.15, 0.24 + 1.05 * usual - 0.15 * traits.age + 0.09 * traits.lashes, strength)
    )
    for side, outwards in enumerate((-1, 1)):
        outer, inner = face.mesh[EYE_CORNERS[side]]
        width = max((outer - inner)[0] * outwards, 0.1)
        down = np.array([0, face.eye_widths[side] * size * np.cos(face.pitch * 0.7)])
        across = np.array([outwards * width * size, 0]) - down * np.clip(
            1.3 * traits.eye_tilt - 0.03, -0.08, 0.16
        )
        centre = (outer + inner) / 2 + 0.03 * strength * across + (0, 0.055 * strength)
        eye = cel.through(np.column_stack([across, down, centre]))
        eye = replace(eye, opacity=cel.opacity * ramp(outwards * face.yaw, 0.85, 0.7))
        iris = np.array(
            [np.clip(0.75 * look[0] * outwards, -0.22, 0.22) - 0.025, np.clip(look[1], -0.08, 0.1)]
        )
        _eye(eye, traits, palette, height, float(opened[side]), iris, -outwards, skin)


def _eye(
    cel: Cel,
    traits: FaceTraits,
    palette: FacePalette,
    height: float,
    opened: float,
    iris: Array,
    light: int,
    skin: Mask,
) -> None:
    """One eye. Its coordinates run from the inner corner at x = -0.5 to the outer one at 0.5."""
    apex = float(np.clip(2 * traits.eye_apex, -0.08, 0.08))
    xs = np.array([-0.48, -0.38 + apex / 2, -0.04 + apex, 0.36 + apex / 2, 0.53])
    wide = np.array([-0.16, -0.5, -0.62, -0.5, -0.08]) * height
    shut = np.array([0.05, 0.1, 0.17, 0.13, 0.03])
    top = curve(np.column_stack([xs, mix(shut, wide, opened)]))
    low = mix(shut, np.array([-0.16, 0.4, 0.48, 0.38, -0.08]) * height, min(0.4 + 0.7 * opened, 1))
    bottom = curve(np.column_stack([[-0.48, -0.4, 0.02, 0.42, 0.53], [top[0, 1], *low[1:4], top[-1, 1]]]))
    lash = max(0.095 + 0.045 * traits.lashes, 1.1 * cel.pixel)
    fine = max(0.03, 0.7 * cel.pixel)

    fold = curve(np.column_stack([xs, mix(shut, wide, 0.55 + 0.45 * opened)])) - (0, lash + 0.075)
    cel.fill(stroke(fold[5:-9], [0.1, 1, 0.8, 0.1], fine), palette.line, 0.75 * traits.crease, skin)
    if opened > SHUT:
        white = cel.shape(between(top, bottom)) * skin
        cel.paint(white, palette.white)
        _iris(cel, traits, palette, iris - (0, 0.1 * height), max(0.31, 0.6 * height), white)
        cel.multiply(cel.shape(between(top - (0, 0.05), top + (0, 0.2 * height))) * white, (0.72, 0.7, 0.8))
        cel.fill(
            stroke(bottom[9:-6] + (0, 0.01), [0.1, 0.9, 1.2 + traits.lashes, 0.3], fine),
            palette.line,
            0.9,
            skin,
        )
        cel.fill(stroke(bottom[-7:], [0.1, 0.5, 1], lash), palette.ink, 0.9, skin)
        # The reflection of a lamp moves much less than the iris.
        spark = (0.4 * iris[0] + 0.09 * light, max(-0.25 * height, top[:, 1].min() + 0.12))
        glints = ellipse(spark, 0.075, 0.068), ellipse(iris + (-0.13 * light, 0.22 * height), 0.035, 0.026)
        cel.paint(cel.shape(*glints), np.minimum(palette.white * 1.15, 1), 1, white)
    lash *= 0.65 + 0.35 * min(opened, 1)
    wing = top[-1] + (0.06 + 0.08 * traits.lashes, 0.03 - 0.08 * traits.lashes)
    thickness = (
        np.interp(np.linspace(0, 1, len(top)), [0, 0.2, 0.5, 0.85, 1], [0.15, 0.75, 1, 1.25, 1]) * lash
    )
    upper = top + thickness[:, None] * np.column_stack([top[:, 0] * 0.7, -np.ones(len(top))])
    length = 0.11 * ramp(traits.lashes, 0.4, 0.9)
    tip = np.array([length, -length * (1.5 * min(opened, 1) - 0.8)])
    lashes = (
        np.vstack([upper[:-3], wing, top[::-1] + (0, 0.012)]),
        [upper[-13], upper[-9] + tip, upper[-7] + (0, 0.03)],
    )
    cel.paint(cel.shape(*lashes), palette.ink, 1, skin)


def _iris(
    cel: Cel, traits: FaceTraits, palette: FacePalette, centre: Array, tall: float, white: Mask
) -> None:
    wide = 0.275 - 0.04 * traits.age + 0.2 * (tall - 0.3)
    # Black-and-white and sepia footage has no eye colour.
    colour = (
        saturate(iris_colour(traits), ramp(np.ptp(palette.skin) / (palette.skin.max() + 0.01), 0.1, 0.22))
        * palette.white
    )
    cel.fill(ellipse(centre, wide, tall), mix(palette.ink, colour, 0.15), 1, white)
    inside = cel.shape(ellipse(centre, wide - 0.028, tall - 0.028)) * white
    cel.paint(inside, colour)
    glow = np.minimum(colour * 1.5 + 0.09 * palette.white, 1)
    cel.fill(ellipse(centre + (0, 0.72 * tall), 0.72 * wide, 0.42 * tall), glow, 0.9, inside)
    cel.fill(ellipse(centre - (0, 0.62 * tall), 1.3 * wide, 0.62 * tall), palette.ink, 0.5, inside)
    cel.fill(ellipse(centre, 0.38 * wide, 0.45 * tall), palette.ink, 0.92, white)


def iris_colour(traits: FaceTraits) -> Array:
    """The iris's colour in white light. Filmed irises are dark and dull, so this one is more vivid."""
    filmed = traits.iris * _TYPICAL_SKIN
    luma = float(traits.iris @ LUMA)
    red, green, blue = filmed / (filmed @ LUMA + 1e-3)
    # Dark eyes mirror the sky, so blue needs a bright iris, above all in narrow eyes or under dark brows.
    doubt = 0.08 * ramp(traits.brow @ LUMA, 0.5, 0.3) + 0.12 * ramp(traits.eye_opening, 0.33, 0.22) - 0.06
    light = ramp(luma, 0.22, 0.32) * ramp(luma / (traits.sclera + 0.01) - doubt, 0.4, 0.5)
    cool = light * ramp(red - green, 0.3, 0.12) * ramp(blue - red, 0.55, 0.35)
    brown = mix([0.3, 0.17, 0.11], [0.52, 0.32, 0.15], ramp(luma / max(traits.sclera, 0.6), 0.2, 0.6))
    brown = saturate(brown, 0.55 + 0.45 * ramp(red - green, 0.05, 0.3))
    return mix(brown, mix([0.36, 0.47, 0.29], [0.29, 0.47, 0.64], ramp(blue - green, -0.2, 0.0)), cool)


_TYPICAL_SKIN = np.array([0.8, 0.62, 0.53])
"""Colours relative to the skin, multiplied by this, are roughly white-balanced."""


def draw_brows(cel: Cel, face: Face, traits: FaceTraits, palette: FacePalette, skin: Mask) -> None:
    """Draw both brows, from the nose outwards."""
    colour = saturate(palette.of(traits.brow), 0.9)
    contrast = (colour @ LUMA) / (palette.skin @ LUMA + 1e-3)
    colour = mix(colour, palette.hair, 0.3) * (0.66 + 0.1 * ramp(contrast, 0.5, 0.9))
    width = max(0.58 * traits.brow_weight, 1.1 * cel.pixel)
    blunt = 0.45 + 0.5 * ramp(traits.brow_weight, 0.06, 0.11)
    for top, bottom, outwards in zip(BROW_TOPS, BROW_BOTTOMS, (-1, 1), strict=True):
        middle = (face.mesh[top] + face.mesh[bottom]) / 2 + (0, traits.brow_shift - 0.065)
        middle[0] = mix(middle[0], middle[1], 0.15)
        cel.fill(
            stroke(curve(middle), [blunt, 1, 1, 0.9, 0.6, 0.08], width),
            colour,
            ramp(outwards * face.yaw, 0.85, 0.7),
            skin,
        )
