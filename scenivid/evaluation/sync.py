"""Finds a result that doesn't follow its source: one that is blank, frozen or out of step.

The flicker metrics can rate such a result well. The checks use thumbnails, which have little grain or codec
noise, and compare the two videos only by their edges, because a style may change every colour.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby
from statistics import median
from typing import Literal

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.engine.prestylized.agreement import MIN_AGREEMENT, MIN_GAIN, THUMBNAIL_SIDE, edge_vector
from scenivid.errors import count_noun
from scenivid.evaluation.lockstep import FrameSet
from scenivid.evaluation.warping import Frames
from scenivid.motion.consistency import working_size

_FLAT = 1 / 255
"""Contrast below which a frame is blank."""
_VISIBLE = 8 / 255
"""Contrast from which any style shows something of a source."""
_FADED = 0.75
"""Fraction of its usual contrast below which the source may be in a fade, which a style can clip to black."""
_HELD_STEP = 0.15
"""Change of a pixel, relative to the contrast, that a lossy codec may add to a repeated frame."""
_HELD_SHARE = 0.001
"""Share of a repeated frame's pixels that may change more."""
_MOVED_STEP = 0.5
"""Change of a source's pixel, relative to the contrast, that any style shows."""
_MOVED_SHARE = 0.01
"""Share of such pixels from which the source has moved."""
_MIN_FRAMES = 5
"""Frames on which a finding must rest. Limited animation holds a drawing for up to four."""
_MIN_SECONDS = 0.5
"""Duration from which a part of a video counts as blank or frozen."""
_MAX_OFFSET = 24
"""Frames that are searched in each direction."""
_MIN_EVIDENCE = 1.5
"""An offset's gain times the frames that agree. Over a few frames, most pans are steady enough to mislead."""
_TIE = 0.99
"""Fraction of a frame's best gain that counts as equal to it, for sources that repeat frames."""
_EPSILON = 1e-6


@dataclass(frozen=True)
class SyncFault:
    """How a result fails to follow its source, between two frames (inclusive)."""

    kind: Literal["blank", "frozen", "out_of_step"]
    first: int
    last: int
    offset: int = 0
    """Frames by which the result is late; negative if it is early."""

    def describe(self, frames: int) -> str:
        """Return one sentence, for a video of this many frames."""
        if self.kind == "out_of_step":
            amount = f"{count_noun(abs(self.offset), 'frame')} {'late' if self.offset > 0 else 'early'}"
            since = f" from frame {self.first} on" if self.first else ""
            return f"The result is out of step with the source: it runs {amount}{since}."
        when = (
            "" if (self.first, self.last) == (0, frames - 1) else f" from frame {self.first} to {self.last}"
        )
        if self.kind == "blank":
            return f"The result is blank{when}: it shows one flat colour where the source has an image."
        return f"The result is frozen{when}: it shows one image while the source moves."


