"""Weights files as OpenVINO's graphs take them: arrays, read without torch."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Generic, Protocol, Self, TypeVar

import numpy as np
from numpy.typing import NDArray
from safetensors import SafetensorError, safe_open

from scenivid.errors import CheckpointError, ConfigError
from scenivid.styles.card import ModelCard, check_safetensors

Array = NDArray[np.float32]


class Params(Protocol):
    """Size and look of a network whose strength dial leaves its weights as they are."""

    def with_strength(self, strength: float) -> Self: ...
    def shapes(self) -> Mapping[str, tuple[int, ...]]: ...


P = TypeVar("P", bound=Params)


@dataclass(frozen=True)
class ArrayWeights(Generic[P]):
    """What the file of such a network holds."""

    params: P
    arrays: Mapping[str, Array]
    """By the names of its `state_dict`."""

    def with_strength(self, strength: float) -> Self:
        """The same network, whose look is softened."""
        return replace(self, params=self.params.with_strength(strength))


def read_weights(kind: Callable[..., P], path: Path, card: ModelCard) -> ArrayWeights[P] | None:
    """The weights of a network with that kind of params; None if the file holds anything else.

    Raises:
        CheckpointError: the file is damaged.
    """
    try:
        params = kind(**card.params)
    except (ConfigError, TypeError, ValueError):  # torch's reader says what is wrong
        return None
    arrays = read_arrays(path)
    return ArrayWeights(params, arrays) if arrays_match(params.shapes(), arrays) else None


def read_arrays(path: Path) -> dict[str, Array]:
    """Every tensor of a weights file, as float32.

    Raises:
        CheckpointError: the file is damaged.
    """
    check_safetensors(path)
    try:
        with safe_open(str(path), framework="np") as file:
            return {key: np.asarray(file.get_tensor(key), np.float32) for key in file.keys()}  # noqa: SIM118
    except (SafetensorError, OSError) as exc:
        raise CheckpointError(f"{path} is damaged or incomplete ({exc}); copy or download it again") from exc


def arrays_match(shapes: Mapping[str, tuple[int, ...]], arrays: Mapping[str, Array]) -> bool:
    """Whether the arrays have these names and shapes, and are all numbers."""
    if {name: array.shape for name, array in arrays.items()} != shapes:
        return False
    return all(bool(np.isfinite(array).all()) for array in arrays.values())
