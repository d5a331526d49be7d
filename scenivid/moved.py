"""Modules that have moved, under their former names: for programs and stored states of earlier releases.

Importing a former name gives a `DeprecationWarning` that names the current module.
`FINDER` comes last in `sys.meta_path`, so it is asked for what isn't there any more.
"""

from __future__ import annotations

import sys
import warnings
from collections.abc import Sequence
from functools import partial
from importlib import import_module
from importlib.machinery import ModuleSpec
from importlib.util import find_spec
from types import ModuleType
from typing import Any

PLACES = {
    "styles.lite.converted": "styles.converted moved",
    "styles.lite.shape": "styles.legacy.lite.shape styles.card",
    "styles.lite.spans": "styles.int8",
    "styles.painter": "styles.interface",
    "styles.pyramid.grade": "styles.legacy.grade",
    "styles.redraw.painter": "styles.legacy.redraw.painter styles.int8",
    "styles.redraw.enlarged": "styles.families styles.legacy.redraw.family pixels",
    "engine.pipeline": "stages.pipeline",
    "engine.shots": "stages.shots",
    "engine.stages.bars": "stages.bars",
    "engine.stages.batches": "stages.batches",
    "engine.stages.between": "stages.interpolate.stage",
    "engine.stages.fetch": "stages.stylize.fetch",
    "engine.stages.finish": "stages.finish.stage",
    "engine.stages.formats": "stages.formats",
    "engine.stages.guard": "stages.stylize.guard",
    "engine.stages.hold": "stages.interpolate.hold",
    "engine.stages.order": "engine.order",
    "engine.stages.plan": "stages.plan",
    "engine.stages.streams": "stages.streams",
    "engine.stages.tensors": "stages.tensors",
    "engine.stages.unchanged": "stages.unchanged",
    "nets.abstraction": "styles.legacy.abstraction.network",
    "nets.abstraction_shape": "styles.legacy.abstraction.shape",
    "nets.blur": "styles.translator.blur",
    "nets.brush": "styles.legacy.lite.brush",
    "nets.card": "styles.card",
    "nets.checkpoint": "styles.checkpoint",
    "nets.colour_look": "styles.legacy.abstraction.look",
    "nets.dial": "styles.legacy.lite.dial",
    "nets.discriminators": "styles.translator.discriminators",
    "nets.lite": "styles.legacy.lite.network",
    "nets.lite_shape": "styles.legacy.lite.shape styles.card",
    "nets.norms": "styles.translator.norms",
    "nets.old_lite": "styles.legacy.lite.first_release",
    "nets.redraw": "styles.legacy.redraw.network",
    "nets.redraw_look": "styles.legacy.redraw.look",
    "nets.redraw_shape": "styles.legacy.redraw.shape",
    "nets.spans": "styles.int8",
    "nets.stylegan2": "training.stylegan.network",
    "nets.stylegan2_discriminator": "training.stylegan.discriminator",
    "nets.stylegan2_ops": "training.stylegan.ops",
    "nets.translator": "styles.translator.network",
    "perception.bars": "stages.analyse.bars",
    "perception.palette": "stages.stylize.palette",
    "perception.regions": "stages.stylize.regions",
    "styles.engines.abstraction_painter": "styles.legacy.abstraction.painter",
    "styles.engines.converted": "styles.converted moved",
    "styles.engines.extended_planes": "styles.legacy.lite.extended_planes",
    "styles.engines.graph_style": "styles.graph_style",
    "styles.engines.lite_graph": "styles.legacy.lite.graph",
    "styles.engines.lite_painter": "styles.legacy.lite.painter",
    "styles.engines.openvino_import": "machine.openvino_import",
    "styles.engines.paint_planes": "styles.legacy.lite.paint_planes",
    "styles.engines.redraw_painter": "styles.legacy.redraw.painter styles.int8",
    "styles.enlarged": "styles.families styles.legacy.redraw.family pixels",
    "styles.finish": "stages.finish.tensors",
    "styles.openvino_import": "machine.openvino_import",
    "styles.finish_planes": "stages.finish.planes",
    "styles.ink_planes": "stages.finish.ink_planes",
    "styles.layerwise": "styles.translator.layerwise",
    "styles.like": "stages.stylize.like",
    "temporal.camera": "stages.analyse.camera",
    "temporal.carried": "stages.stylize.carried",
    "temporal.cuts": "stages.analyse.cuts",
    "temporal.in_between": "stages.interpolate.drawing",
    "temporal.key_frames": "stages.analyse.key_frames",
    "temporal.places": "stages.stylize.places",
    "temporal.plane_motion": "stages.analyse.motion",
    "temporal.plane_steady": "stages.deflicker.planes",
    "temporal.plane_tools": "stages.plane_tools",
    "temporal.planes": "stages.planes",
    "temporal.steady": "stages.deflicker.tensors",
    "temporal.twos": "stages.analyse.twos",
    "training.painter.oklab": "training.painter.hues oklab",
    "training.programs.chain": "training.chain.run",
    "training.programs.data": "training.prepare.run",
    "training.programs.finetune": "training.finetune.run",
    "training.programs.flow": "training.flow.run",
    "training.programs.lite": "training.lite.run",
    "training.programs.pairs": "training.pairs.run",
    "training.programs.stylegan": "training.stylegan.run",
    "training.programs.translator": "training.translator.run",
    "video.color": "video.colour_tags video.rgb",
    "video.writing.encoding.presets": "video.writing.encoding.codecs",
    "engine.stages.planes": "stages.frame stages.analyse.stage stages.stylize.stage stages.deflicker.stage",
    "engine.stages": "",
    "nets": "",
    "styles.engines": "",
    "temporal": "stages.deflicker.tensors",
}
"""Former name, and where its contents are now."""
FOLDERS = {
    "stages.between": "stages.interpolate",
    "stages.look": "stages.analyse",
    "stages.paint": "stages.stylize",
    "stages.steady": "stages.deflicker",
    "styles.abstraction": "styles.legacy.abstraction",
    "styles.lite": "styles.legacy.lite",
    "styles.redraw": "styles.legacy.redraw",
}
"""Former and current names of packages that moved with all their modules."""
_RENAMED = {
    "Between": "Interpolate",
    "Look": "Analyse",
    "MATRICES": "MATRIX_TAGS",
    "Paint": "Stylize",
    "Painter": "Stylizer",
    "PlanePainter": "Stylizer",
    "PRIMARIES": "PRIMARIES_TAGS",
    "Steady": "Deflicker",
    "TRANSFERS": "TRANSFER_TAGS",
}
"""Contents that have another name there."""
NAMES = {
    "cluster.film.left_in_parts": "engine.segments.work.left_in_parts",
    "cluster.film.stylize_film": "dispatch.stylize_film",
    "engine.loaded.precision_of": "moved.precision_of",
    "stages.stylize.like.LikePainter": "stages.stylize.like.LikeStylizer",
    "stages.tensors.Look": "stages.tensors.Analyse",
    "stages.tensors.Paint": "stages.tensors.Stylize",
    "stages.tensors.Steady": "stages.tensors.Deflicker",
    "styles.stylizer.TranslatorStylizer": "styles.translator.stylizer.TranslatorStylizer",
    "styles.stylizer._Smoothed": "styles.translator.stylizer._Smoothed",
    "styles.stylizer.stateless": "moved.stateless",
}
"""Names that left a module which still exists, and what replaces them. That module calls `keep_names`."""


