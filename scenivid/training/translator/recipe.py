"""Settings of the translator's training, and the data sets, networks and schedules built from them."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Literal

from torch import nn

from scenivid.errors import CheckpointError, ConfigError
from scenivid.similarity.perceptual import DistanceName
from scenivid.styles.checkpoint import load_checkpoint
from scenivid.styles.lite.network import Lite, LiteParams
from scenivid.styles.translator.discriminators import PatchDiscriminator, PatchParams
from scenivid.styles.translator.network import Translator, TranslatorParams
from scenivid.training.data.augment import Augment
from scenivid.training.data.datasets import ImageSet, InMemoryImageSet, PairSet, find_pairs
from scenivid.training.data.images import scan
from scenivid.training.losses.adversarial import epoch_of, gamma_schedule, pair_weight
from scenivid.training.losses.contrastive import ContrastSettings, ProjectionHeads
from scenivid.training.losses.temporal import MotionSettings
from scenivid.training.recipe import RunSettings, changeable, reducible
from scenivid.training.run.acceleration import Precision
from scenivid.training.translator.translation import FeatureGenerator, ScheduleValues, TranslatorWeights

_FIRST_COVER = 0.05
"""The share of grey in a new `lite` generator's output. With none, its clamp would pass no gradient."""


@dataclass(frozen=True)
class Recipe:
    """Settings of one translator training; the defaults are the paper's, except `clip`, `ema` and zoom."""

    program: Literal["translator"] = "translator"
    run: RunSettings = RunSettings(steps=1_800_000, sample_every=2000, log_every=100)
    photos: Path = Path("data/photos")
    """Unpaired photographs: a folder, a tree, or WebDataset shards (*.tar)."""
    paintings: Path = Path("data/paintings")
    """Unpaired images of the style; in the same layouts as `photos`."""
    pairs: Path | tuple[Path, ...] | None = None
    """A folder of pairs, see `find_pairs`, or several; none = the unsupervised branch alone."""
    in_memory: bool = False
    """Whether to hold photographs and paintings in memory, downscaled. This is fast for small sets and crops.
    """
    augment: Augment = field(default_factory=Augment)
    pair_augment: Augment | None = None
    """Crops of pairs, if different: pairs of 64 px can't be cropped as closely as photographs."""
    features_side: int = 128
    """Images are resized to this for the discriminator on frozen features, see `weights.features`."""
    generator: Literal["translator", "lite"] = "translator"
    translator: TranslatorParams = field(default_factory=TranslatorParams)
    lite: LiteParams = field(default_factory=LiteParams)
    start: Path | None = None
    """A style file whose generator to start from."""
    discriminator_width: int = 64
    discriminator_layers: int = 3
    weights: TranslatorWeights = field(default_factory=TranslatorWeights)
    contrast: ContrastSettings = field(default_factory=ContrastSettings)
    motion: MotionSettings = field(default_factory=MotionSettings)
    """Synthetic motion of the temporal loss."""
    perceptual: DistanceName = "vgg19"
    """Network of the perceptual loss, where its weight isn't 0."""
    perceptual_weights: Path | None = None
    """A local weights file for that network, instead of a download."""
    pairs_first: int = 0
    """Initial steps that use only `weights.pair_l1` and `pair_edges`. They are several times faster, and the
    discriminators then start on painted outputs instead of near-photographs. Not in the paper."""
    epochs: int = 20
    """Number of equal parts of the run; the weight of the supervised branch decays after each."""
    constant: float = 0.5
    """Fraction of the run before the learning rate begins to fall linearly to 0."""
    learning_rate: float = 2e-4
    betas: tuple[float, ...] = (0.5, 0.999)
    clip: float = 1.0
    """Maximum gradient norm of each network; 0 = no limit."""
    batch: int = reducible(1)
    """Images per device and micro-batch."""
    accumulate: int = 1
    """Micro-batches per step, for gradient accumulation."""
    precision: Precision = "fp32"
    compile: bool = changeable(False)
    """Whether to apply torch.compile to G. It starts slowly and then runs faster, especially on a GPU."""
    ema: float = 0.999
    """Decay of the generator's moving average, which is what is saved; 0 saves the last weights."""
    official_compat: bool = False
    """Repeat two defects of the official code: λ_pair never decays, λ of StylePatchNCE counts twice."""
    device: Literal["auto", "cpu"] = changeable("auto")
    workers: int = changeable(2)
    name: str = changeable("style")
    """Name of the style file that is written."""
    licence: str = changeable("")
    """Licence of the style; empty = unknown, and the card says so."""
    commercial_use: bool = changeable(False)
    """Whether the licences of all images allow it."""
    data: tuple[str, ...] = changeable(())
    """Sources of the training data with their licences, for the model card."""

    def __post_init__(self) -> None:
        if min(self.batch, self.accumulate, self.epochs, self.discriminator_width) < 1:
            raise ConfigError("batch, accumulate, epochs and discriminator_width must be at least 1")
        if not 0 <= self.ema < 1 or not 0 <= self.constant <= 1 or len(self.betas) != 2:
            raise ConfigError("ema must be in [0, 1), constant in [0, 1], and betas takes two numbers")
        if self.pairs_first and not self.weights.pair_l1 + self.weights.pair_edges:
            raise ConfigError("pairs_first needs weights.pair_l1 or weights.pair_edges")
        is_contrastive = self.weights.contrast or (self.pairs and self.weights.style_nce)
        if self.generator == "translator" and is_contrastive and self.translator.blocks < 4:
            raise ConfigError("translator.blocks must be at least 4: the contrastive losses read layer 16")
        if self.lite.dial:
            raise ConfigError("lite.dial: only `train lite` trains a strength input")
        # The paper's losses have no outline term.
        object.__setattr__(self, "lite", replace(self.lite, line=False))
        multiple = Lite.multiple if self.generator == "lite" else Translator.multiple
        if self.augment.size % multiple:
            raise ConfigError(f"augment.size {self.augment.size} must be a multiple of {multiple}")
        if self.features_side < 32:
            raise ConfigError("features_side must be at least 32")
        if self.pair_augment is not None and self.pair_augment.size != self.augment.size:
            raise ConfigError(
                f"pair_augment.size {self.pair_augment.size} must be augment.size {self.augment.size}: "
                "both go through one pass"
            )

    @property
    def pair_folders(self) -> tuple[Path, ...]:
        """The folders of pairs, if any."""
        if self.pairs is None:
            return ()
        return (self.pairs,) if isinstance(self.pairs, Path) else self.pairs


