"""Saves the state of the stages at a segment boundary to a file, and restores it bit for bit.

States hold None, numbers, strings, tuples, lists, mappings, scenivid's dataclasses, tensors and arrays.
Tensors and arrays go into a safetensors file, and the rest into its header as JSON. Nothing is unpickled.
"""

from __future__ import annotations

import dataclasses
import json
import sys
from collections.abc import Mapping
from pathlib import Path
from pkgutil import resolve_name
from typing import Any

import numpy as np
from safetensors import SafetensorError, safe_open
from safetensors.numpy import save_file

from scenivid.errors import RESTART_ADVICE, CheckpointError
from scenivid.machine.lazy import torch

_HEADER_KEY = "structure"
_CLASSES = {
    "Memory": "scenivid.stages.deflicker.tensors.DeflickerState",
    "Moments": "scenivid.styles.translator.norms.Moments",
    "Planes": "scenivid.imaging.planes.Planes",
    "ToneMap": "scenivid.stages.stylize.palette_transfer.ToneMap",
    "Watched": "scenivid.stages.stylize.guard.GuardState",
    "Cloud": "scenivid.effects.sky.clouds.Cloud",
    "Layout": "scenivid.effects.sky.layout.SkyLayout",
    "Pose": "scenivid.effects.sky.pose.CameraPose",
    "Presence": "scenivid.effects.sky.presence.Presence",
    "Shot": "scenivid.effects.sky.layer.SkyState",
    "Tracking": "scenivid.effects.sky.tracking.Tracking",
    "Anchor": "scenivid.effects.textures.anchors.Anchor",
    "Carry": "scenivid.effects.textures.layer.TextureState",
    "_Shot": "scenivid.stages.stylize.palette_transfer.PaletteState",
    "_Smoothed": "scenivid.styles.translator.stylizer._SmoothedMoments",
    "scenivid.imaging.drawing.pen.Pen": "scenivid.anime.drawing.pen.StrokeField",
    "scenivid.effects.people.expression.Expression": "scenivid.perception.faces.expression.Expression",
    "scenivid.effects.people.face.Face": "scenivid.perception.faces.face.Face",
    "scenivid.effects.people.fader.Fader": "scenivid.perception.faces.fader.Fader",
    "scenivid.effects.people.head.HeadGrid": "scenivid.perception.faces.head.HeadGrid",
    "scenivid.effects.people.tracking.FaceTrack": "scenivid.perception.faces.tracking.FaceTrack",
    "scenivid.effects.people.traits.FaceTraits": "scenivid.perception.faces.traits.FaceTraits",
    "scenivid.effects.people.visibility.Visibility": "scenivid.perception.faces.visibility.Visibility",
}
"""Dataclasses that are stored under a fixed name, so that they can move; any other is stored by its path.
Their fields are stored keys too."""
_FORMER_FIELDS = {"Presence": {"probability": "shown", "latest": "estimate"}}
"""The keys that earlier releases stored for fields of those classes, and the current ones."""
_MOVED_PACKAGES = {
    "scenivid.effects.character_choices.": "scenivid.anime.character_choices.",
    "scenivid.effects.people.": "scenivid.anime.faces.",
    "scenivid.imaging.drawing.": "scenivid.anime.drawing.",
    "scenivid.keyframes.rendering.": "scenivid.keyframe_rendering.",
    "scenivid.stages.colour_memory.light_steps.Recent": "scenivid.stages.colour_memory.light_response.Recent",
    "scenivid.stages.persons.": "scenivid.anime.paints.",
}
"""The beginnings of the paths that earlier releases stored, and the current ones."""
_UNMOVED = ("scenivid.effects.people.layer.", "scenivid.stages.persons.stage.")
_STORED_NAMES = {name: stored for stored, name in _CLASSES.items()}


def save_states(states: object, path: Path) -> None:
    """Write `states` to a safetensors file.

    Raises:
        TypeError: they hold a type that can't be stored, which is a bug in a stage.
        OSError: the file can't be written.
    """
    tensors: dict[str, Any] = {}
    header = {_HEADER_KEY: json.dumps(_pack(states, tensors))}
    try:
        if any(_is_tensor(value) for value in tensors.values()):
            from safetensors.torch import save_file as save_tensors

            save_tensors({key: torch.as_tensor(value) for key, value in tensors.items()}, path, header)
        else:
            save_file({name: np.asarray(value) for name, value in tensors.items()}, path, header)
    except SafetensorError as exc:  # it wraps the operating system's error
        raise OSError(str(exc)) from exc


