"""One command's work: pictures in, a style under a name out, with a card, a sheet and figures.

learnt = learn_style([Path("a.jpg"), Path("b.jpg")], LearnSettings("mine", minutes=15))
print(learnt.usage)
"""

from __future__ import annotations

import copy
import hashlib
import json
import logging
import shutil
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any, Literal

import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.errors import ConfigError, listed
from scenivid.learn.gather import Material, gather, picture
from scenivid.learn.measure import measure, measure_flicker, painter
from scenivid.learn.program import LearnProgram
from scenivid.learn.recipe import Recipe
from scenivid.machine.atomic import whole
from scenivid.perception.efficientnet import EfficientNetLite0, load_efficientnet
from scenivid.styles.checkpoint import UNKNOWN_LICENCE, ModelCard, load_checkpoint, read_card, save_checkpoint
from scenivid.styles.legacy.lite.network import Lite
from scenivid.styles.offered import check_name, spelled
from scenivid.styles.places import earlier_editions, lite_network, models_dir
from scenivid.styles.zoo import entries, find
from scenivid.training.run.checkpoint import CHECKPOINT, read_checkpoint
from scenivid.training.run.log import grid, save_png
from scenivid.training.run.loop import Progress, train
from scenivid.training.run.watchdog import Sign

_log = logging.getLogger(__name__)

_SIGNS = (
    Sign("temporal", 0.5, True, "the output jumps when the input moves a little"),
    Sign("anchor", 1.5, True, "the image content is lost"),
)
_USUAL_START = "aozora"
_GAP = 2
"""White pixels between the rows of a sheet."""
_FLICKER_LOOKS, _FLICKER_SHARE = 4.0, 0.1
"""Time for measuring flicker, relative to measuring pictures; and its largest share of the whole time."""
_SHEET_SIDE = (192, 288)
"""Height and width of each picture on the sheet, in pixels."""


@dataclass(frozen=True)
class LearnSettings:
    """Settings of a training run, besides the pictures."""

    name: str
    """Name under which `--style` will find the style."""
    minutes: float = 15.0
    """Minutes for the whole run."""
    start: str | None = None
    """The style to begin with; None for aozora, and with pairs for the nearest."""
    photos: Path | None = None
    """A folder of photographs, or a video; None takes what is at hand."""
    ink: Literal["learn", "off"] = "learn"
    licence: str = ""
    """Licence of the style, for its card; empty if unknown."""
    out: Path | None = None
    """Folder of the run; None: runs/NAME."""
    seed: int = 0

    def __post_init__(self) -> None:
        if not self.minutes > 0:
            raise ConfigError(f"minutes must be above 0, got {self.minutes}")

    @property
    def folder(self) -> Path:
        """Folder of the run."""
        return self.out or Path("runs") / self.name


@dataclass(frozen=True)
class Learnt:
    """A style that was learnt."""

    path: Path
    """The file, also kept under its name."""
    sheet: Path
    figures: Mapping[str, Any]
    notes: tuple[str, ...]
    usage: str
    """A command that uses it."""


Tell = Callable[[float, float], None]
"""Called with the seconds spent and the seconds allowed."""


