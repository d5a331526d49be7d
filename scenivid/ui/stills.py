"""Still previews: a frame of a source as it is and as it will look, at once; and thumbnails of it."""

from __future__ import annotations

import io
import logging
import threading
import time
from collections import OrderedDict
from collections.abc import Callable, Hashable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import lru_cache
from math import inf
from pathlib import Path
from typing import TypeVar

import cv2
import numpy as np
from PIL import Image

from scenivid.engine.model_cache import ModelCache
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.still import stylize_frame
from scenivid.errors import ConfigError, InputError, ScenividError
from scenivid.pixels import Clip, convert_depth, interleave
from scenivid.ui.choices import NO_FILES, Choices, Files, exact_time
from scenivid.ui.face_models import require
from scenivid.ui.sources import SourceFile, cached_probe, describe_source, poster_at
from scenivid.ui.storage import new_id, strip_folders
from scenivid.ui.work.propagation import engine_settings
from scenivid.video.info import VideoInfo
from scenivid.video.open import VideoScan, open_scanned, open_video, scan_video
from scenivid.video.reading.reader import VideoReader
from scenivid.video.seek import seek_frame
from scenivid.video.tonemap import as_sdr

LONG_SIDE = 1280
"""Longer side of a preview, in pixels."""
_MAX_RENDER_LONG_SIDE = 1920
"""Longer side, in pixels, at which a preview may be painted before it is shrunk: for finer strokes."""
_FULL_SIZE_LONG_SIDE = 4096
"""Longer side, in pixels, up to which a frame is shown with all of its pixels."""
THUMBNAIL_SHORT_SIDE = 216
"""Shorter side of a thumbnail, in pixels."""
_POSTER_LONG_SIDE = 640
_CACHED_FRAMES, _CACHED_STILLS, _CACHED_STYLES = 12, 96, 16
"""Source frames, finished previews and loaded styles that stay in memory."""
_THREADS = {False: 8, True: 1}
"""Threads for stills (False) and for thumbnails (True). One paints at a time; the others wait, so that a
thumbnail sees that stills are due and lets them go first."""
_K = TypeVar("_K", bound=Hashable)
_T = TypeVar("_T")
_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Still:
    """One frame before and after."""

    before: bytes
    """JPEG."""
    after: bytes
    """JPEG, of the same size."""
    width: int
    height: int
    token: str = ""
    """Token with which `fetch` finds it again."""
    notes: tuple[str, ...] = ()
    """Messages of the effects, such as that the frame has no sky."""


