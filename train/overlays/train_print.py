"""Train the overlay network's head for print, on one thread. Repeating the command resumes it.

PYTHONPATH=train python -m overlays.train_print DATA --labels runs/print_labels.jsonl --out runs/print

The other weights are copied unchanged, so their features are computed once. Those take 2.4 GB of memory.
"""

from __future__ import annotations

import argparse
import logging
from collections.abc import Mapping
from dataclasses import dataclass, replace
from pathlib import Path

import cv2
import numpy as np
import torch
from pytorch_optimizer import SOAP
from safetensors.torch import load_file
from torch import Tensor
from torch.nn import functional

from overlays import train as matte
from overlays.glyphs import require_fonts
from overlays.print_head import PrintHead
from overlays.print_labels import read_labels
from overlays.print_samples import PrintPhotographs
from overlays.samples import finish_batch
from scenivid.perception.overlay_layers import PRINT_STRIDE, find_overlays
from scenivid.perception.overlays import WEIGHTS
from scenivid.perception.segmenter_tensors import CudaNetwork
from scenivid.styles.checkpoint import write_tensors
from scenivid.training.recipe import RunSettings
from scenivid.training.run.log import grid
from scenivid.training.run.loop import train
from scenivid.training.run.program import Stateful, constant_then_linear

_Samples = tuple[Tensor, Tensor, Tensor]
"""The two features of `find_print`, and the labels, [N, H/8, W/8]."""
_STRIP = 8
"""Samples that are compressed together."""


@dataclass(frozen=True)
class Recipe:
    """Settings of the head's training."""

    run: RunSettings = RunSettings(steps=10_000, checkpoint_minutes=2, log_every=250, tensorboard=False)
    samples: int = 24_000
    batch: int = 32
    learning_rate: float = 1e-2
    warmup: int = 60
    print_weight: float = 2.0
    """Of the pixels of a line in the loss. A wrong detection does less harm than a missed one."""


@torch.no_grad()
def extract_samples(photographs: PrintPhotographs, weights: Path, count: int, seed: int) -> _Samples:
    """Compose about `count` samples, and run the matte with these weights on them."""
    network, strips = CudaNetwork(weights, "cpu"), -(-count // _STRIP)
    samples: list[Tensor] = []
    for index in range(strips):
        rng = np.random.default_rng([seed, index])
        rgb, labels, _ = finish_batch([photographs.compose(rng) for _ in range(_STRIP)], rng)
        with torch.autocast("cpu", torch.bfloat16):
            _, features = find_overlays(network, torch.from_numpy(rgb).permute(0, 3, 1, 2) / 127.5 - 1)
        shares = functional.avg_pool2d(torch.from_numpy(labels), PRINT_STRIDE)
        parts = *(one.permute(0, 2, 3, 1) for one in features), shares
        samples = samples or [one.new_empty((strips, *one.shape)) for one in parts]
        for whole, part in zip(samples, parts, strict=True):
            whole[index] = part
    fine, coarse, shares = (one.flatten(0, 1) for one in samples)
    return fine.permute(0, 3, 1, 2), coarse.permute(0, 3, 1, 2), shares


class PrintProgram:
    """The head, its optimiser, the data and the training step, which the shared training loop runs."""

    def __init__(self, recipe: Recipe, samples: _Samples) -> None:
        torch.manual_seed(recipe.run.seed)
        self.head = PrintHead(matte.Recipe.widths)
        self._recipe, self._samples = recipe, samples
        self._optimizer = SOAP(
            self.head.parameters(), betas=(0.9, 0.99), weight_decay=0.01, precondition_frequency=40
        )

    def state(self) -> Mapping[str, Stateful]:
        return {"head": self.head, "optimizer": self._optimizer}

    def step(self, index: int) -> Mapping[str, Tensor | float]:
        recipe = self._recipe
        factor = min((index + 1) / recipe.warmup, constant_then_linear(index, recipe.run.steps, 0.2))
        for group in self._optimizer.param_groups:
            group["lr"] = recipe.learning_rate * factor
        logits, label = self._predict(index)
        weight = 1 + (recipe.print_weight - 1) * label
        entropy = functional.binary_cross_entropy_with_logits(logits, label, weight)
        self._optimizer.zero_grad()
        entropy.backward()
        self._optimizer.step()
        detected = logits.detach() > 0
        found = label[detected].sum()
        return {
            "entropy": entropy,
            "recall": found / label.sum().clamp(1),
            "precision": found / detected.sum().clamp(1),
        }

    @torch.no_grad()
    def samples(self) -> Tensor:
        """Return an image grid with rows of labels and predictions."""
        logits, label = self._predict(0)
        return grid([one[:, None].expand(-1, 3, -1, -1) for one in (label, logits.sigmoid())])

    def export(self, weights: Path, path: Path, recipe: str) -> None:
        """Write the matte's `weights` with this head."""
        write_tensors(path, load_file(weights) | self.head.quantize(), matte.describe(recipe))

    def _predict(self, index: int) -> tuple[Tensor, Tensor]:
        """The logits and the labels of a step's batch."""
        rng = np.random.default_rng([self._recipe.run.seed, index])
        chosen = torch.from_numpy(rng.integers(len(self._samples[0]), size=self._recipe.batch))
        fine, coarse, label = (one[chosen] for one in self._samples)
        with torch.autocast("cpu", torch.bfloat16):
            return self.head(fine, coarse).float(), label


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path, help="folder with the photographs that the model card lists")
    parser.add_argument("--labels", type=Path, required=True, help="the result of overlays.print_labels")
    parser.add_argument("--matte", type=Path, default=WEIGHTS, help="the result of overlays.train")
    parser.add_argument("--out", type=Path, default=Path("runs/print"))
    parser.add_argument("--steps", type=int, default=Recipe.run.steps)
    args = parser.parse_args()
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    torch.set_num_threads(1)
    torch.set_flush_denormal(True)
    cv2.setNumThreads(1)
    require_fonts()
    recipe = Recipe(run=replace(Recipe.run, steps=args.steps))
    photographs = PrintPhotographs(args.data, read_labels(args.labels))
    program = PrintProgram(recipe, extract_samples(photographs, args.matte, recipe.samples, recipe.run.seed))

    def export(step: int) -> None:
        described = f"python -m overlays.train, then overlays.train_print for {step} steps"
        program.export(args.matte, args.out / WEIGHTS.name, described)

    train(program, recipe, args.out, recipe.run, export=export)


if __name__ == "__main__":
    main()
