"""The recipe of a chain: one table per stage, and how a time limit is divided among the stages."""

from __future__ import annotations

from dataclasses import dataclass, replace
from importlib import resources
from pathlib import Path
from typing import Any, Literal

from scenivid.errors import ConfigError
from scenivid.machine.toml import read_toml
from scenivid.training.finetune import run as finetune
from scenivid.training.lite import recipe as lite_recipe
from scenivid.training.pairs import run as pairs
from scenivid.training.recipe import changeable, load_recipe
from scenivid.training.style import recipe as style_recipe
from scenivid.training.style.run import count_steps
from scenivid.training.stylegan import run as stylegan
from scenivid.training.stylegan.run import NETWORKS_FILE
from scenivid.training.translator import recipe as translator_recipe
from scenivid.training.translator.run import STYLE_FILE

DISTILLATION = "lite"
"""The last stage, under the name that folders and recipes store. It no longer trains a lite network."""
STAGES = ("stylegan", "finetune", "pairs", "redraw", "translator", "plain", DISTILLATION)
"""Each stage is run by the `program` of its recipe. For the distillation, that is `train style`."""
PURPOSES = {
    "stylegan": "training a generator of photos",
    "finetune": "adapting the generator to the paintings",
    "pairs": "generating training pairs",
    "redraw": "making training pairs from the photos",
    "translator": "training the photo-to-anime model",
    "plain": "training that model without StylePatchNCE, for comparison",
    DISTILLATION: "making the final, fast style",
}
"""What each stage does, for its line in the log."""


@dataclass(frozen=True)
class TimeShares:
    """How a time limit is divided among the stages; unused time goes to the later ones."""

    stylegan: float = changeable(0.45)
    finetune: float = changeable(0.12)
    pairs: float = changeable(0.05)
    redraw: float = changeable(0.05)
    translator: float = changeable(0.26)
    plain: float = changeable(0.26)
    lite: float = changeable(0.1)
    """That of `DISTILLATION`."""
    page: float = changeable(0.02)
    """Share for the metrics, the sheet and the clip of the report."""

    def __post_init__(self) -> None:
        if min(vars(self).values()) <= 0:
            raise ConfigError("every value in [shares] must be above 0")


@dataclass(frozen=True)
class Recipe:
    """Settings of one chain. Folders and files passed from stage to stage are filled in automatically."""

    program: Literal["chain"] = "chain"
    photos: Path = Path("data/open/photos")
    anime: Path = Path("data/open/paintings")
    """Images of the target style."""
    heldout: Path | None = changeable(None)
    """Photographs for the metrics and the sheet that aren't trained on; none = `photos`."""
    side: int | None = changeable(None)
    """Side, in pixels, of the crops for the metrics and the sheet; none = as the translator's."""
    beside: tuple[str, ...] = changeable(())
    """Other styles that are measured on the same photographs."""
    minutes: float | None = changeable(None)
    """Time limit of the chain, unless `--minutes` is given."""
    clip: Path | None = changeable(None)
    """Video that is stylised at the end; none = a slow pan across one of the photographs."""
    source: Path | None = None
    """A StyleGAN2 checkpoint for photographs, or "stylegan2-scenes", that replaces the first stage."""
    name: str = changeable("chain")
    """Name of the style files that are written."""
    licence: str = changeable("")
    """Licence of the styles; empty = unknown, and their cards say so."""
    commercial_use: bool = changeable(False)
    data: tuple[str, ...] = changeable(())
    """Sources of the images with their licences, for the model cards."""
    crops: int = 256
    """Number of crops on which the distances to the style are measured."""
    shares: TimeShares = TimeShares()
    stylegan: stylegan.Recipe = stylegan.Recipe()
    finetune: finetune.Recipe = finetune.Recipe()
    redraw: pairs.Recipe | None = None
    """Additional pairs of photographs stylized by an existing style; none = only those of the StyleGAN2s."""
    pairs: pairs.Recipe = pairs.Recipe()
    compare: bool = changeable(False)
    """Whether to train the translator once more without StylePatchNCE, as an ablation."""
    translator: translator_recipe.Recipe = translator_recipe.Recipe()
    style: style_recipe.Recipe = style_recipe.Recipe(ink=0.8)
    """Settings of the last stage, which distils the translator."""

    def __post_init__(self) -> None:
        if self.crops < 8 or (self.side is not None and self.side < 32):
            raise ConfigError("crops must be at least 8, and side at least 32 px")
        if self.minutes is not None and self.minutes <= 0:
            raise ConfigError("minutes must be above 0, or none for no time limit")

    @property
    def stages(self) -> tuple[str, ...]:
        """Names of the stages to run, in order."""
        enabled = {"stylegan": self.source is None, "redraw": self.redraw is not None, "plain": self.compare}
        return tuple(stage for stage in STAGES if enabled.get(stage, True))


