"""Train and calibrate the person colour model on one thread. Repeating the command resumes it.

    PYTHONPATH=train python -m person_colours.train DATA --out runs/person_colours [--set KEY=VALUE]

DATA holds the files that training.csv and calibration.csv name. The heads of test.csv are never read.
"""

from __future__ import annotations

import argparse
import copy
import logging
import sys
from pathlib import Path

import cv2
import numpy as np
import torch
from torch import Tensor
from torch.nn import functional

from person_colours.calibration import calibrate
from person_colours.heads import read_heads
from person_colours.network import HeadProgram, Recipe, TrainableHeadNetwork
from person_colours.samples import HeadSamples
from scenivid.errors import ScenividError
from scenivid.imaging.geometry import Array
from scenivid.perception.faces.colours import OUTPUTS, Hair, normalise
from scenivid.similarity.efficientnet import EfficientNetLite0, load_efficientnet
from scenivid.styles.card import ModelCard
from scenivid.training.recipe import load_recipe
from scenivid.training.run.loop import train

NAME = "person_colours"
_MEAN_TONE = 4.5  # where the estimate starts
_CALIBRATION_VIEWS = 6  # samples of each calibration head


class ColourNetwork(TrainableHeadNetwork):
    """The colour model with trainable weights."""

    def __init__(self, backbone: EfficientNetLite0) -> None:
        super().__init__(backbone, OUTPUTS)
        with torch.no_grad():
            self.decoder.get_parameter("skin.bias")[0] = _MEAN_TONE


class ColourProgram(HeadProgram):
    """Its targets are the tones, and the probabilities of the hair classes."""

    def __init__(self, recipe: Recipe, samples: HeadSamples, backbone: EfficientNetLite0) -> None:
        torch.manual_seed(recipe.run.seed)
        super().__init__(recipe, ColourNetwork(backbone))
        self._samples = samples

    def _compute_losses(self, images: Tensor, *targets: Tensor) -> dict[str, Tensor]:
        tones, hair_classes = targets
        skin, hair = self.net(images)
        errors = skin[:, 0] - tones
        # The margin is the scale of a Laplace distribution. It must not weigh the tone's own loss, or the
        # network would give up on the difficult heads.
        return {
            "tone": functional.smooth_l1_loss(skin[:, 0], tones),
            "margin": (errors.detach().abs() * torch.exp(-skin[:, 1]) + skin[:, 1]).mean(),
            "hair": functional.cross_entropy(hair, hair_classes),
        }

    def _draw(self, rng: np.random.Generator) -> tuple[Tensor, ...]:
        chosen = self._samples.choose(self._recipe.batch, rng)
        heads = [self._samples.heads[one] for one in chosen]
        return (
            as_input([self._samples.film(one, rng) for one in chosen]),
            torch.tensor([float(head.tone) for head in heads]),
            torch.tensor([[float(head.hair == hair) for hair in Hair] for head in heads]),
        )


def as_input(crops: list[Array]) -> Tensor:
    """The network's input for crops in 0..1."""
    return torch.from_numpy(np.stack([normalise(crop) for crop in crops]))


@torch.no_grad()
def export(trained: TrainableHeadNetwork, samples: HeadSamples, path: Path, recipe: str) -> None:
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
