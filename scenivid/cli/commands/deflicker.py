"""scenivid deflicker: remove the flicker of one video, or of a video that another program has stylized."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from scenivid.cli.command import Command
from scenivid.cli.options import (
    VIDEO_HEADINGS,
    build_settings,
    progress_options,
    shared_options,
)
from scenivid.cli.parameters import FrameRate, NonEmptyPath, OutputPath
from scenivid.cli.render import render_video
from scenivid.engine.applicability import FILE_RULES, STYLE_RULES

EXAMPLES = ("scenivid deflicker examples/clip.mp4 -o out.mp4",)
_COMMON = "output consistency painted-fps finish unchecked start duration codec crf resume overwrite"
_HEADINGS = {"Result": "output", "Stylized input": "finish painted-fps unchecked", **VIDEO_HEADINGS}


@click.command(
    "deflicker",
    cls=Command,
    examples=EXAMPLES,
    headings=_HEADINGS,
    common=_COMMON,
    rules=(FILE_RULES, STYLE_RULES),
)
@click.argument("source", metavar="SOURCE", type=NonEmptyPath())
@click.argument("stylized", metavar="[STYLIZED]", type=NonEmptyPath(), required=False)
@click.argument("output", metavar="[OUTPUT]", type=OutputPath(), required=False)
@click.option("--output", "-o", "named_output", type=OutputPath(), help="The result, in place of OUTPUT.")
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
    " deinterlace fps order max-pixels on-error strict overwrite strip-location audio resume serial json"
)
@progress_options
@shared_options("workers ray start duration end stream")
def command(
    source: Path,
    stylized: Path | None,
    output: Path | None,
    named_output: Path | None,
    finish: bool,
    unchecked: bool,
    workers: int | str | None,
    ray: str | None,
    as_json: bool,
    **options: Any,
) -> None:
    """Remove the flicker of a video, or of a version of it that another program has stylized.

    With SOURCE alone and -o, this removes the pumping of a time-lapse and the rolling bands of LED lamps.

    With STYLIZED, it removes the flicker that was added to SOURCE frame by frame. STYLIZED is a video or an
    image sequence of any size and frame rate. SOURCE provides the optical flow, the audio and the timestamps.
    If STYLIZED is the larger one, the result keeps its size.
    """
    stylized, output = stylized or source, _choose_output(stylized, output, named_output)
    from scenivid.engine.prestylized.deflicker import deflicker_settings

    settings = build_settings(options if finish else options | {"inference_size": "full"})
    settings = deflicker_settings(source, stylized, settings, checked=not unchecked)
    render_video(source, output, settings, workers=workers, ray=ray, as_json=as_json)


def _choose_output(second: Path | None, third: Path | None, named: Path | None) -> Path:
    """The second of two paths is never taken for the output, since it may be the user's stylized video."""
    is_typed = click.get_current_context().get_parameter_source("named_output") is ParameterSource.COMMANDLINE
    if third and named and is_typed:
        raise click.UsageError("the output is given twice: omit either the third path or -o")
    if output := third or named:
        return output
    advice = f"write -o before {second} if that is the output, or else add" if second else "add"
    raise click.UsageError(f"the output is missing: {advice} -o OUTPUT")
