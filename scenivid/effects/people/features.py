"""The nose, the mouth, and the lines of the face."""

# ruff: noqa: RUF005  # a tuple added to an array is an offset, not a concatenation
from __future__ import annotations

import numpy as np

from scenivid.effects.people.cel import Cel, Mask, between, stroke
from scenivid.effects.people.face import LIP_BOTTOM, LIP_TOP, MOUTH_BOTTOM, MOUTH_TOP, Face
from scenivid.effects.people.geometry import Array, Patch, curve, ellipse
from scenivid.effects.people.head import Head
from scenivid.effects.people.paints import mix
from scenivid.effects.people.palette import SKIN_SHADOW, FacePalette
from scenivid.effects.people.traits import BAGS, FOLDS, FaceTraits
from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import ramp, ramps

_JOWLS = [[57, 202, 211], [287, 422, 431]]


def pen(cel: Cel) -> float:
    """The width of an ordinary line in head units."""
    return max(0.02, 0.85 * cel.pixel)


def draw_cheeks(cel: Cel, face: Face, traits: FaceTraits, palette: FacePalette, skin: Mask) -> None:
    """A soft blush, on young faces more than on old ones."""
    amount = (0.25 + 0.55 * traits.lashes) * ramp(traits.age, 0.6, 0.1)
    radii = np.hypot(*np.meshgrid(*[np.linspace(-1.3, 1.3, 17, dtype=np.float32)] * 2))
    spot = ramps(radii, 1.0, 0.1)
    for cheek, outwards in ((face.mesh[[118, 50]], -1), (face.mesh[[347, 280]], 1)):
        steps = np.diag([0.045 * np.cos(face.yaw), 0.024])
        blush = cel.through(np.column_stack([steps, cheek.mean(0) + (0, 0.04) - 8 * steps.sum(1)]))
        cel.multiply(
            blush.image(Patch(0, 0, spot * spot * (3 - 2 * spot))) * skin,
            (1, 0.86, 0.88),
            amount * ramp(outwards * face.yaw, 0.7, 0.4),
        )


def draw_nose(cel: Cel, face: Face, traits: FaceTraits, palette: FacePalette, skin: Mask) -> None:
    """A short stroke and a sliver of shadow at the tip. Older faces also get the bridge and the nostrils."""
    mesh, width = face.mesh, pen(cel)
    turn = float(np.clip(5 * face.yaw + 0.7, -1, 1))
    ridge = mesh[[197, 195, 5, 4, 1]]
    ridge[:, 0] += turn * np.array([0.035, 0.035, 0.045, 0.06, 0.03])
    start = mix(ridge[2], ridge[1], max(traits.age, ramp(abs(face.yaw), 0.25, 0.6)))
    line = curve(
        [
            start,
            ridge[3],
            ridge[3] * 0.4 + ridge[4] * 0.6 + (0.02 * turn, 0),
            mesh[[1, 2]].mean(0) - (0.02 * turn, 0),
        ]
    )
    cel.multiply(
        cel.shape(stroke(line - (0.02 * turn, 0), [0.1, 0.8, 1, 0.3], 0.075)) * skin, SKIN_SHADOW, abs(turn)
    )
    cel.fill(stroke(line, [0.05, 0.5, 1.2, 0.3], width), palette.line, 0.5 + 0.35 * abs(turn), skin)
    for sign, nostril, rim in (
        (-1, [240, 60, 242], [49, 129, 64, 98]),
        (1, [460, 290, 462], [279, 358, 294, 327]),
    ):
        shown = ramp(sign * face.yaw, 0.5, 0.25)
        points = mix(mesh[nostril], mesh[2], 0.3) - [(0, 0.01), (0, 0.025), (0, 0.005)]
        cel.fill(
            stroke(curve(points), [0.2, 1.1, 0.2], width),
            palette.line,
            shown * (0.35 + 0.55 * traits.age),
            skin,
        )
        outline = stroke(curve(mix(mesh[rim], mesh[1], 0.12)), [0.1, 0.9, 0.2], width)
        cel.fill(outline, palette.line, shown * 0.7 * ramp(traits.age, 0.3, 0.9), skin)
    cel.fill(
        ellipse(mesh[4] - (0.03 * turn, 0.04), 0.018, 0.026),
        mix(palette.skin, palette.white, 0.45),
        0.8,
        skin,
    )


def draw_lines(cel: Cel, face: Face, traits: FaceTraits, palette: FacePalette, skin: Mask) -> None:
    """The few strokes by which an animator shows age."""
    mesh, width, colour = face.mesh, pen(cel), mix(palette.line, palette.shade, 0.15)
    folds, bags, forehead = traits.lines
    folds = max(folds, 0.4 * face.smile * ramp(traits.age, 0.05, 0.3))
    for fold, bag, jowl, corner, outwards in zip(FOLDS, BAGS, _JOWLS, (226, 446), (-1, 1), strict=True):
        shown = ramp(outwards * face.yaw, 0.6, 0.3)
        cel.fill(
            stroke(curve(mesh[fold]), [0.2, 1.3, 0.9, 0.1], width),
            colour,
            min(1.2 * folds, 0.9) * shown,
            skin,
        )
        cel.fill(stroke(curve(mesh[bag] + (0, 0.06)), [0.1, 0.9, 0.6, 0.1], width), colour, 0.8 * bags, skin)
        old = shown * ramp(traits.age, 0.55, 0.95)
        cel.fill(stroke(curve(mesh[bag] + (0, 0.03)), [0.1, 1, 1, 0.1], 0.07), palette.shade, 0.6 * old, skin)
        cel.fill(stroke(curve(mesh[jowl]), [0.1, 0.9, 0.1], width), colour, 0.7 * old, skin)
        for slope in (0.02, 0.09):
            crow = mesh[corner] + np.array([(0.03, 0.4), (0.08, 0.7), (0.12, 1.3)]) * (outwards, slope)
            cel.fill(stroke(curve(crow), [0.2, 0.8, 0.1], width), colour, 0.8 * old, skin)
    for lift, part in ((0.1, slice(6, -6)), (-0.03, slice(2, -2))):
        path = curve(mesh[[69, 108, 151, 337, 299]] + (0, lift))[part]
        cel.fill(
            stroke(path, [0.1, 0.8, 0.5, 0.8, 0.1], width),
            colour,
            0.7 * max(forehead, ramp(traits.age, 0.7, 1.2)),
            skin,
        )


