"""scenivid compare: write a before/after video."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

from scenivid.cli import terminal
from scenivid.cli.command import Command
from scenivid.cli.options import LOGGING_HEADINGS, setting_option, shared_options
from scenivid.cli.parameters import FrameRate, NonEmptyPath, OutputPath, Seconds
from scenivid.cli.progress import progress_display
from scenivid.engine.applicability import SPAN_RULES, Rules, has_images, not_with, only_with
from scenivid.errors import ConfigError
from scenivid.progress import Meter

_RULES: Rules = {
    "stacked": not_with("wipe", "alone"),
    "wipe": not_with("stacked", "alone"),
    "alone": not_with("stacked", "wipe"),
    "vertical": not_with("shape"),
    "shape": not_with("vertical"),
    "crop": only_with("shape"),
    "size": lambda arguments: arguments["shape"] not in (None, "source"),
    "fps": has_images("first", "second"),
}


@click.command(
    "compare",
    cls=Command,
    rules=(_RULES, SPAN_RULES),
    examples=(
        "scenivid compare examples/clip.mp4 examples/clip.mp4 side.mp4",
        "scenivid compare examples/clip.mp4 examples/clip.mp4 wipe.mp4 --wipe --duration 2",
        "scenivid compare examples/clip.mp4 examples/clip.mp4 post.mp4 --shape 9:16 --wipe --duration 0.2",
    ),
    headings={
        "Layout": "stacked wipe alone labels language",
        "Shape": "shape crop size vertical",
        "Time": "start duration end fps order",
        "Output": "overwrite strip-location audio tone-map",
        **LOGGING_HEADINGS,
    },
)
@click.argument("first", metavar="A", type=NonEmptyPath())
@click.argument("second", metavar="B", type=NonEmptyPath())
@click.argument("output", metavar="OUT", type=OutputPath())
@click.option("--stacked", is_flag=True, help="Place A above B.")
@click.option("--wipe", is_flag=True, help="Show one image with a wipe that moves between A and B.")
@click.option("--alone", is_flag=True, help="Show only B, with the audio of A.")
@click.option(
    "--shape",
    type=click.Choice(["9:16", "4:5", "1:1", "source"]),
    help="Export for sharing in this shape, with labels and without the GPS location. A wipe ends on B.",
)
@click.option(
    "--crop",
    metavar="follow|centre|N%",
    help="The crop to --shape follows the main face (the default), or stays at a position from 0% (left or"
    " top) to 100%.",
)
@click.option("--labels/--no-labels", default=None, help='Write "Before" on A and "After" on B.')
@click.option(
    "--language",
    type=click.Choice(["en", "de", "es", "ja", "zh"]),
    default="en",
    help="Language of the labels.",
)
@click.option(
    "--size",
    type=click.Choice(["auto", "1080p"]),
    default="auto",
    help="1080p enlarges a smaller source to a --shape that is 1080 pixels wide, such as 1080x1920.",
)
@click.option(
    "--vertical",
    is_flag=True,
    help="Crop to the centre in 4:5. Without --wipe, A is above B, or beside it if A is a portrait video.",
)
@click.option(
    "--start", type=Seconds(), help="Start at this time of A, as B did. [default: found from the content]"
)
@click.option(
    "--duration", type=Seconds(), help="Stop after this duration; for two images, the clip's length."
)
@click.option("--end", type=Seconds(), help="Stop before this time of A, in place of --duration.")
@click.option(
    "--fps", type=FrameRate(), help="Frame rate of an image sequence. [default: that of the other input]"
)
@setting_option("overwrite")
@shared_options("strip-location audio tone-map order")
def command(
    first: Path, second: Path, output: Path, shape: str | None, crop: str | None, size: str, **options: Any
) -> None:
    """Write a before/after video that shows A and B side by side, with the height and audio of A."""
    from scenivid.exports.compare import compare
    from scenivid.exports.export import Export, write_export

    if len(chosen := [f"--{name}" for name in ("stacked", "wipe", "alone") if options[name]]) > 1:
        raise click.UsageError(f"{chosen[0]} can't be combined with {chosen[1]}")
    if shape and options["vertical"]:
        raise click.UsageError("--vertical can't be combined with --shape; use --shape 4:5")
    if crop and not shape:
        raise click.UsageError("--crop needs a --shape, such as --shape 9:16")
    if size != "auto" and shape in (None, "source"):
        raise click.UsageError("--size needs a --shape that crops, such as --shape 9:16")
    if options["labels"] is None:
        del options["labels"]
    if shape is None:
        notes = compare(first, second, output, **options)
    else:
        wipe, alone = options.pop("wipe"), options.pop("alone")
        try:
            export = Export(
                shape,
                "wipe" if wipe else "result" if alone else "both",
                crop or "follow",
                size,
                options.pop("language"),
            )
        except ConfigError as exc:
            raise click.UsageError(str(exc)) from exc
        with progress_display() as show:
            notes = write_export(first, second, output, export, Meter(show), **options)
    for note in notes:
        terminal.say(note)
    if str(output) != "-":  # otherwise stdout carries the video
        terminal.out(str(output))
