"""Styles cached in memory between the runs of one process."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import TypeVar, cast

from scenivid.engine.settings import StylizeSettings
from scenivid.engine.shared_choices import share_choice
from scenivid.machine import cores
from scenivid.machine.cores import Threads
from scenivid.machine.lazy import torch
from scenivid.styles.graded import with_grade
from scenivid.styles.interface import Stylizer
from scenivid.styles.paths import find_local
from scenivid.styles.zoo import load_style


def loaded_style(
    settings: StylizeSettings, device: torch.device | str, graph: bool, loaded: ModelCache
) -> tuple[Stylizer, StylizeSettings]:
    """The style, and the settings with its final precision.

    Args:
        graph: whether it may run without torch.
    """
    place = None if graph and settings.engine != "torch" else device
    style = loaded.style(settings, place)
    if settings.precision == "auto" and style.precision != "own":
        agreed = share_choice(settings.agreed, f"precision of {settings.style}", style.precision)
        settings = replace(settings, precision=agreed)
        style = style if agreed == style.precision else loaded.style(settings, place)
    return style, settings


def painter_for(
    style: Stylizer,
    settings: StylizeSettings,
    size: tuple[int, int],
    tile: int | None,
    device: torch.device | str,
    loaded: ModelCache,
    reused: bool = False,
) -> tuple[Stylizer, Threads, str]:
    """The style made for a size of frames, how many threads it has, and the engine's name.

    Args:
        reused: whether it will run on the changed parts of frames only.
    """
    threads = cores.allocate_threads(style.stateless and settings.like is None)  # a palette has a state
    if (
        reused and cores.available_cores() == 2
    ):  # the other stages fill one core, and a second worker costs memory
        threads = replace(threads, painters=1)
    painter = loaded.painter(style, size, threads, tile, device, settings.engine)
    if settings.engine == "auto" and painter.engine != "own" and str(device) == "cpu":
        agreed = share_choice(
            settings.agreed, f"engine of {settings.style} at {size[1]}x{size[0]}", painter.engine
        )
        if agreed != painter.engine:
            if style.engine == "openvino" and loaded.holds(style):  # else it is the caller's own
                style = loaded.style(settings, device)
            painter = loaded.painter(style, size, threads, tile, device, agreed)
    return painter, threads, painter.engine


T = TypeVar("T")


class ModelCache:
    """Cache of the styles loaded last; for one run at a time."""

    def __init__(self, most: int = 6) -> None:
        """`most`: things that are kept."""
        self._most = most
        self._kept: dict[tuple[object, ...], object] = {}

    def painter(
        self,
        style: Stylizer,
        size: tuple[int, int],
        threads: Threads,
        tile: int | None,
        device: torch.device | str = "cpu",
        engine: str = "auto",
    ) -> Stylizer:
        """`Stylizer.for_size`, with compiled networks cached."""
        if style.engine == "own":
            return style.for_size(size, threads, tile, device, engine)
        key = (id(style), size, threads, tile, str(device), engine)
        return self._once(key, lambda: (style, style.for_size(size, threads, tile, device, engine)))[1]

    def style(self, settings: StylizeSettings, device: torch.device | str | None) -> Stylizer:
        """`load_style` for these settings, cached.

        Raises:
            CheckpointError, ConfigError, DependencyError: as `load_style`.
        """
        grade = settings.model_grade
        key = (settings.model, grade, str(device), settings.precision, settings.strength, settings.onnx)
        files = (find_local(settings.model), settings.style_image, settings.style_predictor)

        def load() -> Stylizer:
            model = load_style(
                settings.model,
                device,
                settings.precision,
                strength=settings.strength,
                onnx=settings.onnx,
                style_image=settings.style_image,
                style_predictor=settings.style_predictor,
                plain=True,  # the settings hold the style file as it was when the run began
            )
            return with_grade(model, grade)

        times = (path and path.is_file() and path.stat().st_mtime_ns for path in files)
        return self._once((*key, *files, *times), load)

    def holds(self, style: Stylizer) -> bool:
        """Whether `style` has loaded it."""
        return any(kept is style for kept in self._kept.values())

    def _once(self, key: tuple[object, ...], make: Callable[[], T]) -> T:
        if key not in self._kept:
            while len(self._kept) >= self._most:
                self._kept.pop(next(iter(self._kept)))
            self._kept[key] = make()
        return cast(T, self._kept[key])
