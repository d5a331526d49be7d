"""Assigns the entries of `--shots` to the shots of a run, and decides which shots `--update` copies."""

from __future__ import annotations

import json
import logging
import sys
from bisect import bisect_right
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing, suppress
from copy import copy
from dataclasses import asdict, dataclass, field, replace
from fractions import Fraction
from functools import cache, cached_property, partial
from itertools import groupby
from pathlib import Path

from scenivid.engine.analysis.cuts import SourceCuts
from scenivid.engine.analysis.source import open_clock
from scenivid.engine.chain import Chain
from scenivid.engine.objects.chosen import ObjectTracks
from scenivid.engine.request import Request
from scenivid.engine.resume.fingerprint import digest_json, digest_look, digest_looks
from scenivid.engine.resume.journal import Boundary, Journal, ShotStart
from scenivid.engine.settings import StylizeSettings, resolve_times, shot_entries
from scenivid.engine.shots.entries import Located, ShotEntry, check_shots_differ, list_edits, locate_entries
from scenivid.engine.shots.local_inputs import LocalInputs
from scenivid.engine.shots.looks import keeps_faces, note_omitted_objects, settings_for_entry
from scenivid.engine.shots.record import EarlierOutput, Record, digest_resolved, list_changes
from scenivid.errors import ConfigError
from scenivid.machine import atomic
from scenivid.stages.frame import Frame
from scenivid.stages.plane_backend import PlaneBackend
from scenivid.stages.shots import Cut, LeadIn, SegmentLengths, ShotTracker
from scenivid.video.colour_conversion import ColourConversion
from scenivid.video.frame_clock import FrameClock
from scenivid.video.open import open_video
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
    """Whether they need the survey, as kept faces do for their paints."""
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
    edits: Mapping[int, bool]
    """As `Request.cut_edits`."""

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
        request = replace(
            request,
            known_cuts=lambda pts: self.lead_ins.get(frame_index_at(reader, pts)),
            cut_edits=self.edits,
        )
        if entry is None:
            return request
        shot = resolve_times(reader.info.path, settings_for_entry(settings, entry))
        return replace(
            request,
            settings=shot,
            keeps_faces=keeps_faces(settings, entry, shot),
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
        entries = self._entries
        if entries or record:
            cuts = self._load_cuts(record)
            shots = self._list_shots(cuts, self._assign(cuts))
        if record:
            shots = self._mark_copies(shots, record)
        copies = any(shot.end for shot in shots)
        if earlier and not copies:
            self.request.notes.append(
                f"everything was rendered, because {obstacle or 'every shot has changed'}"
            )
        has_effect = copies or any(entry.has_effect for _, entry in entries)
        return ShotPlan(shots, list_edits(entries)) if has_effect else None

    def make_record(self, plan: ShotPlan | None, end: Boundary, last: int) -> Record:
        """Describe the shots of the finished run, which ends with the source's frame `last`."""
        shots = self.journal.shots or []
        if shots and last - shots[0].cut.frame + 1 != end.frames:  # frames were lost
            shots = []
        planned = {shot.cut.frame: shot.look for shot in plan.shots} if plan else {}
        looks = [
            self._digest_shot(start.cut.frame, shot_last, planned.get(start.cut.frame))
            for start, shot_last in zip(shots, _list_lasts(shots), strict=False)
        ]
        return Record(self._run_look, digest_resolved(self.journal.resolved), shots, looks, end)

    def _digest_shot(self, first: int, last: int | None, look: ShotLook | None) -> str:
        """Identify all that determines a shot's frames. None stands for the run's last frame, or its look."""
        look = look or self._default_look
        return self._local_inputs.digest(
            look.digest, *self._resolve_shot(first, last, look), look.draws_faces
        )

    def _resolve_shot(self, first: int, last: int | None, look: ShotLook) -> tuple[StylizeSettings, range]:
        settings = self.settings
        if look.entry:
            settings = resolve_times(self.source, settings_for_entry(settings, look.entry))
        return settings, range(first, sys.maxsize if last is None else last + 1)

    def _mark_copies(self, shots: list[PlannedShot], record: Record) -> list[PlannedShot]:
        """Mark the shots that the earlier output has with the same frames, lead-in and inputs."""
        ends = [*(start.boundary for start in record.shots[1:]), record.end]
        earlier = zip(record.shots, _list_lasts(record.shots), record.looks, ends, strict=True)
        rendered = {(start.cut, last, digest): (start, end) for start, last, digest, end in earlier}
        resolved = [self._resolve_shot(shot.cut.frame, shot.last, shot.look) for shot in shots]
        if any(settings.object for settings, _ in resolved):  # all at once, for one progress bar
            self._local_inputs.open_objects().follow(resolved)
        marked = []
        for shot, (settings, frames) in zip(shots, resolved, strict=True):
            digest = self._local_inputs.digest(shot.look.digest, settings, frames, shot.look.draws_faces)
            start, end = rendered.get((shot.cut, shot.last, digest), (None, None))
            marked.append(replace(shot, earlier=(start,), end=end) if start else shot)
        return marked

    @cached_property
    def _local_inputs(self) -> LocalInputs:
        objects = partial(ObjectTracks, self.request)
        return LocalInputs(self._clock, self._source_cuts, self.reader.info.start, cache(objects))

    @cached_property
    def _run_look(self) -> str:
        return digest_look(self.journal.fingerprint.settings)

    @property
    def _default_look(self) -> ShotLook:
        return ShotLook(self._run_look, self.settings.effects.faces > 0)

    @cached_property
    def _clock(self) -> FrameClock:
        return open_clock(self.reader, self.settings.reading)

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

    @cached_property
    def _entries(self) -> Located:
        entries = shot_entries(self.settings)
        if entries and (self.reader.seconds is None or self.settings.painted_film):
            raise ConfigError("--shots needs a video file or an image sequence to stylize: omit it")
        return locate_entries(entries, self._clock)

    @cached_property
    def _source_cuts(self) -> SourceCuts:
        analysis = self.request.open_analysis()
        assert analysis is not None
        return analysis.cuts

    @cached_property
    def _window(self) -> range:
        return self._clock.starts.window(self.settings.start, self.settings.duration)

    def _load_cuts(self, record: Record | None) -> list[Cut]:
        """Take the lead-ins from an earlier output or pass that has the same cuts, or measure them."""
        if record and record.look == self._run_look:
            firsts = [start.cut.frame for start in record.shots[1:]]
            if firsts == self._source_cuts.between(self._window[0], self._window[-1]):
                return [start.cut for start in record.shots]
        path = self.request.job_folder and self.request.job_folder / _CUTS_FILE
        if path is not None:
            with suppress(OSError, ValueError, KeyError, TypeError):
                return [Cut.from_json(cut) for cut in json.loads(path.read_text(encoding="utf-8"))]
        if (self.reader.frames or 0) >= _LONG_SCAN:
            _log.info("Finding the shots in %s", self.source.name)
        settings = self.settings
        with open_video(
            self.source, settings.decoder, settings.start, settings.duration, self.request.reading
        ) as reader:
            cuts = list(self._measure_lead_ins(reader))
        if path is not None:
            with atomic.output_errors(path.parent):
                atomic.write_json(path, [asdict(cut) for cut in cuts])
        return cuts

    def _measure_lead_ins(self, reader: VideoReader) -> Iterator[Cut]:
        """Read the run's frames in its format, and yield their cuts, beginning with the first frame."""
        reader.size = self.reader.size
        reader.watcher = self._source_cuts
        lengths = SegmentLengths(sys.maxsize, min_frames=1)  # so that each cut begins a batch
        backend = copy(self.chain.backend)
        backend.shots = ShotTracker(
            lengths, backend.shots.transitions is not None, listed=self._source_cuts.begins_shot
        )
        colour = ColourConversion(reader.info, self.settings.hdr, self.settings.lut)
        previous = -1
        with closing(backend.split(colour.read(reader, 1, self.chain.stored), 0)) as parts:
            for part in parts:
                if isinstance(backend, PlaneBackend):  # batches get their cuts while they are grouped
                    assert isinstance(part, Frame)
                    part = backend.mark_shot(backend.prepare(part))
                colour.forget(part.source)
                if part.segment.lead_in is not None:
                    yield Cut(frame_index_at(reader, part.source.pts[0]), previous, part.segment.lead_in)
                previous = frame_index_at(reader, part.source.pts[-1])

    def _assign(self, cuts: list[Cut]) -> dict[int, ShotEntry]:
        """Return the entry of each shot that has one with options, by its index in `cuts`."""
        firsts = [cut.frame for cut in cuts]

        def find_shot(frame: int) -> int:
            return max(0, bisect_right(firsts, frame) - 1)

        separate = self._source_cuts.separate
        entries = [  # those outside an excerpt count only if their shots reach into it
            (frame, entry)
            for frame, entry in self._entries
            if not separate(frame, firsts[0]) and not separate(self._window[-1], frame)
        ]
        if self.journal.boundary is None:  # a later pass keeps what the first has accepted
            check_shots_differ(entries, lambda first, last: find_shot(first) != find_shot(last))
        for frame, entry in entries:
            if entry.cut is False and not self._source_cuts.detects(frame):
                advice = "give the time that `scenivid shots` lists for the shot"
                self.request.notes.append(f"{entry.place}: there is no cut to remove at that time: {advice}")
            self.request.notes.extend(note_omitted_objects(self.settings, entry))
        return {find_shot(frame): self._align(entry, frame) for frame, entry in entries if entry.options}

    def _align(self, entry: ShotEntry, frame: int) -> ShotEntry:
        """Move an entry to the start of its frame. Its points would otherwise select in the next one."""
        starts = self._clock.starts
        is_aligned = starts.frame_at(self._clock.seconds(entry.at)) == frame
        return entry if is_aligned else replace(entry, at=Fraction(starts.seconds(frame)))

    def _list_shots(self, cuts: list[Cut], entries: dict[int, ShotEntry]) -> list[PlannedShot]:
        # Each of a worker's parts plans again, so entries with the same options are resolved once.
        distinct = {entry.look_key: entry for entry in entries.values()}
        weights = self.journal.fingerprint.settings["network"]
        cast = self.journal.fingerprint.settings.get("cast")
        digests = digest_looks(self.source, self.settings, weights, distinct.values(), cast=cast)
        looks = {}
        for (key, entry), digest in zip(distinct.items(), digests, strict=True):
            if digest != self._run_look:
                shot = settings_for_entry(self.settings, entry)
                draws_faces = shot.effects.faces > 0 or keeps_faces(self.settings, entry, shot)
                models = self._face_models if draws_faces else []
                looks[key] = ShotLook(digest_json([digest, models]), draws_faces, entry)
        run_look = self._default_look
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


def _list_lasts(shots: Sequence[ShotStart]) -> list[int | None]:
    """The `PlannedShot.last` of each."""
    return [*(start.cut.previous for start in shots[1:]), None]
