"""Finds what covers a face, such as a sticker, a caption, lipstick, a mask, a hand or a microphone.

The models of colours and of beards have seen few of these, so they get the face with its cover painted out.
Lengths are in head units, areas in their squares, and colours in the units of `Head.relative`.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.imaging.filters import masked_mean, median, square_kernel
from scenivid.imaging.geometry import Array, View, compose, invert, lerp, warp_affine
from scenivid.imaging.planes import cv
from scenivid.imaging.windows import find_window
from scenivid.perception.faces.head import Head, measure_difference
from scenivid.perception.faces.make_up import measure_tint
from scenivid.perception.people_parser import (
    BROW,
    CLOTHES,
    EYE,
    FACE,
    FACIAL_HAIR,
    GLASSES,
    HAIR,
    HAT,
    OBJECT,
    SKIN,
)

_LIKELY = 0.5  # the parser's probability
_RIM = 0.15  # within the face's outline, where the mesh and the parser often disagree
_LEAST_AREA = 0.05  # of a patch of colour on the skin; a nostril and a glint are smaller
_LEAST_THING = 0.12  # the same for what the parser finds
_INK = 0.88  # the red and green of a caption; glints that pass for one are darker
_INKED = 0.08  # the share of its line that has them
_TINTED = 0.35  # a `measure_tint` that skin doesn't have
_LIPSTICK = 0.6  # the same for lips
_PAINTED_LIPS = 0.25  # the share of the mouth that has it
_ON_LIPS = 0.55  # the share of a patch on the mouth from which it is lipstick
_FLAT = 0.1  # the range of colours among neighbouring pixels of a graphic
_STEP = 0.25  # its least difference from the skin and from its surroundings
_SHEER = 0.7  # the latter divided by the former; a highlight has a halo
_RING_PX = (1, 3)  # the distances from a patch between which those are measured
_MOST = 0.7  # the share of them that must differ
_SHARP_EDGE = 0.35  # their tint divided by the patch's
_PROFILE = 0.7  # the yaw in radians from which the outline includes an ear or the neck
_SPILL = 0.06  # by which blur and compression spread a cover's colour
_FILL_SIGMA = 0.12
_SAMPLE_STEP = 7  # every seventh pixel is enough for a median


@dataclass(frozen=True, eq=False)
class Cover:
    """What hides the skin of one head. Hair, a beard and glasses belong to the head."""

    head: Head
    plane: Array
    """1 on it, on the head's grid."""
    things: Array
    """The same without lipstick, which hides no feature."""

    @classmethod
    def find(cls, head: Head) -> Cover:
        grid, face = head.grid, head.face
        outline = grid.zone(face.outline) > 0.5
        planes = np.zeros((2, *outline.shape), np.uint8)
        window = find_window(outline, _RING_PX[1])
        inside = outline[window]
        is_face = inside & (head.plane(FACE)[window] > _LIKELY)
        if not is_face.any():
            return cls(head, *planes.astype(np.float32))
        # A large cover shifts `Head.skin`, but not the median.
        usual = median(head.relative[window][is_face][::_SAMPLE_STEP])
        relative = head.relative[window] - usual
        tint = measure_tint(relative, usual - head.white)
        core = cv.erode(inside.view(np.uint8), square_kernel(_RIM * grid.unit)) > 0
        lips = head.lip_zone[window] > 0.5
        is_bald = head.plane(HAIR, FACIAL_HAIR, HAT, GLASSES)[window] < _LIKELY
        skin = core & is_bald & ~lips
        least_px = _LEAST_AREA * grid.unit**2

        lettering = inside & (head.thin_objects[window] > 0)
        is_ink = np.minimum(head.source[..., 0], head.source[..., 1])[window] > _INK
        patches = [one for one in _list_patches(lettering, core, least_px) if is_ink[one].mean() > _INKED]
        if (overlaid := inside & head.find_overlays(head.view)[window]).any():
            patches.append(overlaid)
        patches += _find_tinted(tint, inside, skin, least_px)
        is_plain = inside & is_bald & (head.plane(EYE, BROW)[window] < _LIKELY)
        patches += _find_flat(relative, is_plain, skin, least_px)
        if abs(face.yaw) < _PROFILE:
            is_thing = inside & (head.plane(SKIN, CLOTHES, OBJECT)[window] > _LIKELY)
            patches += _list_patches(is_thing, core, _LEAST_THING * grid.unit**2)
        lipstick = lips & (tint > _LIPSTICK)
        if lipstick.sum() > _PAINTED_LIPS * lips.sum():
            patches.append(lipstick)
        for patch in patches:
            planes[0][window] |= patch
            planes[1][window] |= patch & (lips[patch].mean() < _ON_LIPS)
        spill = square_kernel(_SPILL * grid.unit)
        return cls(head, *(cv.dilate(plane, spill).astype(np.float32) for plane in planes))

    @property
    def share(self) -> float:
        """Of the face."""
        return float(self.head.at(self.plane, self.head.probes).mean())

    def hides(self, points: Array) -> Array:
        """1 for each point in head coordinates that lies behind one of its `things`."""
        return self.head.at(self.things, points)

    def on(self, view: View) -> Array:
        """`plane` on a grid of the frame."""
        return self._warp(self.plane, view, cv2.BORDER_CONSTANT)

    def paint_out(self, crop: Array, view: View) -> Array:
        """Replace it with the face around it, in RGB that `view` has read from the frame."""
        head = self.head
        if not self.plane.any():
            return crop
        bare = (head.plane(FACE, FACIAL_HAIR) > _LIKELY) * (1 - self.plane)
        fill = masked_mean(head.source, bare, _FILL_SIGMA * head.grid.unit)
        return lerp(crop, self._warp(fill, view, cv2.BORDER_REPLICATE), self.on(view)[..., None])

    def _warp(self, image: Array, view: View, border: int) -> Array:
        return warp_affine(image, compose(invert(self.head.view.matrix), view.matrix), view.size, border)


