"""One training step of the lite network."""

from __future__ import annotations

import copy
from collections.abc import Mapping, Sequence
from dataclasses import asdict
from pathlib import Path

import torch
from torch import Tensor
from torch.func import functional_call

from scenivid.imaging.ink import apply_ink
from scenivid.machine.devices import resolve_device
from scenivid.pixels import to_float
from scenivid.styles.checkpoint import load_checkpoint, load_strictly
from scenivid.styles.lite.network import Lite
from scenivid.styles.paths import resolve_lite_path
from scenivid.training.data.datasets import BatchStream, InfiniteDataset
from scenivid.training.lite.losses import (
    ContrastiveLosses,
    FeatureLosses,
    crop_margin,
    line_losses,
    reconstruction_losses,
)
from scenivid.training.lite.recipe import Recipe
from scenivid.training.losses.adversarial import gamma_schedule
from scenivid.training.losses.temporal import SyntheticMotion, apply_motion, sample_motion, temporal_loss
from scenivid.training.painter.pairs import PairCrops, PairStore
from scenivid.training.painter.styles import painter_style
from scenivid.training.run.acceleration import MixedPrecision, compile_if
from scenivid.training.run.distributed import World
from scenivid.training.run.log import grid
from scenivid.training.run.program import Stateful, set_learning_rate, update_ema, warmup_then_cosine
from scenivid.training.translator.translation import FeatureGenerator

_REFRESH_STEPS = 50
"""Steps between two checks for newly painted pairs."""


