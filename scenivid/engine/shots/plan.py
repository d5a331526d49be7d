"""Assigns the entries of `--shots` to the shots of a run, and decides which shots `--update` copies."""

from __future__ import annotations

import json
import logging
from bisect import bisect_left, bisect_right
from collections.abc import Generator, Iterator, Sequence
from contextlib import closing, suppress
from dataclasses import asdict, dataclass, field, replace
from fractions import Fraction
from functools import cached_property
from itertools import groupby
from pathlib import Path

from scenivid.engine.chain import Chain
from scenivid.engine.request import Request
from scenivid.engine.resume.fingerprint import digest_json, digest_look, digest_looks
from scenivid.engine.resume.journal import Boundary, Journal, ShotStart
from scenivid.engine.settings import StylizeSettings, resolve_times, shot_entries
from scenivid.engine.shots.detection import find_cuts, find_cuts_on_host
from scenivid.engine.shots.entries import ShotEntry, errors_at
from scenivid.engine.shots.looks import settings_for_entry
from scenivid.engine.shots.record import EarlierOutput, Record, digest_resolved, list_changes
from scenivid.errors import ConfigError
from scenivid.machine import atomic
from scenivid.machine.times import FrameCount
from scenivid.stages.analyse.cuts import CONTEXT_FRAMES
from scenivid.stages.shots import Cut, LeadIn
from scenivid.video.frame_clock import FrameClock
from scenivid.video.open import VideoScan, open_scanned, open_video
from scenivid.video.random_access import frame_index_at
from scenivid.video.reading.reader import VideoReader

_CUTS_FILE = "cuts.json"
_LONG_SCAN = 1000
"""Frames from which the search for cuts is announced."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class ShotLook:
    """The settings of some shots."""

    digest: str
    draws_faces: bool
    entry: ShotEntry | None = field(default=None, compare=False)
    """An entry that gives these settings; None for those of the run."""


@dataclass(frozen=True)
class PlannedShot:
    """One shot of a run, or consecutive ones that are treated alike."""

    cut: Cut
    last: int | None
    """Index of its last frame in the source; None at the end of the run."""
    look: ShotLook
    earlier: tuple[ShotStart, ...] = ()
    end: Boundary | None = None
    """If it is copied, its shots in the earlier output, and where they end."""


@dataclass(frozen=True)
class ShotPlan:
    """The shots of a run with entries, or with shots to copy."""

    shots: Sequence[PlannedShot]
    forced: Sequence[int]
    """The frames of the entries with `cut = true`."""

    @cached_property
    def lead_ins(self) -> dict[int, LeadIn]:
        """By the first frame of each shot."""
        return {shot.cut.frame: shot.cut.lead_in for shot in self.shots}

    @property
    def draws_faces(self) -> bool:
        """Whether any shot that isn't copied does."""
        return any(shot.look.draws_faces and not shot.end for shot in self.shots)

    def spans(self, position: int, stop: int | None) -> Iterator[PlannedShot]:
        """Join the shots after source frame `position` that one chain renders, or that are all copied.

        Args:
            stop: the number of output frames at which the pass ends. Only whole shots are copied.
        """

        def clip(shot: PlannedShot) -> PlannedShot:
            is_whole = (
                shot.end and position <= shot.cut.previous and (stop is None or shot.end.frames <= stop)
            )
            return shot if is_whole else replace(shot, earlier=(), end=None)

        remaining = (clip(shot) for shot in self.shots if shot.last is None or shot.last > position)
        for _, group in groupby(remaining, lambda shot: None if shot.end else shot.look):
            shots = list(group)
            earlier = tuple(start for shot in shots for start in shot.earlier)
            yield replace(shots[0], last=shots[-1].last, earlier=earlier, end=shots[-1].end)

    def adapt(
        self, request: Request, settings: StylizeSettings, entry: ShotEntry | None, is_stored: bool
    ) -> Request:
        """Turn the request of a run into one with these cuts, and with the options of an entry.

        Args:
            settings: those of the run, in which 'auto' isn't pinned, since it may mean something else here.
            is_stored: `Chain.stored` of the run, whose reader supplies all chains.
        """
        reader = request.reader
        assert reader is not None
        request = replace(request, known_cuts=lambda pts: self.lead_ins.get(frame_index_at(reader, pts)))
        if entry is None:
            return request
        settings = resolve_times(reader.info.path, settings_for_entry(settings, entry))
        return replace(
            request,
            settings=settings,
            stylizer=None if "style" in entry.options else request.stylizer,
            stored=request.stored if is_stored else None,
            tensors=False if is_stored else None,
            first_models=None,
            colour_memory=True,
        )


