"""Redraws the opaque strokes that lie on a face, in plain colours. No pixel of the source is copied.

An ink is a frequent colour under the matte, and a patch is a connected area of it. An opaque patch is even,
and ends sharply all round. Skin doesn't, and neither does a layer through which a face shows. Lashes, teeth
and lips may, so their colours must be confirmed away from the features. A sticker, such as an emoji, is
vivid and has a smooth gradient. What lies within it needs no confirmation.

Colours are in 8-bit levels.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.colour import RGB_MATRIX, conversions
from scenivid.imaging.filters import masked_mean, median, square_kernel
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.windows import find_window
from scenivid.stages.overlays.origins import Window

Mask = NDArray[np.bool_]
_MOST_INKS = 8
_BIN = 16
"""The side of the cells in which colours are counted."""
_LEAST_AREA = 2.0
"""Of an ink, in squares of an edge's reach."""
TO_COLOURS = conversions(RGB_MATRIX)[0] * np.array([[1], [0.7], [0.7]])
"""From RGB to luma and chroma. Chroma counts less, since video stores that of thin strokes less exactly."""
_TOLERANCE = 14
_VIVID_TOLERANCE = 22
_BLACK_TOLERANCE = 7
"""The difference from an ink within a patch. Black letters must be told from lashes and dark skin."""
_STEP = 18
"""By which that difference rises within the reach of a sharp edge."""
_SHARP = 0.75
"""The share of a patch's border that must have such an edge."""
_THICK = 0.4
"""The share of a patch that is away from its edges, from which it must be even."""
_EVEN = (0.95, 4.0)
"""A share of those pixels, and the most by which their luma may differ from the patch's."""
_CONFIRMING = 0.2
"""The share of an ink that must lie away from the features."""
_PURE = 0.65
"""The share of it that must be within half of the tolerance."""
_SIMILAR = 1.5
"""The difference up to which a colour is similar to an ink, in tolerances."""
_MOST_SIMILAR = 0.5
"""The area of similar colours elsewhere on the features, divided by its own, that makes it the face's."""
_SOLID = 0.6
"""The share of its hull that a sticker or a box fills, and of the surroundings of letters their outline."""
_LETTER_WIDTH = 8
"""In reaches of an edge."""
_OTHER_HUE = 0.09
"""A difference in a channel's share of the sum of R, G and B."""
_LIPS = 0.13
"""The share of the features' area that red lips never reach."""

# The spread between the largest and the smallest of R, G and B.
_GREY = 12
_COLOURED = 70
_VIVID = 135
_YELLOW = 0.85
_RED = 0.42
"""Green divided by red. Skin lies between the two."""
_ORANGE = 0.2
"""Blue divided by red, below which a warm colour is no skin."""
_BLACK = 20
_DARK = 100
"""The brightest channel of a black ink, and of the eyes and the mouth of an emoji."""
_WHITE = 222
"""Teeth and the whites of eyes are darker."""


@dataclass(frozen=True, eq=False)
class Strokes:
    """What lies in front of a face."""

    rgb: Plane
    """[h, w, 3]."""
    opacity: Plane


@dataclass(frozen=True, eq=False)
class FaceRegion:
    """A part of the source with overlays on a face."""

    rgb: Plane
    """[h, w, 3]."""
    matte: Mask
    """Where there may be overlays."""
    features: Mask
    """Where there may be eyes, brows, nostrils and lips."""
    reach: int
    """The distance in pixels within which a sharp edge is complete."""


@dataclass(frozen=True, eq=False)
class _Ink:
    rgb: Plane
    differences: Plane
    """Of each pixel of the region from it."""

    @property
    def tolerance(self) -> float:
        if self.rgb.max() < _BLACK:
            return _BLACK_TOLERANCE
        return _VIVID_TOLERANCE if np.ptp(self.rgb) > _VIVID else _TOLERANCE

    @cached_property
    def pixels(self) -> Mask:
        return self.differences < self.tolerance


@dataclass(frozen=True, eq=False)
class _Patch:
    window: Window
    pixels: Mask
    """Within the window."""
    rgb: Plane
    """One colour, or one for each pixel of the window."""
    is_thick: bool = False

    @property
    def area(self) -> int:
        return int(np.count_nonzero(self.pixels))

    def count(self, mask: Mask) -> int:
        """The number of its pixels that a mask of the region has."""
        return int(np.count_nonzero(mask[self.window] & self.pixels))


def find_strokes(region: FaceRegion) -> Strokes:
    """Find the opaque strokes of a region."""
    stickers = list(_find_stickers(region))
    is_free = ~_map_patches(stickers, region)
    rest = replace(region, matte=region.matte & is_free, features=region.features & is_free)
    inks = {ink: _find_patches(rest, ink) for ink in _find_inks(rest)}
    patches = [one for ink, own in inks.items() for one in _confirm(rest, ink, own)]
    letters = _map_patches([one for one in patches if not one.is_thick], region)
    enclosed = _map_hulls([*stickers, *patches], region)
    for ink in (ink for ink in inks if not _may_be_skin(ink.rgb)):
        unconfirmed = [one for one in inks[ink] if one not in patches]
        patches += [one for one in unconfirmed if one.count(enclosed) > _SOLID * one.area]
        patches += _find_outline(rest, ink, letters)
    patches += stickers
    patches += _fill_dark(region, _map_hulls(stickers, region) & ~_map_patches(patches, region))
    return _paint(patches, region)


