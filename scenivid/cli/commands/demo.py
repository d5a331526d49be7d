"""scenivid demo: write the sample clip."""

from __future__ import annotations

import shutil
from pathlib import Path

import click

from scenivid.cli import terminal
from scenivid.cli.command import Command
from scenivid.cli.parameters import NonEmptyPath
from scenivid.machine.atomic import output_errors
from scenivid.machine.paths import SAMPLE_CLIP


@click.command("demo", cls=Command, examples=("scenivid demo",))
@click.argument("output", metavar="[FILE.mp4]", type=NonEmptyPath(), default="examples/clip.mp4")
def command(output: Path) -> None:
    """Write the sample clip that the examples in --help use. Its default name is examples/clip.mp4.

    An existing file is not replaced.
    """
    if output.is_dir():
        output /= "clip.mp4"
    if output.exists():
        terminal.say(f"{output} already exists, so the sample clip was not written")
    else:
        with output_errors(output):
            output.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(SAMPLE_CLIP, output)
    terminal.out(f"{output}; now try: scenivid stylize {output} out.mp4")