def mouth_contents(head: Head) -> Array:
    """The fractions of the gap between the lips that are upper teeth, lower teeth and dark in the source."""
    mesh = head.face.mesh
    steps = np.linspace(0.1, 0.9, 8)[:, None, None]
    colours = head.at(head.source, mesh[MOUTH_TOP[3:8]] * (1 - steps) + mesh[MOUTH_BOTTOM[3:8]] * steps)
    # Teeth are brighter than the throat, and less red than the lips and the tongue.
    red, green = np.median((colours[..., :2] + 0.01) / (head.skin[:2] + 0.01), axis=1).T
    bright = ramps(green, 0.2, 0.4) * ramps(green / red, 0.8, 0.95)
    upper, lower, dark = (part.sum() / 8 for part in (bright[:5], bright[5:], ramps(red, 0.6, 0.4)))
    return np.array([max(upper, 0.5 * head.face.smile), lower, dark])  # a smile shows teeth in any light


def draw_mouth(
    cel: Cel,
    face: Face,
    traits: FaceTraits,
    palette: FacePalette,
    contents: Array,
    strength: float,
    skin: Mask,
) -> None:
    """The mouth as a line or an opening; lips are only hinted at, unless they are painted.

    `contents` is `mouth_contents`.
    """
    mesh, width = face.mesh, pen(cel)
    centre = (mesh[13] + mesh[14]) / 2
    shrink = np.array([1 - (0.24 - 0.1 * traits.age) * strength, 1])
    top, bottom, upper, lower = (
        centre + (mesh[one] - centre) * shrink for one in (MOUTH_TOP, MOUTH_BOTTOM, LIP_TOP, LIP_BOTTOM)
    )
    top[[0, -1]] = bottom[[0, -1]] = mix(top, upper, 0.6)[[0, -1]]
    gap = float(bottom[5, 1] - top[5, 1])
    # The mesh leaves a gap between thin closed lips.
    teeth, parted = (
        contents[:2],
        ramp(gap * max(min(1.5 * contents.sum(), 1), ramp(gap, 0.09, 0.16)), 0.04, 0.07),
    )
    middle = (top + bottom) / 2
    upper, lower = mix(top, upper, 1 - 0.45 * strength), mix(bottom, lower, 1 - 0.35 * strength)
    top, bottom = (curve(mix(middle, one, 1.15 * parted)[[0, 1, 3, 5, 7, 9, 10]]) for one in (top, bottom))
    upper, lower = curve(upper), curve(lower)

    lipstick = ramp(np.log(traits.lips[0] / traits.lips[1]), 0.3, 0.65)
    lips = palette.of(
        traits.lips / max(float(traits.lips @ LUMA), 0.1) ** 0.3 * mix((0.97, 0.9, 0.88), 1, lipstick)
    )
    cel.fill(between(upper, top), lips * (0.92, 0.88, 0.9), 0.1 + 0.8 * lipstick, skin)
    cel.fill(between(bottom, lower), lips, 0.4 + 0.5 * lipstick, skin)
    shine = mix(bottom[len(bottom) // 2], lower[len(lower) // 2], 0.45) - (0.04, 0)
    cel.fill(ellipse(shine, 0.035, 0.011), mix(lips, palette.white, 0.55), 0.25 + 0.5 * lipstick, skin)
    under = lower[len(lower) * 40 // 100 : len(lower) * 60 // 100] + (0, 0.012)
    cel.fill(stroke(under, [0.1, 1.2, 0.1], width), mix(palette.line, palette.shade, 0.5), 0.8, skin)
    if parted:
        inside = cel.shape(between(top, bottom)) * skin
        cel.paint(inside, palette.white * (0.4, 0.12, 0.15))
        tongue = ellipse(bottom[len(bottom) // 2], 0.3 * np.ptp(bottom[:, 0]), 0.4 * gap)
        cel.fill(tongue, palette.white * (0.82, 0.42, 0.43), ramp(gap, 0.08, 0.16), inside)
        both = ramp(teeth.sum(), 0.6, 0.8)
        for edge, share, sign in ((bottom, teeth[1], -1), (top, teeth[0], 1)):
            depth = min(gap * (1.15 * share + 0.25 * both), (0.07 + 0.03 * sign) * (1 + both)) * ramp(
                share, 0.05, 0.15
            )
            row = edge[4:-4] * (1, 0.7) + (0, 0.3 * edge[len(edge) // 2, 1] + sign * depth)
            cel.fill(
                between(edge - (0, 0.05 * sign), row),
                palette.white * (0.97 + 0.03 * sign),
                ramp(depth, 0.005, 0.02),
                inside,
            )
        cel.fill(stroke(bottom, [0.9, 0.6, 0.4, 0.6, 0.9], width), palette.line, 0.9 * parted, skin)
    cel.fill(stroke(top, [0.4, 1.4, 1.1, 0.9, 0.5, 0.9, 1.1, 1.4, 0.4], width), palette.line * 0.85, 1, skin)
