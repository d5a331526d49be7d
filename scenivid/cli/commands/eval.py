"""scenivid eval: flicker and fidelity of a video, distances between image folders."""

from __future__ import annotations

from dataclasses import replace
from importlib.util import find_spec
from operator import itemgetter
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from click.core import ParameterSource

from scenivid.cli import terminal
from scenivid.cli.command import Command
from scenivid.cli.options import LOGGING_HEADINGS, json_option, setting_option, shared_options
from scenivid.cli.parameters import NonEmptyPath, Seconds
from scenivid.cli.progress import show_progress
from scenivid.engine.applicability import SPAN_RULES, STYLE_RULES
from scenivid.machine.out_of_memory import explain_out_of_memory
from scenivid.machine.pip import install_command

if TYPE_CHECKING:
    from scenivid.evaluation.results import FlickerReport


@click.group("eval")
def command() -> None:
    """Measure flicker, fidelity and style.

    \b
    Example:
      scenivid eval flicker in.mp4 out.mp4
    """


_PATH = NonEmptyPath()
_SMALLER_SIDE = 960
"""The --long-side to suggest when memory runs out. RAFT's memory grows with its fourth power."""
_HEADINGS = {
    "Videos": "source styled per-frame start duration end tone-map order",
    "Measurement": "quick long-side flow flow-weights device",
    "Output": "report",
    **LOGGING_HEADINGS,
}


@command.command(
    "flicker",
    cls=Command,
    examples=("scenivid eval flicker examples/clip.mp4 examples/clip.mp4 --report report/",),
    headings=_HEADINGS,
    rules=(STYLE_RULES, SPAN_RULES),
)
@click.argument("videos", metavar="SOURCE STYLIZED", nargs=-1, type=NonEmptyPath())
@click.option("--source", type=_PATH, help="The original video, in place of SOURCE.")
@click.option("--styled", type=_PATH, help="The stylized video, in place of STYLIZED.")
@click.option("--per-frame", type=_PATH, help="The same style rendered with --consistency 0.")
@click.option(
    "--flow",
    type=click.Choice(["auto", "raft-large", "raft-small", "dis"]),
    default="dis",
    show_default=True,
    help="Optical flow method used for the measurement.",
)
@setting_option("flow_weights")
@click.option("--start", type=Seconds(), help="The --start that was given to stylize.")
@click.option("--duration", type=Seconds(), help="The --duration that was given to stylize.")
@click.option("--end", type=Seconds(), help="The --end that was given to stylize.")
@shared_options("tone-map order")
@click.option(
    "--quick",
    is_flag=True,
    help="Measure only the verdict and the main figures, on a sample of the frames.",
)
@click.option("--long-side", type=click.IntRange(64), help="Downscale frames to this size before measuring.")
@setting_option("device")
@click.option("--report", type=_PATH, help="Write an HTML report with plots into this folder.")
@json_option
def flicker(
    videos: tuple[Path, ...],
    source: Path | None,
    styled: Path | None,
    per_frame: Path | None,
    report: Path | None,
    as_json: bool,
    **options: Any,
) -> None:
    """Measure the flicker of a stylized video, with fidelity metrics that expose blur or frozen frames.

    SOURCE is the original, and STYLIZED was made from it. Each is a video or an image sequence.
    """
    source, styled = _resolve_videos(videos, {"source": source, "styled": styled})
    from scenivid.evaluation.flicker import FlickerSettings, measure_flicker
    from scenivid.evaluation.report import write_report

    settings = FlickerSettings(**options)
    advice = f"use --long-side {settings.long_side // 2 if settings.long_side else _SMALLER_SIDE}"
    advice += ", or --quick" if settings.flow == "dis" else ", or --flow dis"
    with explain_out_of_memory(advice), show_progress("measuring") as progress:
        result = measure_flicker(source, styled, per_frame, settings, progress)
    _print_flicker(result, terminal.Results(as_json))
    if report is not None:
        terminal.say(str(write_report(result, report)), "done")
    if as_json:
        click.echo(result.to_json())


def _print_flicker(result: FlickerReport, results: terminal.Results) -> None:
    from scenivid.evaluation.verdict import advise, describe_limit, list_findings

    for line in list_findings(result):
        results.say(line, "verdict")
    measured = sorted(result.measured_rows.values(), key=lambda row: row.guard)
    table = replace(result, rows=tuple(measured)).table()
    rows = [(*cells, describe_limit(result, row.key)) for row, cells in zip(measured, table, strict=True)]
    titles = "metric", "source", "per-frame", "output", "better", "limit"
    shown = itemgetter(*(n for n, title in enumerate(titles) if result.per_frame or title != "per-frame"))
    results.table(shown(titles), list(map(shown, rows)))
    if result.hotspots:
        results.say(
            "Each line below gives the affected share of the one worst patch. "
            "It can be high even in a stable result."
        )
    for name, hotspot in result.hotspots.items():
        results.say(f"worst {name}: {hotspot.describe()}")
    if advice := advise(result):
        results.say(advice)
    if result.quick:
        results.say(
            f"measured {result.pairs} of {result.frames - 1} pairs of frames; omit --quick for all metrics"
        )
    else:
        for line in result.omissions():
            terminal.say(line)
        if find_spec("torch") is None:
            terminal.say(f"for LPIPS, CLIP and DINO, {install_command('eval')}")
    for line in result.warnings:
        terminal.say(line)


def _resolve_videos(arguments: tuple[Path, ...], options: dict[str, Path | None]) -> list[Path]:
    """Fill the unset `options` with `arguments`, in order."""
    if len(arguments) == len(options):  # they take precedence over config.toml and the environment
        origin = click.get_current_context().get_parameter_source
        options = {
            name: path if origin(name) is ParameterSource.COMMANDLINE else None
            for name, path in options.items()
        }
    given = len(arguments) + sum(path is not None for path in options.values())
    if given != len(options):
        advice = "; pass a third with --per-frame" if given > len(options) else ""
        raise click.UsageError(f"expected two videos, SOURCE and STYLIZED, but got {given}{advice}")
    remaining = iter(arguments)
    return [path or next(remaining) for path in options.values()]


@command.command(
    "images",
    cls=Command,
    examples=("scenivid eval images --generated photos/ --content photos/ --style paintings/",),
)
@click.option("--generated", required=True, type=_PATH, help="Folder of stylized images.")
@click.option("--style", required=True, type=_PATH, help="Folder of reference images of the style.")
@click.option("--content", required=True, type=_PATH, help="Folder of the originals, with the same names.")
@setting_option("device")
@json_option
def images(generated: Path, style: Path, content: Path, device: str, as_json: bool) -> None:
    """Measure how close stylized images are to a reference style, and how much content they preserve."""
    from scenivid.evaluation.images import ImagesSettings, evaluate_images

    advice = "close other programs, or use smaller images or --device cpu"
    with explain_out_of_memory(advice), show_progress("measuring", "images") as progress:
        result = evaluate_images(generated, style, content, ImagesSettings(device=device), progress)
    terminal.Results(as_json).table(("metric", "generated", "content", "better"), result.table())
    for warning in result.warnings:
        terminal.say(warning)
    if as_json:
        click.echo(result.to_json())
