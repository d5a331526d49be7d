"""Train the scene model's decoder for the sky, on one thread.

    PYTHONPATH=train python -m sky.decoder.train DATA --out runs/sky_decoder

Repeating the command resumes it. After a change of the views, delete the folder `composites` in OUT.
"""

from __future__ import annotations

import argparse
import logging
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
import torch
from people.teachers import fast_precision
from pytorch_optimizer import SOAP
from scene.train import TrainableDecoder
from torch import Tensor, nn
from torch.nn import functional

from scenivid.perception.scene_layers import SKY_PREFIX
from scenivid.perception.scene_model import SKY_WEIGHTS
from scenivid.styles.card import ModelCard
from scenivid.training.recipe import RunSettings
from scenivid.training.run.loop import train
from scenivid.training.run.program import Stateful, set_learning_rate, warmup_then_cosine
from sky.decoder.features import store_features
from sky.decoder.photos import Photograph, list_photographs
from sky.decoder.views import UNKNOWN, Composer, View, has_sky, view_whole

Sample = tuple[np.ndarray, np.ndarray]
"""The features of a view, and its label."""


@dataclass(frozen=True)
class Recipe:
    """Settings of the training."""

    run: RunSettings = RunSettings(steps=1400, checkpoint_minutes=1, log_every=100, tensorboard=False)
    composites: int = 1800
    """Each takes 0.7 MB on disk."""
    batch: int = 12
    width: int = 48
    cell_width: int = 12
    learning_rate: float = 4e-3
    warmup: int = 50
    dropout: float = 0.1
    """Of the features' channels."""
    positive_weights: tuple[float, float] = (1.0, 3.0)
    """Of the sky, and of what stands in it. The latter is rare, and a false one only keeps a filmed cloud."""


class SkyProgram:
    """The decoder, its optimiser, the stored views and the training step, which the shared loop runs."""

    def __init__(self, recipe: Recipe, samples: Sequence[Sample]) -> None:
        torch.manual_seed(recipe.run.seed)
        self._recipe = recipe
        self._samples = samples
        features, label = samples[0]
        self.net = TrainableDecoder(features.shape[-1], recipe.width, recipe.cell_width, label.shape[-1])
        self._optimizer = SOAP(
            self.net.parameters(),
            betas=(0.9, 0.99),
            weight_decay=0.05,
            precondition_frequency=50,
            max_precondition_dim=256,
        )

    def state(self) -> Mapping[str, Stateful]:
        return {"net": self.net, "optimizer": self._optimizer}

    def step(self, index: int) -> Mapping[str, Tensor | float]:
        recipe = self._recipe
        factor = warmup_then_cosine(index, recipe.run.steps, recipe.warmup)
        set_learning_rate(self._optimizer, recipe.learning_rate * factor)
        features, label = self._batch(np.random.default_rng([recipe.run.seed, index]))
        with fast_precision():
            logits = self.net(features).permute(0, 2, 3, 1)
        loss = functional.binary_cross_entropy_with_logits(
            logits.float(),
            (label == 1).float(),
            weight=(label != UNKNOWN).float(),
            pos_weight=torch.tensor(recipe.positive_weights),
        )
        self._optimizer.zero_grad()
        loss.backward()
        nn.utils.clip_grad_norm_(self.net.parameters(), 1.0)
        self._optimizer.step()
        return {"loss": loss.detach()}

    def samples(self) -> None:
        """The views' images aren't stored."""

    def _batch(self, rng: np.random.Generator) -> tuple[Tensor, Tensor]:
        recipe = self._recipe
        picks = [self._samples[index] for index in rng.integers(len(self._samples), size=recipe.batch)]
        features, label = (torch.from_numpy(np.stack(field)) for field in zip(*picks, strict=True))
        is_kept = rng.random((recipe.batch, 1, 1, features.shape[-1])) >= recipe.dropout
        dropped = features.float().mul_(torch.from_numpy(is_kept) / (1 - recipe.dropout))
        return dropped.permute(0, 3, 1, 2), label


def read_samples(photographs: Sequence[Photograph], composites: int, out: Path) -> Iterator[Sample]:
    """The photographs in which the segmenter sees a sky, and then the composites."""

    def read(view: View, path: Path) -> Sample:
        if not path.exists():
            store_features(view.rgba[..., :3], path)
        return np.load(path), view.label()

    for photograph in filter(has_sky, photographs):
        yield read(view_whole(photograph), out / "features" / f"{photograph.name}.npy")
    compose = Composer(photographs)
    for index in range(composites):
        yield read(compose(np.random.default_rng(index)), out / "composites" / f"{index}.npy")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path, help="folder with `everyday` and `boxed`, as the model card says")
    parser.add_argument("--out", type=Path, default=Path("runs") / SKY_WEIGHTS.stem)
    args = parser.parse_args()
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    torch.set_num_threads(1)
    torch.set_flush_denormal(True)
    cv2.setNumThreads(1)
    recipe = Recipe()
    photographs = [one for one in list_photographs(args.data, args.out) if not one.is_held_out]
    program = SkyProgram(recipe, list(read_samples(photographs, recipe.composites, args.out)))

    def export(step: int) -> None:
        card = ModelCard(
            name=SKY_WEIGHTS.stem,
            architecture=SKY_WEIGHTS.stem,
            description="The scene model's decoder for the sky, and for what stands in it.",
            licence="Apache-2.0",
            recipe=f"python -m sky.decoder.train, {step} steps",
        )
        program.net.export(args.out / SKY_WEIGHTS.name, card, SKY_PREFIX)

    train(program, recipe, args.out / "decoder", recipe.run, export=export)


if __name__ == "__main__":
    main()
