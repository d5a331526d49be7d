"""Train the overlay matte on synthetic captions, on one thread. Repeating the command resumes it.

PYTHONPATH=train python -m overlays.train DATA --out runs/overlay_matte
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
from torch import Tensor, nn
from torch.nn import functional
from torch.nn.utils.fusion import fuse_conv_bn_eval

from overlays.glyphs import require_fonts
from overlays.print_head import PrintHead
from overlays.samples import Photographs, View, compose_batch
from scenivid.perception.overlay_layers import LEVELS, find_overlays
from scenivid.perception.overlays import WEIGHTS
from scenivid.perception.segmenter_tensors import TensorOperations
from scenivid.styles.checkpoint import ModelCard, write_tensors
from scenivid.training.recipe import RunSettings
from scenivid.training.run.log import grid
from scenivid.training.run.loop import train
from scenivid.training.run.program import Stateful, constant_then_linear


@dataclass(frozen=True)
class Recipe:
    """Settings of the matte's training."""

    run: RunSettings = RunSettings(steps=84_000, checkpoint_minutes=2, log_every=200, tensorboard=False)
    widths: tuple[int, ...] = (16, 16, 24, 48, 64)
    """Channels at strides 2 to 32. OpenVINO computes them in blocks of 8."""
    batch: int = 8
    learning_rate: float = 4e-3
    warmup: int = 60
    hard_views: int = 600
    """How many of the latest views with false detections are kept."""
    hard_per_batch: int = 3
    """How many of those are shown again in each batch, with other overlays."""
    overlay_weight: float = 2.0
    """Of the most important pixels of an overlay in the loss."""
    margin_weight: float = 0.3
    """Of the pixels next to an overlay, where a mistake does little harm."""


_DETAIL_WIDTH = 8
"""Channels of the decoder at stride 2."""
_MARGIN_PX = 2
_AWAY_PX = 10
_CONFIDENT = 0.7
_HARD_FROM_PX = 12
"""A view is hard if this many pixels away from its overlays are confidently detected."""


class TrainableMatte(nn.Module, TensorOperations):
    """The layers of `find_overlays`. Batch normalisation follows the 3×3 convolutions from stride 4 on."""

    def __init__(self, widths: tuple[int, ...]) -> None:
        super().__init__()
        self._widths = widths
        shapes = {"stem": (3, widths[0], 3), "lateral": (widths[0], _DETAIL_WIDTH, 1)}
        for stride, finer, width in zip(LEVELS, widths, widths[1:], strict=False):
            shapes[f"down{stride}"] = finer, width, 3
            shapes[f"encode{stride}"] = width, width, 3
            shapes[f"reduce{stride}"] = width, _DETAIL_WIDTH if stride == LEVELS[0] else finer, 1
            if stride != LEVELS[-1]:
                shapes[f"decode{stride}"] = width, width, 3
        shapes["logits"] = _DETAIL_WIDTH, 4, 3
        self.layers = nn.ModuleDict({name: nn.Conv2d(*shape) for name, shape in shapes.items()})
        normalised = [name for name in shapes if name.startswith(("down", "encode", "decode"))]
        self.norms = nn.ModuleDict(
            {name: nn.BatchNorm2d(shapes[name][1], momentum=0.02) for name in normalised}
        )
        nn.init.constant_(self.layers["logits"].bias, -2)
        self.to(memory_format=torch.channels_last)

    def forward(self, rgb: Tensor) -> Tensor:
        """Map uint8 RGB, [N, H, W, 3], to logits, [N, H, W]."""
        blocks, _ = find_overlays(self, rgb.permute(0, 3, 1, 2) / 127.5 - 1)
        return functional.pixel_shuffle(blocks, 2)[:, 0]

    def convolve(self, name: str, x: Tensor, stride: int = 1) -> Tensor:
        layer = self.layers[name]
        padding = layer.kernel_size[0] // 2
        # A dilation leaves a pointwise kernel unchanged, but makes torch choose oneDNN, which is faster.
        x = functional.conv2d(x, layer.weight, layer.bias, stride, padding, 1 if padding else 2)
        return self.norms[name](x) if name in self.norms else x

    def export(self, path: Path, card: ModelCard) -> None:
        """Write the weights as float16, with the batch normalisation folded in, and an untrained head."""
        stored = PrintHead(self._widths).quantize()
        self.eval()
        for name, layer in self.layers.items():
            folded = fuse_conv_bn_eval(layer, self.norms[name]) if name in self.norms else layer
            stored[f"{name}.weight"] = folded.weight.detach().contiguous().half()
            stored[f"{name}.bias"] = folded.bias.detach().half()
        self.train()
        write_tensors(path, stored, card)


class HardViews(nn.Module):
    """A ring buffer of the views in which the network found overlays that aren't there."""

    def __init__(self, capacity: int) -> None:
        super().__init__()
        self.views = nn.Buffer(torch.zeros(capacity, len(View._fields), dtype=torch.float64))
        self.count = nn.Buffer(torch.tensor(0))

    def add(self, view: View) -> None:
        self.views[self.count % len(self.views)] = torch.tensor(view)
        self.count += 1

    def pick(self, count: int, rng: np.random.Generator) -> list[View]:
        """Random views; none while there are fewer than `count`."""
        if self.count < count:
            return []
        rows = self.views[rng.integers(min(int(self.count), len(self.views)), size=count)].tolist()
        return [View(int(photograph), *rest) for photograph, *rest in rows]


