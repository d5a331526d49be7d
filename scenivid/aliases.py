"""Former names of modules and of the public API.

Importing a module that no longer exists gives a `DeprecationWarning`.
"""

from __future__ import annotations

import sys
import warnings
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from importlib import import_module
from importlib.machinery import ModuleSpec
from importlib.util import find_spec
from types import ModuleType
from typing import Any

ALIASES = {
    # A current module with a former name in it, and the current name.
    "batch.sources:PassedOver": "SkippedPath",
    "engine.prestylized.deflicker:settings_for": "deflicker_settings",
    "engine.prestylized.deflicker:steady_film": "deflicker_video",
    "engine.resolved_style:Look": "ResolvedStyle",
    "errors:foreseen": "is_user_error",
    "errors:listed": "join_names",
    "keyframes.prepare:painted_settings": "keyframe_settings",
    "keyframe_rendering.coverage:Doubt": "UncertainFrame",
    "stages.deflicker.tensors:Memory": "DeflickerState",
    "stages.deflicker.tensors:steady": "deflicker",
    "stages.pipeline:running": "run_stages",
    "styles.interface:EnlargedPainter": "UpscalingStylizer",
    "styles.interface:Painter": "Stylizer",
    "styles.interface:PlanePainter": "Stylizer",
    "styles.interface:TensorPainter": "TensorAdapter",
    "styles.translator.network:ResidualBlock": "TranslatorBlock",
    "styles.zoo:embedded": "built_in_names",
    "training.stylegan.discriminator:ResidualBlock": "DiscriminatorBlock",
    "video.writing.video_track.segments:Piece": "Segment",
    "video.writing.video_track.segments:WorkPlace": "WorkDirectory",
    # A former module, and those that have its contents. A package includes its modules.
    "colour": "imaging.colour",
    "effects.people.history": "perception.faces.grid_flow",
    "effects.people.only": "effects.masks.only",
    "effects.people.parsing": "perception.people_parser",
    "engine.look": "engine.resolved_style",
    "engine.painted_film": "engine.prestylized",
    "engine.painted_film.film": "engine.prestylized.deflicker",
    "engine.pipeline": "stages.pipeline",
    "engine.sheet": "style_tools.sheet",
    "engine.shots": "stages.shots",
    "engine.stages": "",
    "engine.stages.bars": "stages.bars",
    "engine.stages.batches": "stages.batches",
    "engine.stages.between": "stages.interpolate.stage",
    "engine.stages.fetch": "stages.stylize.fetch",
    "engine.stages.finish": "stages.finish.stage",
    "engine.stages.formats": "stages.formats",
    "engine.stages.guard": "stages.stylize.guard",
    "engine.stages.hold": "stages.interpolate.hold",
    "engine.stages.order": "engine.build",
    "engine.stages.plan": "engine.plan",
    "engine.stages.planes": "stages.analyse.stage stages.deflicker.stage stages.frame stages.stylize.stage",
    "engine.stages.streams": "stages.tensor_backend",
    "engine.stages.tensors": "stages.tensor_backend",
    "engine.stages.unchanged": "stages.formats",
    "flow": "motion",
    "keyframes.rendering": "keyframe_rendering",
    "learn": "training.learn",
    "motion.farneback": "evaluation.accumulator",
    "motion.raft_steps": "motion.raft",
    "nets": "",
    "nets.abstraction": "styles.legacy.abstraction.network",
    "nets.abstraction_shape": "styles.legacy.abstraction.shape",
    "nets.blur": "styles.translator.network",
    "nets.brush": "styles.lite.brush",
    "nets.card": "styles.card",
    "nets.checkpoint": "styles.card styles.checkpoint",
    "nets.colour_look": "styles.legacy.abstraction.look",
    "nets.dial": "styles.lite.network",
    "nets.discriminators": "styles.translator.discriminators",
    "nets.lite": "styles.lite.network",
    "nets.lite_shape": "styles.card styles.lite.shape",
    "nets.norms": "styles.translator.norms",
    "nets.old_lite": "styles.lite.network",
    "nets.redraw": "styles.legacy.redraw.network",
    "nets.redraw_look": "styles.legacy.redraw.look",
    "nets.redraw_shape": "styles.legacy.redraw.shape",
    "nets.spans": "styles.int8",
    "nets.stylegan2": "training.stylegan.network",
    "nets.stylegan2_discriminator": "training.stylegan.discriminator",
    "nets.stylegan2_ops": "training.stylegan.ops",
    "nets.translator": "styles.translator.network",
    "painted": "keyframes",
    "painted.film": "keyframes.prepare",
    "perception.bars": "imaging.letterbox",
    "perception.palette": "stages.stylize.palette_transfer",
    "perception.regions": "stages.stylize.guard",
    "stages.between": "stages.interpolate",
    "stages.between.drawing": "stages.interpolate.interpolator",
    "stages.composite.effects": "effects.settings",
    "stages.composite.textures": "effects.textures",
    "stages.look": "stages.analyse",
    "stages.look.bars": "imaging.letterbox",
    "stages.look.camera": "motion.camera",
    "stages.look.grain": "motion.grain",
    "stages.look.motion": "motion.planes",
    "stages.look.overlays": "motion.overlays",
    "stages.look.twos": "stages.analyse.key_frames",
    "stages.paint": "stages.stylize",
    "stages.paint.carried": "keyframe_rendering.renderer",
    "stages.paint.even": "keyframe_rendering.flow",
    "stages.paint.figure": "keyframe_rendering.flow",
    "stages.paint.frame_cache": "keyframe_rendering.storage",
    "stages.paint.keyframes": "keyframe_rendering.coverage",
    "stages.paint.like": "stages.stylize.palette_transfer",
    "stages.paint.palette": "stages.stylize.palette_transfer",
    "stages.paint.places": "keyframe_rendering.correspondences",
    "stages.paint.redraw": "keyframe_rendering.redraw",
    "stages.paint.regions": "stages.stylize.guard",
    "stages.paint.regression": "keyframe_rendering.regression",
    "stages.paint.tracks": "keyframe_rendering.storage",
    "stages.steady": "stages.deflicker",
    "stages.steady.warper": "motion.sampler",
    "stages.streams": "stages.tensor_backend",
    "stages.propagate": "keyframe_rendering",
    "stages.propagate.cels": "keyframe_rendering.cels",
    "stages.propagate.faces": "keyframe_rendering.faces",
    "stages.stylize.keyframes": "keyframe_rendering.coverage",
    "stages.stylize.palette": "stages.stylize.palette_transfer",
    "styles.abstraction": "styles.legacy.abstraction",
    "styles.abstraction.painter": "styles.legacy.abstraction.family",
    "styles.engines": "",
    "styles.engines.abstraction_painter": "styles.legacy.abstraction.family",
    "styles.engines.converted": "styles.stylizer",
    "styles.engines.extended_planes": "styles.lite.family",
    "styles.engines.graph_style": "styles.openvino_stylizer",
    "styles.engines.lite_graph": "styles.lite.family",
    "styles.engines.lite_painter": "styles.lite.family",
    "styles.engines.openvino_import": "machine.openvino_import",
    "styles.engines.paint_planes": "styles.lite.family",
    "styles.engines.redraw_painter": "styles.int8 styles.legacy.redraw.family",
    "styles.enlarged": "pixels styles.families styles.legacy.redraw.family",
    "styles.finish": "stages.finish.tensors",
    "styles.finish_planes": "stages.finish.planes",
    "styles.ink_planes": "stages.finish.planes",
    "styles.layerwise": "styles.translator.layerwise",
    "styles.like": "stages.stylize.palette_transfer",
    "styles.lite.converted": "styles.stylizer",
    "styles.lite.extended_planes": "styles.lite.family",
    "styles.lite.first_release": "styles.lite.network",
    "styles.lite.spans": "styles.int8",
    "styles.openvino_import": "machine.openvino_import",
    "styles.painter": "styles.interface",
    "styles.pyramid.filters": "imaging.fields",
    "styles.pyramid.flats": "anime.drawing.flats anime.drawing.surfaces anime.drawing.history",
    "styles.pyramid.grade": "styles.legacy.grade",
    "styles.pyramid.lighting": "anime.drawing.lighting",
    "styles.pyramid.pen": "anime.drawing.pen",
    "styles.pyramid.recursive": "imaging.recursive",
    "styles.redraw": "styles.legacy.redraw",
    "styles.redraw.enlarged": "pixels styles.families styles.legacy.redraw.family",
    "styles.redraw.painter": "styles.int8 styles.legacy.redraw.family",
    "temporal": "stages.deflicker.tensors stages.deflicker.formulas",
    "temporal.camera": "motion.camera",
    "temporal.carried": "keyframe_rendering.renderer",
    "temporal.cuts": "stages.analyse.cuts",
    "temporal.in_between": "stages.interpolate.interpolator",
    "temporal.key_frames": "stages.analyse.key_frames",
    "temporal.places": "keyframe_rendering.correspondences",
    "temporal.plane_motion": "motion.planes",
    "temporal.plane_steady": "stages.deflicker.planes",
    "temporal.plane_tools": "imaging.filters",
    "temporal.planes": "imaging.planes motion.frame_motion",
    "temporal.steady": "stages.deflicker.tensors stages.deflicker.formulas",
    "temporal.twos": "stages.analyse.key_frames",
    "training.painter.oklab": "imaging.oklab training.painter.filters",
    "training.programs.chain": "training.chain.run",
    "training.programs.data": "training.prepare.run",
    "training.programs.finetune": "training.finetune.run",
    "training.programs.flow": "training.flow.run",
    "training.programs.lite": "training.lite.run",
    "training.programs.pairs": "training.pairs.run",
    "training.programs.stylegan": "training.stylegan.run",
    "training.programs.translator": "training.translator.run",
    "video.alignment": "video.frame_pairs",
    "video.color": "video.colour_tags video.rgb",
    "video.writing.container": "video.writing",
    "video.writing.container.matroska": "video.writing.muxing",
    "video.writing.encoding.presets": "video.writing.encoding.codecs",
    "video.writing.picture": "video.writing.video_track",
    "video.writing.picture.pieces": "video.writing.video_track.segments",
}
"""Module names are relative to `scenivid`."""


