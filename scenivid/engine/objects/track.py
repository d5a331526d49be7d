"""Follows selections through a source, as far as somebody asks, and caches their mattes on disk.

One pass serves all selections, which share its frames, features and flows. It crosses what lies before the
wanted frames in long steps. A frame has the same matte in every run, alone or beside other things.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import cached_property, partial
from itertools import groupby

from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.objects.picker import ObjectPicker
from scenivid.engine.objects.store import Mattes, MatteStore
from scenivid.engine.objects.stretches import Stretch, Stretches
from scenivid.errors import ConfigError
from scenivid.imaging.planes import Grey
from scenivid.objects import sam
from scenivid.objects.filling import fill_stretch
from scenivid.objects.footage import Footage
from scenivid.objects.grid import Leg, list_frames
from scenivid.objects.sampling import Change, Sampler
from scenivid.objects.selection import Selection
from scenivid.stages.analyse.transitions import TransitionDetector

Progress = Callable[[int, int], None]
"""Called with the finished and the total frames. An exception, such as `Cancelled`, ends the work."""
TRACKING_VERSION = 5
"""Raise this when the mattes change."""
_KEPT_STRETCHES = 4
"""They stay in memory, since the stages of a run work on several frames at once."""


@dataclass(frozen=True)
class Span:
    """Consecutive frames in which the thing was found."""

    frames: range
    start_s: float
    end_s: float
    """Seconds after the source's first frame. The end is that of the last frame."""


class ObjectTrack:
    """The mattes of one selection. Frames count from the source's first. It is thread-safe.

    Methods that track raise the errors of `ObjectPicker.matte`. What is cached needs no model.
    """

    def __init__(self, picker: ObjectPicker, selection: Selection) -> None:
        """Raises `ConfigError` if the selection's time is beyond the end."""
        self.picker, self._selection = picker, selection
        self.source = source = picker.source
        with self._naming_errors():
            self.frame = source.frame_at(selection.time_s)
        """The frame of the selection."""
        self.key = source.name_entry(TRACKING_VERSION, replace(selection, time_s=Fraction(0)), self.frame)
        self._store = MatteStore(source, self.key)
        self._stretches = Stretches(source, picker.footage.grid, self.frame)
        self._recent: dict[Stretch, Mattes] = {}

    @cached_property
    def selected(self) -> Grey:
        """The matte in the selection's own frame."""
        if (mattes := self._store.load(self.frame)) is None:
            with self._naming_errors():
                self._store.save(self.frame, mattes := [self.picker.matte(self._selection)])
        assert mattes[0] is not None
        return mattes[0]

    def follow(self, frames: range | None = None, progress: Progress | None = None) -> list[Span]:
        """As `follow_together`, by default for all frames. Return where the thing is in them."""
        frames = range(self.source.starts.count) if frames is None else frames
        found: set[int] = set()
        with self.picker.lock:
            follow_together([(self, frames)], progress)
            for stretch in self._stretches.cover(frames):
                if (numbers := self._store.list_found(stretch)) is None:  # the cache has been trimmed
                    numbers = [at for at, one in enumerate(self._get(stretch)) if one is not None]
                found.update(stretch.frames[number] for number in numbers)
        runs = (list(run) for is_found, run in groupby(frames, found.__contains__) if is_found)
        seconds = self.source.seconds
        return [Span(range(run[0], run[-1] + 1), seconds(run[0]), seconds(run[-1] + 1)) for run in runs]

    def count_missing(self, frames: range) -> int:
        """The total that `follow` would report for these frames."""
        with self.picker.lock:
            return sum(task.weight for task in self._plan(self._stretches.cover(frames)))

    def matte(self, frame: int) -> Grey | None:
        """The opacity of the thing in 0..255, at `picker.size`; None if it is absent. This may track."""
        with self.picker.lock:
            if frame == self.frame:  # a preview of a click needs no tracking
                return self.selected
            recent = (one for one in self._recent if frame in one.frames)
            stretch = next(recent, None) or self._stretches.locate(frame)
            return self._get(stretch)[stretch.frames.index(frame)]

    def _get(self, stretch: Stretch) -> Mattes:
        if mattes := self._recent.get(stretch) or self._store.load(stretch):
            self._keep(stretch, mattes)
        else:
            _run(self.picker.footage, list(self._plan([stretch])), None)
        return self._recent[stretch]

    def _keep(self, stretch: Stretch, mattes: Mattes) -> None:
        others = [item for item in self._recent.items() if item[0] != stretch]
        self._recent = dict([*others[1 - _KEPT_STRETCHES :], (stretch, mattes)])

    def _plan(self, stretches: Iterable[Stretch]) -> Iterator[_Task]:
        """The stretches that aren't cached, and the long steps that lead to them."""
        grid = self.picker.footage.grid
        reached: set[int] = set()
        for stretch in stretches:
            if self._store.list_found(stretch) is not None:
                continue
            leg, frames = stretch.leg, stretch.frames
            yield _Task(self, leg, frames, len(frames))
            frame = leg.before(frames[-1], grid.long)
            while frame != leg.origin and frame not in reached:
                reached.add(frame)
                if self._store.load_sample(leg.shorten(frame, grid.stretch), frame):
                    break
                yield _Task(self, leg, range(frame, frame + 1), grid.usual, is_step=True)
                frame = leg.before(frame, grid.long)
            if leg.step > 0:  # stretches are filled in the source's order
                reached.add(frames[-1])

    def _do(self, task: _Task, report: Callable[[], None]) -> None:
        self._sampler.report = report
        if task.is_step:
            self._sampler.reach(task.leg, task.frames.start)
            return
        stretch, mattes = Stretch(task.leg, task.frames), fill_stretch(self._sampler, task.leg, task.frames)
        if task.frames.start == self.frame:
            mattes[0] = self.selected
        self._store.save(stretch, mattes)
        self._keep(stretch, mattes)

    @cached_property
    def _sampler(self) -> Sampler:
        model, find_change = sam.load_sam(self.picker.device), partial(_find_change, self.source)
        return Sampler(model, self.picker.footage, self.frame, self.selected, self._store, find_change)

    @contextmanager
    def _naming_errors(self) -> Iterator[None]:
        try:
            yield
        except ConfigError as exc:
            raise ConfigError(f"--object {self._selection}: {exc}") from exc


