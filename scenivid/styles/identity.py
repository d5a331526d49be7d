"""Identifies models that have no weights file by their cards, so that a resumed run can't mix two of them."""

from __future__ import annotations

import hashlib
import json
import re
from collections.abc import Mapping, Set
from typing import TYPE_CHECKING, Any

from scenivid.styles.card import ModelCard

if TYPE_CHECKING:
    from scenivid.styles.interface import Stylizer

_ADDRESS = re.compile(r" at 0x[0-9a-fA-F]+")
"""The part of a default `repr` that differs between processes."""


def identify_stylizer(stylizer: Stylizer) -> str:
    """Return the text that stands for a caller's model in a fingerprint. Its first word is the class name."""
    return f"{type(stylizer).__name__} {card_digest(stylizer.card)}"


def card_digest(card: ModelCard) -> str:
    """Hash a card. Fields at their defaults are left out, so that adding a field changes no digest."""
    defaults = plain_values(vars(ModelCard("", "")))
    values = {name: value for name, value in plain_values(vars(card)).items() if value != defaults.get(name)}
    if "inference_size" in values:  # stored digests were computed with this key
        values["paint"] = values.pop("inference_size")
    return hashlib.sha256(json.dumps(values, sort_keys=True).encode()).hexdigest()[:20]


def plain_values(value: Any) -> Any:
    """Convert anything that a caller may put on a card to JSON values that are the same in every process."""
    if value is None or isinstance(value, str | int | float):
        return value
    if isinstance(value, Mapping):
        return {str(key): plain_values(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [plain_values(item) for item in value]
    if isinstance(value, Set):
        return sorted(map(plain_values, value), key=str)
    if hasattr(type(value), "tolist"):  # the text of a large array or tensor omits most of it
        return plain_values(value.tolist())
    return _ADDRESS.sub("", str(value))
