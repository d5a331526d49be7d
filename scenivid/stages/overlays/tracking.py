"""Turns the overlay network's result for each frame into a steady matte.

Strokes are accepted or rejected in groups, such as a word or a logo. What the previous frame didn't show is
decided at once, since captions switch within a frame. What it did show, in the same place or along the flow,
keeps its decision unless the network clearly disagrees, and then fades. The history counts only where the
source still has the same strokes, so a word that has gone leaves no ghost.

The matte may be wrong, and knows nothing about faces. `copying` protects those.
Lengths are in pixels of the network's input.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from scenivid.imaging.filters import box_blur, square_kernel, to_uint8
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
from scenivid.perception.person import HeadPlace
from scenivid.stages.copy_guard import OverlaySearch
from scenivid.stages.overlays.origins import Origin, Window, average, find_groups, follow_groups

_FULL = 255
_STROKE = 0.55
"""Probability from which a pixel belongs to a group. Below it, filmed text is a haze that joins groups."""
_EVIDENCE = (0.99, 30), (0.93, 400)
"""A new group needs as many pixels with as high a probability, by either pair."""
_LATE_EVIDENCE = ((0.99, 120),)
"""The same for one that has been drawn so far."""
_FADES_IN = 1.06
"""The growth of its contrast in one frame from which a group counts as new."""
_DROPPED = 0.6
"""The mean probability of a group's strokes below which it ends."""
_CERTAIN = (0.99, 0.04)
"""A group is certainly an overlay if this probability is reached by this share of its strokes."""
_DECAY = 0.9
"""Share of a stroke's probability that is left in the next frame if the network misses it."""
_FADE_STEP = 0.34
"""Change of a familiar group's opacity in one frame, and its loss of trust if it moves like a sign."""
_TRUST_STEP = 0.05
_TRUSTED = (0.5, 1.0)
"""Its gain of trust otherwise, and the trust over which it becomes certain. A sign that pauses doesn't."""
_OPAQUE = (0.1, 0.3)
_OWN_COLOUR = (0.4, 0.7)
"""Probability over which a pixel of an accepted group becomes opaque, and one of a certain group certain."""
_HOLE = square_kernel(2)
"""Gaps of up to this size between opaque pixels are kept too."""
_FAMILIAR = 0.4
"""Share of a group that must be unchanged for it to have a history."""
_CONTINUED = 0.2
"""The same share, of accepted strokes, with which it continues those, as when a word is added to a line."""
_WORD_WINDOW = (41, 21)
_SAME_WORD = (0.45, 0.65)
"""The share of the strokes in that window that must be unchanged for any of them to be remembered."""
_DOUBTFUL = 0.4
"""The level of strokes that aren't accepted, in `Matte.overlays`."""
_LETTER_AREA = 100
"""The least number of pixels that a letter has in the matte."""
_GROWTH = square_kernel(10)
"""How far the ends of an animated caption move in one frame."""
_OUTLINES = square_kernel(3)
"""How far the lines that a style draws around an overlay reach."""


@dataclass(frozen=True, eq=False)
class Overlays:
    """The overlays of a frame: 0..255, at the size at which the network sees it."""

    opacity: Grey
    fixed: Grey
    """The same without those that move, such as a sign."""
    certain: Grey
    """The same without what may have been filmed, which gets the colour grade."""
    on_card: Grey | None = None
    """If `opacity` includes the background of a card, what it is without that; see `cards`."""
    faces: tuple[HeadPlace, ...] = ()
    """In an inbetween, the faces of the drawings from which it is made."""
    searched_faces: tuple[HeadPlace, ...] = ()
    """The faces that `copy_guard` has found in the overlays."""
    has_new_face: bool = False
    """Whether one of those is new since the last drawing."""

    @property
    def size(self) -> tuple[int, int]:
        """Height and width of the planes."""
        return self.opacity.shape[0], self.opacity.shape[1]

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
    trusted: Grey
    """The same for the trust that it is an overlay."""
    overlays: Overlays | None
    card: float = 0.0
    """How far the frame counts as a plain card; see `cards`."""
    search: OverlaySearch | None = None
    """None without overlays, or if the run draws no faces."""

    def mark(self, size: tuple[int, int]) -> Plane | None:
        """`Matte.overlays`, at a height and width."""
        strokes = cv.compare(self.probability, _STROKE * _FULL, cv2.CMP_GT)
        marked = cv.dilate(cv.min(strokes, _DOUBTFUL * _FULL), _OUTLINES)
        if self.overlays is not None:
            marked = cv.max(marked, self.overlays.opacity)
        return np.divide(resize(marked, size), _FULL, dtype=np.float32) if marked.any() else None


