"""The flat colours of a head: skin with its shadows, a beard, and hair in three tones with a highlight.

Their shapes are smooth fields on the head grid, which are cheap to compute and to filter over time. Only the
threshold is taken at output resolution, so edges are sharp and anti-aliased at any size.
"""

# ruff: noqa: RUF005  # a tuple added to an array is an offset, not a concatenation
from __future__ import annotations

from functools import cache

import numpy as np

from scenivid.stages.composite.filters import LUMA
from scenivid.stages.composite.people.cel import Cel, Mask, stroke
from scenivid.stages.composite.people.face import (
    GRID,
    GRID_SIZE,
    JAW,
    LIP_BOTTOM,
    LIP_TOP,
    TO_GRID,
    UNIT,
    Face,
)
from scenivid.stages.composite.people.features import pen
from scenivid.stages.composite.people.geometry import (
    Array,
    blurred,
    chained,
    curve,
    ellipse,
    gradient,
    inverted,
    mapped,
    ramp,
    ramps,
    translation,
    warped,
)
from scenivid.stages.composite.people.hair import combed, hair_colours, hair_image
from scenivid.stages.composite.people.palette import Palette, mix, saturated
from scenivid.stages.composite.people.regions import XS, YS, Head, area, tones_of
from scenivid.stages.composite.people.sheet import Sheet
from scenivid.stages.plane_tools import cv

_JAW_WIDTHS = [0.3, 0.9, 1.3, 1.3, 1.4]
"""From the ear to the chin, in pen widths."""
_STUBBLE = 0.25
"""The least density of a beard that is drawn; shadows measure up to this."""
_TERMINATOR = (
    [[54, 162, 234, 93, 58, 136, 176], [104, 156, 116, 123, 192, 169, 176], [69, 46, 117, 50, 216, 211, 148]],
    [
        [284, 389, 454, 323, 288, 365, 400],
        [333, 383, 345, 352, 416, 394, 400],
        [299, 276, 346, 280, 436, 431, 377],
    ],
)
"""For each side of the face, the shadow's edge under frontal, oblique and grazing light."""


def skin_fields(head: Head, skin: Array, hair: Array, strands: Array, sheet: Sheet) -> Array:
    """Five fields, [h, w, 5]: skin, hair, the hair's tone, the light on the skin, and likeness to the beard.

    Args:
        skin: its probability, like `hair`.
        strands: `hair_fields`.
    """
    bare = skin * head.person + 1e-3
    light = blurred(head.brightness * bare, 3) / blurred(bare, 3)
    beard = np.zeros_like(light)
    if sheet.beard.max() > _STUBBLE:
        target = tones_of(sheet.beard_colour * head.skin) - tones_of(head.skin)
        weights = target * (1 if target[0] < 0 else 0.15, 6, 6)  # a white beard stays grey in shadow
        along = cv.transform(head.relative, (weights / (weights @ target + 0.01))[None]).clip(-0.3, 1.3)
        # Beards are symmetrical, and the shadows that pass for them are not.
        middle = float(mapped(TO_GRID, head.face.mesh[[2, 0, 17]].mean(0))[0])
        mirrored = warped(along, np.array([[-1, 0, 2 * middle], [0, 1, 0]]), GRID_SIZE)
        share = 0.5 * ramp(abs(head.face.yaw), 0.25, 0.1)
        neck = 0.024 if target[0] < 0 else 0.0  # the shadow on the neck is dark too, but smooth
        along = cv.addWeighted(along, 1 - share, mirrored, share, 0)
        beard = blurred(
            along * ramps(head.texture - neck * (1 - head.oval), 0.002, 0.012) * head.person,
            1.3,
        )
    tone = cv.resize(strands[..., 0], GRID_SIZE[::-1])
    return np.dstack([combed(cv.merge([skin, hair, tone]), strands, head.face.mesh[9, 1]), light, beard])


def jaw_line(face: Face, strength: float) -> Array:
    """From ear to ear, with the straighter cheeks and the more defined chin of a drawing."""
    jaw = face.outline[: len(JAW)].copy()
    for start, end in ((4, 9), (11, 16)):
        jaw[start : end + 1] = mix(
            jaw[start : end + 1], np.linspace(jaw[start], jaw[end], 6), 0.35 * strength
        )
    return curve(jaw)


