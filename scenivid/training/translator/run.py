"""`scenivid train translator`: photographs to anime scenes, semi-supervised (Scenimefy, ICCV 2023).

On one device or many (`accelerate launch -m scenivid train translator …`).
"""

from __future__ import annotations

import copy
import logging
from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import asdict, replace
from functools import partial
from pathlib import Path
from statistics import fmean

import torch
from torch import Tensor
from torch.utils._pytree import tree_map

from scenivid.machine.devices import resolve_device
from scenivid.perception.efficientnet import load_efficientnet
from scenivid.perception.perceptual import open_distance, untrained_distance
from scenivid.pixels import to_float
from scenivid.styles.checkpoint import ModelCard, load_checkpoint, save_checkpoint
from scenivid.styles.legacy.lite.network import Lite
from scenivid.styles.licensing import licence_fields, non_commercial
from scenivid.styles.translator.network import Translator
from scenivid.training.data.datasets import UNSEEN_INDEX, BatchStream, PairSet, stack_images
from scenivid.training.losses.adversarial import EXAMPLES, FeatureCritic
from scenivid.training.losses.temporal import SyntheticMotion, apply_motion, sample_motion
from scenivid.training.run.acceleration import MixedPrecision, adam, compile_if, move_to_device
from scenivid.training.run.distributed import World, open_accelerator
from scenivid.training.run.log import grid, read_log
from scenivid.training.run.loop import Progress, train
from scenivid.training.run.memory import allocate_optimizer_state, format_estimate, peak_bytes
from scenivid.training.run.prerequisites import (
    RequiredWeights,
    fetch_weights,
    open_if_present,
    report_missing_weights,
)
from scenivid.training.run.program import Stateful, constant_then_linear, set_learning_rate, update_ema
from scenivid.training.run.random_state import seed_all
from scenivid.training.translator.losses import (
    FeatureGenerator,
    ScheduleValues,
    Translations,
    TranslatorBatch,
    TranslatorNetworks,
    discriminator_losses,
    generator_losses,
    pair_pixel_losses,
    term_weights,
    translate,
)
from scenivid.training.translator.recipe import (
    Recipe,
    TrainingSet,
    build_networks,
    open_set,
    open_sets,
    schedule_at,
    set_folders,
    translator_criteria,
)
from scenivid.weights.catalogue import VGG16, VGG19

_log = logging.getLogger(__name__)
STYLE_FILE = "style.safetensors"
_CHANCE_LOSS = 0.24
"""Lowest LSGAN loss that counts as chance level. A discriminator that always outputs ½ has 0.25."""
_FINAL_FRACTION = 0.1
"""Fraction of the steps, at the end of a run, over which that noisy loss is averaged."""
_PREVIEWS = 4
"""Photographs, and pairs, on a sample sheet."""
_DISCRIMINATORS = ("d", "d_pair", "critic")


def run(
    recipe: Recipe,
    out: Path,
    *,
    minutes: float | None = None,
    dry_run: bool = False,
    progress: Callable[[Progress], None] | None = None,
) -> Path:
    """Train or resume, and write `out`/style.safetensors: a style for `scenivid stylize`.

    Raises:
        DataError: a folder is missing or holds nothing usable.
        CheckpointError: `recipe.start` or a perceptual network can't be loaded.
        ConfigError: see `loop.train`.
        DependencyError: accelerate isn't installed.
    """
    style = out / STYLE_FILE
    if dry_run:
        plan(recipe)
        return style
    fetch_weights(weights_of(recipe))
    sets = open_sets(recipe)
    sources = tuple(f"{len(items):,} {name}s, licence not given" for name, items in sets.items())
    with TranslatorProgram(recipe, sets) as program:
        outcome = train(
            program,
            recipe,
            out,
            recipe.run,
            minutes=minutes,
            progress=progress,
            world=program.world,
            criteria=translator_criteria(recipe.contrast.places),
            export=lambda step: save_checkpoint(style, program.ema, model_card(recipe, step, sources)),
        )
    if outcome.finished and program.world.rank == 0:
        warn_if_at_chance(read_log(out / "log.jsonl"))
    return style


def warn_if_at_chance(log: Sequence[Mapping[str, float]]) -> None:
    """Warn if the unpaired discriminator is no better than chance at the end of a run's log.

    This is not an error, because a generator that matches the paintings gives the same loss.
    """
    losses, lengths, previous = [], [], 0.0
    for line in log:
        if "d" in line and line["step"] > (1 - _FINAL_FRACTION) * log[-1]["step"]:
            losses.append(line["d"])
            lengths.append(line["step"] - previous)  # checkpoints split the logged intervals unevenly
        previous = line["step"]
    if losses and (loss := fmean(losses, lengths)) >= _CHANCE_LOSS:
        _log.warning(
            "the discriminator ended no better than chance (loss d %.3f; chance level is 0.25): if the "
            "samples don't look like the paintings, raise run.steps, or start a new run with a larger batch",
            loss,
        )


def plan(recipe: Recipe, pending: Container[Path] = ()) -> None:
    """Dry run: check the inputs, and log missing weights, the network sizes and the estimated memory."""
    for name, folders in set_folders(recipe).items():
        load = partial(open_set, replace(recipe, in_memory=False), name, folders)
        items = open_if_present(f"{name}s", load, *folders, pending=pending)
        if items is not None:
            items[0]
            _log.info("%s: %d", name, len(items))
    if recipe.start is not None:
        open_if_present("start", partial(load_checkpoint, recipe.start), recipe.start, pending=pending)
    report_missing_weights(weights_of(recipe))
    _log.info("%s", describe(recipe))


