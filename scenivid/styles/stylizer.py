"""Wraps PyTorch modules as stylizers, which run on whole frames or in tiles, in PyTorch or in OpenVINO."""

from __future__ import annotations

import copy
import warnings
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from importlib.util import find_spec
from typing import Any, Self, cast

import torch
from torch import Tensor, nn

from scenivid.anime.drawing.steps import draw_images
from scenivid.errors import ConfigError
from scenivid.imaging.ink import DEFAULT_INK, apply_ink
from scenivid.machine.cores import Threads, use_threads
from scenivid.machine.devices import choose_dtype
from scenivid.machine.openvino_import import Inference, core, cpu_settings, import_openvino
from scenivid.perception.segmenter import require_openvino
from scenivid.pixels import pad, unpad
from scenivid.styles.card import DEFAULT_INFERENCE_SIZE, MIN_MODEL_STRENGTH, ModelCard
from scenivid.styles.families import family_of
from scenivid.styles.interface import StyleState as StyleState
from scenivid.styles.interface import Stylizer as Stylizer
from scenivid.styles.interface import TensorAdapter, precision_name
from scenivid.styles.tiling import round_up, run_tiled


class ParametricNetwork(nn.Module):
    """A network whose strength is set by its `params` alone, so that its weights never change."""

    params: Any
    """A frozen dataclass with `with_strength`; it is the constructor's only argument."""

    def with_strength(self, strength: float) -> Self:
        """Return a copy whose effect is scaled by `strength`."""
        weaker = type(self)(self.params.with_strength(strength)).to(next(self.parameters()))
        weaker.load_state_dict(self.state_dict())
        return weaker.train(self.training)


@dataclass(eq=False)
class ConvolutionalStylizer(Stylizer):
    """A stateless convolutional network. Tiled inference gives the same result as the whole frame."""

    card: ModelCard
    network: Any
    """A module with the attributes `multiple` and `radius`. If `params.line` is true, it outputs an outline
    map. If `params.dial` is true, it has a strength control: `with_strength` returns a weaker copy."""
    dtype: torch.dtype
    strength: float = 1.0
    run: Callable[[Tensor], Tensor] | None = None
    """The network compiled in another engine, for whole frames of one size, [1, 3, H, W], on the CPU."""

    engine, stateless = "torch", True

    def __post_init__(self) -> None:
        self.multiple, self.radius = self.network.multiple, self.network.radius
        self.paint_size = self.card.inference_size or DEFAULT_INFERENCE_SIZE
        self.precision = precision_name(self.dtype)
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
        """For whole frames on the CPU, convert the module to OpenVINO if that is installed."""
        in_torch = engine == "torch" or (engine != "openvino" and find_spec("openvino") is None)
        if in_torch or tile is not None or str(device) != "cpu":
            return TensorAdapter(self, tile, device)
        rows, columns = (round_up(side, self.multiple) for side in size)
        with use_threads(threads):
            run = convert_to_openvino(self.network, (rows, columns), threads, self.dtype)
        return TensorAdapter(replace(self, run=run), None, engine="openvino")

    @torch.inference_mode()
    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: StyleState | None, tile: int | None
    ) -> tuple[Tensor, StyleState | None]:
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
        # One frame at a time is as fast on a CPU, needs less memory, and is independent of the batch size.
        if image.device.type == "cpu":
            return torch.cat([self.network(frame) for frame in torch.split(image, 1)])
        result: Tensor = self.network(image)
        return result


def convert_to_openvino(
    network: nn.Module, size: tuple[int, int], threads: Threads, dtype: torch.dtype
) -> Callable[[Tensor], Tensor]:
    """Convert a module to a thread-safe function from [1, 3, H, W] of one size to float32 [1, C, H, W]."""
    require_openvino("--engine openvino")
    openvino = import_openvino()
    module = copy.deepcopy(network).float().eval()
    with warnings.catch_warnings(), torch.inference_mode():
        warnings.simplefilter("ignore")  # the tracer warns about values that it treats as constants
        example = torch.rand(1, 3, 64, 64)
        module(example)  # fills caches of constants: the tracer runs it twice and compares the graphs
        model = openvino.convert_model(module, example_input=example)
    model.reshape([1, 3, *size])
    infer = Inference(core().compile_model(model, "CPU", cpu_settings(dtype == torch.bfloat16, threads)))
    return lambda image: torch.from_numpy(infer(image[0].numpy())[0].copy())[None]


def stylize_images(style: Stylizer, images: Tensor) -> Tensor:
    """Stylize independent images, [N, 3, H, W], with the model's flat colours and its default ink."""

    def translate(rgb: Tensor) -> Tensor:
        return style.translate(rgb, [True] * len(rgb), None, None)[0].float()

    return apply_ink(
        cast(Tensor, draw_images(translate, images, style.card.flats * style.strength)), style.ink
    )


def make_stylizer(
    network: Any,
    card: ModelCard,
    device: torch.device,
    precision: str,
    smoothing: float,
    strength: float = 1.0,
) -> Stylizer:
    """Move a trained network to its device and precision, and wrap it as a stylizer.

    Args:
        strength: 0..1. Only networks with a strength control apply it, down to `MIN_MODEL_STRENGTH`. The
            caller blends with the source for the rest.

    Raises:
        ConfigError: The network isn't a style, the precision doesn't suit the device, or `strength` is
            invalid.
    """
    if not 0 <= strength <= 1:
        raise ConfigError(f"strength must be in [0, 1], got {strength}")
    dtype, wrap = choose_dtype(precision, device), family_of(card.architecture).stylizer
    if wrap is None and not hasattr(network, "radius"):
        raise ConfigError(f"{card.name!r} is a {card.architecture} network, not a style")
    model_strength = 1.0
    if _has_feature(network, "dial"):
        model_strength = max(strength, MIN_MODEL_STRENGTH)
        network = network.with_strength(model_strength)
    network = network.eval().requires_grad_(False).to(device, dtype)
    network = network.to(memory_format=torch.channels_last)
    if wrap is None:
        return ConvolutionalStylizer(card, network, dtype, model_strength)
    stylizer = wrap(card, network, dtype, smoothing)
    stylizer.strength = model_strength
    return stylizer


def _has_feature(network: Any, feature: str) -> bool:
    return bool(getattr(getattr(network, "params", None), feature, False))