def draw_flats(
    cel: Cel,
    head: Head,
    fields: tuple[Array, Array],
    sheet: Sheet,
    palette: Palette,
    strength: float,
) -> Mask:
    """Fill an empty cel with skin and hair, and return where features may be drawn.

    Args:
        fields: `skin_fields` and `hair_fields`.
    """
    face, person = head.face, head.person
    skin, hair, tone, light, bearded = cv.split(fields[0])
    cover = blurred(skin + hair, 1.4)
    scalp = hair * ramp(palette.hairline, 0.4, 0.1)
    skin, hair = skin + scalp, hair - scalp
    jaw = jaw_line(face, strength)
    front = area(np.vstack([jaw, face.outline[len(JAW) :]]))
    figure = _distance(blurred(np.maximum(person, front), 1.0) - 0.5)
    to_skin = _distance(skin - 0.5)
    to_cover = np.minimum(_distance(cover - 0.55), figure)
    shadow = _distance(blurred(_shadow(face, jaw, front, skin, hair, light, palette), 0.8) - 0.5)
    sure = (
        ramps(blurred(hair, 4) + cv.dilate(skin, np.ones((5, 5), np.uint8)), 0.45, 0.7) * _fade() * head.own
    )
    inner = ramps(figure, 1.0, 3.0) * ramps(blurred(abs(skin - 0.5), 3), 0.17, 0.27)

    matrix, size = chained(TO_GRID, inverted(cel.matrix)), (cel.alpha.shape[0], cel.alpha.shape[1])
    zoom = 1 / (cel.pixel * UNIT)

    to_skin_here, shadow, covered, sure = cv.split(
        warped(cv.merge([to_skin * zoom, shadow * zoom, to_cover * zoom, sure]), matrix, size)
    )
    on_skin, covered = ramps(to_skin_here, -0.5, 0.5), ramps(covered, -0.5, 0.5)
    half = pen(cel) / cel.pixel / 2
    edge = ramps(abs(to_skin_here), half + 0.5, half - 0.5) * warped(0.9 * inner, matrix, size)
    # One matrix mixes the skin, its shadow and the line around it, each weighted by its coverage.
    line = mix(palette.shade, np.minimum(palette.line, hair_colours(palette)[0]), palette.hairline)
    lit = on_skin * (1 - edge)
    flesh = cv.transform(
        cv.merge([lit, lit * ramps(shadow, -0.5, 0.5), edge]),
        np.column_stack([palette.skin, palette.shade - palette.skin, line]),
    )
    rest = 1 - lit - edge
    locks = hair_image(cel, fields[1], hair * person, _distance(tone + 0.3), palette)
    cv.add(flesh, cv.multiply(locks, cv.merge([rest] * 3), locks), cel.rgb)
    np.multiply(covered, sure, out=cel.alpha)
    bare = Mask(0, 0, on_skin * covered)

    _blush(cel, face, sheet, palette, bare)
    for half_jaw, widths in (
        (jaw[: len(jaw) // 2 + 2], _JAW_WIDTHS),
        (jaw[len(jaw) // 2 - 2 :], _JAW_WIDTHS[::-1]),
    ):
        path = cel.shape(stroke(half_jaw, widths, pen(cel)))
        cel.paint(path * _enlarged(cel, path, ramps(to_skin, 0.0, 1.5)), palette.line)
    _ears(cel, face, palette, ramps(np.minimum(to_skin, figure), 1.0, 2.5) * (1 - front))
    if sheet.beard.max() > _STUBBLE:
        _beard(cel, face, bearded, sheet, palette)
    return bare


def _enlarged(cel: Cel, like: Mask, field: Array) -> Mask:
    """A field of the head grid on the part of the cel that a mask has."""
    if not like.values.size:
        return like
    matrix = chained(chained(TO_GRID, inverted(cel.matrix)), translation(like.left, like.top))
    return Mask(like.left, like.top, warped(field, matrix, like.values.shape))


def _distance(field: Array) -> Array:
    """Roughly the signed distance to a field's zero crossing, in pixels of the grid."""
    return np.asarray((field / (gradient(field) + 0.004)).clip(-4, 4))


@cache
def _fade() -> Array:
    """Fades the drawing out towards the borders of the grid."""
    bottom = float(YS.max())
    return np.asarray(
        ramps(abs(XS), 2.65, 2.2)
        * ramps(YS, bottom - 0.1, bottom - 0.7)
        * ramps(YS, GRID[1, 2] + 0.1, GRID[1, 2] + 0.4)
    )


def _shadow(
    face: Face, jaw: Array, front: Array, skin: Array, hair: Array, light: Array, palette: Palette
) -> Array:
    """Shadows as an animator places them: on the far cheek, under the chin and under the hair."""
    mesh, side = face.mesh, palette.side_light
    outlines = []
    for (rim, oblique, grazing), outwards in zip(_TERMINATOR, (-1, 1), strict=True):
        depth = -outwards * side
        if depth > 0.05:
            edge = mix(
                mix(mesh[rim], mesh[oblique], ramp(depth, 0.05, 0.45)), mesh[grazing], ramp(depth, 0.45, 1)
            )
            edge = curve(
                np.vstack([edge[0] + (-0.9 * outwards, -1.9), edge[0] + (-0.1 * outwards, -0.55), edge])
            )
            outlines.append(np.vstack([edge, edge[-1] + (1.5 * outwards, 0), edge[0] + (1.5 * outwards, 0)]))
    chin = mesh[152]
    cast = np.array(
        [
            mesh[132] + (-0.2, 0.1),
            mesh[172] + (-0.2, 0.2),
            chin + (-0.25 * side, 0.55),
            mesh[397] + (0.2, 0.2),
            mesh[361] + (0.2, 0.1),
        ]
    )
    beyond = (1 - front) * ramps(YS, -0.3, -0.1)
    neck = np.maximum(area(curve(cast)), ramps(light, -0.45, -0.85)) * beyond
    drop = np.array([[1, 0, 2.0 * side], [0, 1, -0.1 * UNIT]])
    fringe = warped(hair, drop, GRID_SIZE) * ramps(YS, 0.9, 0.3) * palette.hairline
    return np.asarray(np.maximum(np.maximum(area(*outlines), neck), fringe))


def _blush(cel: Cel, face: Face, sheet: Sheet, palette: Palette, skin: Mask) -> None:
    for cheek in face.mesh[[50, 280]]:
        spot = cel.shape(ellipse(cheek, 0.3, 0.2))
        if spot.values.size:
            ys, xs = (np.hanning(length).astype(np.float32) for length in spot.values.shape)
            soft = Mask(spot.left, spot.top, ys[:, None] * xs)
            cel.paint(
                soft, palette.skin * (1.0, 0.72, 0.76), 0.2 + 0.25 * sheet.lashes * (1 - sheet.age), skin
            )


def _ears(cel: Cel, face: Face, palette: Palette, beside: Array) -> None:
    """The fold of each ear; it shows only where there is skin beside the face."""
    for root, outwards in zip(face.mesh[[234, 454]], (-1, 1), strict=True):
        fold = root + np.array([(0.04, -0.08), (0.14, -0.26), (0.21, -0.08), (0.14, 0.14), (0.06, 0.22)]) * (
            outwards,
            1,
        )
        hollow = cel.shape(curve(fold, closed=True))
        cel.paint(hollow, palette.shade, 0.9, _enlarged(cel, hollow, beside))
        ridge = cel.shape(stroke(curve(fold), [0.3, 1, 0.8, 0.1], pen(cel)))
        cel.paint(ridge, palette.line, 0.7, _enlarged(cel, ridge, beside))


def _beard(cel: Cel, face: Face, filmed: Array, sheet: Sheet, palette: Palette) -> None:
    """A tint for stubble and a solid tone for a beard, shaped half by the mesh and half by the image."""
    mesh = face.mesh
    moustache, chin, cheeks = (ramp(one, _STUBBLE, 0.8) for one in sheet.beard)
    cheek_line = mesh[[447, 376, 427, 432, 422, 424, 406, 18, 182, 204, 202, 212, 207, 147, 227]]
    below = mesh[JAW] + np.sin(np.linspace(0, np.pi, len(JAW)))[:, None] * (0, 0.7)
    goatee = mesh[[149, 176, 152, 400, 378, 430, 422, 405, 17, 181, 202, 210]]
    above = mesh[[202, 212, 216, 206, 98, 2, 327, 426, 436, 432, 422, *LIP_TOP[::-1]]]
    zones = np.maximum(
        np.maximum(area(np.vstack([mesh[JAW], cheek_line])) * cheeks, area(goatee) * chin),
        area(above) * moustache,
    )
    zones = blurred(zones, 1.5)
    hanging = area(np.vstack([below, mesh[JAW[::-1]]]), grow=0.06) * ramp(min(chin, cheeks), 0.5, 0.8)
    hanging *= ramps(blurred(filmed, 4), 0.45, 0.7)
    lips = blurred(area(mesh[LIP_TOP + LIP_BOTTOM[::-1]]), 0.8)
    density = np.maximum(np.sqrt(zones) * (0.3 * zones + 0.75 * filmed), hanging * filmed) * (1 - lips)
    density *= 1 + _bristles()
    box = cel.shape(np.vstack([mesh[234] - (0.2, 0.2), below * (1.15, 1.05), mesh[454] + (0.2, -0.2)]))
    colour, zoom = saturated(palette.of(sheet.beard_colour), 0.75), 1 / (cel.pixel * UNIT)
    luma = sheet.beard_colour @ LUMA  # skin shows through stubble, which puts its tone between the two
    solid = ramp(max(sheet.beard), 0.5, 0.9) * max(ramp(luma, 0.5, 0.2), ramp(luma, 0.9, 1.1))
    grain = np.minimum(density - 0.5, _bristles() - 0.1)
    for field, paint, opacity in (
        (density - 0.25, colour, 0.35),
        (density - 0.5, colour, 0.3 + 0.65 * solid),
        (grain, colour * 0.78, 0.6),
    ):
        inside = _enlarged(cel, box, _distance(field) * zoom)
        cel.paint(Mask(box.left, box.top, ramps(inside.values, -0.5, 0.5)), paint, opacity)


@cache
def _bristles() -> Array:
    """Vertical streaks that move with the head and roughen a beard's edge."""
    noise = cv.GaussianBlur(
        np.random.default_rng(0).standard_normal(GRID_SIZE, np.float32), (0, 0), 0.6, sigmaY=2.5
    )
    return np.asarray(noise * (0.11 / noise.std()))
