"""Label the photographs, store DINOv2's features, and train the scene model's decoder, on one thread.

    PYTHONPATH=train python -m scene.train DATA --out runs/scene_model

Repeating the command resumes it. After a change of the labels or the views, delete their folders in OUT.
"""

from __future__ import annotations

import argparse
import logging
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
import torch
from people.teachers import fast_precision
from pytorch_optimizer import SOAP
from torch import Tensor, nn
from torch.nn import functional

from scene.compiled import CompiledScene
from scene.labels import allowed_classes
from scene.views import SHARD, Views, shard_paths, write_shards
from scenivid.perception.scene_encoder import load_encoder
from scenivid.perception.scene_layers import CELLS, MIXERS, decode, encode
from scenivid.perception.scene_model import WEIGHTS, SceneClass
from scenivid.perception.scene_tensors import DecoderTensors
from scenivid.styles.card import ModelCard
from scenivid.styles.checkpoint import write_tensors
from scenivid.training.recipe import RunSettings
from scenivid.training.run.loop import train
from scenivid.training.run.program import Stateful, set_learning_rate, warmup_then_cosine
from scenivid.training.segmenter.run import segmentation_loss


@dataclass(frozen=True)
class Recipe:
    """Settings of the decoder's training."""

    run: RunSettings = RunSettings(steps=2400, checkpoint_minutes=1, log_every=100, tensorboard=False)
    views: int = 4500
    """Each takes 0.9 MB on disk."""
    disguised_views: int = 1100
    """Further ones, of tops that look like skin."""
    gesture_views: int = 1600
    """Further ones, of held things with motion blur."""
    width: int = 128
    cell_width: int = 24
    """Channels after the pixel shuffle."""
    batch: int = 12
    learning_rate: float = 3e-3
    warmup: int = 50
    dropout: float = 0.1
    """Of the features' channels."""
    class_weights: tuple[float, ...] = (0.7, 1.5, 1.5, 1.0, 1.0, 1.5)


class TrainableDecoder(nn.Module, DecoderTensors):
    """The layers of `decode`."""

    def __init__(self, features: int, width: int, cell_width: int, outputs: int = len(SceneClass)) -> None:
        super().__init__()
        self.layers = nn.ModuleDict({"reduce": nn.Conv2d(features, width, 1)})
        for name in MIXERS:
            self.layers[f"{name}_depthwise"] = nn.Conv2d(width, width, 3, padding=1, groups=width)
            self.layers[f"{name}_expand"] = nn.Conv2d(width, width, 1)
            self.layers[f"{name}_project"] = nn.Conv2d(width, width, 1)
        self.layers["cells"] = nn.Conv2d(width, cell_width * CELLS**2, 1)
        self.layers["logits"] = nn.Conv2d(cell_width, outputs, 3, padding=1)
        self.to(memory_format=torch.channels_last)

    def forward(self, features: Tensor) -> Tensor:
        return decode(self, features)

    def convolve(self, name: str, x: Tensor, stride: int = 1) -> Tensor:
        return self.layers[name](x)

    def export(self, path: Path, card: ModelCard, prefix: str = "") -> None:
        """Write the weights as int8 with a scale for each output channel, and the biases as float16."""
        stored = {}
        for name, layer in self.layers.items():
            weight = layer.weight.detach().contiguous()
            scale = weight.abs().amax((1, 2, 3), keepdim=True) / 127
            stored[f"{prefix}{name}.weight"] = (weight / scale).round().to(torch.int8).contiguous()
            stored[f"{prefix}{name}.scale"] = scale.contiguous()
            stored[f"{prefix}{name}.bias"] = layer.bias.detach().half()
        write_tensors(path, stored, card)


class DecoderProgram:
    """The decoder, its optimiser, the stored views and the training step, which the shared loop runs."""

    def __init__(self, recipe: Recipe, shards: list[Path]) -> None:
        torch.manual_seed(recipe.run.seed)
        self._recipe = recipe
        self._shards = [np.load(path, mmap_mode="r") for path in shards]
        self.net = TrainableDecoder(self._shards[0]["features"].shape[-1], recipe.width, recipe.cell_width)
        self._optimizer = SOAP(
            self.net.parameters(), betas=(0.9, 0.99), weight_decay=0.05, precondition_frequency=50
        )

    def state(self) -> Mapping[str, Stateful]:
        return {"net": self.net, "optimizer": self._optimizer}

    def step(self, index: int) -> Mapping[str, Tensor | float]:
        recipe = self._recipe
        factor = warmup_then_cosine(index, recipe.run.steps, recipe.warmup)
        set_learning_rate(self._optimizer, recipe.learning_rate * factor)
        features, allowed = self._batch(np.random.default_rng([recipe.run.seed, index]))
        with fast_precision():
            logits = self.net(features)
        logits = functional.interpolate(logits.float(), allowed.shape[1:3], mode="bilinear")
        loss, iou = segmentation_loss(
            logits[:, 1:] - logits[:, :1], allowed, torch.tensor(recipe.class_weights)
        )
        self._optimizer.zero_grad()
        loss.backward()
        nn.utils.clip_grad_norm_(self.net.parameters(), 1.0)
        self._optimizer.step()
        return {"loss": loss.detach(), "iou": iou.detach()}

    def samples(self) -> None:
        """The views' images aren't stored."""

    def _batch(self, rng: np.random.Generator) -> tuple[Tensor, Tensor]:
        recipe = self._recipe
        picks = rng.integers((len(self._shards), SHARD), size=(recipe.batch, 2))
        features, labels = (
            np.stack([self._shards[shard][field][row] for shard, row in picks])
            for field in ("features", "label")
        )
        is_kept = rng.random((recipe.batch, 1, 1, features.shape[-1])) >= recipe.dropout
        dropped = torch.from_numpy(features).float().mul_(torch.from_numpy(is_kept) / (1 - recipe.dropout))
        return dropped.permute(0, 3, 1, 2), torch.from_numpy(allowed_classes(labels)).float()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path, help="folder with the photographs that the model card lists")
    parser.add_argument("--out", type=Path, default=Path("runs") / WEIGHTS.stem)
    args = parser.parse_args()
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    torch.set_num_threads(1)
    torch.set_flush_denormal(True)
    cv2.setNumThreads(1)
    recipe = Recipe()
    seed = recipe.run.seed
    ordinary = shard_paths(args.out, recipe.views, seed)
    disguised = shard_paths(args.out, recipe.disguised_views, seed + 1)
    gestures = shard_paths(args.out, recipe.gesture_views, seed + 2)
    shards = ordinary + disguised + gestures
    if not all(path.exists() for path in shards):
        views = Views(args.data, args.out)
        encoder = CompiledScene(encode, load_encoder(download=True), allow_bf16=True)
        write_shards(views.compose, encoder, ordinary, seed)
        write_shards(views.compose_disguised, encoder, disguised, seed + 1)
        write_shards(views.compose_gesture, encoder, gestures, seed + 2)
    program = DecoderProgram(recipe, shards + disguised)  # those count twice

    def export(step: int) -> None:
        card = ModelCard(
            name=WEIGHTS.stem,
            architecture=WEIGHTS.stem,
            description="The decoder of the scene model, for the features of DINOv2-small.",
            licence="Apache-2.0",
            recipe=f"python -m scene.train, {step} steps of {recipe.batch} views",
        )
        program.net.export(args.out / WEIGHTS.name, card)

    train(program, recipe, args.out / "decoder", recipe.run, export=export)


if __name__ == "__main__":
    main()
