"""The keys that earlier releases stored, and today's. Each reader of a stored file applies them once."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

RENAMED_KEYS = {"paint": "inference_size", "key_frames": "interpolate", "upright": "vertical"}
RENAMED_COMMANDS = {"steady": "deflicker", "models": "styles"}
"""The tables of config.toml."""
_RENAMED_VALUES = {("engine", "onnx"): "auto"}
_REMOVED_KEYS = ("minutes",)
"""Options of `stylize` that had no effect. Other commands still have options of these names."""


def current_key(key: str) -> str:
    """Today's name of a key, which may be written with dashes. Any other key is returned as it is."""
    return RENAMED_KEYS.get(key.replace("-", "_"), key)


def rename_keys(values: Mapping[str, Any]) -> dict[str, Any]:
    """Give stored settings today's keys and values. Unknown keys stay, for the reader to report."""
    return {
        current_key(key): _RENAMED_VALUES.get((key, value), value) if isinstance(value, str) else value
        for key, value in values.items()
    }


def without_removed_keys(values: Mapping[str, Any]) -> dict[str, Any]:
    """Drop the options that `stylize` no longer has."""
    return {key: value for key, value in values.items() if key not in _REMOVED_KEYS}
