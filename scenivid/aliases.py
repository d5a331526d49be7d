"""Former names of the public API, and of the modules that earlier manuals, programs or stored files name.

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
    "styles.zoo:embedded": "built_in_names",
    "video.writing.video_track.segments:Piece": "Segment",
    "video.writing.video_track.segments:WorkPlace": "WorkDirectory",
    # A former module, and those that have its contents. A package includes its modules.
    "colour": "imaging.colour",
    "engine.look": "engine.resolved_style",
    "engine.painted_film": "engine.prestylized",
    "engine.painted_film.film": "engine.prestylized.deflicker",
    "engine.sheet": "style_tools.sheet",
    "flow": "motion",
    "keyframes.rendering": "keyframe_rendering",
    "learn": "training.learn",
    "nets": "",
    "nets.checkpoint": "styles.card styles.checkpoint",
    "nets.lite": "styles.lite.network",
    "nets.redraw_look": "styles.legacy.redraw.look",
    "nets.translator": "styles.translator.network",
    "painted": "keyframes",
    "painted.film": "keyframes.prepare",
    "stages.composite.effects": "effects.settings",
    "stages.composite.textures": "effects.textures",
    "stages.steady": "stages.deflicker",
    "stages.stylize.keyframes": "keyframe_rendering.coverage",
    "temporal": "stages.deflicker.tensors stages.deflicker.formulas",
    "temporal.steady": "stages.deflicker.tensors stages.deflicker.formulas",
    "training.programs.flow": "training.flow.run",
    "training.programs.lite": "training.lite.run",
    "training.programs.stylegan": "training.stylegan.run",
    "training.programs.translator": "training.translator.run",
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
