"""Stylised frames for Python programs: one after the other, as arrays."""

from __future__ import annotations

import threading
from collections.abc import Generator, Iterable, Iterator
from contextlib import ExitStack, closing
from dataclasses import replace
from fractions import Fraction
from itertools import islice
from math import inf
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np
import numpy.typing as npt

from scenivid.engine.build import Request, build, select_device
from scenivid.engine.output_size import output_shape
from scenivid.engine.prestylized.reader import open_prestylized
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError, InputError
from scenivid.machine.cores import Threads, available_cores, use_threads
from scenivid.pixels import Clip, Depth, Pixels, StoredClip, interleave
from scenivid.stages.pipeline import Stopwatch
from scenivid.video.colour_conversion import ColourConversion
from scenivid.video.open import open_video
from scenivid.video.reading.images.stills import RATE_HZ
from scenivid.video.reading.resize import Resizer
from scenivid.video.size import FrameShape

if TYPE_CHECKING:
    from scenivid.engine.prestylized.reader import PrestylizedReader
    from scenivid.styles.interface import Stylizer
    from scenivid.video.reading.reader import VideoReader

_DEPTHS: dict[np.dtype[Any], Depth] = {np.dtype(kind): kind for kind in (np.uint8, np.uint16)}


class StyledFrame(NamedTuple):
    """One frame of a result."""

    pixels: npt.NDArray[Any]
    """RGB, or RGBA where the source is transparent, uint8 or uint16, [H, W, 3 or 4]."""
    pts: Fraction
    """When it is shown, in seconds."""


def frames(
    source: Path | str | Iterable[npt.NDArray[Any]],
    settings: StylizeSettings | None = None,
    *,
    stylizer: Stylizer | None = None,
) -> Generator[StyledFrame, None, None]:
    """Stylize a source and yield its frames, steadied, as they are finished.

        for pixels, pts in scenivid.frames("in.mp4", scenivid.StylizeSettings(style="cel")):
            ...

    A few frames are worked on ahead of the one that is asked for; memory doesn't grow with the length. A loop
    that is left early, or `close()`, stops every thread.

    Args:
        source: a file, a folder of frames, `-` for the standard input; or arrays [H, W, 3 or 4], uint8 or
            uint16, all alike, which come `settings.fps` (24) a second.
        settings: those about the output file have no effect here; None for the defaults.
        stylizer: used in place of `settings.style`.

    Raises:
        InputError: the source can't be read; an array differs from the first.
        CheckpointError: the style or the flow weights can't be loaded.
        ConfigError: settings that don't go together.
    """
    settings = settings or StylizeSettings()
    if not isinstance(source, Path | str):
        yield from _stylized(_resized(_clips(source, settings.fps or RATE_HZ), settings), settings, stylizer)
        return
    path = Path(source)
    with (
        open_video(path, settings.decoder, settings.start, settings.duration, settings.reading) as reader,
        open_prestylized(settings, reader) as painting,
    ):
        grade = ColourConversion(reader.info, lut=settings.lut)
        shape = output_shape(settings, reader.info.shape, reader.info.frames == 1)
        reader.size = shape.height, shape.width
        clips = map(grade.before, reader.clips(1))
        yield from _stylized(clips, settings, stylizer, painting, reader, float(shape.sample_aspect))


def stylize_clips(
    clips: Iterator[Clip],
    settings: StylizeSettings,
    pixel_aspect: float = 1.0,
    origin: VideoReader | None = None,
) -> Generator[StyledFrame, None, None]:
    """`frames` for clips of one frame each, whose times select the frames of a mask; see `Request`."""
    return _stylized(_resized(clips, settings), settings, None, pixel_aspect=pixel_aspect, origin=origin)


