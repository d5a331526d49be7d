"""`scenivid train segmenter`: fine-tune EfficientNet-Lite0 with a small decoder on labelled images."""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from itertools import chain
from pathlib import Path
from typing import Literal

import torch
from pytorch_optimizer import SOAP
from torch import Tensor
from torch.nn import functional
from torch.utils.data import default_collate

from scenivid.errors import CheckpointError, ConfigError
from scenivid.perception.segmenter import read_weights
from scenivid.perception.segmenter_network import STRIDE
from scenivid.perception.segmenter_tensors import log_probabilities
from scenivid.similarity.efficientnet import load_efficientnet
from scenivid.styles.checkpoint import ModelCard
from scenivid.training.data.datasets import BatchStream
from scenivid.training.recipe import RunSettings, changeable, reducible
from scenivid.training.run.acceleration import MixedPrecision, Precision, compile_if
from scenivid.training.run.distributed import World, open_world
from scenivid.training.run.log import grid
from scenivid.training.run.loop import Progress, train
from scenivid.training.run.program import Stateful, constant_then_linear
from scenivid.training.segmenter.network import SegmenterNetwork
from scenivid.training.segmenter.samples import UNKNOWN, Augmentation, LabelledFolder, SegmentationSamples

_log = logging.getLogger(__name__)
_LEAST_LOG = -30.0
"""Of a probability. Smaller ones would give subnormal gradients, which are slow."""
_LARGEST_GRADIENT = 2.0
"""The norm to which gradients are clipped."""


@dataclass(frozen=True)
class Recipe:
    """Settings of one segmenter's training."""

    program: Literal["segmenter"] = "segmenter"
    run: RunSettings = RunSettings()
    name: str = "segmenter"
    """The weights are written to NAME.safetensors."""
    classes: tuple[str, ...] = ("background", "foreground")
    """Names of the label numbers 0, 1, ...; the first is the background."""
    unions: tuple[tuple[str, ...], ...] = ()
    """The label numbers after the classes. A pixel with such a label may be any of the classes listed."""
    weights: tuple[float, ...] = ()
    """Weight of each class's pixels in the loss; none = equal."""
    presence: tuple[str, ...] = ()
    """Classes whose presence in the whole image the network also predicts; none = all but the background."""
    presence_weight: float = 0.05
    """Weight of that prediction in the loss."""
    sources: tuple[LabelledFolder, ...] = (LabelledFolder(),)
    augment: Augmentation = Augmentation()
    sizes: tuple[tuple[int, ...], ...] = ((224, 224),)
    """Heights and widths of the samples, multiples of 32, taken in turns."""
    widths: tuple[int, ...] = (64, 48, 32, 16, 8)
    """The decoder's channels at strides 32, 16, 8, 4 and 2."""
    batch: int = reducible(8)
    learning_rate: float = 4e-3
    """Learning rate of the decoder."""
    encoder_rate: float = 4e-3
    """Learning rate of the encoder, relative to each layer's RMS weight, which batch norm folding changes."""
    frozen: tuple[str, ...] = ("stem", "block0", "block1")
    """Encoder layers whose names contain one of these aren't trained. The default saves a third of a step."""
    warmup: int = 60
    precision: Precision = changeable("fp32")
    compile: bool = changeable(False)
    """Whether to use torch.compile."""
    workers: int = changeable(0)
    start_from: Path | None = None
    """Exported weights to fine-tune. The recipe may add classes and decoder channels."""

    def __post_init__(self) -> None:
        named = [*self.presence, *self.augment.darken, *self.augment.recolour]
        named += chain(*self.unions, *(source.focus for source in self.sources))
        named += chain(*(one.classes + one.like for one in self.augment.camouflage))
        if unknown := sorted(set(named) - set(self.classes)):
            raise ConfigError(
                f"unknown class {', '.join(unknown)}; the classes are {', '.join(self.classes)}"
            )
        if len(self.classes) < 2 or len(self.weights) not in (0, len(self.classes)):
            raise ConfigError("give at least two classes, and either no weights or one for each class")
        if self.classes[0] in self.presence or self.presence_weight < 0:
            raise ConfigError("presence can't list the background, and presence_weight can't be negative")
        sides = [side for size in self.sizes for side in size]
        if {len(size) for size in self.sizes} != {2} or any(side < 64 or side % STRIDE for side in sides):
            raise ConfigError(f"sizes must list [height, width] in multiples of {STRIDE}, from 64")
        if len(self.widths) != 5 or min(self.widths) < 1:
            raise ConfigError("widths must be five numbers of channels")
        pastes = any(source.paste for source in self.sources)
        if not self.sources or (pastes and self.augment.backdrops is None):
            raise ConfigError("give at least one source, and augment.backdrops if a source has paste")
        heights = {height for height, _ in self.sizes}
        if unserved := [one for one in heights if not any(source.serves(one) for source in self.sources)]:
            raise ConfigError(
                f"no source provides samples of height {unserved[0]}: add it to a source's heights"
            )
        if not self.name or Path(self.name).name != self.name:
            raise ConfigError(f"name must be a file name without a folder, got {self.name!r}")


