"""Finds a thing in the frames of the `Grid`, each from one earlier sample, its guide.

The guide is a long step back where the grid has one, so an excerpt needs few of the samples before it, and
gets the same ones as a whole run. A long step counts only if the thing can't have been confused with another
on the way. Otherwise, the guide is a medium step back, and then a usual one.

A mask that doesn't continue its guide's must resemble the selection, and must not be something that was
visible beside the thing. Until the thing is found, the model's scout first tries to rule each frame out.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Literal, Protocol, cast

import numpy as np

from scenivid.imaging.filters import to_uint8
from scenivid.imaging.planes import Grey, Plane
from scenivid.imaging.resampling import resize
from scenivid.imaging.windows import find_window
from scenivid.objects.carry import Carried, read_logits, read_opacity
from scenivid.objects.footage import Footage
from scenivid.objects.grid import Leg, list_frames
from scenivid.objects.recognition import (
    CLEARLY_PRESENT,
    SAME_COLOURS,
    Target,
    compare_colours,
    has_jumped,
    is_explained,
    measure_colours,
    measure_iou,
    overlaps,
)
from scenivid.objects.sam import Image, Mask, Memory, Sam

Change = Literal["light", "scene"] | None
ChangeFinder = Callable[[Sequence[int], Iterable[Image]], Change]
"""Says what changes, other than by motion, in these frames, given their images or parts of them."""
_TRACED = 0.5
"""The IoU with its guide's that a mask must have once the flow has carried it back over a long step."""
_MOST_GROWTH = 2.0
"""The factor by which its area may differ from its guide's if the flow can't confirm it."""
_STEADY_COLOURS = 0.95
"""The likeness of its colours to its guide's below which a dissolve is looked for."""
_KEPT_SAMPLES = 24
"""Those of two long steps, and the ones that lead there."""


@dataclass(eq=False)
class Sample:
    """What the model has found in one frame. Both planes are opacities in 0..255, at `Footage.small_size`."""

    frame: int
    matte: Grey | None = None
    rival: Grey | None = None
    """A look-alike, which is followed so that it isn't taken for the thing."""
    is_traced: bool = field(default=False, kw_only=True)
    """Whether the flow clearly leads to the same mask in its guide."""
    is_recognized: bool = field(default=False, kw_only=True)
    """Whether it would also count without a guide."""
    memory: Memory | None = field(default=None, kw_only=True)
    """It is derived from the matte once that is needed, so a cached sample guides exactly as a new one."""

    @property
    def is_empty(self) -> bool:
        return self.matte is None and self.rival is None

    @property
    def mask(self) -> Mask:
        """Only for a sample with a matte."""
        assert self.matte is not None
        return self.matte > 127


class SampleStore(Protocol):
    """Keeps samples for other runs."""

    def load_sample(self, leg: Leg, frame: int) -> Sample | None: ...

    def save_sample(self, leg: Leg, sample: Sample) -> None: ...


