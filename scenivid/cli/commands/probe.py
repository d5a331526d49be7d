"""scenivid probe: what a file says about itself."""

from __future__ import annotations

import json
import os
from dataclasses import asdict
from fractions import Fraction
from pathlib import Path
from typing import Any

import click

from scenivid.cli import terminal
from scenivid.cli.command import Command
from scenivid.cli.options import declared
from scenivid.cli.parameters import Name
from scenivid.video.reading.settings import ReadSettings


@click.command("probe", cls=Command, examples=("scenivid probe examples/clip.mp4",))
@click.argument("file", type=Name())
@declared("max_pixels")
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON on stdout.")
def command(file: Path, max_pixels: int, as_json: bool) -> None:
    """Show the size, timing, colour properties and tracks of a video, an image or an image sequence."""
    from scenivid.video.open import probe

    how = ReadSettings(max_pixels=max_pixels)
    values = {key: _plain(value) for key, value in asdict(probe(file, how)).items() if key not in _OF_RUNS}
    del values["color"]["kept"]
    if as_json:
        click.echo(json.dumps(values))
        return
    rows = [
        (key.replace("_", " "), json.dumps(value) if isinstance(value, dict | list) else str(value))
        for key, value in values.items()
        if values["frames"] != 1 or key not in _OF_FILMS
    ]
    terminal.table(("property", "value"), rows)


_OF_RUNS = {"names", "profiles"}
"""Fields that only runs need: they aren't printed."""
_OF_FILMS = {"rate_hz", "duration", "start", "time_base", "plays"}
"""Fields that mean nothing for a single picture."""


def _plain(value: Any) -> Any:
    if isinstance(value, Fraction):
        return value.numerator if value.denominator == 1 else round(float(value), 6)
    if isinstance(value, Path):
        return os.fsencode(value).decode(errors="backslashreplace")  # a name may be no UTF-8
    if isinstance(value, dict):
        return {key: _plain(item) for key, item in value.items()}
    if isinstance(value, tuple | list):
        return [_plain(item) for item in value]
    return value
