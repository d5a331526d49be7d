"""The model card of a style as Markdown."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from scenivid.styles.checkpoint import ModelCard


@dataclass(frozen=True)
class Words:
    """The part of a model card that is kept in train/cards."""

    description: str = ""
    licence: str = ""
    data: tuple[str, ...] = ()
    limits: str = ""
    recipe: str = ""
    """Lineage of the built-in weights."""
    figures: tuple[tuple[str, str], ...] = ()
    """Name and value of each measurement of the built-in weights."""


def write_markdown(card: ModelCard, path: Path) -> None:
    """Write what `scenivid styles info` shows, with the figures as a table."""
    rows = [f"| {name} | {value} |" for name, value in _flattened(card.figures)]
    lines = [
        f"# {card.name}", "", card.description, "",
        f"- **Architecture**: {card.architecture}; `scenivid styles info --json` prints its parameters.",
        f"- **Training**: {card.recipe}",
        f"- **Licence**: {card.licence}",
        f"- **Limitations**: {card.limits}", "",
        "## Training data", "", *(f"- {row}" for row in card.data), "",
        *(["## Evaluation", "", "| Measurement | Value |", "|---|---|", *rows, ""] if rows else []),
    ]  # fmt: skip
    path.write_text("\n".join(lines), "utf-8")


def _flattened(figures: Mapping[str, Any], prefix: str = "") -> Iterator[tuple[str, Any]]:
    for name, value in figures.items():
        if isinstance(value, Mapping):
            yield from _flattened(value, f"{prefix}{name}, ")
        else:
            yield prefix + name, value
