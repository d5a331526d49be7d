"""The matte of a selection in the frame in which it was made."""

from __future__ import annotations

import threading
from collections.abc import Sequence
from contextlib import closing

import numpy as np

from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.errors import ConfigError, InputError
from scenivid.imaging.filters import to_uint8
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.reduced_rgb import read_rgb
from scenivid.motion.consistency import working_size
from scenivid.objects import sam
from scenivid.objects.carry import fit_matte, read_logits
from scenivid.objects.sam import Features, Guess, Image
from scenivid.objects.selection import Extent, Point, Selection

NEEDS_FILE = "--object needs a file or an image sequence as the source, because it reads the frames twice"
_MATTE_SIDE = 640
"""The longer side of the frames that are tracked, and so of the mattes."""
_SMALLER = 0.8
"""The largest share of the whole that a part can have."""
_PLAUSIBLE = 0.5
"""The share of the best score that a whole needs. A thing that is no part of anything has a bad one."""
_DOUBTFUL = 2.5
_MOST_DOUBTFUL = 1.5
"""The logit by which a mask is widened for each unit that its score lacks, and its limit. It closes holes."""
_SAME_READING = 0.65
"""The IoU that a refined mask must have with the first."""
_SPECK = 1.0
"""The logit that a separate area of a mask must reach somewhere. Sleeves do, and stray blotches don't."""
_LEAST_PIXELS = 12
"""Of a matte that isn't empty."""


class ObjectPicker:
    """Answers clicks on one source. Further clicks in the same frame are quick. It is thread-safe."""

    def __init__(self, source: SourceAnalysis | None, device: str = "cpu") -> None:
        """Raises `ConfigError` if the frames come from a pipe, a camera or arrays."""
        if source is None or not source.is_rereadable:
            raise ConfigError(NEEDS_FILE)
        self.source, self.device = source, device
        self.size = working_size(source.reader.info.height, source.reader.info.width, _MATTE_SIDE)
        """Height and width of the mattes."""
        self._lock = threading.RLock()
        self._last: tuple[int, Image, Features] | None = None

    def matte(self, selection: Selection) -> Grey:
        """The opacity of the thing in 0..255, at `size`. Tracking begins with exactly this matte.

        Raises:
            ConfigError: the time is beyond the end, or nothing is selected.
            DependencyError, CheckpointError: as `load_sam`.
        """
        image, features = self.encode(self.source.frame_at(selection.time_s))
        adding = [point for point in selection.points if point.adds]
        prompts: list[Sequence[Point]] = [selection.points]
        if selection.extent == "part" and selection.box is None:  # together, they would select the whole
            prompts = [[point, *(one for one in selection.points if not one.adds)] for point in adding]
        logits = np.maximum.reduce([self._answer(features, points, selection) for points in prompts])
        matte = fit_matte(read_logits(logits, self.size), image)
        if np.count_nonzero(matte > 127) < _LEAST_PIXELS:
            raise ConfigError("nothing is selected there: move the points, or draw a box around the thing")
        return matte

    def read(self, frames: Sequence[int]) -> list[Image]:
        """Read frames in any order. A damaged one is replaced by the nearest of the others.

        Raises:
            InputError: none can be read, or the source has been replaced.
        """
        source, path = self.source, self.source.reader.info.path
        with closing(source.read(sorted(set(frames)), self.size)) as clips:
            images = {index: to_uint8(np.dstack(list(read_rgb(clip, self.size)))) for index, clip in clips}
        if not source.is_unchanged:
            raise InputError(f"{path} or its LUT was changed while --object read it: run the command again")
        if not images:
            raise InputError(f"{path}: --object can't read the frames at {source.seconds(frames[0]):.3f} s")
        return [images[one if one in images else min(images, key=lambda at: abs(at - one))] for one in frames]

    def encode(self, frame: int, image: Image | None = None) -> tuple[Image, Features]:
        """A frame with its features, which are kept until another is asked for. `image` saves reading it."""
        with self._lock:
            if self._last is None or self._last[0] != frame:
                model = sam.load_sam(self.device)
                image = self.read([frame])[0] if image is None else image
                self._last = frame, image, model.encode(image)
            return self._last[1:]

    def _answer(self, features: Features, points: Sequence[Point], selection: Selection) -> Plane:
        """The model's first answer to a click is ragged, so it is refined if that keeps the reading."""
        model = sam.load_sam(self.device)
        *guesses, single = model.propose(features, points, selection.box)
        if len(points) > 1 or selection.box:
            guesses.append(single)
        first = _choose(guesses, points, selection.extent)
        widened = first.logits + min(_DOUBTFUL * (1 - first.score), _MOST_DOUBTFUL) > 0
        refined = model.refine(features, points, selection.box, widened)
        before, after = first.logits > 0, refined.logits > 0
        is_same = np.count_nonzero(before & after) > _SAME_READING * np.count_nonzero(before | after)
        is_better = is_same and _count_errors(refined, points) <= _count_errors(first, points)
        return _remove_specks((refined if is_better else first).logits)


def _choose(guesses: Sequence[Guess], points: Sequence[Point], extent: Extent) -> Guess:
    """Choose among the readings that contradict the fewest points."""
    fewest = min(_count_errors(guess, points) for guess in guesses)
    guesses = [guess for guess in guesses if _count_errors(guess, points) == fewest]
    best = max(guesses, key=lambda guess: guess.score)
    whole = max((guess for guess in guesses if guess.score >= _PLAUSIBLE * best.score), key=_measure_area)
    parts = [guess for guess in guesses if _measure_area(guess) < _SMALLER * _measure_area(whole)]
    if extent == "part" and parts:
        return max(parts, key=lambda guess: guess.score)
    return whole if extent == "whole" else best


def _remove_specks(logits: Plane) -> Plane:
    areas = cv.connectedComponents((logits > 0).view(np.uint8))[1]
    is_kept = np.isin(areas, areas[logits >= min(_SPECK, logits.max())])
    return np.where(is_kept | (areas == 0), logits, np.float32(-_SPECK))


def _measure_area(guess: Guess) -> int:
    return int(np.count_nonzero(guess.logits > 0))


def _count_errors(guess: Guess, points: Sequence[Point]) -> int:
    def is_inside(point: Point) -> bool:
        sides = zip((point.y, point.x), guess.logits.shape, strict=True)
        return bool(guess.logits[tuple(min(int(place * side), side - 1) for place, side in sides)] > 0)

    return sum(is_inside(point) != point.adds for point in points)
