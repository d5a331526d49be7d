"""scenivid stylize: stylize one video, image or image sequence."""

from __future__ import annotations

from functools import partial
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from scenivid.cli import terminal
from scenivid.cli.command import Command
from scenivid.cli.options import (
    VIDEO_HEADINGS,
    build_settings,
    progress_options,
    shared_options,
    stylize_options,
)
from scenivid.cli.parameters import NonEmptyPath, OutputPath
from scenivid.cli.render import render_video
from scenivid.engine.applicability import FILE_RULES, STYLE_RULES
from scenivid.engine.settings import require_drawn_faces

EXAMPLES = (
    "scenivid stylize examples/clip.mp4",
    "scenivid stylize examples/clip.mp4 real.mp4 --faces keep --sky keep",
    "scenivid stylize examples/clip.mp4 cel.mp4 --style cel --start 0.5",
    "scenivid stylize examples/clip.mp4 frames/ --duration 0.2 --strength 0.6",
)
_COMMON = """style strength ink sky glow faces only consistency painted start duration quality size codec
    resume overwrite"""


@click.command(
    "stylize",
    cls=Command,
    examples=EXAMPLES,
    headings=VIDEO_HEADINGS,
    common=_COMMON,
    rules=(FILE_RULES, STYLE_RULES),
)
@click.argument("source", metavar="INPUT", type=NonEmptyPath())
@click.argument("output", metavar="[OUTPUT]", type=OutputPath(), required=False)
@stylize_options
@progress_options
@shared_options("workers ray painted propagation keep-face object shots update start duration end stream")
def command(
    source: Path,
    output: Path | None,
    as_json: bool,
    workers: int | str | None,
    ray: str | None,
    painted: tuple[Path, ...],
    propagation: str,
    **options: Any,
) -> None:
    """Stylize a video, an image or an image sequence.

    INPUT and OUTPUT are each a file, a folder of frames, or - for a pipe. OUTPUT defaults to NAME-STYLE.mp4
    next to INPUT, or to a format that suits an image or transparency. Audio and subtitles are kept.
    With --start, an image as OUTPUT gets that frame of a video.
    """
    settings = settings_from(options)
    if output is None:
        output, settings = _name_output(source, settings, bool(painted))
    if not painted and propagation != "auto":
        raise click.UsageError("--propagation needs keyframes: pass --painted too")
    prepare = partial(_with_keyframes, source, output, painted, propagation, settings) if painted else None
    render_video(source, output, settings, workers=workers, ray=ray, as_json=as_json, prepare=prepare)


def _name_output(source: Path, settings: Any, is_painted: bool) -> tuple[Path, Any]:
    """Return the output, and the settings with its codec. A stopped run keeps the name that it has."""
    from scenivid.engine.alpha_format import keep_transparency
    from scenivid.engine.resume.work_folder import find_stopped_output, interrupted_fingerprint
    from scenivid.video.container import is_pipe
    from scenivid.video.patterns import default_output

    if is_pipe(source):
        raise click.UsageError("OUTPUT is required when INPUT is a pipe: give a file name, or - for stdout")
    style = "painted" if is_painted else settings.style
    current = keep_transparency(source, default_output(source, style, settings.codec), settings, is_painted)
    may_differ = settings.resume and not interrupted_fingerprint(current[0])
    if may_differ and (stopped := find_stopped_output(source, style, settings)):
        return stopped, settings
    return current


def _with_keyframes(
    source: Path, output: Path, painted: tuple[Path, ...], propagation: str, settings: Any, shown: Any
) -> Any:
    """Propagate the painted keyframes, and return the settings that render the video from them."""
    from scenivid.engine.alpha_format import check_alpha_early
    from scenivid.engine.resume.work_folder import protect_stopped_run
    from scenivid.keyframes.files import list_painted, read_keyframe
    from scenivid.keyframes.prepare import keyframe_settings
    from scenivid.video.frame_clock import FrameClock
    from scenivid.video.patterns import check_output

    has_style = click.get_current_context().get_parameter_source("style") is ParameterSource.COMMANDLINE
    images = list_painted(painted, FrameClock(source, settings.reading))
    if has_style and all(read_keyframe(image.path).shape[2] == 3 for image in images):
        raise click.UsageError("--style would be hidden by --painted, whose keyframes have no transparency")
    check_alpha_early(source, output, settings)  # propagation can take minutes, so the checks come first
    if str(output) != "-":
        check_output(output, source, settings.overwrite or settings.update)
        protect_stopped_run(output, settings.resume, settings.overwrite)
    over = settings.style if has_style else None
    prepared = keyframe_settings(source, images, settings, shown=shown, over=over, propagation=propagation)
    if has_style and prepared.style != over:  # the transparency was padding, or holes in a sheet
        terminal.note("--style has no effect, because the keyframes cover their frames")
    return prepared


def settings_from(options: dict[str, Any]) -> Any:
    """As `build_settings`, but refuse characters that wouldn't be drawn."""
    settings = build_settings(options)
    require_drawn_faces(settings)
    return settings