def load_states(path: Path) -> Any:
    """Read the stage states that `save_states` wrote; raise `CheckpointError` if the file is unusable."""
    try:
        with safe_open(path, "np") as file:
            structure = file.metadata()[_HEADER_KEY]
        with safe_open(path, "pt" if '"tensor"' in structure else "np") as file:
            return _unpack(json.loads(structure), {name: file.get_tensor(name) for name in file.keys()})  # noqa: SIM118
    except (OSError, SafetensorError, ValueError, KeyError, TypeError, AttributeError, ImportError) as exc:
        raise CheckpointError(f"{path} is damaged: {RESTART_ADVICE} ({exc})") from exc


def _pack(value: Any, tensors: dict[str, Any]) -> Any:
    """Convert a value to JSON, moving its tensors and arrays into `tensors` and referring to them by name."""
    if isinstance(value, np.generic):  # np.float64 is also a float, but arithmetic promotes it differently
        return {"number": _add_tensor(np.array([value]), tensors)}
    if value is None or isinstance(value, bool | int | float | str):
        return value
    if _is_tensor(value):
        copy = value.detach().cpu().contiguous().clone()  # one storage may be shared by several
        return {"tensor": _add_tensor(copy, tensors), "device": str(value.device)}
    if isinstance(value, np.ndarray):
        return {"array": _add_tensor(value.copy(order="C"), tensors)}
    if isinstance(value, tuple):
        return {"tuple": [_pack(item, tensors) for item in value]}
    if isinstance(value, list):
        return {"list": [_pack(item, tensors) for item in value]}
    if isinstance(value, Mapping):
        return {"mapping": [[key, _pack(item, tensors)] for key, item in value.items()]}
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        cls = type(value)
        path = f"{cls.__module__}.{cls.__qualname__}"
        fields = {item.name: _pack(getattr(value, item.name), tensors) for item in dataclasses.fields(value)}
        return {"class": _STORED_NAMES.get(path, path), "fields": fields}
    raise TypeError(f"a state can't hold a {type(value).__name__}")


def _is_tensor(value: object) -> bool:
    """Whether `value` is a torch tensor; this never imports torch."""
    return "torch" in sys.modules and isinstance(value, torch.Tensor)


def _add_tensor(value: Any, tensors: dict[str, Any]) -> str:
    name = f"t{len(tensors)}"
    tensors[name] = value
    return name


def _unpack(value: Any, tensors: Mapping[str, Any]) -> Any:
    if not isinstance(value, dict):
        return value
    if "tensor" in value:
        return tensors[value["tensor"]].to(value["device"])
    if "array" in value:
        return np.asarray(tensors[value["array"]])
    if "number" in value:
        return np.asarray(tensors[value["number"]])[0]
    if "tuple" in value:
        return tuple(_unpack(item, tensors) for item in value["tuple"])
    if "list" in value:
        return [_unpack(item, tensors) for item in value["list"]]
    if "mapping" in value:
        return {key: _unpack(item, tensors) for key, item in value["mapping"]}
    cls = _class(value["class"])
    renamed = _FORMER_FIELDS.get(cls.__name__, {})
    return cls(**{renamed.get(key, key): _unpack(item, tensors) for key, item in value["fields"].items()})


def _class(name: str) -> type[Any]:
    """Look up a stored class name. A crafted file can't name anything but a dataclass of this package."""
    path = _CLASSES.get(name.rpartition(":")[2], name.replace(":", "."))  # "module:Class" is accepted too
    if not path.startswith("scenivid."):
        raise ValueError(f"{name} is not a scenivid class")
    for former, current in _MOVED_PACKAGES.items():
        if not path.startswith(_UNMOVED):
            path = path.replace(former, current)
    cls = resolve_name(":".join(path.rsplit(".", 1)))
    if not (isinstance(cls, type) and dataclasses.is_dataclass(cls)):
        raise ValueError(f"{name} is not a dataclass")
    return cls
