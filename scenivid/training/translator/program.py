"""The training step of the translator, with its networks, optimisers and batches.

In each step, G translates a batch, D and D_p are updated, and then G and the projection heads. The global
batch is batch · processes · accumulate, and the same data and positions are drawn however it is divided.
"""

from __future__ import annotations

import copy
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from typing import Any

import torch
from torch import Tensor

from scenivid.pixels import to_float
from scenivid.similarity.efficientnet import load_efficientnet
from scenivid.similarity.perceptual import open_distance
from scenivid.styles.lite.network import Lite
from scenivid.styles.translator.network import Translator
from scenivid.training.data.datasets import UNSEEN_INDEX, BatchStream, PairSet, stack_images
from scenivid.training.losses.feature_critic import EXAMPLES, FeatureCritic
from scenivid.training.losses.temporal import apply_motion, sample_motion
from scenivid.training.run.acceleration import MixedPrecision, adam, compile_if, move_to_device
from scenivid.training.run.distributed import World, open_accelerator
from scenivid.training.run.log import grid
from scenivid.training.run.program import Stateful, constant_then_linear, set_learning_rate, update_ema
from scenivid.training.run.random_state import seed_all
from scenivid.training.translator.losses import (
    discriminator_losses,
    generator_losses,
    pair_pixel_losses,
    term_weights,
)
from scenivid.training.translator.recipe import Recipe, TrainingSet, build_networks, schedule_at
from scenivid.training.translator.translation import (
    FeatureGenerator,
    ScheduleValues,
    Translations,
    TranslatorBatch,
    TranslatorNetworks,
    translate,
)

_PREVIEWS = 4
"""Photographs, and pairs, on a sample sheet."""
_DISCRIMINATORS = ("d", "d_pair", "critic")