@dataclass(frozen=True)
class ShotPlanner:
    """What is known about a run once the chain of its own settings is built."""

    source: Path
    settings: StylizeSettings
    journal: Journal
    reader: VideoReader
    chain: Chain
    request: Request
    """Its job folder keeps the cuts for the workers and for `--resume`."""

    def plan(self, earlier: EarlierOutput | None) -> ShotPlan | None:
        """Return None if all frames are rendered with the run's settings; an update then notes why.

        Raises:
            ConfigError: an entry is beyond the end, or shares its shot with another.
        """
        record, obstacle = self._check_record(earlier)
        shots: list[PlannedShot] = []
        entries = self._locate_entries()
        forced = sorted(frame for frame, entry in entries if entry.cut)
        if entries or record:
            cuts = self._load_cuts(record, forced)
            shots = self._list_shots(cuts, self._assign(entries, cuts, forced))
        if record:
            shots = _mark_copies(shots, record)
        copies = any(shot.end for shot in shots)
        if earlier and not copies:
            self.request.notes.append(
                f"everything was rendered, because {obstacle or 'every shot has changed'}"
            )
        has_effect = copies or any(entry.has_effect for _, entry in entries)
        return ShotPlan(shots, forced) if has_effect else None

    @cached_property
    def _run_look(self) -> str:
        return digest_look(self.journal.fingerprint.settings)

    @cached_property
    def _clock(self) -> FrameClock:
        timeline = self.reader.timeline
        scan = None if timeline is None else VideoScan(self.reader.info, timeline)
        return FrameClock(self.source, self.settings.reading, scan=scan)

    def _check_record(self, earlier: EarlierOutput | None) -> tuple[Record | None, str]:
        """The record from which shots can be copied, or the reason why there is none."""
        if earlier is None or (record := earlier.record) is None:
            return None, earlier.obstacle if earlier else ""
        has_entries = any(entry.has_effect for entry in shot_entries(self.settings))
        if not record.shots or not (self.settings.changes_image or has_entries):
            return None, "the output can't be split at its cuts"
        if changes := list_changes(record.resolved, digest_resolved(self.journal.resolved)):
            is_same_look = record.look == self._run_look
            choice = f"the choice of the {changes[0].replace('_', ' ')} has changed"
            return None, choice if is_same_look else "the options of the run have changed"
        return record, ""

    def _locate_entries(self) -> list[tuple[int, ShotEntry]]:
        """The entries with the indices of their frames, in the order of the file."""
        entries, info = shot_entries(self.settings), self.reader.info
        if entries and (self.reader.seconds is None or self.settings.painted_film):
            raise ConfigError("--shots needs a video file or an image sequence to stylize: omit it")
        located = []
        for entry in entries:
            with errors_at(entry.place):
                time = self._clock.seconds(entry.at)
                if info.duration is not None and time >= info.duration:
                    end = f"{self.source.name} ends at {float(info.duration):.3f} s"
                    raise ConfigError(f"the time is beyond the end, since {end}: choose an earlier one")
            located.append((entry.find_frame(self._clock), entry))
        return located

    def _load_cuts(self, record: Record | None, forced: list[int]) -> list[Cut]:
        """Take the cuts from an earlier output or pass that has found the same ones, or search for them."""
        if record and record.look == self._run_look and record.forced == forced:
            return [start.cut for start in record.shots]
        path = self.request.job_folder and self.request.job_folder / _CUTS_FILE
        if path is not None:
            with suppress(OSError, ValueError, KeyError, TypeError):
                return [Cut.from_json(cut) for cut in json.loads(path.read_text(encoding="utf-8"))]
        if (self.reader.frames or 0) >= _LONG_SCAN:
            _log.info("Finding the shots in %s", self.source.name)
        with self._open(self.settings.start, self.settings.duration) as reader:
            cuts = list(self._search(reader, forced))
        if path is not None:
            with atomic.output_errors(path.parent):
                atomic.write_json(path, [asdict(cut) for cut in cuts])
        return cuts

    def _search(self, reader: VideoReader, forced: list[int]) -> Generator[Cut, None, None]:
        reader.size = self.reader.size
        return find_cuts(reader, self.settings, self.chain.backend, set(forced))

    def _open(self, start: Fraction | None, duration: Fraction | None) -> VideoReader:
        decoder, reading = self.settings.decoder, self.settings.reading
        if (timeline := self.reader.timeline) is None:
            return open_video(self.source, decoder, start, duration, reading)
        return open_scanned(VideoScan(self.reader.info, timeline), start, None, reading, duration, decoder)

    def _open_between(self, first: int, last: int) -> VideoReader:
        """Open these frames, and the earlier ones that the detection needs."""
        start = FrameCount(max(0, first - CONTEXT_FRAMES))
        return self._open(*self._clock.span(start, None, FrameCount(last + 1)))

    def _assign(
        self, entries: list[tuple[int, ShotEntry]], cuts: list[Cut], forced: list[int]
    ) -> dict[int, ShotEntry]:
        """Return the entry of each shot that has one, by its index in `cuts`."""
        firsts = [cut.frame for cut in cuts if self._is_confirmed(cut, cuts[0], forced)]
        assigned: dict[int, tuple[int, ShotEntry]] = {}
        for frame, entry in self._select(entries, firsts[0], forced):
            number = max(0, bisect_right(firsts, frame) - 1)
            if number in assigned:
                other_frame, other = assigned[number]
                if other.options or entry.options or not self._are_listed_apart(other_frame, frame):
                    raise ConfigError(
                        f"{entry.place}: this is the same shot as {other.place.rpartition(': ')[2]}:"
                        " merge them, or add cut = true to the later one"
                    )
            assigned[number] = frame, entry
        numbers = (bisect_right(firsts, cut.frame) - 1 for cut in cuts)
        return {index: assigned[number][1] for index, number in enumerate(numbers) if number in assigned}

    def _is_confirmed(self, cut: Cut, first: Cut, forced: list[int]) -> bool:
        """Whether the whole source has a cut too. An excerpt judges its first frames without their past."""
        is_doubtful = first.frame > 0 and 0 < cut.frame - first.frame <= CONTEXT_FRAMES
        return not is_doubtful or self._has_cut(cut.previous, cut.frame, forced)

    def _select(
        self, entries: list[tuple[int, ShotEntry]], first: int, forced: list[int]
    ) -> list[tuple[int, ShotEntry]]:
        """Drop the entries outside an excerpt, unless their shots reach into it."""
        stop = self._clock.starts.window(self.settings.start, self.settings.duration).stop
        frames = sorted(frame for frame, _ in entries)
        low, high = first, stop - 1
        for frame in reversed(frames[: bisect_left(frames, first)]):
            if self._has_cut(frame, low, forced):
                break
            low = frame
        for frame in frames[bisect_left(frames, stop) :]:
            if self._has_cut(high, frame, forced):
                break
            high = frame
        return [(frame, entry) for frame, entry in entries if low <= frame <= high]

    def _has_cut(self, first: int, last: int, forced: list[int]) -> bool:
        """Whether two frames are in different shots."""
        if first >= last:
            return False
        with self._open_between(first, last) as reader, closing(self._search(reader, forced)) as cuts:
            return any(cut.frame > first for cut in cuts)

    def _are_listed_apart(self, *frames: int) -> bool:
        """Whether `scenivid shots` finds a cut between two frames. Another style may miss a faint one."""
        if self.journal.boundary is not None:  # the first pass has checked it
            return True
        first, settings = min(frames), self.settings
        default = StylizeSettings(fps=settings.fps, order=settings.order, on_error=settings.on_error)
        with (
            self._open_between(first, max(frames)) as reader,
            closing(find_cuts_on_host(reader, default)) as cuts,
        ):
            return any(cut.frame > first for cut in cuts)

    def _list_shots(self, cuts: list[Cut], entries: dict[int, ShotEntry]) -> list[PlannedShot]:
        # Each of a worker's parts plans again, so entries with the same options are resolved once.
        distinct = {entry.look_key: entry for entry in entries.values() if entry.options}
        weights = self.journal.fingerprint.settings["network"]
        digests = digest_looks(self.source, self.settings, weights, distinct.values())
        looks = {}
        for (key, entry), digest in zip(distinct.items(), digests, strict=True):
            if digest != self._run_look:
                draws_faces = settings_for_entry(self.settings, entry).effects.faces > 0
                models = self._face_models if draws_faces else []
                looks[key] = ShotLook(digest_json([digest, models]), draws_faces, entry)
        run_look = ShotLook(self._run_look, self.settings.effects.faces > 0)
        assigned = {number: looks.get(entry.look_key, run_look) for number, entry in entries.items()}
        lasts = [*(cut.previous for cut in cuts[1:]), None]
        return [
            PlannedShot(cut, lasts[index], assigned.get(index, run_look)) for index, cut in enumerate(cuts)
        ]

    @cached_property
    def _face_models(self) -> list[str]:
        """The optional ones that are installed. `resolved` lists only those of the run's own settings."""
        from scenivid.weights.wheel import FACES, find_extras, find_optional  # slow to import

        return sorted(find_extras(FACES) | find_optional(FACES))