@dataclass(frozen=True)
class _Decision:
    """How a group is shown, 0..1."""

    opacity: float
    trust: float


def track_overlays(
    before: OverlayTrack | None, luma: Grey, probability: Plane, flow: Plane | None
) -> OverlayTrack:
    """Add a frame that the network has seen.

    Args:
        before: None at the start of a shot.
        flow: from this frame to that of `before`, at any size, [2, h, w]; None if it is unknown.
    """
    remembered = np.zeros_like(luma) if before is None else _remember(before, luma, flow)
    held = np.maximum(to_uint8(probability), remembered)
    accepted, trusted, opacity, fixed, certain = np.zeros((5, *luma.shape), np.uint8)
    for window, group in find_groups(held, _STROKE * _FULL):
        seen = probability[window] * group
        if not (_is_distinct(seen) or remembered[window].any()):
            continue
        strokes = np.asarray(held[window] * group / _FULL, np.float32)
        origin, earlier = Origin(window), None
        if before is not None:
            origin = Origin.of(luma, before.luma, flow, window, strokes)
            earlier = _recall(before, luma, origin, strokes)
        decision = _decide(seen, strokes, earlier, origin.is_rigid)
        shown = _widen(ramp(strokes, *_OPAQUE), decision.opacity)
        _add(accepted, window, to_uint8(group, decision.opacity * _FULL))
        _add(trusted, window, to_uint8(group, decision.trust * _FULL))
        _add(opacity, window, shown)
        _add(certain, window, _widen(ramp(strokes, *_OWN_COLOUR), ramp(decision.trust, *_TRUSTED)))
        if not origin.moves:
            _add(fixed, window, shown)
    overlays = Overlays(opacity, fixed, certain) if opacity.any() else None
    return OverlayTrack(luma, held, accepted, trusted, overlays)


def carry_overlays(before: OverlayTrack, luma: Grey, flow: Plane) -> OverlayTrack:
    """Add a frame that the network doesn't see. Each overlay stays in place, or follows `flow`."""
    if (last := before.overlays) is None:
        return replace(before, luma=luma)
    earlier = before.probability, before.accepted, before.trusted, last.opacity, last.certain
    *planes, fixed = np.zeros((len(earlier) + 1, *luma.shape), np.uint8)
    probability, accepted, trusted, opacity, certain = planes
    for origin, group in follow_groups(last.opacity, before.probability, luma, before.luma, flow):
        for plane, source in zip(planes, earlier, strict=True):
            _add(plane, origin.window, to_uint8(group * origin.fetch(source), 1))
        if not origin.moves:
            _add(fixed, origin.window, to_uint8(group * opacity[origin.window], 1))
    overlays = Overlays(opacity, fixed, certain) if opacity.any() else None
    return OverlayTrack(luma, probability, accepted, trusted, overlays)


def lacks_strokes(own: Overlays | None, later: Overlays) -> bool:
    """Whether a later frame has overlays beyond those of an earlier one, and other than a moving sign."""
    strokes = cv.max(later.certain, cv.erode(later.fixed, _HOLE))
    missing = strokes if own is None else cv.subtract(strokes, own.opacity)
    return int(np.count_nonzero(missing > _FULL / 2)) >= _LETTER_AREA


