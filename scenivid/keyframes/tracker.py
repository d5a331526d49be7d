"""Tracks a keyframe, and the drawings that complete it, from one station to the next.

The keyframe's correspondences (the anchor) are tracked everywhere, even where something else is shown. At
each station they are smoothed and then registered against the keyframe itself, so errors don't accumulate,
and the keyframe returns wherever the source looks like it again.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.imaging.planes import Plane, cv
from scenivid.keyframes.camera import camera_offsets
from scenivid.keyframes.rendering.correspondences import (
    Correspondences,
    Mask,
    compose,
    flow,
    identity_map,
    inside,
    keys_of,
    sample_exemplars,
    sampled,
    unlike,
)
from scenivid.keyframes.rendering.figure import with_figure
from scenivid.keyframes.rendering.flow import (
    SURROUNDINGS,
    backdrop,
    fill_flat_areas,
    mean_around,
    settled,
    texture_confidence,
)
from scenivid.keyframes.rendering.redraw import changed, widened
from scenivid.motion.dis import Dis, Effort
from scenivid.pixels import Bitmap

_ALIKE = 26.0, 0.24
"""Differences of values, of 255, and of shapes, 0 to 1, up to which a pixel still shows what was painted."""
_DRAWN = 26.0, 0.16
"""The same for what was drawn, which is cheap to draw again."""
_SAME = 16.0, 0.18
"""The same for the keyframe to return, or to be recognised in another shot."""
_AROUND, _FAINT = 4.0, 4.0
"""Standard deviation of the blur over differences of shapes, in pixels; strength of shapes that hardly
show."""
_STRETCHED = 5.0
"""Largest factor by which the area of paint may grow or shrink."""
_AREA = 19
"""Side, in pixels, of the smallest area that gets a drawing; smaller ones are redrawn in each frame."""
_LITTLE = 0.03
"""Share of a frame up to which drawings just follow the flow, which saves a third of the time."""
_SMOOTH = 1.5
"""Standard deviation of the blur over corrections, in pixels."""
_RIPPLES = 4.0, 3.0
"""Standard deviation of the blur that removes ripples from the anchor, and their largest height, in
pixels."""
_MISMATCH = 14.0
"""Difference of values at which a correspondence has lost most of its weight."""
_SMOOTHER = 1.0
"""Difference of values by which the smoothed anchor may match worse and still be preferred."""
_GAIN = 0.5
"""Difference of values that a correction must remove; less would only fit the noise."""
_CRUMPLED = 10.0
"""Distance in pixels from its surroundings' shift beyond which a changed area is a separate object."""
_DAMPING = 6.0
"""Squared slope of brightness, in values per pixel, below which sub-pixel corrections fade out."""
_CLEAR = 0.95
"""How surely the motion of a pixel must be visible for it to tell the camera's."""
_WORSE, _NOISE = (1.25, 1.6), 2.0
"""Ratio of the error with the camera's motion to that with a pixel's own, up to which the first is taken and
from which the second is; and the difference of values that noise causes."""


@dataclass(frozen=True, eq=False)
class Tracked:
    """The state of tracking at one station."""

    picture: Bitmap
    places: Correspondences
    """Where each pixel takes its paint."""
    holds: Mask
    """Where that paint shows what the frame shows."""
    anchor: Correspondences | None
    """Where each pixel lies in the keyframe; None if only drawings are tracked."""