class FrameStylizer:
    """Stylizes frames that come one by one, in order, and remembers what coherence needs.

    For programs that have the frames themselves: hosts of plug-ins, cameras. Use it in `with`, or `close` it.
    It may be called from any thread, one at a time.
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
            settings: what is about files has no meaning here.
            width: of the frames, in pixels.
            height: of the frames, in pixels.
            deep: frames are uint16, not uint8.
            stylizer: used in place of `settings.style`.
            pixel_aspect: displayed width of one pixel divided by its height; effects keep their proportions.

        Raises:
            CheckpointError: the style or the flow weights can't be loaded.
            ConfigError: settings that don't go together.
        """
        if not 0 < pixel_aspect < inf:
            raise ConfigError(f"pixel_aspect must be a number above 0, got {pixel_aspect}")
        if settings.size is not None and output_shape(settings, FrameShape(width, height))[:2] != (
            width,
            height,
        ):
            raise ConfigError("frames that are stylized one by one keep their size: scale them first")
        self._shape, self._dtype = (height, width), np.dtype(np.uint16 if deep else np.uint8)
        device = select_device(settings.device)
        plain = replace(
            settings, serial=True, batch=1, key_frames=1, twos=False
        )  # each frame comes back at once
        self._request = Request(
            plain, self._shape, device, _DEPTHS[self._dtype], stylizer, pixel_aspect=pixel_aspect
        )
        self._chain = build(self._request)
        cores = available_cores()
        self._threads = Threads(1, cores, max(1, cores // 2))  # there is one frame at a time
        self._blank = tuple((stage.name, stage.state()) for stage in self._chain.stages)
        self._lock, self._stack = threading.Lock(), ExitStack()
        self._next: Clip | None = None
        self._results: Iterator[Any] | None = None
        self._count, self._rate_hz = 0, Fraction(settings.fps or RATE_HZ)

    @property
    def notes(self) -> list[str]:
        """Remarks for the user on the frames so far."""
        return [*self._request.notes, *self._request.outcomes.notes]

    def __call__(self, pixels: npt.NDArray[Any]) -> npt.NDArray[Any]:
        """The next frame, stylised.

        Args:
            pixels: RGB or RGBA, [H, W, 3 or 4], uint8 or uint16 as told before.

        Raises:
            InputError: another size or kind of number.
        """
        if pixels.dtype != self._dtype or pixels.shape[:2] != self._shape or pixels.shape[2:] not in _PLANES:
            height, width = self._shape
            raise InputError(
                f"expected {height}x{width} pixels of RGB or RGBA in {self._dtype}, got "
                f"{'x'.join(map(str, pixels.shape))} of {pixels.dtype}"
            )
        with self._lock, use_threads(self._threads):
            if self._results is None:
                running = self._chain.running(self._chain.parts(self._fed()), Stopwatch())
                self._results = self._stack.enter_context(running)
            self._next = _clip(pixels, self._count / self._rate_hz)
            self._count += 1
            try:
                return _pictures(next(self._results).result)[0].pixels
            except BaseException:
                self._restart()
                raise

    def forget(self) -> None:
        """Start afresh with the next frame: after a jump, say."""
        with self._lock:
            self._restart()

    def close(self) -> None:
        """Let go of what is held; safe to call twice."""
        with self._lock:
            self._stack.close()

    def __enter__(self) -> FrameStylizer:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _restart(self) -> None:
        self._stack.close()
        self._results = None
        self._chain.restore(self._blank)

    def _fed(self) -> Generator[Clip, None, None]:
        while self._next is not None:
            clip, self._next = self._next, None
            yield clip


_PLANES = ((3,), (4,))
"""Last axis of a frame's array: RGB or RGBA."""


def _stylized(
    clips: Iterator[Clip],
    settings: StylizeSettings,
    stylizer: Stylizer | None,
    painting: PrestylizedReader | None = None,
    reader: VideoReader | None = None,
    pixel_aspect: float = 1.0,
    origin: VideoReader | None = None,
) -> Generator[StyledFrame, None, None]:
    """Send clips of one frame through the stages."""
    with closing(_closable(clips)) as left:
        first = next(left, None)
        if first is None:
            raise InputError("the source has no frames")
        device = select_device(settings.device)
        _, _, *size = first.array.shape
        depth = _DEPTHS[first.array.dtype]
        request = Request(settings, (size[0], size[1]), device, depth, stylizer, painting, reader=reader)
        chain = build(replace(request, pixel_aspect=pixel_aspect, origin=origin))
        whole = _joined(first, left, chain.batch)
        with use_threads(chain.threads), chain.running(chain.parts(whole), Stopwatch()) as results:
            for part in results:
                yield from _pictures(part.result)


def _resized(clips: Iterator[Clip], settings: StylizeSettings) -> Generator[Clip, None, None]:
    """Clips from no file, at the output size."""
    resize = None
    with closing(_closable(clips)) as source:
        for clip in source:
            if resize is None:
                shape = output_shape(settings, FrameShape(clip.array.shape[3], clip.array.shape[2]))
                resize = Resizer((shape.height, shape.width))
            yield resize(clip)


def _closable(clips: Iterator[Clip]) -> Generator[Clip, None, None]:
    try:
        yield from clips
    finally:
        if isinstance(clips, Generator):
            clips.close()


def _joined(first: Clip, left: Iterator[Clip], batch: int) -> Generator[Clip, None, None]:
    """Clips of `batch` frames."""
    held = [first, *islice(left, batch - 1)]
    while held:
        yield held[0] if len(held) == 1 else _of(held)
        held = list(islice(left, batch))


def _of(clips: list[Clip]) -> Clip:
    opacity = [clip.opacity for clip in clips if clip.opacity is not None]
    return Clip(
        np.concatenate([clip.array for clip in clips]),
        tuple(time for clip in clips for time in clip.pts),
        None,
        np.concatenate(opacity) if opacity else None,
    )


def _clips(arrays: Iterable[Pixels], rate_hz: Fraction) -> Generator[Clip, None, None]:
    shape: tuple[int, ...] | None = None
    dtype: np.dtype[Any] | None = None
    for number, pixels in enumerate(arrays):
        if shape is None:
            shape, dtype = pixels.shape, pixels.dtype
            if dtype not in _DEPTHS or len(shape) != 3 or shape[2:] not in _PLANES:
                raise InputError(
                    f"an array of {'x'.join(map(str, shape))} {dtype} is not a frame: expected height x "
                    "width x 3 or 4, uint8 or uint16"
                )
        if pixels.shape != shape or pixels.dtype != dtype:
            raise InputError(f"frame {number + 1} differs from the first in size, channels or bit depth")
        yield _clip(pixels, number / rate_hz)


def _clip(pixels: Pixels, pts: Fraction) -> Clip:
    whole = np.ascontiguousarray(np.moveaxis(pixels, 2, 0))[None]
    colour, alpha = whole[:, :3], (whole[:, 3:] if whole.shape[1] == 4 else None)
    if alpha is not None:  # colour that nobody sees stays unseen
        colour = np.where(alpha > 0, colour, 0).astype(whole.dtype)
    return Clip(colour, (pts,), None, alpha)


def _pictures(clip: Clip | StoredClip) -> list[StyledFrame]:
    assert isinstance(clip, Clip)
    planes = clip.array if clip.opacity is None else np.concatenate([clip.array, clip.opacity], axis=1)
    return [StyledFrame(interleave(frame), time) for frame, time in zip(planes, clip.pts, strict=True)]
