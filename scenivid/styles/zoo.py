"""Lists and loads styles: built-in, installed, from a plug-in, published by others, or given as a file."""

from __future__ import annotations

import difflib
import logging
import re
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from scenivid.errors import CheckpointError, ConfigError
from scenivid.machine.arguments import check_flags
from scenivid.machine.devices import check_cpu_precision
from scenivid.machine.lazy import torch
from scenivid.styles import paths
from scenivid.styles.card import ModelCard, read_card
from scenivid.styles.families import families, family_of
from scenivid.styles.names import PUBLISHED_STYLES, canonical_name
from scenivid.styles.onnx.options import OnnxOptions, unexpected_style_image
from scenivid.styles.plugins import ARCHITECTURE, find_plugin, plugin_cards, plugin_names
from scenivid.styles.presets import built_in
from scenivid.styles.provenance import list_effect_models
from scenivid.styles.style_file import StyleFile

if TYPE_CHECKING:
    from torch import nn

    from scenivid.styles.colour_grade import ColourGrade
    from scenivid.styles.interface import Stylizer

STYLES = tuple(families())
"""Architectures that are styles; other built-in networks, such as the segmenters, aren't."""
SMOOTHING = 4.0
"""Default time constant, in frames, for smoothing the translator's normalisation statistics.

A longer one preserves more of the source's brightness changes, which per-frame statistics cancel.
"""
_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class StyleEntry:
    """A style that `load_style` knows by name."""

    name: str
    place: str
    """Its origin: "embedded" (a built-in model), "preset" (a built-in style file without its own model),
    "installed", "plugin" (added by another package), or "published" (downloaded on first use)."""
    card: ModelCard
    path: Path | None
    """The weights file, or the style file if it has no model; None if the weights aren't downloaded yet, or
    belong to a plug-in."""

    @property
    def is_ready(self) -> bool:
        """Whether scenivid can load it without a download."""
        return self.path is not None or self.card.architecture == ARCHITECTURE


def entries(plugins: bool = True) -> list[StyleEntry]:
    """List every named style once: built-in and installed models, style files, plug-ins, published models.

    Args:
        plugins: whether to list plug-ins, which imports their packages.
    """
    check_flags(plugins=plugins)
    models = _models()
    by_name = {name: entry for name, entry in models.items() if entry.place != "published"}
    for name, file in paths.style_files().items():
        try:
            style = paths.resolve_style_file(name)
            card = _style_file_card(style, name, models)
        except (CheckpointError, ConfigError) as exc:
            _log.warning("%s", exc)
            continue
        default = "installed" if file.parent == paths.models_dir() else "preset"
        origin = by_name[name].place if name in by_name else default
        path = file if style.base == "none" else paths.find_local(name)
        by_name[name] = StyleEntry(name, origin, card, path)
    if plugins:
        for name, card in plugin_cards().items():
            by_name.setdefault(name, StyleEntry(name, "plugin", card, None))
    return [*by_name.values(), *(entry for name, entry in models.items() if name not in by_name)]


def _models() -> dict[str, StyleEntry]:
    """The styles that have their own weights file, by name."""
    models: dict[str, StyleEntry] = {}
    shipped = sorted(paths.built_in_dir().glob("*.safetensors"))
    for origin, files in (("embedded", shipped), ("installed", paths.installed_files(".safetensors"))):
        for path in files:
            try:
                card = _card(path)
            except CheckpointError as exc:
                _log.warning("%s", exc)
                continue
            if card.architecture in STYLES:
                models.setdefault(path.stem, StyleEntry(path.stem, origin, card, path))
    for entry in PUBLISHED_STYLES:
        card = ModelCard(entry.name, "translator", description=entry.about, licence=entry.licence)
        models.setdefault(entry.name, StyleEntry(entry.name, "published", card, None))
    return models


def _card(path: Path) -> ModelCard:
    """The card of a weights file. A built-in model's text is in the .md file next to it.

    The text in the header can't be corrected, because stored runs identify a model by its file's bytes.
    """
    card, markdown = read_card(path), path.with_suffix(".md")
    is_built_in = path.parent in (paths.built_in_dir(), paths.earlier_versions_dir())
    if card.architecture not in STYLES or not is_built_in or not markdown.is_file():
        return card
    text = markdown.read_text(encoding="utf-8").replace("`", "")
    items = dict(re.findall(r"^- \*\*(\w+)\*\*: (.*)", text, re.MULTILINE))
    recipe, limits = items.get("Training", card.recipe), items.get("Limitations", card.limits)
    unlinked = re.sub(r"\[([^]]*)\]\([^)]*\)", r"\1", text)
    if rows := re.findall(r"^\| (.*) \| (.*) \|$", unlinked, re.MULTILINE)[1:]:
        card = replace(card, figures=dict.fromkeys(card.figures) | dict(rows))  # `--json` keeps its keys
    return replace(card, name=path.stem, description=text.split("\n\n")[1], recipe=recipe, limits=limits)


