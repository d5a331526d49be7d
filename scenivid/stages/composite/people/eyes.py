"""Eyes and brows, drawn in each person's own proportions."""

# ruff: noqa: RUF005  # a tuple added to an array is an offset, not a concatenation
from __future__ import annotations

import numpy as np

from scenivid.stages.composite.filters import LUMA
from scenivid.stages.composite.people.cel import Cel, Mask, between, stroke
from scenivid.stages.composite.people.face import BROW_BOTTOMS, BROW_TOPS, EYE_CORNERS, Face
from scenivid.stages.composite.people.geometry import Array, chained, curve, ellipse, ramp
from scenivid.stages.composite.people.palette import Palette, mix, saturated
from scenivid.stages.composite.people.sheet import Sheet

SHUT = 0.12
"""An eye that is less open than this fraction is drawn as a line."""


def openness(face: Face, sheet: Sheet) -> Array:
    """How open each eye is drawn: 0 is shut and 1 is this person's usual opening, [2].

    The iris model leaves a gap of up to half the usual opening between closed lids, and its two eyes differ
    by a few hundredths at rest. So a small difference is averaged away, and a large one is a wink.
    """
    ratios = face.openings / max(sheet.eye_opening, 0.17)
    wink = ramp(np.ptp(ratios), 0.25, 0.4) * ramp(ratios.max(), 0.62, 0.72)
    ratios = mix(mix(ratios.mean(), ratios.min(), ramp(ratios.mean(), 0.75, 0.5) * 0.7), ratios, wink)
    shut = 0.4 + max(0.09 * wink, 0.08 * ramp(face.unit, 70, 35))  # in a small face, lashes pass for a gap
    return np.asarray(np.interp(ratios, [shut, shut + 0.1, 0.88, 1.0, 1.4], [0, 0.35, 0.95, 1, 1.2]))


def gaze(face: Face) -> Array:
    """Where both irises lie relative to the middle of the eyes, in eye widths: right and down."""
    lids = face.lids
    spans = np.maximum(abs(lids[:, 0, 0] - lids[:, 8, 0]), 0.1)
    offsets = (lids[:, 16] - (lids[:, 0] + lids[:, 8]) / 2) / np.column_stack([spans, face.eye_widths])
    trust = (face.openings + 0.02) ** 3 * spans
    return np.asarray(trust @ offsets / trust.sum() + (0, 0.075))


def draw_eyes(cel: Cel, face: Face, sheet: Sheet, palette: Palette, strength: float, skin: Mask) -> None:
    """Draw both eyes on `skin`. `strength` goes from the filmed proportions, 0, to anime's, 1."""
    size = 1 + strength * (0.19 - 0.14 * sheet.age + 0.13 * sheet.lashes)
    height = mix(
        sheet.eye_opening * 1.15,
        0.04 + 1.45 * sheet.eye_opening - 0.06 * sheet.age + 0.07 * sheet.lashes,
        strength,
    )
    look = gaze(face)
    for side, opened in enumerate(openness(face, sheet)):
        outer, inner = face.mesh[EYE_CORNERS[side]]
        outwards = 1 if side else -1
        down = np.array([0, face.eye_widths[side] * size * np.cos(face.pitch * 0.7)])
        across = np.array([(outer - inner)[0] * size, 0]) - down * np.clip(
            1.3 * sheet.eye_tilt - 0.03, -0.08, 0.2
        )
        centre = (outer + inner) / 2 + 0.02 * strength * across + (0, 0.03 * strength)
        eye = Cel(chained(cel.matrix, np.column_stack([across, down, centre])), cel.rgb, cel.alpha)
        iris = np.array([np.clip(look[0] * outwards, -0.27, 0.27) - 0.035, np.clip(look[1], -0.1, 0.12)])
        light = outwards * (1 if palette.side_light > 0.25 else -1)
        _eye(eye, sheet, palette, float(height), float(opened), iris, light, skin)


