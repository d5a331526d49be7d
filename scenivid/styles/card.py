"""Model cards: a model's description, stored in the header of its safetensors file."""

from __future__ import annotations

import json
import logging
import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import asdict, dataclass, field, fields
from pathlib import Path
from typing import Any

from safetensors import SafetensorError, safe_open

from scenivid.errors import CheckpointError, ConfigError, join_names
from scenivid.machine.arguments import check_collection, convert_flag_fields
from scenivid.renamed import rename_keys
from scenivid.video.formats import STILL_SUFFIXES, VIDEO_SUFFIXES

KEY = "scenivid"
"""Key of the card in the file's header."""
VERSION = 2
"""Version of the card format. Cards of newer versions are refused."""
_MAX_HEADER_BYTES = 100_000_000
"""The limit of the safetensors library."""
_MAX_CARD_CHARS = 1 << 20
RESIZE_THRESHOLD = 1.1
"""A frame is not resized for inference if its size is within this factor of the inference size."""
MIN_MODEL_STRENGTH = 0.25
"""Lowest strength that a model with a strength control applies itself; blending with the source gives less.
"""
DEFAULT_INFERENCE_SIZE = 540
"""Shorter side, in pixels, at which a model is assumed to be trained if its card doesn't say."""
UNKNOWN_LICENCE = "unknown: ask the owners of the training pictures"
_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class ModelCard:
    """The description of a model, stored as JSON in the header of its weights file."""

    name: str
    architecture: str
    """Key of `architectures()`, such as "lite" or "translator"."""
    params: Mapping[str, Any] = field(default_factory=dict)
    """Keyword arguments of the architecture's params dataclass."""
    description: str = ""
    licence: str = UNKNOWN_LICENCE
    commercial_use: bool = False
    """Whether the licences are known to allow commercial use; if not, loading logs a warning."""
    data: tuple[str, ...] = ()
    """The sources of the training data, each with its licence."""
    inference_size: int | None = None
    """Inference size that the model was trained for, as the shorter side in pixels; None for any."""
    ink: float | None = None
    """Default darkness of its outlines, 0..1; None if it outputs no outline map."""
    recipe: str = ""
    """How to reproduce the model: the recipe's path and any overrides."""
    figures: Mapping[str, Any] = field(default_factory=dict)
    """Measured results, by name."""
    limits: str = ""
    """Known limitations and failure cases."""
    notes: str = ""
    flats: float = 0.0
    """How far the engine flattens the colours between its outlines, 0..1; see `anime.drawing`."""
    drawing_lut: str = field(default="", repr=False)
    """A `LutModule.lut` that grades the finished drawing. A model that has one is drawn with layers."""
    line_width: float = 1.0
    """Default `--line-width` of a model with a `drawing_lut`."""
    draws_faces: bool = False
    """Whether such a model has `--faces anime` by default."""

    def __post_init__(self) -> None:
        convert_flag_fields(self, ModelCard)
        check_collection("data", self.data)
        object.__setattr__(self, "data", tuple(self.data))
        if self.inference_size is not None and self.inference_size < 64:
            raise ConfigError(
                f"a style's inference size must be at least 64 pixels, got {self.inference_size}"
            )
        if self.ink is not None and not 0 <= self.ink <= 1:
            raise ConfigError(f"a style's ink must be between 0 and 1, got {self.ink}")
        if not 0 <= self.flats <= 1:
            raise ConfigError(f"a style's flats must be between 0 and 1, got {self.flats}")

    @property
    def drawing_options(self) -> dict[str, Any]:
        """The defaults that the model sets for its drawing, by their keys in a style file."""
        if not self.drawing_lut:
            return {}
        faces = {"faces": "anime"} if self.draws_faces else {}
        return {"layers": "on", "line-width": self.line_width, **faces}


_FIELD_TYPES: dict[str, Any] = {
    **dict.fromkeys(("name", "architecture", "description", "licence", "recipe", "limits", "notes"), str),
    "drawing_lut": str,
    "params": Mapping,
    "figures": Mapping,
    "commercial_use": bool,
    "draws_faces": bool,
}


def has_card(path: Path) -> bool:
    """Whether a safetensors file has a model card. Raises CheckpointError for any other kind of file."""
    with open_safetensors(path) as file:
        return KEY in (file.metadata() or {})


def read_card(path: Path | str) -> ModelCard:
    """The card of a weights file, without reading the weights.

    Raises:
        CheckpointError: The file is missing, damaged, or not one of ours.
    """
    path = Path(path)
    with open_safetensors(path) as file:
        metadata = file.metadata() or {}
    if KEY not in metadata:
        raise CheckpointError(
            f"{path} is a safetensors file without a scenivid model card; `scenivid styles import` can "
            "convert only Scenimefy generators"
        )
    return _parse_card(path, metadata[KEY])