def preset(name: str) -> Path:
    """The recipe file of a preset."""
    return Path(str(resources.files("scenivid.training.chain") / f"{name}.toml"))


def stage_recipes(recipe: Recipe, out: Path) -> dict[str, Any]:
    """Return each stage's recipe, with its inputs set to the outputs of the earlier stages in `out`."""
    source = recipe.source or out / "stylegan" / NETWORKS_FILE
    gans = replace(recipe.pairs.stylegan, source=source, target=out / "finetune" / NETWORKS_FILE)
    card: dict[str, Any] = {
        "name": recipe.name, "licence": recipe.licence,
        "commercial_use": recipe.commercial_use, "data": recipe.data,
    }  # fmt: skip
    recipes: dict[str, Any] = {
        "stylegan": replace(recipe.stylegan, images=recipe.photos),
        "finetune": replace(recipe.finetune, source=source, images=recipe.anime),
        "pairs": replace(recipe.pairs, pairs="stylegan", stylegan=gans),
        DISTILLATION: replace(
            recipe.style, photos=recipe.photos, teacher=str(out / "translator" / STYLE_FILE), **card
        ),
    }
    supervision: Path | tuple[Path, ...] = out / "pairs"
    if recipe.redraw is not None:
        photo = replace(recipe.redraw.photo, photos=recipe.photos)
        recipes["redraw"] = replace(recipe.redraw, pairs="redraw", photo=photo)
        supervision = (out / "pairs", out / "redraw")
    recipes["translator"] = translator = replace(
        recipe.translator, photos=recipe.photos, paintings=recipe.anime, pairs=supervision, **card
    )
    recipes["plain"] = replace(translator, weights=replace(translator.weights, style_nce=0.0))
    saved = out / DISTILLATION / "recipe.toml"
    begun = read_toml(saved) if saved.is_file() else {"drawn": recipe.style.drawn}
    if begun.get("drawn"):
        recipes[DISTILLATION] = replace(recipes[DISTILLATION], examples=recipe.style.examples or recipe.anime)
    if begun.get("program") == "lite":  # the program that began a stage finishes it
        lite = replace(load_recipe(lite_recipe.Recipe, saved), run=recipe.style.run)
        recipes[DISTILLATION] = replace(
            lite, photos=recipe.photos, teacher=out / "translator" / STYLE_FILE, **card
        )
    return {name: recipes[name] for name in recipe.stages}


def steps_of(recipe: Any) -> int:
    """The number of steps of a stage. For `pairs`, it is the number of batches of candidates."""
    if recipe.program == "style":
        return count_steps(recipe)
    steps: int = -(-recipe.candidates // recipe.batch) if recipe.program == "pairs" else recipe.run.steps
    return steps


def table_of(stage: str, recipe: Any) -> str:
    """The name of the table in a chain's recipe that holds a stage's settings."""
    return stage if stage == "redraw" else str(recipe.program)
