"""Which results inherit a ban on commercial use from the weights they were made with."""

from __future__ import annotations

import json
import tomllib
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

from scenivid.errors import CheckpointError
from scenivid.styles.card import UNKNOWN_LICENCE, read_card
from scenivid.weights.catalogue import CATALOGUE
from scenivid.weights.entry import PublishedWeights

PAIRS_KEY = "non_commercial"
"""Key in the rows of a pair set's manifest under which the result of `non_commercial` is stored."""
_PARENT_KEYS = ("source", "start")
"""Keys in a StyleGAN2 recipe that name the networks it started from."""


def non_commercial(used: Iterable[PublishedWeights], inputs: Iterable[Path | None]) -> tuple[str, ...]:
    """Names of the weights and styles behind a result that forbid commercial use, as far as is known.

    Args:
        used: others' weights.
        inputs: networks, styles and folders of pairs; for the user's own, what they were made with counts.
    """
    found = [weights.name for weights in used if weights.commercial is False]
    for path in inputs:
        found += [] if path is None else _restricted_sources(path)
    return tuple(dict.fromkeys(found))


def licence_fields(licence: str, commercial_use: bool, forbidden: Sequence[str]) -> dict[str, Any]:
    """The two fields of a model card, with what `non_commercial` found."""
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
            return (
                [] if card.commercial_use or card.licence == UNKNOWN_LICENCE else [f"the style {card.name}"]
            )
        if path.is_dir():
            with (path / "manifest.jsonl").open(encoding="utf-8") as file:
                return list(json.loads(file.readline()).get(PAIRS_KEY, ()))
        begun = tomllib.loads((path.parent / "recipe.toml").read_text(encoding="utf-8"))
    except (OSError, ValueError, CheckpointError):  # not ours, or not here any more
        return []
    return [name for key in _PARENT_KEYS if begun.get(key) for name in _restricted_sources(Path(begun[key]))]
