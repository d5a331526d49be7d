"""Follows a thing through a few seconds of one shot.

The model runs on evenly spaced frames, and between two of them wherever the flow can't explain its answers.
A mask that doesn't continue the previous one must resemble the selection, and must not be something that was
visible beside the thing. Until the thing is found, the model's scout first tries to rule each frame out.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import pairwise

import cv2
import numpy as np

from scenivid.imaging.filters import square_kernel
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.objects.carry import Carried, Footage, blend, fit_matte, read_logits, read_opacity
from scenivid.objects.sam import Features, Image, Mask, Memory, Sam

_RECENT = 2
"""Samples that the model attends to, apart from the selection. Each costs a tenth of a sample's time."""
_FOUND_ANEW = 2.0
"""The least logit of the thing's presence, where no earlier mask leads to it."""
_SAME_COLOURS = 0.6
"""The least Bhattacharyya coefficient of its colours with the selection's there."""
_SCOUTED_SCORE, _SCOUTED_COLOURS = 1.0, 0.55
"""The same for the scout. They passed all that the model found of ten things, and a fifth of other frames."""
_COLOUR_BINS = [6, 16, 16]
"""Of L, a and b. Lightness is coarse, since it changes between shots."""
_CONTINUES = 0.25
"""The share of the smaller of two masks that they must have in common to be one thing."""
_EXPLAINED = 0.6
"""The share of a mask that the flow must explain in an earlier frame, for it to have been visible there."""
_AGREES = 0.75
"""The IoU of a carried mask with the next sample from which no sample is needed between them."""
_TOLERANCE = square_kernel(2)
"""Differences that are thinner than this are the model's uncertainty about a border."""


@dataclass(frozen=True, eq=False)
class Target:
    """The thing in the frame in which it was selected."""

    memory: Memory
    colours: Plane
    """From `measure_colours`."""
    scout: tuple[Sam, Memory] | None
    """`Sam.scout`, and its own memory of that frame."""

    @classmethod
    def remember(cls, sam: Sam, image: Image, features: Features, mask: Mask) -> Target:
        small = sam.scout
        scout = None if small is None else (small, small.remember(small.encode(image), mask))
        return cls(sam.remember(features, mask), measure_colours(image, mask), scout)

    def may_be_in(self, image: Image) -> bool:
        """False if the scout rules that out."""
        if self.scout is None:
            return True
        scout, memory = self.scout
        guess, _ = scout.find(scout.encode(image), memory, [])
        mask = read_logits(guess.logits, image.shape[:2]) > 0.5
        return guess.score >= _SCOUTED_SCORE and self.compare_colours(image, mask) >= _SCOUTED_COLOURS

    def compare_colours(self, image: Image, mask: Mask) -> float:
        return float(np.sqrt(measure_colours(image, mask) * self.colours).sum())


@dataclass(frozen=True, eq=False)
class Spacing:
    """Frames from one sample to the next."""

    usual: int
    least: int


@dataclass(frozen=True, eq=False)
class Stretch:
    """The result for consecutive frames. All planes are opacities in 0..255."""

    mattes: Sequence[Grey | None]
    """None where the thing is absent."""
    rival: Grey | None = None
    """A look-alike in the last frame."""


@dataclass(frozen=True, eq=False)
class _Sample:
    matte: Plane | None = None
    memory: Memory | None = None
    rival: Plane | None = None

    @property
    def is_empty(self) -> bool:
        return self.matte is None and self.rival is None