class TranslatorProgram:
    """The `Program` that trains the translator; a context manager that ends its data workers on exit."""

    def __init__(self, recipe: Recipe, sets: Mapping[str, TrainingSet]) -> None:
        self.recipe, self.sets = recipe, sets
        seed_all(recipe.run.seed)
        self.accelerator = open_accelerator(recipe.device)
        self.device: torch.device = self.accelerator.device
        self.mixed = MixedPrecision(self.device, recipe.precision)
        self.world = world = World(
            self.device, self.accelerator.process_index, self.accelerator.num_processes
        )
        self.stream = BatchStream(sets, recipe.batch * recipe.accumulate, recipe.workers, world)
        self.parts = build_networks(recipe, supervised="pair" in sets)
        if recipe.weights.features:
            examples = stack_images(sets["painting"], UNSEEN_INDEX, EXAMPLES).to(self.device)
            backbone = load_efficientnet(self.device)
            self.parts["critic"] = FeatureCritic(backbone, examples, recipe.features_side)
        for module in self.parts.values():
            move_to_device(module, self.device)
        self.net: Translator | Lite = self.parts["g"].net
        self.ema = copy.deepcopy(self.net).requires_grad_(False).eval() if recipe.ema else self.net
        betas = (recipe.betas[0], recipe.betas[1])
        self.optimizers = {
            name: adam(module.parameters(), recipe.learning_rate, betas, self.device)
            for name, module in self.parts.items()
        }
        compile_if(self.parts["g"], recipe.compile)  # nearly all of the work
        wrapped = {name: self.accelerator.prepare_model(module) for name, module in self.parts.items()}
        self.networks = TranslatorNetworks(**wrapped)
        self.perceptual = None
        if recipe.weights.perceptual:
            self.perceptual = open_distance(recipe.perceptual, self.device, recipe.perceptual_weights)

    def __enter__(self) -> TranslatorProgram:
        return self

    def __exit__(self, error_type: object, *_: object) -> None:
        self.stream.__exit__()
        if error_type is None and self.accelerator.num_processes > 1:
            self.accelerator.end_training()  # after an error, this would wait forever for the others

    def state(self) -> Mapping[str, Stateful]:
        state: dict[str, Stateful] = {**self.parts}
        state |= {f"adam_{name}": optimizer for name, optimizer in self.optimizers.items()}
        if self.recipe.ema:
            state["ema"] = self.ema
        return {**state, **self.mixed.state()}

    def step(self, index: int) -> Mapping[str, Tensor | float]:
        """D and D_p first, then G and the heads; every process returns the means over all of them."""
        schedule = schedule_at(self.recipe, index)
        rate = self.recipe.learning_rate * constant_then_linear(
            index, self.recipe.run.steps, self.recipe.constant
        )
        for optimizer in self.optimizers.values():
            set_learning_rate(optimizer, rate)
            optimizer.zero_grad(set_to_none=True)
        micro_batches = list(self._batches(index))
        if index < self.recipe.pairs_first:
            sums = self._pairs_only_step(micro_batches, schedule)
        else:
            sums = self._full_step(micro_batches, schedule)
        self.mixed.update()
        if self.recipe.ema:
            update_ema(self.ema, self.net, self.recipe.ema)
        return {
            **self.world.mean_metrics(sums),
            "rate_g": rate,
            "gamma": schedule.gamma,
            "pair_weight": schedule.pair_weight,
        }

    def _full_step(self, micro_batches: list[TranslatorBatch], schedule: ScheduleValues) -> dict[str, Tensor]:
        weights, contrast, unwrap = self.recipe.weights, self.recipe.contrast, self.accelerator.unwrap_model
        last = len(micro_batches) - 1
        sums: dict[str, Tensor] = {}
        shared: Translations | None = None
        for number, batch in enumerate(micro_batches):
            with torch.set_grad_enabled(not last), self.mixed.cast():
                shared = translate(self.networks.g, batch, weights)
            with self._sync_only_if(number == last, *_DISCRIMINATORS):
                with self.mixed.cast():
                    losses = discriminator_losses(self.networks, batch, shared)
                if losses:
                    total = torch.stack(list(losses.values())).sum() / len(micro_batches)
                    self.mixed.scale(total).backward()  # type: ignore[no-untyped-call]
            _accumulate(sums, losses, len(micro_batches))
        self._optimize(*_DISCRIMINATORS)
        for number, batch in enumerate(micro_batches):
            with self._sync_only_if(number == last, "g", "heads", "heads_pair"):
                with self.mixed.cast():
                    outputs = translate(self.networks.g, batch, weights) if last else shared
                    assert outputs is not None
                    losses = generator_losses(
                        self.networks, batch, outputs, weights, contrast, schedule, self.perceptual, unwrap
                    )
                # Under autocast, the float32 losses would be differentiated in half precision.
                self.mixed.scale(losses["g"] / len(micro_batches)).backward()  # type: ignore[no-untyped-call]
            _accumulate(sums, losses | {"contrast": _contrast(outputs.photo)}, len(micro_batches))
        self._optimize("g", "heads", "heads_pair")
        return sums

    def _pairs_only_step(
        self, micro_batches: list[TranslatorBatch], schedule: ScheduleValues
    ) -> dict[str, Tensor]:
        """Update G with the pixel losses of the pairs only, without discriminators or contrastive losses."""
        factors, sums = term_weights(self.recipe.weights, schedule), dict[str, Tensor]()
        for number, batch in enumerate(micro_batches):
            assert batch.pair is not None
            source, target = batch.pair
            with self._sync_only_if(number == len(micro_batches) - 1, "g"):
                with self.mixed.cast():
                    outputs, _ = self.networks.g(source)
                losses = pair_pixel_losses(outputs, target, self.recipe.weights)
                total = torch.stack([factors[name] * value for name, value in losses.items()]).sum()
                self.mixed.scale(total / len(micro_batches)).backward()  # type: ignore[no-untyped-call]
            _accumulate(sums, losses, len(micro_batches))
        self._optimize("g")
        return sums

    @torch.no_grad()
    def samples(self) -> Tensor:
        """Rows: photos, their translations; where there are pairs, sources, targets and translations."""
        photos = stack_images(self.sets["photo"], UNSEEN_INDEX, _PREVIEWS)
        rows = [photos, self._translate(photos)]
        if isinstance(pairs := self.sets.get("pair"), PairSet):
            sources, targets = pairs.stack(UNSEEN_INDEX, _PREVIEWS)
            rows += [sources, targets, self._translate(sources)]
        return grid(rows)

    def _translate(self, images: Tensor) -> Tensor:
        generator = FeatureGenerator(self.ema)
        outputs = [generator(image[None].to(self.device))[0] for image in images]
        return torch.cat([output for output in outputs if output is not None]).cpu()

    def _batches(self, index: int) -> Iterator[TranslatorBatch]:
        recipe = self.recipe
        loaded = self.stream.batch(index)
        count = recipe.batch * recipe.accumulate
        images = {name: _to_device(value, self.device) for name, value in loaded.items()}
        for begin in range(0, count, recipe.batch):
            rows = slice(begin, begin + recipe.batch)
            first = self.world.rank * count + begin
            pairs = images.get("pair")
            photo, key = images["photo"][rows], (recipe.run.seed, index)
            motion = moved = None
            if recipe.weights.temporal:
                motion = sample_motion(photo.shape, recipe.motion, (*key, 9), first, self.device)
                moved = apply_motion(photo, motion)
            pair = (pairs["source"][rows], pairs["target"][rows]) if pairs is not None else None
            yield TranslatorBatch(photo, images["painting"][rows], pair, motion, moved, key, first)

    @contextmanager
    def _sync_only_if(self, last: bool, *names: str) -> Iterator[None]:
        """Skip the gradient all-reduce of the named networks, except in the last micro-batch."""
        with ExitStack() as stack:
            for name in names:
                if not last and (network := getattr(self.networks, name)) is not None:
                    stack.enter_context(self.accelerator.no_sync(network))
            yield

    def _optimize(self, *names: str) -> None:
        for name in names:
            if name in self.optimizers:
                self.mixed.step(self.optimizers[name], self.recipe.clip)


def _contrast(images: Tensor) -> Tensor:
    """Standard deviation over the pixels of each image and channel, averaged; near 0 for flat colour."""
    return images.detach().float().std(dim=(2, 3)).mean()


def _accumulate(sums: dict[str, Tensor], losses: Mapping[str, Tensor], count: int) -> None:
    for name, value in losses.items():
        sums[name] = sums.get(name, torch.zeros((), device=value.device)) + value.detach().float() / count


def _to_device(value: Any, device: torch.device) -> Any:
    if isinstance(value, dict):
        return {name: _to_device(inner, device) for name, inner in value.items()}
    return to_float(value.to(device, non_blocking=True))
