"""Trains a `HeadNetwork`. The colour model and the accessory model share this."""

from __future__ import annotations

import copy
from abc import ABC, abstractmethod
from collections.abc import Mapping
from dataclasses import dataclass

import numpy as np
import torch
from torch import Tensor

from scenivid.perception.faces.head_network import ENCODER_STAGES, predict
from scenivid.similarity.efficientnet import EfficientNetLite0
from scenivid.training.recipe import RunSettings
from scenivid.training.run.log import grid
from scenivid.training.run.program import Stateful, update_ema, warmup_then_cosine
from scenivid.training.segmenter.network import EncoderDecoder

_INPUTS = 112 + 3  # the encoder's channels, and RGB
_WIDTH = 128
_GRADIENT_NORM = 2.0


@dataclass(frozen=True)
class Recipe:
    """The defaults trained the built-in colour model."""

    run: RunSettings = RunSettings(steps=2000, checkpoint_minutes=2, log_every=100, tensorboard=False)
    batch: int = 24
    learning_rate: float = 3e-3
    """Of the layers after the encoder."""
    encoder_rate: float = 4e-3
    """Of the encoder, relative to each layer's RMS weight."""
    frozen: tuple[str, ...] = ("stem", "block0", "block1")
    """Encoder layers whose names contain one of these aren't trained, which saves a third of a step."""
    mixup: float = 0.4
    """The parameter of mixup's beta distribution (Zhang et al. 2018). Blends stand in for more dark heads."""
    warmup: int = 40
    average: float = 0.99
    """The decay of the moving average of the weights, which is what is exported."""


class TrainableHeadNetwork(EncoderDecoder):
    """`predict` with trainable weights. `outputs` has the length of each."""

    def __init__(self, backbone: EfficientNetLite0, outputs: Mapping[str, int]) -> None:
        shapes = {"features": (_INPUTS, _WIDTH, 1)}
        shapes |= {f"{name}_attention": (_WIDTH, 1, 1) for name in outputs}
        shapes |= {name: (_WIDTH, length, 1) for name, length in outputs.items()}
        super().__init__(backbone, shapes, ["features"], ENCODER_STAGES)
        self._outputs = list(outputs)

    def forward(self, images: Tensor) -> list[Tensor]:
        """Each output, [N, length]."""
        return [
            one.flatten(1)
            for one in predict(self, images.contiguous(memory_format=torch.channels_last), self._outputs)
        ]


class HeadProgram(ABC):
    """The network, optimiser and training step, which the shared training loop runs."""

    def __init__(self, recipe: Recipe, net: TrainableHeadNetwork) -> None:
        self._recipe = recipe
        self.net = net
        self.average = copy.deepcopy(self.net).eval().requires_grad_(False)
        decoder = [*self.net.decoder.parameters(), *self.net.norms.parameters()]
        groups = [{"params": decoder, "peak": recipe.learning_rate}]
        for name, layer in self.net.encoder.items():
            layer.requires_grad_(not any(part in name for part in recipe.frozen))
            rms = float(layer.get_parameter("weight").detach().square().mean().sqrt())
            groups.append({"params": list(layer.parameters()), "peak": recipe.encoder_rate * rms})
        self.optimizer = torch.optim.Adam(groups, betas=(0.9, 0.99))

    def state(self) -> Mapping[str, Stateful]:
        return {"net": self.net, "average": self.average, "optimizer": self.optimizer}

    def step(self, index: int) -> Mapping[str, Tensor | float]:
        recipe = self._recipe
        for group in self.optimizer.param_groups:
            group["lr"] = group["peak"] * warmup_then_cosine(index, recipe.run.steps, recipe.warmup)
        losses = self._compute_losses(*self._batch(index))
        self.optimizer.zero_grad()
        torch.stack(list(losses.values())).sum().backward()  # type: ignore[no-untyped-call]
        torch.nn.utils.clip_grad_norm_(self.net.parameters(), _GRADIENT_NORM)
        self.optimizer.step()
        update_ema(self.average, self.net, min(recipe.average, index / (index + 1)))
        return {name: loss.detach() for name, loss in losses.items()}

    def samples(self) -> Tensor:
        """The inputs of the first step."""
        return grid(torch.split((self._batch(0)[0] + 1) / 2, 8))

    def _batch(self, index: int) -> list[Tensor]:
        recipe = self._recipe
        rng = np.random.default_rng([recipe.run.seed, index])
        parts = self._draw(rng)
        shares = torch.from_numpy(rng.beta(recipe.mixup, recipe.mixup, recipe.batch)).float()
        return [part.lerp(part.roll(1, 0), shares.view(-1, *[1] * (part.ndim - 1))) for part in parts]

    @abstractmethod
    def _draw(self, rng: np.random.Generator) -> tuple[Tensor, ...]:
        """A batch of inputs, and their targets in a form that mixup can blend."""

    @abstractmethod
    def _compute_losses(self, images: Tensor, *targets: Tensor) -> dict[str, Tensor]:
        """The terms of the loss by name."""
