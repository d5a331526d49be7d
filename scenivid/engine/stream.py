"""Stylizes frames for Python programs, and returns them one by one as NumPy arrays."""

from __future__ import annotations

import itertools
import threading
from collections.abc import Generator, Iterable, Iterator
from contextlib import ExitStack, closing, nullcontext
from dataclasses import replace
from fractions import Fraction
from math import inf
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt

from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.build import Request, build, select_device
from scenivid.engine.default_style import resolve_default
from scenivid.engine.keywords import keywords_in_errors
from scenivid.engine.output_size import output_shape
from scenivid.engine.prestylized.reader import PrestylizedReader, has_own_flicker, open_prestylized
from scenivid.engine.settings import StylizeSettings, merge_settings, resolve_times
from scenivid.errors import ConfigError, InputError
from scenivid.machine.arguments import check_flags
from scenivid.machine.cores import Threads, available_cores, use_threads
from scenivid.pixels import Clip, Depth, Pixels, StoredClip, interleave
from scenivid.stages.formats import concatenate_clips
from scenivid.stages.pipeline import Stopwatch
from scenivid.stages.shot_state import ShotState
from scenivid.styles.interface import Stylizer
from scenivid.video.colour_conversion import ColourConversion
from scenivid.video.open import open_video
from scenivid.video.reading.images.stills import RATE_HZ
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.resize import Resizer
from scenivid.video.size import FrameShape

_DEPTHS: dict[np.dtype[Any], Depth] = {np.dtype(kind): kind for kind in (np.uint8, np.uint16)}
_CHANNELS = ((3,), (4,))
"""Valid values of `shape[2:]` for a frame: RGB or RGBA."""


class StyledFrame(NamedTuple):
    """One stylized frame with its timestamp."""

    pixels: npt.NDArray[Any]
    """RGB, or RGBA where the source is transparent, uint8 or uint16, [H, W, 3 or 4]."""
    pts: Fraction
    """Presentation time, in seconds."""


def frames(
    source: Path | str | Iterable[npt.NDArray[Any]],
    settings: StylizeSettings | None = None,
    *,
    stylizer: Stylizer | None = None,
    **options: Any,
) -> Generator[StyledFrame, None, None]:
    """Stylize a source and yield its deflickered frames as they are finished.

        for pixels, pts in scenivid.frames("in.mp4", style="cel"):
            ...

    A few frames are processed in advance, and memory use doesn't grow with the length of the video. Leaving
    the loop early, or calling `close()`, stops every thread.

    Args:
        source: a file, an image sequence, or `-` for the standard input; or arrays of one shape and type,
            [H, W, 3 or 4] in uint8 or uint16, whose frame rate is `settings.fps` (24 by default).
        settings: None for the defaults. Those of the output file are ignored.
        stylizer: used in place of `settings.style`.
        **options: fields of `StylizeSettings`, such as `style="anime"`; they override `settings`.

    Raises:
        InputError: the source can't be read, or an array differs from the first.
        CheckpointError: the style or the flow weights can't be loaded.
        ConfigError: the settings are incompatible.
    """
    with keywords_in_errors():
        settings = resolve_default(merge_settings(settings, options), stylizer)
        _refuse_shots(settings)
        if not isinstance(source, Path | str):
            clips = _arrays_to_clips(source, settings.reading.rate_hz or RATE_HZ)
            yield from stylize_clips(clips, settings, stylizer=stylizer)
            return
        path = Path(source)
        settings = resolve_times(path, settings)
        with (
            open_video(path, settings.decoder, settings.start, settings.duration, settings.reading) as reader,
            nullcontext()
            if has_own_flicker(settings, path)
            else open_prestylized(settings, reader) as prestylized,
        ):
            colour = ColourConversion(reader.info, lut=settings.lut)
            settings = prestylized.keep_size(settings) if prestylized else settings
            shape = output_shape(settings, reader.info.shape, reader.info.frames == 1)
            reader.size = shape.height, shape.width
            converted, aspect = map(colour.before, reader.clips(1)), float(shape.sample_aspect)
            yield from stylize_clips(converted, settings, aspect, None, stylizer, prestylized, reader)


