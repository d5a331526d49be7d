"""Follows a selection through a source, as far as somebody asks, and caches its mattes on disk.

The shot of the selection is followed outwards from its frame. Every other shot is followed from its first
frame, with only the selection in the model's memory. A frame therefore has the same matte in every run, and
an excerpt needs no other shots. Shots are divided into stretches of about two seconds, each of which is one
entry of the cache, and continues the previous one.
"""

from __future__ import annotations

import io
import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import cached_property
from itertools import groupby
from typing import Any

import numpy as np

from scenivid.engine.objects.picker import ObjectPicker
from scenivid.errors import ConfigError
from scenivid.imaging.planes import Grey
from scenivid.machine.compiled_cache import matte_cache
from scenivid.objects import sam
from scenivid.objects.carry import Footage
from scenivid.objects.sampling import Sampler, Spacing, Stretch, Target
from scenivid.objects.selection import Selection

Progress = Callable[[int, int], None]
"""Called with the finished and the total frames. An exception, such as `Cancelled`, ends the work."""
TRACKING_VERSION = 4
"""Raise this when the mattes change."""
_USUAL_S, _LEAST_S = 0.45, 0.11
"""The time from one sample to the next on a CPU, and the same in the fastest motion."""
_MAX_SPACING = 27
"""In frames. It bounds the memory at high frame rates."""
_STRETCH_SAMPLES = 4
_SCAN_FRAMES = 250
"""The step in which the start of a shot is searched."""


@dataclass(frozen=True)
class Span:
    """Consecutive frames in which the thing was found."""

    frames: range
    start_s: float
    end_s: float
    """Seconds after the source's first frame. The end is that of the last frame."""


@dataclass(frozen=True)
class _Place:
    """Where a stretch lies."""

    origin: int
    """The frame from which its shot is followed."""
    frames: range
    """In the order of tracking. Unless the first is the origin, it is the last of the previous stretch."""


