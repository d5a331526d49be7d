"""Follows painted keyframes through one stretch of a video: from a keyframe to the next, or to a cut.

Where a large area appears that no keyframe shows, a slightly later frame is drawn in the keyframes' manner
and tracked like a keyframe, so that the new area doesn't flicker. Small areas are left to
`keyframes.rendering.redraw`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from scenivid.keyframes.frame import resize_image
from scenivid.keyframes.rendering.correspondences import (
    Correspondences,
    Mask,
    identity_map,
    inside,
    keys_of,
    sample_exemplars,
    sampled,
    unlike,
)
from scenivid.keyframes.rendering.figure import figures
from scenivid.keyframes.rendering.flow import texture_confidence
from scenivid.keyframes.rendering.redraw import COVERING, Exemplar, changed, widened
from scenivid.keyframes.rendering.storage import TrackedFrame, tracking_size
from scenivid.keyframes.stations import FrameSampler, SampledFrame
from scenivid.keyframes.synthesis import KeyframeSynthesizer
from scenivid.keyframes.tracker import Tracked, Tracker, large
from scenivid.pixels import Bitmap

_MET = 0.2
"""Share of a frame that another shot must show for a keyframe to be recognised in it."""
_NEW = 0.01
"""Share of a frame that must be new for a later frame to be drawn."""
_MUCH = 0.05
"""The same for the station itself to be drawn."""
_AHEAD = 5
"""Stations from the first that shows something new to the one that is drawn."""
_MARGIN = 13
"""Side, in pixels, of the square that is drawn around each pixel that takes paint from a drawing."""
_BETTER = 8.0
"""Difference of values by which one of two keyframes must match better to be shown out of turn."""
_FLAT = 0.2
"""Weight of flat areas in `TrackedFrame.unmatched`, compared with 1.2 for detailed ones."""


@dataclass(frozen=True)
class KeyframeInterval:
    """Consecutive stations of one shot. A keyframe belongs to the stretches on both of its sides."""

    stops: tuple[SampledFrame, ...]
    """In order of time."""
    begins_painted: bool
    ends_painted: bool


class IntervalPropagator:
    """Follows one stretch. Its `stations` must be read to the end before its `artworks`."""

    def __init__(self, film: FrameSampler, manner: KeyframeSynthesizer) -> None:
        """`manner`: that of the stretch's keyframes, in order of time; or of others, if it has none."""
        self._film, self._manner, self._count = film, manner, len(manner.artworks)
        guides = [one.guide for one in manner.artworks if one.guide is not None]
        self._size = size = tracking_size(*guides[0].shape[:2])
        self._alphas = [
            resize_image(one.paint[..., 3], size) for one in manner.artworks if one.paint.shape[2] == 4
        ]
        self._draws = not self._alphas or all(alpha.min() == 255 for alpha in self._alphas)
        """Whether there are drawings: what appears beside a transparent keyframe's paint stays
        transparent."""
        sources = [resize_image(np.ascontiguousarray(guide[..., :3]), size) for guide in guides]
        self._figures = [] if self._draws else [figures(alpha) for alpha in self._alphas]
        self._tracker = Tracker(sources, [_strokes(one, size) for one in manner.artworks], self._figures)
        self._drawings: dict[int, tuple[SampledFrame, Mask]] = {}
        """For each number after those of the keyframes: the frame to draw, and where it is used."""

    def stations(self, stretch: KeyframeInterval) -> Iterator[TrackedFrame]:
        """The stations, in any order."""
        stops = stretch.stops if stretch.begins_painted or not stretch.ends_painted else stretch.stops[::-1]
        painted = stretch.begins_painted or stretch.ends_painted
        first = self._tracker.at(0) if painted else self._recognised(stops[0])
        yield self._station(stops[0], first)
        both = stretch.begins_painted and stretch.ends_painted
        for stop, found in self._between(first, stops) if both else self._onwards(first, stops[1:]):
            yield self._station(stop, found)

    def artworks(self) -> Iterator[Exemplar]:
        """The keyframes, and then the drawings."""
        yield from self._manner.artworks
        height, width = self._manner.artworks[0].paint.shape[:2]
        for stop, used in self._drawings.values():
            where = cv2.dilate(used.view(np.uint8), np.ones((_MARGIN, _MARGIN), np.uint8)) > 0
            yield self._manner.drawn(
                resize_image(self._film.full_picture(stop), (height, width)), where & self._draws
            )

    def _recognised(self, stop: SampledFrame) -> Tracked:
        """The first station of a shot without a keyframe."""
        picture = self._film.picture(stop)
        found = (self._tracker.found_in(picture, number) for number in range(self._count))
        best = max(found, key=lambda one: one.holds.mean())
        return self._completed(stop, best) if best.holds.mean() > _MET else self._tracker.at(self._draw(stop))

    def _onwards(
        self, last: Tracked, stops: Sequence[SampledFrame]
    ) -> Iterator[tuple[SampledFrame, Tracked]]:
        """Stations one after the other, away from a known one."""
        ahead, number = set[SampledFrame](), 0
        for index, stop in enumerate(stops):
            last = self._tracker.step(last, self._film.picture(stop))
            if stop not in ahead and self._lost(last).mean() > _NEW:
                near = stops[index : index + _AHEAD]
                ahead, number = set(near), self._draw(near[-1])
                self._back(self._tracker.at(number), near)
            if stop in ahead:
                other = self._film.fetch(stop)
                last = _with(last, other.own & self._lost(last), other)
            yield stop, (last := self._completed(stop, last))
            for unused in self._tracker.sources.keys() - {*range(self._count), number, *keys_of(last.places)}:
                del self._tracker.sources[unused]

    def _between(
        self, last: Tracked, stops: Sequence[SampledFrame]
    ) -> Iterator[tuple[SampledFrame, Tracked]]:
        """Stations after one keyframe, up to the next.

        The picture changes over from the darkest tones to the lightest, so that borders follow those of
        objects. What only one of the two keyframes shows comes from that one.
        """
        sources, begin, end = self._tracker.sources, stops[0].time, stops[-1].time
        grey = cv2.GaussianBlur(cv2.cvtColor(sources[1], cv2.COLOR_RGB2GRAY), (0, 0), 3)
        turns, around = cv2.equalizeHist(grey) / np.float32(255), np.ones((9, 9), np.uint8)
        self._back(self._tracker.at(1), stops[1:])
        for stop in stops[1:-1]:
            last, other = self._tracker.step(last, self._film.picture(stop)), self._film.fetch(stop)
            lead = unlike(last.picture, sample_exemplars(sources, last.places)) - unlike(
                last.picture, sample_exemplars(sources, other)
            )
            ahead, behind = cv2.dilate(lead, around), -cv2.erode(lead, around)
            due = sampled(turns, other.shift) < float((stop.time - begin) / (end - begin))
            due = np.where(np.maximum(ahead, behind) > _BETTER, ahead > behind, due)
            taken = other.own & (due | ~last.holds | (last.places.key >= self._count))
            last = self._completed(stop, last, taken)
            yield stop, _with(last, taken, other)
        yield stops[-1], self._tracker.at(1)

    def _back(self, last: Tracked, stops: Sequence[SampledFrame]) -> None:
        """Track the last of some stations back to the first, and store where its paint holds in each."""
        self._film.put_by(stops[-1], last.places)
        for stop in stops[-2::-1]:
            last = self._tracker.step(last, self._film.picture(stop))
            self._film.put_by(stop, replace(last.places, own=last.holds))

    def _lost(self, found: Tracked) -> Mask:
        """Where a drawing is needed."""
        return (large(~found.holds) | ~inside(found.places.shift)) & self._draws

    def _completed(self, stop: SampledFrame, found: Tracked, covered: Mask | None = None) -> Tracked:
        """A station with a drawing of its own if much is lost, not counting what something else covers."""
        lost = self._lost(found) if covered is None else large(self._lost(found) & ~covered)
        return (
            _with(found, lost, identity_map(self._size, self._draw(stop))) if lost.mean() > _MUCH else found
        )

    def _draw(self, stop: SampledFrame) -> int:
        """Have a frame drawn; returns its number."""
        number = self._count + len(self._drawings)
        self._drawings[number] = stop, np.zeros(self._size, np.bool_)
        self._tracker.sources[number] = self._film.picture(stop)
        return number

    def _station(self, stop: SampledFrame, found: Tracked) -> TrackedFrame:
        """The station to store; notes which parts of drawings it uses."""
        places, (height, width) = found.places, self._size
        for number in self._drawings.keys() & keys_of(places):
            row, column = np.nonzero(places.key == number)
            along, down = np.rint(places.shift[:, row, column]).astype(np.intp)
            self._drawings[number][1][
                np.clip(row + down, 0, height - 1), np.clip(column + along, 0, width - 1)
            ] = True
        expected, within = sample_exemplars(self._tracker.sources, places), inside(places.shift)
        change = widened(changed(found.picture, expected), 5) / np.float32(255)
        reference = cv2.blendLinear(expected, found.picture, change * within, 1 - change * within)
        weight = texture_confidence(found.picture) + _FLAT
        if not self._draws:
            keyframes = replace(places, key=np.minimum(places.key, self._count - 1))
            weight *= sample_exemplars(self._alphas, keyframes)
            reference = np.dstack([reference, sample_exemplars(self._figures, keyframes)])
        unmatched = np.maximum(change, (places.key >= self._count) | ~within)
        share = float((weight * unmatched).sum() / max(weight.sum(), 1))
        return TrackedFrame(
            stop.time, stop.shot, found.picture, places, np.asarray(reference, np.uint8), share
        )


def _with(found: Tracked, where: Mask, other: Correspondences) -> Tracked:
    return replace(found, places=found.places.where(where, other), holds=found.holds | where)


def _strokes(artwork: Exemplar, size: tuple[int, int]) -> Mask:
    """Where an artwork has covering strokes, with a margin, at a smaller size."""
    if artwork.labels is None:
        return np.zeros(size, np.bool_)
    small: Bitmap = resize_image(255 * (artwork.labels >= COVERING).view(np.uint8), size)
    return np.asarray(cv2.dilate(small, np.ones((5, 5), np.uint8)) > 0)