def stylize_clips(
    clips: Iterator[Clip],
    settings: StylizeSettings,
    pixel_aspect: float = 1.0,
    origin: VideoReader | None = None,
    stylizer: Stylizer | None = None,
    prestylized: PrestylizedReader | None = None,
    reader: VideoReader | None = None,
    shot: ShotState | None = None,
) -> Generator[StyledFrame, None, None]:
    """Do what `frames` does for clips of one frame each. Their timestamps select the frames of a mask.

    `Request` describes the other arguments. The stages are built for the size and depth of the first clip.
    """
    if source := reader or origin:  # it is read before the stages are built
        SourceAnalysis.of(source, settings).watch()
    with closing(_as_generator(clips)) as rest:
        if (first := next(rest, None)) is None:
            raise InputError("the source has no frames")
        clips = itertools.chain([first], rest)
        height, width = first.array.shape[2:]
        if reader is None:  # a reader delivers the output size itself
            width, height, _ = output_shape(settings, FrameShape(width, height))
            clips = map(Resizer((height, width)), clips)
        device, depth = select_device(settings.device), _DEPTHS[first.array.dtype]
        still = reader is not None and reader.info.frames == 1
        request = Request(
            settings, (height, width), device, depth, stylizer, prestylized, reader=reader, still=still
        )
        own_flicker = reader is not None and has_own_flicker(settings, reader.info.path)
        request = replace(request, pixel_aspect=pixel_aspect, origin=origin, own_flicker=own_flicker)
        chain = build(replace(request, shot=shot or ShotState()))
        batches = _batch_clips(clips, chain.batch)
        with use_threads(chain.threads), chain.running(chain.parts(batches), Stopwatch()) as results:
            for batch in results:
                yield from _to_frames(batch.result)


