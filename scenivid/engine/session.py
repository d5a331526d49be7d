"""One pass over a film, from a boundary on: frames are stylized and saved in pieces, or only looked at.

Whether a film is made in one pass or in several, by one process or by many, the pieces are the same.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Generator, Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass, replace
from fractions import Fraction
from itertools import count
from math import ceil
from pathlib import Path
from types import TracebackType
from typing import TYPE_CHECKING

from scenivid.effects.outcomes import Outcomes
from scenivid.engine import green_screen
from scenivid.engine.build import Request, build, needs_planes
from scenivid.engine.chain import Chain, FinishedFrames
from scenivid.engine.layer_output import layer_output
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.observer import frame_observer
from scenivid.engine.output_size import output_shape
from scenivid.engine.prestylized.reader import open_prestylized
from scenivid.engine.segments.journal import Boundary, Journal, segment_lengths
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.shared_choices import share_choice
from scenivid.engine.still import still_settings
from scenivid.machine.cores import frame_memory, release_memory, use_threads
from scenivid.machine.devices import is_cpu, resolve_device
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.pipeline import Stopwatch
from scenivid.stages.shots import States, frame_checksum
from scenivid.video.colour_conversion import ColourConversion
from scenivid.video.info import VideoInfo
from scenivid.video.open import open_video
from scenivid.video.reading.images.stills import SUFFIXES
from scenivid.video.reading.reader import VideoReader
from scenivid.video.writing.images.tags import keeps_profiles
from scenivid.video.writing.writer import WriterSettings, open_writer

if TYPE_CHECKING:
    import torch

    from scenivid.styles.interface import Stylizer

AnyClip = Clip | StoredClip
Progress = Callable[[int, int | None], None]
"""Called with frames done and frames expected (None where the container doesn't say)."""


@dataclass(frozen=True)
class ShotStart:
    """Where a shot begins: nothing is remembered across it but these states."""

    at: Boundary
    states: States


class Session:
    """Everything that is open during a pass; used in `with`.

    Leaving `with` finishes the output if `work.whole` is set; `notes` are complete after that.
    """

    def __init__(
        self,
        source: Path,
        output: Path,
        settings: StylizeSettings,
        work: Journal,
        stylizer: Stylizer | None = None,
        cache: ModelCache | None = None,
    ) -> None:
        """Open the source, the output and the style; go to where `work` goes on.

        Args:
            stylizer: used in place of `settings.style`.
            cache: styles from runs before.

        Raises:
            InputError, OutputError, CheckpointError, ConfigError: as `run.stylize`.
        """
        self.settings = settings = work.pin(settings)
        self.watch = Stopwatch()
        self._work, self._source = work, source
        self._reading = replace(settings.reading, keep_profiles=keeps_profiles(source, output))
        self._notes: list[str] = []
        self._outcomes = Outcomes()
        if work.at is not None:
            self._outcomes.merge(work.at.outcomes)
        self._last = (Fraction(0), 0)
        self._size: tuple[int, int] | None = None
        self._device = device = _device(settings)
        with frame_memory(), ExitStack() as undo:
            self._reader: VideoReader = self._open(work.at.last if work.at and work.at.seeks else None)
            undo.callback(lambda: self._reader.close())
            reader = self._reader
            painted = stylizer is not None or settings.paints
            self._grade = ColourConversion(reader.info, settings.hdr, settings.lut, painted)
            layer_alone, notes = layer_output(settings, output)
            self._notes += notes
            info = replace(self._grade.info, alpha=True) if layer_alone else self._grade.info
            wanted = WriterSettings(
                settings.codec,
                settings.crf,
                settings.overwrite,
                str(device),
                preset=settings.preset,
                pixel_format=settings.pixel_format,
                stream=settings.stream,
                encoder=settings.encoder,
                strip_location=settings.strip_location,
            )
            trimmed = settings.start is not None or settings.duration is not None
            to_image = output.suffix.lower() in SUFFIXES
            one = info.frames == 1 or (trimmed and to_image and reader.frames == 1)
            shape = output_shape(settings, info.shape, one and (to_image or not output.suffix))
            if (shape.width, shape.height) != (info.width, info.height):
                reader.size = self._size = shape.height, shape.width
            info = replace(info, width=shape.width, height=shape.height, sample_aspect=shape.sample_aspect)
            self._info = info
            self.writer = undo.enter_context(
                open_writer(
                    output,
                    replace(info, frames=1) if one else info,
                    wanted,
                    start=settings.start,
                    duration=settings.duration,
                    work=work.place,
                )
            )
            painting = undo.enter_context(open_prestylized(settings, reader, output))
            self._notes += painting.notes if painting is not None else []
            storable = reader.stores and not (
                self._grade.changes or layer_alone or shape.width % 2 or shape.height % 2
            )
            request = Request(
                still_settings(settings) if one else settings,
                (info.height, info.width),
                device,
                self.writer.depth,
                stylizer,
                painting,
                stored=self.writer.stored if storable else None,
                segment_lengths=segment_lengths(info.rate_hz),
                model_cache=cache or ModelCache(),
                notes=self._notes,
                reader=reader,
                layer_alone=layer_alone,
                pixel_aspect=float(shape.sample_aspect),
                outcomes=self._outcomes,
            )
            self._chain = build(request)
            self.resolved = {
                **self._chain.resolved,
                "decoder": reader.decoder,
                "encoder": self.writer.encoder,
            }
            if self._size is not None:
                self.resolved["output_size"] = f"{shape.width}x{shape.height}"
            self.expected = expected_frames(info, settings.start, settings.duration)
            work.record_resolved(self.resolved)
            self._chain.restore(work.states())
            if settings.resume and not self.writer.restartable:
                kind = f"{output.suffix} ({self.writer.encoder})"
                self._notes.append(
                    f"{kind} is written in one pass: an interrupted run starts from the beginning"
                )
            self._opened = undo.pop_all()

    @property
    def notes(self) -> list[str]:
        """Remarks for the user, each once."""
        before = self._work.at.notes if self._work.at else ()
        idle = self._outcomes.notes if self._work.whole else []  # a part can't speak for the whole run
        return list(dict.fromkeys([*before, *self._reader.notes, *self.writer.notes, *self._notes, *idle]))

    @property
    def lost(self) -> int:
        """Frames lost to damage."""
        return self._reader.frames_lost

    def make(self, frames: int | None = None, progress: Progress | None = None) -> int:
        """Stylize at most `frames` more frames; returns how many are done in all."""
        done = self._work.frames
        with self._running(self._chain, frames) as parts:
            for part in parts:
                with self.watch.stage("encode"):
                    if part.segment.begins:
                        self._end_piece(done, part.segment.before)
                    self.writer.write(result := self._grade.after(part.result))
                    if observe := frame_observer.get():
                        observe(result.part(0, 1), self._info)
                    done += len(part.result)
                    self._last = part.result.pts[-1], part.segment.mark
                    if part.segment.ends:
                        self._end_piece(done, part.segment.after)
                if progress is not None:
                    progress(done, self.expected)
        if not self._work.whole:
            self._end_piece(done, ())
        return done

    def look(self, progress: Progress | None = None) -> Generator[ShotStart, None, Boundary]:
        """Find the pieces that depend on nothing before them, without stylizing; returns the end."""
        done = self._work.frames
        with self._running(self._chain.boundary_scan, None) as parts:
            for part in parts:
                if part.segment.begins and part.segment.before:
                    yield ShotStart(self._boundary(done), part.segment.before)
                self._grade.forget(part.result)
                self.writer.skip(part.result)
                done += len(part.result)
                self._last = part.result.pts[-1], part.segment.mark
                if progress is not None:
                    progress(done, self.expected)
        return self._boundary(done)

    def __enter__(self) -> Session:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._opened.__exit__(kind, error, trace)

    def _boundary(self, done: int) -> Boundary:
        time, mark = self._last
        seeks = self._reader.seeks
        notes = tuple(dict.fromkeys([*self._reader.notes, *self._notes]))
        return Boundary(done, str(time), mark, seeks, self.writer.ticks, notes, self._outcomes.stored())

    def _end_piece(self, done: int, states: States) -> None:
        piece = self.writer.end_piece()
        if piece is not None:
            self._work.add(piece, self._boundary(done), states)
            release_memory()

    def _open(self, at: str | None) -> VideoReader:
        settings = self.settings
        return open_video(
            self._source,
            settings.decoder,
            settings.start,
            settings.duration,
            self._reading,
            None if at is None else Fraction(at),
            batches=str(self._device).startswith("cuda") and not needs_planes(settings),
        )

    @contextmanager
    def _running(self, chain: Chain, frames: int | None) -> Iterator[Iterator[FinishedFrames]]:
        clips = self._clips() if frames is None else _first(self._clips(), frames)
        with (
            closing(chain.parts(clips, self._work.frames)) as parts,
            use_threads(chain.threads),
            chain.running(parts, self.watch) as results,
        ):
            yield results

    def _clips(self) -> Generator[AnyClip, None, None]:
        """The frames from here on."""
        at = self._work.at
        if at is None:
            yield from self._read()
            return
        last = Fraction(at.last)
        clips = self._read()
        head = next(clips, None)
        if at.seeks and (head is None or head.pts[0] != last or frame_checksum(head.part(0, 1)) != at.mark):
            clips.close()  # a decoder that begins there gives something else: begin at the beginning
            self._reader.close()
            self._reader = self._open(None)
            self._reader.size = self._size
            clips = self._read()
            head = next(clips, None)
        with closing(clips):
            while head is not None:
                seen = bisect_right(head.pts, last)
                if seen < len(head):
                    yield head.part(seen, len(head))
                head = next(clips, None)

    def _read(self) -> Generator[AnyClip, None, None]:
        """The reader's clips as they are painted; the time spent waiting for them is `decode`."""
        reader, batch = self._reader, self._chain.batch
        clips: Iterator[AnyClip] = reader.stored_clips(batch) if self._chain.stored else reader.clips(batch)
        try:
            for number in count(0, batch):
                with self.watch.stage("decode"):
                    clip = next(clips, None)
                    if isinstance(clip, Clip):
                        clip = self._grade.before(clip)
                if clip is None:
                    return
                unnoted = self.settings.paints and green_screen.NOTE not in self._notes
                if unnoted and number % green_screen.INTERVAL < batch and green_screen.shows_key_colour(clip):
                    self._notes.append(green_screen.NOTE)
                yield clip
        finally:
            if isinstance(clips, Generator):
                clips.close()


def _device(settings: StylizeSettings) -> str | torch.device:
    """The one that is asked for, or agreed on; 'cpu' without loading torch."""
    found = "cpu" if is_cpu(settings.device) else resolve_device(settings.device)
    if settings.device != "auto" or (agreed := share_choice(settings.agreed, "device", str(found))) == str(
        found
    ):
        return found
    return "cpu" if is_cpu(agreed) else resolve_device(agreed)


def expected_frames(info: VideoInfo, start: Fraction | None, duration: Fraction | None) -> int | None:
    """Frames that a run will read, as far as the container says."""
    if info.frames is None:
        return None
    if start is None and duration is None:
        return info.frames
    begin = start or Fraction(0)
    first = ceil(begin * info.rate_hz)  # the frames that begin in the part, as a timeline has it
    last = info.frames if duration is None else min(info.frames, ceil((begin + duration) * info.rate_hz))
    return max(0, last - first)


def _first(clips: Generator[AnyClip, None, None], frames: int) -> Generator[AnyClip, None, None]:
    """The first `frames` of them."""
    with closing(clips):
        while frames > 0 and (clip := next(clips, None)) is not None:
            yield clip.part(0, min(len(clip), frames))
            frames -= len(clip)
