"""One pass over a video from a segment boundary on, which stylizes frames or only scans them for cuts.

The segments are the same whether a video takes one pass or several, and one process or many.
"""

from __future__ import annotations

import logging
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager, nullcontext
from dataclasses import replace
from pathlib import Path
from typing import Any

from scenivid.effects.settings import EFFECTS
from scenivid.engine.analysis.store import reuse_analysis
from scenivid.engine.build import Request, build
from scenivid.engine.chain import Chain, FinishedFrames
from scenivid.engine.clip_supply import ClipSupply, count_frames
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.objects.chosen import follow_objects
from scenivid.engine.observer import frame_observer
from scenivid.engine.opening import OpenFiles
from scenivid.engine.people.lineup import Lineup
from scenivid.engine.preview.video_still import prepare_still, select_still
from scenivid.engine.resume.cursor import STATES_AT_KNOWN_CUT, Cursor
from scenivid.engine.resume.journal import Boundary, Journal, ShotStart, segment_lengths
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.shots.copying import copy_shots
from scenivid.engine.shots.entries import ShotEntry, errors_at
from scenivid.engine.shots.plan import ShotPlan, ShotPlanner
from scenivid.engine.shots.record import EarlierOutput
from scenivid.machine.cores import frame_memory, use_threads
from scenivid.notes import Note
from scenivid.stages.colour_memory.flash_note import merge_notes
from scenivid.stages.pipeline import STAGES, Stopwatch
from scenivid.stages.shots import Cut, States
from scenivid.stages.stylize.fetch import Fetch
from scenivid.styles.interface import Stylizer
from scenivid.video.random_access import frame_index_at
from scenivid.video.reading.reader import VideoReader

Progress = Callable[[int, int | None], None]
"""Called with the number of finished frames and the expected total, which is None if it is unknown."""
_PARTS_PER_SEGMENT = 4
"""A worker's part has at least this fraction of a segment's length, so that it repays opening the files."""
_log = logging.getLogger(__name__)


