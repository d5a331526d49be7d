"""Finds where one video lies in another by their motion, which survives a change of style."""

from __future__ import annotations

import logging
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import islice, pairwise

import numpy as np
from numpy.typing import NDArray

from scenivid.video.pairing import Pairing, nearest
from scenivid.video.reading.reader import VideoReader

SLACK = 0.75
"""Lengths that differ by less than this many frames are equal."""
_SIDE = 32
"""Side of the thumbnails that are compared, in pixels."""
_PROBES = 24
"""Number of frames that are compared for one placement."""
_PROBED_FRAMES = 240
"""The probes are spread over at most this many frames, from the start of the overlap."""
_ROUNDS = (0, 1000, 4000, 20_000)
"""The frames between which each round searches. The last number bounds the time and the memory."""
_MIN_SCORE = 0.35
"""Correlation that counts as a match. Unrelated footage scores up to 0.1."""
_CERTAIN_SCORE = 0.8
"""Correlation that ends the search."""
_OVERRULE_MARGIN = 0.1
"""Gain in correlation that it takes to overrule an expected placement; slow motion matches nearby too."""
_OVERLAP_BONUS = 0.05
"""Preference for a complete overlap, which decides between the repetitions of a loop."""
_log = logging.getLogger(__name__)


class ContentMatcher:
    """Scores placements, and decodes only as far as they need. The readers can't be used afterwards."""

    def __init__(self, first: VideoReader, second: VideoReader) -> None:
        _log.info("Aligning the inputs by their content", extra={"event": "begun"})
        first.size = second.size = _SIDE, _SIDE
        self._clips = first.sdr_clips(1), second.sdr_clips(1)
        self._thumbnails: tuple[list[NDArray[np.float32]], ...] = [], []

    def search(self, pairings: Sequence[Pairing]) -> Pairing | None:
        """Find the placement with which the images agree best; None if none is a match."""
        matches = []
        for begin, end in pairwise(_ROUNDS):
            placements = (one for pairing in pairings for one in _list_placements(pairing, begin, end))
            matches += [(score, one) for one in placements if (score := self._score(one)) > _MIN_SCORE]
            if any(score > _CERTAIN_SCORE for score, _ in matches):
                break
        best = max(matches, key=lambda match: match[0] + _OVERLAP_BONUS * match[1].overlap, default=None)
        return best[1] if best else None

    def choose(self, expected: Pairing, rival: Pairing) -> Pairing:
        """Return `expected`, unless `rival` is clearly a better match."""
        needed = max(self._score(expected) + _OVERRULE_MARGIN, _MIN_SCORE)
        return rival if needed < 1 and self._score(rival) > needed else expected

    def _score(self, placement: Pairing) -> float:
        """The correlation of both inputs' motion at the start of their overlap; 0 if it can't be measured."""
        later = int(placement.shift >= 0)
        earlier = 1 - later
        edges = placement.edges[earlier]
        starts = placement.edges[later][:-1][:_PROBED_FRAMES] + abs(placement.shift)
        count = int(np.searchsorted(starts, (edges[-2] + edges[-1]) / 2))
        if count < 2:
            return 0.0
        probes = np.unique(np.linspace(0, count - 1, _PROBES, dtype=int))
        wanted = self._changes(later, probes)
        found = self._changes(earlier, nearest(edges[:-1], starts[probes]))
        return 0.0 if wanted is None or found is None else float(wanted @ found)

    def _changes(self, side: int, frames: NDArray[np.intp]) -> NDArray[np.float32] | None:
        """How the gradients change over these frames, as a unit vector; None if they are out of reach."""
        decoded = self._thumbnails[side]
        if len(decoded) <= frames[-1] < _ROUNDS[-1]:
            clips = islice(self._clips[side], int(frames[-1]) + 1 - len(decoded))
            decoded += (clip.array[0].mean(0, np.float32) for clip in clips)
        if frames[-1] >= len(decoded):
            return None
        images = np.stack([decoded[frame] for frame in frames])
        moving = images - images.mean(0)
        vector = np.append(np.diff(moving, axis=1), np.diff(moving, axis=2))
        return np.asarray(vector / max(float(np.linalg.norm(vector)), 1.0))


def _list_placements(pairing: Pairing, begin: int, end: int) -> Iterator[Pairing]:
    """Let each input begin at the frames `begin` to `end` of the other, while they overlap enough to tell."""
    if abs(pairing.overhang) < SLACK:
        end = 1
    for sign, edges in zip((1, -1), pairing.edges, strict=True):
        frames = len(edges) - 1
        for frame in range(begin, min(end, frames)):
            placement = replace(pairing, shift=sign * float(edges[frame]))
            if placement.overlap >= 1 / 2 or frames - frame >= _PROBES:
                yield placement
