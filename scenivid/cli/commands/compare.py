"""scenivid compare: two videos in one."""

from __future__ import annotations

from fractions import Fraction
from pathlib import Path

import click

from scenivid.cli import terminal
from scenivid.cli.command import Command
from scenivid.cli.options import declared, some_options
from scenivid.cli.parameters import Name, Seconds


@click.command(
    "compare",
    cls=Command,
    examples=(
        "scenivid compare examples/clip.mp4 examples/clip.mp4 side.mp4",
        "scenivid compare examples/clip.mp4 examples/clip.mp4 wipe.mp4 --wipe --duration 2",
    ),
)
@click.argument("first", metavar="A", type=Name())
@click.argument("second", metavar="B", type=Name())
@click.argument("output", metavar="OUT", type=Name())
@click.option("--stacked", is_flag=True, help="One above the other instead of side by side.")
@click.option("--wipe", is_flag=True, help="One picture, in which a line wipes from A to B and back.")
@click.option(
    "--upright", is_flag=True, help="4 to 5, for phones: A above B, or with --wipe; edges are cut off."
)
@click.option("--duration", type=Seconds(), help="End after this long.")
@declared("overwrite")
@some_options("strip-location")
def command(
    first: Path,
    second: Path,
    output: Path,
    stacked: bool,
    wipe: bool,
    upright: bool,
    duration: Fraction | None,
    overwrite: bool,
    strip_location: bool,
) -> None:
    """Put videos A and B side by side into OUT, at A's height, with A's sound; or both in one picture."""
    from scenivid.video.compare import compare

    if stacked and wipe:
        raise click.UsageError("--stacked or --wipe, not both")
    notes = compare(
        first,
        second,
        output,
        stacked=stacked,
        wipe=wipe,
        upright=upright,
        duration=duration,
        overwrite=overwrite,
        strip_location=strip_location,
    )
    for note in notes:
        terminal.say(note)
    if str(output) != "-":  # where the video itself is
        terminal.out(str(output))