@contextmanager
def open_safetensors(path: Path, framework: str = "np") -> Iterator[Any]:
    """Open a safetensors file; raise a CheckpointError if it is missing, damaged or of another type."""
    check_safetensors(path)
    try:
        with safe_open(str(path), framework=framework) as file:
            yield file
    except (SafetensorError, OSError) as exc:
        raise CheckpointError(f"{path} is damaged or incomplete ({exc}); copy or download it again") from exc


def card_metadata(card: ModelCard) -> dict[str, str]:
    """Encode a card as the metadata of a safetensors file."""
    return {"format": "pt", KEY: json.dumps({"version": VERSION, **asdict(card)}, ensure_ascii=False)}


def check_safetensors(path: Path) -> None:
    """Check a file's first bytes. If it isn't safetensors, raise a CheckpointError that says what it is."""
    try:
        with path.open("rb") as file:
            head = file.read(16)
            size = file.seek(0, os.SEEK_END)
    except IsADirectoryError as exc:
        raise CheckpointError(f"{path} is a folder; expected a .safetensors file") from exc
    except OSError as exc:
        raise CheckpointError(f"can't read {path}: {exc.strerror or exc}") from exc
    if is_pickle(head):
        raise CheckpointError(
            f"{path} is a pickled torch file; convert it to safetensors with `scenivid styles import {path}`"
        )
    length = int.from_bytes(head[:8], "little")
    if size < 10 or head[8:9] != b"{" or length > _MAX_HEADER_BYTES:
        raise CheckpointError(
            f"{path} {_wrong_file_advice(path) or f'is not a safetensors file ({size} bytes)'}"
        )
    if size < 8 + length:
        raise CheckpointError(f"{path} is incomplete ({size} bytes); copy or download it again")


def is_pickle(head: bytes) -> bool:
    """Whether `head` is the start of a torch file: a zip archive, or a pickle of protocol 2 to 5.

    A safetensors file may also start with 0x80, as part of its header's length, but has a brace at byte 8.
    """
    pickled = head[:1] == b"\x80" and head[1:2] in (b"\x02", b"\x03", b"\x04", b"\x05")
    return head[:4] == b"PK\x03\x04" or (pickled and head[8:9] != b"{")


def _wrong_file_advice(path: Path) -> str | None:
    """Advice, by suffix, for a file that was mistaken for a style; None if it has the suffix of weights."""
    suffix = path.suffix.lower()
    if suffix in (".safetensors", ".pth", ".pt", ".ckpt", ".bin"):
        return None
    if suffix in (".txt", ".rtf", ""):
        name = f"{path.stem.removesuffix('.toml')}.toml"
        return f"is not read as a style file: rename it to {name}, and save it as plain text"
    if suffix == ".cube":
        return f'is a LUT, not a style: pass it with --lut, or write lut = "{path.name}" in a style file'
    if suffix in (*STILL_SUFFIXES, ".heic", ".avif", ".gif"):
        return "is an image, not a style: pass it with --like to use its colours"
    if suffix in VIDEO_SUFFIXES:
        return "is a video, not a style: save a frame with `scenivid frame`, and pass that with --like"
    if suffix == ".onnx":
        return "is an ONNX model, which has no model card: pass it with --style"
    return "is not a style: expected a .toml, .safetensors or .onnx file"


def _parse_card(path: Path, text: str) -> ModelCard:
    if len(text) > _MAX_CARD_CHARS:
        raise CheckpointError(f"{path} has a damaged model card ({len(text)} characters)")
    try:
        values = json.loads(text)
        version = values.pop("version")
        if version > VERSION:
            raise CheckpointError(
                f"{path} was written by a newer scenivid (card version {version}); update scenivid"
            )
        values = rename_keys(values)
        known = {entry.name for entry in fields(ModelCard)}
        if unknown := sorted(values.keys() - known):
            _log.warning("%s: unknown keys of its model card are ignored: %s", path, join_names(unknown, 5))
        card = ModelCard(**{key: value for key, value in values.items() if key in known})
        json.dumps(asdict(card))  # rejects nesting that would overflow the stack later
    except (ValueError, TypeError, KeyError, AttributeError, RecursionError, ConfigError) as exc:
        raise CheckpointError(f"{path} has a damaged model card ({exc})") from exc
    wrong = [name for name, kind in _FIELD_TYPES.items() if not isinstance(getattr(card, name), kind)]
    wrong += [] if all(isinstance(line, str) for line in card.data) else ["data"]
    if wrong:
        raise CheckpointError(f"{path} has a damaged model card ({', '.join(wrong)} of the wrong type)")
    return card
