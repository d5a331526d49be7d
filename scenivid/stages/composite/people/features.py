"""The nose, the mouth, the lines of the face, and glasses."""

# ruff: noqa: RUF005  # a tuple added to an array is an offset, not a concatenation
from __future__ import annotations

import numpy as np

from scenivid.stages.composite.filters import LUMA
from scenivid.stages.composite.people.cel import Cel, Mask, between, stroke
from scenivid.stages.composite.people.face import LIP_BOTTOM, LIP_TOP, MOUTH_BOTTOM, MOUTH_TOP, Face
from scenivid.stages.composite.people.geometry import (
    Array,
    chained,
    curve,
    ellipse,
    inverted,
    mapped,
    ramp,
    ramps,
)
from scenivid.stages.composite.people.glasses import Glasses, lens_plane
from scenivid.stages.composite.people.palette import Palette, mix, saturated
from scenivid.stages.composite.people.regions import Head
from scenivid.stages.composite.people.sheet import BAGS, FOLDS, Sheet

_JOWLS = [[57, 202, 211], [287, 422, 431]]


def pen(cel: Cel) -> float:
    """The width of an ordinary line in head units."""
    return max(0.02, 0.85 * cel.pixel)


def draw_nose(cel: Cel, face: Face, sheet: Sheet, palette: Palette, skin: Mask) -> None:
    """A shadow, a line on the side away from the camera or the light, and the nostrils."""
    mesh, width = face.mesh, pen(cel)
    side = float(np.clip(5 * face.yaw - 1.5 * palette.side_light + 0.6, -1, 1))
    ridge = mesh[[6, 197, 195, 5, 4, 1]]
    flank = mesh[[351, 419, 248, 281, 275, 274] if side > 0 else [122, 196, 3, 51, 45, 44]]
    wing = mesh[[351, 399, 456, 363, 440, 457] if side > 0 else [122, 174, 236, 134, 220, 237]]
    edge = mix(ridge, flank, 0.75)
    cel.fill(
        between(curve(edge[1:]), curve(np.vstack([edge[1], mix(edge, wing, 0.5)[2], wing[3:]]))),
        palette.shade,
        abs(side),
        skin,
    )
    cel.fill(curve(mesh[[60, 238, 19, 458, 290, 326, 2, 97]], closed=True), palette.shade, 0.7, skin)
    line = curve(np.vstack([edge[2:5], mesh[1]]))
    cel.fill(stroke(line, [0.05, 0.3, 1, 0.2], width), palette.line, 0.7 * abs(side), skin)
    for sign, nostril, rim in (
        (-1, [240, 60, 242], [49, 129, 64, 98]),
        (1, [460, 290, 462], [279, 358, 294, 327]),
    ):
        shown = ramp(sign * face.yaw, 0.5, 0.25)
        points = mix(mesh[nostril], mesh[2], 0.1) - [(0, 0.0), (0, 0.022), (0, -0.005)]
        cel.fill(stroke(curve(points), [0.3, 1.5, 0.3], width), palette.line, 0.9 * shown, skin)
        outline = stroke(curve(mix(mesh[rim], mesh[1], 0.1)), [0.1, 0.9, 0.2], width)
        cel.fill(outline, palette.line, shown * (0.25 + 0.45 * sheet.age), skin)
    glint = mesh[4] - (0.035 * side, 0.03)
    cel.fill(ellipse(glint, 0.02, 0.03), mix(palette.skin, palette.white, 0.45), 0.8, skin)


def draw_lines(cel: Cel, face: Face, sheet: Sheet, palette: Palette, skin: Mask) -> None:
    """The few strokes by which an animator shows age."""
    mesh, width, colour = face.mesh, pen(cel), mix(palette.line, palette.shade, 0.15)
    folds, bags, forehead = sheet.lines
    folds = max(folds, 0.4 * face.smile * ramp(sheet.age, 0.05, 0.3))
    for fold, bag, jowl, corner, outwards in zip(FOLDS, BAGS, _JOWLS, (226, 446), (-1, 1), strict=True):
        shown = ramp(outwards * face.yaw, 0.6, 0.3)
        cel.fill(
            stroke(curve(mesh[fold]), [0.2, 1.3, 0.9, 0.1], width),
            colour,
            min(1.2 * folds, 0.9) * shown,
            skin,
        )
        cel.fill(stroke(curve(mesh[bag] + (0, 0.06)), [0.1, 0.9, 0.6, 0.1], width), colour, 0.8 * bags, skin)
        old = shown * ramp(sheet.age, 0.55, 0.95)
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
            0.7 * max(forehead, ramp(sheet.age, 0.7, 1.2)),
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
    return np.array([part.sum() / 8 for part in (bright[:5], bright[5:], ramps(red, 0.6, 0.4))])


