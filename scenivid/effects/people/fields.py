"""The continuous fields from which a figure is drawn. They are filtered in time before any threshold."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.effects.people.cast import (
    FAINT_BEARD,
    Cast,
    Person,
    face_zones,
    ownership,
    unlike_skin,
)
from scenivid.effects.people.geometry import Array, View, compose, invert, translation, warp_affine, window_of
from scenivid.effects.people.hair import hair_fields
from scenivid.effects.people.history import filter_into
from scenivid.effects.people.paints import FLOOR, PAINT_STEPS, Paint, centre_of, mix, tones_of
from scenivid.effects.people.parsing import Parts, PartsUpdate
from scenivid.effects.people.strokes import Direction, smooth_along, structure, tangents, valleys
from scenivid.imaging.filters import blur_within, fast_blur, gradient, ramp, ramps
from scenivid.imaging.planes import cv
from scenivid.imaging.resampling import resize
from scenivid.perception.people_parser import CLOTHES, FACIAL_HAIR, GLASSES, HAIR, HAT, SKIN

TONES = slice(0, 3)
"""`tones_of` the source without its fine texture."""
LINES, SHADOW, HAIR_SHAPE, BEARD_SHAPE, HAIR_SHADOW, HAIR_SHINE = range(3, 9)
"""Lines are drawn from 1 upwards, and the others from 0."""
_HAIR_UNIT = 40
"""Most pixels per head unit at which hair is analysed."""


def carry_fields(before: Array, update: PartsUpdate) -> Array:
    """The previous frame's fields, [9, h, w], moved onto this frame and into its light."""
    assert update.warp is not None
    fields = update.warp.carry(before)
    if update.exposure != 1:
        fields[0] = np.log(np.maximum(np.exp(fields[0]) - FLOOR, 0) * update.exposure + FLOOR)
    return fields


def plain_tones(raw: list[Array], unit: float) -> Array:
    """Tones without weave, pores and noise, but with edges, stripes and lettering: Lee's filter (1980)."""
    sigma = max(0.05 * unit, 1.6)
    tones = [fast_blur(plane, max(0.009 * unit, 0.5)) for plane in raw]
    for _ in range(2):
        means = [fast_blur(plane, sigma) for plane in tones]
        details = [plane - mean for plane, mean in zip(tones, means, strict=True)]
        contrast = fast_blur(
            np.sum([(one / step) ** 2 for one, step in zip(details, PAINT_STEPS, strict=True)], 0),
            0.7 * sigma,
        )
        kept = contrast**2 / (contrast**2 + 0.1**2)
        tones = [mean + kept * detail for mean, detail in zip(means, details, strict=True)]
    return np.array(tones)


def memberships(paints: tuple[Paint, ...], tones: Array, clothes: Array, sigma: float) -> Array:
    """How far each pixel belongs to each paint, [k, h, w]; all are near 0 away from the clothes."""
    places = tones / PAINT_STEPS[:, None, None]
    # The squared distances, apart from a term that all paints share.
    centres = np.array([centre_of(paint) for paint in paints])
    scores = np.tensordot(5 * centres, places, 1) - 2.5 * (centres**2).sum(1)[:, None, None]
    shares = np.exp(np.maximum(scores - scores.max(0), -20))
    # The pixels of an edge between two paints may resemble a third, so they count less.
    votes = clothes / (shares.sum(0) * (1 + (gradient(places[0]) / 0.2) ** 2))
    shares = np.array([fast_blur(share * votes, sigma) for share in shares])
    # The wide term settles specks between similar paints, and the mixed pixels along the silhouette.
    shares += np.array([0.8 * fast_blur(share, 4 * sigma + 1) for share in shares])
    return np.asarray(shares / (shares.sum(0) + 1e-4))


