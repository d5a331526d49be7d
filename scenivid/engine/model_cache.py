"""Loads and compiles the models of styles, and caches them between the runs of one process."""

from __future__ import annotations

from collections.abc import Callable, Collection
from contextvars import ContextVar
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, TypeVar, cast

from scenivid.engine.people.face_point import FacePoint
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.shared_choices import share_choice
from scenivid.engine.style_source import find_model_source
from scenivid.machine.compiled_cache import file_stamp
from scenivid.machine.cores import Threads
from scenivid.machine.lazy import torch
from scenivid.styles.graded import with_grade
from scenivid.styles.interface import Stylizer
from scenivid.styles.paths import find_local
from scenivid.styles.plugins import find_plugin
from scenivid.styles.zoo import load_style
from scenivid.video.open import VideoScan, scan_video
from scenivid.video.reading.damage import FileState
from scenivid.video.reading.settings import ReadSettings

if TYPE_CHECKING:
    from scenivid.engine.analysis.source import SourceAnalysis
    from scenivid.engine.people.face_paths import FacePath

T = TypeVar("T")
_SIZES_PER_STYLE = 3
"""Sizes for which one style stays compiled, such as a thumbnail, a preview and the whole frame."""
resident_cache: ContextVar[ModelCache | None] = ContextVar("resident_cache", default=None)
"""Set by a process that carries out one command after another, so that they share their models."""


def default_cache() -> ModelCache:
    """The cache of a run whose caller passes none."""
    return resident_cache.get() or ModelCache()


class ModelCache:
    """Holds the `capacity` models that were used last. It serves one run at a time."""

    def __init__(self, capacity: int = 6) -> None:
        self._capacity = capacity
        self._entries: dict[tuple[object, ...], object] = {}
        self._last_scan: tuple[object, VideoScan | None] = None, None

    def open(self, settings: StylizeSettings, device: torch.device | str | None) -> Stylizer:
        """As `load_style`, with its errors. With `--precision auto`, all jobs of a batch use the same one."""
        style = self._load(settings, device, settings.precision)
        if settings.precision != "auto" or style.precision == "own":
            return style
        shared = share_choice(
            settings.agreed, f"precision of {find_model_source(settings).style}", style.precision
        )
        return style if shared == style.precision else self._load(settings, device, shared)

    def compile(
        self,
        style: Stylizer,
        settings: StylizeSettings,
        size: tuple[int, int],
        threads: Threads,
        tile: int | None,
        device: torch.device | str,
    ) -> Stylizer:
        """As `Stylizer.for_size`. With `--engine auto`, all jobs of a batch use the same engine."""
        compiled = self._for_size(style, size, threads, tile, device, settings.engine)
        if settings.engine != "auto" or compiled.engine == "own" or str(device) != "cpu":
            return compiled
        choice = f"engine of {find_model_source(settings).style} at {size[1]}x{size[0]}"
        if (shared := share_choice(settings.agreed, choice, compiled.engine)) == compiled.engine:
            return compiled
        if style.engine == "openvino" and style in self._entries.values():  # a caller's own can't be reloaded
            resolved = settings.precision == "auto" and style.precision != "own"
            style = self._load(settings, device, style.precision if resolved else settings.precision)
        return self._for_size(style, size, threads, tile, device, shared)

    def _for_size(
        self,
        style: Stylizer,
        size: tuple[int, int],
        threads: Threads,
        tile: int | None,
        device: torch.device | str,
        engine: str,
    ) -> Stylizer:
        """`Stylizer.for_size`, with compiled networks cached."""
        if style.engine == "own":
            return style.for_size(size, threads, tile, device, engine)
        # The entry keeps `style` alive, so that its id isn't reused.
        key = (id(style), size, threads, tile, str(device), engine)
        if key not in self._entries:
            sizes = [other for other in self._entries if other[0] == id(style)]
            for unused in sizes[: max(len(sizes) + 1 - _SIZES_PER_STYLE, 0)]:
                del self._entries[unused]
        return self._once(key, lambda: (style, style.for_size(size, threads, tile, device, engine)))[1]

    def scan(self, source: Path, reading: ReadSettings) -> VideoScan | None:
        """As `scan_video`, which reads the whole file. The last result is kept for the next seek."""
        key = source, FileState.of(source), reading
        if self._last_scan[0] != key:
            self._last_scan = key, scan_video(source, reading)
        return self._last_scan[1]

    def face_path(
        self, source: SourceAnalysis, point: FacePoint, extras: Collection[str], follows_head: bool = False
    ) -> FacePath:
        """As `FacePath` or `HeadPath`, with their errors. It is cached, so that previews continue it."""
        from scenivid.engine.people.face_paths import FacePath
        from scenivid.engine.people.head_paths import HeadPath

        kind = HeadPath if follows_head else FacePath
        edits = frozenset(source.edits.items())
        key = source.reader.info.path, source.name_entry(), point, frozenset(extras), edits, kind
        return self._once(key, lambda: kind(replace(source), point, extras))  # with its own search for cuts

    def forget_face_paths(self, only_deleted: bool = False) -> None:
        """Drop the tracked faces, by which people can be recognized: all, or those of deleted sources."""
        for key in list(self._entries):
            if isinstance(source := key[0], Path) and not (only_deleted and source.exists()):
                del self._entries[key]

    def _load(self, settings: StylizeSettings, device: torch.device | str | None, precision: str) -> Stylizer:
        source = find_model_source(settings)
        name, grade = source.name, source.grade
        # A plug-in may be large, and is the same at any strength. `load_style` refuses a style image for it.
        if (plugin := find_plugin(name)) and not (settings.style_image or settings.style_predictor):
            return with_grade(self._once((plugin.name,), plugin.load), grade)
        key = (name, grade, str(device), precision, settings.strength, settings.onnx)
        files = (find_local(name), settings.style_image, settings.style_predictor)

        def load() -> Stylizer:
            model = load_style(
                name,
                device,
                precision,
                strength=settings.strength,
                onnx=settings.onnx,
                style_image=settings.style_image,
                style_predictor=settings.style_predictor,
                plain=True,  # the settings hold the style file as it was when the run began
            )
            return with_grade(model, grade)

        stamps = (path and file_stamp(path) for path in files)
        return self._once((*key, *files, *stamps), load)

    def _once(self, key: tuple[object, ...], create: Callable[[], T]) -> T:
        if key not in self._entries:
            while len(self._entries) >= self._capacity:
                self._entries.pop(next(iter(self._entries)))
            self._entries[key] = create()
        self._entries[key] = self._entries.pop(key)
        return cast(T, self._entries[key])