class StillRenderer:
    """Makes stills, one at a time, and remembers the last ones. From any thread.

    Somebody waits for each: styles stay loaded, and thumbnails let larger ones go first.
    """

    def __init__(self, device: str = "auto") -> None:
        self._device = device
        self._threads = {
            thumbnail: ThreadPoolExecutor(count, "scenivid-stills") for thumbnail, count in _THREADS.items()
        }
        self._turn = threading.Condition()
        self._painting, self._waiting = False, 0
        self._loaded = ModelCache(_CACHED_STYLES)
        self._frames: OrderedDict[Hashable, Clip] = OrderedDict()
        self._made: OrderedDict[tuple[Hashable, ...], Still] = OrderedDict()
        self._took: dict[tuple[Hashable, ...], float] = {}

    def fetch(self, user: str, token: str) -> Still:
        """A still that was made for this user a short while ago.

        Raises:
            InputError: it wasn't, or is forgotten.
        """
        for (owner, *_), still in list(self._made.items()):
            if owner == user and still.token == token:
                return still
        raise InputError("this preview has expired: request it again")

    def ask(
        self,
        user: str,
        source: SourceFile,
        at: float,
        choices: Choices,
        thumbnail: bool = False,
        small: bool = False,
        whole: bool = False,
        files: Files = NO_FILES,
    ) -> Future[Still]:
        """`still`, in a thread of our own: the server's are few, and uploads and downloads need them."""
        return self._threads[thumbnail].submit(
            self.still, user, source, at, choices, thumbnail, small, whole, files
        )

    def close(self) -> None:
        """Finish the one that is being made, and no other."""
        for threads in self._threads.values():
            threads.shutdown(wait=False, cancel_futures=True)

    def still(
        self,
        user: str,
        source: SourceFile,
        at: float,
        choices: Choices,
        thumbnail: bool = False,
        small: bool = False,
        whole: bool = False,
        files: Files = NO_FILES,
    ) -> Still:
        """The frame shown `at` seconds after the first, and the same stylized; as in a run's first frame.

        Args:
            user: whose it is.
            source: of it.
            at: seconds.
            choices: the look.
            thumbnail: a small one, which lets all others go first.
            small: a small one, at once: the large one follows.
            whole: with all of the source's pixels, to be seen at 100 %.
            files: the sky and the mask of `choices`.

        Raises:
            InputError: the source can't be read there.
            CheckpointError, ConfigError: the style can't be loaded or doesn't suit.
        """
        look = replace(choices, consistency=0.0, start=None, duration=None, format=None, size=None)
        state = source.path.stat()
        long_side = _FULL_SIZE_LONG_SIDE if whole else _render_long_side(source, choices.paint)
        frame_key = (source.path, state.st_mtime_ns, state.st_size, round(at, 3), long_side)

        settings = engine_settings(source.path, look, self._device, files)
        require(settings.effects)

        def make() -> Still:
            clip = _cached(
                self._frames, frame_key, lambda: _read_frame(source, at, long_side), _CACHED_FRAMES
            )
            with open_at(source, None) if settings.effects.mask else nullcontext() as origin:
                return self._paint(
                    _small(clip) if thumbnail or small else clip,
                    settings,
                    _FULL_SIZE_LONG_SIDE if whole else LONG_SIDE,
                    cached_probe(source.path).sample_aspect,
                    origin,
                )

        key = user, frame_key, look, thumbnail or small, settings.carried
        with self._alone(thumbnail), _without_folders(files):
            return _cached(self._made, key, make, _CACHED_STILLS)

    def live(self, image: bytes, choices: Choices, files: Files = NO_FILES) -> Future[bytes]:
        """A camera frame, stylized; both are JPEG. The future raises as `still` does, or a `ConfigError`."""

        def stylized() -> bytes:
            if choices.painted or choices.mask:
                raise ConfigError("a mask and painted keyframes belong to a video, not to the camera")
            clip, settings = _decode_jpeg(image), choices.settings(self._device, files)
            require(settings.effects)
            with self._alone(thumbnail=True), _without_folders(files):
                return self._paint(clip, settings).after

        return self._threads[False].submit(stylized)

    def frame_s(self, source: SourceFile, choices: Choices) -> tuple[float, tuple[int, int]]:
        """Seconds that a frame takes once its style is loaded, and its height and width.

        Effects are left out: most of their time in a single frame is spent only once in a shot.

        Raises:
            InputError: the source can't be read.
            CheckpointError, ConfigError: the style can't be loaded or doesn't suit.
        """
        plain = replace(choices, sky="keep", glow=0.0, faces="keep", only=None, mask=None)
        settings = engine_settings(source.path, plain, self._device)
        long_side = _render_long_side(source, choices.paint)
        with self._alone(thumbnail=True):
            clip = _read_frame(source, (source.duration or 0.0) / 3, long_side)
            height, width = clip.array.shape[2:]
            key = _timing_key(clip, settings)
            for _ in range(2):
                if self._took.get(key, inf) == inf:
                    self._paint(clip, settings)
        return self._took[key], (height, width)

    def warm_up(self) -> None:
        """Load what the first still needs, while somebody still chooses a file."""
        try:
            with self._alone(thumbnail=True):
                self._paint(
                    Clip(np.zeros((1, 3, 96, 160), np.uint8), (Fraction(0),)),
                    Choices().settings(self._device),
                )
        except ScenividError as exc:  # whoever asks for a still is told
            _log.info("previews are unavailable: %s", exc)

    @contextmanager
    def _alone(self, thumbnail: bool) -> Iterator[None]:
        with self._turn:
            self._waiting += not thumbnail
            self._turn.wait_for(lambda: not self._painting and not (thumbnail and self._waiting))
            self._waiting -= not thumbnail
            self._painting = True
        try:
            yield
        finally:
            with self._turn:
                self._painting = False
                self._turn.notify_all()

    def _paint(
        self,
        clip: Clip,
        settings: StylizeSettings,
        long_side: int = LONG_SIDE,
        aspect: Fraction = Fraction(1),
        origin: VideoReader | None = None,
    ) -> Still:
        began = time.perf_counter()
        notes: list[str] = []
        after = stylize_frame(clip, settings, self._loaded, notes, float(aspect), origin)
        key = _timing_key(clip, settings)  # the first time has a style to load, and tells nothing
        self._took[key] = min(self._took[key], time.perf_counter() - began) if key in self._took else inf
        after = square_pixels(_fit(after, long_side), aspect)
        before = square_pixels(_fit(clip, long_side), aspect)
        height, width = after.array.shape[2:]
        return Still(
            encode_jpeg(before),
            encode_jpeg(after),
            width,
            height,
            new_id(),
            tuple(notes) if settings.effects else (),
        )


@contextmanager
def _without_folders(files: Files) -> Iterator[None]:
    """Keep the server's paths out of errors about uploads."""
    try:
        yield
    except (InputError, ConfigError) as exc:
        if not files:
            raise
        raise ConfigError(strip_folders(str(exc), *(path.parent for path in files.values()))) from exc


def _timing_key(clip: Clip, settings: StylizeSettings) -> tuple[Hashable, ...]:
    """What the time of a painting depends on."""
    return (
        settings.style,
        settings.paint,
        settings.quality == "draft",
        settings.effects,
        *clip.array.shape[2:],
    )


def poster(path: Path) -> bytes:
    """A frame of a film that shows something, or a picture, as a small JPEG."""
    info = cached_probe(path)
    source = describe_source("", path, info)
    clip = _read_frame(source, 0.0 if source.still else poster_at(path), _POSTER_LONG_SIDE)
    return encode_jpeg(square_pixels(clip, info.sample_aspect), quality=85)