def load(name: str) -> Any:
    """Import the object of a full, current name."""
    module, _, attribute = name.rpartition(".")
    return getattr(import_module(module), attribute)


def add_aliases(module: str) -> None:
    """Give a module its former attributes. A module that still exists and has aliases calls this itself."""
    vars(sys.modules[module])["__getattr__"] = partial(_former_attribute, module)


def _former_attribute(module: str, attribute: str) -> Any:
    replacements = _replacements(module)
    if attribute == "__all__" and replacements:
        return [name for current in replacements for name in _contents(current) if not name.startswith("_")]
    if not attribute.startswith("__"):
        for contents in map(_contents, replacements or [module]):  # one by one: the next may need PyTorch
            if attribute in contents:
                return contents[attribute]
    raise AttributeError(f"module {module!r} has no attribute {attribute!r}")


def _contents(module: str) -> dict[str, Any]:
    """The attributes of a current module, under their current and their former names."""
    names, prefix = vars(import_module(module)), f"{module.removeprefix('scenivid.')}:"
    former = {old.removeprefix(prefix): names[new] for old, new in ALIASES.items() if old.startswith(prefix)}
    return {name: value for name, value in names.items() if not isinstance(value, ModuleType)} | former


def _replacements(module: str) -> list[str] | None:
    """The modules that have the contents of a former one; None if it isn't one."""
    if (name := module.removeprefix("scenivid.")) in ALIASES:
        return [f"scenivid.{current}" for current in ALIASES[name].split()]
    package, _, child = name.rpartition(".")
    for current in ALIASES.get(package, "").split():
        with suppress(ModuleNotFoundError):  # it isn't a package
            if find_spec(moved := f"scenivid.{current}.{child}"):
                return [moved]
    return None


class _Finder:
    """Creates the former modules. It has no base from `importlib.abc`, whose import takes 15 ms."""

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if not fullname.startswith("scenivid.") or _replacements(fullname) is None:
            return None
        loader: Any = self
        return ModuleSpec(fullname, loader, is_package=True)

    def create_module(self, spec: ModuleSpec) -> None:
        """Leave it to Python."""

    def exec_module(self, module: ModuleType) -> None:
        if replacements := _replacements(module.__name__):
            message = f"{module.__name__} is deprecated; use {' or '.join(replacements)} instead"
            warnings.warn(message, DeprecationWarning, stacklevel=2)  # importlib's frames are skipped
        add_aliases(module.__name__)
        if module.__name__ == "scenivid.temporal":  # its function hid the module of the same name
            vars(module)["steady"] = load("scenivid.temporal.steady.steady")


sys.meta_path.insert(0, _Finder())  # first, since an update may have left files of the former modules