def run(
    recipe: Recipe,
    out: Path,
    *,
    minutes: float | None = None,
    dry_run: bool = False,
    progress: Callable[[Progress], None] | None = None,
) -> Path:
    """Train or resume, and write `out`/NAME.safetensors, which `perception.segmenter.Segmenter` runs.

    Raises:
        DataError: a folder has no labelled images, or a label doesn't fit its image or the classes.
    """
    world = open_world()
    program = SegmenterProgram(recipe, world)
    parameters = sum(parameter.numel() for parameter in program.net.parameters())
    images = sum(len(files) for files in program.data.files.values())
    _log.info(
        "%s: %s parameters, %d images, %d steps", recipe.name, f"{parameters:,}", images, recipe.run.steps
    )
    weights = out / f"{recipe.name}.safetensors"
    if dry_run:
        program.samples()
        return weights

    def export(step: int) -> None:
        card = ModelCard(
            name=recipe.name,
            architecture="segmenter",
            description=f"Segmentation into {', '.join(recipe.classes)}: a fine-tuned EfficientNet-Lite0.",
            licence="Apache-2.0",
            recipe=f"scenivid train segmenter, {step} steps of {recipe.batch} samples",
        )
        program.net.export(weights, card)

    train(program, recipe, out, recipe.run, minutes=minutes, progress=progress, world=world, export=export)
    return weights


