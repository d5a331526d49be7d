"""`scenivid train stylegan`: a StyleGAN2 of the source domain (landscapes), or of any folder of images."""

from __future__ import annotations

import logging
from collections.abc import Callable, Container, Mapping
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any, Literal

import torch
from torch import Tensor

from scenivid.machine.atomic import atomic_write
from scenivid.machine.devices import resolve_device
from scenivid.pixels import to_float, to_signed
from scenivid.similarity.efficientnet import EfficientNetLite0, load_efficientnet
from scenivid.training.data.augment import Augment
from scenivid.training.data.datasets import (
    UNSEEN_INDEX,
    BatchStream,
    ImageSet,
    InMemoryImageSet,
    stack_images,
)
from scenivid.training.data.images import scan
from scenivid.training.losses.feature_critic import EXAMPLES, FeatureCritic
from scenivid.training.recipe import RunSettings, changeable
from scenivid.training.run.distributed import World, open_world
from scenivid.training.run.log import grid
from scenivid.training.run.loop import Progress, train
from scenivid.training.run.memory import allocate_optimizer_state, format_estimate, peak_bytes
from scenivid.training.run.prerequisites import open_if_present
from scenivid.training.run.program import Stateful
from scenivid.training.run.random_state import generator
from scenivid.training.stylegan.discriminator import Discriminator, load_discriminator
from scenivid.training.stylegan.gan import ExtraLosses, Gan, GanSettings
from scenivid.training.stylegan.network import (
    Generator,
    StyleGAN2Params,
    find_checkpoint,
    load_generator,
    load_state,
    mean_style,
    read_checkpoint,
)
from scenivid.training.stylegan.realism import CHUNK, FrechetMonitor, RealismSettings, embed, sample

_log = logging.getLogger(__name__)
NETWORKS_FILE = "stylegan2.pt"
"""File in a run's folder that holds the networks in the published (rosinality) layout."""


@dataclass(frozen=True)
class Recipe:
    """Settings of one StyleGAN2 training; the defaults are the paper's source domain."""

    program: Literal["stylegan"] = "stylegan"
    run: RunSettings = RunSettings(steps=220_000, sample_every=1000)
    images: Path = Path("data/open/photos")
    """Folder of training images, searched at any depth."""
    network: StyleGAN2Params = StyleGAN2Params()
    gan: GanSettings = GanSettings()
    realism: RealismSettings = RealismSettings()
    zoom_min: float = 1.0
    """A crop's side is the image's shorter side divided by a zoom drawn from [zoom_min, zoom_max]."""
    zoom_max: float = 1.0
    flip: bool = True
    start: Path | None = None
    """A checkpoint (g, d) to start from, or "stylegan2-scenes"; none = from scratch."""
    in_memory: bool = False
    """Whether to hold all images in memory, downscaled. This is fast for small sets and sizes."""
    workers: int = changeable(2)

    def augment(self) -> Augment:
        """The crop and flip settings as an `Augment`."""
        return Augment(self.network.size, self.zoom_min, self.zoom_max, self.flip)


def run(
    recipe: Recipe,
    out: Path,
    *,
    minutes: float | None = None,
    dry_run: bool = False,
    progress: Callable[[Progress], None] | None = None,
) -> Path:
    """Train or resume, and write `out`/stylegan2.pt: g, g_ema, d in the published layout.

    Raises:
        DataError: no usable images.
        CheckpointError: `recipe.start` doesn't fit the network.
        ConfigError: the settings are inconsistent.
    """
    if dry_run:
        plan(recipe)
        return out / NETWORKS_FILE
    images = open_images(recipe.images, recipe.augment(), recipe.run.seed, recipe.in_memory)
    torch.manual_seed(recipe.run.seed)
    return StyleGanProgram(recipe, *_networks(recipe), images, open_world()).fit(out, minutes, progress)


