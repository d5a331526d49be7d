"""Propagates non-commercial licences from weights and training data to the models trained with them."""

from __future__ import annotations

import tomllib
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

from scenivid.errors import CheckpointError, ConfigError
from scenivid.machine.text import read_json_lines, read_text
from scenivid.styles.card import UNKNOWN_LICENCE, read_card
from scenivid.weights.catalogue import CATALOGUE
from scenivid.weights.entry import PublishedWeights

PAIRS_KEY = "non_commercial"
"""Key in the rows of a pair set's manifest under which the result of `non_commercial` is stored."""
_PARENT_KEYS = ("source", "start")
"""Keys of a StyleGAN2 recipe that name the networks from which it started."""


def non_commercial(used: Iterable[PublishedWeights], inputs: Iterable[Path | None]) -> tuple[str, ...]:
    """Names of the weights and styles that went into a result and are known to forbid commercial use.

    Args:
        used: the third-party weights.
        inputs: networks, styles and folders of training pairs. The user's own are traced back to their
            sources.
    """
    names = [weights.name for weights in used if weights.commercial is False]
    for path in inputs:
        names += [] if path is None else _restricted_sources(path)
    return tuple(dict.fromkeys(names))


def licence_fields(licence: str, commercial_use: bool, forbidden: Sequence[str]) -> dict[str, Any]:
    """Return a model card's licence fields; `forbidden` names the non-commercial weights that it used."""
    licence = licence or UNKNOWN_LICENCE
    if forbidden:
        licence += f"; no commercial use: made with {', '.join(forbidden)}"
    return {"licence": licence, "commercial_use": commercial_use and not forbidden}


def _restricted_sources(path: Path) -> list[str]:
    for weights in CATALOGUE:
        if weights.file == path.name:
            return [weights.name] if weights.commercial is False else []
    try:
        if path.suffix == ".safetensors":
            card = read_card(path)
            unrestricted = card.commercial_use or card.licence == UNKNOWN_LICENCE
            return [] if unrestricted else [f"the style {card.name}"]
        if path.is_dir():
            _, record = next(read_json_lines(path / "manifest.jsonl"), (0, None))
            return list(record.get(PAIRS_KEY, ())) if isinstance(record, dict) else []
        recipe = tomllib.loads(read_text(path.parent / "recipe.toml"))
    except (OSError, ValueError, CheckpointError, ConfigError):  # not written by scenivid, or deleted
        return []
    parents = [Path(recipe[key]) for key in _PARENT_KEYS if recipe.get(key)]
    return [name for parent in parents for name in _restricted_sources(parent)]
