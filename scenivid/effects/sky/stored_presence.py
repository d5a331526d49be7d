"""Reduces a `Presence` to the masks that draw one frame, from which a preview can also continue."""

from __future__ import annotations

from dataclasses import replace
from typing import Any, TypeVar

import numpy as np

from scenivid.effects.sky.opinion import Opinion
from scenivid.effects.sky.presence import Presence
from scenivid.imaging.filters import to_uint8
from scenivid.imaging.resampling import resize
from scenivid.motion.masks import MaskTrack

_Track = TypeVar("_Track", bound=MaskTrack)
_BLANK: Any = np.zeros((1, 1), np.uint8)
_OVERDUE = 1000
"""An age at which the networks see the next frame."""


def reduce_presence(presence: Presence) -> Presence:
    """The result has only the `shown` masks, in 8 bits, and none if the shot has no sky."""

    def reduce(track: _Track) -> _Track:
        shown: Any = to_uint8(track.shown) if presence.opacity else _BLANK
        return replace(track, estimate=_BLANK, shown=shown, unseen=None)

    if left := presence.remainder:
        things: Any = to_uint8(left.opinion.things)
        left = replace(reduce(left), opinion=Opinion(_BLANK, _BLANK, 0.0, _BLANK, things))
    water = presence.water and reduce(presence.water)
    return replace(reduce(presence), stirred=_BLANK, seen=None, water=water, remainder=left)


def expand_presence(presence: Presence, size: tuple[int, ...]) -> Presence:
    """The inverse, with masks of this size."""

    def expand(track: _Track) -> _Track:
        shown = resize(track.shown / np.float32(255), size)
        return replace(track, estimate=shown, shown=shown, age=_OVERDUE)

    if left := presence.remainder:
        left = replace(expand(left), opinion=Opinion.outdated(left.opinion.things / np.float32(255)))
    water = presence.water and expand(presence.water)
    return replace(expand(presence), stirred=np.zeros(size, np.float32), water=water, remainder=left)
