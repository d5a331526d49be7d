"""Chooses what a selection means among the model's readings of its points.

The first point, or the box, selects a thing. Each further point that it leaves out adds a part.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from scenivid.imaging.filters import gaussian_blur, masked_mean, square_kernel
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.windows import find_window
from scenivid.objects.carry import read_logits
from scenivid.objects.recognition import compare_colours, measure_colours, measure_iou
from scenivid.objects.sam import Features, Guess, Image, Mask, Sam
from scenivid.objects.selection import Box, Extent, Point, Selection

_SMALLER = 0.8
"""The largest share of the whole that a part can have."""
_PLAUSIBLE = 0.5
"""The share of the best score with which a larger reading is preferred."""
_WIDENINGS = 0.0, 0.7, 1.4
"""The logits by which the largest reading is widened, for the boxes in which the whole is looked for."""
_STRAY = 0.15
"""An area of a mask that has less than this share of the largest doesn't count for its box."""
_SAME_THING = 0.7
"""The share of a larger mask from which another shows the same thing."""
_LEAST_SCORE, _LIKELY_SCORE, _SURE_SCORE = 0.15, 0.5, 0.8
"""The score that any part needs, a part of a heap, and a very small one."""
_SCRAP, _SURE_SCRAP = 0.05, 0.01
"""The share of the whole below which a part is a scrap, and the same for a sure one. A sleeve has 0.06."""
_FOREIGN_COLOURS = 0.3
"""The likeness to the rest of the whole below which a scrap is a thing of its own, like a ball on grass."""
_HEAP_BLUR, _HEAP_VARIANCE = 0.05, 0.3
"""A blur relative to a thing's size, and the share of its colours' variance that it leaves of a mere texture.

Three dishes kept at most 0.26, and ten people at least 0.34.
"""
_SIMILAR_SIZE = 1.5
"""The largest part that a further point adds, relative to what is selected already."""
_DOUBTFUL = 2.5
_MOST_DOUBTFUL = 1.5
"""The logit by which a mask is widened for each unit that its score lacks, and its limit. It closes holes."""
_SAME_READING = 0.65
"""The IoU that a refined mask must have with the first."""
_SPECK = 1.0
"""The logit that a separate area of a mask must reach somewhere. Sleeves do, and stray blotches don't."""
_ONE_CELL = square_kernel(1)


def read_selection(sam: Sam, image: Image, features: Features, selection: Selection) -> Plane:
    """The model's logits of what is selected in a frame."""
    adding = [point for point in selection.points if point.adds]
    subtracting = [point for point in selection.points if not point.adds]
    first = selection.points if selection.box else [adding[0], *subtracting]
    prompt = _Prompt(sam, image, features, first, selection.box)
    logits = prompt.refine(prompt.choose(selection.extent))
    for point in adding:
        if not _contains(logits, point) and (selection.box or point is not adding[0]):
            prompt = replace(prompt, points=[point, *subtracting], box=None)
            part = prompt.refine(prompt.choose_addition(logits > 0))
            logits = cv.morphologyEx(np.maximum(logits, part), cv2.MORPH_CLOSE, _ONE_CELL)
    return logits