class Tracker:
    """All images have the size of stations."""

    def __init__(
        self, keyframes: Sequence[Bitmap], strokes: Sequence[Mask], figures: Sequence[Bitmap]
    ) -> None:
        """Track keyframes, given by their sources.

        Args:
            strokes: where each has covering strokes, which no drawing may replace.
            figures: those of each if they are transparent; else empty.
        """
        self._search, self._strokes, self._figures = Dis(Effort.BRISK), strokes, figures
        self.sources = dict(enumerate(keyframes))
        """The source of each keyframe and, under higher numbers, of the drawings in use."""

    def at(self, number: int) -> Tracked:
        """The state at a keyframe or a drawing."""
        places = identity_map(self.sources[number].shape[:2], number)
        return Tracked(
            self.sources[number], places, places.own, places if number < len(self._strokes) else None
        )

    def found_in(self, picture: Bitmap, number: int) -> Tracked:
        """The state at a frame of another shot, which may resemble a keyframe."""
        anchor = compose(
            identity_map(picture.shape[:2], number), flow(self._search, picture, self.sources[number])
        )
        return Tracked(picture, anchor, self._match(picture, anchor).within(*_SAME), anchor)

    def step(self, last: Tracked, picture: Bitmap) -> Tracked:
        """The state at a frame that is close to the last one."""
        sure = texture_confidence(picture)
        way = settled(fill_flat_areas(flow(self._search, picture, last.picture), sure), sure)
        places = compose(last.places, way)
        drawn = places.key >= len(self._strokes)
        holds = np.zeros_like(drawn)
        if drawn.mean() > _LITTLE:
            places = self._with_camera(picture, self._registered(picture, places, sure), sure)
        if drawn.any():
            holds = self._match(picture, places).within(*_DRAWN)
        if last.anchor is None:
            return Tracked(picture, places, holds, None)
        anchor = self._anchored(picture, compose(last.anchor, way), sure)
        number = int(anchor.key[0, 0])
        if self._figures:
            anchor.shift[:] = with_figure(
                anchor.shift, picture, self.sources[number], self._figures[number], sure
            )
        anchor.shift[:, backdrop(anchor.shift, sure)] = 0
        match = self._match(picture, anchor)
        strokes = sampled(self._strokes[number].view(np.uint8), anchor.shift, cv2.INTER_NEAREST)
        kept = (strokes > 0) & match.within(_ALIKE[0], 1)
        drawn = large(drawn & ~large(match.within(*_SAME)) & match.usable) | (drawn & ~match.usable)
        drawn &= ~kept
        holds = np.where(drawn, holds, kept | match.within(*_ALIKE))
        return Tracked(picture, anchor.where(drawn, places), holds, anchor)

    def _smoothed(self, picture: Bitmap, anchor: Correspondences, sure: Plane) -> Correspondences:
        """The anchor without ripples, and continued from its surroundings where it doesn't match."""
        within = inside(anchor.shift)
        trust = np.exp(-np.square(unlike(picture, sample_exemplars(self.sources, anchor)) / _MISMATCH))
        if (trust * within).mean() < 0.05:
            return anchor
        ripples = anchor.shift - np.stack([_blurred(part, _RIPPLES[0]) for part in anchor.shift])
        shift = anchor.shift - ripples * (np.abs(ripples).max(axis=0) < _RIPPLES[1])
        lost = np.clip(1.5 - 3 * trust, 0, 1) * within
        shift += lost * (mean_around(shift, trust**2 * within * (sure + np.float32(0.1))) - shift)
        return Correspondences(shift, anchor.key, anchor.own)

    def _registered(self, picture: Bitmap, places: Correspondences, sure: Plane) -> Correspondences:
        """Places corrected by the flow to the sources as they look through them, wherever that helps."""
        seen = sample_exemplars(self.sources, places)
        off = [cv2.GaussianBlur(part * sure, (0, 0), _SMOOTH) for part in flow(self._search, picture, seen)]
        other = compose(places, np.stack(off))
        better = unlike(picture, sample_exemplars(self.sources, other)) < unlike(picture, seen) - _GAIN
        return places.where(better & (places.key == other.key), other)

    def _anchored(self, picture: Bitmap, anchor: Correspondences, sure: Plane) -> Correspondences:
        """The anchor of the last station, moved here, without the errors that it has gathered."""
        fresh = self._registered(picture, self._smoothed(picture, anchor, sure), sure)
        lead = unlike(picture, sample_exemplars(self.sources, anchor)) - unlike(
            picture, sample_exemplars(self.sources, fresh)
        )
        anchor = anchor.where(cv2.blur(lead, (9, 9)) > -_SMOOTHER, fresh)
        # The flow crumples an open eye to make it look shut. Such areas follow their surroundings.
        change = widened(changed(picture, sample_exemplars(self.sources, anchor)), 9) / np.float32(255)
        around = mean_around(anchor.shift, (change == 0) * (sure + np.float32(0.1))) - anchor.shift
        anchor.shift[:] += around * (change * (np.abs(around).max(axis=0) < _CRUMPLED))
        for _ in range(2):
            anchor = compose(
                anchor,
                _subpixel(
                    picture, sample_exemplars(self.sources, anchor), np.subtract(1, change, dtype=np.float32)
                ),
            )
        return self._with_camera(picture, anchor, sure)

    def _with_camera(self, picture: Bitmap, places: Correspondences, sure: Plane) -> Correspondences:
        """Places that move with the camera wherever that explains the frame equally well.

        Otherwise the errors of single pixels add up from frame to frame and bend strokes.
        """
        still = places.shift.copy()
        for number in keys_of(places):
            mine = places.key == number
            if (way := camera_offsets(places.shift, mine & (sure > _CLEAR))) is not None:
                np.copyto(still, way, where=mine)
        weight = np.square(np.square(sure)) + np.float32(1e-3)  # edges tell more than noise
        error, other = (
            _blurred(
                weight * (unlike(picture, sample_exemplars(self.sources, one), 3) + _NOISE), SURROUNDINGS
            )
            for one in (places, Correspondences(still, places.key, places.own))
        )
        least, most = _WORSE
        share = np.clip((most - other / error) / (most - least), 0, 1)
        return Correspondences(places.shift + share * (still - places.shift), places.key, places.own)

    def _match(self, picture: Bitmap, places: Correspondences) -> _Match:
        seen = sample_exemplars(self.sources, places)
        usable = inside(places.shift) & ~_distorted(places)
        return _Match(unlike(_soft(picture), _soft(seen)), _shapes_apart(picture, seen), usable)


