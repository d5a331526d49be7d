"""Train and calibrate the person colour model on one thread. Repeating the command resumes it.

    PYTHONPATH=train python -m person_colours.train DATA --out runs/person_colours [--set KEY=VALUE]

DATA holds the files that training.csv and calibration.csv name. The heads of test.csv are never read.
"""

from __future__ import annotations

import argparse
import copy
import logging
import sys
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
import torch
from torch import Tensor
from torch.nn import functional

from person_colours.calibration import calibrate
from person_colours.heads import read_heads
from person_colours.samples import HeadSamples
from scenivid.errors import ScenividError
from scenivid.imaging.geometry import Array
from scenivid.perception.efficientnet import EfficientNetLite0, load_efficientnet
from scenivid.perception.faces.colours import ENCODER_STAGES, Hair, normalise, predict
from scenivid.styles.card import ModelCard
from scenivid.training.recipe import RunSettings, load_recipe
from scenivid.training.run.log import grid
from scenivid.training.run.loop import train
from scenivid.training.run.program import Stateful, update_ema, warmup_then_cosine
from scenivid.training.segmenter.network import EncoderDecoder

NAME = "person_colours"
_INPUTS = 112 + 3  # the encoder's channels, and RGB
_WIDTH = 128
_MEAN_TONE = 4.5  # where the estimate starts
_GRADIENT_NORM = 2.0
_CALIBRATION_VIEWS = 6  # samples of each calibration head


@dataclass(frozen=True)
class Recipe:
    """The defaults trained the built-in weights."""

    run: RunSettings = RunSettings(steps=2000, checkpoint_minutes=2, log_every=100, tensorboard=False)
    batch: int = 24
    learning_rate: float = 3e-3
    """Of the layers after the encoder."""
    encoder_rate: float = 4e-3
    """Of the encoder, relative to each layer's RMS weight."""
    frozen: tuple[str, ...] = ("stem", "block0", "block1")
    """Encoder layers whose names begin like this aren't trained, which saves a third of a step."""
    mixup: float = 0.4
    """The parameter of mixup's beta distribution (Zhang et al. 2018). Blends stand in for more dark heads."""
    warmup: int = 40
    average: float = 0.99
    """The decay of the moving average of the weights, which is what is exported."""


class ColourNetwork(EncoderDecoder):
    """`colours.predict` with trainable weights."""

    def __init__(self, backbone: EfficientNetLite0) -> None:
        shapes = {
            "features": (_INPUTS, _WIDTH, 1),
            "skin_attention": (_WIDTH, 1, 1),
            "hair_attention": (_WIDTH, 1, 1),
            "skin": (_WIDTH, 2, 1),
            "hair": (_WIDTH, len(Hair), 1),
        }
        super().__init__(backbone, shapes, ["features"], ENCODER_STAGES)
        with torch.no_grad():
            self.decoder.get_parameter("skin.bias")[0] = _MEAN_TONE

    def forward(self, images: Tensor) -> tuple[Tensor, Tensor]:
        """The results of `predict`, [N, 2] and [N, 10]."""
        skin, hair = predict(self, images.contiguous(memory_format=torch.channels_last))
        return skin.flatten(1), hair.flatten(1)