class Session:
    """The open reader, writer and stages of one pass.

    Leaving its `with` block completes the result if `Journal.finalize` is set; `notes` is complete only then.
    """

    def __init__(
        self,
        source: Path,
        output: Path,
        requested: StylizeSettings,
        journal: Journal,
        stylizer: Stylizer | None = None,
        cache: ModelCache | None = None,
        earlier: EarlierOutput | None = None,
        lineup: Lineup | None = None,
    ) -> None:
        """Open the source, the output and the model, ready to continue at the journal's boundary.

        `run.stylize` describes the arguments and the errors. `earlier` is for `--update`.
        """
        self._requested = select_still(source, output, requested)
        """The basis of the entries' settings, for which 'auto' may mean something else."""
        self.reported_settings = settings = journal.pin(self._requested)
        self._journal, self._earlier = journal, earlier
        self.frames_copied = 0
        replaces = earlier is not None and earlier.state is not None
        with frame_memory(), ExitStack() as stack:
            stack.enter_context(reuse_analysis(source))
            files = OpenFiles(source, output, settings, journal, stylizer, cache, replaces, stack)
            reader, self.writer = files.reader, files.writer
            self._colour, self._format = files.colour, files.format
            self._lengths = segment_lengths(files.format.info.rate_hz)
            self._request = self._adapt(replace(files.request, segment_lengths=self._lengths, lineup=lineup))
            self.watch = Stopwatch(stages=(*STAGES, Fetch.name) if self._request.own_flicker else STAGES)
            may_copy = earlier is not None and earlier.record is not None
            self._chain = build(replace(self._request, surveys=not may_copy))
            self._supply = ClipSupply(
                self._request, self._chain, self._colour, files.open_reader, journal.boundary, self.watch
            )
            stack.callback(self._supply.close)
            self._cursor = Cursor(journal, self._request, self._supply, self.writer)
            self.resolved = files.list_resolved(self._chain)
            self.expected = count_frames(reader, settings)
            journal.record_resolved(self.resolved)
            if settings.resume and not self.writer.restartable:
                note = f"{output.suffix} ({self.writer.encoder}) {Note.NOT_RESUMABLE}"
                self._request.notes.append(f"{note}: an interrupted run starts from the beginning")
            self._planner = ShotPlanner(source, self._requested, journal, reader, self._chain, self._request)
            self._plan = self._planner.plan(earlier)
            if may_copy and (self._plan is None or self._plan.draws_faces):
                self._chain = build(self._request)  # all looks share the survey of the run's own settings
            if self._plan is None:
                self._chain.restore(journal.load_states(self._request.key))
            self._resources = stack.pop_all()

    @property
    def notes(self) -> list[str]:
        """Messages for the user, including those of earlier passes, without duplicates."""
        # Only the pass that completes the output can know that an effect never did anything.
        idle = self._cursor.outcomes.notes if self._journal.finalize else []
        notes = [*self._cursor.earlier_notes, *self._reader.notes, *self.writer.notes, *self._request.notes]
        return merge_notes(notes + idle)

    @property
    def applied_effects(self) -> tuple[str, ...]:
        names = dict.fromkeys(effect.name for effect in EFFECTS)  # `faces` has two layers
        return tuple(name for name in names if name in self._cursor.outcomes.applied)

    @property
    def characters(self) -> tuple[str, ...]:
        return self._chain.characters

    @property
    def frames_lost(self) -> int:
        return self._reader.frames_lost

    def check_entries(self) -> None:
        """Load what the entries of `--shots` need, and track the objects, before the first frame."""
        spans = () if self._plan is None else self._plan.spans(self._cursor.position, None)
        for entry in {span.look: span.look.entry for span in spans if not span.end}.values():
            if entry is not None:
                self._build_for(entry)
        with frame_memory():
            self._follow_objects()

    def stylize(self, max_frames: int | None = None, progress: Progress | None = None) -> int:
        """Stylize up to `max_frames` more frames, and return the number of frames finished by all passes."""
        cursor = self._cursor
        stop = None if max_frames is None else cursor.frames + max_frames
        if self._plan is None:
            self._render(self._chain, None, stop, progress)
        else:
            self._follow_plan(self._plan, stop, progress)
        if not self._journal.finalize:
            cursor.end_segment(())
        elif self._earlier is not None:
            self._earlier.check_unchanged()
        _log.debug("effects applied: %s", ", ".join(cursor.outcomes.applied) or "none")
        return cursor.frames

    def scan(self, on_split: Callable[[Boundary, States], None]) -> Boundary:
        """Read what remains to be rendered without stylizing it, and return the boundary at the end.

        Args:
            on_split: called for segments that don't depend on earlier frames, with the boundary before
                each and the stage states from which a worker can start there.
        """
        cursor = self._cursor
        chain = (self._chain if self._plan is None else self._build_for(None, surveys=False)).boundary_scan
        spans = [None] if self._plan is None else self._plan.spans(cursor.position, None)
        shortest, split = self._lengths.max_frames // _PARTS_PER_SEGMENT, 0
        for span in spans:
            if span and span.end:  # the worker of the previous part copies it
                self.writer.skip_to(span.end.frames, span.end.ticks)
                cursor.jump(span.end)
                if span.last is not None:
                    self._supply.seek(span.end)
                continue
            with self._run_chain(chain, span.last if span else None, None) as batches:
                for batch in batches:
                    if batch.segment.begins and batch.segment.before and cursor.frames - split >= shortest:
                        on_split(cursor.boundary(), batch.segment.before)
                        split = cursor.frames
                    self._colour.forget(batch.result)
                    self.writer.skip(batch.result)
                    cursor.advance(batch)
        return cursor.boundary()

    def __enter__(self) -> Session:
        return self

    def __exit__(self, kind: type[BaseException] | None, *details: Any) -> None:
        self._resources.__exit__(kind, *details)
        if kind is None and self._journal.finalize and self._request.work_folder:
            record = self._planner.make_record(self._plan, self._cursor.place(), self._cursor.position)
            record = replace(record, effects=self._cursor.outcomes.applied, names=self.writer.names)
            record.leave_in(self._journal.job_folder or self._journal.folder)

    @property
    def _reader(self) -> VideoReader:
        return self._supply.reader

    def _follow_objects(self) -> None:
        """Fill the cache for all that remains, so that no worker tracks. Note what is found nowhere."""
        position, plan, run = self._cursor.position, self._plan, self._request
        spans: list[tuple[Request, int, int | None]] = [(run, 0, None)]
        if plan is not None:
            spans = [
                (plan.adapt(run, self._requested, span.look.entry, False), span.cut.frame, span.last)
                for span in plan.spans(position, None)
                if not span.end
            ]
        absent = follow_objects([(request, max(first, position + 1), last) for request, first, last in spans])
        if not self._cursor.frames and not (plan and any(shot.end for shot in plan.shots)):
            run.notes.extend(f"--object {edit} was found in none of the frames" for edit in absent)

    def _follow_plan(self, plan: ShotPlan, stop: int | None, progress: Progress | None) -> None:
        cursor = self._cursor
        for span in plan.spans(cursor.position, stop):
            if cursor.frames == stop:
                return
            if span.end is not None:
                assert self._earlier is not None
                with self.watch.stage("encode"):
                    self.frames_copied += copy_shots(span, self._earlier, cursor)
                self._report(progress)
                if span.last is not None and cursor.frames != stop:
                    self._supply.seek(span.end)
                continue
            chain = self._build_for(span.look.entry)
            if cursor.position > span.cut.previous:
                chain.restore(self._journal.load_states(self._request.key))
            self._render(chain, span.last, stop, progress)
            if cursor.position == span.last:
                cursor.end_segment(STATES_AT_KNOWN_CUT)

    def _render(self, chain: Chain, last: int | None, stop: int | None, progress: Progress | None) -> None:
        """Stylize up to the source's frame `last`, but only until the output has `stop` frames."""
        cursor = self._cursor
        is_split = chain.backend.shots.splits_at_cuts and self.writer.restartable
        if not is_split or self._reader.seconds is None:
            self._journal.shots = None
        with self._run_chain(chain, last, stop) as batches:
            for batch in batches:
                with self.watch.stage("encode"):
                    if batch.segment.lead_in and self._journal.shots is not None:
                        frame = frame_index_at(self._reader, batch.result.pts[0])
                        cut = Cut(frame, cursor.position, batch.segment.lead_in)
                        self._journal.add_shot(ShotStart(cut, cursor.place() if cursor.frames else None))
                    if batch.segment.begins:
                        cursor.end_segment(batch.segment.before)
                    self.writer.write(result := self._colour.after(batch.result, chain.draws_faces))
                    if observe := frame_observer.get():
                        observe(result.part(0, 1), self._format.info)
                    cursor.advance(batch)
                    if batch.segment.ends:
                        cursor.end_segment(batch.segment.after)
                self._report(progress)

    def _build_for(self, entry: ShotEntry | None, surveys: bool = True) -> Chain:
        assert self._plan is not None
        request = replace(self._request, reader=self._reader, surveys=surveys)
        with errors_at(entry.place) if entry else nullcontext():
            request = self._plan.adapt(request, self._requested, entry, self._chain.stored)
            return build(self._adapt(request) if entry else request)

    def _adapt(self, request: Request) -> Request:
        return prepare_still(request) if self._format.is_still else request

    def _report(self, progress: Progress | None) -> None:
        if progress is not None:
            progress(self._cursor.frames, self.expected and max(self.expected, self._cursor.frames))

    @contextmanager
    def _run_chain(
        self, chain: Chain, last: int | None, stop: int | None
    ) -> Iterator[Iterator[FinishedFrames]]:
        cursor = self._cursor
        frames = sys.maxsize if stop is None else stop - cursor.frames
        clips = self._supply.take(chain.batch, frames, cursor.last_pts if cursor.frames else None, last)
        with (
            closing(chain.parts(clips, cursor.frames)) as inputs,
            use_threads(chain.threads),
            chain.running(inputs, self.watch) as results,
        ):
            yield results
        self._reader.companions.close()  # each chain opens its own