class _Finder:
    """Finds and loads them. It needs no base of `importlib.abc`, whose import takes 15 ms of every start."""

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        name = fullname.removeprefix("scenivid.")
        if name == fullname or (places := _places(fullname)) == [fullname]:
            return None
        if name not in PLACES and find_spec(places[0]) is None:
            return None
        loader: Any = self
        package = name in FOLDERS or any(other.startswith(name + ".") for other in PLACES)
        return ModuleSpec(fullname, loader, is_package=package)

    def create_module(self, spec: ModuleSpec) -> None:
        """Leave it to Python."""

    def exec_module(self, module: ModuleType) -> None:
        name = module.__name__
        places = _places(name)
        if places and name != "scenivid.temporal.steady":  # its package imports it, and has warned already
            message = f"{name} is deprecated; import from {' or '.join(places)} instead"
            warnings.warn(message, DeprecationWarning, stacklevel=2)  # importlib's frames are skipped
        module.__getattr__ = partial(content_of, name)  # type: ignore[method-assign]
        if name == "scenivid.temporal":  # where the function hid the module of the same name
            import_module("scenivid.temporal.steady")
            module.steady = content_of(name, "steady")  # type: ignore[attr-defined]


def content_of(module: str, name: str) -> Any:
    """An attribute of a module, given its current or former full name, without a deprecation warning.

    Raises:
        AttributeError: the module has no such attribute.
        ImportError: there is no such module.
    """
    modules = map(import_module, _places(module))
    if name == "__all__":
        return sorted({public for found in modules for public in _public_names(found)})
    for found in modules:
        if place := NAMES.get(f"{found.__name__}.{name}".removeprefix("scenivid.")):
            return content_of(*f"scenivid.{place}".rsplit(".", 1))
        for known in (name, _RENAMED.get(name, name)):
            if hasattr(found, known):
                return getattr(found, known)
    raise AttributeError(f"module {module!r} has no attribute {name!r}")


def keep_names(module: str) -> None:
    """Make a module answer for its former `NAMES`, with a deprecation warning."""

    def former(name: str) -> Any:
        if f"{module}.{name}".removeprefix("scenivid.") not in NAMES:
            raise AttributeError(f"module {module!r} has no attribute {name!r}")
        warnings.warn(f"{module}.{name} is deprecated", DeprecationWarning, stacklevel=2)
        return content_of(module, name)

    vars(sys.modules[module])["__getattr__"] = former


def _places(module: str) -> list[str]:
    """Full names of the modules that now hold the contents of `module`."""
    name = module.removeprefix("scenivid.")
    for former, current in FOLDERS.items():
        if name not in PLACES and f"{name}.".startswith(f"{former}."):
            return [f"scenivid.{current}{name.removeprefix(former)}"]
    return [f"scenivid.{place}" for place in PLACES.get(name, name).split()]


def _public_names(module: ModuleType) -> list[str]:
    """What a star import of the former module gave. The current one's `__all__` may be narrower."""
    names = [name for name in vars(module) if not name.startswith("_")]
    return names + [former for former, name in _RENAMED.items() if name in names]


# Functions of earlier releases that are now members of `Stylizer`.
ENGINES = ("auto", "torch", "openvino", "onnx")


def in_engine(style: Any, wanted: str, size: tuple[int, int], threads: Any) -> tuple[Any, str]:
    """Now `Stylizer.for_size`."""
    sized = _stylizer(style).for_size(size, threads, engine=wanted)
    return getattr(sized, "stylizer", sized), sized.engine


def precision_of(style: Any) -> str:
    """Now `Stylizer.precision`."""
    return str(_stylizer(style).precision)


def stateless(stylizer: Any) -> bool:
    """Now `Stylizer.stateless`."""
    return bool(_stylizer(stylizer).stateless)


def _stylizer(given: Any) -> Any:
    return content_of("scenivid.styles.interface", "as_stylizer")(given)


FINDER = _Finder()
if FINDER not in sys.meta_path:
    sys.meta_path.append(FINDER)