def image_as_jpeg(path: Path) -> bytes:
    """A picture as JPEG, for pages.

    Raises:
        InputError: it can't be read.
    """
    with open_video(path) as reader:
        clip = next(iter(reader.clips(1)))
    return encode_jpeg(_downscale(clip, 2 * LONG_SIDE / max(clip.array.shape[2:])))


def _cached(kept: OrderedDict[_K, _T], key: _K, make: Callable[[], _T], most: int) -> _T:
    if key not in kept:
        kept[key] = make()
        while len(kept) > most:
            kept.popitem(last=False)
    kept.move_to_end(key)
    return kept[key]


def _render_long_side(source: SourceFile, paint: int | str) -> int:
    """Longer side, in pixels, of the frame that is painted: strokes are then as large as in the result."""
    long, short = max(source.width, source.height), min(source.width, source.height)
    wanted = short if paint == "full" else min(paint, short) if isinstance(paint, int) else 0
    return max(LONG_SIDE, min(_MAX_RENDER_LONG_SIDE, round(long * wanted / short)))


@lru_cache(maxsize=8)
def _cached_index(path: Path, changed_ns: int, size: int) -> VideoScan | None:
    """The frame times of a long video: to read them takes longer than to read one frame."""
    return scan_video(path)


def open_at(source: SourceFile, start: Fraction | None) -> VideoReader:
    """A reader that begins at `start`, without reading its index again."""
    state = source.path.stat()
    known = _cached_index(source.path, state.st_mtime_ns, state.st_size)
    return open_scanned(known, start) if known else open_video(source.path, start=start)


def _decode_jpeg(image: bytes) -> Clip:
    """A JPEG that is at most as large as a preview."""
    try:
        with Image.open(io.BytesIO(image), formats=["JPEG"]) as opened:
            if max(opened.size) > LONG_SIDE:
                raise ConfigError(f"a camera frame may be at most {LONG_SIDE} pixels wide and high")
            pixels = np.asarray(opened.convert("RGB"))
    except (OSError, Image.DecompressionBombError) as exc:
        raise ConfigError("the body must be a JPEG image") from exc
    return Clip(np.ascontiguousarray(np.moveaxis(pixels, 2, 0))[None], (Fraction(0),))


def _read_frame(source: SourceFile, at: float, long_side: int) -> Clip:
    """One frame, 8 bits, no larger than that; its time counts from the first frame, as a mask's does."""
    last = max(0.0, (source.duration or 0.0) - 1 / max(source.rate_hz, 1.0))
    begin = exact_time(min(at, last)) or Fraction(0)
    info = cached_probe(source.path)
    clip = seek_frame(info, begin)
    if clip is None:
        clip, info = _decode_frame(source, begin, last)
    return Clip(_fit(as_sdr(clip, info), long_side).array, (clip.pts[0] - info.start,))


def _decode_frame(source: SourceFile, begin: Fraction, last: float) -> tuple[Clip, VideoInfo]:
    """The frame as a run reads it."""
    for start in (
        begin,
        exact_time(max(0.0, last - 1.0)),
        None,
    ):  # what the header says of the end may be wrong
        try:
            with open_at(source, start) as reader:
                return next(iter(reader.clips(1))), reader.info
        except InputError:
            if start is None:
                raise
    raise AssertionError("the last one returns or raises")


def _fit(clip: Clip, long_side: int) -> Clip:
    return _downscale(clip, long_side / max(clip.array.shape[2:]))


def _small(clip: Clip) -> Clip:
    return _downscale(clip, THUMBNAIL_SHORT_SIDE / min(clip.array.shape[2:]))


def _downscale(clip: Clip, scale: float) -> Clip:
    """8 bits, and smaller if the scale says so."""
    planes = convert_depth(clip.array[0], np.uint8)
    if scale < 1:
        size = [max(2, round(side * scale)) for side in (planes.shape[2], planes.shape[1])]
        smaller = [cv2.resize(plane, (size[0], size[1]), interpolation=cv2.INTER_AREA) for plane in planes]
        planes = np.stack(smaller)
    return Clip(planes[None], clip.pts)


def square_pixels(clip: Clip, aspect: Fraction) -> Clip:
    """With square pixels, as browsers show pictures; `aspect` is the shape of those it has."""
    if aspect == 1:
        return clip
    height, width = clip.array.shape[2:]
    size = round(width * max(aspect, Fraction(1))), round(height / min(aspect, Fraction(1)))
    planes = [cv2.resize(plane, size, interpolation=cv2.INTER_LINEAR) for plane in clip.array[0]]
    return Clip(np.stack(planes)[None], clip.pts)


def encode_jpeg(clip: Clip, quality: int = 90) -> bytes:
    """The first frame of a clip as JPEG."""
    file = io.BytesIO()
    Image.fromarray(interleave(clip.array[0])).save(file, "JPEG", quality=quality)
    return file.getvalue()
