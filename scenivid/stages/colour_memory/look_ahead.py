"""Corrects frames by later ones as well as earlier ones.

Frames are grouped into blocks by their numbers. A history runs backwards from the end of each block. A frame
blends those that begin one and two blocks after its own, by its position, so a new block enters without a
jump. The result depends on nothing before the frame but `Observation.past`, so a run can resume anywhere.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from scenivid.imaging.planes import Plane
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.colour_memory.correction import find_correction
from scenivid.stages.colour_memory.history import History, Observation, extend_history
from scenivid.stages.colour_memory.thumbnails import apply_corrections

_BLOCKS = 3
"""The blocks on which a frame depends, including its own. On average, it sees two blocks ahead."""
_SHORTEST_BLOCK_S = 0.5
_LONGEST_BLOCK_S = 1.0
_MAX_BLOCK = 32
"""In frames. It bounds the memory at high frame rates."""


def block_length(consistency: float, rate_hz: float) -> int:
    """The frames in a block."""
    seconds = max(_SHORTEST_BLOCK_S, consistency * _LONGEST_BLOCK_S)
    return min(max(round(seconds * rate_hz), 1), _MAX_BLOCK)


class LookAhead:
    """A queue that takes the observations of consecutive frames, and returns their corrections."""

    def __init__(self, block: int) -> None:
        self._block = block
        self._waiting: dict[int, Observation] = {}
        """By frame number. Their links are inverted: they lead from the previous frame."""
        self._futures: dict[int, dict[int, History]] = {}
        """The histories of later frames, by the end of the block at which they begin, and by frame number."""

    @property
    def ready(self) -> int:
        """How many corrections may be taken before the video has ended. The delay is constant."""
        return max(len(self._waiting) - _BLOCKS * self._block + 1, 0)

    def add(self, first: int, observations: Sequence[Observation]) -> None:
        """Append frames, of which the first has the number `first`."""
        for number, one in enumerate(observations, first):
            self._waiting[number] = replace(one, link=one.link and one.link.invert())

    def correct(self, clip: Clip | StoredClip) -> Clip | StoredClip:
        """Remove the oldest frames, which are those of this clip, and return it with their corrections."""
        return apply_corrections(clip, [self.take() for _ in range(len(clip))])

    def take(self) -> Plane:
        """Remove the oldest frame, and return its correction."""
        number = next(iter(self._waiting))
        position = number % self._block
        far = number - position + _BLOCKS * self._block
        near = far - self._block
        self._futures = {end: self._futures.get(end) or self._trace_back(end, number) for end in (near, far)}
        observation = self._waiting.pop(number)
        share = position / self._block
        histories = [
            (observation.past, 1.0),
            (self._futures[near].pop(number), 1 - share),
            (self._futures[far].pop(number), share),
        ]
        return find_correction(observation.sample, histories)

    def _trace_back(self, end: int, first: int) -> dict[int, History]:
        """Run a history from `end` back to `first`. The end of the video has the same effect as a cut."""
        histories = {}
        history: History | None = None
        later: Observation | None = None
        for number in reversed(range(first, min(end, first + len(self._waiting)))):
            current = self._waiting[number]
            if history is None or later is None:
                history = extend_history(None, None, current.sample)
            elif not later.repeats:
                history = extend_history(history, later.link, current.sample)
            if number < end - self._block:
                histories[number] = history
            later = current
        return histories