def _find_stickers(region: FaceRegion) -> Iterator[_Patch]:
    red, green, blue = cv.split(region.rgb)
    is_vivid = cv.max(cv.max(red, green), blue) - cv.min(cv.min(red, green), blue) > _VIVID
    bodies = shrink(is_vivid & region.matte, 2 * region.reach)
    count, labels = cv.connectedComponents(bodies.view(np.uint8))
    for label in range(1, count):
        window = find_window(labels == label, 4 * region.reach)
        body, rgb = labels[window] == label, region.rgb[window]
        colour = rgb[body].mean(0)
        pixels = grow(body, 3 * region.reach) & is_vivid[window]
        if _may_be_skin(colour) or (_is_red(colour) and pixels.sum() < _LIPS * region.features.sum()):
            continue
        fine, coarse = (masked_mean(rgb, body.astype(np.float32), step * region.reach) for step in (1, 3))
        around = rgb[grow(pixels, region.reach) & ~pixels]
        if _is_even(rgb[body] - fine[body]) and _has_own_hue(colour, around):
            yield _Patch(window, pixels, coarse, is_thick=True)


def _find_inks(region: FaceRegion) -> Iterator[_Ink]:
    """The most frequent colours first."""
    colours, pixels = region.rgb.reshape(-1, 3), np.flatnonzero(region.matte)
    cells = (colours.take(pixels, 0) / _BIN).astype(np.intp) @ _BIN ** np.arange(3)
    for _ in range(_MOST_INKS):
        counts = np.bincount(cells, minlength=1)
        if counts.max() < _LEAST_AREA * region.reach**2:
            return
        colour = median(colours[pixels[cells == counts.argmax()]])
        row = np.tile(colour, (region.rgb.shape[1], 1))  # broadcasting over three channels is slow
        ink = _Ink(colour, _measure_size(region.rgb - row))
        yield ink
        is_other = ink.differences.take(pixels) > 2 * ink.tolerance
        pixels, cells = pixels[is_other], cells[is_other]


def _find_patches(region: FaceRegion, ink: _Ink) -> list[_Patch]:
    """The opaque patches of an ink."""
    reach, has_ink = region.reach, ink.pixels & region.matte
    count, labels, boxes, _ = cv.connectedComponentsWithStats(has_ink.view(np.uint8))
    is_sharp = cv.dilate(ink.differences, square_kernel(reach)) > ink.tolerance + _STEP
    border = has_ink & ~shrink(has_ink, 1)
    interior = shrink(has_ink, reach)
    masks = border & is_sharp, border, interior
    sharp, whole, inner = (np.bincount(labels[mask], minlength=count) for mask in masks)
    patches = []
    for label in np.flatnonzero(sharp > _SHARP * whole):
        left, top, width, height, area = boxes[label].tolist()
        window = np.s_[
            max(top - reach, 0) : top + height + reach, max(left - reach, 0) : left + width + reach
        ]
        pixels, rgb = labels[window] == label, region.rgb[window]
        colour = median(rgb[pixels])
        is_thick = int(inner[label]) >= _THICK * area
        if not is_thick or _is_even(rgb[pixels & interior[window]] - colour):
            patches.append(_Patch(window, pixels, colour, is_thick))
    return patches


def _confirm(region: FaceRegion, ink: _Ink, patches: list[_Patch]) -> list[_Patch]:
    """The patches of an ink, unless they may be parts of the face."""
    found = _map_patches(patches, region)
    similar = region.features & (ink.differences < _SIMILAR * ink.tolerance) & ~grow(found, region.reach)
    if similar.sum() > _MOST_SIMILAR * np.sum(found & region.features):
        patches = [one for one in patches if not one.count(region.features)]
        found = _map_patches(patches, region)
        region = replace(region, matte=region.matte & ~region.features)
    if _is_unnatural(ink.rgb) or not patches:
        return patches
    # A band of a steep gradient has sharp edges too, but its colours don't gather at the ink.
    is_pure = np.mean(ink.differences[found] < ink.tolerance / 2) > _PURE
    if _may_be_skin(ink.rgb) or not is_pure or np.mean(~region.features[found]) < _CONFIRMING:
        return []
    # A letter that touches a shadow of its colour doesn't end sharply.
    others = ink.pixels & region.matte & ~found & grow(found, _LETTER_WIDTH * region.reach)
    others = grow(shrink(others, 1), 1)
    return [*patches, _Patch(np.s_[:, :], others, ink.rgb)]