def _eye(
    cel: Cel,
    sheet: Sheet,
    palette: Palette,
    height: float,
    opened: float,
    iris: Array,
    light: int,
    skin: Mask,
) -> None:
    """One eye. Its coordinates run from the inner corner at x = -0.5 to the outer one at 0.5."""
    apex = float(np.clip(2 * sheet.eye_apex, -0.1, 0.1))
    xs = np.array([-0.5, -0.39 + apex / 2, -0.06 + apex, 0.33 + apex / 2, 0.52])
    wide = np.array([0.07, -0.46 * height, -0.68 * height, -0.54 * height, 0.0])
    shut = np.array([0.07, 0.1, 0.17, 0.13, 0.04])
    top = curve(np.column_stack([xs, mix(shut, wide, opened)]))
    low = mix(shut, [0.07, 0.36 * height, 0.45 * height, 0.36 * height, 0.0], min(0.45 + 0.6 * opened, 1))
    bottom = curve(np.column_stack([[-0.5, -0.35, 0.02, 0.42, 0.52], low]))
    lash = max(0.082 + 0.045 * sheet.lashes, 1.1 * cel.pixel)
    fine = max(0.032, 0.7 * cel.pixel)

    rest = curve(np.column_stack([xs, mix(shut, wide, 0.55 + 0.45 * opened)]))
    fold = rest * (1.0, 1.0) - (0, lash + 0.07)
    cel.fill(between(fold[1:-1], top), palette.shade, 0.35 + 0.4 * sheet.crease, skin)
    cel.fill(stroke(fold[3:-6], [0.1, 1, 0.8, 0.1], fine), palette.line, 0.75 * sheet.crease, skin)
    if opened > SHUT:
        white = cel.shape(between(top, bottom)) * skin
        cel.paint(white, palette.white)
        _iris(cel, sheet, palette, iris - (0, 0.1 * height), max(0.31, 0.62 * height), light, white)
        cel.fill(
            between(top - (0, 0.05), top + (0, 0.11)),
            palette.ink + palette.white * (0.1, 0.1, 0.25),
            0.27,
            white,
        )
        cel.fill(
            stroke(bottom[8:-6] + (0, 0.01), [0.1, 0.9, 1.2 + sheet.lashes, 0.5], fine),
            palette.line,
            0.9,
            skin,
        )
        cel.fill(stroke(bottom[-9:], [0.1, 0.45, 0.9], lash), palette.ink, 0.9, skin)
        spark = iris + (0.105 * light, max(-0.27 * height, top[:, 1].min() + 0.1 - iris[1]))
        cel.fill(ellipse(spark, 0.062, 0.058), np.minimum(palette.white * 1.15, 1), 1, white)
    lash *= 0.7 + 0.3 * min(opened, 1)
    wing = top[-1] + (0.05 + 0.1 * sheet.lashes, 0.035 - 0.1 * sheet.lashes)
    thickness = np.interp(np.linspace(0, 1, len(top)), [0, 0.2, 0.5, 0.85, 1], [0.15, 0.8, 1, 1.25, 1]) * lash
    upper = top + thickness[:, None] * np.column_stack([top[:, 0] * 0.7, -np.ones(len(top))])
    cel.fill(np.vstack([upper[:-3], wing, top[::-1] + (0, 0.012)]), palette.ink, 1, skin)
    if sheet.lashes > 0.55:
        length = 0.11 * ramp(sheet.lashes, 0.4, 0.9)
        tip = np.array([length, -length * (1.5 * min(opened, 1) - 0.8)])
        cel.fill([upper[-13] + (0, 0.02), upper[-9] + tip, upper[-7] + (0, 0.03)], palette.ink, 1, skin)


def _iris(
    cel: Cel, sheet: Sheet, palette: Palette, centre: Array, tall: float, light: int, white: Mask
) -> None:
    wide = 0.258 - 0.035 * sheet.age + 0.15 * (tall - 0.3)
    colour = iris_colour(sheet) * palette.white
    cel.fill(ellipse(centre, wide, tall), mix(palette.ink, colour, 0.15), 1, white)
    inside = cel.shape(ellipse(centre, wide - 0.028, tall - 0.028)) * white
    cel.paint(inside, colour)
    glow = np.minimum(colour * 1.45 + 0.07 * palette.white, 1)
    cel.fill(ellipse(centre + (-0.02 * light, 0.72 * tall), 0.7 * wide, 0.42 * tall), glow, 0.9, inside)
    cel.fill(ellipse(centre - (0, 0.62 * tall), 1.3 * wide, 0.62 * tall), palette.ink, 0.6, inside)
    cel.fill(ellipse(centre, 0.42 * wide, 0.45 * tall), palette.ink, 0.92, white)


def iris_colour(sheet: Sheet) -> Array:
    """The iris's colour in white light. Filmed irises are dark and dull, so this one is more vivid."""
    filmed = sheet.iris * _TYPICAL_SKIN
    luma = float(sheet.iris @ LUMA)
    red, green, blue = filmed / (filmed @ LUMA + 1e-3)
    # Dark eyes mirror the sky, so blue needs a bright iris, above all in narrow eyes or under dark brows.
    doubt = 0.08 * ramp(sheet.brow @ LUMA, 0.5, 0.3) + 0.12 * ramp(sheet.eye_opening, 0.33, 0.22) - 0.06
    light = ramp(luma, 0.22, 0.32) * ramp(luma / (sheet.sclera + 0.01) - doubt, 0.4, 0.5)
    cool = light * ramp(red - green, 0.3, 0.12) * ramp(blue - red, 0.55, 0.35)
    brown = mix([0.3, 0.17, 0.11], [0.52, 0.32, 0.15], ramp(luma / max(sheet.sclera, 0.6), 0.2, 0.6))
    brown = saturated(brown, 0.55 + 0.45 * ramp(red - green, 0.05, 0.3))
    return mix(brown, mix([0.36, 0.47, 0.29], [0.29, 0.47, 0.64], ramp(blue - green, -0.2, 0.0)), cool)


_TYPICAL_SKIN = np.array([0.8, 0.62, 0.53])
"""Colours relative to the skin, multiplied by this, are roughly white-balanced."""


def draw_brows(cel: Cel, face: Face, sheet: Sheet, palette: Palette, skin: Mask) -> None:
    """Draw both brows, from the nose outwards."""
    colour = saturated(palette.of(sheet.brow), 0.9)
    contrast = (colour @ LUMA) / (palette.skin @ LUMA + 1e-3)
    colour = mix(colour, palette.hair, 0.3) * (0.66 + 0.1 * ramp(contrast, 0.5, 0.9))
    width = max(0.72 * sheet.brow_weight, 1.1 * cel.pixel)
    blunt = 0.45 + 0.5 * ramp(sheet.brow_weight, 0.06, 0.11)
    for top, bottom in zip(BROW_TOPS, BROW_BOTTOMS, strict=True):
        middle = (face.mesh[top] + face.mesh[bottom]) / 2 + (0, sheet.brow_shift - 0.015)
        middle[0] = mix(middle[0], middle[1], 0.15)
        cel.fill(stroke(curve(middle), [blunt, 1, 1, 0.9, 0.6, 0.08], width), colour, 1, skin)
