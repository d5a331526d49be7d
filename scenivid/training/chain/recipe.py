"""Settings of the whole chain: one table a stage, and how a time budget is divided among them."""

from __future__ import annotations

from dataclasses import dataclass, replace
from importlib import resources
from pathlib import Path
from typing import Any, Literal

from scenivid.errors import ConfigError
from scenivid.machine.toml import read_toml
from scenivid.styles.legacy.lite.network import LiteParams
from scenivid.training.finetune import run as finetune
from scenivid.training.lite import recipe as lite_recipe
from scenivid.training.pairs import run as pairs
from scenivid.training.recipe import changeable
from scenivid.training.style import recipe as style_recipe
from scenivid.training.stylegan import run as stylegan
from scenivid.training.stylegan.results import NETWORKS_FILE
from scenivid.training.translator import recipe as translator_recipe
from scenivid.training.translator.run import STYLE_FILE

STAGES = ("stylegan", "finetune", "pairs", "redraw", "translator", "plain", "lite")
"""Each is run by the `program` of its recipe: `lite`, the distillation, by `train style`."""


@dataclass(frozen=True)
class TimeShares:
    """How a time limit is divided among the stages; what one leaves unused goes to the next."""

    stylegan: float = changeable(0.45)
    finetune: float = changeable(0.12)
    pairs: float = changeable(0.05)
    redraw: float = changeable(0.05)
    translator: float = changeable(0.26)
    plain: float = changeable(0.26)
    lite: float = changeable(0.1)
    page: float = changeable(0.02)
    """Share for the figures, the sheet and the clip at the end."""

    def __post_init__(self) -> None:
        if min(vars(self).values()) <= 0:
            raise ConfigError("shares: each must be above 0")


@dataclass(frozen=True)
class Recipe:
    """Settings of one chain. Folders and files passed from stage to stage are filled in automatically."""

    program: Literal["chain"] = "chain"
    photos: Path = Path("data/open/photos")
    anime: Path = Path("data/open/paintings")
    """Pictures of the style."""
    heldout: Path | None = changeable(None)
    """Photographs for the figures and the sheet that aren't trained on; none = `photos`."""
    side: int | None = changeable(None)
    """Side, in pixels, of the crops for the figures and the sheet; none = as the translator's."""
    beside: tuple[str, ...] = changeable(())
    """Other styles that are measured on the same photographs."""
    minutes: float | None = changeable(None)
    """Time limit of the chain, where the command gives none."""
    clip: Path | None = changeable(None)
    """Video that is stylised at the end; none = a slow look across one of the photographs."""
    source: Path | None = None
    """Networks of a StyleGAN2 of photographs, of the published layout, in place of the first stage."""
    name: str = changeable("chain")
    """Name of the style files that are written."""
    licence: str = changeable("")
    """Licence of the styles; empty = unknown, and their cards say so."""
    commercial_use: bool = changeable(False)
    data: tuple[str, ...] = changeable(())
    """Sources of the images with their licences, for the cards."""
    crops: int = 256
    """Crops on which the distances to the style are taken."""
    shares: TimeShares = TimeShares()
    stylegan: stylegan.Recipe = stylegan.Recipe()
    finetune: finetune.Recipe = finetune.Recipe()
    redraw: pairs.Recipe | None = None
    """More pairs: photographs, and what a style makes of them; none = only those of the StyleGAN2s."""
    pairs: pairs.Recipe = pairs.Recipe()
    compare: bool = changeable(False)
    """Whether to train the translator once more without StylePatchNCE, to see what that does."""
    translator: translator_recipe.Recipe = translator_recipe.Recipe()
    style: style_recipe.Recipe = style_recipe.Recipe(ink=0.8)
    """Of the stage `lite`."""
    lite: lite_recipe.Recipe = lite_recipe.Recipe(network=LiteParams(line=False))
    """Replaces `style` in a chain whose last stage was begun by `train lite`, in an earlier release."""

    def __post_init__(self) -> None:
        if self.crops < 8 or (self.side is not None and self.side < 32):
            raise ConfigError("crops must be at least 8, and side at least 32 px")
        if self.minutes is not None and self.minutes <= 0:
            raise ConfigError("minutes must be above 0; none = until every stage has done its steps")
        if self.lite.strengths or self.lite.network.line:
            raise ConfigError(
                "lite: a network distilled from a translator has one strength and no lines (network.line = "
                "false)"
            )

    @property
    def stages(self) -> tuple[str, ...]:
        """Names of the stages to run, in order."""
        wanted = {"stylegan": self.source is None, "redraw": self.redraw is not None, "plain": self.compare}
        return tuple(stage for stage in STAGES if wanted.get(stage, True))


def preset(name: str) -> Path:
    """The recipe file of a preset."""
    return Path(str(resources.files("scenivid.training.chain") / f"{name}.toml"))


def stage_recipes(recipe: Recipe, out: Path) -> dict[str, Any]:
    """Each stage's own recipe, its inputs being the outputs of those before it in `out`."""
    first = recipe.source or out / "stylegan" / NETWORKS_FILE
    gans = replace(recipe.pairs.stylegan, source=first, target=out / "finetune" / NETWORKS_FILE)
    card: dict[str, Any] = {
        "name": recipe.name, "licence": recipe.licence,
        "commercial_use": recipe.commercial_use, "data": recipe.data,
    }  # fmt: skip
    made: dict[str, Any] = {
        "stylegan": replace(recipe.stylegan, images=recipe.photos),
        "finetune": replace(recipe.finetune, source=first, images=recipe.anime),
        "pairs": replace(recipe.pairs, pairs="stylegan", stylegan=gans),
        "lite": replace(
            recipe.style, photos=recipe.photos, teacher=str(out / "translator" / STYLE_FILE), **card
        ),
    }
    supervision: Path | tuple[Path, ...] = out / "pairs"
    if recipe.redraw is not None:
        photo = replace(recipe.redraw.photo, photos=recipe.photos)
        made["redraw"] = replace(recipe.redraw, pairs="redraw", photo=photo)
        supervision = (out / "pairs", out / "redraw")
    made["translator"] = translator = replace(
        recipe.translator, photos=recipe.photos, paintings=recipe.anime, pairs=supervision, **card
    )
    made["plain"] = replace(translator, weights=replace(translator.weights, style_nce=0.0))
    if (begun := out / "lite" / "recipe.toml").is_file() and read_toml(begun).get("program") == "lite":
        lite = replace(recipe.lite, run=recipe.style.run)
        made["lite"] = replace(lite, photos=recipe.photos, teacher=out / "translator" / STYLE_FILE, **card)
    return {name: made[name] for name in recipe.stages}


def steps_of(recipe: Any) -> int:
    """Steps of a stage; how many pairs are to be made says it for `pairs`."""
    steps: int = -(-recipe.candidates // recipe.batch) if recipe.program == "pairs" else recipe.run.steps
    return steps