TrainingSet = ImageSet | InMemoryImageSet | PairSet


def open_sets(recipe: Recipe) -> dict[str, TrainingSet]:
    """The data of a recipe: "photo", "painting" and, with supervision, "pair".

    Raises:
        DataError: a folder is missing or holds nothing usable.
    """
    return {name: open_set(recipe, name, folders) for name, folders in set_folders(recipe).items()}


def set_folders(recipe: Recipe) -> dict[str, tuple[Path, ...]]:
    """Return the folders of each data set of `open_sets`, so that a dry run can check them separately."""
    if recipe.pairs_first and not recipe.pairs:
        raise ConfigError("pairs_first: there are no pairs; name their folder in `pairs`")
    sets = {"photo": (recipe.photos,), "painting": (recipe.paintings,), "pair": recipe.pair_folders}
    return {name: folders for name, folders in sets.items() if folders}


def open_set(recipe: Recipe, name: str, folders: tuple[Path, ...]) -> TrainingSet:
    """Open one entry of `set_folders`."""
    salt = {"photo": 1, "painting": 2, "pair": 3}[name]
    if name == "pair":
        pairs = [pair for folder in folders for pair in find_pairs(folder)]
        return PairSet(pairs, recipe.pair_augment or recipe.augment, recipe.run.seed, salt)
    entries = scan(folders[0], max(8, recipe.augment.size // 2))
    kind = InMemoryImageSet if recipe.in_memory else ImageSet
    return kind(entries, recipe.augment, recipe.run.seed, salt)


def build_networks(recipe: Recipe, supervised: bool) -> dict[str, Any]:
    """New networks by role: g (a FeatureGenerator), d, d_pair, heads, heads_pair; unused ones are left out.

    Raises:
        CheckpointError: `recipe.start` isn't a generator of this recipe's shape.
    """
    net = Lite(recipe.lite) if recipe.generator == "lite" else Translator(recipe.translator)
    if isinstance(net, Lite) and not net.params.brush:
        nn.init.constant_(net.get_parameter("cover.bias"), _FIRST_COVER)
    weights, contrast = recipe.weights, recipe.contrast
    channels = net.feature_channels
    width, layers = recipe.discriminator_width, recipe.discriminator_layers
    parts: dict[str, nn.Module] = {"g": FeatureGenerator(net)}
    if weights.gan:
        parts["d"] = PatchDiscriminator(PatchParams(3, width, layers))
    if weights.contrast:
        parts["heads"] = ProjectionHeads(channels, contrast.width)
    if supervised and weights.pair_gan:
        parts["d_pair"] = PatchDiscriminator(PatchParams(6, width, layers))
    if supervised and weights.style_nce:
        parts["heads_pair"] = ProjectionHeads(channels, contrast.width)
    if recipe.start is not None:
        pretrained, start = load_checkpoint(recipe.start)
        if isinstance(pretrained, Lite):
            pretrained = pretrained.with_strength(1.0)
        if start.architecture != recipe.generator or pretrained.params != net.params:
            raise CheckpointError(
                f"{recipe.start} is a {start.architecture} with {pretrained.params}; "
                f"the recipe asks for a {recipe.generator} with {net.params}"
            )
        net.load_state_dict(pretrained.state_dict())
    return parts


def schedule_at(recipe: Recipe, index: int) -> ScheduleValues:
    """Evaluate the schedules at step `index`."""
    steps, contrast = recipe.run.steps, recipe.contrast
    epoch = epoch_of(index, steps, recipe.epochs)
    return ScheduleValues(
        gamma=gamma_schedule(index, steps, contrast.gamma_start, contrast.gamma_end),
        pair_weight=pair_weight(epoch, recipe.epochs, recipe.official_compat),
        double_style_nce=recipe.official_compat,
    )
