"""scenivid styles: list, show, info, import, export, sheet, learn."""

from __future__ import annotations

import json
import re
import time
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from scenivid.cli import terminal
from scenivid.cli.command import Command
from scenivid.cli.options import (
    LOGGING_HEADINGS,
    build_settings,
    json_option,
    progress_options,
    setting_option,
    shared_options,
)
from scenivid.cli.parameters import FiniteRange, NonEmptyPath, Seconds
from scenivid.cli.progress import show_progress
from scenivid.engine.applicability import not_with
from scenivid.machine.out_of_memory import explain_out_of_memory
from scenivid.options import DEFAULT_STYLE

if TYPE_CHECKING:
    from scenivid.styles.card import ModelCard
    from scenivid.styles.zoo import StyleEntry


@click.group("styles")
def command() -> None:
    """List, show, preview, import, export and learn styles.

    \b
    Example:
      scenivid styles list
    """


@command.command("list", cls=Command, examples=("scenivid styles list",))
@json_option
def list_(as_json: bool) -> None:
    """List the available styles."""
    from scenivid.styles.paths import earlier_versions
    from scenivid.styles.zoo import entries

    styles = entries()
    if as_json:
        cards = [{**asdict(entry.card), "name": entry.name, "place": entry.place} for entry in styles]
        click.echo(json.dumps(cards))
        return
    terminal.table(("name", "about"), [(entry.name, _description(entry)) for entry in styles])
    versions: dict[str, list[str]] = {}
    for name in earlier_versions():
        versions.setdefault(name.rpartition("-")[0], []).append(name)
    terminal.out(
        "earlier model versions: " + ", ".join(f"{names[0]}..{names[-1][-1]}" for names in versions.values())
    )


def _description(entry: StyleEntry) -> str:
    """Return a style's description, with its location and licence unless it is built in."""
    if entry.place in ("embedded", "preset"):
        return entry.card.description + (" The default." if entry.name == DEFAULT_STYLE else "")
    return f"{entry.card.description} ({entry.place}; {_short_licence(entry.card)})".strip()


@command.command("show", cls=Command, examples=("scenivid styles show cel",))
@click.argument("name", metavar="NAME|FILE")
def show(name: str) -> None:
    """Print a style as a style file. Save it as mine.toml, edit it, and run it with --style mine.toml."""
    from scenivid.engine.settings import StylizeSettings
    from scenivid.style_tools.style_files import style_text

    click.echo(style_text(StylizeSettings(name)).encode(), nl=False)  # TOML is UTF-8 on every system


@command.command("info", cls=Command, examples=("scenivid styles info aozora",))
@click.argument("name", metavar="NAME|FILE")
@click.option("--json", "as_json", is_flag=True, help="Print the whole card as JSON on stdout.")
def info(name: str, as_json: bool) -> None:
    """Show a style's model card: licence, limitations, training data, metrics and architecture."""
    from scenivid.styles.names import canonical_name
    from scenivid.styles.paths import resolve_style_file
    from scenivid.styles.provenance import list_caveats
    from scenivid.styles.zoo import card_of

    card = card_of(name)
    caveats = list_caveats(resolve_style_file(canonical_name(name)), card)
    size = _default_inference_size(name, card)
    if as_json:
        click.echo(json.dumps(asdict(card) | {"provenance": caveats, "inference_size": size}))
        return
    values = vars(card) | {"provenance": caveats, "inference_size": size}
    if card.commercial_use and caveats:
        values["commercial_use"] = "yes, by the licences of the models; see the provenance of their data"
    rows = [(_LABELS.get(key, key), _format_field(values[key])) for key in _CARD_FIELDS]
    terminal.table(("field", "value"), [row for row in rows if row[1]])


def _default_inference_size(name: str, card: ModelCard) -> int | str | None:
    """The `--inference-size` of a run without options. A style file can change that of its model."""
    from scenivid.engine.inference_sizes import inference_side
    from scenivid.engine.settings import StylizeSettings
    from scenivid.errors import ConfigError

    try:
        settings = StylizeSettings(name)
    except ConfigError:  # a run reports the invalid value
        return card.inference_size
    if settings.inference_size != "auto":
        return settings.inference_size
    return inference_side(settings, card.inference_size, card)


