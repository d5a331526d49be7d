"""Train the scene model's decoder for the eyes and noses of pets, on one thread.

    PYTHONPATH=train python -m pets.train DATA --out runs/pet_features

Repeating the command resumes it. After a change of the labels or the views, delete their folders in OUT.
"""

from __future__ import annotations

import argparse
import logging
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
import torch
from people.teachers import fast_precision
from pytorch_optimizer import SOAP
from scene.compiled import CompiledScene
from scene.train import TrainableDecoder
from torch import Tensor, nn
from torch.nn import functional

from pets.labels import KINDS, list_photographs
from pets.views import Views
from scenivid.machine.atomic import atomic_write
from scenivid.perception.scene_encoder import load_encoder
from scenivid.perception.scene_layers import PET_PREFIX, encode
from scenivid.perception.scene_model import PET_WEIGHTS
from scenivid.styles.card import ModelCard
from scenivid.training.recipe import RunSettings
from scenivid.training.run.loop import train
from scenivid.training.run.program import Stateful, set_learning_rate, warmup_then_cosine


@dataclass(frozen=True)
class Recipe:
    """Settings of the training."""

    run: RunSettings = RunSettings(steps=1800, checkpoint_minutes=1, log_every=100, tensorboard=False)
    close_views: int = 4400
    wide_views: int = 900
    close_batch: int = 24
    wide_batch: int = 5
    width: int = 40
    cell_width: int = 16
    learning_rate: float = 4e-3
    warmup: int = 50
    dropout: float = 0.1
    """Of the features' channels."""
    wide_weight: float = 2.0
    """Of the features in wide views. A false one costs only a close-up, but a missed one is never drawn."""


class PetProgram:
    """The decoder, its optimiser, the stored views and the training step, which the shared loop runs."""

    def __init__(self, recipe: Recipe, close: np.ndarray, wide: np.ndarray) -> None:
        torch.manual_seed(recipe.run.seed)
        self._recipe = recipe
        self._close = close
        self._wide = wide
        self.net = TrainableDecoder(close["features"].shape[-1], recipe.width, recipe.cell_width, len(KINDS))
        self._optimizer = SOAP(
            self.net.parameters(),
            betas=(0.9, 0.99),
            weight_decay=0.05,
            precondition_frequency=50,
        )

    def state(self) -> Mapping[str, Stateful]:
        return {"net": self.net, "optimizer": self._optimizer}

    def step(self, index: int) -> Mapping[str, Tensor | float]:
        recipe = self._recipe
        factor = warmup_then_cosine(index, recipe.run.steps, recipe.warmup)
        set_learning_rate(self._optimizer, recipe.learning_rate * factor)
        rng = np.random.default_rng([recipe.run.seed, index])
        close = self._loss(rng, self._close, recipe.close_batch, 1.0)
        wide = self._loss(rng, self._wide, recipe.wide_batch, recipe.wide_weight)
        self._optimizer.zero_grad()
        (close + wide).backward()
        nn.utils.clip_grad_norm_(self.net.parameters(), 1.0)
        self._optimizer.step()
        return {"loss": close.detach(), "wide": wide.detach()}

    def samples(self) -> None:
        """The views' images aren't stored."""

    def _loss(self, rng: np.random.Generator, views: np.ndarray, count: int, weight: float) -> Tensor:
        batch = views[rng.integers(len(views), size=count)]
        features, label = (torch.from_numpy(batch[name].copy()).float() for name in ("features", "label"))
        is_kept = rng.random((count, 1, 1, features.shape[-1])) >= self._recipe.dropout
        features *= torch.from_numpy(is_kept) / (1 - self._recipe.dropout)
        with fast_precision():
            logits = self.net(features.permute(0, 3, 1, 2))
        target, unclear = (label.permute(0, 3, 1, 2) / 255).split(len(KINDS), 1)
        return functional.binary_cross_entropy_with_logits(
            logits.float(), target, weight=1 - unclear, pos_weight=torch.tensor(weight)
        )


def store_views(
    compose: Callable[[np.random.Generator], tuple[np.ndarray, np.ndarray]], count: int, path: Path
) -> np.ndarray:
    """Records of `features` and `label`, which are computed unless the file exists."""
    if not path.exists():
        encoder = CompiledScene(encode, load_encoder(download=True), allow_bf16=True)
        records = []
        for index in range(count):
            rgb, label = compose(np.random.default_rng([count, index]))
            features = np.float16(encoder(rgb / np.float32(255)).transpose(1, 2, 0))
            records.append((features, label))
        fields = [("features", np.float16, features.shape), ("label", np.uint8, label.shape)]
        path.parent.mkdir(parents=True, exist_ok=True)
        with atomic_write(path) as part, part.open("wb") as file:
            np.save(file, np.array(records, fields))
    return np.load(path, mmap_mode="r")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path, help="folder with the photographs that the model card lists")
    parser.add_argument("--out", type=Path, default=Path("runs") / PET_WEIGHTS.stem)
    args = parser.parse_args()
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    torch.set_num_threads(1)
    torch.set_flush_denormal(True)
    cv2.setNumThreads(1)
    recipe = Recipe()
    views = Views([one for one in list_photographs(args.data) if not one.is_held_out], args.data, args.out)
    close = store_views(views.compose_close, recipe.close_views, args.out / "features" / "close.npy")
    wide = store_views(views.compose_wide, recipe.wide_views, args.out / "features" / "wide.npy")
    program = PetProgram(recipe, close, wide)

    def export(step: int) -> None:
        card = ModelCard(
            name=PET_WEIGHTS.stem,
            architecture=PET_WEIGHTS.stem,
            description="The scene model's decoder for the eyes and noses of pets.",
            licence="Apache-2.0",
            recipe=f"python -m pets.train, {step} steps",
        )
        program.net.export(args.out / PET_WEIGHTS.name, card, PET_PREFIX)

    train(program, recipe, args.out / "decoder", recipe.run, export=export)


if __name__ == "__main__":
    main()
