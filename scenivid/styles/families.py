"""The registry of model families.

A family is a folder in `styles/` or `styles/legacy/` whose `family.py` defines `FAMILY`. The folder's name is
the `architecture` on model cards. A family is imported only when a card names it.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from importlib import import_module
from pathlib import Path
from pkgutil import iter_modules
from typing import TYPE_CHECKING, Any

from scenivid import styles
from scenivid.styles.card import RESIZE_THRESHOLD, ModelCard

if TYPE_CHECKING:
    import torch

    from scenivid.styles.colour_grade import ColourGrade
    from scenivid.styles.interface import Stylizer


@dataclass(frozen=True)
class Family:
    """The functions that load one architecture's weights as a stylizer. Set `network` or `without_torch`."""

    network: Callable[[Mapping[str, Any]], torch.nn.Module] | None = None
    """Builds the untrained PyTorch module from a card's `params`. It imports PyTorch only when called."""
    without_torch: Callable[[Path, ModelCard, str, float], Stylizer | None] | None = None
    """Loads (path, card, precision, strength) without PyTorch; returns None if the file needs PyTorch."""
    stylizer: Callable[[ModelCard, Any, torch.dtype, float], Stylizer] | None = None
    """Wraps the loaded module, given the card, the module, its dtype and `load_style`'s smoothing. The
    default is `ConvolutionalStylizer`, which documents what the module must provide."""
    enlarge: float = 1.0
    """Largest factor by which small frames are upscaled towards the card's inference size."""
    graded: Callable[[Stylizer, ColourGrade], Stylizer] | None = None
    """Merges a style file's colour grade into a loaded model. The default applies a LUT after the model."""


def families() -> dict[str, str]:
    """The module that defines each family, by architecture. Nothing is imported."""
    modules: dict[str, str] = {}
    for subfolder in ((), ("legacy",)):
        for folder in (str(Path(root, *subfolder)) for root in styles.__path__):
            for name in (module.name for module in iter_modules([folder]) if module.ispkg):
                if any(module.name == "family" for module in iter_modules([str(Path(folder, name))])):
                    modules.setdefault(name, ".".join((styles.__name__, *subfolder, name, "family")))
    return modules


def family_of(architecture: str) -> Family:
    """Import and return the loaders for a model card's `architecture`; an empty `Family` if it is unknown."""
    module = families().get(architecture)
    return Family() if module is None else import_module(module).FAMILY


def upscaled_size(card: ModelCard, size: tuple[int, int]) -> tuple[int, int] | None:
    """Height and width to which frames of `size` are upscaled before inference; None if they aren't."""
    factor = min((card.inference_size or 0) / min(size), family_of(card.architecture).enlarge)
    if factor <= RESIZE_THRESHOLD:
        return None
    height, width = (2 * round(side * factor / 2) for side in size)
    return height, width
