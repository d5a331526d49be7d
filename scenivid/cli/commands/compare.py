"""scenivid compare: write a before/after video."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

from scenivid.cli import terminal
from scenivid.cli.command import Command, spellings
from scenivid.cli.options import setting_option, shared_options
from scenivid.cli.parameters import NonEmptyPath, Seconds


@click.command(
    "compare",
    cls=Command,
    examples=(
        "scenivid compare examples/clip.mp4 examples/clip.mp4 side.mp4",
        "scenivid compare examples/clip.mp4 examples/clip.mp4 wipe.mp4 --wipe --duration 2",
    ),
)
@click.argument("first", metavar="A", type=NonEmptyPath())
@click.argument("second", metavar="B", type=NonEmptyPath())
@click.argument("output", metavar="OUT", type=NonEmptyPath())
@click.option("--stacked", is_flag=True, help="Place A above B.")
@click.option("--wipe", is_flag=True, help="Show one image with a wipe that moves between A and B.")
@click.option(
    *spellings("upright"),
    "upright",
    is_flag=True,
    help="Crop to 4:5 for phones. Without --wipe, A is above B, or beside it if A is a portrait video.",
)
@click.option("--duration", type=Seconds(), help="Stop after this duration.")
@setting_option("overwrite")
@shared_options("strip-location")
def command(first: Path, second: Path, output: Path, **options: Any) -> None:
    """Write a before/after video that shows A and B side by side, with the height and audio of A."""
    from scenivid.video.compare import compare

    if options["stacked"] and options["wipe"]:
        raise click.UsageError("--stacked can't be combined with --wipe")
    for note in compare(first, second, output, **options):
        terminal.say(note)
    if str(output) != "-":  # otherwise stdout carries the video
        terminal.out(str(output))