def weights_of(recipe: Recipe) -> list[RequiredWeights]:
    """Published weights that the perceptual loss needs."""
    published = {"vgg19": VGG19, "lpips": VGG16}.get(recipe.perceptual)
    if published is None or not recipe.weights.perceptual:
        return []
    return [(published, recipe.perceptual_weights)]


def model_card(recipe: Recipe, steps: int, sources: tuple[str, ...] = ()) -> ModelCard:
    """Build the model card of the trained style.

    Args:
        sources: the folders trained on, for recipes that don't name their data.
    """
    params = recipe.lite if recipe.generator == "lite" else recipe.translator
    restricted = non_commercial(
        (weights for weights, _ in weights_of(recipe)), (*recipe.pair_folders, recipe.start)
    )
    return ModelCard(
        name=recipe.name,
        architecture=recipe.generator,
        params=asdict(params),
        description="Photographs to painted scenes, trained semi-supervised as in Scenimefy (ICCV 2023).",
        **licence_fields(recipe.licence, recipe.commercial_use, restricted),
        data=recipe.data or sources,
        recipe=f"scenivid train translator, {steps} of {recipe.run.steps} steps, "
        f"{recipe.augment.size} px, seed {recipe.run.seed}",
    )


def describe(recipe: Recipe) -> str:
    """Summarise the parameter counts, steps and peak memory of a step, without allocating the networks."""
    with torch.device("meta"):
        parts = build_networks(replace(recipe, start=None), supervised=bool(recipe.pairs))
    per_step = recipe.batch * recipe.accumulate
    peak = peak_bytes(lambda: simulate_step(recipe), resolve_device(recipe.device))
    return format_estimate(parts, peak) + (
        f"\n{recipe.run.steps:,} steps of {per_step} images per process at {recipe.augment.size} px, "
        f"{recipe.run.steps * per_step:,} images in total; supervised: {'yes' if recipe.pairs else 'no'}"
    )


def simulate_step(recipe: Recipe) -> None:
    """Run one step with everything that training allocates, for `peak_bytes`."""
    parts = build_networks(replace(recipe, start=None), supervised=bool(recipe.pairs))
    if recipe.weights.features:
        parts["critic"] = FeatureCritic.untrained(recipe.augment.size, recipe.features_side)
    images = [torch.empty(recipe.batch, 3, recipe.augment.size, recipe.augment.size) for _ in range(6)]
    networks = TranslatorNetworks(**parts)
    ema = copy.deepcopy(parts["g"]) if recipe.ema else None
    optimizers = [torch.optim.Adam(part.parameters(), recipe.learning_rate) for part in parts.values()]
    motion = (
        SyntheticMotion(images[0][:, :2], images[0][:, :1], images[0]) if recipe.weights.temporal else None
    )
    pair = (images[1], images[2]) if recipe.pairs else None
    batch = TranslatorBatch(images[3], images[4], pair, motion, images[5] if motion else None, (0,), 0)
    weights, schedule = recipe.weights, schedule_at(recipe, 0)
    perceptual = untrained_distance(recipe.perceptual) if weights.perceptual else None
    cast = MixedPrecision(torch.device("cpu"), recipe.precision).cast()
    allocate_optimizer_state(*optimizers)
    for optimizer in optimizers:
        optimizer.zero_grad(set_to_none=True)
    with cast:
        outputs = translate(networks.g, batch, weights)
        losses = discriminator_losses(networks, batch, outputs)
    if losses:
        torch.autograd.backward(list(losses.values()))
    with cast:
        losses = generator_losses(networks, batch, outputs, weights, recipe.contrast, schedule, perceptual)
    torch.autograd.backward(losses["g"])
    for optimizer in optimizers:
        optimizer.step()
    del ema


class TranslatorProgram:
    """The `Program` that trains the translator; a context manager that ends its data workers on exit.

    In each step, G translates a batch, D and D_p are updated, and then G and the projection heads. The global
    batch is batch · processes · accumulate, and the same data and positions are drawn however it is divided.
    """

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
            with self._sync_only_if(number == last, *_DISCRIMINATORS), self.mixed.cast():
                losses = discriminator_losses(self.networks, batch, shared)
                if losses:
                    total = torch.stack(list(losses.values())).sum() / len(micro_batches)
                    self.mixed.scale(total).backward()  # type: ignore[no-untyped-call]
            _accumulate(sums, losses, len(micro_batches))
        self._optimize(*_DISCRIMINATORS)
        for number, batch in enumerate(micro_batches):
            with self._sync_only_if(number == last, "g", "heads", "heads_pair"), self.mixed.cast():
                outputs = translate(self.networks.g, batch, weights) if last else shared
                assert outputs is not None
                losses = generator_losses(
                    self.networks, batch, outputs, weights, contrast, schedule, self.perceptual, unwrap
                )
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
            with self._sync_only_if(number == len(micro_batches) - 1, "g"), self.mixed.cast():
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
        images = tree_map(lambda pixels: to_float(pixels.to(self.device, non_blocking=True)), loaded)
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