def anticipate_overlays(own: Overlays | None, later: Overlays, probability: Plane) -> Overlays | None:
    """Add the parts of a later frame's overlays that the network already sees in an earlier one."""
    seen = _widen(ramp(probability, *_OPAQUE), 1.0)
    planes = [cv.min(seen, cv.dilate(one, _GROWTH)) for one in (later.opacity, later.fixed, later.certain)]
    if own is None:
        return Overlays(*planes) if planes[0].any() else None
    opacity, fixed, certain = map(cv.max, planes, (own.opacity, own.fixed, own.certain))
    return replace(own, opacity=opacity, fixed=fixed, certain=certain)


def _remember(before: OverlayTrack, luma: Grey, flow: Plane | None) -> Grey:
    """What is left of the probability of the accepted groups in this frame."""
    remembered = np.zeros_like(luma)
    for origin, group in follow_groups(before.accepted, before.probability, luma, before.luma, flow):
        strokes = group * origin.fetch(before.probability)
        kept = strokes * origin.find_unchanged(luma, before.luma)
        # Where a word has gone, some of its pixels are unchanged by chance.
        of_word = box_blur(kept, _WORD_WINDOW) / (box_blur(strokes, _WORD_WINDOW) + 1)
        _add(remembered, origin.window, to_uint8(kept * ramp(of_word, *_SAME_WORD), _DECAY))
    return remembered


def _recall(before: OverlayTrack, luma: Grey, origin: Origin, strokes: Plane) -> _Decision | None:
    """How the previous frame showed a group; None if the group is new."""
    unchanged = strokes * origin.find_unchanged(luma, before.luma)
    accepted = origin.fetch(before.accepted)
    known = unchanged * (accepted > 0)
    if known.sum() > _CONTINUED * strokes.sum():
        return _Decision(*(average(one, known) / _FULL for one in (accepted, origin.fetch(before.trusted))))
    fades_in = not origin.is_rigid and origin.measure_growth(luma, before.luma, strokes) > _FADES_IN
    is_familiar = unchanged.sum() > _FAMILIAR * strokes.sum() and not fades_in
    return _Decision(0.0, _TRUSTED[0]) if is_familiar else None


def _decide(seen: Plane, held: Plane, earlier: _Decision | None, is_rigid: bool) -> _Decision:
    level, share = _CERTAIN
    is_clear = bool(np.count_nonzero(seen > level) >= share * np.count_nonzero(held > _STROKE))
    if earlier is None:
        return _Decision(float(_is_distinct(seen)), 0.0 if is_rigid else _TRUSTED[is_clear])
    if earlier.opacity:
        is_accepted = average(held, (held > _STROKE).view(np.uint8)) >= _DROPPED
    else:  # a sign would alternate
        is_accepted = not is_rigid and _is_distinct(seen, _LATE_EVIDENCE)
    opacity = earlier.opacity + (_FADE_STEP if is_accepted else -_FADE_STEP)
    trust = earlier.trust + (-_FADE_STEP if is_rigid else _TRUST_STEP * is_clear)
    return _Decision(ramp(opacity, 0, 1), ramp(trust, 0, 1))


def _is_distinct(seen: Plane, evidence: Sequence[tuple[float, int]] = _EVIDENCE) -> bool:
    return any(np.count_nonzero(seen > level) >= pixels for level, pixels in evidence)


def _widen(cover: Plane, share: float) -> Grey:
    """Close the gaps of a matte of 0..1, add a rim, and convert a share of it to levels."""
    closed = cv.morphologyEx(cover, cv2.MORPH_CLOSE, _HOLE)
    return to_uint8(cv.dilate(closed, square_kernel(1)), share * _FULL)


def _add(plane: Grey, window: Window, values: Grey) -> None:
    np.maximum(plane[window], values, out=plane[window])