def _list_patches(mask: Array, region: Array, least_px: float) -> Iterator[Array]:
    """The connected parts of a boolean mask that have enough pixels within a region, as such masks."""
    if np.count_nonzero(mask & region) >= least_px:
        _, patches = cv.connectedComponents(mask.view(np.uint8))
        for index in np.flatnonzero(np.bincount(patches[mask & region]) >= least_px):
            yield patches == index


def _find_tinted(tint: Array, inside: Array, skin: Array, least_px: float) -> Iterator[Array]:
    """The patches whose hue is no skin's. A thing ends sharply, while coloured light fades."""
    for patch in _list_patches(inside & (tint > _TINTED), skin, least_px):
        ring = tint[_surround(patch) & inside]
        if ring.size and np.quantile(ring, _MOST) < _SHARP_EDGE * np.median(tint[patch]):
            yield patch


def _find_flat(relative: Array, inside: Array, skin: Array, least_px: float) -> Iterator[Array]:
    """The patches of one colour, even of white or black, that differ from the skin and from all around."""
    is_flat = _measure_size(cv.morphologyEx(relative, cv2.MORPH_GRADIENT, square_kernel(1))) < _FLAT
    for patch in _list_patches(inside & is_flat & (_measure_size(relative) > _STEP), skin, least_px):
        whole = cv.dilate(patch.view(np.uint8), square_kernel(1)) > 0
        colour = relative[patch].mean(0)
        steps = np.linalg.norm(relative[_surround(whole) & inside] - colour, axis=1)
        if steps.size and np.quantile(steps, 1 - _MOST) > max(_STEP, _SHEER * np.linalg.norm(colour)):
            yield whole


def _measure_size(relative: Array) -> Array:
    return measure_difference(relative, np.ones(3))


def _surround(patch: Array) -> Array:
    near, far = (cv.dilate(patch.view(np.uint8), square_kernel(radius)) for radius in _RING_PX)
    return np.asarray(far > near)
