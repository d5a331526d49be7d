"""From the filtered fields to the shapes of a cel. Each is a signed distance in pixels of the grid."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace

import numpy as np

from scenivid.effects.people import fields as channel
from scenivid.effects.people.cast import FAINT_BEARD, Cast, face_zones, ownership
from scenivid.effects.people.geometry import Array, Patch, View, distance, translation, warp_affine, window_of
from scenivid.effects.people.history import Warp
from scenivid.effects.people.paints import PAINT_STEPS, centre_of, material_colour, tones_of
from scenivid.effects.people.parsing import Parts
from scenivid.imaging.filters import blur_within, fast_blur, gradient, ramps
from scenivid.imaging.planes import cv
from scenivid.imaging.resampling import resize
from scenivid.perception.people_parser import CLOTHES, FACIAL_HAIR, GLASSES, HAIR, HAT, SKIN

_NEIGHBOURS = np.ones((3, 3), np.uint8)
_EASED_PX = 3.0
"""Corrections of a border up to this size are spread over several frames. Larger ones are real motion."""


@dataclass(frozen=True, eq=False)
class Material:
    """One material of all figures. A colour is RGB, or an RGB image over the grid if people differ."""

    edge: Patch
    colour: Array
    shadow: Patch
    overlays: tuple[tuple[Patch, Array], ...] = ()
    """Further paints, or the highlight."""
    ink: float = 1.0
    """The opacity of its lines and its shadow."""


@dataclass(frozen=True, eq=False)
class Shapes:
    """What is drawn until the next observation."""

    clothes: Material
    skin: Material
    beard: Material
    hair: Material
    lines: Patch
    glasses: Patch
    lenses: Patch
    """The dark parts of `glasses`."""
    lens_colour: Array
    wisps: Patch
    """The coverage of filmed hair that lies before the background."""
    backdrop: Array
    """1 where the grid surely shows background."""
    unit: float
    """Pixels of the frame per head unit of the largest person."""
    stubble: Patch
    """The density of short facial hair, 0..1."""


def trace(parts: Parts, fields: Array, cast: Cast) -> Shapes:
    """Threshold the fields of an observation."""
    unit, shown = cast.people[0].unit / parts.grid.scale, (parts.opacity > 0).astype(np.float32)
    p, sigma, tones = parts.probabilities, max(0.02 * unit, 0.6), fields[channel.TONES]
    # Cloth has long, smooth contours, while skin has fingers.
    skin, clothes, filmed_hair = (
        fast_blur(plane, scale * sigma) * shown
        for plane, scale in (
            (p[SKIN] + p[GLASSES] + p[FACIAL_HAIR], 1.2),
            (p[CLOTHES] + p[HAT], 2),
            (p[HAIR], 1),
        )
    )
    # Whatever borders on the hair continues under it, and shows between its tips.
    coarse = max(len(skin) // 4, 1), max(skin.shape[1] // 4, 1)
    free = resize(1 - filmed_hair, coarse) + 1e-3
    for plane in (skin, clothes):
        plane += filmed_hair * resize(
            blur_within(resize(plane, coarse) / free, free**4, 0.03 * unit + 0.5), skin.shape
        )
    body = skin + clothes - 0.5
    bare = np.minimum(body, _bare(skin, clothes, tones, cast, parts.grid))
    # An island of skin that is smaller than a fingertip is a mistake.
    nearby = cv.dilate(fast_blur(resize(ramps(bare, -0.1, 0.1), coarse), 0.035 * unit + 0.3), _NEIGHBOURS)
    bare -= resize(ramps(nearby, 0.45, 0.3), bare.shape)
    hair, beard = (
        (fields[one].clip(-0.15) + 0.15) * shown - 0.15 for one in (channel.HAIR_SHAPE, channel.BEARD_SHAPE)
    )
    visible = hair < 0.05

    x, y = cast.people[0].down * 0.15 * unit
    fringe = warp_affine(
        np.maximum(hair, 0.2 * (p[HAT] - 0.5)), translation(-x - 0.2 * y, 0.2 * x - y), hair.shape
    )
    shadow, dressed = fields[channel.SHADOW], (bare < 0.2) & (body > 0) & visible
    colours = {part: _colours(parts.grid, tones, cast, part) for part in (SKIN, HAIR, FACIAL_HAIR)}
    shine = np.minimum(colours[HAIR] * 1.15 + cast.white * np.array([0.2, 0.2, 0.23], np.float32), 0.98)
    # A line is as wide as its field is above 1. The slope is taken from its flanks; its middle has none.
    lines = fields[channel.LINES]
    # A line that is only just above its threshold, and has no continuation, would be a speck.
    lines = lines * (0.72 + 0.28 * ramps(fast_blur(ramps(lines, 0.8, 1.4), 0.07 * unit + 1.5), 0.02, 0.075))
    lines = (lines - 1) / (cv.dilate(gradient(lines), _NEIGHBOURS) + 0.03)
    wisps = ramps(cv.dilate(filmed_hair, _NEIGHBOURS, iterations=2), 0.04, 0.16) * ramps(body, 0.2, 0.0)
    return Shapes(
        _clothes(body, clothes, dressed, shadow, tones, cast, unit),
        Material(
            Patch.edge(bare, visible),
            colours[SKIN],
            Patch.edge(np.maximum(shadow, fringe), (bare > 0) & visible),
        ),
        Material(
            Patch.edge(beard),
            colours[FACIAL_HAIR],
            Patch.edge(fields[channel.HAIR_SHADOW], beard > 0),
            ink=0.75,
        ),
        Material(
            Patch.edge(hair),
            colours[HAIR],
            Patch.edge(fields[channel.HAIR_SHADOW], hair > 0),
            ((Patch.edge(fields[channel.HAIR_SHINE], hair > 0), shine),),
        ),
        Patch.around(lines.clip(-6) - 0.08, (lines > -0.3) & (parts.person > 0.3)),
        *_lenses(p[GLASSES] * shown, tones[0], cast, unit),
        cast.white * np.array([0.15, 0.14, 0.2]),
        Patch.around(wisps, (wisps > 0) & (hair < 0.03)),
        ramps(parts.person, 0.06, 0.01),
        cast.people[0].unit,
        _stubble(p[FACIAL_HAIR] * shown, p[SKIN], tones[0], unit),
    )


def carry_shapes(shown: Shapes, warp: Warp, new: Shapes) -> Shapes:
    """`new` with its borders pulled back to where those of `shown` have moved, by at most `_EASED_PX`."""

    def pull(target: Patch, old: Patch) -> Patch:
        offset = warp.move(old).within(target, -6) - target.values
        return replace(target, values=target.values + offset.clip(-_EASED_PX, _EASED_PX))

    return _combine(new, shown, pull)


def blend_shapes(new: Shapes, start: Shapes, share: float) -> Shapes:
    """Interpolate from `new`, at a share of 0, to what `carry_shapes` made of it."""

    def blend(one: Patch, other: Patch) -> Patch:
        return replace(one, values=cv.addWeighted(one.values, 1 - share, other.values, share, 0))

    return _combine(new, start, blend)


def _combine(shapes: Shapes, other: Shapes, combine: Callable[[Patch, Patch], Patch]) -> Shapes:
    """`shapes` with each border replaced by a function of it and its counterpart."""

    def border(one: Patch, counterpart: Patch) -> Patch:
        return combine(one, counterpart) if one.values.size else one

    def region(one: Material, counterpart: Material) -> Material:
        overlays = one.overlays
        if len(overlays) == len(counterpart.overlays):
            pairs = zip(overlays, counterpart.overlays, strict=True)
            overlays = tuple((border(patch, theirs), colour) for (patch, colour), (theirs, _) in pairs)
        edge, shadow = border(one.edge, counterpart.edge), border(one.shadow, counterpart.shadow)
        return replace(one, edge=edge, shadow=shadow, overlays=overlays)

    return replace(
        shapes,
        clothes=region(shapes.clothes, other.clothes),
        skin=region(shapes.skin, other.skin),
        beard=region(shapes.beard, other.beard),
        hair=region(shapes.hair, other.hair),
        lines=border(shapes.lines, other.lines),
    )


def _bare(skin: Array, clothes: Array, tones: Array, cast: Cast, grid: View) -> Array:
    """Positive on skin. Where the parser hesitates, the colour decides, and in doubt clothes win."""
    brightness, redness, yellowness = places = tones[:, ::2, ::2]
    from_skin, from_clothes = np.full_like(brightness, 3), np.full_like(brightness, 1.5)
    for person in cast.people:
        if SKIN in person.paints:
            light, red, yellow = tones_of(person.paints[SKIN].filmed).tolist()
            # Shadows and highlights are less red than lit skin, but never grey.
            expected = 0.6 * red * ramps(abs(brightness - light), 1.2, 0.0)
            away = np.maximum(
                3 * (light - 0.8 - brightness), (expected - redness + 0.02) / PAINT_STEPS[1] * 2
            )
            away = np.maximum(
                away, (np.maximum(abs(yellowness - yellow), redness - red) - 0.12) / PAINT_STEPS[2]
            )
            from_skin = np.minimum(from_skin, away.clip(0))
    for paint in cast.clothes:
        squares = ((places / PAINT_STEPS[:, None, None] - centre_of(paint)[:, None, None]) ** 2).sum(0)
        from_clothes = np.minimum(from_clothes, np.sqrt(squares))
    odds = np.exp(fast_blur((2.6 * from_skin - 2.0 * from_clothes + 1.5).clip(-1.5, 3.5), 0.7))
    # Outside of faces, a garment's colour that is not the skin's is clothing, whatever the parser says.
    veto = ramps(fast_blur(odds, 1.5), 16, 30) * (
        1 - face_zones(cast.people, View.over(grid.extent, odds.shape))
    )
    clothes = clothes * resize(odds, skin.shape) + 3 * skin * resize(veto, skin.shape)
    return np.asarray((skin - clothes) / (skin + clothes + 0.01))


def _colours(grid: View, tones: Array, cast: Cast, part: int) -> Array:
    people = tuple(person for person in cast.people if part in person.paints)
    colours = np.array([person.colour(part, cast.white) for person in people], np.float32)
    if len(people) < 2:
        # A region too small to be measured is a few pixels, and gets the colour of a line.
        return np.asarray(colours[0] if people else np.full(3, 0.25 * cast.white, np.float32))
    size = grid.size[0] // 4, grid.size[1] // 4
    small = np.dstack([fast_blur(resize(plane, size), 1.0) for plane in tones])
    return np.tensordot(ownership(people, View.over(grid.extent, size), small, part), colours, (0, 0))


def _clothes(
    body: Array, clothes: Array, where: Array, shadow: Array, tones: Array, cast: Cast, unit: float
) -> Material:
    paints, window = cast.clothes, window_of(where, 6)
    if not paints or window is None:
        return Material(Patch(), np.zeros(3), Patch())
    top, left = window[0].start, window[1].start
    shares = channel.memberships(
        paints,
        tones[:, window[0], window[1]],
        ramps(clothes[window], 0.6, 0.95) ** 2 + 1e-3,
        max(0.024 * unit, 0.75),
    )
    overlays, below, best = [], shares[0], shares.max(0)
    for paint, share in zip(paints[1:], shares[1:], strict=True):
        patch = Patch.edge(share - below, where[window] & (share == best))
        overlays.append(
            (replace(patch, left=patch.left + left, top=patch.top + top), material_colour(paint, cast.white))
        )
        below = np.maximum(below, share)
    # Under the skin the clothes end, so that they can't show along its outline.
    reach = fast_blur(cv.dilate(where.astype(np.float32), _NEIGHBOURS, iterations=2)[window], 1.0) - 0.5
    edge = Patch(left, top, np.minimum(distance(body[window]), 6 * reach))
    return Material(edge, material_colour(paints[0], cast.white), Patch.edge(shadow, where), tuple(overlays))


def _stubble(beard: Array, skin: Array, brightness: Array, unit: float) -> Patch:
    """Wherever the parser sees facial hair, and denser where that is darker than the skin nearby."""
    if (window := window_of(beard > FAINT_BEARD[1], round(0.7 * unit) + 3)) is None:
        return Patch()
    zone, brightness = ramps(fast_blur(beard[window], 0.05 * unit + 0.3), 0.03, 0.6), brightness[window]
    darker = blur_within(brightness, skin[window] ** 4 + 1e-4, 0.3 * unit + 0.5) - brightness
    density = zone * (0.4 + 0.6 * ramps(blur_within(darker, zone, 0.06 * unit + 0.5), 0.1, 0.55))
    return Patch(window[1].start, window[0].start, density)


def _lenses(glasses: Array, brightness: Array, cast: Cast, unit: float) -> tuple[Patch, Patch]:
    """For a face without drawn features: the glasses' outline, and what is much darker than skin."""
    skins = [tones_of(one.paints[SKIN].filmed)[0] for one in cast.people if SKIN in one.paints]
    if not skins or glasses.max() < 0.5:
        return Patch(), Patch()
    dark = blur_within(float(min(skins)) - 0.5 - brightness, glasses, max(0.6 * unit, 1.0))
    return Patch.edge(glasses - 0.5), Patch.edge(np.minimum(glasses - 0.5, dark))