class ColourProgram:
    """The network, optimiser and training step, which the shared training loop runs."""

    def __init__(self, recipe: Recipe, samples: HeadSamples, backbone: EfficientNetLite0) -> None:
        self._recipe = recipe
        self._samples = samples
        torch.manual_seed(recipe.run.seed)
        self.net = ColourNetwork(backbone)
        self.average = copy.deepcopy(self.net).eval().requires_grad_(False)
        decoder = [*self.net.decoder.parameters(), *self.net.norms.parameters()]
        groups = [{"params": decoder, "peak": recipe.learning_rate}]
        for name, layer in self.net.encoder.items():
            layer.requires_grad_(not name.startswith(recipe.frozen))
            rms = float(layer.get_parameter("weight").detach().square().mean().sqrt())
            groups.append({"params": list(layer.parameters()), "peak": recipe.encoder_rate * rms})
        self.optimizer = torch.optim.Adam(groups, betas=(0.9, 0.99))

    def state(self) -> Mapping[str, Stateful]:
        return {"net": self.net, "average": self.average, "optimizer": self.optimizer}

    def step(self, index: int) -> Mapping[str, Tensor | float]:
        recipe = self._recipe
        for group in self.optimizer.param_groups:
            group["lr"] = group["peak"] * warmup_then_cosine(index, recipe.run.steps, recipe.warmup)
        images, tones, hair_classes = self._batch(index)
        skin, hair = self.net(images)
        errors = skin[:, 0] - tones
        # The margin is the scale of a Laplace distribution. It must not weigh the tone's own loss, or the
        # network would give up on the difficult heads.
        losses = {
            "tone": functional.smooth_l1_loss(skin[:, 0], tones),
            "margin": (errors.detach().abs() * torch.exp(-skin[:, 1]) + skin[:, 1]).mean(),
            "hair": functional.cross_entropy(hair, hair_classes),
        }
        self.optimizer.zero_grad()
        torch.stack(list(losses.values())).sum().backward()  # type: ignore[no-untyped-call]
        torch.nn.utils.clip_grad_norm_(self.net.parameters(), _GRADIENT_NORM)
        self.optimizer.step()
        update_ema(self.average, self.net, min(recipe.average, index / (index + 1)))
        return {name: loss.detach() for name, loss in losses.items()}

    def samples(self) -> Tensor:
        """The inputs of the first step."""
        return grid(((self._batch(0)[0] + 1) / 2).split(8))

    def _batch(self, index: int) -> list[Tensor]:
        """Inputs, tones and the probabilities of the hair classes."""
        recipe = self._recipe
        rng = np.random.default_rng([recipe.run.seed, index])
        chosen = self._samples.choose(recipe.batch, rng)
        heads = [self._samples.heads[one] for one in chosen]
        parts = (
            as_input([self._samples.film(one, rng) for one in chosen]),
            torch.tensor([float(head.tone) for head in heads]),
            torch.tensor([[float(head.hair == hair) for hair in Hair] for head in heads]),
        )
        shares = torch.from_numpy(rng.beta(recipe.mixup, recipe.mixup, recipe.batch)).float()
        return [part.lerp(part.roll(1, 0), shares.view(-1, *[1] * (part.ndim - 1))) for part in parts]


def as_input(crops: list[Array]) -> Tensor:
    """The network's input for crops in 0..1."""
    return torch.from_numpy(np.stack([normalise(crop) for crop in crops]))


@torch.no_grad()
def export(trained: ColourNetwork, samples: HeadSamples, path: Path, recipe: str) -> None:
    """Calibrate a copy of the network on these heads, by changing its last layer, and write it."""
    net = copy.deepcopy(trained)
    rng = np.random.default_rng(0)
    views = [[samples.film(one, rng) for _ in range(_CALIBRATION_VIEWS)] for one in range(len(samples.heads))]
    tones, log_margins = torch.cat([net(as_input(crops))[0] for crops in views]).numpy().T
    labels = np.repeat([head.tone for head in samples.heads], _CALIBRATION_VIEWS)
    fit = calibrate(tones, np.exp(log_margins), labels)
    weight, bias = net.decoder["skin"].parameters()
    weight[0] *= fit.slope
    bias[0] = bias[0] * fit.slope + fit.offset
    bias[1] += np.log(fit.margin_factor)
    card = ModelCard(
        name=NAME,
        architecture=NAME,
        description="Skin and hair colour in good light, from a head: a fine-tuned EfficientNet-Lite0.",
        licence="Apache-2.0",
        recipe=recipe,
    )
    net.export(path, card)
    print(f"Wrote {path} with {fit}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("--out", type=Path, default=Path("runs") / NAME)
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="change the Recipe")
    args = parser.parse_args()
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    torch.set_num_threads(1)
    cv2.setNumThreads(1)
    recipe = load_recipe(Recipe, None, args.set)
    calibration = HeadSamples(read_heads("calibration"), args.data)
    program = ColourProgram(recipe, HeadSamples(read_heads("training"), args.data), load_efficientnet())

    def write(step: int) -> None:
        description = f"python -m person_colours.train, {step} steps of {recipe.batch} samples"
        export(program.average, calibration, args.out / f"{NAME}.safetensors", description)

    train(program, recipe, args.out, recipe.run, export=write)


if __name__ == "__main__":
    try:
        main()
    except ScenividError as error:
        sys.exit(str(error))
