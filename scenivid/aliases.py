"""Former names of the public API. They are the only aliases; everything else is internal.

Importing a module that no longer exists gives a `DeprecationWarning`.
"""

from __future__ import annotations

import sys
import warnings
from collections.abc import Sequence
from functools import partial
from importlib import import_module
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Any

ALIASES = {
    "scenivid.Doubt": "scenivid.keyframes.rendering.coverage.UncertainFrame",
    "scenivid.Memory": "scenivid.stages.deflicker.tensors.DeflickerState",
    "scenivid.PassedOver": "scenivid.batch.sources.SkippedPath",
    "scenivid.Piece": "scenivid.video.writing.video_track.segments.Segment",
    "scenivid.WorkPlace": "scenivid.video.writing.video_track.segments.WorkDirectory",
    "scenivid.engine.painted_film.film.settings_for": (
        "scenivid.engine.prestylized.deflicker.deflicker_settings"
    ),
    "scenivid.engine.painted_film.film.steady_film": "scenivid.engine.prestylized.deflicker.deflicker_video",
    "scenivid.flow.consistency.Motion": "scenivid.motion.consistency.Motion",
    "scenivid.flow.consistency.estimate_motion": "scenivid.motion.consistency.estimate_motion",
    "scenivid.flow.estimators.open_estimator": "scenivid.motion.estimators.open_estimator",
    "scenivid.learn.run.learn_style": "scenivid.training.learn.run.learn_style",
    "scenivid.nets.checkpoint.ModelCard": "scenivid.styles.card.ModelCard",
    "scenivid.nets.checkpoint.load_checkpoint": "scenivid.styles.checkpoint.load_checkpoint",
    "scenivid.nets.checkpoint.save_checkpoint": "scenivid.styles.checkpoint.save_checkpoint",
    "scenivid.painted.film.painted_settings": "scenivid.keyframes.prepare.keyframe_settings",
    "scenivid.painted.suggest.suggest": "scenivid.keyframes.suggest.suggest",
    "scenivid.painted_settings": "scenivid.keyframes.prepare.keyframe_settings",
    "scenivid.stages.composite.effects.SKIES": "scenivid.styles.style_file.SKIES",
    "scenivid.stages.deflicker.tensors.Memory": "scenivid.stages.deflicker.tensors.DeflickerState",
    "scenivid.stages.deflicker.tensors.steady": "scenivid.stages.deflicker.tensors.deflicker",
    "scenivid.stages.steady.tensors.Memory": "scenivid.stages.deflicker.tensors.DeflickerState",
    "scenivid.stages.steady.tensors.steady": "scenivid.stages.deflicker.tensors.deflicker",
    "scenivid.steady": "scenivid.stages.deflicker.tensors.deflicker",
    "scenivid.steady_film": "scenivid.engine.prestylized.deflicker.deflicker_video",
    "scenivid.styles.zoo.embedded": "scenivid.styles.zoo.built_in_names",
    "scenivid.temporal.steady.Memory": "scenivid.stages.deflicker.tensors.DeflickerState",
    "scenivid.temporal.steady.steady": "scenivid.stages.deflicker.tensors.deflicker",
}
"""Each former name, and the current one."""
MODULES = {
    "scenivid.nets.translator": "scenivid.styles.translator.network",
    "scenivid.training.programs.chain": "scenivid.training.chain.run",
    "scenivid.training.programs.data": "scenivid.training.prepare.run",
    "scenivid.training.programs.finetune": "scenivid.training.finetune.run",
    "scenivid.training.programs.flow": "scenivid.training.flow.run",
    "scenivid.training.programs.lite": "scenivid.training.lite.run",
    "scenivid.training.programs.pairs": "scenivid.training.pairs.run",
    "scenivid.training.programs.stylegan": "scenivid.training.stylegan.run",
    "scenivid.training.programs.translator": "scenivid.training.translator.run",
}
"""Each former module whose whole contents are in another one now."""


def load(name: str) -> Any:
    """Import the object of a full, current name."""
    module, _, attribute = name.rpartition(".")
    return getattr(import_module(module), attribute)


def add_aliases(module: str) -> None:
    """Give a module its former attributes. A module that still exists and has aliases calls this itself."""
    vars(sys.modules[module])["__getattr__"] = partial(_former_attribute, module)


def _former_attribute(module: str, attribute: str) -> Any:
    if (name := f"{module}.{attribute}") in ALIASES:
        return load(ALIASES[name])
    if module in MODULES and not attribute.startswith("__"):
        return load(f"{MODULES[module]}.{attribute}")
    raise AttributeError(f"module {module!r} has no attribute {attribute!r}")


def _replacements(module: str) -> list[str]:
    """The current names of what a former module held; none for a former package."""
    names = [new for old, new in ALIASES.items() if old.rpartition(".")[0] == module]
    return [MODULES[module]] if module in MODULES else names


class _Finder:
    """Creates the former modules. It has no base from `importlib.abc`, whose import takes 15 ms."""

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if fullname not in MODULES and not any(old.startswith(f"{fullname}.") for old in ALIASES | MODULES):
            return None
        loader: Any = self
        return ModuleSpec(fullname, loader, is_package=not _replacements(fullname))

    def create_module(self, spec: ModuleSpec) -> None:
        """Leave it to Python."""

    def exec_module(self, module: ModuleType) -> None:
        if replacements := _replacements(module.__name__):
            message = f"{module.__name__} is deprecated; use {', '.join(replacements)} instead"
            warnings.warn(message, DeprecationWarning, stacklevel=2)  # importlib's frames are skipped
        add_aliases(module.__name__)


sys.meta_path.append(_Finder())  # last, so that it is asked only for modules that don't exist