class Sampler:
    """Makes the samples of one thing. Each depends only on the selection, its frame and its `Leg`."""

    def __init__(
        self,
        sam: Sam,
        footage: Footage,
        frame: int,
        matte: Grey,
        store: SampleStore,
        find_change: ChangeFinder,
    ) -> None:
        """`matte` is the selection in `frame`, at the size of the footage."""
        self.footage = footage
        self.report: Callable[[], None] = lambda: None
        """It is called before each sample that takes time."""
        self._sam, self._store, self._find_change = sam, store, find_change
        self._target = Target(sam, footage, frame, matte > 127)
        small = cast(Grey, resize(cast(Plane, matte), footage.small_size))
        self._selected = Sample(frame, small, memory=self._target.memory)
        self._recall = lru_cache(_KEPT_SAMPLES)(self._load_or_step)
        self._search = lru_cache(_KEPT_SAMPLES)(self._search_anew)
        self._follow_back = lru_cache(_KEPT_SAMPLES)(self._step_back)
        self._has_look_alike = lru_cache(_KEPT_SAMPLES)(self._search_look_alike)

    def reach(self, leg: Leg, frame: int) -> Sample:
        """The sample in a frame of the grid or at an end of the leg, as the steps from its origin find it."""
        if frame == self._selected.frame:
            return self._selected
        return self._recall(leg.shorten(frame, self.footage.grid.stretch), frame)

    def settle(self, leg: Leg, frame: int) -> Sample:
        """The same, except that a thing which appears within a medium step is followed back.

        That includes a shot's first frame, in which it may have been too unclear to be found anew.
        """
        grid = self.footage.grid
        sample = earlier = later = self.reach(leg, frame)
        for _ in range(grid.medium // grid.usual):
            if later.is_empty:
                later = self.reach(leg, leg.after(later.frame, grid.usual))
            elif later.matte is not None and earlier.is_empty:
                earlier = self.reach(leg, leg.before(earlier.frame, grid.usual))
        while later.matte is not None and later.frame != frame:
            across = None if earlier.matte is None else earlier
            later = self._follow_back(leg.shorten(later.frame, grid.usual), later, across)
        return later if later.frame == frame else sample

    def look(self, leg: Leg, frame: int, guides: Sequence[Sample]) -> Sample:
        """Run the model on a frame. Two guides lie on either side of it, and the last counts most."""
        if not (guides := [guide for guide in guides if not guide.is_empty]):
            return self._search(frame)
        self.report()
        self.footage.image(frame)  # this also reads the frames that the flow needs
        guide = guides[-1]
        memories = [self._remember(one) for one in guides if one.matte is not None]
        found, score = self._find(frame, memories)
        if found.matte is None:
            return found
        back = self.footage.carry(read_opacity(found.matte), frame, guide.frame)
        thing, rival = (None if one is None else one > 127 for one in (guide.matte, guide.rival))
        if thing is not None and has_jumped(back, thing):
            return Sample(frame, rival=found.matte)
        if thing is not None and overlaps(back, thing):
            found.is_traced = score >= CLEARLY_PRESENT and self._is_traced(guide, found, back)
            is_enclosed = len(memories) > 1  # stage light can look like a dissolve, but the thing returns
            return found if is_enclosed else self._check_dissolve(leg, guide, found)
        if rival is not None and overlaps(back, rival):
            return Sample(frame, rival=found.matte, is_traced=thing is None)
        if thing is not None and is_explained(back, found.matte > 127):
            return Sample(frame, rival=found.matte)
        return found if found.is_recognized else Sample(frame)

    def _load_or_step(self, leg: Leg, frame: int) -> Sample:
        if frame % self.footage.grid.medium:
            return self._step(leg, frame)
        if (sample := self._store.load_sample(leg, frame)) is None:
            self._store.save_sample(leg, sample := self._step(leg, frame))
        return sample

    def _step(self, leg: Leg, frame: int) -> Sample:
        """Take the longest step to a frame that is safe. Where the thing is absent, every other suffices."""
        if frame == leg.origin:
            return self._search(frame)
        grid = self.footage.grid
        nearest = leg.before(frame, grid.usual)
        starts = (leg.before(frame, length) for length in (grid.long, grid.medium) if frame % length == 0)
        for start in sorted(set(starts) - {nearest}, key=lambda start: leg.step * start):
            guide = self.reach(leg, start)
            if self._is_safe(guide, sample := self.look(leg, frame, [guide])):
                return sample
        guide = self.reach(leg, nearest)
        if guide.is_empty and frame % grid.stretch and frame != leg.end:
            return Sample(frame)
        return self.look(leg, frame, [guide])

    def _is_safe(self, guide: Sample, sample: Sample) -> bool:
        """Whether a long step counts: the flow confirms it, or neither frame has anything to confuse."""
        if sample.is_traced:
            return True
        if not sample.is_recognized or guide.rival is not None:
            return False
        seen = [one for one in (guide, sample) if one.matte is not None]
        areas = [int(np.count_nonzero(one.mask)) for one in seen]
        return max(areas) <= _MOST_GROWTH * min(areas) and not any(map(self._has_look_alike, seen))

    def _is_traced(self, guide: Sample, sample: Sample, back: Carried) -> bool:
        """Whether the flow leads back to the guide's mask, and stays on the thing's colours on the way.

        Where the flow loses a thing, its mask stays behind, and a look-alike could step into it.
        """
        footage, usual = self.footage, self.footage.grid.usual
        if measure_iou(back.matte > 0.5, guide.mask) < _TRACED:
            return False
        colours, matte = self._measure_colours(sample), sample.mask.astype(np.float32)
        # The nearest sample is left out, because carrying to it would read every frame.
        for frame in list_frames(sample.frame, guide.frame)[2 * usual : -1 : usual]:
            mask = footage.carry(matte, sample.frame, frame).matte > 0.5
            if compare_colours(colours, measure_colours(footage.small(frame), mask)) < SAME_COLOURS:
                return False
        return True

    def _check_dissolve(self, leg: Leg, guide: Sample, sample: Sample) -> Sample:
        """The model follows a mask through a dissolve, onto whatever takes the thing's place.

        In another scene, the thing must be found anew, as after a cut. If only its place has changed, the
        model must still know it, whatever its colours: a phone can show another page.
        """
        footage, frame = self.footage, sample.frame
        if compare_colours(self._measure_colours(guide), self._measure_colours(sample)) >= _STEADY_COLOURS:
            return sample
        first, last = sorted((guide.frame, frame), key=lambda one: leg.step * one)
        ends = leg.move(first, -footage.grid.medium), leg.move(last, footage.grid.stretch)
        frames = footage.grid.list_coarse(min(ends), max(ends))
        if self._find_change(frames, map(footage.small, frames)) == "scene":
            return self._search(frame)
        window = find_window(guide.mask | sample.mask)
        if sample.is_recognized or not self._find_change(
            frames, (footage.small(one)[window] for one in frames)
        ):
            return sample
        return sample if self._find(frame, [])[1] >= CLEARLY_PRESENT else Sample(frame)

    def _measure_colours(self, sample: Sample) -> Plane:
        return measure_colours(self.footage.small(sample.frame), sample.mask)

    def _search_anew(self, frame: int) -> Sample:
        self.report()
        if not self._target.may_be_in(frame):
            return Sample(frame)
        found, _ = self._find(frame, [])
        return found if found.is_recognized else Sample(frame)

    def _step_back(self, leg: Leg, later: Sample, across: Sample | None) -> Sample:
        """`across` shows the thing on the other side of a short gap."""
        guides = [later] if across is None else [across, later]
        return self.look(leg, leg.before(later.frame, self.footage.grid.usual), guides)

    def _search_look_alike(self, sample: Sample) -> bool:
        return self._target.has_look_alike(sample.frame, sample.mask)

    def _find(self, frame: int, memories: Sequence[Memory]) -> tuple[Sample, float]:
        """The model's answer, and the logit that the thing is present."""
        guess = self._sam.find(self.footage.encode(self._sam, frame), self._target.memory, memories)
        found = Sample(frame, to_uint8(read_logits(guess.logits, self.footage.small_size)))
        if guess.score <= 0 or not found.mask.any():
            return Sample(frame), guess.score
        found.is_recognized = self._target.recognizes(guess, self._measure_colours(found))
        return found, guess.score

    def _remember(self, sample: Sample) -> Memory:
        if sample.memory is None:
            sample.memory = self._sam.remember(self.footage.encode(self._sam, sample.frame), sample.mask)
        return sample.memory