@dataclass(frozen=True, eq=False)
class Sampler:
    """Makes one `Stretch`."""

    sam: Sam
    target: Target
    footage: Footage
    encode: Callable[[int], Features]
    """Returns the features of a frame of the footage."""
    spacing: Spacing

    def follow(self, before: Stretch | None) -> Stretch:
        """`before` ends with the first frame of the footage; it is None at the start of a shot."""
        last = self.footage.last
        samples = {} if before is None else {0: self._resume(before)}
        count = max(round(last / self.spacing.usual), 1)
        frames = sorted({round(last * number / count) for number in range(count + 1)})
        self._sample_evenly(frames, samples)
        for first, second in pairwise(sorted(samples)):
            self._refine(first, second, samples)
        mattes = self._fill(samples)
        if before is not None:
            mattes[0] = before.mattes[-1]
        rival = samples[last].rival
        return Stretch(mattes, None if rival is None else cv.convertScaleAbs(rival, alpha=255))

    def _resume(self, before: Stretch) -> _Sample:
        """Begin with what is cached, so that tracking gives the same result after an interruption."""
        matte, rival = (
            None if one is None else read_opacity(one) for one in (before.mattes[-1], before.rival)
        )
        memory = None if matte is None else self.sam.remember(self.encode(0), matte > 0.5)
        return _Sample(matte, memory, rival)

    def _sample_evenly(self, frames: list[int], samples: dict[int, _Sample]) -> None:
        """Where the thing is absent, every other frame suffices. Once it appears, it is followed back too.

        That includes a shot's first frame, in which it may have been too unclear to be found anew.
        """
        resumed = set(samples)
        if all(sample.is_empty for sample in samples.values()):
            self.footage.prefetch([*frames[::2], frames[-1]])
        for number, frame in enumerate(frames):
            before = samples.get(frames[number - 1]) if number else None
            is_absent = before is not None and before.is_empty
            if frame in samples or (is_absent and frame != frames[-1]):
                continue
            samples[frame] = self._look(frame, sorted(samples), samples)
            for later, earlier in pairwise(frames[number::-1]):
                is_known = earlier in resumed or (earlier in samples and not samples[earlier].is_empty)
                if samples[later].matte is None or is_known:
                    break
                samples[earlier] = self._look(earlier, [later], samples)

    def _refine(self, first: int, second: int, samples: dict[int, _Sample]) -> None:
        """Sample between two frames, as in fast motion, or where the thing appears or leaves."""
        if second - first < 2 * self.spacing.least or self._agree(first, second, samples):
            return
        middle = (first + second) // 2
        guides = [second, first] if samples[first].matte is not None else [first, second]
        samples[middle] = self._look(middle, guides, samples)
        self._refine(first, middle, samples)
        self._refine(middle, second, samples)

    def _agree(self, first: int, second: int, samples: dict[int, _Sample]) -> bool:
        one, other = samples[first].matte, samples[second].matte
        if one is None or other is None:
            return one is other
        carried, seen = self.footage.carry(one, first, second).matte > 0.5, other > 0.5
        different = cv.morphologyEx((carried ^ seen).view(np.uint8), cv2.MORPH_OPEN, _TOLERANCE)
        return bool(np.count_nonzero(different) <= (1 - _AGREES) * np.count_nonzero(carried | seen))

    def _look(self, frame: int, guides: Sequence[int], samples: dict[int, _Sample]) -> _Sample:
        """Run the model on a frame. `guides` are frames with samples, of which the last counts most."""
        known = [one for one in guides if not samples[one].is_empty]
        image = self.footage.image(frame)
        if not known and not self.target.may_be_in(image):
            return _Sample()
        memories = [memory for guide in guides if (memory := samples[guide].memory) is not None]
        guess, memory = self.sam.find(self.encode(frame), self.target.memory, memories[-_RECENT:])
        matte = read_logits(guess.logits, self.footage.size)
        mask = matte > 0.5
        if guess.score <= 0 or not mask.any():
            return _Sample()
        if known:
            guide = samples[known[-1]]
            back = self.footage.carry(matte, frame, known[-1])
            if _has_jumped(back, guide.matte):
                return _Sample(rival=matte)
            if _overlaps(back.matte, guide.matte):
                return _Sample(matte, memory)
            if _overlaps(back.matte, guide.rival) or (guide.matte is not None and _is_explained(back, mask)):
                return _Sample(rival=matte)
        is_same = guess.score >= _FOUND_ANEW and self.target.compare_colours(image, mask) >= _SAME_COLOURS
        return _Sample(matte, memory) if is_same else _Sample()

    def _fill(self, samples: dict[int, _Sample]) -> list[Grey | None]:
        """Fit every frame alike, so that the samples don't stand out."""
        mattes = {frame: self._fit(sample.matte, frame) for frame, sample in samples.items()}
        for first, second in pairwise(sorted(samples)):
            one, other = samples[first].matte, samples[second].matte
            forward = [] if one is None else self.footage.carry_through(one, first, second)
            backward = [] if other is None else self.footage.carry_through(other, second, first)[::-1]
            for number, frame in enumerate(range(first + 1, second)):
                if forward and backward:
                    matte = blend(forward[number], backward[number], (frame - first) / (second - first))
                    mattes[frame] = self._fit(matte, frame)
                elif carried := forward or backward:
                    mattes[frame] = self._fit(_keep_recognized(carried[number]), frame)
        return [mattes.get(frame) for frame in range(self.footage.last + 1)]

    def _fit(self, matte: Plane | None, frame: int) -> Grey | None:
        fitted = None if matte is None else fit_matte(matte, self.footage.image(frame))
        return fitted if fitted is not None and fitted.max() > 127 else None


def measure_colours(image: Image, mask: Mask) -> Plane:
    """The smoothed histogram of a mask's colours in CIELAB, which sums to 1."""
    lab = cv.cvtColor(image, cv2.COLOR_RGB2Lab)
    counts = cv.calcHist([lab], [0, 1, 2], mask.view(np.uint8), _COLOUR_BINS, [0, 256, 32, 224, 32, 224])
    for axis in range(3):
        padded = np.pad(counts, [(1, 1) if one == axis else (0, 0) for one in range(3)], "edge")
        counts = np.lib.stride_tricks.sliding_window_view(padded, 3, axis) @ np.array([1, 4, 1], np.float32)
    return np.asarray(counts / max(counts.sum(), 1))


def _overlaps(one: Plane, other: Plane | None) -> bool:
    if other is None:
        return False
    first, second = one > 0.5, other > 0.5
    smaller = min(np.count_nonzero(first), np.count_nonzero(second))
    return bool(np.count_nonzero(first & second) > _CONTINUES * smaller)


def _has_jumped(back: Carried, earlier: Plane | None) -> bool:
    """Whether a mask has left most of the thing for something larger beside it, such as what now hides it."""
    if earlier is None:
        return False
    thing = earlier > 0.5
    kept = np.count_nonzero(thing & (back.matte > 0.5))
    beside = np.count_nonzero(~thing & (back.matte * back.trust > 0.5))
    return bool(2 * kept < np.count_nonzero(thing) < beside)


def _is_explained(back: Carried, mask: Mask) -> bool:
    """Whether what has a mask was already visible in the frame to which it has been carried."""
    return bool(np.count_nonzero(back.matte * back.trust > 0.5) > _EXPLAINED * np.count_nonzero(mask))


def _keep_recognized(carried: Carried) -> Plane:
    """A matte that no sample confirms from the other side. If much has changed, only the rest stays."""
    return carried.matte if _is_explained(carried, carried.matte > 0.5) else carried.matte * carried.trust
