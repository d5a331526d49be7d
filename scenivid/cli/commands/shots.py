"""scenivid shots: list the shots of a video as a file for `stylize --shots`."""

from __future__ import annotations

import json
from dataclasses import asdict
from pathlib import Path
from typing import Any

import click

from scenivid.cli.command import Command
from scenivid.cli.options import build_settings, json_option, shared_options
from scenivid.cli.parameters import NonEmptyPath
from scenivid.engine.applicability import has_images

_HEADER = """\
# Add options to an entry, such as style = "scene" or exposure = 0.5, and pass this file to
# `scenivid stylize --shots FILE --update`. An entry with cut = true begins a shot at its time."""


@click.command(
    "shots",
    cls=Command,
    examples=("scenivid shots examples/clip.mp4",),
    rules=({"fps": has_images("source")},),
)
@click.argument("source", metavar="INPUT", type=NonEmptyPath())
@shared_options("style fps order lut max-pixels on-error")
@json_option
def command(source: Path, as_json: bool, **options: Any) -> None:
    """List the shots of a video or an image sequence, as a file for `scenivid stylize --shots`."""
    from scenivid.engine.shots.detection import find_shots

    shots = find_shots(source, build_settings(options))
    if as_json:
        click.echo(json.dumps({"shots": [{"at": shot.at, **asdict(shot)} for shot in shots]}))
        return
    click.echo(_HEADER)
    for shot in shots:
        extent = f"{shot.start:.3f} to {shot.end:.3f} s, frames {shot.first_frame} to {shot.last_frame}"
        click.echo(f'\n[[shot]]  # {extent}\nat = "{shot.at}"')
