"""PyTorch modules as stylizers: [0, 1] in, [0, 1] out, whole or in tiles."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from importlib.util import find_spec
from typing import Any

import torch
from torch import Tensor

from scenivid.errors import ConfigError
from scenivid.imaging.ink import DEFAULT_INK, apply_ink
from scenivid.machine.cores import Threads, use_threads
from scenivid.machine.devices import choose_dtype
from scenivid.pixels import pad, unpad
from scenivid.styles.card import DEFAULT_INFERENCE_SIZE, MIN_MODEL_STRENGTH, ModelCard
from scenivid.styles.converted import OpenVinoModule
from scenivid.styles.families import family_of
from scenivid.styles.interface import StyleState as StyleState
from scenivid.styles.interface import Stylizer as Stylizer
from scenivid.styles.interface import TensorAdapter, UpscalingStylizer, precision_name
from scenivid.styles.tiling import run_tiled


@dataclass(eq=False)
class LiteStylizer(Stylizer):
    """A convolutional network without state, whose tiles join exactly."""

    card: ModelCard
    network: Any
    """A module with the attributes `multiple` and `radius`. If `params.line` is true, it gives a line field;
    if `params.dial` is, `at(strength)` returns a weaker copy."""
    dtype: torch.dtype
    strength: float = 1.0
    run: Callable[[Tensor], Tensor] | None = None
    """The network in another engine: whole frames of one size, [1, 3, H, W], on the CPU."""
    upscale_to: tuple[int, int] | None = None
    """Height and width to which frames are enlarged first."""

    engine, stateless = "torch", True

    def __post_init__(self) -> None:
        self.multiple, self.radius = self.network.multiple, self.network.radius
        self.paint_size, self.precision = (
            self.card.paint or DEFAULT_INFERENCE_SIZE,
            precision_name(self.dtype),
        )
        self.bytes_per_pixel = 200.0 * self.dtype.itemsize  # measured: 320 in bf16, 670 in fp32
        if _has_feature(self.network, "line"):
            self.ink = DEFAULT_INK if self.card.ink is None else self.card.ink

    def for_size(
        self,
        size: tuple[int, int],
        threads: Threads,
        tile: int | None = None,
        device: torch.device | str = "cpu",
        engine: str = "auto",
    ) -> Stylizer:
        """Whole frames on the CPU go through OpenVINO's conversion of the module, where that is installed."""
        in_torch = engine == "torch" or (engine != "openvino" and find_spec("openvino") is None)
        if in_torch or tile is not None or str(device) != "cpu":
            return TensorAdapter(self, tile, device)
        rows, columns = (-(-side // self.multiple) * self.multiple for side in size)
        with use_threads(threads):
            run = OpenVinoModule(self.network, (rows, columns), threads, self.dtype)
        return TensorAdapter(replace(self, run=run), None, engine="openvino")

    @torch.inference_mode()
    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: StyleState | None, tile: int | None
    ) -> tuple[Tensor, StyleState | None]:
        if self.upscale_to is not None:
            return UpscalingStylizer(replace(self, upscale_to=None), self.upscale_to).translate(
                image, cuts, state, tile
            )
        padded, padding = pad(image, self.multiple)
        if self.run is not None and tile is None:
            return unpad(torch.cat([self.run(frame) for frame in torch.split(padded, 1)]), padding), None
        padded = padded.contiguous(memory_format=torch.channels_last)
        if tile is not None:
            styled = run_tiled(self._run, padded, tile, self.network.radius, self.multiple)
        else:
            styled = self._run(padded)
        return unpad(styled, padding), None

    def _run(self, image: Tensor) -> Tensor:
        if (
            image.device.type == "cpu"
        ):  # one after the other: as fast, less memory, and batch size can't matter
            return torch.cat([self.network(frame) for frame in torch.split(image, 1)])
        result: Tensor = self.network(image)
        return result


def stylize_images(style: Stylizer, pictures: Tensor) -> Tensor:
    """Single pictures, [N, 3, H, W], as a style shows them, lines and all."""
    painted, _ = style.translate(pictures, [True] * len(pictures), None, None)
    return apply_ink(painted, style.ink)


def make_stylizer(
    network: Any,
    card: ModelCard,
    device: torch.device,
    precision: str,
    smoothing: float,
    strength: float = 1.0,
) -> Stylizer:
    """Move a trained network to its device and precision and wrap it.

    Args:
        strength: 0..1, for networks with a dial, which paint at no less than `MIN_MODEL_STRENGTH`; the others paint at
            full strength. `blend_for` gives the blend that does the rest.

    Raises:
        ConfigError: The network isn't a style, the precision doesn't suit the device, or no such strength.
    """
    if not 0 <= strength <= 1:
        raise ConfigError(f"strength must be in [0, 1], got {strength}")
    dtype, wrap = choose_dtype(precision, device), family_of(card.architecture).stylizer
    if wrap is None and not hasattr(network, "radius"):
        raise ConfigError(f"{card.name!r} is a {card.architecture} network, not a style")
    painted_at = 1.0
    if _has_feature(network, "dial"):
        painted_at = max(strength, MIN_MODEL_STRENGTH)
        network = network.with_strength(painted_at)
    network = network.eval().requires_grad_(False).to(device, dtype)
    network = network.to(memory_format=torch.channels_last)
    if wrap is None:
        return LiteStylizer(card, network, dtype, painted_at)
    stylizer = wrap(card, network, dtype, smoothing)
    stylizer.strength = painted_at
    return stylizer


def blend_for(stylizer: Stylizer, strength: float) -> float:
    """Share of the stylised frame in the blend with the source that reaches `strength`, beyond what a dial
    did."""
    return min(strength / stylizer.strength, 1.0)


def _has_feature(network: Any, feature: str) -> bool:
    return bool(getattr(getattr(network, "params", None), feature, False))