class LiteProgram:
    """The network, its moving average and its losses; see `run.program.Program`."""

    def __init__(self, recipe: Recipe, stores: Sequence[PairStore], world: World | None = None) -> None:
        """`stores` holds the pairs at full strength, followed by those of each of `recipe.strengths`."""
        self.recipe, self.world = recipe, world or World(resolve_device("auto"))
        self.stores = dict(zip((1.0, *recipe.strengths), stores, strict=True))
        self.crops = self._painted_crops()
        self.device = self.world.device
        self.mixed = MixedPrecision(self.device, recipe.precision)
        torch.manual_seed(recipe.run.seed)
        self.net = Lite(recipe.network)
        if recipe.start is not None:
            _load_start_weights(self.net, resolve_lite_path(recipe.start))
        self.net.to(self.device).to(memory_format=torch.channels_last).train()
        self.ema = copy.deepcopy(self.net).requires_grad_(False)
        self.generator = FeatureGenerator(self.net)
        compile_if(self.generator, recipe.compile)
        self.optimizer = torch.optim.Adam(
            self.net.parameters(), lr=recipe.learning_rate, betas=(0.9, 0.99), fused=True
        )
        self.feature_losses: FeatureLosses | None = None
        if recipe.weights.perceptual or recipe.weights.adversarial:
            self.feature_losses = FeatureLosses(recipe, self.mixed, self.world)
        self.stream = self._open_stream()
        self.contrast: ContrastiveLosses | None = None
        if recipe.weights.hdce or recipe.weights.style_nce:
            names = [name for name in ("hdce", "style_nce") if getattr(recipe.weights, name)]
            self.contrast = ContrastiveLosses(self.net, names, recipe.contrast, self.device)

    def state(self) -> Mapping[str, Stateful]:
        """The weights, their moving average and the optimisers."""
        parts: dict[str, Stateful] = {"net": self.net, "ema": self.ema, "optimizer": self.optimizer}
        parts |= self.mixed.state()
        for losses in (self.feature_losses, self.contrast):
            parts |= losses.state() if losses is not None else {}
        return parts

    def batch(self, index: int) -> tuple[Tensor, Tensor, Tensor | None]:
        """Photographs, targets and (for a discriminator) real paintings, [N, 3 or 4, C, C], on the device."""
        if self.recipe.begin_with is not None and index % _REFRESH_STEPS == 0:
            self._refresh_pairs()
        batch = self.stream.batch(index)
        crops = batch["crop"]
        source, target = (crops[side].to(self.device, non_blocking=True) for side in ("source", "target"))
        real = to_float(batch["painting"].to(self.device, non_blocking=True)) if "painting" in batch else None
        source = source.contiguous(memory_format=torch.channels_last)
        return source, to_float(target[:, : self.net.channels]), real

    def step(self, index: int) -> Mapping[str, Tensor | float]:
        """One optimiser step; reports every loss, unweighted."""
        recipe = self.recipe
        rate = recipe.learning_rate * warmup_then_cosine(index, recipe.run.steps, recipe.warmup, floor=0.01)
        set_learning_rate(self.optimizer, rate)
        source, target, real = self.batch(index)
        inputs, motion = self._append_warped(source, index)
        strength = self.crops.strength(index)
        with self.mixed.cast():
            output, features = self._forward(inputs, strength)
        losses = self._reconstruction_losses(output[: recipe.batch], target)
        if motion is not None:
            losses["temporal"] = temporal_loss(output[recipe.batch :], output[: recipe.moved], motion)
        if self.feature_losses is not None:
            real = real if strength == 1 else None
            losses |= self.feature_losses.losses(output[: recipe.batch], target, real, index)
        contrast = self.contrast if strength == 1 else None
        if contrast is not None:
            losses |= self._contrastive_losses(contrast, features, output[: recipe.batch], target, index)
        weights = asdict(recipe.weights)
        terms = [weights[name] * value for name, value in losses.items() if weights.get(name)]
        self.optimizer.zero_grad(set_to_none=True)
        if contrast is not None:
            contrast.optimizer.zero_grad(set_to_none=True)
        self.mixed.scale(torch.stack(terms).sum()).backward()  # type: ignore[no-untyped-call]
        self.mixed.step(self.optimizer, recipe.clip, self.world.average_gradients)
        if contrast is not None:
            self.mixed.step(contrast.optimizer, recipe.clip, self.world.average_gradients)
        self.mixed.update()
        update_ema(self.ema, self.net, min(recipe.ema, (1 + index) / (10 + index)))
        metrics = self.world.mean_metrics({name: value.detach() for name, value in losses.items()})
        return metrics | {"learning_rate": rate}

    def samples(self) -> Tensor | None:
        """A grid whose rows are photographs, targets and outputs, with outlines drawn."""
        pairs, size = self.crops.pairs[1.0], self.recipe.crop
        pixels = torch.stack(list(pairs[:6]))[..., :size, :size]
        source, target = to_float(pixels[:, :3]), to_float(pixels[:, 3 : 3 + self.net.channels])
        self.ema.eval()
        with torch.no_grad():
            output = self.ema(source.to(self.device))
        ink = painter_style(self.recipe.style).ink
        return grid([source, apply_ink(target, ink), apply_ink(output, ink)])

    def _painted_crops(self) -> PairCrops:
        recipe, global_batch = self.recipe, self.recipe.batch * self.world.size
        pairs = {strength: store.pairs() for strength, store in self.stores.items()}
        return PairCrops(pairs, recipe.dial_every, recipe.degrade, recipe.crop, global_batch, recipe.run.seed)

    def _open_stream(self) -> BatchStream:
        sets: dict[str, InfiniteDataset] = {"crop": self.crops}
        if self.feature_losses is not None and self.feature_losses.paintings is not None:
            sets["painting"] = self.feature_losses.paintings
        return BatchStream(sets, self.recipe.batch, self.recipe.workers, self.world)

    def _refresh_pairs(self) -> None:
        """Add newly painted pairs. The workers have a copy of the list, so they are restarted."""
        crops = self._painted_crops()
        if any(len(pairs) != len(self.crops.pairs[strength]) for strength, pairs in crops.pairs.items()):
            self.close()
            self.crops = crops
            self.stream = self._open_stream()

    def close(self) -> None:
        """Stop the data workers."""
        self.stream.__exit__()

    def _reconstruction_losses(self, output: Tensor, target: Tensor) -> dict[str, Tensor]:
        output, target = crop_margin(output).contiguous(), crop_margin(target)
        losses = reconstruction_losses(output[:, :3], target[:, :3], self.recipe.vivid)
        return losses | (line_losses(output[:, 3:], target[:, 3:]) if self.net.params.line else {})

    def _append_warped(self, source: Tensor, index: int) -> tuple[Tensor, SyntheticMotion | None]:
        """The crops followed by warped copies for the temporal loss, and the motion of those copies."""
        recipe = self.recipe
        if not recipe.moved or not recipe.weights.temporal:
            return source, None
        shape = (recipe.moved, *source.shape[1:])
        first = self.world.rank * recipe.moved
        motion = sample_motion(shape, recipe.motion, (recipe.run.seed, 33, index), first, self.device)
        moved = apply_motion(source[: recipe.moved], motion)
        return torch.cat([source, moved]).contiguous(memory_format=torch.channels_last), motion

    def _forward(self, source: Tensor, strength: float) -> tuple[Tensor, list[Tensor]]:
        """The network's output, and its encoder's features of `source`."""
        if strength == 1:
            output, features = self.generator(source)
        else:
            weights = {f"net.{name}": value for name, value in self.net.weights_at(strength).items()}
            output, features = functional_call(self.generator, weights, (source,))
        return output, features

    def _contrastive_losses(
        self, contrast: ContrastiveLosses, features: list[Tensor], output: Tensor, target: Tensor, index: int
    ) -> dict[str, Tensor]:
        recipe, ink = self.recipe, painter_style(self.recipe.style).ink
        with self.mixed.cast():
            _, output_features = self.generator(apply_ink(output, ink), translate=False)
            with torch.no_grad():
                _, target_features = self.generator(apply_ink(target, ink), translate=False)
        source_features = [layer[: recipe.batch] for layer in features]
        key, first = (recipe.run.seed, 34, index), self.world.rank * recipe.batch
        settings = recipe.contrast
        gamma = gamma_schedule(index, recipe.run.steps, settings.gamma_start, settings.gamma_end)
        return contrast.losses(source_features, output_features, target_features, key, first, gamma)


def _load_start_weights(net: Lite, path: Path) -> None:
    """Load a lite style into `net`. A strength input or tone map that the style lacks keeps its values."""
    optional = {key: value for key, value in net.state_dict().items() if key.startswith(("dial_", "tone."))}
    start = load_checkpoint(path)[0]
    if isinstance(start, Lite) and not net.params.dial:
        start = start.with_strength(1.0)
    load_strictly(net, optional | start.state_dict(), str(path))