def _style_file_card(style: StyleFile, name: str, models: dict[str, StyleEntry]) -> ModelCard:
    """The card of a style file's model, with the file's name, description and ink.

    The model's measurements and limitations are left out, since the file's effects change them.
    """
    if style.base == "none":
        card = ModelCard(name, "none", licence="no model", commercial_use=True)
    elif style.base.lower().endswith(".onnx"):
        card = ModelCard(name, "onnx")
    elif plugin := find_plugin(style.base):
        card = plugin.read_card()
    else:
        card = models[style.base].card if style.base in models else _card(_find_model(style.base))
    if card.architecture in STYLES and style.path != built_in().get(style.base):
        limits = f"See `scenivid styles info {style.base}` for the limitations and measurements of its model."
        if isinstance(textures := style.values.get("textures"), dict) and "screentone" in textures:
            limits = f"The screentone dots flicker much more than the source where objects move. {limits}"
        notes = f"The licence, training data and architecture are those of {card.name}. {card.notes}".strip()
        if others := list_effect_models(style, card):
            notes += f" It also runs models with their own licences and training data: {', '.join(others)}."
            limits += " They don't cover its effects, which docs/effects.md describes."
        card = replace(card, figures=dict.fromkeys(card.figures), limits=limits, notes=notes)
    ink = style.values.get("ink")
    usable = isinstance(ink, int | float) and 0 <= ink <= 1  # a run reports an invalid value
    description = style.description or (card.description if style.base == name else f"Based on {card.name}.")
    return replace(card, name=name, description=description, ink=ink if usable else card.ink)


def model_values(model: str) -> dict[str, Any]:
    """Return a model's default `ink` and `grade`, as style file values; ConfigError if it is unknown."""
    from scenivid.styles.colour_grade import model_grade_values

    if (
        model == "none"
        or model.lower().endswith(".onnx")
        or model in (entry.name for entry in PUBLISHED_STYLES)
        or find_plugin(model)
    ):
        return {}
    try:
        card = read_card(paths.find_local(model) or _find_model(model))
    except CheckpointError:  # loading the model reports it
        return {}
    values = {"ink": card.ink, "grade": model_grade_values(card.params) or None}
    return {key: value for key, value in values.items() if value is not None}


def drawn_card(model: str) -> ModelCard | None:
    """The card of a model on this machine that has a `drawing_lut`; None for any other name or path."""
    try:
        path = None if model == "none" else paths.find_weights(model)
        card = read_card(path) if path else None
    except (CheckpointError, OSError):  # loading the model reports it
        return None
    return card if card and card.drawing_lut else None


def style_grade(style: StyleFile) -> ColourGrade | None:
    """What a style adds to the colours of its network; ConfigError if that is invalid."""
    from scenivid.styles.colour_grade import parse_grade

    card = drawn_card(style.base)
    own = model_values(style.base).get("grade", {})
    return parse_grade(style.values, own, card.drawing_lut if card else "")


def built_in_names() -> list[str]:
    """Names of the styles whose models come with the package."""
    return [entry.name for entry in entries(plugins=False) if entry.place == "embedded"]


def find(name_or_path: str) -> Path:
    """The safetensors file of a style, downloaded if it is a published one.

    Raises:
        ConfigError: The name is unknown; the message lists the known ones.
        CheckpointError: The file isn't there or can't be downloaded.
    """
    return _find_model(_style_with_model(name_or_path).base)


def _style_with_model(name_or_path: str) -> StyleFile:
    style = paths.resolve_style_file(canonical_name(name_or_path))
    if style.path is not None and style.base == "none":
        raise ConfigError(f"the style {name_or_path} has no model: its base is none")
    return style


def _find_model(name_or_path: str) -> Path:
    """Like `find`, for a name or path that doesn't refer to a style file."""
    name_or_path = canonical_name(name_or_path)
    path = Path(name_or_path)
    if path.suffix == ".safetensors" or paths.names_file(name_or_path):
        return path
    known = _models()
    if name_or_path in known:
        if (weights := known[name_or_path].path) is not None:
            return weights
        from scenivid.styles.install import fetch

        return fetch(next(entry for entry in PUBLISHED_STYLES if entry.name == name_or_path))
    if name_or_path in paths.earlier_versions():
        return paths.earlier_versions_dir() / f"{name_or_path}.safetensors"
    if trained := paths.style_in_run_folder(path):
        return trained
    if plugin := find_plugin(name_or_path):
        raise ConfigError(
            f"the style {plugin.name} of the package {plugin.package} has no weights file: use another style"
        )
    names = list(dict.fromkeys([*known, *paths.style_files(), *plugin_names()]))
    close = difflib.get_close_matches(name_or_path, names, n=1)
    hint = f"did you mean {close[0]!r}? " if close else ""
    raise ConfigError(
        f"unknown style {name_or_path!r}; {hint}available: {', '.join(names)}, or a .toml, .safetensors or "
        ".onnx file"
    )