@dataclass(frozen=True, eq=False)
class _Prompt:
    sam: Sam
    image: Image
    features: Features
    points: Sequence[Point]
    box: Box | None

    def choose(self, extent: Extent) -> Guess:
        whole, parts, likeliest = self._list_readings()
        if extent == "part" and parts:
            return _prefer_larger(parts)
        return likeliest if extent == "auto" else whole

    def choose_addition(self, selected: Mask) -> Guess:
        """A reading beside what is selected, and not much larger. If there is none, it is the smallest."""
        whole, parts, likeliest = self._list_readings()
        area = np.count_nonzero(selected)
        fitting = [
            guess
            for guess in (whole, *parts)
            if _measure_area(guess) <= _SIMILAR_SIZE * area
            and np.count_nonzero(selected & (guess.logits > 0)) < _SAME_THING * area
        ]
        if likeliest in fitting:
            return likeliest
        return _prefer_larger(fitting) if fitting else min([whole, *parts], key=_measure_area)

    def refine(self, first: Guess) -> Plane:
        """The model's first answer to a click is ragged, so it is refined if that keeps the reading."""
        widened = first.logits + min(_DOUBTFUL * (1 - first.score), _MOST_DOUBTFUL) > 0
        refined = self.sam.refine(self.features, self.points, self.box, widened)
        is_same = measure_iou(first.logits > 0, refined.logits > 0) > _SAME_READING
        is_better = is_same and self._count_errors(refined) <= self._count_errors(first)
        return _remove_specks((refined if is_better else first).logits)

    def _list_readings(self) -> tuple[Guess, list[Guess], Guess]:
        """The whole, its parts and the likeliest of these, among those that contradict the fewest points."""
        *guesses, single = self.sam.propose(self.features, self.points, self.box)
        if len(self.points) > 1 or self.box:
            guesses.append(single)
        fewest = min(map(self._count_errors, guesses))
        guesses = [guess for guess in guesses if self._count_errors(guess) == fewest]
        whole = _prefer_larger(guesses) if self.box else self._complete(guesses)
        _, *smaller = sorted(guesses, key=_measure_area, reverse=True)
        parts = [guess for guess in smaller if self._is_part(guess, whole)]
        large = [guess for guess in guesses if _measure_area(guess) >= _SMALLER * _measure_area(whole)]
        likeliest = max([*large, *parts], key=_get_score, default=whole)
        return whole, parts, likeliest if likeliest in parts or self.box else whole

    def _complete(self, guesses: Sequence[Guess]) -> Guess:
        """The whole around a point. A click on a detail gives only a hint of it, and a box all of it."""
        hint = max(guesses, key=_measure_area)
        if not _measure_area(hint):
            return hint
        boxed = (self.sam.outline(self.features, _bound(hint.logits + more)) for more in _WIDENINGS)
        fitting = (guess for guess in boxed if self._count_errors(guess) <= self._count_errors(hint))
        best = max(fitting, key=_get_score, default=hint)
        alike = [guess for guess in guesses if _measure_area(guess) > _SAME_THING * _measure_area(best)]
        return max([best, *alike], key=_measure_stability)

    def _is_part(self, guess: Guess, whole: Guess) -> bool:
        share = _measure_area(guess) / max(_measure_area(whole), 1)
        if not 0 < share < _SMALLER or guess.score < _LEAST_SCORE:
            return False
        own, entire = (read_logits(one.logits, self.image.shape[:2]) > 0.5 for one in (guess, whole))
        likeness = compare_colours(*(measure_colours(self.image, one) for one in (own, entire & ~own)))
        if likeness < _FOREIGN_COLOURS:
            return True
        if guess.score >= _SURE_SCORE:
            return share >= _SURE_SCRAP
        return share >= _SCRAP and (guess.score >= _LIKELY_SCORE or not _is_heap(self.image, entire))

    def _count_errors(self, guess: Guess) -> int:
        """A point on the border of a reading is on the thing that was meant."""
        widened = cv.dilate(guess.logits, _ONE_CELL)
        return sum(_contains(widened if one.adds else guess.logits, one) != one.adds for one in self.points)


def _prefer_larger(guesses: Sequence[Guess]) -> Guess:
    least = _PLAUSIBLE * max(map(_get_score, guesses))
    return max((guess for guess in guesses if guess.score >= least), key=_measure_area)


def _is_heap(image: Image, mask: Mask) -> bool:
    """Whether a thing is one texture all over, like rice. The model cuts arbitrary pieces out of that."""
    lab = cv.cvtColor(image, cv2.COLOR_RGB2Lab).astype(np.float32)
    blurred = masked_mean(lab, mask.astype(np.float32), _HEAP_BLUR * np.sqrt(np.count_nonzero(mask)))
    return bool(blurred[mask].var(0).sum() < _HEAP_VARIANCE * lab[mask].var(0).sum())


def _bound(logits: Plane) -> Box:
    """The box around the main areas of a mask."""
    smooth = gaussian_blur(logits, 1.0)
    _, areas, stats, _ = cv.connectedComponentsWithStats((smooth >= min(smooth.max(), 0)).view(np.uint8))
    sizes = stats[:, cv2.CC_STAT_AREA]
    rows, columns = find_window((sizes >= _STRAY * sizes[1:].max())[areas] & (areas > 0))
    height, width = logits.shape
    return columns.start / width, rows.start / height, columns.stop / width, rows.stop / height


def _remove_specks(logits: Plane) -> Plane:
    areas = cv.connectedComponents((logits > 0).view(np.uint8))[1]
    is_kept = np.isin(areas, areas[logits >= min(_SPECK, logits.max())])
    return np.where(is_kept | (areas == 0), logits, np.float32(-_SPECK))


def _get_score(guess: Guess) -> float:
    return guess.score


def _measure_area(guess: Guess) -> int:
    return int(np.count_nonzero(guess.logits > 0))


def _measure_stability(guess: Guess) -> float:
    """The IoU of a mask at a higher and a lower threshold (Kirillov et al. 2023). It is low if ragged."""
    return measure_iou(guess.logits > 1, guess.logits > -1)


def _contains(logits: Plane, point: Point) -> bool:
    sides = zip((point.y, point.x), logits.shape, strict=True)
    return bool(logits[tuple(min(int(place * side), side - 1) for place, side in sides)] > 0)