def measure_shapes(parts: Parts, cast: Cast, brightness: Array, tones: Array) -> Array:
    """The fields from `LINES` on, as one frame suggests them.

    Args:
        brightness: the first of `tones_of` the source.
        tones: `plain_tones`.
    """
    grid, probabilities = parts.grid, parts.probabilities
    unit = cast.people[0].unit / grid.scale
    skin, clothes = probabilities[SKIN], probabilities[CLOTHES] + probabilities[HAT]
    half = max(grid.size[0] // 2, 2), max(grid.size[1] // 2, 2)
    view = View.over(grid.extent, half)
    owners = ownership(cast.people, view)
    on_face = resize(face_zones(cast.people, view), grid.size)

    fine = fast_blur(brightness, max(0.012 * unit, 0.55))
    _, *terms = structure(resize(fine, half), 1.0, max(0.03 * unit, 1.0))
    folds = tangents(*(resize(term, grid.size) for term in terms))
    lines = _lines(fine, folds, max(0.05 * unit, 1.8), skin)
    # Broad creases, which the weave hides at full resolution.
    coarse = _lines(
        fast_blur(resize(brightness, half), 0.025 * unit + 0.3), tangents(*terms), max(0.06 * unit, 1.5), 0.0
    )
    coarse = cv.resize(coarse, grid.size[::-1], interpolation=cv2.INTER_CUBIC)
    ridge = ramps(coarse - cv.dilate(coarse, np.ones((5, 5), np.uint8)), -0.5, 0.0)
    lines = np.maximum(lines, np.minimum(coarse * ridge, 1.7) * clothes)

    # Where no features are drawn over a face, its own eyes, brows and lips remain as ink.
    darker = (
        resize(blur_within(resize(brightness, half), resize(skin, half), 0.1 * unit + 1), grid.size) - fine
    )
    lines += on_face * (skin + probabilities[GLASSES]) * (np.maximum(0.4 * lines + darker / 0.3, 0) - lines)

    shadow = _skin_shadow(
        cast, resize(skin, half), resize(tones[0], half), owners, resize(on_face, half), unit / 2
    )
    shadow = resize(shadow, grid.size) * skin
    if cast.clothes:
        small = np.array([resize(plane, half) for plane in tones])
        weight = ramps(resize(clothes, half), 0.5, 0.9)
        shares = memberships(cast.clothes, small, weight, 0.6)
        lit = np.tensordot(
            np.array([tones_of(paint.filmed)[0] for paint in cast.clothes], np.float32), shares, 1
        )
        darker = blur_within(
            (lit - small[0]).clip(-0.15, 0.35), weight * shares.max(0) ** 4, max(0.06 * unit, 1.2)
        )
        darker = smooth_along(
            darker, tangents(*(fast_blur(term, 0.05 * unit + 0.5) for term in terms)), 0.2 * unit
        )
        shadow += (resize(darker, grid.size) + 0.03 * np.minimum(coarse, 2) - 0.135) * clothes

    shapes = np.zeros((6, *grid.size), np.float32)
    shapes[0], shapes[1], shapes[2:] = np.minimum(lines, 3), shadow, -0.5
    for person, own in zip(cast.people, owners, strict=True):
        _add_hair(shapes, parts, person, resize(own, grid.size), brightness, tones)
    return shapes


def _lines(brightness: Array, folds: Direction, reach: float, skin: Array | float) -> Array:
    """Dark valleys, scaled so that those above 1 are worth a line."""
    depth = smooth_along(valleys(brightness, folds, reach), folds, 2.5 * reach)
    # Knitwear and prints have valleys everywhere; only those that stand out from their surroundings count.
    return np.asarray(np.maximum(depth, 0) / (0.024 + fast_blur(abs(depth), 4 * reach) * (1.5 - 0.8 * skin)))


def _skin_shadow(
    cast: Cast, skin: Array, brightness: Array, owners: Array, on_face: Array, unit: float
) -> Array:
    """Positive where skin is much darker than its lit side; on a face, only under a hard side light."""
    weight = ramps(skin, 0.6, 0.95)
    # Eyes and an open mouth are dark without being in shadow.
    features = on_face * ramps(blur_within(brightness, weight, 0.3 * unit + 0.8) - brightness, 0.1, 0.3)
    near = blur_within(brightness, weight, max(0.07 * unit, 0.8))
    wide = blur_within(brightness, weight * (1 - 0.95 * features), max(0.33 * unit, 0.8))
    levels = [tones_of(one.paints[SKIN].filmed)[0] if SKIN in one.paints else -9 for one in cast.people]
    lit = np.tensordot(np.array(levels, np.float32), owners, 1)
    body = 0.7 * lit + 0.3 * wide - near - 0.2
    return np.asarray(body + on_face * (lit - wide - 0.36 - body))


def _facial_hair(parts: Parts, person: Person, tones: Array, unit: float) -> Array:
    """Where facial hair is solid. The parser includes stubble, so a moustache is told from it by colour."""
    beard: Array = 1.25 * person.full_beard * parts.probabilities[FACIAL_HAIR]
    window = window_of(parts.probabilities[FACIAL_HAIR] > FAINT_BEARD[1], round(1.2 * unit))
    dense = ramp(person.beard_density, 0.25, 0.5) * (1 - person.full_beard)
    if window is None or not dense:
        return beard
    shift = translation(window[1].start, window[0].start)
    reflection = compose(invert(shift), compose(person.reflection(parts.grid), shift))

    def symmetric(plane: Array, share: float) -> Array:
        """From the smaller of a pixel and its mirror image to the larger. Shadows are not symmetric."""
        mirrored = warp_affine(plane, reflection, plane.shape)
        return mix(np.minimum(plane, mirrored), np.maximum(plane, mirrored), share)

    skin, hair = (parts.probabilities[part][window] for part in (SKIN, FACIAL_HAIR))
    zone = symmetric(fast_blur(np.sqrt(hair), 0.05 * unit + 0.3), 0.6) ** 2 * (skin + hair)
    paint, colours = person.paints[SKIN], np.dstack([plane[window] for plane in tones])
    axis = centre_of(person.paints[FACIAL_HAIR]) - centre_of(paint)
    along = unlike_skin(colours, skin, paint, unit) @ axis / (axis @ axis + 1e-3)
    along = symmetric(fast_blur(along.clip(0, 1), 0.025 * unit + 0.4), 0.4)
    # A highlight must not make a hole.
    along = cv.morphologyEx(along, cv2.MORPH_CLOSE, np.ones((2 * int(0.05 * unit) + 1,) * 2, np.uint8))
    x, y = person.coordinates(View(compose(parts.grid.matrix, shift), zone.shape))
    x -= person.mouth_x
    found = ramps(zone, *FAINT_BEARD) * ramps(along + 0.18 * zone, 0.5, 0.9)
    for radius in np.hypot(x / 0.95, (y - 1.0) / 0.42), np.hypot(x / 0.42, (y - 1.75) / 0.42):
        # A moustache or a goatee covers the middle of the face. Other specks are left to the stubble.
        shape = found * ramps(radius, 1.15, 0.95)
        area = np.count_nonzero((shape > 0.45) & (abs(x) < 0.4)) / unit**2
        beard[window] += dense * shape * ramp(area, 0.08, 0.12)
    return beard


def _add_hair(
    shapes: Array, parts: Parts, person: Person, own: Array, brightness: Array, tones: Array
) -> None:
    """Write one person's hair into the fields, at a resolution that depends on the size of the head."""
    hair, unit = parts.probabilities[HAIR], person.unit / parts.grid.scale
    beard = _facial_hair(parts, person, tones, unit)
    window = window_of((hair + beard) * own > 0.4, round(0.45 * unit) + 3)
    if window is None:
        return
    size = hair[window].shape
    small = (
        max(round(size[0] * min(_HAIR_UNIT / unit, 1)), 4),
        max(round(size[1] * min(_HAIR_UNIT / unit, 1)), 4),
    )
    corners = np.array([(window[1].start, window[0].start), (window[1].stop, window[0].stop)])
    view = View.over(parts.grid.to_frame(corners / parts.grid.size[::-1]) + 0.5, small)
    *classes, brightness = (
        resize(plane[window], small)
        for plane in (hair, beard, parts.probabilities[HAT], parts.person, brightness)
    )
    found = hair_fields(np.array(classes), brightness, *person.coordinates(view), person.unit / view.scale)
    *planes, lines = (cv.resize(plane, size[::-1], interpolation=cv2.INTER_CUBIC) for plane in found)
    filter_into(shapes[2:, window[0], window[1]], np.array(planes), own[window])
    covered = ramps(np.maximum(planes[0], planes[1]), -0.08, -0.02) * own[window]
    filter_into(shapes[:1, window[0], window[1]], lines[None], covered)
