"""Manages the output folder of `styles learn`, so that a run can resume."""

from __future__ import annotations

import hashlib
import json
import time
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import torch
from PIL import Image

from scenivid.errors import ConfigError, DataError
from scenivid.machine.atomic import atomic_write, write_file
from scenivid.training.data.files import ImageEntry
from scenivid.training.data.images import read_each
from scenivid.training.learn.folder_migration import TEACHER, migrate_state
from scenivid.training.learn.recipe import EXAMPLES, PAIRS, PHOTOS
from scenivid.training.recipe import load_recipe
from scenivid.training.run.checkpoint import CHECKPOINT, read_checkpoint, save_checkpoint
from scenivid.training.run.saved_recipe import to_dict
from scenivid.training.style.examples import read_downscaled
from scenivid.training.style.program import StyleProgram
from scenivid.training.style.recipe import Recipe

_STATE = "learn.json"
_VERSION = 2
"""Version of that file; one without it has version 1."""


class RunFolder:
    """The output folder of a `styles learn` run, with its copied inputs, checkpoint and elapsed time.

    Args:
        inputs, options: identify the run. The files may have moved, but must not have changed.
        began: `time.monotonic()` when this command began.

    Raises:
        ConfigError: the folder contains a run with other inputs or options.
        DataError: its learn.json is damaged, or from a newer release.
    """

    def __init__(
        self, path: Path, inputs: Sequence[ImageEntry], options: tuple[object, ...], began: float
    ) -> None:
        self.path, self._began = path, began
        digest = partial(_digest, options=options)
        self._digest = digest(inputs)
        self._checkpoint = read_checkpoint(path / CHECKPOINT) if (path / CHECKPOINT).is_file() else None
        state: dict[str, Any] = {}
        if self._checkpoint is not None:
            state = migrate_state(path, self._read_state(), self._checkpoint, inputs, digest)
            if state.get("inputs") != self._digest:
                raise self._other_run_error()
        elif any(path.glob("*.safetensors")):  # a drawn style has no checkpoint
            recorded = self._read_state().get("inputs")
            if recorded not in (None, self._digest):
                raise self._other_run_error()
        self._spent_before = float(state.get("seconds", 0.0))
        self.minutes = float(state.get("minutes", 0.0))
        """The time limit of the last command."""
        teachers = sorted((path / TEACHER).glob("*.safetensors")) if self._checkpoint else []
        self.teacher = str(teachers[0]) if teachers else None
        """The lite style with which the run began, if any."""

    @property
    def has_checkpoint(self) -> bool:
        """Whether an earlier command has begun to train a network here."""
        return self._checkpoint is not None

    def spent(self) -> float:
        """Seconds spent on the run, over all commands."""
        return self._spent_before + time.monotonic() - self._began

    def save(self, minutes: float) -> None:
        """Record the inputs, the time spent and the time limit."""
        state = {"inputs": self._digest, "seconds": round(self.spent(), 1), "minutes": minutes}
        write_file(self.path / _STATE, json.dumps({"version": _VERSION, **state}))

    def clear(self, name: str) -> None:
        """Remove the numbered images that an earlier command has copied into a subfolder."""
        for stale in list((self.path / name).rglob("[0-9][0-9][0-9][0-9].[jp][pn]g")):
            stale.unlink()

    def copy_images(self, name: str, entries: Sequence[ImageEntry], limit: int) -> None:
        """Fill a subfolder with up to `limit` of the images, at the inference size, unless the run resumes.

        Raises:
            DataError: none can be decoded.
        """
        folder = self.path / name
        if self._resumes and folder.is_dir():
            return
        self.clear(name)
        chosen = entries[:: -(-len(entries) // limit)]
        for number, image in enumerate(read_each(chosen, lambda entry: read_downscaled(entry, Recipe.paint))):
            pixels = (255 * image + 0.5).astype("uint8").transpose(1, 2, 0)
            with atomic_write(folder / f"{number:04d}.jpg") as part:
                Image.fromarray(pixels).save(part, "JPEG", quality=97, subsampling=0)

    def recipe(self, new: Callable[[], Recipe]) -> Recipe:
        """Return a resumed run's stored recipe, with its data paths set to this folder; else call `new`."""
        if not self._resumes:
            return new()
        stored = load_recipe(Recipe, self.path / "recipe.toml")
        folders = {"pairs": PAIRS} if stored.pairs else {"photos": PHOTOS, "examples": EXAMPLES}
        paths: dict[str, Any] = {key: self.path / name for key, name in folders.items()}
        return replace(stored, teacher=self.teacher or stored.teacher, **paths)

    def adopt(self, program: StyleProgram) -> None:
        """Rewrite any checkpoint so that `program` can resume it after a folder move or an upgrade."""
        if self._checkpoint is not None and self._resumes:
            with atomic_write(self.path / CHECKPOINT) as part:
                torch.save(self._checkpoint | {"recipe": to_dict(program.recipe)}, part)
            return
        self.save(self.minutes)
        if self._checkpoint is not None:  # the log and the step count continue
            save_checkpoint(program, program.recipe, self._checkpoint["step"], self.path / CHECKPOINT)

    @property
    def _resumes(self) -> bool:
        return self._checkpoint is not None and self._checkpoint["recipe"].get("program") == "style"

    def _read_state(self) -> dict[str, Any]:
        file = self.path / _STATE
        try:
            state: dict[str, Any] = json.loads(file.read_text(encoding="utf-8"))
            if state.get("version", 1) > _VERSION:
                raise DataError(f"{file} was written by a newer scenivid: update scenivid")
        except FileNotFoundError:
            return {}
        except (OSError, ValueError, TypeError, AttributeError) as exc:
            raise DataError(f"{file} can't be read ({exc}): restore it, or choose another --out") from exc
        return state

    def _other_run_error(self) -> ConfigError:
        return ConfigError(f"{self.path} contains a run with other images or options; choose another --out")


def _digest(inputs: Sequence[ImageEntry], options: tuple[object, ...]) -> str:
    contents = sorted(hashlib.sha256(entry.read()).hexdigest() for entry in inputs)
    return hashlib.sha256(repr((contents, options)).encode()).hexdigest()[:20]