def learn_style(
    pictures: Sequence[Path], settings: LearnSettings, tell: Tell | None = None, began: float | None = None
) -> Learnt:
    """Learn a look from 1 to 500 pictures; the same call again resumes a stopped run.

    OUT/sheet.png shows every minute how far it is. However it ends, the best so far is kept under the name.

    Args:
        settings: `minutes` are all that it takes, gathering and measuring included.
        began: `time.monotonic()` when the minutes began; None for now.

    Raises:
        ConfigError: the name is taken or none, the start is no lite style, or OUT holds another run.
        DataError: no usable pictures or photographs.
        DependencyError: the extra `train` isn't installed.
        DivergedError: the training broke down.
        Cancelled: Ctrl-C or SIGTERM; the best so far is kept.
    """
    began = time.monotonic() if began is None else began
    name, folder = check_free(settings.name), settings.folder
    named = spelled(settings.start or _USUAL_START)
    older = f"{named}-1"  # of an embedded style that isn't a lite network any more
    start = find(older if older in earlier_editions() else named)
    base, base_card = load_checkpoint(start)
    if not isinstance(base, Lite):
        raise ConfigError(f"{named} is a {base_card.architecture} network: --from takes a lite style")
    folder.mkdir(parents=True, exist_ok=True)
    material = gather(pictures, settings.photos, folder / "photos")
    for note in material.notes:
        _log.warning("%s", note)
    recipe = _recipe(settings, material, start, base_card)
    sheet = folder / "sheet.png"

    def looked(rows: Tensor, figures: Mapping[str, float]) -> None:
        rows = F.interpolate(rows, _SHEET_SIDE, mode="area")
        with whole(sheet) as part:
            save_png(grid(list(torch.split(rows, len(rows) // 3))), part)

    held = torch.cat([_cut(picture(entry)) for entry in material.held_photos])
    program = LearnProgram(recipe, list(material.photos), held, looked)
    eye, looked_at = load_efficientnet(), time.monotonic()
    before = measure(material, {"start": painter(copy.deepcopy(base).float(), program.start_ink)}, eye)
    look_s = time.monotonic() - looked_at
    total = 60 * settings.minutes
    flickers = material.clip is not None and _FLICKER_LOOKS * look_s < _FLICKER_SHARE * total
    after_s = (2 + _FLICKER_LOOKS * flickers) * look_s
    style = folder / f"{name}.safetensors"
    card = _card(settings, material, base, base_card, program)

    def export(step: int) -> None:
        program.look()
        _keep(style, program, replace(card, recipe=f"{card.recipe}, {step} steps"))

    def progress(_: Progress) -> None:
        if tell is not None:
            tell(min(time.monotonic() - began + spent, total), total)

    begun = read_checkpoint(folder / CHECKPOINT) if (folder / CHECKPOINT).is_file() else None
    spent = 0.0 if begun is None else float(begun["state"]["clock"]["spent"])
    left = total - after_s - (time.monotonic() - began) - spent
    if begun is None or settings.minutes > begun["recipe"]["minutes"]:
        left = max(left, 1.0)  # the palette is there before the first step; and who gives more gets a step
    if left > 0:
        program.recipe = replace(recipe, minutes=(spent + left) / 60)
        train(
            program,
            recipe if begun is None else _as_begun(recipe, begun["recipe"]),
            folder,
            recipe.run,
            minutes=left / 60,
            progress=progress,
            signs=_SIGNS,
            export=export,
        )
    if not style.is_file():
        raise ConfigError(
            f"{folder} already contains a run of {settings.minutes:g} minutes: raise --minutes to continue"
        )
    if left <= 0:
        _log.warning(
            "nothing more was learnt: of %g minutes, %.1f were already used, and evaluation needs the rest;"
            " raise --minutes to continue", settings.minutes, spent / 60,
        )  # fmt: skip
    figures = _figures(material, style, before, program.ink, eye, flickers)
    network, last = load_checkpoint(style)
    save_checkpoint(style, network, replace(last, figures=figures), torch.float16)
    install(style, name)
    (folder / "figures.json").write_text(json.dumps(figures, indent=1), encoding="utf-8")
    usage = f"scenivid stylize in.mp4 out.mp4 --style {name}"
    return Learnt(style, sheet, figures, material.notes, usage)


def _recipe(settings: LearnSettings, material: Material, start: Path, card: ModelCard) -> Recipe:
    base = Recipe()
    return replace(
        base,
        run=replace(base.run, seed=settings.seed),
        pictures=material.pictures,
        photos=settings.photos or Path("what was at hand"),
        start=start,
        content=_digest((start, *material.pictures)),
        minutes=settings.minutes,
        ink=settings.ink,
        paint=card.paint or base.paint,
    )


def _as_begun(recipe: Recipe, begun: Mapping[str, Any]) -> Recipe:
    """`recipe` with the places that are on record, if the same files lie elsewhere now."""
    start, pictures = Path(begun["start"]), tuple(map(Path, begun["pictures"]))
    known = begun.get("content") or _digest((lite_network(start), *pictures))
    return replace(recipe, start=start, pictures=pictures) if known == recipe.content else recipe


def _digest(files: Sequence[Path]) -> str:
    """Of what the files hold; those that are gone count as empty."""
    digest = hashlib.sha256()
    for path in files:
        digest.update(hashlib.sha256(path.read_bytes() if path.is_file() else b"").digest())
    return digest.hexdigest()[:20]


def _card(
    settings: LearnSettings, material: Material, base: Lite, card: ModelCard, program: LearnProgram
) -> ModelCard:
    names = [path.name for path in material.pictures]
    shown = listed(names, 12)
    return ModelCard(
        name=settings.name,
        architecture="lite",
        params=asdict(program.net.net.params),
        description=f"Learnt from {len(names)} picture{'s' if len(names) > 1 else ''}: {shown}",
        licence=settings.licence or UNKNOWN_LICENCE,
        commercial_use=False,
        data=(
            f"pictures: {shown}; licence: {settings.licence or 'not given'}",
            f"content: {material.told}",
            f"start: {card.name} ({card.licence})",
        ),
        paint=card.paint,
        ink=program.ink if base.params.line else None,
        recipe=f"scenivid styles learn --name {settings.name} --minutes {settings.minutes:g} "
        f"--from {settings.start or _USUAL_START}",
        limits="Learnt in minutes: palette, tone and texture of the pictures, not their shapes.",
        notes="; ".join(material.notes),
    )


def _keep(style: Path, program: LearnProgram, card: ModelCard) -> None:
    """The best weights so far, in the run's folder and under the name."""
    save_checkpoint(style, program.best.net, card, torch.float16)
    install(style, card.name)


def check_free(name: str) -> str:
    """`name`, if a learnt style may have it.

    Raises:
        ConfigError: it is another style's, or can't name any.
    """
    check_name(name)
    taken = next(
        (one for one in entries() if one.name == name and one.place not in ("installed", "preset")), None
    )
    if taken is not None:
        raise ConfigError(f"{name} is an {taken.place} style: choose another --name")
    return name


def install(style: Path, name: str) -> None:
    """Keep a style under its name, where `--style` finds it.

    Raises:
        ConfigError: what is there wasn't learnt.
    """
    target = models_dir() / f"{name}.safetensors"
    if target.is_file() and not read_card(target).recipe.startswith("scenivid styles learn"):
        raise ConfigError(f"{target} was not created by `styles learn`: choose another --name")
    with whole(target) as part:
        shutil.copyfile(style, part)


def _figures(
    material: Material,
    style: Path,
    before: tuple[dict[str, dict[str, float]], Tensor],
    ink: float,
    eye: EfficientNetLite0,
    flickers: bool,
) -> dict[str, Any]:
    """Figures of the learnt style, beside `before`: of photographs and the start style; and the sheet."""
    network, _ = load_checkpoint(style)
    assert isinstance(network, Lite)
    measured, rows = measure(material, {"learnt": painter(network.float(), ink)}, eye)
    row = (rows.shape[1] + _GAP) // 3  # both sheets show photographs, a style's paintings, and pictures
    with whole(style.parent / "sheet.png") as part:
        save_png(torch.cat([before[1][:, : 2 * row], rows[:, row:]], 1), part)
    figures: dict[str, Any] = {
        f"{key}_{name}": round(value, 4)
        for name, values in (before[0] | measured).items()
        for key, value in values.items()
    }
    flicker = measure_flicker(material.clip, style) if flickers and material.clip is not None else None
    if flicker is not None:
        figures["e_warp_over_source"] = round(flicker, 3)
    figures["held_out"] = (
        f"{len(material.held_pictures)} pictures, {len(material.held_photos)} photographs"
        if material.held_out
        else f"{len(material.held_photos)} photographs; pictures are those learnt from"
    )
    return figures


def _cut(image: Tensor) -> Tensor:
    """2 : 3 in the middle, [1, 3, 240, 352]: as much as a look a minute may cost."""
    height, width = image.shape[-2:]
    tall, wide = min(height, width * 15 // 22), min(width, height * 22 // 15)
    top, left = (height - tall) // 2, (width - wide) // 2
    image = image[..., top : top + tall, left : left + wide]
    return F.interpolate(image, (240, 352), mode="bicubic", antialias=True).clamp(0, 1)