def large(mask: Mask) -> Mask:
    """The areas of a mask that are large enough for a drawing."""
    return np.asarray(
        cv2.morphologyEx(mask.view(np.uint8), cv2.MORPH_OPEN, np.ones((_AREA, _AREA), np.uint8)) > 0
    )


@dataclass(frozen=True, eq=False)
class _Match:
    """How a frame differs from the sources of its paint, at each pixel."""

    values: Plane
    shapes: Plane
    usable: Mask
    """Where the paint lies within its image and isn't distorted."""

    def within(self, values: float, shapes: float) -> Mask:
        return np.asarray(self.usable & (self.values < values) & (self.shapes < shapes))


def _subpixel(picture: Bitmap, seen: Bitmap, weight: Plane) -> Plane:
    """Flow of less than a pixel between nearly equal images, [2, h, w]: one step of Lucas & Kanade (1981)."""
    now, then = (
        cv2.GaussianBlur(cv2.cvtColor(one, cv2.COLOR_RGB2GRAY).astype(np.float32), (5, 5), 0)
        for one in (picture, seen)
    )
    along, down = (cv2.Sobel(then, -1, *way, scale=1 / 8) for way in ((1, 0), (0, 1)))
    apart = now - then
    apart -= cv2.blur(apart, (15, 15))  # lighting
    pairs = (along, along), (down, down), (along, down), (along, apart), (down, apart)
    xx, yy, xy, xt, yt = (cv2.blur(cv2.blur(one * other * weight, (7, 7)), (7, 7)) for one, other in pairs)
    xx, yy = xx + _DAMPING, yy + _DAMPING
    return np.asarray(np.clip(np.stack([yy * xt - xy * yt, xx * yt - xy * xt]) / (xx * yy - xy * xy), -1, 1))


def _shapes_apart(one: Bitmap, other: Bitmap) -> Plane:
    """How different light and dark shapes around each pixel are, however strong: 0 to 1."""
    first, second = (_shapes(side) for side in (one, other))
    apart = _blurred(np.abs(first - second), _AROUND)
    strong = _blurred(np.abs(first) + np.abs(second), _AROUND)
    return np.asarray(apart / (strong + _FAINT))


def _shapes(picture: Bitmap) -> Plane:
    light = cv.GaussianBlur(cv2.cvtColor(picture, cv2.COLOR_RGB2GRAY).astype(np.float32), (0, 0), 1.0)
    return np.asarray(light - _blurred(light, 5.0))


def _blurred(plane: Plane, sigma: float) -> Plane:
    """Nearly a Gaussian blur, from two box filters whose cost doesn't grow with their size."""
    side = 2 * round(1.22 * sigma) + 1
    return np.asarray(cv2.blur(cv2.blur(plane, (side, side)), (side, side)), np.float32)


def _soft(picture: Bitmap) -> Bitmap:
    return np.asarray(cv2.GaussianBlur(picture, (0, 0), 2.0), np.uint8)


def _distorted(places: Correspondences) -> Mask:
    """Where paint is stretched or pressed together too much to look like strokes."""
    # Two paintings that meet say nothing of each other.
    meeting = cv2.morphologyEx(places.key, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8)) > 0
    along, across, down, below = (
        _blurred(cv.Sobel(part, -1, *way, scale=1 / 8) * ~meeting, 3.0)
        for part in places.shift
        for way in ((1, 0), (0, 1))
    )
    area = np.abs((1 + along) * (1 + below) - across * down)
    return np.asarray((area > _STRETCHED) | (area < 1 / _STRETCHED))
