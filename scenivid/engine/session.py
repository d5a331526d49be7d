"""One pass over a video from a segment boundary on, which stylizes frames or only scans them for cuts.

The segments are the same whether a video takes one pass or several, and one process or many.
"""

from __future__ import annotations

import logging
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager, nullcontext
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from scenivid.effects.outcomes import Outcomes
from scenivid.effects.settings import EFFECTS
from scenivid.engine.alpha_format import check_alpha_kept, choose_codec, decide_keyframe_alpha
from scenivid.engine.build import Request, build, select_device
from scenivid.engine.chain import Chain, FinishedFrames
from scenivid.engine.clip_supply import ClipSupply, count_frames
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.observer import frame_observer
from scenivid.engine.output_size import output_format
from scenivid.engine.plan import COLOUR_MEMORY
from scenivid.engine.prestylized.reader import PrestylizedReader, has_own_flicker, open_prestylized
from scenivid.engine.preview.video_still import prepare_still, select_still
from scenivid.engine.resume.journal import Boundary, Journal, ShotStart, segment_lengths
from scenivid.engine.schedule import needs_planes
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.shared_choices import share_choice
from scenivid.engine.shots.entries import ShotEntry, errors_at
from scenivid.engine.shots.looks import changes_any_shot
from scenivid.engine.shots.plan import PlannedShot, ShotPlan, ShotPlanner, make_record
from scenivid.engine.shots.record import EarlierOutput
from scenivid.machine.cores import frame_memory, release_memory, use_threads
from scenivid.machine.lazy import torch
from scenivid.notes import Note
from scenivid.stages.colour_memory.flash_note import merge_notes
from scenivid.stages.pipeline import STAGES, Stopwatch
from scenivid.stages.shots import TRACKER_NAME, Cut, States
from scenivid.stages.stylize.fetch import Fetch
from scenivid.styles.interface import Stylizer
from scenivid.video.colour_conversion import ColourConversion
from scenivid.video.open import open_scanned, open_video
from scenivid.video.random_access import frame_index_at
from scenivid.video.reading.reader import VideoReader
from scenivid.video.writing.images.tags import keeps_profiles
from scenivid.video.writing.writer import VideoWriter, WriterSettings, is_standard_output, open_writer

Progress = Callable[[int, int | None], None]
"""Called with the number of finished frames and the expected total, which is None if it is unknown."""
_STATES_AT_KNOWN_CUT: States = ((TRACKER_NAME, {}),)
"""A chain needs no state there, but a run resumes only from a boundary that has states."""
_PARTS_PER_SEGMENT = 4
"""A worker's part has at least this fraction of a segment's length, so that it repays opening the files."""
_log = logging.getLogger(__name__)


