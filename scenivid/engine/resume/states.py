"""Saves the state of the stages at a segment boundary to a file, and restores it bit for bit.

States hold None, numbers, strings, tuples, lists, mappings, scenivid's dataclasses, tensors and arrays.
Tensors and arrays go into a safetensors file, and the rest into its header as JSON. Nothing is unpickled.
A dataclass is stored under its name and its field names, without its module, so it can move to another file.
"""

from __future__ import annotations

import dataclasses
import json
import re
import sys
from collections.abc import Mapping
from functools import cache
from importlib import import_module
from itertools import product
from pathlib import Path
from typing import Any

import numpy as np
from safetensors import SafetensorError
from safetensors.numpy import load, save

from scenivid.engine.resume.encryption import decrypt, encrypt
from scenivid.errors import RESTART_ADVICE, DamagedRunError
from scenivid.machine.lazy import torch

_HEADER_KEY = "structure"
_LENGTH_BYTES = 8
_ENCRYPTED = "encrypted"
STATE_CLASSES = {
    "Adaptation": "anime.drawing.exposure",
    "Character": "anime.faces.character",
    "DeflickerState": "stages.deflicker.tensors",
    "DrawingHistory": "stages.flatten",
    "FaceView": "anime.survey",
    "GuardState": "stages.stylize.guard",
    "MatteTrack": "stages.matte.tracking",
    "Moments": "styles.translator.norms",
    "Observation": "stages.colour_memory.history",
    "OverlayTrack": "stages.overlays.tracking",
    "PaletteState": "stages.stylize.palette_transfer",
    "PersonsState": "stages.persons.state",
    "PetLook": "effects.pets",
    "PetTracks": "perception.pets.tracking",
    "Planes": "imaging.planes",
    "PrintTrack": "stages.overlays.prints",
    "RecentLight": "stages.colour_memory.light_response",
    "SharedCast": "anime.shared_cast",
    "ShotState": "stages.shot_state",
    "SkyState": "effects.sky.layer",
    "Survey": "anime.survey",
    "TextureState": "effects.textures.layer",
    "TransitionDetector": "stages.analyse.transitions",
    "_SmoothedMoments": "styles.translator.stylizer",
}
"""Registers the outermost dataclass of each state with its module, which imports those inside it."""
_PACKAGES = ("anime", "effects", "engine", "imaging", "motion", "perception", "stages", "styles")
"""The packages whose dataclasses a state may hold."""
_RENAMED_CLASSES = {
    "Carry": "TextureState",
    "Layout": "SkyLayout",
    "Memory": "DeflickerState",
    "Pose": "CameraPose",
    "Shot": "SkyState",
    "Watched": "GuardState",
    "_Shot": "PaletteState",
    "_Smoothed": "_SmoothedMoments",
}
"""The names that earlier releases stored, and the current ones."""
_DROPPED_CLASSES = {"scenivid.stages.overlays.tracking.OverlayTrack"}
"""States of earlier releases that are read as None, so that their stage starts afresh, as after a cut."""
_DROPPED_FIELDS = {"FaceTraits": "thin_moustache", "FacialHair": "tuft_length", "MatteTrack": "face_headroom"}
"""The field that earlier releases stored for a class, and that it no longer has."""


def save_states(states: object, path: Path, key: bytes | None = None) -> None:
    """Write `states` to a safetensors file. With a `key`, its only array is the encrypted file of them.

    Raises:
        TypeError: they hold a type that can't be stored, which is a bug in a stage.
        OSError: the file can't be written.
    """
    content = serialize(states)
    if key is not None:
        content = serialize({_ENCRYPTED: np.frombuffer(encrypt(content, key), np.uint8)})
    path.write_bytes(content)


def load_states(path: Path, key: bytes | None = None) -> Any:
    """Read what `save_states` wrote with this key or with none; raise `CheckpointError` if it is unusable."""
    try:
        states = deserialize(path.read_bytes())
        if isinstance(states, dict) and _ENCRYPTED in states:
            states = deserialize(decrypt(states[_ENCRYPTED].tobytes(), key or b""))
    except (OSError, SafetensorError, ValueError, KeyError, TypeError, AttributeError, ImportError) as exc:
        raise DamagedRunError(f"{path} is damaged: {RESTART_ADVICE} ({exc})") from exc
    return states


def serialize(states: object) -> bytes:
    tensors: dict[str, Any] = {}
    header = {_HEADER_KEY: json.dumps(_pack(states, tensors))}
    if any(map(_is_tensor, tensors.values())):
        from safetensors.torch import save as save_tensors

        return save_tensors({name: torch.as_tensor(value) for name, value in tensors.items()}, header)
    return save(tensors, header)


def deserialize(content: bytes) -> Any:
    # The library reads the header only of a file; see https://github.com/huggingface/safetensors#format.
    header_end = _LENGTH_BYTES + int.from_bytes(content[:_LENGTH_BYTES], "little")
    structure = json.loads(content[_LENGTH_BYTES:header_end])["__metadata__"][_HEADER_KEY]
    if '"tensor"' in structure:
        from safetensors.torch import load as load_tensors

        return _unpack(json.loads(structure), load_tensors(content))
    return _unpack(json.loads(structure), load(content))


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
        fields = {item.name: _pack(getattr(value, item.name), tensors) for item in dataclasses.fields(value)}
        return {"class": type(value).__name__, "fields": fields}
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
    if value["class"] in _DROPPED_CLASSES:
        return None
    name = re.split(r"[.:]", value["class"])[-1]  # earlier releases stored its module too
    keys = frozenset(value["fields"]) - {_DROPPED_FIELDS.get(name)}
    cls = _find_class(name, keys)
    return cls(**{key: _unpack(value["fields"][key], tensors) for key in keys})


@cache
def _find_class(stored: str, keys: frozenset[str]) -> type[Any]:
    """Find a dataclass by its name and its fields. A crafted file can name nothing but one of ours."""
    names = stored, _RENAMED_CLASSES.get(stored, stored)
    for needed in names, STATE_CLASSES:  # all modules are the last resort, since some import PyTorch
        for name in STATE_CLASSES.keys() & needed:
            import_module(f"scenivid.{STATE_CLASSES[name]}")
        prefixes = tuple(f"scenivid.{package}." for package in _PACKAGES)
        modules = sorted(module for module in sys.modules.copy() if module.startswith(prefixes))
        for name, module in product(names, modules):
            cls: type[Any] | None = vars(sys.modules[module]).get(name)
            if not (isinstance(cls, type) and dataclasses.is_dataclass(cls) and cls.__module__ == module):
                continue
            if keys <= {item.name for item in dataclasses.fields(cls)}:
                return cls
    raise ValueError(f"no class {stored} has the fields {', '.join(sorted(keys))}")