class SegmenterProgram:
    """The segmenter's network, optimiser, data and training step, which the shared training loop runs."""

    def __init__(self, recipe: Recipe, world: World) -> None:
        self.recipe, self.world = recipe, world
        labels = [*((name,) for name in recipe.classes), *recipe.unions]
        sizes = [(height, width) for height, width in recipe.sizes]
        self.data = SegmentationSamples(
            recipe.sources,
            recipe.augment,
            recipe.classes,
            len(labels),
            sizes,
            recipe.batch,
            recipe.run.seed,
            recipe.unions,
        )
        self._stream = BatchStream({"sample": self.data}, recipe.batch, recipe.workers, world)
        allowed = torch.ones(UNKNOWN + 1, len(recipe.classes))
        for number, names in enumerate(labels):
            allowed[number] = torch.tensor([name in names for name in recipe.classes])
        self._allowed = allowed.to(world.device)
        others = [name not in (recipe.presence or recipe.classes[1:]) for name in recipe.classes]
        self._counts_as_present = 1 - self._allowed[:, others].amax(1)
        self._weights = torch.tensor(recipe.weights or [1.0] * len(recipe.classes), device=world.device)

        torch.manual_seed(recipe.run.seed)
        self.net = SegmenterNetwork(load_efficientnet(), len(recipe.classes), recipe.widths).to(world.device)
        if recipe.start_from is not None:
            try:
                self.net.start_from(read_weights(recipe.start_from))
            except (CheckpointError, KeyError, ValueError) as exc:
                raise ConfigError(
                    f"start_from must name a segmenter's weights that fit the recipe, not {recipe.start_from}"
                ) from exc
        decoder = [*self.net.decoder.parameters(), *self.net.norms.parameters()]
        groups = [{"params": decoder, "peak": recipe.learning_rate, "weight_decay": 0.02}]
        for name, layer in self.net.encoder.items():
            if any(part in name for part in recipe.frozen):
                layer.requires_grad_(False)
                continue
            rms = float(layer.get_parameter("weight").detach().square().mean().sqrt())
            groups.append({"params": list(layer.parameters()), "peak": recipe.encoder_rate * rms})
        # Preconditioning the long sides of the encoder's matrices would cost more than the backward pass.
        self.optimizer = SOAP(
            groups, betas=(0.9, 0.99), weight_decay=0, precondition_frequency=40, max_precondition_dim=128
        )
        self._mixed = MixedPrecision(world.device, recipe.precision)
        compile_if(self.net, recipe.compile)

    def state(self) -> Mapping[str, Stateful]:
        return {"net": self.net, "optimizer": self.optimizer, **self._mixed.state()}

    def step(self, index: int) -> Mapping[str, Tensor | float]:
        """One optimiser step; reports the loss and the soft IoU of the batch, averaged over the classes."""
        recipe = self.recipe
        factor = min((index + 1) / max(recipe.warmup, 1), constant_then_linear(index, recipe.run.steps, 0.3))
        for group in self.optimizer.param_groups:
            group["lr"] = group["peak"] * factor
        rgb, label = (part.to(self.world.device) for part in self._stream.batch(index)["sample"])
        with self._mixed.cast():
            fine, coarse, presence = self.net(_as_input(rgb))
        fine_loss, iou = segmentation_loss(fine, self._allowed[label.long()], self._weights)
        # Labels 1 and 2 of every four at stride 2 lie equally far from the centre of a pixel at stride 8.
        centres = label[:, 1 + index % 2 :: 4, 1 + index // 2 % 2 :: 4]
        coarse_loss, _ = segmentation_loss(coarse, self._allowed[centres.long()], self._weights)
        present = (50 * self._counts_as_present[label.long()].mean((1, 2))).clamp(max=1)
        presence_loss = functional.binary_cross_entropy_with_logits(presence.flatten().float(), present)
        loss = fine_loss + 0.4 * coarse_loss + recipe.presence_weight * presence_loss
        self.optimizer.zero_grad()
        self._mixed.scale(loss).backward()  # type: ignore[no-untyped-call]
        self._mixed.step(self.optimizer, _LARGEST_GRADIENT, self.world.average_gradients)
        self._mixed.update()
        return self.world.mean_metrics({"loss": loss.detach(), "iou": iou.detach()})

    @torch.no_grad()
    def samples(self) -> Tensor | None:
        """Return an image grid with rows of inputs, labels and predictions, one colour for each class."""
        rgb, label = default_collate([self.data[index] for index in range(self.recipe.batch)])
        logits = self.net.eval().forward(_as_input(rgb.to(self.world.device)))[0]
        self.net.train()
        colours = torch.rand(UNKNOWN + 1, 3, generator=torch.Generator().manual_seed(0))
        maps = colours[label.long()], colours[log_probabilities(logits).argmax(3).cpu()]
        return grid([part.permute(0, 3, 1, 2) for part in (rgb[:, ::2, ::2] / 255, *maps)])


def segmentation_loss(logits: Tensor, allowed: Tensor, weights: Tensor) -> tuple[Tensor, Tensor]:
    """Cross-entropy for partial labels plus one minus the soft IoU, and that IoU.

    Args:
        logits: [N, K - 1, H, W].
        allowed: 1 for the classes that a pixel may be, else 0, [N, H, W, K].
        weights: of each class, [K].
    """
    probabilities = log_probabilities(logits).clamp(min=_LEAST_LOG).exp().permute(0, 3, 1, 2)
    weight = allowed @ weights
    allowed = allowed.permute(0, 3, 1, 2).contiguous()
    count = allowed.sum(1)
    correct = probabilities * allowed
    entropy = -((correct.sum(1) + 1e-7).log() * weight / count).mean()
    # A pixel that may be one of several classes counts for none of them, only against the others.
    is_exact = (count == 1).float().flatten(1)[..., None]
    common, target = ((one.flatten(2) @ is_exact).sum((0, 2)) / count.numel() for one in (correct, allowed))
    wrong = (probabilities.sum((0, 2, 3)) - correct.sum((0, 2, 3))) / count.numel()
    # The constant keeps a class that is absent from the batch from dominating the gradient.
    iou = ((common + 2e-3) / (target + wrong + 2e-3)).mean()
    return entropy + 0.7 * (1 - iou), iou


def _as_input(rgb: Tensor) -> Tensor:
    return rgb.permute(0, 3, 1, 2) / 127.5 - 1