def _find_outline(region: FaceRegion, ink: _Ink, letters: Mask) -> list[_Patch]:
    """The dark outline of letters. It may touch lashes or hair of its colour, so it is no patch."""
    if ink.rgb.max() > _TOLERANCE + _STEP or not letters.any():
        return []
    is_dark = ink.differences < _TOLERANCE + _STEP
    near, far = (measure_surroundings(is_dark, letters, step * region.reach) for step in (1, 3))
    if near < _SOLID or far > _SOLID:
        return []
    pixels = (ink.differences < _TOLERANCE) & region.matte & grow(letters, 2 * region.reach)
    return [_Patch(np.s_[:, :], pixels, ink.rgb)]


def measure_surroundings(mask: Mask, letters: Mask, distance: int) -> float:
    """The share of a mask at a distance from some letters."""
    ring = grow(letters, distance) & ~grow(letters, distance - 1)
    return float(np.sum(ring & mask) / max(ring.sum(), 1))


def _fill_dark(region: FaceRegion, holes: Mask) -> Iterator[_Patch]:
    """Give one colour to each hole of a sticker that is mostly dark."""
    count, labels = cv.connectedComponents(shrink(holes, 1).view(np.uint8))
    for label in range(1, count):
        window = find_window(labels == label, 2 * region.reach)
        pixels = labels[window] == label
        colour = median(region.rgb[window][pixels])
        if colour.max() < _DARK:
            yield _Patch(window, grow(pixels, 1), colour)


def _map_hulls(patches: list[_Patch], region: FaceRegion) -> Mask:
    """The convex hulls of the stickers and boxes. A ring or a frame around a face is neither."""
    enclosed = np.zeros_like(region.matte)
    for one in (one for one in patches if one.is_thick):
        hull = np.zeros(one.pixels.shape, np.uint8)
        cv.fillConvexPoly(hull, cv.convexHull(cv.findNonZero(one.pixels.view(np.uint8))), 1, cv2.LINE_8)
        if one.count(region.features) >= _SOLID * replace(one, pixels=hull > 0).count(region.features):
            enclosed[one.window] |= hull > 0
    return enclosed


def _map_patches(patches: list[_Patch], region: FaceRegion) -> Mask:
    mask = np.zeros_like(region.matte)
    for one in patches:
        mask[one.window] |= one.pixels
    return mask


def _paint(patches: list[_Patch], region: FaceRegion) -> Strokes:
    """A pixel on an edge has the share of each patch that its colour shows, so two meet without a gap."""
    sums, opacity = np.zeros_like(region.rgb), np.zeros(region.matte.shape, np.float32)
    is_edge = ~_map_patches(patches, region)
    for one in patches:
        differences = _measure_size(region.rgb[one.window] - one.rgb)
        contrast = np.maximum(cv.dilate(differences, square_kernel(region.reach)), _TOLERANCE + _STEP)
        around = grow(one.pixels, region.reach) & is_edge[one.window]
        share = one.pixels + around * (1 - differences / contrast)
        sums[one.window] += share[..., None] * one.rgb
        opacity[one.window] += share
    sums /= np.maximum(opacity, 1e-6)[..., None]
    return Strokes(sums, np.minimum(opacity, 1))


def _may_be_skin(rgb: Plane) -> bool:
    red, green, blue = rgb
    has_its_hue = _RED * red <= green <= _YELLOW * red and blue >= _ORANGE * red
    return bool(red >= green and red - blue >= _GREY and (has_its_hue or np.ptp(rgb) <= _COLOURED))


def _is_red(rgb: Plane) -> bool:
    return bool(rgb[1] < _RED * rgb[0])


def _is_unnatural(rgb: Plane) -> bool:
    """Whether no part of a face has a colour."""
    is_coloured = np.ptp(rgb) > (_COLOURED if rgb[1] > _YELLOW * rgb[0] else _VIVID)
    return bool(rgb.min() >= _WHITE or (is_coloured and not _is_red(rgb) and not _may_be_skin(rgb)))


def _has_own_hue(colour: Plane, around: Plane) -> bool:
    """Whether a colour differs from most of its surroundings. A cheek in coloured light doesn't."""
    own, others = (one / (one.sum(-1, keepdims=True) + 1) for one in (colour, around))
    return bool(np.sum(np.abs(others - own).max(-1) > _OTHER_HUE) > _SOLID * len(around))


def _is_even(deviations: Plane) -> bool:
    share, limit = _EVEN
    return bool(np.quantile(np.abs(deviations @ TO_COLOURS[0]), share) < limit)


def _measure_size(differences: NDArray[Any]) -> Plane:
    """The size of differences in RGB, [..., 3]."""
    luma, blue, red = cv.split(np.abs(cv.transform(differences.reshape(1, -1, 3), TO_COLOURS)))
    return np.asarray(np.maximum(luma, np.maximum(blue, red))).reshape(differences.shape[:-1])


def grow(mask: Mask, radius: int) -> Mask:
    return np.asarray(cv.dilate(mask.view(np.uint8), square_kernel(radius)) > 0)


def shrink(mask: Mask, radius: int) -> Mask:
    return ~grow(~mask, radius)
