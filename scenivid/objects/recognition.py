"""Tells the selected thing from others: by the model, by its colours, and by where the flow leads."""

from __future__ import annotations

from functools import cached_property

import cv2
import numpy as np

from scenivid.imaging.filters import square_kernel
from scenivid.imaging.planes import Plane, cv
from scenivid.objects.carry import Carried, read_logits
from scenivid.objects.footage import Footage
from scenivid.objects.sam import Features, Guess, Image, Mask, Memory, Sam

CLEARLY_PRESENT = 2.0
"""The least logit of the thing's presence, where no mask nearby leads to it."""
SAME_COLOURS = 0.6
"""The least Bhattacharyya coefficient of its colours with the selection's there."""
_SCOUTED_SCORE, _SCOUTED_COLOURS = 1.0, 0.55
"""The same for the scout. They passed all that the model found of ten things, and a fifth of other frames."""
_COLOUR_BINS = [6, 16, 16]
"""Of L, a and b. Lightness is coarse, since it changes between shots."""
_CONTINUES = 0.25
"""The share of the smaller of two masks that they must have in common to be one thing."""
_EXPLAINED = 0.6
"""The share of a mask that the flow must explain in an earlier frame, for it to have been visible there."""
_FRINGE = square_kernel(6)
"""What is hidden along with a mask, since the model would find the rim that it misses."""


class Target:
    """The thing in the frame in which it was selected."""

    def __init__(self, sam: Sam, footage: Footage, frame: int, mask: Mask) -> None:
        self._footage, self._frame, self._mask = footage, frame, mask
        self._sam, self._scout = sam, sam.scout or sam
        self._colours = measure_colours(footage.peek(frame), mask)
        self.memory = sam.remember(footage.encode(sam, frame), mask)

    def recognizes(self, guess: Guess, colours: Plane) -> bool:
        """Whether an answer of the model, with the colours of its mask, needs no other evidence."""
        return guess.score >= CLEARLY_PRESENT and compare_colours(colours, self._colours) >= SAME_COLOURS

    def may_be_in(self, frame: int) -> bool:
        """False if the scout rules that out."""
        if self._scout is self._sam:
            return True
        return self._is_scouted(self._footage.small(frame), self._footage.encode(self._scout, frame))

    def has_look_alike(self, frame: int, mask: Mask) -> bool:
        """Whether the thing may still be in a frame once this small mask is painted over."""
        image = self._footage.small(frame).copy()
        is_hidden = cv.dilate(mask.view(np.uint8), _FRINGE) > 0
        image[is_hidden] = cv.mean(image, (~is_hidden).view(np.uint8))[:3]
        return self._is_scouted(image, self._scout.encode(image))

    def _is_scouted(self, image: Image, features: Features) -> bool:
        guess = self._scout.find(features, self._scouted, [])
        if guess.score < _SCOUTED_SCORE:
            return False
        colours = measure_colours(image, read_logits(guess.logits, image.shape[:2]) > 0.5)
        return compare_colours(colours, self._colours) >= _SCOUTED_COLOURS

    @cached_property
    def _scouted(self) -> Memory:
        return self._scout.remember(self._footage.encode(self._scout, self._frame), self._mask)


def measure_colours(image: Image, mask: Mask) -> Plane:
    """The smoothed histogram of a mask's colours in CIELAB, which sums to 1."""
    lab = cv.cvtColor(image, cv2.COLOR_RGB2Lab)
    counts = cv.calcHist([lab], [0, 1, 2], mask.view(np.uint8), _COLOUR_BINS, [0, 256, 32, 224, 32, 224])
    for axis in range(3):
        padded = np.pad(counts, [(1, 1) if one == axis else (0, 0) for one in range(3)], "edge")
        counts = np.lib.stride_tricks.sliding_window_view(padded, 3, axis) @ np.array([1, 4, 1], np.float32)
    return np.asarray(counts / max(counts.sum(), 1))


def compare_colours(one: Plane, other: Plane) -> float:
    """The Bhattacharyya coefficient of two histograms: 1 if they are equal, and 0 if they share nothing."""
    return float(np.sqrt(one * other).sum())


def measure_iou(one: Mask, other: Mask) -> float:
    return int(np.count_nonzero(one & other)) / max(int(np.count_nonzero(one | other)), 1)


def overlaps(back: Carried, earlier: Mask) -> bool:
    """Whether a mask, carried back to an earlier frame, continues the one there."""
    later = back.matte > 0.5
    smaller = min(np.count_nonzero(later), np.count_nonzero(earlier))
    return bool(np.count_nonzero(later & earlier) > _CONTINUES * smaller)


def has_jumped(back: Carried, earlier: Mask) -> bool:
    """Whether a mask has left most of the thing for something larger beside it, such as what now hides it."""
    kept = np.count_nonzero(earlier & (back.matte > 0.5))
    beside = np.count_nonzero(~earlier & (back.matte * back.trust > 0.5))
    return bool(2 * kept < np.count_nonzero(earlier) < beside)


def is_explained(back: Carried, mask: Mask) -> bool:
    """Whether what has a mask was already visible in the frame to which it has been carried."""
    return bool(np.count_nonzero(back.matte * back.trust > 0.5) > _EXPLAINED * np.count_nonzero(mask))