class Session:
    """The open reader, writer and stages of one pass.

    Leaving its `with` block completes the output if `Journal.finalize` is set; `notes` is complete only then.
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
    ) -> None:
        """Open the source, the output and the model, ready to continue at the journal's boundary.

        `run.stylize` describes the arguments and the errors. `earlier` is for `--update`.
        """
        requested = select_still(source, output, requested)
        self.reported_settings = journal.pin(requested)
        self._settings = settings = journal.keep_order(self.reported_settings)
        self._requested = journal.keep_order(requested)
        """The basis of the entries' settings, for which 'auto' may mean something else."""
        self._journal, self._source, self._earlier = journal, source, earlier
        self._read_settings = replace(settings.reading, keep_profiles=keeps_profiles(source, output))
        self._cache = cache or ModelCache()
        self._outcomes = Outcomes()
        self._earlier_notes: tuple[str, ...] = ()
        self._done = self.frames_copied = 0
        self._last_pts, self._last_checksum = Fraction(0), 0
        if (boundary := journal.boundary) is not None:
            self._outcomes.merge(boundary.outcomes)
            self._earlier_notes = boundary.notes
            self._jump(boundary)
        self._device = _choose_device(settings.device, settings.agreed)
        # A run that began with an engine reads its source as two videos.
        self._own_flicker = has_own_flicker(settings, source) and "engine" not in journal.resolved
        self.watch = Stopwatch(stages=(*STAGES, Fetch.name) if self._own_flicker else STAGES)
        with frame_memory(), ExitStack() as stack:
            seek_to = Fraction(boundary.last) if boundary and boundary.seeks else None
            reader = stack.enter_context(self._open_reader(seek_to))
            stylizes = stylizer is not None or changes_any_shot(settings)
            self._colour = ColourConversion(reader.info, settings.hdr, settings.lut, stylizes)
            layer_alone, self._notes = decide_keyframe_alpha(settings, output)
            opening = open_prestylized(settings, reader, output, self._notes)
            prestylized = None if self._own_flicker else stack.enter_context(opening)
            if prestylized and journal.allows("output_size"):
                settings = prestylized.keep_size(settings)
            self._format = output_format(settings, self._colour.info, reader, output, layer_alone)
            reader.size = self._format.resized
            self.writer = stack.enter_context(self._open_writer(output, stylizes))
            check_alpha_kept(output, settings, self.writer.notes)
            self._request = self._adapt(self._make_request(reader, output, stylizer, prestylized))
            if settings.shots and is_standard_output(output):  # the chains share one survey
                job_folder = Path(stack.enter_context(TemporaryDirectory()))
                self._request = replace(self._request, job_folder=job_folder)
            may_copy = earlier is not None and earlier.record is not None
            self._chain = build(replace(self._request, surveys=not may_copy))
            self._supply = ClipSupply(
                self._request, self._chain, self._colour, self._open_reader, boundary, self.watch
            )
            stack.callback(self._supply.close)
            self.resolved = self._list_resolved()
            self.expected = count_frames(reader, settings)
            self._resume(output)
            planner = ShotPlanner(source, self._requested, journal, reader, self._chain, self._request)
            self._plan = planner.plan(earlier)
            if may_copy and (self._plan is None or self._plan.draws_faces):
                self._chain = build(self._request)  # all looks share the survey of the run's own settings
            if self._plan is None:
                self._chain.restore(journal.load_states())
            self._resources = stack.pop_all()

    @property
    def notes(self) -> list[str]:
        """Messages for the user, including those of earlier passes, without duplicates."""
        # Only the pass that completes the output can know that an effect never did anything.
        idle = self._outcomes.notes if self._journal.finalize else []
        notes = [*self._earlier_notes, *self._reader.notes, *self.writer.notes, *self._notes, *idle]
        return merge_notes(notes)

    @property
    def applied_effects(self) -> tuple[str, ...]:
        names = dict.fromkeys(effect.name for effect in EFFECTS)  # `faces` has two layers
        return tuple(name for name in names if name in self._outcomes.applied)

    @property
    def characters(self) -> tuple[str, ...]:
        return self._chain.characters

    @property
    def frames_lost(self) -> int:
        return self._reader.frames_lost

    def check_entries(self) -> None:
        """Load what the entries of `--shots` need, so that their errors precede the first frame."""
        spans = () if self._plan is None else self._plan.spans(self._position, None)
        for entry in {span.look: span.look.entry for span in spans if not span.end}.values():
            if entry is not None:
                self._build_for(entry)

    def stylize(self, max_frames: int | None = None, progress: Progress | None = None) -> int:
        """Stylize up to `max_frames` more frames, and return the number of frames finished by all passes."""
        stop = None if max_frames is None else self._done + max_frames
        if self._plan is None:
            self._render(self._chain, None, stop, progress)
        else:
            self._follow_plan(self._plan, stop, progress)
        if not self._journal.finalize:
            self._end_segment(())
        elif self._earlier is not None:
            self._earlier.check_unchanged()
        _log.debug("effects applied: %s", ", ".join(self._outcomes.applied) or "none")
        return self._done

    def scan(self, on_split: Callable[[Boundary, States], None]) -> Boundary:
        """Read what remains to be rendered without stylizing it, and return the boundary at the end.

        Args:
            on_split: called for segments that don't depend on earlier frames, with the boundary before
                each and the stage states from which a worker can start there.
        """
        chain = (self._chain if self._plan is None else self._build_for(None, surveys=False)).boundary_scan
        spans = [None] if self._plan is None else self._plan.spans(self._position, None)
        shortest, split = segment_lengths(self._format.info.rate_hz).max_frames // _PARTS_PER_SEGMENT, 0
        for span in spans:
            if span and span.end:  # the worker of the previous part copies it
                self.writer.skip_to(span.end.frames, span.end.ticks)
                self._jump(span.end)
                if span.last is not None:
                    self._supply.seek(span.end)
                continue
            with self._run_chain(chain, span.last if span else None, None) as batches:
                for batch in batches:
                    if batch.segment.begins and batch.segment.before and self._done - split >= shortest:
                        on_split(self._boundary(), batch.segment.before)
                        split = self._done
                    self._colour.forget(batch.result)
                    self.writer.skip(batch.result)
                    self._advance(batch)
        return self._boundary()

    def __enter__(self) -> Session:
        return self

    def __exit__(self, kind: type[BaseException] | None, *details: Any) -> None:
        self._resources.__exit__(kind, *details)
        if kind is None and self._journal.finalize and self._request.work_folder:
            record = make_record(self._journal, self._plan, self._place(), self._position)
            record = replace(record, effects=self._outcomes.applied, names=self.writer.names)
            record.leave_in(self._journal.job_folder or self._journal.folder)

    @property
    def _reader(self) -> VideoReader:
        return self._supply.reader

    @property
    def _position(self) -> int:
        """The index in the source of the last finished frame; -1 if there is none, or for a pipe."""
        is_known = self._done and self._reader.seconds is not None
        return frame_index_at(self._reader, self._last_pts) if is_known else -1

    def _follow_plan(self, plan: ShotPlan, stop: int | None, progress: Progress | None) -> None:
        for span in plan.spans(self._position, stop):
            if self._done == stop:
                return
            if span.end is not None:
                self._copy(span, span.end)
                self._report(progress)
                if span.last is not None and self._done != stop:
                    self._supply.seek(span.end)
                continue
            chain = self._build_for(span.look.entry)
            if self._position > span.cut.previous:
                chain.restore(self._journal.load_states())
            self._render(chain, span.last, stop, progress)
            if self._position == span.last:
                self._end_segment(_STATES_AT_KNOWN_CUT)

    def _render(self, chain: Chain, last: int | None, stop: int | None, progress: Progress | None) -> None:
        """Stylize up to the source's frame `last`, but only until the output has `stop` frames."""
        is_split = chain.backend.shots.splits_at_cuts and self.writer.restartable
        if not is_split or self._reader.seconds is None:
            self._journal.shots = None
        with self._run_chain(chain, last, stop) as batches:
            for batch in batches:
                with self.watch.stage("encode"):
                    if batch.segment.lead_in and self._journal.shots is not None:
                        frame = frame_index_at(self._reader, batch.result.pts[0])
                        cut = Cut(frame, self._position, batch.segment.lead_in)
                        self._journal.add_shot(ShotStart(cut, self._place() if self._done else None))
                    if batch.segment.begins:
                        self._end_segment(batch.segment.before)
                    self.writer.write(result := self._colour.after(batch.result, chain.draws_faces))
                    if observe := frame_observer.get():
                        observe(result.part(0, 1), self._format.info)
                    self._advance(batch)
                    if batch.segment.ends:
                        self._end_segment(batch.segment.after)
                self._report(progress)

    def _copy(self, span: PlannedShot, end: Boundary) -> None:
        """Take shots from the earlier output."""
        assert self._earlier and self._earlier.record and self._reader.seconds is not None
        info, count = self._reader.info, end.frames - self._done
        seconds = self._reader.seconds[span.cut.frame :][:count]
        times = [info.start + round(time / info.time_base) * info.time_base for time in seconds.tolist()]
        with self.watch.stage("encode"):
            segment = self.writer.copy(self._earlier.path, times, end.ticks)
        self.frames_copied += count
        self._jump(end)
        self._outcomes.merge(None)  # so no note says that an effect did nothing
        self._outcomes.merge(dict.fromkeys(self._earlier.record.effects))
        for start in span.earlier:
            self._journal.add_shot(start)
        self._journal.add(segment, replace(self._boundary(), seeks=end.seeks), _STATES_AT_KNOWN_CUT)

    def _build_for(self, entry: ShotEntry | None, surveys: bool = True) -> Chain:
        assert self._plan is not None
        request = replace(self._request, reader=self._reader, surveys=surveys)
        with errors_at(entry.place) if entry else nullcontext():
            request = self._plan.adapt(request, self._requested, entry, self._chain.stored)
            return build(self._adapt(request) if entry else request)

    def _adapt(self, request: Request) -> Request:
        return prepare_still(request) if self._format.is_still else request

    def _advance(self, batch: FinishedFrames) -> None:
        self._done += len(batch.result)
        self._last_pts, self._last_checksum = batch.result.pts[-1], batch.segment.mark

    def _jump(self, boundary: Boundary) -> None:
        self._done = boundary.frames
        self._last_pts, self._last_checksum = Fraction(boundary.last), boundary.mark

    def _report(self, progress: Progress | None) -> None:
        if progress is not None:
            progress(self._done, self.expected and max(self.expected, self._done))

    def _place(self) -> Boundary:
        """The boundary after the finished frames, without the notes, which may name files."""
        last, seeks = str(self._last_pts), self._reader.seeks
        return Boundary(self._done, last, self._last_checksum, seeks, self.writer.ticks)

    def _boundary(self) -> Boundary:
        notes = tuple(merge_notes([*self._earlier_notes, *self._reader.notes, *self._notes]))
        return replace(self._place(), notes=notes, outcomes=self._outcomes.stored())

    def _end_segment(self, states: States) -> None:
        if (segment := self.writer.end_piece()) is not None:
            self._journal.add(segment, self._boundary(), states)
            release_memory()

    def _open_reader(self, seek_to: Fraction | None) -> VideoReader:
        settings, reading = self._settings, self._read_settings
        start, duration = settings.start, settings.duration
        batches = str(self._device).startswith("cuda") and not needs_planes(settings, settings.interpolate)
        if seek_to is not None and not batches and (scan := self._cache.scan(self._source, reading)):
            return open_scanned(scan, start, seek_to, reading, duration, settings.decoder)
        return open_video(self._source, settings.decoder, start, duration, reading, seek_to, batches=batches)

    def _open_writer(self, output: Path, stylizes: bool) -> VideoWriter:
        settings = self._settings
        options = WriterSettings(
            choose_codec(output, settings),
            settings.crf,
            settings.overwrite or (self._earlier is not None and self._earlier.state is not None),
            str(self._device),
            preset=settings.preset,
            pixel_format=settings.pixel_format,
            stream=settings.stream,
            encoder=settings.encoder,
            strip_location=settings.strip_location,
            audio=settings.audio,
            keep_cover=not stylizes and settings.outside != "transparent",
        )
        info = replace(self._format.info, frames=1) if self._format.is_still else self._format.info
        work = self._journal.for_writer()
        return open_writer(output, info, options, start=settings.start, duration=settings.duration, work=work)

    def _make_request(
        self,
        reader: VideoReader,
        output: Path,
        stylizer: Stylizer | None,
        prestylized: PrestylizedReader | None,
    ) -> Request:
        format = self._format
        needs_rgb = format.needs_rgb or (format.is_converted and not self._journal.allows("converted_to"))
        work_folder = None if is_standard_output(output) else self._journal.folder
        return Request(
            self._settings,
            (format.info.height, format.info.width),
            self._device,
            self.writer.depth,
            stylizer,
            prestylized,
            stored=self.writer.stored if reader.stores and not needs_rgb else None,
            output_layout=None if format.needs_rgb else self.writer.stored,
            segment_lengths=segment_lengths(format.info.rate_hz),
            model_cache=self._cache,
            notes=self._notes,
            reader=reader,
            layer_alone=format.layer_alone,
            pixel_aspect=float(format.info.sample_aspect),
            outcomes=self._outcomes,
            first_models=self._journal.resolved.get("models"),
            colour_memory=self._journal.allows(COLOUR_MEMORY),
            own_flicker=self._own_flicker,
            work_folder=work_folder,
            job_folder=self._journal.job_folder or work_folder,
        )

    def _list_resolved(self) -> dict[str, Any]:
        info = self._format.info
        resolved = {**self._chain.resolved, "decoder": self._reader.decoder, "encoder": self.writer.encoder}
        if self._format.is_converted and self._chain.stored:
            resolved["converted_to"] = "yuv420p"
        if info.color.tone_map != "standard":
            resolved["tone_map"] = info.color.tone_map
        if order := self._journal.resolved.get("order", self._reader.info.order):
            resolved["order"] = order
        if self._format.resized:
            resolved["output_size"] = f"{info.width}x{info.height}"
        return resolved

    def _resume(self, output: Path) -> None:
        self._journal.record_resolved(self.resolved)
        if self._settings.resume and not self.writer.restartable:
            kind = f"{output.suffix} ({self.writer.encoder})"
            self._notes.append(f"{kind} {Note.NOT_RESUMABLE}: an interrupted run starts from the beginning")

    @contextmanager
    def _run_chain(
        self, chain: Chain, last: int | None, stop: int | None
    ) -> Iterator[Iterator[FinishedFrames]]:
        frames = sys.maxsize if stop is None else stop - self._done
        clips = self._supply.take(chain.batch, frames, self._last_pts if self._done else None, last)
        with (
            closing(chain.parts(clips, self._done)) as inputs,
            use_threads(chain.threads),
            chain.running(inputs, self.watch) as results,
        ):
            yield results
        self._reader.companions.close()  # each chain opens its own


def _choose_device(name: str, shared_folder: Path | None) -> str | torch.device:
    """Resolve `--device`; with 'auto', all jobs of a batch use the same one. 'cpu' doesn't import torch."""
    device = select_device(name)
    if name == "auto" and (shared := share_choice(shared_folder, "device", str(device))) != str(device):
        return select_device(shared)
    return device
