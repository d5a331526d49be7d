"""Divides a shot among its plates.

A plate lies in the plane of one frame, its *anchor*, and lasts while it reproduces the filmed background.
The next plate inherits the paint that still fits, so the background switches only where the scene changes.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field

import numpy as np

from scenivid.imaging.filters import gaussian_blur
from scenivid.keyframe_rendering.cels.mesh import Points, grid_nodes
from scenivid.keyframe_rendering.correspondences import Mask
from scenivid.keyframes.cels.camera import (
    STILL_PX,
    BackgroundTracker,
    View,
    measure_magnification,
    measure_travel,
)
from scenivid.keyframes.cels.footage import Footage
from scenivid.keyframes.cels.masks import grow, remove_specks
from scenivid.keyframes.cels.matching import measure_mismatch
from scenivid.pixels import Bitmap

_CHANGED_LEVELS = 11.0
"""Mismatch, in 8-bit levels, from which the filmed background has changed."""
_CHANGED_SIGMA = 4.0
"""Standard deviation, in pixels, over which it is averaged. Twice that around the figures is left out."""
_PATCH_MARGIN_PX = 12
"""Margin around a change that is painted anew with it."""
_MAX_CHANGED = 0.04
"""Fraction of the background that may have changed at a keyframe without a new plate."""
_MAX_PATCHED = 0.15
"""The fraction up to which a new plate inherits the rest. Beyond it, the seams would show."""
_MAX_MAGNIFICATION = 1.3
"""Factor by which paint may be enlarged, if a keyframe offers sharper paint."""
_MAGNIFIED_PERCENTILE = 80
_MIN_OVERLAP = 0.5
"""Fraction of a frame that its plate's anchor must show. It keeps a plate's size within bounds."""
_MAX_ZOOM = 2.5
"""The same for the factor by which the frame enlarges the anchor."""
_KEYFRAME_AHEAD_S = 0.4
"""A plate lasts that much longer if a keyframe then anchors the next one."""
_LIGHT_CHANGE = 1.2
"""Ratio of the filmed brightness from which the light has changed."""
_REGISTRATION_S = 0.2
"""Time between the frames that are registered with the anchor."""
_MAX_OVERLAP_S = 1.5
"""Time before its anchor from which a plate is tracked, and the previous one begins to bend towards it."""


@dataclass(eq=False)
class Span:
    """The frames that can show a plate."""

    anchor: int
    grids: dict[int, Points]
    """From each of them to the anchor."""
    to_parent: Points | None = None
    """The anchor's grid in the previous plate, counted from the shot's first keyframe in either direction."""
    inherited: Mask | None = None
    """The part of the anchor frame that the previous plate paints; None for nothing."""
    is_relit: bool = False
    overlap: list[int] = field(default_factory=list)
    """The frames that both plates can show, ending with the anchor."""
    passed: list[int] = field(default_factory=list)
    """The frames of the later keyframes through which the plate lasts."""


def follow_spans(
    footage: Footage, key_frames: Sequence[int], span: Span, direction: int, advance: Callable[[int], None]
) -> Iterator[Span]:
    """Track from a span's anchor to an end of the shot, and yield each span that begins on the way.

    A span's grids are complete once the next one has been yielded.

    Args:
        direction: 1 or -1.
        advance: receives counts of newly tracked frames.
    """
    tracker = BackgroundTracker(footage, span.anchor)
    latest = span.anchor  # of the anchor and the keyframes that the plate has passed
    for frames in _split(footage, key_frames, span.anchor, len(footage) - 1 if direction > 0 else 0):
        number = frames[-1]
        tracker.track(span.grids, frames)
        advance(len(frames) - 1)
        view = tracker.view(span.grids[number], number)
        ahead = range(number, number + direction * footage.count_frames(_KEYFRAME_AHEAD_S), direction)
        successor = None
        if number in key_frames:
            successor = _succeed_at_keyframe(footage, view, number)
        elif _is_lost(footage, view) and not any(frame in ahead for frame in key_frames):
            successor = Span(number, {}, view.grid, np.ones(footage.size, np.bool_))
        if successor:
            tracker = BackgroundTracker(footage, number)
            length = min(abs(number - latest), footage.count_frames(_MAX_OVERLAP_S))
            successor.overlap = list(range(number - direction * length, number + direction, direction))
            successor.grids[number] = grid_nodes(footage.size)
            for earlier in _split(footage, key_frames, number, successor.overlap[0]):
                tracker.track(successor.grids, earlier)
            yield (span := successor)
        elif number in key_frames:
            span.passed.append(number)
        if successor or number in key_frames:
            latest = number


def find_changes(image: Bitmap, expected: Bitmap, compared: Mask) -> Mask:
    """Return where two aligned views of the filmed background show different things, within a mask."""
    mismatch = gaussian_blur(measure_mismatch(image, expected) * compared, _CHANGED_SIGMA)
    return remove_specks(mismatch > _CHANGED_LEVELS)


def _split(footage: Footage, key_frames: Sequence[int], first: int, last: int) -> Iterator[list[int]]:
    """Yield runs of frames that share their ends, which are the keyframes and the frames to register."""
    step = footage.count_frames(_REGISTRATION_S)
    direction = 1 if last >= first else -1
    frames = [first]
    for number in range(first + direction, last + direction, direction):
        frames.append(number)
        if len(frames) > step or number == last or number in key_frames:
            yield frames
            frames = [number]


def _succeed_at_keyframe(footage: Footage, view: View, number: int) -> Span | None:
    """Return the span of a new plate, if the current one doesn't fit a keyframe's source."""
    if max(view.gain, 1 / view.gain) > _LIGHT_CHANGE:
        return Span(number, {}, view.grid, is_relit=True)
    compared = grow(view.valid > 0.5, -2 * _CHANGED_SIGMA)
    changed = find_changes(footage.image(number), view.expected, compared)
    share = changed.sum() / max(compared.sum(), 1)
    # After the camera has moved, a mismatch is parallax, across which a seam would break every line.
    has_moved = measure_travel(view.grid, footage.size) > STILL_PX
    if (
        share > (_MAX_CHANGED if has_moved else _MAX_PATCHED)
        or _magnification(footage, view) > _MAX_MAGNIFICATION
    ):
        return Span(number, {}, view.grid)
    if share > _MAX_CHANGED or _is_lost(footage, view):
        return Span(number, {}, view.grid, ~grow(changed, _PATCH_MARGIN_PX))
    return None


def _is_lost(footage: Footage, view: View) -> bool:
    """Whether the camera has left the anchor behind."""
    inside = ((view.grid >= 0) & (view.grid <= footage.size[::-1])).all(2).mean()
    return bool(inside < _MIN_OVERLAP or _magnification(footage, view) > _MAX_ZOOM)


def _magnification(footage: Footage, view: View) -> float:
    return float(np.percentile(measure_magnification(view.grid, footage.size), _MAGNIFIED_PERCENTILE))
