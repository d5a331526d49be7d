"""Styles cached in memory between the runs of one process."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from threading import Lock
from typing import TYPE_CHECKING, Any, TypeVar, cast

from scenivid.engine.agreed import agree
from scenivid.engine.settings import StylizeSettings
from scenivid.machine import cores
from scenivid.machine.cores import Threads, set_up
from scenivid.machine.lazy import torch
from scenivid.stages.stylize.like import Untouched
from scenivid.styles.graph_style import GraphStyle, graph_style
from scenivid.styles.painter import Painter, TensorPainter
from scenivid.styles.places import find_here
from scenivid.styles.zoo import card_of

if TYPE_CHECKING:
    from scenivid.styles.stylizer import Stylizer


def loaded_style(
    settings: StylizeSettings, device: torch.device | str, graph: bool, loaded: Loaded
) -> tuple[Stylizer | GraphStyle, StylizeSettings]:
    """The style, and the settings with its final precision.

    Args:
        graph: whether OpenVINO may run it without torch.
    """

    def load(settings: StylizeSettings) -> Stylizer | GraphStyle:
        style = loaded.graph(settings) if graph else None
        if style is None and not Path(settings.model).suffix:
            card_of(settings.model)  # a wrong name is told before torch is asked for
        return style or loaded.style(settings, torch.device(device))

    style = load(settings)
    found = precision_of(style)
    if settings.precision == "auto" and found != "own":
        agreed = agree(settings.agreed, f"precision of {settings.style}", found)
        settings = replace(settings, precision=agreed)
        style = style if agreed == found else load(settings)
    return style, settings


def precision_of(style: Stylizer | GraphStyle | Untouched) -> str:
    """A style's precision as settings name it; 'own' if they have no name for it."""
    if isinstance(style, GraphStyle):
        return "fp32" if style.precision == "f32" else style.precision
    if isinstance(style, Untouched):
        return "own"
    names: dict[Any, str] = {torch.float32: "fp32", torch.bfloat16: "bf16", torch.float16: "fp16"}
    return names.get(getattr(style, "dtype", None), "own")


def painter_for(
    style: Stylizer | GraphStyle | Untouched,
    settings: StylizeSettings,
    size: tuple[int, int],
    tile: int | None,
    device: torch.device | str,
    loaded: Loaded,
) -> tuple[Painter, Threads, str]:
    """The style made for a size of frames, how many threads it has, and the engine's name."""
    engine = settings.engine
    what = f"engine of {settings.style} at {size[1]}x{size[0]}"
    alone = settings.like is not None  # a palette remembers things from frame to frame
    if isinstance(style, Untouched):
        return style, cores.divide(settings.carried is not None and not alone), "own"
    if isinstance(style, GraphStyle):
        agreed = agree(settings.agreed, what, "openvino") if engine == "auto" else "openvino"
        if agreed == "openvino":
            threads = cores.divide(not alone)
            return loaded.painter(style, size, threads, tile), threads, "openvino"
        style, engine = loaded.style(settings, torch.device("cpu")), agreed
    from scenivid.styles.stylizer import stateless

    threads, name = cores.divide(stateless(style) and not alone), "torch"
    on_cpu = str(device) == "cpu"
    if on_cpu and tile is None:
        with set_up(threads):
            found, name = loaded.in_engine(style, engine, size, threads)
            if engine == "auto" and name != "own" and (agreed := agree(settings.agreed, what, name)) != name:
                found, name = loaded.in_engine(style, agreed, size, threads)
            style = found
    return TensorPainter(style, tile, device, nullcontext() if on_cpu else Lock()), threads, name


T = TypeVar("T")


class Loaded:
    """Cache of the styles loaded last; for one run at a time."""

    def __init__(self, most: int = 4) -> None:
        """`most`: things that are kept."""
        self._most = most
        self._kept: dict[tuple[object, ...], object] = {}

    def graph(self, settings: StylizeSettings) -> GraphStyle | None:
        """The style for OpenVINO without torch; None if it can't run so, or the settings want another engine.

        Raises:
            CheckpointError: the file is damaged or none of ours.
        """
        path = find_here(settings.model)
        if settings.style_image is not None:
            return None  # `style` says what is wrong with it
        if path is None or path.suffix != ".safetensors" or settings.engine == "torch":
            return None
        key = ("graph", path, path.stat().st_mtime_ns, settings.precision, settings.strength)
        return self._once(key, lambda: graph_style(path, settings.precision, settings.strength))

    def painter(
        self, style: GraphStyle, size: tuple[int, int], threads: Threads, tile: int | None
    ) -> Painter:
        """`GraphStyle.painter`, with the compiled network cached."""
        key = (id(style), size, threads, tile)
        return self._once(key, lambda: (style, style.painter(size, threads, tile)))[1]

    def style(self, settings: StylizeSettings, device: torch.device) -> Stylizer:
        """`load_style` for these settings, cached.

        Raises:
            CheckpointError, ConfigError, DependencyError: as `load_style`.
        """
        from scenivid.styles.zoo import load_style

        key = (settings.model, str(device), settings.precision, settings.strength, settings.onnx)
        files = (find_here(settings.model), settings.style_image, settings.style_predictor)
        return self._once(
            (*key, *files, *(path and path.is_file() and path.stat().st_mtime_ns for path in files)),
            lambda: load_style(
                settings.model,
                device,
                settings.precision,
                strength=settings.strength,
                onnx=settings.onnx,
                style_image=settings.style_image,
                style_predictor=settings.style_predictor,
            ),
        )

    def in_engine(
        self, style: Stylizer, wanted: str, size: tuple[int, int], threads: Threads
    ) -> tuple[Stylizer, str]:
        """`in_engine` of `styles.converted`, cached."""
        from scenivid.styles.converted import in_engine

        key = (id(style), wanted, size, threads)
        return self._once(key, lambda: (style, *in_engine(style, wanted, size, threads)))[1:]

    def _once(self, key: tuple[object, ...], make: Callable[[], T]) -> T:
        if key not in self._kept:
            while len(self._kept) >= self._most:
                self._kept.pop(next(iter(self._kept)))
            self._kept[key] = make()
        return cast(T, self._kept[key])
