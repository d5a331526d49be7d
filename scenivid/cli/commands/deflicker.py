"""scenivid deflicker: deflicker a video that another program has stylized."""

from __future__ import annotations

from fractions import Fraction
from pathlib import Path
from typing import Any

import click

from scenivid.cli.applicability import FILE_RULES, STYLE_RULES
from scenivid.cli.command import Command
from scenivid.cli.options import VIDEO_HEADINGS, progress_options, setting_option, shared_options
from scenivid.cli.parameters import FrameRate, NonEmptyPath
from scenivid.cli.render import render_video
from scenivid.cli.workers import worker_options

EXAMPLES = ("scenivid deflicker examples/clip.mp4 examples/clip.mp4 out.mp4",)
_COMMON = "consistency painted-fps finish unchecked start duration codec crf resume overwrite"
_HEADINGS = {"Stylized input": "finish painted-fps unchecked", **VIDEO_HEADINGS}


@click.command(
    "deflicker",
    cls=Command,
    examples=EXAMPLES,
    headings=_HEADINGS,
    common=_COMMON,
    rules=(FILE_RULES, STYLE_RULES),
)
@click.argument("source", metavar="SOURCE", type=NonEmptyPath())
@click.argument("stylized", metavar="STYLIZED", type=NonEmptyPath())
@click.argument("output", metavar="OUTPUT", type=NonEmptyPath())
@click.option(
    "--finish/--no-finish",
    default=True,
    show_default=True,
    help="If STYLIZED is smaller than SOURCE, upscale it along the edges of SOURCE, or only resize it.",
)
@click.option(
    "--painted-fps",
    type=FrameRate(),
    help="Override the frame rate of STYLIZED. [default: inferred from its length]",
)
@click.option("--unchecked", is_flag=True, help="Skip the check that both videos show the same scene.")
@shared_options(
    "consistency flow flow-weights device hdr tone-map lut size codec crf preset pixel-format encoder decoder"
    " deinterlace fps max-pixels on-error strict overwrite strip-location audio resume serial json"
)
@worker_options
@progress_options
@setting_option("start")
@setting_option("duration")
@setting_option("stream")
def command(
    source: Path,
    stylized: Path,
    output: Path,
    finish: bool,
    painted_fps: Fraction | None,
    unchecked: bool,
    workers: int | str,
    ray: str | None,
    as_json: bool,
    **options: Any,
) -> None:
    """Deflicker STYLIZED, a version of SOURCE that another program has stylized frame by frame.

    STYLIZED is a video or an image sequence of any size and frame rate. SOURCE provides the optical flow, and
    the audio and timestamps of OUTPUT.
    """
    from scenivid.engine import StylizeSettings
    from scenivid.engine.prestylized.deflicker import deflicker_settings

    settings = StylizeSettings(**options, paint="auto" if finish else "full", prestylized_fps=painted_fps)
    settings = deflicker_settings(source, stylized, settings, checked=not unchecked)
    render_video(source, output, settings, workers=workers, ray=ray, as_json=as_json)
