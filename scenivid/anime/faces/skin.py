"""The skin of a face: one paint and one shadow tone between the style's lines, and the line of the jaw.

Lists of integers are mesh points, lengths are in head units, and a pair of thresholds is a ramp from 0 to 1.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from scenivid.anime.faces.beard import (
    draw_goatee,
    draw_known_beard,
    draw_stubble,
    draw_whiskers,
    mix_beard,
    parsed_share,
    shape_beard,
)
from scenivid.anime.faces.cel import Cel, Mask, between, edge_distance, stroke
from scenivid.anime.faces.character import Character
from scenivid.anime.faces.distance import detail_of
from scenivid.anime.faces.ears import draw_ears
from scenivid.anime.faces.jaw import jaw_opacity
from scenivid.anime.faces.matte import SkinMatte
from scenivid.anime.faces.palette import FacePalette
from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import blur_within, gaussian_blur, square_kernel
from scenivid.imaging.geometry import Array, curve, lerp, profile
from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
from scenivid.perception.faces.face import OUTWARDS, Face
from scenivid.perception.faces.head import FINE
from scenivid.perception.faces.visibility import erasure_of

_BOLD_LUMAS = (0.25, 0.5)  # of the skin
_BOLDNESS = (1.25, 1.0)  # of the lines on each

# The jaw and the chin, from left to right.
_JAW_WIDTHS = (0.2, 1.0, 1.1, 1.1, 1.1, 1.0, 0.2)  # in pens
_BEFORE_NECK = (0.1, 0.45)  # a ramp of `Jaw.neck` to that width; a thinner line would be a grey smudge
_JAW_OVERLAP = 0.06  # how far the line runs beyond the skin, to meet the style's contour
_CHIN_SHADOW = (0.06, 0.36, 0.46, 0.36, 0.06)  # how far it falls
_HELD_LINE = 0.09  # how far the line may stay behind the jaw; its shadow takes all of `Neck.slide`
_HELD = (0, 0.8, 1, 0.8, 0)  # the share of that along the jaw
_DARKEST_NECK = 0.8  # a factor of the shadow tone, which would be a bright band on a dark neck
_CHIN_SPREAD = (-0.05, -0.06, 0, 0.06, 0.05)  # how far it spreads sideways

# The other designed shadows.
_FRINGE_SHADOW = np.array([[1, 0, 0], [0, 1.1, 0.25]])
"""Affine map from the hair to its shadow, which is shorter under a high hairline."""
_HEAD_SHADOW = np.array([[1, 0, 0], [0, 1, 0.38]])
"""The same from a profile or a bearded head to its shadow on the neck."""
_RIMS = [[103, 54, 162, 234, 93, 215, 136, 176], [332, 284, 389, 454, 323, 435, 365, 400]]
_TERMINATORS = [[67, 104, 46, 35, 117, 207, 211, 148], [297, 333, 276, 265, 346, 427, 431, 377]]
"""The edges of the narrowest and of the widest shadow on each side."""
_OUTSIDE = np.array([(0.5, 3), (2, 3), (2, -2), (0.5, -2)])  # closes the outline of that shadow
_IN_VIEW = (0.5, 0.25)  # the yaw at which a side's shadow comes out from behind the cheek
_FRONTAL = (0.9, 0.2)  # the yaw over which it gets its whole width; in profile, it would hide the cheek
_AMBIENT = 0.8  # so much of what both sides share is ignored, or their shadows would frame a mask
_EVEN = 0.7  # how far a shadow is evened out along its length, which makes its edge one sweep
_UNLIT_SHADE = (0.5, 0.48, 0.52)  # a factor of RGB

# Ramps of `SkinMatte.light`.
_SHADED = (-0.05, -0.45)  # to the width of a cheek's shadow
_UNLIT = (-1.0, -1.7)  # to a second shadow, for the dark side of a face in hard light

# The lit edge of a face without landmarks.
_KEY_WHITENESS = 0.3  # the neutral share of its light; without it, brown skin turns orange
_HARD_LIGHT = (0.17, 0.26)  # a ramp of the mean `SkinMatte.key` of a lit edge; soft light would leave stains
_KEY_CONTRAST = 1.45  # restores what the blur takes from a narrow edge
_KEY_FROM = 0.02  # the `SkinMatte.key` at which the lighter tone begins

# The style's own shading: its luma divided by the paint's.
_TONE_SIGMA = 0.04  # a blur that removes its texture
_DEEP_SHADOW = (0.4, 0.6)
"""Darker skin around the face is left to the style, because paint would glow there."""
_GLARING = (2.0, 1.5)  # anything brighter is an earring or an earphone
_GLOSS = (0.85, 1.1)  # a highlight on the face itself

_SPILL = 0.1  # how far the style's skin may reach into the filmed hair
_SAME_PAINT = (0.25, 0.1)  # the sum of its differences from the paint, in RGB

_DETAIL = 0.2  # side of a median filter; what it removes is a line, a rim, a letter or a jewel
_DETAIL_PX = 9.0  # at least this, because the style's lines are no thinner on a small face
_FAST_MEDIAN = 5  # in pixels
_DARK_LINE = (-0.28, -0.12)  # the contrast at which such a detail stays, and at which it is painted over
_BRIGHT_LINE = (0.45, 0.25)
_RIM_GAIN = 1.5  # added to its weight where faint lines must stay: wire rims, and the style's own features
_BLACK = 0.03  # added to a luma before a division


def paint_skin(cel: Cel, face: Face, character: Character, styled: Array, palette: FacePalette) -> Cel:
    """Paint skin, beard and ears on a cel in head coordinates, and return one that is clipped to the skin.

    Args:
        styled: the cel on the head grid, RGB.
    """
    matte = character.matte
    visibility = character.visibility
    may_halve = character.close_up and not matte.rims.any()  # filmed rims would be jagged
    factor = cel.canvas.step if may_halve else 1
    small = cel.halve() if factor > 1 else cel
    side = max(_DETAIL, _DETAIL_PX * cel.pixel)
    around = _remove_details(cv.transform(styled, LUMA[None]), side * matte.grid.unit) + _BLACK
    tone = blur_within(around, matte.skin, _TONE_SIGMA * matte.grid.unit) / float(
        palette.skin @ LUMA + _BLACK
    )

    # The style may end the hair a little farther out than the source does.
    difference = cv.absdiff(styled, (*palette.skin.tolist(), 0))
    spill = ramp(cv.transform(difference, np.ones((1, 3))), *_SAME_PAINT)
    skin = matte.skin + spill * matte.hair * cv.dilate(matte.skin, square_kernel(_SPILL * matte.grid.unit))
    cover = _cover(small, character, skin, around, tone)
    grid = cel.through(matte.grid.view.matrix)
    draw_known_beard(cel, character, palette)
    if not cover.values.size:  # the head keeps its filmed features, or its skin is outside the frame
        cel.paint(grid.image(matte.traced), palette.line)
        return cel.clipped(Mask())
    cover.add(_find_highlights(small, matte, palette))
    beard = shape_beard(small, face, character) * cover
    cover = cover.beneath(beard)
    shadow = _shadow(small, cover, face, character)
    cel.paint(cover.beneath(shadow).trim().scale(factor), palette.skin)
    cel.paint(shadow.trim().scale(factor), palette.shade)
    cover = cover.scale(factor)
    beard = beard.trim().scale(factor)
    _paint_key_light(grid.clipped(cover), character, palette)
    form = erasure_of(visibility.form)
    if form and matte.light.min() < _UNLIT[0]:
        cel.multiply(grid.image(ramp(matte.light, *_UNLIT) * matte.interior) * cover, _UNLIT_SHADE, form)
    draw_stubble(cel.clipped(cover), face, character, palette)
    if matte.facial_hair:
        cel.paint(beard, mix_beard(matte.facial_hair, matte, palette))
    _paint_make_up(grid, character, palette)
    cel.paint(grid.image(matte.traced), palette.line)
    _draw_jaw(cel, face, character, palette, tone, beard)
    draw_goatee(cel, face, character, palette)
    draw_whiskers(cel, face, character, palette)
    draw_ears(cel.clipped(cover), face, character, palette)
    return cel.clipped(cover)


def choose_boldness(palette: FacePalette) -> float:
    """`Cel.boldness` for a face. Even black has little contrast with dark skin, so its lines are wider."""
    return float(np.interp(palette.skin @ LUMA, _BOLD_LUMAS, _BOLDNESS))


def _paint_make_up(grid: Cel, character: Character, palette: FacePalette) -> None:
    """Each patch of face paint as a flat shape."""
    for edge, colour, opacity in character.matte.make_up_shapes:
        grid.paint(grid.region(edge), palette.of(colour), opacity * character.visibility.skin.level)


def _paint_key_light(grid: Cel, character: Character, palette: FacePalette) -> None:
    """A lighter tone on the lit edge of a face whose shadows are not designed."""
    matte = character.matte
    opacity = 1 - erasure_of(character.visibility.form)
    if not opacity or matte.key.max() <= _KEY_FROM:
        return
    weights = (matte.key - _KEY_FROM).clip(0) * matte.skin * matte.visible
    excess = np.average(matte.key, weights=weights + 1e-6)
    if not (opacity := opacity * ramp(excess, *_HARD_LIGHT)):
        return
    gain = min(np.exp(_KEY_CONTRAST * excess), 1 / (palette.skin.max() + 1e-6))
    colour = palette.skin + (gain - 1) * lerp(palette.skin, palette.skin @ LUMA, _KEY_WHITENESS)
    grid.paint(grid.region(edge_distance(matte.key + (0.5 - _KEY_FROM))), colour, opacity)


def _remove_details(luma: Array, side: float) -> Array:
    """A median filter of about this side, in pixels. OpenCV's is slow above `_FAST_MEDIAN`."""
    factor = 4 if side > 2 * _FAST_MEDIAN else 2 if side > _FAST_MEDIAN else 1
    small = resize(luma, tuple(length // factor for length in luma.shape))
    return resize(cv.medianBlur(small, min(round(side / factor) | 1, _FAST_MEDIAN)), luma.shape)


def _draw_jaw(
    cel: Cel, face: Face, character: Character, palette: FacePalette, tone: Array, beard: Mask
) -> None:
    """The line, and the chin's shadow, which also covers the style's line."""
    matte = character.matte
    if not (opacity := jaw_opacity(character.visibility)):
        return
    jaw = face.jaw + character.jaw.offsets
    before_neck = ramp(character.jaw.neck, *_BEFORE_NECK)
    held = profile(_HELD, len(jaw)) * before_neck
    line_slide = np.clip(character.neck.slide, -_HELD_LINE, _HELD_LINE)
    jaw = jaw + held * (0, line_slide)
    depths = profile(_CHIN_SHADOW, len(jaw)) + held * (character.neck.slide - line_slide)
    fall = np.hstack([profile(_CHIN_SPREAD, len(jaw)), depths]) * before_neck
    grid = cel.through(matte.grid.view.matrix)
    neck = np.average(matte.grid.at(tone, jaw + fall), weights=fall[:, 1] ** 2 + 1e-6)
    shadow = cel.shape(between(jaw, jaw + fall)) * grid.region_stencil(matte.bare_edge)
    widths = profile(_JAW_WIDTHS, len(jaw)) * before_neck * cel.line_width
    near_skin = cel.behind(grid.region_stencil(matte.bare_edge + _JAW_OVERLAP * matte.grid.unit))
    line = near_skin.shape(stroke(jaw, widths.ravel().tolist(), cel.pen))
    if matte.facial_hair:
        for mask in shadow, line:
            mask.erase(beard, max(matte.facial_hair.bulk, parsed_share(face, character)))
    shade = palette.shade * np.clip(neck / _DEEP_SHADOW[1], _DARKEST_NECK, 1)
    cel.paint(shadow, shade, opacity * (1 - _bearded_share(character)))
    near_skin.paint(line, palette.line, opacity)


def _bearded_share(character: Character) -> float:
    hair = character.matte.facial_hair
    return character.attire.beard * hair.hides_jaw if hair else 0.0


def _cover(cel: Cel, character: Character, skin: Array, around: Array, tone: Array) -> Mask:
    """The opacity of the paint: bare skin without the style's lines, and all that is erased."""
    matte = character.matte
    grid = cel.through(matte.grid.view.matrix)
    opacity = matte.opacity * character.visibility.skin.level
    opacity *= ramp(tone, *_DEEP_SHADOW) * ramp(tone, *_GLARING)
    opacity = np.maximum(opacity, matte.whiskers)
    skin = np.maximum(skin, matte.whiskers)
    cover = grid.image(matte.erased + np.float32(1e-6) * (opacity * skin > 0))
    painted = grid.clipped(cover).image(opacity).trim()
    bare = (grid.clipped(painted).region(edge_distance(gaussian_blur(skin, FINE))) * painted).trim()
    if bare.values.size:
        median = grid.clipped(bare).image(around)
        detail = replace(median, values=(cel.read_luma(median) + _BLACK) / (median.values + 1e-6) - 1)
        delicate = matte.rims
        if undrawn := 1 - erasure_of(character.visibility.form):  # on a lit edge, faint details are gloss
            delicate = np.maximum(delicate, undrawn * matte.visible * (1 - ramp(matte.key, *_HARD_LIGHT)))
        detail.erase(grid.image(delicate), -_RIM_GAIN)  # a negative opacity amplifies
        plain = ramp(detail.values, *_DARK_LINE) * ramp(detail.values, *_BRIGHT_LINE)
        cover.add(bare * replace(detail, values=plain))
    if matte.facial_hair:
        cover.add(grid.image(matte.whiskers * matte.inner_beard))
    return cover


def _find_highlights(cel: Cel, matte: SkinMatte, palette: FacePalette) -> Mask:
    """What is brighter than the paint within `SkinMatte.dulled`. Gloss stands out most on dark skin."""
    dulled = cel.through(matte.grid.view.matrix).image(matte.dulled)
    if dulled.values.size:
        dulled.values[:] *= ramp(cel.read_luma(dulled) / float(palette.skin @ LUMA + 1e-3), *_GLOSS)
    return dulled


def _shadow(cel: Cel, cover: Mask, face: Face, character: Character) -> Mask:
    """The part of `cover` that has the shadow tone. One mask holds all shadows, so they don't add up.

    All of them are designed, since filmed ones change their shapes from second to second.
    """
    matte = character.matte
    form = erasure_of(character.visibility.form)
    painted = cover.trim()
    within = cel.clipped(painted)
    shadow = replace(painted, values=np.zeros_like(painted.values))
    to_grid = matte.grid.view.matrix
    if cast := max(1 - form, _bearded_share(character)):  # otherwise, it is drawn with the jaw
        shadow.add(within.through(_HEAD_SHADOW).through(to_grid).region(matte.visible_edge), cast)
        shadow.erase(within.through(to_grid).region(matte.visible_edge))
    if fringe := detail_of(cel):
        shadow.add(within.through(_FRINGE_SHADOW).through(to_grid).region(matte.hair_edge), fringe)
    if form:
        for outline, depth in _side_shadows(face, matte):
            if depth:
                shadow.add(cel.clipped(cover).shape(outline), form * depth)
    return shadow * painted


def _side_shadows(face: Face, matte: SkinMatte) -> Iterator[tuple[Array, float]]:
    """Outlines and opacities of the cheeks' shadows. Filmed ones look like stains, and only size them."""
    mesh = face.mesh
    sides = matte.grid.at(matte.light, np.linspace(mesh[_RIMS], mesh[_TERMINATORS], 8))
    widths = ramp(sides - _AMBIENT * sides.max(1, keepdims=True), *_SHADED).mean(0)
    widths = lerp(widths, widths.mean(1, keepdims=True), _EVEN)[..., None]
    widths *= ramp(abs(face.yaw), *_FRONTAL)
    for side, outwards in enumerate(OUTWARDS):
        edge = curve(lerp(mesh[_RIMS[side]], mesh[_TERMINATORS[side]], widths[side]))
        yield np.vstack([edge, _OUTSIDE * (outwards, 1)]), ramp(outwards * face.yaw, *_IN_VIEW)