class StyleGanProgram:
    """The `Program` that trains a GAN on one set of images, for a `stylegan` or `finetune` recipe."""

    def __init__(
        self, recipe: Any, g: Generator, d: Discriminator, images: ImageSet | InMemoryImageSet, world: World
    ) -> None:
        self.recipe, self.images, self.world = recipe, images, world
        self.seed: int = recipe.run.seed
        critic = None
        if recipe.gan.features:
            backbone, examples = load_efficientnet(world.device), self._unseen_crops(0, EXAMPLES)
            critic = FeatureCritic(backbone, examples, recipe.gan.features_side).to(world.device)
        self.gan = Gan(g, d, recipe.gan, self.seed, world, critic)
        self.stream = BatchStream({"image": images}, recipe.gan.batch, recipe.workers, world)
        self.realism = None
        if recipe.realism.every and world.rank == 0:
            self.realism = FrechetMonitor(self._unseen_crops, load_efficientnet(world.device), recipe.realism)

    def fit(self, out: Path, minutes: float | None, progress: Callable[[Progress], None] | None) -> Path:
        """Run the training loop and write `out`/stylegan2.pt, even after a time limit or Ctrl-C."""
        recipe, path = self.recipe, out / NETWORKS_FILE
        train(
            self, recipe, out, recipe.run,
            minutes=minutes, progress=progress, world=self.world, export=lambda _: self._export(path),
        )  # fmt: skip
        return path

    def state(self) -> Mapping[str, Stateful]:
        return self.gan.state()

    def step(self, index: int) -> Mapping[str, Tensor | float]:
        """Take one step of D and one of G, and measure the quality of the samples at intervals."""
        metrics: dict[str, float] = {}
        if self.realism is not None and index % self.recipe.realism.every == 0:
            metrics = self._measure(self.realism)
        real = to_signed(to_float(self.stream.batch(index)["image"].to(self.world.device, non_blocking=True)))
        losses = self.gan.discriminator_step(real, index)
        losses |= self.gan.generator_step(index, self._extra_losses(index))
        return {**metrics, **self.world.mean_metrics(losses)}

    def samples(self) -> Tensor:
        """Return a row of real images above untruncated samples of the averaged generator."""
        fake = sample(self.gan.ema, self.seed, 0, 40).cpu()
        return grid([stack_images(self.images, 0, 8), *torch.split(fake, 8)])

    def _measure(self, realism: FrechetMonitor) -> dict[str, float]:
        return {"fd_effnet": realism.distance(partial(sample, self.gan.ema, self.seed))}

    def _extra_losses(self, index: int) -> ExtraLosses | None:
        return None

    def _unseen_crops(self, first: int, count: int) -> Tensor:
        """Crops that training doesn't draw, to normalise the second discriminator and for FD-EffNet."""
        return stack_images(self.images, UNSEEN_INDEX + first, count).to(self.world.device)

    def _export(self, path: Path) -> None:
        """Atomically write g, g_ema, d and the mean style in the published layout."""
        states: dict[str, object] = {
            name: {key: value.cpu() for key, value in net.state_dict().items()}
            for name, net in (("g", self.gan.g), ("g_ema", self.gan.ema), ("d", self.gan.d))
        }
        states["latent_avg"] = mean_style(self.gan.ema, rng=generator(self.seed, 4))[0].cpu()
        with atomic_write(path) as target:
            torch.save(states, target)


def open_images(folder: Path, augment: Augment, seed: int, in_memory: bool) -> ImageSet | InMemoryImageSet:
    """Open a folder as a data set of crops, and log its size."""
    images = (InMemoryImageSet if in_memory else ImageSet)(scan(folder), augment, seed)
    _log.info("%d images in %s", len(images), folder)
    return images


def plan(recipe: Recipe, pending: Container[Path] = ()) -> None:
    """Dry run: check the inputs, and log the network sizes and the estimated memory."""
    plan_gan(recipe, recipe.augment(), recipe.network)
    if recipe.start is not None:
        open_if_present("start", partial(_networks, recipe), find_checkpoint(recipe.start), pending=pending)


def plan_gan(
    recipe: Any, augment: Augment, params: StyleGAN2Params, step: Callable[[], None] | None = None
) -> None:
    """For `stylegan` and `finetune`: check the images, and log the sizes and the memory of a `step`.

    Args:
        step: simulates one step; the default is that of a GAN without further losses.
    """
    if step is None:
        step = partial(simulate_gan_step, params, recipe.gan, recipe.realism)
    images = open_if_present(
        "images", lambda: open_images(recipe.images, augment, recipe.run.seed, False), recipe.images
    )
    if images is not None:
        images[0]  # checks that an image can be decoded
    with torch.device("meta"):
        parts = {"generator": Generator(params), "discriminator": Discriminator(params)}
    schedule = f"{recipe.run.steps:,} steps of {recipe.gan.batch} images per process at {params.size} px"
    _log.info("%s\n%s", format_estimate(parts, peak_bytes(step, resolve_device("auto"))), schedule)


def simulate_gan_step(
    params: StyleGAN2Params, settings: GanSettings, realism: RealismSettings, extra: ExtraLosses | None = None
) -> None:
    """Run one step, regularisers included, with everything that training allocates, for `peak_bytes`."""
    real = torch.empty(settings.batch, 3, params.size, params.size)
    critic = FeatureCritic.untrained(params.size, settings.features_side) if settings.features else None
    gan = Gan(Generator(params), Discriminator(params), settings, 0, World(), critic)
    backbone = EfficientNetLite0().requires_grad_(False).eval() if realism.every else None
    allocate_optimizer_state(*filter(None, (gan.g_optimizer, gan.d_optimizer, gan.critic_optimizer)))
    if backbone is not None:
        embed(sample(gan.ema, 0, 0, min(CHUNK, realism.images)), backbone, realism.side)
    gan.discriminator_step(real, 0)
    gan.generator_step(0, extra)


def _networks(recipe: Recipe) -> tuple[Generator, Discriminator]:
    g, d = Generator(recipe.network), Discriminator(recipe.network)
    if recipe.start is None:
        return g, d
    state = read_checkpoint(recipe.start)
    load_state(g, state.get("g") or load_generator(recipe.start).state_dict(), str(recipe.start))
    return g, load_discriminator(recipe.start, recipe.network)