_CARD_FIELDS = (
    "name", "description", "licence", "commercial_use", "provenance", "limits", "notes", "ink",
    "inference_size", "data", "recipe", "figures", "architecture",
)  # fmt: skip
"""The model card's fields in the order of printing; only --json includes the network's `params`."""
_LABELS = {"commercial_use": "commercial use", "inference_size": "inference size"}


def _short_licence(card: ModelCard) -> str:
    name = re.split(r" \(|[,;:]", card.licence)[0]
    return name if card.commercial_use else f"{name}, non-commercial"


def _as_text(value: object) -> str:
    return value if isinstance(value, str) else json.dumps(value)


def _format_field(value: object) -> str:
    """Format a model card's field as text, with one line for each item."""
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, dict):
        texts = {key: _as_text(each) for key, each in value.items() if each is not None}
        return "\n".join(f"{key}: {text}" for key, text in texts.items())
    if isinstance(value, list | tuple):
        return "\n".join(map(str, value))
    return "" if value is None else str(value)


@command.command("import", cls=Command, examples=("scenivid styles import my_style.safetensors --as mine",))
@click.argument("file", type=NonEmptyPath())
@click.option("--as", "name", help="Name of the new style. [default: from the file name]")
def import_(file: Path, name: str | None) -> None:
    """Install FILE as a style: a .toml or .onnx file, scenivid weights, or a Scenimefy generator."""
    if file.suffix.lower() in (".toml", ".onnx"):
        from scenivid.style_tools.style_files import install_style

        name = install_style(file, name)
        terminal.out(f"{name}: installed; use it with --style {name}")
        return
    from scenivid.styles.install import import_checkpoint
    from scenivid.styles.paths import resolve_style_file

    card = import_checkpoint(file, name)
    if (shadowing := resolve_style_file(card.name)).base != card.name:
        terminal.say(
            f"{shadowing.path} has the same name and takes precedence: delete it to use these weights"
        )
    terminal.out(f"{card.name}: {card.licence}; use it with --style {card.name}")


@command.command("export", cls=Command, examples=("scenivid styles export aozora aozora.onnx",))
@click.argument("name", metavar="NAME|FILE")
@click.argument("output", metavar="FILE.onnx", type=NonEmptyPath())
def export(name: str, output: Path) -> None:
    """Export a style's network to ONNX, with dynamic sizes (multiples of 16 for the built-in styles)."""
    from scenivid.styles.onnx.export import export_onnx

    with terminal.spinner(f"exporting {name}"):
        export_onnx(name, output)
    terminal.out(str(output))


_SHEET_HEADINGS = {
    "Style": "style strength ink face-recognition device",
    "Sheet": "at width columns labels overwrite",
    **LOGGING_HEADINGS,
}


@command.command(
    "sheet",
    cls=Command,
    examples=("scenivid styles sheet examples/clip.mp4 sheet.jpg",),
    headings=_SHEET_HEADINGS,
)
@click.argument("source", metavar="IN", type=NonEmptyPath())
@click.argument("output", metavar="OUT.jpg", type=NonEmptyPath())
@click.option(
    "--at",
    type=Seconds(),
    default="0",
    help="Time of the video frame. [default: the first frame that is not blank]",
)
@click.option(
    "--style",
    "styles",
    multiple=True,
    metavar="NAME|FILE",
    help="Style to show; repeatable. [default: all installed styles]",
)
@setting_option("strength")
@setting_option("ink")
@shared_options("face-recognition")
@click.option("--width", type=click.IntRange(16), default=480, show_default=True, help="Width of each image.")
@click.option("--columns", type=click.IntRange(1), help="Images per row. [default: automatic]")
@click.option("--labels/--no-labels", default=True, help="Write the style's name below each image.")
@setting_option("device")
@setting_option("overwrite")
def sheet(source: Path, output: Path, **options: Any) -> None:
    """Write a contact sheet that shows an image or a video frame in every style."""
    from scenivid.style_tools.sheet import SheetSettings, sheet

    values = {name: options.pop(name) for name in ("strength", "ink", "face_recognition", "device")}
    names = sheet(source, output, SheetSettings(look=build_settings(values), **options))
    terminal.out(f"{output}: {', '.join(names)}")