def draw_mouth(
    cel: Cel, face: Face, sheet: Sheet, palette: Palette, contents: Array, strength: float, skin: Mask
) -> None:
    """Lips as flat tints, and the mouth as a line or an opening. `contents` is `mouth_contents`."""
    mesh, width = face.mesh, pen(cel)
    centre = (mesh[13] + mesh[14]) / 2
    shrink = np.array([1 - 0.15 * strength, 1])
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
    upper, lower = mix(top, upper, 1 - 0.3 * strength), mix(bottom, lower, 1 - 0.2 * strength)
    top, bottom = (curve(mix(middle, one, parted)[[0, 2, 3, 5, 7, 8, 10]]) for one in (top, bottom))
    upper, lower = curve(upper), curve(lower)

    lipstick = ramp(np.log(sheet.lips[0] / sheet.lips[1]), 0.15, 0.5)
    lips = palette.of(
        sheet.lips / max(float(sheet.lips @ LUMA), 0.1) ** 0.3 * mix((0.97, 0.9, 0.88), 1, lipstick)
    )
    tint = 0.55 + 0.4 * max(lipstick, ramp(lower[:, 1].max() - upper[:, 1].min() - gap, 0.2, 0.3))
    cel.fill(
        between(upper, top), np.minimum(lips * (0.9, 0.84, 0.86), palette.shade * (1, 0.95, 0.95)), tint, skin
    )
    cel.fill(between(bottom, lower), lips, tint, skin)
    shine = mix(bottom[len(bottom) // 2], lower[len(lower) // 2], 0.42) + (
        0.05 * palette.side_light - 0.04,
        0,
    )
    cel.fill(ellipse(shine, 0.05, 0.013), mix(lips, palette.white, 0.55), 0.3 + 0.5 * lipstick, skin)
    under = lower[len(lower) * 36 // 100 : len(lower) * 64 // 100] + (0, 0.012)
    cel.fill(stroke(under, [0.1, 1.3, 0.1], width), mix(palette.line, palette.shade, 0.45), 0.8, skin)
    if parted:
        inside = cel.shape(between(top, bottom)) * skin
        cel.paint(inside, palette.white * (0.4, 0.12, 0.15))
        tongue = ellipse(bottom[len(bottom) // 2], 0.3 * np.ptp(bottom[:, 0]), 0.4 * gap)
        cel.fill(tongue, palette.white * (0.82, 0.42, 0.43), ramp(gap, 0.08, 0.16), inside)
        both = ramp(teeth.sum(), 0.6, 0.8)
        for edge, share, sign in ((bottom, teeth[1], -1), (top, teeth[0], 1)):
            depth = min(gap * (1.15 * share + 0.25 * both), 0.15 + 0.1 * both) * ramp(share, 0.05, 0.15)
            row = edge[4:-4] * (1, 0.7) + (0, 0.3 * edge[len(edge) // 2, 1] + sign * depth)
            cel.fill(
                between(edge - (0, 0.05 * sign), row),
                palette.white * (0.97 + 0.03 * sign),
                ramp(depth, 0.005, 0.02),
                inside,
            )
        cel.fill(stroke(bottom, [0.9, 0.6, 0.4, 0.6, 0.9], width), palette.line, 0.9 * parted, skin)
    cel.fill(stroke(top, [0.5, 1.5, 1.0, 0.9, 1.1, 0.9, 1.0, 1.5, 0.5], width), palette.line * 0.85, 1, skin)


def draw_glasses(cel: Cel, face: Face, glasses: Glasses, colour: Array, palette: Palette) -> None:
    """Rims, bridge and temples, with a reflection on each lens."""
    plane = chained(inverted(face.matrix), lens_plane(face))
    rims = mapped(plane, glasses.rims)
    width = max(glasses.thickness, 1.1 * cel.pixel)
    ends = [rim[np.argmin(abs(rim[:, 1] - glasses.bridge - 0.03) + abs(rim[:, 0]))] for rim in glasses.rims]
    bridge = curve(mapped(plane, [ends[0], (ends[0] + ends[1]) / 2 - (0, 0.07), ends[1]]))
    paths = [bridge]
    for rim, ear, outwards in zip(rims, face.mesh[[127, 356]], (-1, 1), strict=True):
        lens = cel.shape(rim)
        cel.paint(lens, palette.white, 0.07)
        streak = rim.mean(0) + np.array([(0.42, -0.2), (0.52, -0.2), (0.16, 0.5), (0.06, 0.5)])
        cel.fill(streak, palette.white, 0.22, lens)
        hinge = rim[36]
        reach = max((ear[0] - hinge[0]) * outwards, 0.05)
        paths.append(
            np.linspace(hinge, (hinge[0] + outwards * reach, mix(hinge[1], ear[1], min(reach * 2, 0.8))), 4)
        )
        paths.append(np.vstack([rim[-2:], rim, rim[:2]]))
    colour = saturated(colour, 1.2)
    pale = ramp(colour @ LUMA / (palette.skin @ LUMA + 1e-3), 0.45, 0.7)
    for paint, extra, opacity in (
        (palette.line * 0.8, 1.2 * pen(cel), pale),
        (colour * (0.75 + 0.35 * pale), 0, 1),
    ):
        for path in paths:
            pieces = (
                [path] if len(path) < 40 else [path[:24], path[21:]]
            )  # a closed stroke would cancel itself
            for piece in pieces:
                cel.fill(stroke(piece, [1, 1], width + extra), paint, opacity)