class FrameStylizer:
    """Stylizes consecutive frames one at a time, and keeps the history that deflickering needs.

    It is meant for programs that supply the frames themselves, such as plug-in hosts and camera apps. Use it
    in a `with` block, or call `close`. It may be called from any thread, but calls are serialized.
    """

    def __init__(
        self,
        settings: StylizeSettings,
        width: int,
        height: int,
        *,
        deep: bool = False,
        stylizer: Stylizer | None = None,
        pixel_aspect: float = 1.0,
    ) -> None:
        """Load the style.

        Args:
            settings: those of input and output files are ignored.
            width: the width of the frames, in pixels.
            height: the height of the frames, in pixels.
            deep: whether frames are uint16 rather than uint8.
            stylizer: used in place of `settings.style`.
            pixel_aspect: displayed width of one pixel divided by its height; effects keep their proportions.

        Raises:
            CheckpointError: the style or the flow weights can't be loaded.
            ConfigError: the settings are incompatible.
        """
        check_flags(deep=deep)
        if not 0 < pixel_aspect < inf:
            raise ConfigError(f"pixel_aspect must be a number above 0, got {pixel_aspect}")
        shape = FrameShape(width, height)
        settings = resolve_default(settings, stylizer)
        _refuse_shots(settings)
        if settings.size is not None and output_shape(settings, shape)[:2] != shape[:2]:
            raise ConfigError("frames that are stylized one by one keep their size: scale them first")
        self._shape, self._dtype = (height, width), np.dtype(np.uint16 if deep else np.uint8)
        device, depth = select_device(settings.device), _DEPTHS[self._dtype]
        # Each call must return its own frame, so nothing may buffer frames or wait for later ones.
        settings = replace(settings, serial=True, batch=1, interpolate=1, twos=False)
        self._request = Request(settings, self._shape, device, depth, stylizer, pixel_aspect=pixel_aspect)
        self._chain = build(self._request)
        cores = available_cores()
        self._threads = Threads(1, cores, max(1, cores // 2))  # there is one frame at a time
        self._initial_states = [(name, stage.state()) for name, stage in self._chain.stages_by_name.items()]
        self._lock, self._stack = threading.Lock(), ExitStack()
        self._next: Clip | None = None
        self._results: Iterator[Any] | None = None
        self._count, self._rate_hz = 0, Fraction(settings.fps or RATE_HZ)

    @property
    def notes(self) -> list[str]:
        """Messages for the user about the frames so far."""
        return [*self._request.notes, *self._request.outcomes.notes]

    def __call__(self, pixels: npt.NDArray[Any]) -> npt.NDArray[Any]:
        """Stylize the next frame: RGB or RGBA, [H, W, 3 or 4], in uint8, or in uint16 with `deep`.

        Raises:
            InputError: the array has another shape or dtype.
        """
        if (
            pixels.dtype != self._dtype
            or pixels.shape[:2] != self._shape
            or pixels.shape[2:] not in _CHANNELS
        ):
            height, width = self._shape
            raise InputError(
                f"expected {height}x{width} pixels of RGB or RGBA in {self._dtype}, got "
                f"{'x'.join(map(str, pixels.shape))} of {pixels.dtype}"
            )
        with self._lock, use_threads(self._threads):
            if self._results is None:
                running = self._chain.running(self._chain.parts(self._feed()), Stopwatch())
                self._results = self._stack.enter_context(running)
            self._next = _to_clip(pixels, self._count / self._rate_hz)
            self._count += 1
            try:
                return _to_frames(next(self._results).result)[0].pixels
            except BaseException:
                self._restart()
                raise

    def forget(self) -> None:
        """Discard the history, for example after a seek, so that the next frame begins a new shot."""
        with self._lock:
            self._restart()

    def close(self) -> None:
        """Release the resources of the stages. Safe to call twice."""
        with self._lock:
            self._stack.close()

    def __enter__(self) -> FrameStylizer:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _restart(self) -> None:
        self._stack.close()
        self._results = None
        self._chain.restore(self._initial_states)

    def _feed(self) -> Generator[Clip, None, None]:
        while self._next is not None:
            clip, self._next = self._next, None
            yield clip


def _refuse_shots(settings: StylizeSettings) -> None:
    if settings.shots:
        raise ConfigError("shots applies only to whole videos: use scenivid.stylize")


def _as_generator(clips: Iterator[Clip]) -> Generator[Clip, None, None]:
    """Make an iterator closable; `yield from` passes `close` on to a generator."""
    yield from clips


def _batch_clips(clips: Iterator[Clip], size: int) -> Generator[Clip, None, None]:
    while batch := list(itertools.islice(clips, size)):
        yield concatenate_clips(batch)


def _arrays_to_clips(arrays: Iterable[Pixels], rate_hz: Fraction) -> Generator[Clip, None, None]:
    for number, pixels in enumerate(arrays):
        if number == 0:
            shape, dtype = pixels.shape, pixels.dtype
            if dtype not in _DEPTHS or shape[2:] not in _CHANNELS:
                raise InputError(
                    f"an array of {'x'.join(map(str, shape))} {dtype} is not a frame: expected height x "
                    "width x 3 or 4, uint8 or uint16"
                )
        if pixels.shape != shape or pixels.dtype != dtype:
            raise InputError(f"frame {number + 1} differs from the first in size, channels or bit depth")
        yield _to_clip(pixels, number / rate_hz)


def _to_clip(pixels: Pixels, pts: Fraction) -> Clip:
    planes = np.ascontiguousarray(np.moveaxis(pixels, 2, 0))[None]
    colour, alpha = planes[:, :3], (planes[:, 3:] if planes.shape[1] == 4 else None)
    if alpha is not None:  # otherwise the colour of fully transparent pixels could bleed into view
        colour = np.where(alpha > 0, colour, 0).astype(planes.dtype)
    return Clip(colour, (pts,), None, alpha)


def _to_frames(clip: Clip | StoredClip) -> list[StyledFrame]:
    assert isinstance(clip, Clip)
    planes = clip.array if clip.opacity is None else np.concatenate([clip.array, clip.opacity], axis=1)
    return [StyledFrame(interleave(frame), time) for frame, time in zip(planes, clip.pts, strict=True)]
