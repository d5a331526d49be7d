"""Turns the overlay network's result for each frame into a steady matte.

Strokes are accepted or rejected in groups, such as a word or a logo. What the previous frame didn't show is
decided at once, since captions switch within a frame. What it did show, in the same place or along the flow,
keeps its decision unless the network clearly disagrees, and then fades. The history counts only where the
source still has the same strokes, so a word that has gone leaves no ghost.

Lengths are in pixels of the network's input, and differences of luma in 8-bit levels.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from scenivid.imaging.filters import box_blur, sobel_magnitude, square_kernel, to_uint8
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
from scenivid.motion.sampler import displace

_FULL = 255
_STROKE = 0.55
"""Probability from which a pixel belongs to a group. Below it, filmed text is a haze that joins groups."""
_GROUP_REACH = np.ones((7, 15), np.uint8)
"""Joins the letters of a word, and takes in their fainter parts."""
_MARGIN = 8
"""The surroundings that are compared with a group."""
_EVIDENCE = (0.99, 30), (0.93, 400)
"""A new group needs as many pixels with as high a probability, by either pair."""
_LATE_EVIDENCE = ((0.99, 120),)
"""The same for one that has been drawn so far, such as a title that fades in."""
_DROPPED = 0.6
"""The mean probability of a group's strokes below which it ends."""
_CERTAIN = 0.9
"""The same from which a group is accepted although it lies on a face."""
_DECAY = 0.9
"""Share of a stroke's probability that is left in the next frame if the network misses it."""
_FADE_STEP = 0.34
"""Change of a familiar group's opacity in one frame."""
_OPAQUE = (0.1, 0.3)
_OPAQUE_ON_FACE = (0.5, 0.8)
"""Probability over which a pixel of an accepted group becomes opaque, and the same on a drawn face."""
_HOLE = square_kernel(2)
"""Gaps of up to this size between opaque pixels are kept too."""
_ON_FACE = 0.5
"""Share of a group that makes it a feature of that face, unless it is certain. If it also covers this share
of the face, it is the face itself, however certain it is."""
_SAME_LUMA = (40, 20)
_SAME_EDGES = (0.55, 0.35)
"""The difference in luma, and the relative one of the edges nearby, over which a pixel is unchanged."""
_EDGE_WINDOW = (9, 9)
_FAINTEST_EDGE = 3
"""Sobel response below which an area is plain."""
_FAMILIAR = 0.4
"""Share of a group that must be unchanged for it to have a history."""
_CONTINUED = 0.2
"""The same share, of accepted strokes, with which it continues those, as when a word is added to a line."""
_WORD_WINDOW = (41, 21)
_SAME_WORD = (0.45, 0.65)
"""The share of the strokes in that window that must be unchanged for any of them to be remembered."""
_NOISE = 4
"""Root mean square of the change up to which a group has stayed in place."""
_MOVES = 0.6
"""A group moves with the scene if the flow leaves less than this share of its change."""
_OUTLINES = square_kernel(3)
"""How far the lines that a style draws around an overlay reach."""

_Window = tuple[slice, slice]


@dataclass(frozen=True, eq=False)
class Overlays:
    """The overlays of a frame: 0..255, at the size at which the network sees it."""

    opacity: Grey
    fixed: Grey
    """The same without those that move with the scene, such as a sign."""

    def surround_fixed(self) -> Grey | None:
        """`fixed` with the lines that a style draws around it; None if it is empty."""
        return cv.dilate(self.fixed, _OUTLINES) if self.fixed.any() else None


@dataclass(frozen=True, eq=False)
class OverlayTrack:
    """What the next frame needs of this one. The planes are 0..255."""

    luma: Grey
    probability: Grey
    """That of the network, held where the source hasn't changed."""
    accepted: Grey
    """The opacity of each group as a whole, on its strokes."""
    overlays: Overlays | None
    card: float = 0.0
    """How far the frame counts as a plain card; see `cards`."""


