"""scenivid steady: a film whose frames were painted elsewhere."""

from __future__ import annotations

from fractions import Fraction
from pathlib import Path
from typing import Any

import click

from scenivid.cli.command import Command
from scenivid.cli.film import make_film
from scenivid.cli.headings import FILMS
from scenivid.cli.options import declared, progress_options, some_options
from scenivid.cli.parameters import Name, Rate
from scenivid.cli.workers import crew_options

EXAMPLES = ("scenivid steady examples/clip.mp4 examples/clip.mp4 out.mp4",)


_COMMON = "consistency painted-fps finish unchecked start duration codec crf resume overwrite"
_HEADINGS = {"Stylized input": "finish painted-fps unchecked", **FILMS}


@click.command("steady", cls=Command, examples=EXAMPLES, headings=_HEADINGS, common=_COMMON)
@click.argument("source", metavar="SOURCE", type=Name())
@click.argument("painted", metavar="PAINTED", type=Name())
@click.argument("output", metavar="OUTPUT", type=Name())
@click.option(
    "--finish/--no-finish",
    default=True,
    show_default=True,
    help="If PAINTED is smaller than SOURCE, upscale it along the edges of SOURCE, or only resize it.",
)
@click.option(
    "--painted-fps",
    type=Rate(),
    help="Override the frame rate of PAINTED. [default: inferred from its length]",
)
@click.option("--unchecked", is_flag=True, help="Skip the check that both videos show the same scene.")
@some_options(
    "consistency flow flow-weights device hdr lut size codec crf preset pixel-format encoder decoder"
    " deinterlace fps max-pixels on-error strict overwrite strip-location resume serial json"
)
@crew_options
@progress_options
@declared("start")
@declared("duration")
@declared("stream")
def command(
    source: Path,
    painted: Path,
    output: Path,
    finish: bool,
    painted_fps: Fraction | None,
    unchecked: bool,
    workers: int | str,
    ray: str | None,
    as_json: bool,
    **options: Any,
) -> None:
    """Deflicker PAINTED, a version of SOURCE that another program has stylized frame by frame.

    PAINTED is a video or an image sequence of any size and frame rate. SOURCE provides the optical flow, and
    the audio and timestamps of OUTPUT.
    """
    from scenivid.engine import StylizeSettings
    from scenivid.engine.prestylized.film import settings_for

    settings = StylizeSettings(
        **options,
        paint="auto" if finish else "full",
        painted_fps=painted_fps,
    )
    settings = settings_for(source, painted, settings, checked=not unchecked)
    make_film(source, output, settings, workers=workers, ray=ray, as_json=as_json)
