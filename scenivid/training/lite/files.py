"""Lite styles as files: what a training starts from, what it writes, and what the card says."""

from __future__ import annotations

from dataclasses import asdict
from pathlib import Path
from typing import Any

from scenivid.styles.checkpoint import (
    ModelCard,
    load_checkpoint,
    load_strictly,
)
from scenivid.styles.legacy.lite.network import Lite
from scenivid.styles.licensing import licence_fields, non_commercial
from scenivid.styles.paths import resolve_lite_path
from scenivid.training.lite.recipe import Recipe
from scenivid.training.painter.styles import painter_style


def model_card(recipe: Recipe, step: int, **more: Any) -> ModelCard:
    """The card of a network trained for `step` steps; `more` fills other fields or replaces them."""
    own: dict[str, Any] = {
        "name": recipe.name or recipe.style,
        **licence_fields(
            recipe.licence, recipe.commercial_use, non_commercial((), (recipe.teacher, recipe.start))
        ),
        "data": recipe.data or (f"photographs of {recipe.photos.name}, licences not given",),
    }
    taught = f"style {recipe.style}" if recipe.teacher is None else f"taught by {recipe.teacher.name}"
    return ModelCard(
        architecture="lite",
        params=asdict(recipe.network),
        paint=recipe.paint,
        ink=painter_style(recipe.style).ink if recipe.network.line else None,
        recipe=f"scenivid train lite, {taught}, {step} steps of "
        f"{recipe.batch + recipe.moved} crops of {recipe.crop} × {recipe.crop}, seed {recipe.run.seed}",
        **(own | more),
    )


def load_start_weights(net: Lite, path: Path) -> None:
    """Weights of a lite style; `net`'s dial stays as it is if the style has none, and the other way round.

    A map of tones that the style hasn't got begins anew.
    """
    own = net.state_dict().items()
    kept = {name: value for name, value in own if name.startswith(("dial_", "tone."))}
    path = resolve_lite_path(path)
    held = load_checkpoint(path)[0]
    if isinstance(held, Lite) and not net.params.dial:
        held = held.with_strength(1.0)
    load_strictly(net, kept | held.state_dict(), str(path))