@dataclass(frozen=True, eq=False)
class _Origin:
    """Where a group was in the previous frame."""

    window: _Window
    offsets: tuple[Plane, Plane] | None = None
    """The flow from the window into that whole frame; None if the group has stayed in place."""

    @classmethod
    def of(cls, luma: Grey, before: Grey, flow: Plane | None, window: _Window, strokes: Plane) -> _Origin:
        """`strokes` weighs the pixels of the window. Sharp ones decide, since a matte includes footage."""
        weights = strokes * np.square(sobel_magnitude(luma[window].astype(np.float32)))

        def measure_change(origin: _Origin) -> float:
            change = cv.absdiff(luma[window], origin.fetch(before)).astype(np.float32)
            return math.sqrt(_mean(change * change, weights))

        still = cls(window)
        if flow is None or (if_still := measure_change(still)) < _NOISE:
            return still
        moved = cls(window, _offsets_in(window, flow, luma.shape))
        return moved if measure_change(moved) < _MOVES * if_still else still

    @property
    def moves(self) -> bool:
        return self.offsets is not None

    def fetch(self, plane: Grey) -> Grey:
        """The group's window in a plane of the previous frame."""
        return plane[self.window] if self.offsets is None else displace(plane, self.offsets)

    def find_unchanged(self, luma: Grey, before: Grey) -> Plane:
        """1 where both have the same luma and the same edges nearby. White letters can vanish from white."""
        now, then = (one.astype(np.float32) for one in (luma[self.window], self.fetch(before)))
        total = box_blur(sobel_magnitude(now) + sobel_magnitude(then), _EDGE_WINDOW)
        changed = box_blur(sobel_magnitude(now - then), _EDGE_WINDOW) / (total + _FAINTEST_EDGE)
        return np.asarray(ramp(np.abs(now - then), *_SAME_LUMA) * ramp(changed, *_SAME_EDGES))


def track_overlays(
    before: OverlayTrack | None, luma: Grey, probability: Plane, flow: Plane | None, faces: Plane | None
) -> OverlayTrack:
    """Add a frame that the network has seen.

    Args:
        before: None at the start of a shot.
        flow: from this frame to that of `before`, at any size, [2, h, w]; None if it is unknown.
        faces: the matte of those that are drawn, at any size.
    """
    remembered = np.zeros_like(luma) if before is None else _remember(before, luma, flow)
    held = np.maximum(to_uint8(probability), remembered)
    accepted, opacity, fixed = np.zeros((3, *luma.shape), np.uint8)
    for window, group in _find_groups(held, _STROKE * _FULL):
        seen = probability[window] * group
        if not (_is_distinct(seen) or remembered[window].any()):
            continue
        strokes = np.asarray(held[window] * group / _FULL, np.float32)
        on_face = np.zeros_like(seen) if faces is None else _sample_window(faces, window, luma.shape)
        is_feature = _mean(on_face, strokes) > _ON_FACE
        if faces is not None and is_feature and _covers_face(strokes, window, luma.shape, faces):
            continue
        origin, earlier = _Origin(window), None
        if before is not None:
            origin = _Origin.of(luma, before.luma, flow, window, strokes)
            earlier = _recall_opacity(before, luma, origin, strokes)
        share = _decide(seen, strokes, is_feature, earlier, origin.moves)
        cover = np.minimum(ramp(strokes, *_OPAQUE), np.maximum(1 - on_face, ramp(strokes, *_OPAQUE_ON_FACE)))
        shown = to_uint8(
            cv.dilate(cv.morphologyEx(cover, cv2.MORPH_CLOSE, _HOLE), square_kernel(1)), share * _FULL
        )
        _add(accepted, window, to_uint8(group, share * _FULL))
        _add(opacity, window, shown)
        if not origin.moves:
            _add(fixed, window, shown)
    return OverlayTrack(luma, held, accepted, Overlays(opacity, fixed) if opacity.any() else None)


def carry_overlays(before: OverlayTrack, luma: Grey, flow: Plane) -> OverlayTrack:
    """Add a frame that the network doesn't see. Each overlay stays in place, or follows `flow`."""
    if before.overlays is None:
        return replace(before, luma=luma)
    probability, accepted, opacity, fixed = np.zeros((4, *luma.shape), np.uint8)
    for window, group in _find_groups(before.overlays.opacity):
        origin = _Origin.of(luma, before.luma, flow, window, group * before.probability[window])
        earlier = before.probability, before.accepted, before.overlays.opacity
        for plane, source in zip((probability, accepted, opacity), earlier, strict=True):
            _add(plane, window, to_uint8(group * origin.fetch(source), 1))
        if not origin.moves:
            _add(fixed, window, to_uint8(group * opacity[window], 1))
    return OverlayTrack(luma, probability, accepted, Overlays(opacity, fixed) if opacity.any() else None)


def _remember(before: OverlayTrack, luma: Grey, flow: Plane | None) -> Grey:
    """What is left of the probability of the accepted groups in this frame."""
    remembered = np.zeros_like(luma)
    for window, group in _find_groups(before.accepted):
        origin = _Origin.of(luma, before.luma, flow, window, group * before.probability[window])
        strokes = group * origin.fetch(before.probability)
        kept = strokes * origin.find_unchanged(luma, before.luma)
        # Where a word has gone, some of its pixels are unchanged by chance.
        of_word = box_blur(kept, _WORD_WINDOW) / (box_blur(strokes, _WORD_WINDOW) + 1)
        _add(remembered, window, to_uint8(kept * ramp(of_word, *_SAME_WORD), _DECAY))
    return remembered


