"""Migrates a recipe file when it is read: old keys get today's names, and values today's units."""

from __future__ import annotations

import copy
import logging
from collections.abc import Callable
from typing import Any

from scenivid.errors import ConfigError

_log = logging.getLogger(__name__)
TomlTable = dict[str, Any]
_DIFFUSION = {
    "kind": "img2img", "model": "stabilityai/sd-turbo", "strength": 0.5, "steps": 50, "guidance": 7.5,
    "negative": "",
}  # fmt: skip
"""Defaults of the first release for pairs made by diffusion."""
_GAN_BATCH = {"stylegan": 16, "finetune": 8}
_SHARED_WITH_STYLE = "run", "paint", "crop", "batch", "size", "views", "workers", "cache"
_CROP = 224
"""Default side of crops in `train lite` of the first release, in pixels."""


def migrate_recipe(program: str | None, recipe: TomlTable) -> None:
    """Replace the old keys of a recipe in place, and log each replacement.

    Args:
        program: the name of the `scenivid train` program that the recipe is for.

    Raises:
        ConfigError: a key is present under both names, or its value is invalid.
    """
    try:
        _rename(recipe, "init", "start")
        _rename(recipe, "ema_decay", "ema")
        _rename(recipe, "bf16", "precision", _precision)
        _upgrade_gan(recipe.get("gan"), _GAN_BATCH.get(program or "", 1))
        _upgrade_widths(recipe.get("network"))
        _upgrade_widths(recipe.get("lite"))
        if program == "pairs":
            _upgrade_diffusion(recipe)
        if program == "lite":
            _upgrade_lite(recipe)
        if program == "chain":
            _upgrade_chain(recipe)
    except (TypeError, ValueError, ArithmeticError) as exc:
        raise ConfigError(f"recipe: a former key has an invalid value ({exc})") from exc


def _rename(
    table: TomlTable, former: str, name: str, convert: Callable[[Any], Any] = lambda same: same
) -> None:
    if former not in table:
        return
    if name in table:
        raise ConfigError(f"recipe: {former} is the former name of {name}: remove one of them")
    table[name] = convert(table.pop(former))
    _log.info("recipe: %s is called %s now; its value is %s", former, name, table[name])


def _precision(bf16: bool) -> str:
    return "bf16" if bf16 else "fp32"


def _upgrade_gan(gan: Any, batch: int) -> None:
    """Convert `ema_images`, the EMA's half-life in images, and "ada", which meant adaptive DiffAugment."""
    if not isinstance(gan, dict) or not {"ema_images", "bf16"} & gan.keys():
        return
    _rename(gan, "ema_images", "ema", lambda images: 0.5 ** (gan.get("batch", batch) / images))
    _rename(gan, "bf16", "precision", _precision)
    if gan.get("augment") == "ada":
        gan["augment"] = "adaptive-diffaugment"
        _log.info('recipe: augment = "ada" is called "adaptive-diffaugment" now')


def _upgrade_widths(lite: Any) -> None:
    """Move the first of four `widths`, the one at half resolution, to `head`."""
    if isinstance(lite, dict) and len(lite.get("widths", ())) == 4:
        lite["head"], *lite["widths"] = lite["widths"]
        _log.info("recipe: of four widths, the first is called head now: %s", lite["head"])


def _upgrade_diffusion(recipe: TomlTable) -> None:
    photo = recipe.get("photo", {})
    former = {name: photo.pop(name) for name in ("model", "prompt", "strength") if name in photo}
    if recipe.get("pairs") == "diffusion" or former:
        size = {"side": photo.get("size", 256)}
        recipe["diffusion"] = {**_DIFFUSION, **size, **former, **recipe.get("diffusion", {})}
        _log.info("recipe: the diffusion settings of photo have moved to diffusion")
    if recipe.get("pairs") == "diffusion":
        recipe["pairs"] = "diffusers"


def _upgrade_chain(recipe: TomlTable) -> None:
    """Replace `[lite]` by `[style]` as a chain's last stage, with the same step count and sizes."""
    lite, style = recipe.get("lite"), recipe.get("style", {})
    if not isinstance(lite, dict) or not isinstance(style, dict):
        return
    del recipe["lite"]
    lite_keys = lite | dict(lite.get("pairs", {}))
    shared = {key: lite_keys[key] for key in _SHARED_WITH_STYLE if lite_keys.get(key, "none") != "none"}
    if "crop" in shared:
        shared["crop"] = max(shared["crop"], 48)
    if "size" in shared:
        shared["size"] = max(shared["size"] // 2 * 2, shared.get("crop", 48))
    recipe["style"] = copy.deepcopy(shared) | style
    _log.info("recipe: [lite] is replaced by [style], which takes over: %s", ", ".join(shared) or "nothing")


def _upgrade_lite(recipe: TomlTable) -> None:
    _rename(recipe, "twins", "moved")
    if "reach" in recipe:
        shift = recipe.pop("reach") / recipe.get("crop", _CROP)
        recipe["motion"] = {"shift": shift, **recipe.get("motion", {})}
        _log.info("recipe: reach is called motion.shift now, a fraction of the crop: %.3f", shift)
    if recipe.pop("balance_from", "none") != "none":
        _log.warning("recipe: balance_from has no effect any more; use pairs.rare to oversample images")
