"""The guard: where a painting shows something else than its source, the source is blended back in.

It compares small copies a few times a second. Its mask rises within some frames and falls more slowly, so
that nothing flickers. At a cut it starts afresh.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import cv2
import numpy as np

from scenivid.pixels import PlanarImage
from scenivid.stages.frame import Frame, with_state
from scenivid.stages.stylize.regions import Plane, classify_regions, comparison_size, disagreement

CHECK_INTERVAL = 3
"""Frames from one comparison to the next, counted from the beginning of a shot."""
_RISE, _FALL = 0.3, 0.1
"""Share of its distance to the last comparison that the mask covers with each frame, rising and falling."""
_MOST = 0.9
"""Share of the source where the painting is surely wrong: a little of the style always stays."""
_NOTHING = 0.02
"""Largest value of a mask that counts as empty, which saves blending."""


@dataclass(frozen=True, eq=False)
class GuardState:
    """What the guard remembers of a shot; [h, w] each."""

    seen: Plane
    """The disagreement at the last look."""
    mask: Plane
    """The share of the source, eased towards it."""
    age: int
    """Frames since the shot began."""


def update_guard(source: PlanarImage, styled: PlanarImage, before: GuardState | None) -> GuardState:
    """Look at one frame.

    Args:
        source, styled: RGB [3, h, w] at the size of `comparison_size`; used at every `CHECK_INTERVAL`th frame only.
        before: what was returned for the frame before; None at the beginning of a shot.
    """
    if before is None:
        seen = _wrong(source, styled)
        return GuardState(seen, seen, 0)
    age = before.age + 1
    seen = _wrong(source, styled) if age % CHECK_INTERVAL == 0 else before.seen
    rate = np.where(seen > before.mask, np.float32(_RISE), np.float32(_FALL))
    mask: Plane = (before.mask + rate * (seen - before.mask)).astype(np.float32)
    return GuardState(seen, mask, age)


def looks(before: GuardState | None) -> bool:
    """Whether `update_guard` will look at the next frame's pictures."""
    return before is None or (before.age + 1) % CHECK_INTERVAL == 0


def mask_at(watched: GuardState, size: tuple[int, int]) -> Plane | None:
    """The share of the source at each pixel, [H, W]; None if that is 0 everywhere."""
    if float(watched.mask.max()) < _NOTHING:
        return None
    large = cv2.resize(watched.mask, (size[1], size[0]), interpolation=cv2.INTER_LINEAR)
    return np.asarray(large * np.float32(_MOST), np.float32)


class Guard:
    """The guard as a stage for planes."""

    name, workers = "guard", 1

    def __init__(self) -> None:
        self._watched: GuardState | None = None

    def __call__(self, frame: Frame) -> Frame:
        if frame.skipped:
            return frame
        if frame.kept:
            self._watched = None if frame.cut else self._watched
            return with_state(frame, self)
        assert frame.rgb is not None and frame.painted is not None
        before = None if frame.cut else self._watched
        if looks(before):
            self._watched = update_guard(_small(frame.rgb), _small(frame.painted[:3]), before)
        else:
            self._watched = update_guard(frame.rgb, frame.painted, before)
        mask = mask_at(self._watched, frame.rgb.shape[1:])
        painted = frame.painted if mask is None else _eased(frame.painted, frame.rgb, mask)
        return with_state(replace(frame, painted=painted, rgb=None), self)

    def state(self) -> object:
        return self._watched

    def restore(self, state: GuardState | None) -> None:
        self._watched = state


def _wrong(source: PlanarImage, styled: PlanarImage) -> Plane:
    return disagreement(classify_regions(source), classify_regions(styled))


def _small(picture: PlanarImage) -> PlanarImage:
    size = comparison_size(picture.shape[1:])
    planes = [cv2.resize(plane, (size[1], size[0]), interpolation=cv2.INTER_AREA) for plane in picture]
    return np.asarray(np.stack(planes), np.float32)


def _eased(painted: PlanarImage, source: PlanarImage, mask: Plane) -> PlanarImage:
    """The painting with `mask` of the source; its lines fade as much."""
    out = np.empty(painted.shape, np.float32)
    np.subtract(source, painted[:3], out=out[:3])
    out[:3] *= mask
    out[:3] += painted[:3]
    if len(painted) > 3:
        np.multiply(painted[3:], 1 - mask, out=out[3:])
    return out