def _recall_opacity(before: OverlayTrack, luma: Grey, origin: _Origin, strokes: Plane) -> float | None:
    """The opacity that a group had in the previous frame; None if that didn't show it."""
    unchanged = strokes * origin.find_unchanged(luma, before.luma)
    accepted = origin.fetch(before.accepted)
    known = unchanged * (accepted > 0)
    if known.sum() > _CONTINUED * strokes.sum():
        return _mean(accepted, known) / _FULL
    return 0.0 if unchanged.sum() > _FAMILIAR * strokes.sum() else None


def _covers_face(strokes: Plane, window: _Window, size: tuple[int, ...], faces: Plane) -> bool:
    """Whether a group covers most of one of the faces. `size` is the frame's height and width."""
    whole = np.zeros(size, np.float32)
    whole[window] = strokes
    covered = resize(whole, faces.shape)
    count, labels = cv.connectedComponents((faces > 0.5).view(np.uint8))
    return any(covered[labels == label].mean() > _ON_FACE for label in range(1, count))


def _decide(seen: Plane, held: Plane, is_feature: bool, earlier: float | None, moves: bool) -> float:
    """The opacity of a group, given the `earlier` one if the previous frame showed the same strokes."""
    if earlier:
        is_accepted = _measure_strokes(held) >= _DROPPED
    elif moves and (is_feature or earlier is not None):  # a part of that face, or a sign that would alternate
        is_accepted = False
    else:
        evidence = _EVIDENCE if earlier is None else _LATE_EVIDENCE
        is_accepted = _is_distinct(seen, evidence) and (not is_feature or _measure_strokes(seen) >= _CERTAIN)
    if earlier is None:
        return float(is_accepted)
    return min(earlier + _FADE_STEP, 1.0) if is_accepted else max(earlier - _FADE_STEP, 0.0)


def _is_distinct(seen: Plane, evidence: Sequence[tuple[float, int]] = _EVIDENCE) -> bool:
    return any(np.count_nonzero(seen > level) >= pixels for level, pixels in evidence)


def _measure_strokes(probability: Plane) -> float:
    return _mean(probability, (probability > _STROKE).view(np.uint8))


def _find_groups(plane: Grey, level: float = 0) -> Iterator[tuple[_Window, Plane]]:
    """Yield the window around each group of pixels above a level, and 1 on its strokes and between them."""
    height, width = plane.shape
    joined = cv.dilate(cv.compare(plane, level, cv2.CMP_GT), _GROUP_REACH)
    for outline in cv.findContours(joined, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)[0]:
        left, top, across, down = cv.boundingRect(outline)
        rows = slice(max(top - _MARGIN, 0), min(top + down + _MARGIN, height))
        columns = slice(max(left - _MARGIN, 0), min(left + across + _MARGIN, width))
        group = np.zeros(plane[rows, columns].shape, np.float32)
        cv.drawContours(group, [outline], 0, 1, cv2.FILLED, offset=(-columns.start, -rows.start))
        yield (rows, columns), group


def _sample_window(plane: Plane, window: _Window, size: tuple[int, ...]) -> Plane:
    """The window of a plane that is enlarged to a height and width."""
    rows, columns = (
        (np.arange(part.start, part.stop, dtype=np.float32) + 0.5) * own / side - 0.5
        for part, own, side in zip(window, plane.shape, size, strict=True)
    )
    return np.asarray(
        cv.remap(plane, *np.meshgrid(columns, rows), cv2.INTER_LINEAR, None, cv2.BORDER_REPLICATE)
    )


def _offsets_in(window: _Window, flow: Plane, size: tuple[int, ...]) -> tuple[Plane, Plane]:
    """The flow from the pixels of a window to those of a whole frame of this height and width."""
    u, v = (
        _sample_window(flow[axis], window, size) * (size[side] / flow.shape[1 + side]) + window[side].start
        for axis, side in ((0, 1), (1, 0))
    )
    return u, v


def _mean(values: Plane | Grey, weights: Plane | Grey) -> float:
    return float(np.vdot(values, weights) / (weights.sum() + 1e-6))


def _add(plane: Grey, window: _Window, values: Grey) -> None:
    np.maximum(plane[window], values, out=plane[window])