def make_record(journal: Journal, plan: ShotPlan | None, end: Boundary, last: int) -> Record:
    """Describe the shots of a finished run, which ends with the source's frame `last`."""
    shots = journal.shots or []
    if shots and last - shots[0].cut.frame + 1 != end.frames:  # frames were lost
        shots = []
    plan = plan or ShotPlan((), ())
    run_look = digest_look(journal.fingerprint.settings)
    planned = {shot.cut.frame: shot.look.digest for shot in plan.shots}
    looks = [planned.get(start.cut.frame, run_look) for start in shots]
    return Record(run_look, digest_resolved(journal.resolved), plan.forced, shots, looks, end)


def _mark_copies(shots: list[PlannedShot], record: Record) -> list[PlannedShot]:
    """Mark the shots that the earlier output has with the same frames, lead-in and settings."""
    lasts = [*(start.cut.previous for start in record.shots[1:]), None]
    ends = [*(start.boundary for start in record.shots[1:]), record.end]
    rendered = {
        (start.cut, last, look): (start, end)
        for start, last, look, end in zip(record.shots, lasts, record.looks, ends, strict=True)
    }
    marked = []
    for shot in shots:
        start, end = rendered.get((shot.cut, shot.last, shot.look.digest), (None, None))
        marked.append(replace(shot, earlier=(start,), end=end) if start else shot)
    return marked
