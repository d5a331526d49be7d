"""The skin of a face: one paint and one shadow tone between the style's lines, and the line of the jaw.

Lists of integers are mesh points, lengths are in head units, and a pair of thresholds is a ramp from 0 to 1.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

import cv2
import numpy as np

from scenivid.effects.people.cel import Cel, Mask, between
from scenivid.effects.people.character import Character
from scenivid.effects.people.distance import detail_of
from scenivid.effects.people.face import CHEEKS, OUTWARDS, Face
from scenivid.effects.people.geometry import Array, curve, mix, profile
from scenivid.effects.people.head import FINE
from scenivid.effects.people.jaw import jaw_opacity, taper_jaw
from scenivid.effects.people.matte import SkinMatte
from scenivid.effects.people.palette import FacePalette
from scenivid.effects.people.visibility import growth_of, opacity_of
from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import blur_within, fast_blur, ramp, ramps, square, to_uint8
from scenivid.imaging.planes import cv

# The jaw and the chin, from left to right.
_JAW_WIDTHS = (0.1, 1.3, 1.4, 1.1, 1.4, 1.3, 0.1)  # in pens
_CHIN_SHADOW = (0.05, 0.28, 0.34, 0.28, 0.05)  # how far it falls
_CHIN_SPREAD = (-0.05, -0.06, 0, 0.06, 0.05)  # how far it spreads sideways

# The other designed shadows.
_FRINGE_HEIGHTS = (-1.1, -0.7)
_FRINGE_SHADOW = (0.04, 0.19)  # how far the hair's shadow falls at those: hair that is swept back casts less
_RIMS = [[103, 54, 162, 234, 93, 215, 136, 176], [332, 284, 389, 454, 323, 435, 365, 400]]
_TERMINATORS = [[67, 104, 53, 226, 101, 207, 211, 148], [297, 333, 283, 446, 330, 427, 431, 377]]
"""The edges of the narrowest and of the widest shadow on each side."""
_OUTSIDE = np.array([(0.5, 3), (2, 3), (2, -2), (0.5, -2)])  # closes the outline of that shadow
_FLANKS = [[122, 196, 51, 45, 44, 220, 134, 236, 122], [351, 419, 281, 275, 274, 440, 363, 456, 351]]
_UNDER_NOSE = [60, 237, 1, 457, 290, 290, 326, 2, 97, 60]
_IN_VIEW = (0.5, 0.25)  # the yaw at which a side's shadow comes out from behind the cheek
_AMBIENT = 0.8  # so much of what both sides share is ignored, or their shadows would frame a mask
_UNLIT_SHADE = (0.5, 0.48, 0.52)  # a factor of RGB
_AIRBRUSH = 0.4  # the opacity of a gradient that keeps some of the filmed relief

# Ramps of `SkinMatte.light`.
_SHADED = (-0.05, -0.45)  # to the width of a cheek's shadow
_SIDE_LIGHT = (-0.02, 0.1)  # of the difference between the cheeks, to the opacity of the nose's
_UNLIT = (-1.0, -1.7)  # to a second shadow, for the dark side of a face in hard light
_AIRBRUSHED = (-0.05, -0.8)

# The style's own shading: its luma divided by the paint's.
_TONE_SIGMA = 0.04  # a blur that removes its texture
_STYLE_SHADE = (0.96, 0.76)  # what becomes the shadow tone
_DEEP_SHADOW = (0.45, 0.68)
"""Darker skin around the face is left to the style, because paint would glow there."""
_GLARING = (2.0, 1.5)  # anything brighter is an earring or an earphone

_SPILL = 0.1  # how far the style's skin may reach into the filmed hair
_SAME_PAINT = (0.25, 0.1)  # the sum of its differences from the paint, in RGB

_DETAIL = 0.2  # side of a median filter; what it removes is a line, a rim, a letter or a jewel
_DARK_LINE = (-0.28, -0.12)  # the contrast at which such a detail stays, and at which it is painted over
_BRIGHT_LINE = (0.45, 0.25)
_RIM_GAIN = 1.5  # added to its weight where faint lines must stay: wire rims, and the style's own features
_BLACK = 0.03  # added to a luma before a division


def paint_skin(
    cel: Cel, face: Face, character: Character, styled: Array, palette: FacePalette, strength: float
) -> Cel:
    """Paint the skin on a cel in head coordinates, and return a cel that is clipped to it.

    Args:
        styled: the cel on the head grid, RGB.
        strength: from the filmed proportions, 0, to anime's, 1.
    """
    matte = character.matte
    visibility = character.visibility
    may_halve = character.close_up and not visibility.glasses.level  # rims would be jagged
    factor = cel.canvas.step if may_halve else 1
    small = cel.halve() if factor > 1 else cel
    luma = np.asarray(styled @ LUMA, np.float32)
    around = cv.medianBlur(to_uint8(luma), round(_DETAIL * matte.grid.unit) | 1) / np.float32(255) + _BLACK
    tone = blur_within(around, matte.skin, _TONE_SIGMA * matte.grid.unit) / float(
        palette.skin @ LUMA + _BLACK
    )

    # The style may end the hair a little farther out than the source does.
    spill = ramps(cv.transform(abs(styled - palette.skin), np.ones((1, 3))), *_SAME_PAINT)
    skin = matte.skin + spill * matte.hair * cv.dilate(matte.skin, square(_SPILL * matte.grid.unit))
    cover = _cover(small, character, skin, around, tone)
    if not cover.values.size:  # the skin is outside the frame
        return cel.clipped(Mask())
    shadow = _shadow(small.clipped(cover), face, character, tone) * cover
    # The lit paint gets only the share that the shade leaves, or a soft edge of the shadow would have a halo.
    lit = replace(cover, values=(cover.values - shadow.values) / (1.0001 - shadow.values))
    cel.paint(lit.scale(factor), palette.skin)
    cel.paint(shadow.scale(factor), palette.shade)
    grid = cel.through(matte.grid.view.matrix)
    cover = cover.scale(factor)
    cel.multiply(grid.image(ramps(matte.light, *_UNLIT)) * cover, _UNLIT_SHADE)
    cel.paint(grid.image(matte.traced), palette.line)
    _draw_jaw(cel, face, character, palette, tone, strength)
    return cel.clipped(cover)


def _draw_jaw(
    cel: Cel, face: Face, character: Character, palette: FacePalette, tone: Array, strength: float
) -> None:
    """The line, and the chin's shadow, which also covers the style's line."""
    matte = character.matte
    if not (opacity := jaw_opacity(character.visibility, character.beard.level)):
        return
    filmed = face.jaw + matte.jaw.offsets
    jaw = taper_jaw(face, matte.jaw, character.traits, strength * growth_of(character.visibility.mouth))
    fall = np.hstack([profile(_CHIN_SPREAD, len(jaw)), profile(_CHIN_SHADOW, len(jaw))]) * matte.jaw.neck
    cel = cel.clipped(cel.through(matte.grid.view.matrix).region(matte.bare - 0.5))
    # On a neck that is darker than the shadow tone, that tone would be a bright band.
    neck = np.average(matte.grid.at(tone, filmed + fall), weights=fall[:, 1] ** 2 + 1e-6)
    cel.fill(between(jaw, filmed + fall), palette.shade * min(neck / _DEEP_SHADOW[1], 1), opacity)
    widths = profile(_JAW_WIDTHS, len(jaw)) * matte.jaw.neck * cel.line_width
    cel.line(jaw, widths.ravel().tolist(), palette.line, opacity)


def _cover(cel: Cel, character: Character, skin: Array, around: Array, tone: Array) -> Mask:
    """The opacity of the paint: bare skin without the style's lines, and all that is erased."""
    matte = character.matte
    grid = cel.through(matte.grid.view.matrix)
    opacity = matte.opacity * character.visibility.skin.level
    opacity *= ramps(tone, *_DEEP_SHADOW) * ramps(tone, *_GLARING)
    cover = grid.image(matte.erased + np.float32(1e-6) * (opacity * skin > 0))
    bare = grid.region(fast_blur(skin, FINE) - 0.5) * grid.image(opacity)
    if bare.values.size:
        median = grid.clipped(bare).image(around)
        detail = replace(
            median, values=(cel.canvas.luma[median.window] + _BLACK) / (median.values + 1e-6) - 1
        )
        delicate = np.maximum(matte.rims, matte.visible * (1 - character.visibility.form.level))
        detail.erase(grid.image(delicate), -_RIM_GAIN)  # a negative opacity amplifies
        plain = ramps(detail.values, *_DARK_LINE) * ramps(detail.values, *_BRIGHT_LINE)
        cover.add(bare * replace(detail, values=plain))
    return cover


