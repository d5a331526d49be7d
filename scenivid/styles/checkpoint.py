"""Saves and strictly loads PyTorch modules as safetensors files with a model card. Nothing is unpickled."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path
from typing import Any

import torch
from safetensors.torch import save
from torch import Tensor, nn
from torch.overrides import TorchFunctionMode

from scenivid.errors import CheckpointError, ConfigError
from scenivid.machine.atomic import write_file
from scenivid.styles.card import ModelCard as ModelCard
from scenivid.styles.card import card_metadata, open_safetensors
from scenivid.styles.card import read_card as read_card
from scenivid.styles.families import families, family_of
from scenivid.styles.translator.discriminators import PatchDiscriminator, PatchParams

# Largest numbers of channels and layers, and longest list, in a card's parameters.
_MAX_CHANNELS = 4096
_MAX_LAYERS = 256
_MAX_LIST_LENGTH = 64

_MAX_SIZE_RATIO = 20
"""If a card implies this many times more weights than its file has, check the shapes before allocating."""
_FIXED_LAYERS = 20
"""Layers that a network is assumed to have in addition to those that its card counts."""
_MAX_NAMES = 3

Build = Callable[[Mapping[str, Any]], nn.Module]
"""Builds the untrained network from the `params` of a card."""


def architectures() -> dict[str, Build]:
    """Map each `architecture` that a model card can name to the function that builds its network."""
    known: dict[str, Build] = {name: partial(_network, name) for name in families()}
    return known | {"patch_discriminator": lambda params: PatchDiscriminator(PatchParams(**params))}


def _network(architecture: str, params: Mapping[str, Any]) -> nn.Module:
    build = family_of(architecture).network
    if build is None:
        raise CheckpointError(f"{architecture!r} models have no PyTorch module")
    return build(params)


def save_checkpoint(
    path: Path | str, module: nn.Module, card: ModelCard, dtype: torch.dtype | None = None
) -> None:
    """Write the weights of `module` and its model card to a file, atomically.

    Args:
        path: Ends in .safetensors. Its folder is created if necessary.
        dtype: The dtype in which floating-point tensors are stored; None keeps the module's. float16 halves
            the file's size.

    Raises:
        OutputError: The file can't be written.
    """
    tensors = {
        key: value.detach().to("cpu", dtype if value.is_floating_point() else None).contiguous().clone()
        for key, value in module.state_dict().items()
    }
    write_tensors(Path(path), tensors, card)


def write_tensors(path: Path, tensors: Mapping[str, Tensor], card: ModelCard) -> None:
    """Write tensors and a model card to a safetensors file, atomically and without converting dtypes."""
    write_file(path, save(dict(tensors), metadata=card_metadata(card)))


def load_checkpoint(path: Path | str, build: Build | None = None) -> tuple[nn.Module, ModelCard]:
    """Build the network a card names and load its weights, strictly; float32, eval mode, on the CPU.

    Args:
        build: Builds the network, for architectures that aren't in `architectures()`.

    Raises:
        CheckpointError: As `read_card`, or the weights don't fit the architecture; the message says how.
    """
    path = Path(path)
    card = read_card(path)
    module = _build(path, card, build)
    load_strictly(module, read_tensors(path), str(path))
    return module.eval(), card


def read_tensors(path: Path) -> dict[str, Tensor]:
    """Read every tensor of a safetensors file onto the CPU; raises CheckpointError if it can't be read."""
    with open_safetensors(path, "pt") as file:
        return {key: file.get_tensor(key) for key in file.keys()}  # noqa: SIM118 (not a dict)


def load_strictly(module: nn.Module, tensors: Mapping[str, Tensor], source: str) -> None:
    """Copy `tensors` into `module`; raise a CheckpointError that names any missing or mismatched ones."""
    expected = module.state_dict()
    shapes = {key: list(value.shape) for key, value in tensors.items()}
    _check_shapes(expected, shapes, source, type(module).__name__)
    filters = [key for key in expected if key.endswith(".filt")]
    if changed := [key for key in filters if not torch.allclose(expected[key].cpu(), tensors[key].float())]:
        raise CheckpointError(f"{source} was trained with other blur filters ({_abbreviate(changed)})")
    if not all(bool(torch.isfinite(value).all()) for value in tensors.values() if value.is_floating_point()):
        raise CheckpointError(
            f"{source} contains NaN or infinite weights; it was saved from a failed training run"
        )
    module.load_state_dict(dict(tensors))


