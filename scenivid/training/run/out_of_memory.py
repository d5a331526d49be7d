"""Turns a failed allocation into one line that names the recipe's setting to lower."""

from __future__ import annotations

from contextlib import AbstractContextManager
from operator import attrgetter
from typing import Any

from scenivid.machine.out_of_memory import explain_out_of_memory

_SIZE_KEYS = {
    "stylegan": "network.size",
    "translator": "augment.size",
    "style": "crop",
    "lite": "crop",
    "flow": "motion.width",
    "segmenter": "sizes",
}
"""The setting of the image size, for the programs in which it doesn't depend on the source."""


def suggest_smaller_settings(recipe: Any, prefix: str = "") -> AbstractContextManager[None]:
    """Return a context for a program's run, which raises a ConfigError if memory runs out.

    Args:
        prefix: what precedes the recipe's keys in `--set`, such as "translator." in a chain.
    """
    return explain_out_of_memory(_advise(recipe, prefix))


def _advise(recipe: Any, prefix: str) -> str:
    repeat = "the last checkpoint is kept; repeat the command with --set"
    key = "gan.batch" if hasattr(recipe, "gan") else "batch"
    if hasattr(recipe, key.partition(".")[0]) and (batch := attrgetter(key)(recipe)) > 1:
        return f"{repeat} {prefix}{key}={batch // 2}"
    if recipe.program == "pairs" and recipe.pairs == "diffusers" and not recipe.diffusion.offload:
        return f"{repeat} {prefix}diffusion.offload=true"
    if size := _SIZE_KEYS.get(recipe.program):
        return f"close other programs, or lower {prefix}{size} and start again with another --out"
    return "close other programs, and repeat the command to resume"