class ObjectTrack:
    """The mattes of one selection. Frames count from the source's first. It is thread-safe.

    Methods that track raise the errors of `ObjectPicker.matte`. What is cached needs no model.
    """

    def __init__(self, picker: ObjectPicker, selection: Selection) -> None:
        """Raises `ConfigError` if the selection's time is beyond the end."""
        self._picker, self._selection = picker, selection
        self.source = source = picker.source
        with self._naming_errors():
            self.frame = source.frame_at(selection.time_s)
        """The frame of the selection."""
        self.key = source.name_entry(TRACKING_VERSION, replace(selection, time_s=Fraction(0)), self.frame)
        rate_hz = float(source.reader.info.rate_hz)
        usual = min(max(round(_USUAL_S * rate_hz), 1), _MAX_SPACING)
        self._length = _STRETCH_SAMPLES * usual
        self._spacing = Spacing(usual, max(round(_LEAST_S * rate_hz), 1))
        if picker.device.startswith("cuda"):
            self._spacing = Spacing(1, 1)
        self._lock = threading.RLock()
        self._recent: dict[_Place, Stretch] = {}

    @cached_property
    def selected(self) -> Grey:
        """The matte in the selection's own frame."""
        if (stretch := _load(self.key)) is None:
            with self._naming_errors():
                _store(self.key, stretch := Stretch([self._picker.matte(self._selection)]))
        assert stretch.mattes[0] is not None
        return stretch.mattes[0]

    def follow(self, frames: range | None = None, progress: Progress | None = None) -> list[Span]:
        """Track whatever these frames still need, by default all, and return where the thing is in them.

        `progress` is called for each stretch and sample, and not at all if everything is cached. After an
        interruption, another call continues with the stretch that was unfinished.
        """
        frames = range(self.source.starts.count) if frames is None else frames
        with self._lock:
            places = list(self._cover(frames))
            found: set[int] = set()
            self._track_all(self._plan(places), progress)
            for place in places:
                if (numbers := _list_found(self._name(place))) is None:  # the cache has been trimmed
                    numbers = [at for at, one in enumerate(self._get(place).mattes) if one is not None]
                found.update(place.frames[number] for number in numbers)
        runs = (list(run) for is_found, run in groupby(frames, found.__contains__) if is_found)
        seconds = self.source.seconds
        return [Span(range(run[0], run[-1] + 1), seconds(run[0]), seconds(run[-1] + 1)) for run in runs]

    def count_missing(self, frames: range) -> int:
        """The total that `follow` would report for these frames."""
        with self._lock:
            return sum(len(place.frames) for place in self._plan(self._cover(frames)))

    def matte(self, frame: int) -> Grey | None:
        """The opacity of the thing in 0..255, at `picker.size`; None if it is absent. This may track."""
        with self._lock:
            if frame == self.frame:  # a preview of a click needs no tracking
                return self.selected
            place = next((one for one in self._recent if frame in one.frames), None) or self._locate(frame)
            return self._get(place).mattes[place.frames.index(frame)]

    def _cover(self, frames: range) -> Iterator[_Place]:
        if not self.source.cuts.knows(frames[1:]):  # one search is much quicker than one for each stretch
            self.source.cuts.between(frames[0], frames[-1])
        frame = frames.start
        while frame < frames.stop:
            yield (place := self._locate(frame))
            frame = max(place.frames) + 1

    def _locate(self, frame: int) -> _Place:
        cuts = self.source.cuts
        if frame < self.frame and not cuts.separate(frame, self.frame):
            first = self.frame - (self.frame - frame - 1) // self._length * self._length
            last = max(first - self._length, 0)
            last = max(cuts.between(last, frame), default=last)
            return _Place(self.frame, range(first, last - 1, -1))
        origin = self._find_origin(frame)
        first = origin + max(frame - origin - 1, 0) // self._length * self._length
        stop = min(first + self._length + 1, self.source.starts.count)
        return _Place(origin, range(first, min(cuts.between(frame, stop - 1), default=stop)))

    def _find_origin(self, frame: int) -> int:
        """The first frame of a shot, or the selection's if that is nearer."""
        earliest = self.frame if frame >= self.frame else 0
        for last in range(frame, earliest, -_SCAN_FRAMES):
            if found := self.source.cuts.between(max(last - _SCAN_FRAMES, earliest), last):
                return found[-1]
        return earliest

    def _precede(self, place: _Place) -> _Place | None:
        first, step = place.frames.start, place.frames.step
        frames = range(first - step * self._length, first + step, step)
        return None if first == place.origin else _Place(place.origin, frames)

    def _plan(self, places: Iterable[_Place]) -> list[_Place]:
        """What must be tracked for these stretches, in order."""
        missing: dict[_Place, None] = {}
        for place in places:
            if place not in missing and _list_found(self._name(place)) is None:
                missing |= dict.fromkeys(self._list_missing(place, missing))
        return list(missing)

    def _list_missing(self, place: _Place, planned: dict[_Place, None]) -> list[_Place]:
        """A stretch, after those that it needs and that are neither at hand nor planned."""
        chain = [place]
        while (before := self._precede(chain[-1])) and before not in planned and not self._recall(before):
            chain.append(before)
        return chain[::-1]

    def _get(self, place: _Place) -> Stretch:
        if self._recall(place) is None:
            self._track_all(self._list_missing(place, {}), None)
        return self._recent[place]

    def _recall(self, place: _Place) -> Stretch | None:
        if stretch := self._recent.get(place) or _load(self._name(place)):
            self._keep(place, stretch)
        return stretch

    def _keep(self, place: _Place, stretch: Stretch) -> None:
        """Keep three stretches in memory, since the stages of a run work on several frames at once."""
        others = [item for item in self._recent.items() if item[0] != place]
        self._recent = dict([*others[-2:], (place, stretch)])

    def _track_all(self, places: list[_Place], progress: Progress | None) -> None:
        done, total = 0, sum(len(place.frames) for place in places)
        for place in places:
            if progress:
                progress(done, total)
            stretch = self._track(place, progress, done, total)
            _store(self._name(place), stretch)
            self._keep(place, stretch)
            done += len(place.frames)
        if progress and places:
            progress(total, total)

    def _track(self, place: _Place, progress: Progress | None, done: int, total: int) -> Stretch:
        earlier = self._precede(place)
        before = self._get(earlier) if earlier else None
        if place.frames.start == self.frame:
            before = Stretch([self.selected])
        if before and len(place.frames) == 1:
            return before
        target = self._target
        footage = Footage(self._picker.read, self._picker.size, place.frames)
        reached = 0

        def encode(index: int) -> sam.Features:
            nonlocal reached
            reached = max(reached, index)
            if progress:
                progress(done + reached, total)
            return self._picker.encode(place.frames[index], footage.image(index))[1]

        model = sam.load_sam(self._picker.device)
        return Sampler(model, target, footage, encode, self._spacing).follow(before)

    @cached_property
    def _target(self) -> Target:
        mask = self.selected > 127
        image, features = self._picker.encode(self.frame)
        return Target.remember(sam.load_sam(self._picker.device), image, features, mask)

    def _name(self, place: _Place) -> str:
        return self.source.name_entry(self.key, place.origin, place.frames)

    @contextmanager
    def _naming_errors(self) -> Iterator[None]:
        try:
            yield
        except ConfigError as exc:
            raise ConfigError(f"--object {self._selection}: {exc}") from exc


def _store(name: str, stretch: Stretch) -> None:
    planes = {str(number): one for number, one in enumerate(stretch.mattes)} | {"rival": stretch.rival}
    arrays: dict[str, Any] = {key: plane for key, plane in planes.items() if plane is not None}
    with io.BytesIO() as file:
        np.savez_compressed(file, count=len(stretch.mattes), **arrays)
        matte_cache().write(name, file.getvalue())


def _load(name: str) -> Stretch | None:
    if (content := matte_cache().read(name)) is None:
        return None
    with np.load(io.BytesIO(content)) as arrays:
        return Stretch([arrays.get(str(number)) for number in range(arrays["count"])], arrays.get("rival"))


def _list_found(name: str) -> list[int] | None:
    """The numbers of a cached stretch's frames that show the thing. No matte is decompressed."""
    if (content := matte_cache().read(name)) is None:
        return None
    with np.load(io.BytesIO(content)) as arrays:
        return [int(key) for key in arrays.files if key.isdigit()]