def follow_together(wanted: Sequence[tuple[ObjectTrack, range]], progress: Progress | None = None) -> None:
    """Track whatever these frames still need, for tracks of one picker.

    `progress` is called for each sample, and not at all if everything is cached. After an interruption,
    another call continues with the stretch that was unfinished.
    """
    if not wanted:
        return
    picker = wanted[0][0].picker
    with picker.lock:
        stretches: dict[ObjectTrack, dict[Stretch, None]] = {track: {} for track, _ in wanted}
        for track, frames in sorted(wanted, key=lambda pair: pair[1].start):
            stretches[track] |= dict.fromkeys(track._stretches.cover(frames))
        _run(
            picker.footage, [task for track, own in stretches.items() for task in track._plan(own)], progress
        )


@dataclass(frozen=True)
class _Task:
    """Fills a stretch, or takes a long step to a frame."""

    track: ObjectTrack
    leg: Leg
    frames: range
    weight: int
    """The frames that it counts for in the progress."""
    is_step: bool = False

    @property
    def goes_back(self) -> bool:
        return self.is_step and self.leg.step < 0

    @property
    def position(self) -> int:
        """The start of the stretch that it ends in, which is the same for all things."""
        length = self.track.picker.footage.grid.stretch
        return (max(self.frames) - 1) // length * length


def _run(footage: Footage, tasks: Sequence[_Task], progress: Progress | None) -> None:
    """Take the long steps that go back in time, and then do all else in the source's order."""
    if not tasks:
        return
    done, limit, total = 0, 0, sum(task.weight for task in tasks)

    def report(frames: int) -> None:
        nonlocal done
        done = min(done + frames, limit)
        if progress:
            progress(done, total)

    report(0)
    for task in tasks:
        _ = task.track._sampler  # while the features of the selections are at hand
    back = sorted((task for task in tasks if task.goes_back), key=lambda task: -task.position)
    ahead = sorted((task for task in tasks if not task.goes_back), key=lambda task: task.position)
    for sweep in back, ahead:
        _announce(footage, sweep)
        for position, group in groupby(sweep, lambda task: task.position):
            footage.move_to(position)
            for task in group:
                limit += task.weight - 1
                task.track._do(task, partial(report, footage.grid.usual // 2))
                limit += 1
                report(task.weight)


def _announce(footage: Footage, tasks: Iterable[_Task]) -> None:
    grid = footage.grid
    passed: set[int] = set()
    filled: set[int] = set()
    ends: set[int] = set()
    for task in tasks:
        leg, last = task.leg, task.frames[-1]
        first = leg.move(leg.before(last, grid.long), -grid.medium)
        passed.update(list_frames(first, leg.move(last, grid.reach)))
        filled.update(task.frames)
        ends.update((task.frames.start, last))
    footage.expect(passed, filled, ends)


def _find_change(source: SourceAnalysis, frames: Sequence[int], images: Iterable[sam.Image]) -> Change:
    detector, is_relit = TransitionDetector(), False
    for frame, image in zip(frames, images, strict=True):
        detector = detector.after(image[..., ::-1], source.seconds(frame), cut=False)
        if detector.handover.content:
            return "scene"
        is_relit = is_relit or detector.change is not None
    return "light" if is_relit else None
