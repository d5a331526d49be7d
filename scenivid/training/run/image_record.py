"""Records which images a run was trained on, so that a change is noticed when its command is repeated."""

from __future__ import annotations

import hashlib
import json
import logging
import os
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from scenivid.errors import ConfigError, DataError
from scenivid.machine.atomic import write_file
from scenivid.training.data.files import PHOTO_SUFFIXES, list_files

_log = logging.getLogger(__name__)
RECORD_FILE = "images.json"
_SAMPLE_BYTES = 16_384
"""Bytes that are hashed from the middle of each image. Reading a whole data set can take an hour."""


def image_folders(recipe: Any) -> dict[str, Path]:
    """The folders of images that a program's recipe trains on, by their role."""
    folders: dict[str, Path | None] = {}
    match getattr(recipe, "program", None):
        case "stylegan" | "finetune":
            folders = {"images": recipe.images}
        case "pairs" if recipe.pairs != "stylegan":
            folders = {"photos": recipe.folder if recipe.pairs == "folder" else recipe.photo.photos}
        case "translator":
            folders = {"photos": recipe.photos, "paintings": recipe.paintings}
            folders |= {f"pairs {number}": path for number, path in enumerate(recipe.pair_folders)}
        case "style":
            photos = recipe.pairs or recipe.photos
            folders = {"photos": photos, "examples": recipe.examples, "portraits": recipe.portraits}
        case "lite" if recipe.weights.adversarial:
            folders = {"photos": recipe.photos, "paintings": recipe.paintings}
        case "lite" | "flow":
            folders = {"photos": recipe.photos}
        case "segmenter":
            folders = {f"source {number}": source.folder for number, source in enumerate(recipe.sources)}
    return {role: folder for role, folder in folders.items() if folder is not None and folder.is_dir()}


def fingerprint(folder: Path) -> str:
    """A digest of a folder's images that stays the same when they are copied, moved or renamed."""
    samples = []
    for entry in list_files(folder)[0]:
        if entry.suffix in PHOTO_SUFFIXES:
            with suppress(OSError), entry.open() as file:
                size = file.seek(0, os.SEEK_END)
                file.seek(max(size - _SAMPLE_BYTES, 0) // 2)
                samples.append((size, hashlib.sha256(file.read(_SAMPLE_BYTES)).hexdigest()))
    return hashlib.sha256(repr(sorted(samples)).encode()).hexdigest()


def read_record(out: Path) -> dict[str, str]:
    """The fingerprints of the run in `out`, by role; empty if it has none. Raises DataError if damaged."""
    file = out / RECORD_FILE
    try:
        return {**json.loads(file.read_text(encoding="utf-8"))}
    except FileNotFoundError:
        return {}
    except (OSError, ValueError, TypeError) as exc:
        raise DataError(f"{file} can't be read ({exc}): delete it if the images are unchanged") from exc


def write_record(out: Path, fingerprints: Mapping[str, str]) -> None:
    """Store what `read_record` returns."""
    write_file(out / RECORD_FILE, json.dumps(fingerprints, indent=2) + "\n")


def record_images(recipe: Any, out: Path, step: int, steps: int) -> None:
    """Record the images of a run that begins or resumes at `step` of `steps`, and warn if they have changed.

    Raises:
        ConfigError: they have changed, and no step is left to learn from them.
    """
    folders = image_folders(recipe)
    current = {role: fingerprint(folder) for role, folder in folders.items()}
    recorded = read_record(out) if step else {}
    for role, folder in folders.items():
        if recorded.get(role, current[role]) == current[role]:
            continue
        if step >= steps:
            raise ConfigError(
                f"{out} was trained on other images than those now in {folder}; choose another --out"
            )
        _log.warning(
            "the images in %s have changed: steps 1 to %d were trained on the earlier ones", folder, step
        )
    if current:
        write_record(out, current)