def _shadow(cel: Cel, face: Face, character: Character, tone: Array) -> Mask:
    """The share of the shadow tone within a cel's clip. One mask holds all shadows, so they don't add up.

    The ears, the neck and a face without landmarks keep the shape of the style's shadows.
    """
    assert cel.clip is not None
    matte = character.matte
    form = character.visibility.form.level
    grid = cel.through(matte.grid.view.matrix)
    designed = np.maximum(form * matte.visible * matte.opacity, matte.erased)
    shadow = replace(cel.clip, values=np.zeros_like(cel.clip.values))
    shadow.add(
        grid.image(mix(ramps(tone, *_STYLE_SHADE), _AIRBRUSH * ramps(matte.light, *_AIRBRUSHED), designed))
    )
    if fringe := form * detail_of(cel):
        shadow.add(grid.region(_fringe_shadow(matte) - 0.5), fringe)
    if form:
        for outline, depth in _form_shadows(
            face, matte, detail_of(cel) * opacity_of(character.visibility.nose)
        ):
            if depth:
                shadow.add(cel.shape(outline), form * depth)
    return shadow


def _fringe_shadow(matte: SkinMatte) -> Array:
    """Above one half in the shadow of the hair."""
    rows, columns = np.indices(matte.hair.shape, np.float32)
    fall = np.interp(matte.grid.points[:, :1, 1], _FRINGE_HEIGHTS, _FRINGE_SHADOW) * matte.grid.unit
    hair = fast_blur(matte.hair, 2 * FINE)
    return np.asarray(cv.remap(hair, columns, rows - fall.astype(np.float32), cv2.INTER_LINEAR))


def _form_shadows(face: Face, matte: SkinMatte, detail: float) -> Iterator[tuple[Array, float]]:
    """Outlines and opacities of designed shadows. The filmed ones only size them: they look like stains."""
    mesh = face.mesh
    sides = matte.grid.at(matte.light, np.linspace(mesh[_RIMS], mesh[_TERMINATORS], 8))
    widths = ramps(sides - _AMBIENT * sides.max(1, keepdims=True), *_SHADED).mean(0)[..., None]
    for side, outwards in enumerate(OUTWARDS):
        edge = curve(mix(mesh[_RIMS[side]], mesh[_TERMINATORS[side]], widths[side]))
        yield np.vstack([edge, _OUTSIDE * (outwards, 1)]), ramp(outwards * face.yaw, *_IN_VIEW)
    if not detail:
        return
    cheeks = matte.grid.at(matte.light, mesh[CHEEKS]).mean(1)
    for side, flank in enumerate(mesh[_FLANKS]):
        yield curve(flank), detail * ramp(cheeks[1 - side] - cheeks[side], *_SIDE_LIGHT)
    yield curve(mesh[_UNDER_NOSE]), detail