_LEARN_EXAMPLES = (
    "scenivid styles learn paintings/ --name mine --minutes 5",
    "scenivid styles learn --pairs before/ after/ --name mine --minutes 3",
)


_HEADINGS = {
    "Style": "name from ink skin licence",
    "Training data": "pairs photos",
    "Run": "minutes out seed",
    **LOGGING_HEADINGS,
}


@command.command(
    "learn",
    cls=Command,
    rules=({"pairs": not_with("images"), "photos": not_with("pairs")},),
    examples=_LEARN_EXAMPLES,
    headings=_HEADINGS,
)
@click.argument("images", metavar="IMAGES...", nargs=-1, type=NonEmptyPath())
@click.option("--name", required=True, help="Name of the new style, for --style.")
@click.option(
    "--pairs",
    type=(NonEmptyPath(), NonEmptyPath()),
    metavar="BEFORE AFTER",
    help="Learn from originals and their painted versions: two images, or two folders with matching names.",
)
@click.option(
    "--minutes",
    type=FiniteRange(0, min_open=True),
    help="Time limit. Repeat the command with a higher one to continue. [default: 3]",
)
@click.option(
    "--from",
    "start",
    metavar="NAME|FILE",
    help="Any style to build on; only scene keeps its drawing. [default: scene; with --pairs, aozora]",
)
@click.option(
    "--photos",
    type=NonEmptyPath(),
    metavar="DIR|VIDEO",
    help="Content to train on: photographs, or your own video. [default: data/open/photos or a bundled clip]",
)
@click.option(
    "--ink",
    type=click.Choice(["learn", "off"]),
    default="learn",
    show_default=True,
    help="Learn outlines as well, or only colours.",
)
@click.option(
    "--skin",
    type=click.Choice(["keep", "restyle"]),
    default="keep",
    show_default=True,
    help="Keep skin tones, or give them the colours of your images too.",
)
@click.option("--licence", default="", metavar="TEXT", help="Licence of the images, for the model card.")
@click.option("--out", type=NonEmptyPath(), help="Output folder. [default: runs/NAME]")
@click.option("--seed", type=click.IntRange(0), default=0, show_default=True, help="Random seed.")
@json_option
@progress_options
def learn(
    images: tuple[Path, ...],
    pairs: tuple[Path, Path] | None,
    minutes: float | None,
    as_json: bool,
    **options: Any,
) -> None:
    """Learn a style from 1 to 500 example images (files or folders), or from --pairs.

    OUT/sheet.png shows the progress. Ctrl-C keeps the latest model, and repeating the command resumes.
    """
    start_time = time.monotonic()
    if bool(images) == (pairs is not None):
        raise click.UsageError("give example IMAGES, or --pairs BEFORE AFTER")
    if pairs is not None and options["photos"] is not None:
        raise click.UsageError("--photos can't be combined with --pairs, which provides its own originals")
    from scenivid.training.learn.run import LearnSettings, learn_style, learn_style_from_pairs

    settings = LearnSettings(**options, minutes=minutes or LearnSettings.minutes)
    advice = "close other programs, or set CUDA_VISIBLE_DEVICES=-1 to use the CPU; the same command resumes"
    with explain_out_of_memory(advice), show_progress(settings.name, unit="s", resumed=True) as report:

        def progress(done: float, total: float) -> None:
            report(int(done), int(total))

        if pairs is None:
            result = learn_style(images, settings, progress, start_time)
        else:
            result = learn_style_from_pairs(*pairs, settings, start_time, progress)
    for key, value in result.figures.items():
        terminal.say(f"{key.replace('_', ' ')}: {value}")
    terminal.say(
        f"{result.path}; contact sheet: {result.sheet}; model card: scenivid styles info {settings.name}",
        "done",
    )
    if as_json:
        click.echo(json.dumps({"style": str(result.path), "sheet": str(result.sheet), **result.figures}))
    else:
        terminal.out(result.usage)
