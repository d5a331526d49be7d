"""Migrates the folder of a `styles learn` run when it is opened."""

from __future__ import annotations

import logging
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from scenivid.machine.atomic import write_file
from scenivid.training.data.files import HEIC_SUFFIXES, ImageEntry
from scenivid.training.run.checkpoint import CHECKPOINT

_log = logging.getLogger(__name__)
TEACHER = "earlier"
"""Subfolder that keeps the checkpoint and the style of a run that began with a lite network."""


def migrate_state(
    path: Path,
    state: dict[str, Any],
    checkpoint: dict[str, Any],
    inputs: Sequence[ImageEntry],
    digest: Callable[[Sequence[ImageEntry]], str],
) -> dict[str, Any]:
    """Return what today's learn.json would contain for the run in `path`.

    An old run gets the `digest` of the current `inputs` only if it began with the same files.
    """
    recipe = checkpoint["recipe"]
    if recipe.get("program") == "learn":
        names = {Path(name.replace("\\", "/")).name for name in recipe["pictures"]}
        if not names <= {entry.path.resolve().name for entry in inputs}:
            return {}
        _keep_as_teacher(path)
        return {"inputs": digest(inputs), "seconds": checkpoint["state"]["clock"]["spent"]}
    if "version" not in state and state.get("inputs") == digest(_version_1_inputs(inputs, recipe)):
        return state | {"inputs": digest(inputs)}
    return state


def _keep_as_teacher(path: Path) -> None:
    if not (path / TEACHER / CHECKPOINT).is_file():
        for file in (*path.glob("*.safetensors"), path / CHECKPOINT):
            write_file(path / TEACHER / file.name, file.read_bytes())
    _log.info("%s was begun by an earlier release, and continues with the current network", path)


def _version_1_inputs(inputs: Sequence[ImageEntry], recipe: dict[str, Any]) -> list[ImageEntry]:
    """The files that identified a run up to release 1.4.0, which read no HEIC, shards or linked folders."""
    files = [entry for entry in inputs if entry.offset is None and entry.suffix not in HEIC_SUFFIXES]
    if recipe.get("pairs"):
        return files
    files = [entry for entry in files if entry.path.parent.resolve().is_relative_to(entry.folder.resolve())]
    return files[:500] if len(files) >= 4 else 2 * files  # with fewer, the same images were also held out