class MatteProgram:
    """The network, its optimiser, the data and the training step, which the shared training loop runs."""

    def __init__(self, recipe: Recipe, photographs: Photographs) -> None:
        torch.manual_seed(recipe.run.seed)
        self.net = TrainableMatte(recipe.widths)
        self._recipe, self._photographs = recipe, photographs
        self._hard = HardViews(recipe.hard_views)
        self._optimizer = SOAP(
            self.net.parameters(), betas=(0.9, 0.99), weight_decay=0.01, precondition_frequency=40
        )

    def state(self) -> Mapping[str, Stateful]:
        return {"net": self.net, "optimizer": self._optimizer, "hard": self._hard}

    def step(self, index: int) -> Mapping[str, Tensor | float]:
        recipe = self._recipe
        factor = min((index + 1) / recipe.warmup, constant_then_linear(index, recipe.run.steps, 0.2))
        for group in self._optimizer.param_groups:
            group["lr"] = recipe.learning_rate * factor
        rng = np.random.default_rng([recipe.run.seed, index])
        repeated = self._hard.pick(recipe.hard_per_batch, rng)
        fresh = [self._photographs.pick_view(rng) for _ in range(recipe.batch - len(repeated))]
        rgb, labels, importance = compose_batch(self._photographs, fresh + repeated, rng)
        near = _dilate(labels, _MARGIN_PX)
        label, logits = torch.from_numpy(labels), self.net(torch.from_numpy(rgb))
        weight = (
            1
            - near
            + recipe.margin_weight * (near - label)
            + recipe.overlay_weight * torch.from_numpy(importance)
        )
        entropy = functional.binary_cross_entropy_with_logits(logits, label, weight)
        probability = logits.sigmoid()
        # Dice's coefficient of each sample gives small print as much weight as a large box.
        found, total = ((weight * one).sum((1, 2)) for one in (probability * label, probability + label))
        dice = ((2 * found + 200) / (total + 200)).mean()
        self._optimizer.zero_grad()
        (entropy + 0.5 * (1 - dice)).backward()
        nn.utils.clip_grad_norm_(self.net.parameters(), 1.0)
        self._optimizer.step()
        detected = logits.detach() > 0
        false_px = ((probability > _CONFIDENT) & (_dilate(labels, _AWAY_PX) == 0)).sum((1, 2))
        for view, count in zip(fresh, false_px, strict=False):
            if count >= _HARD_FROM_PX:
                self._hard.add(view)
        recall = importance[detected.numpy()].sum() / max(importance.sum(), 1)
        return {
            "entropy": entropy,
            "dice": dice,
            "recall": float(recall),
            "false_px": false_px.float().mean(),
        }

    @torch.no_grad()
    def samples(self) -> Tensor:
        """Return an image grid with rows of inputs, labels and predictions."""
        rng = np.random.default_rng(self._recipe.run.seed)
        views = [self._photographs.pick_view(rng) for _ in range(self._recipe.batch)]
        rgb, label, _ = map(torch.from_numpy, compose_batch(self._photographs, views, rng))
        probability = self.net.eval()(rgb).sigmoid()
        self.net.train()
        planes = (one[:, None].expand(-1, 3, -1, -1) for one in (label, probability))
        return grid([rgb.permute(0, 3, 1, 2) / 255, *planes])


def describe(recipe: str) -> ModelCard:
    """The card of weights that were trained in this way."""
    return ModelCard(
        name=WEIGHTS.stem,
        architecture=WEIGHTS.stem,
        description="The mattes of burnt-in captions, emoji and logos, and of print: a small U-Net.",
        licence="Apache-2.0",
        recipe=recipe,
    )


def _dilate(labels: np.ndarray, radius: int) -> Tensor:
    kernel = np.ones((2 * radius + 1,) * 2, np.uint8)
    return torch.from_numpy(np.stack([cv2.dilate(one, kernel) for one in labels]))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path, help="folder with the photographs that the model card lists")
    parser.add_argument("--out", type=Path, default=Path("runs") / WEIGHTS.stem)
    parser.add_argument("--steps", type=int, default=Recipe.run.steps)
    args = parser.parse_args()
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    torch.set_num_threads(1)
    torch.set_flush_denormal(True)
    cv2.setNumThreads(1)
    require_fonts()
    recipe = Recipe(run=replace(Recipe.run, steps=args.steps))
    program = MatteProgram(recipe, Photographs(args.data))

    def export(step: int) -> None:
        card = describe(f"python -m overlays.train, {step} steps of {recipe.batch} samples")
        program.net.export(args.out / WEIGHTS.name, card)

    train(program, recipe, args.out, recipe.run, export=export)


if __name__ == "__main__":
    main()