def card_of(name_or_path: str) -> ModelCard:
    """The model card of a style, without loading or downloading it.

    Raises:
        ConfigError: No style of this name.
        CheckpointError: The file is damaged or not one of ours.
    """
    name_or_path = canonical_name(name_or_path)
    style, models = paths.resolve_style_file(name_or_path), _models()
    if style.path is not None:
        return _style_file_card(style, style.path.stem, models)
    if plugin := find_plugin(name_or_path):
        return plugin.read_card()
    return models[name_or_path].card if name_or_path in models else _card(_find_model(name_or_path))


def load_style(
    name_or_path: str,
    device: torch.device | str | None = None,
    precision: str = "auto",
    *,
    strength: float = 1.0,
    smoothing: float = SMOOTHING,
    onnx: OnnxOptions | None = None,
    style_image: Path | str | None = None,
    style_predictor: Path | str | None = None,
    plain: bool = False,
) -> Stylizer:
    """Load the model of a style, ready to stylize. Every run loads its model with this function.

    Args:
        name_or_path: One of `entries()`, a style file, a .safetensors file with a card, or any
            image-to-image .onnx file. Of a style file, the colour grade, the LUT and the ink apply.
        device: Where PyTorch runs the model. None is the CPU, without PyTorch where that is possible.
        precision: As `--precision`; ONNX networks keep their own.
        strength: 0..1. Only networks with a strength control apply it, down to 0.25. The caller blends with
            the source for the rest; see `Stylizer.strength`.
        smoothing: Time constant, in frames, for smoothing normalisation statistics, if any; 0 is off.
        onnx: The format of an ONNX network's input and output, where it can't be detected.
        style_image: The style image, for ONNX networks that take one.
        style_predictor: The ONNX network that turns the style image into a vector, for those that need one.
        plain: Ignore what a style file adds to its model.

    Raises:
        ConfigError: No such style, or a precision that doesn't suit the device.
        CheckpointError: The file is missing, damaged or not a style, or a plug-in fails.
        DependencyError: An ONNX file without OpenVINO or onnxruntime.
    """
    check_flags(plain=plain)
    if not 0 <= strength <= 1:
        raise ConfigError(f"strength must be in [0, 1], got {strength}")
    file = _style_with_model(name_or_path)
    image = Path(style_image) if style_image else None if plain else file.values.get("style-image")
    predictor = Path(style_predictor) if style_predictor else None
    if (path := Path(file.base)).suffix.lower() == ".onnx":
        from scenivid.styles.onnx.loading import open_onnx

        style: Stylizer = open_onnx(path, device or "cpu", onnx or OnnxOptions(), image, predictor)
    elif image is not None or predictor is not None:
        raise unexpected_style_image(file.base)
    elif plugin := find_plugin(file.base):
        style = plugin.load()
    else:
        style = _load_model(file.base, device, precision, strength, smoothing)
    if plain or (file.path is None and not drawn_card(file.base)):
        return style
    from scenivid.styles.graded import with_grade

    if style.ink is not None and "ink" in file.values:
        style.ink = card_of(name_or_path).ink
    return with_grade(style, style_grade(file))


def _load_model(
    name_or_path: str, device: torch.device | str | None, precision: str, strength: float, smoothing: float
) -> Stylizer:
    path = Path(name_or_path)
    if path.suffix.lower() in (".pth", ".pt", ".ckpt", ".bin"):
        raise ConfigError(f"{path} is not a style file; try `scenivid styles import {path}` first")
    if device is None:
        check_cpu_precision(precision)
    if (file := paths.find_local(name_or_path)) is None:
        card_of(name_or_path)  # report a wrong name rather than that PyTorch is missing
    elif style := _without_torch(file, device, precision, strength):
        return style
    device = torch.device(device or "cpu")
    from scenivid.styles.stylizer import make_stylizer

    network, card = _load(name_or_path)
    if not card.commercial_use:
        _log.warning("style %s is marked as non-commercial; its licence is %s", card.name, card.licence)
    return make_stylizer(network, card, device, precision, smoothing, strength)


def _without_torch(path: Path, device: object, precision: str, strength: float) -> Stylizer | None:
    try:
        card = read_card(path)
    except CheckpointError:
        if path.stem in (entry.name for entry in PUBLISHED_STYLES):  # `_load` downloads it again
            return None
        raise
    if card.architecture not in families():
        raise CheckpointError(f"{path} contains a {card.architecture!r} network, not a style")
    family = family_of(card.architecture)
    if family.without_torch is None or (device is not None and family.network is not None):
        return None
    return family.without_torch(path, card, precision, strength)


def _load(name_or_path: str) -> tuple[nn.Module, ModelCard]:
    from scenivid.styles.checkpoint import load_checkpoint
    from scenivid.styles.install import fetch

    path = find(name_or_path)
    published = next((entry for entry in PUBLISHED_STYLES if entry.name == name_or_path), None)
    try:
        return load_checkpoint(path)
    except CheckpointError as exc:
        if published is None or path.parent != paths.models_dir():
            raise
        _log.warning("%s; downloading it again", exc)
    return load_checkpoint(fetch(published, force=True))