class SyncChecker:
    """Compares the last video of each frame set with the first. Frames come in order, and may have gaps."""

    def __init__(self) -> None:
        self._samples: list[_Sample] = []

    def watch(self, frame_sets: Iterable[FrameSet]) -> Iterator[FrameSet]:
        """Check the frames, and pass them on."""
        recent = deque[_Pair](maxlen=_MAX_OFFSET + 1)
        held = None
        for frame_set in frame_sets:
            source, output = (_Thumbnail.from_frame(frame_set.frames[video]) for video in (0, -1))
            pair = _Pair(frame_set.index, source, output, np.full(2 * _MAX_OFFSET + 1, np.nan, np.float32))
            if held is None or output.changed_share(held.output, _HELD_STEP) > _HELD_SHARE:
                held = pair
            is_new = held is pair and bool(recent) and recent[-1].index == pair.index - 1
            self._samples.append(
                _Sample(
                    index=pair.index,
                    time_s=frame_set.time_s,
                    source_contrast=source.contrast,
                    is_blank=output.contrast < _FLAT,
                    held_since=held.index,
                    source_has_moved=source.changed_share(held.source, _MOVED_STEP) > _MOVED_SHARE,
                    change=output.distance_to(recent[-1].output) if is_new else 0.0,
                    similarities=pair.similarities,
                )
            )
            recent.append(pair)
            for earlier in recent:
                if (offset := pair.index - earlier.index) <= _MAX_OFFSET:
                    pair.similarities[offset] = output.similarity_to(earlier.source)
                    earlier.similarities[-offset] = earlier.output.similarity_to(source)
            yield frame_set

    def find_fault(self, frames: int, surplus: int = 0) -> SyncFault | None:
        """Return the main fault of a video of this many frames, if it has one.

        Args:
            surplus: see `LockstepReader`. That many frames may have been added or lost on the way.
        """
        stall = self._find_blank(frames) or self._find_freeze(frames)
        shift = self._find_offset(frames, surplus)
        # A shifted video is padded with blank or repeated frames.
        if stall and shift and stall.last - stall.first < abs(shift.offset) + _MIN_FRAMES:
            return shift
        return stall or shift

    def _find_offset(self, frames: int, surplus: int) -> SyncFault | None:
        """Let the frames vote. In a pan, a displaced drawing seems late too, but by a varying amount."""
        similarities = np.stack([one.similarities for one in self._samples])
        gains = similarities - similarities[:, :1]
        best = np.nanmax(gains, 1)
        # Repeated frames have no weight: in animation on twos, they are late by design.
        changes = np.array([one.change for one in self._samples])
        support: dict[SyncFault, float] = {}
        for offset in range(1 - _MAX_OFFSET, _MAX_OFFSET):
            voters = (changes > 0) & np.isfinite(gains[:, [offset - 1, offset, offset + 1]]).all(1)
            first = 0
            if offset * surplus > 0 and abs(offset) <= abs(surplus):
                # Only the frames after the loss vote: those from where the most votes are in favour.
                votes = voters * np.where(gains[:, offset] > _TIE * best, changes, -changes)
                start = int(np.cumsum(votes[::-1])[::-1].argmax())
                voters[:start] = False
                first = self._samples[start].index if start else 0
            weights, gain = changes[voters], gains[voters, offset]
            agrees = gain > _TIE * best[voters]
            if agrees.sum() < _MIN_FRAMES or weights @ agrees < MIN_AGREEMENT * weights.sum():
                continue
            mismatch = weights @ (1 - similarities[voters, 0]) + _EPSILON
            if weights @ gain / mismatch >= max(MIN_GAIN, _MIN_EVIDENCE / agrees.sum()):
                support[SyncFault("out_of_step", first, frames - 1, offset)] = weights @ agrees
        return max(support, key=support.__getitem__, default=None)

    def _find_blank(self, frames: int) -> SyncFault | None:
        usual = median([one.source_contrast for one in self._samples if not one.is_blank] or [0.0])
        floor = max(_VISIBLE, _FADED * usual)
        for is_blank, group in groupby(self._samples, lambda one: one.is_blank):
            run = list(group)
            evidence = [one for one in run if is_blank and one.source_contrast > floor]
            if evidence and len(run) == len(self._samples):
                return SyncFault("blank", 0, frames - 1)
            if _lasts(evidence):
                return SyncFault("blank", run[0].index, run[-1].index)
        return None

    def _find_freeze(self, frames: int) -> SyncFault | None:
        for _, group in groupby(self._samples, lambda one: one.held_since):
            run = list(group)
            evidence = [one for one in run if one.source_has_moved and not one.is_blank]
            if evidence and len(run) == len(self._samples) >= _MIN_FRAMES:
                return SyncFault("frozen", 0, frames - 1)
            if _lasts(evidence):
                return SyncFault("frozen", run[0].index, run[-1].index)
        return None


@dataclass(frozen=True, eq=False)
class _Thumbnail:
    contrast: float
    """The standard deviation of the pixels around the mean colour."""
    pixels: NDArray[np.float32]
    """[3, H, W], without the mean colour and divided by the contrast, so that a fade is no motion."""
    edges: NDArray[np.float32]
    """From `edge_vector`."""

    @classmethod
    def from_frame(cls, frame: Frames) -> _Thumbnail:
        height, width = working_size(frame.shape[1], frame.shape[2], THUMBNAIL_SIDE)
        planes = [cv2.resize(plane, (width, height), interpolation=cv2.INTER_AREA) for plane in frame]
        pixels = np.array(planes, np.float32)
        pixels -= pixels.mean((1, 2), keepdims=True)
        contrast = float(pixels.std())
        pixels /= max(contrast, _VISIBLE)
        return cls(contrast, pixels, edge_vector(pixels.mean(0)))

    def changed_share(self, other: _Thumbnail, step: float) -> float:
        return float((np.abs(self.pixels - other.pixels) > step).mean())

    def distance_to(self, other: _Thumbnail) -> float:
        return float(np.sqrt(np.square(self.edges - other.edges).sum()))

    def similarity_to(self, other: _Thumbnail) -> float:
        return float(np.einsum("i,i", self.edges, other.edges))  # BLAS would wake its threads


@dataclass(frozen=True, eq=False)
class _Pair:
    index: int
    source: _Thumbnail
    output: _Thumbnail
    similarities: NDArray[np.float32]
    """Of the output to the source's frames, indexed by the signed offset; NaN until that frame is read."""


@dataclass(frozen=True, eq=False)
class _Sample:
    index: int
    time_s: float
    source_contrast: float
    is_blank: bool
    held_since: int
    """The frame at which the output last changed."""
    source_has_moved: bool
    """Whether the source differs from what it was at that frame."""
    change: float
    """How much the output differs from its previous frame; 0 if it repeats that, and after a gap."""
    similarities: NDArray[np.float32]
    """That of its `_Pair`, which later frames complete."""


def _lasts(samples: Sequence[_Sample]) -> bool:
    return len(samples) >= _MIN_FRAMES and samples[-1].time_s - samples[0].time_s >= _MIN_SECONDS