def _check_shapes(
    expected: Mapping[str, Tensor], tensors: Mapping[str, list[int]], source: str, kind: str
) -> None:
    shapes = [
        f"{key} is {tensors[key]}, expected {list(expected[key].shape)}"
        for key in expected
        if key in tensors and tensors[key] != list(expected[key].shape)
    ]
    problems = [
        f"{len(keys)} {what} ({_abbreviate(keys)})"
        for what, keys in (
            ("missing", [key for key in expected if key not in tensors]),
            ("unexpected", [key for key in tensors if key not in expected]),
            ("with a different shape", shapes),
        )
        if keys
    ]
    if problems:
        raise CheckpointError(f"{source} doesn't fit {kind}: tensors " + ", ".join(problems))


def _build(path: Path, card: ModelCard, build: Build | None) -> nn.Module:
    if build is None:
        known = architectures()
        if card.architecture not in known:
            names = ", ".join(sorted(known))
            raise CheckpointError(
                f"{path} contains a {card.architecture!r} network; expected one of: {names}"
            )
        build = known[card.architecture]
    bad_parameters = f"{path}: bad parameters for {card.architecture!r}"
    implausible = [
        name
        for name, value in card.params.items()
        if not _is_plausible(value, _MAX_LAYERS if _counts_layers(name) else _MAX_CHANNELS)
    ]
    if implausible or len(card.params) > _MAX_LIST_LENGTH:
        raise CheckpointError(f"{bad_parameters}: implausible values for {_abbreviate(implausible)}")
    try:
        with open_safetensors(path, "pt") as file:
            shapes = {key: list(file.get_slice(key).get_shape()) for key in file.keys()}  # noqa: SIM118
        if _estimate_weight_count(card.params) > _MAX_SIZE_RATIO * sum(map(math.prod, shapes.values())):
            with torch.device("meta"), _SkipNormalInit():  # allocates no memory
                meta_module = build(card.params)
            _check_shapes(meta_module.state_dict(), shapes, str(path), type(meta_module).__name__)
        return build(card.params)
    except (TypeError, ValueError, OverflowError, RuntimeError, ConfigError) as exc:
        raise CheckpointError(f"{bad_parameters}: {exc}") from exc


class _SkipNormalInit(TorchFunctionMode):
    """Skips `Tensor.normal_`, for which meta tensors would import torch's compiler, which takes seconds."""

    def __torch_function__(
        self, function: Any, types: Any, args: Any = (), kwargs: Mapping[str, Any] | None = None
    ) -> Any:
        return args[0] if function is Tensor.normal_ else function(*args, **(kwargs or {}))


def _counts_layers(name: str) -> bool:
    """Whether a parameter counts layers rather than channels."""
    return any(word in name for word in ("block", "layer", "dilation"))


def _estimate_weight_count(params: Mapping[str, Any]) -> float:
    numbers = {
        name: [item for item in (value if isinstance(value, list | tuple) else [value]) if _is_number(item)]
        for name, value in params.items()
    }
    layers = _FIXED_LAYERS + sum(sum(items) for name, items in numbers.items() if _counts_layers(name))
    widths = [item for name, items in numbers.items() if not _counts_layers(name) for item in items]
    return 9 * float(2 * max(widths, default=64)) ** 2 * layers


def _is_number(value: Any) -> bool:
    return isinstance(value, int | float) and not isinstance(value, bool)


def _is_plausible(value: Any, limit: int, depth: int = 0) -> bool:
    """Whether a card's parameter is small enough to build a network with; real ones are far smaller."""
    if isinstance(value, bool | str) or value is None:
        return True
    if isinstance(value, int | float):
        return abs(value) <= limit  # false for nan
    if not isinstance(value, Mapping | list | tuple) or len(value) > _MAX_LIST_LENGTH or depth > 3:
        return False
    items = value.values() if isinstance(value, Mapping) else value
    return all(_is_plausible(item, limit, depth + 1) for item in items)


def _abbreviate(names: list[str]) -> str:
    listed = ", ".join(names[:_MAX_NAMES])
    return listed if len(names) <= _MAX_NAMES else f"{listed}, …"
