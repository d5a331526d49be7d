"""scenivid frame: export frames to paint over, or to check selections in."""

from __future__ import annotations

import json
from fractions import Fraction
from pathlib import Path
from typing import Any

import click

from scenivid.cli import terminal
from scenivid.cli.command import Command
from scenivid.cli.options import (
    LOGGING_HEADINGS,
    json_option,
    progress_options,
    setting_option,
    shared_options,
)
from scenivid.cli.parameters import CountOrWord, NonEmptyPath, OutputPath, Seconds
from scenivid.cli.progress import show_progress
from scenivid.engine.applicability import SPAN_RULES, not_with
from scenivid.errors import count_noun
from scenivid.machine.times import Time
from scenivid.options import MAX_SUGGESTED

EXAMPLES = (
    "scenivid frame examples/clip.mp4 --at 0:00.5 frame.png",
    "scenivid frame examples/clip.mp4 --suggest 2 to-paint/",
    "scenivid frame examples/clip.mp4 sheet.png --sheet",
)
_HEADINGS = {
    "Frames": "at object suggest sheet start duration end order",
    "Output": "inference-size lut tone-map overwrite",
    **LOGGING_HEADINGS,
}
_RULES = {
    "at": not_with("suggest", "sheet"),
    "suggest": not_with("at", "object"),
    "sheet": not_with("at", "object"),
}


@click.command("frame", cls=Command, examples=EXAMPLES, headings=_HEADINGS, rules=(_RULES, SPAN_RULES))
@click.argument("source", metavar="INPUT", type=NonEmptyPath())
@click.argument("output", metavar="[FILE.png|FOLDER]", required=False, type=OutputPath())
@click.option("--at", type=Seconds(), help="Export the first frame at or after this time.")
@click.option(
    "--object",
    multiple=True,
    metavar="POINTS[@TIME]:ACTION",
    help="Mark what this value of stylize selects, and add a scale in per cent; repeatable. Without --at, the"
    " frame is that of the first.",
)
@click.option(
    "--suggest",
    type=click.IntRange(1, MAX_SUGGESTED),
    metavar="N",
    help="Export the N key poses that best cover the video into a folder, and say how many it needs.",
)
@click.option(
    "--sheet",
    is_flag=True,
    help="Put the key poses into one image for an image editor, and print a prompt. Longer videos, and"
    " --suggest above 6, get several: NAME-1.png, NAME-2.png.",
)
@click.option("--start", type=Seconds(), help="Choose key poses from this time on.")
@click.option("--duration", type=Seconds(), help="Choose key poses from a part of this length.")
@click.option("--end", type=Seconds(), help="Choose key poses before this time.")
@click.option(
    "--inference-size",
    type=CountOrWord("auto", "full"),
    default="auto",
    show_default=True,
    help="Shorter side of the exported frame in pixels; auto is at most 540.",
)
@click.option("--lut", type=NonEmptyPath(), metavar="FILE.cube", help="Apply this LUT first, as in stylize.")
@shared_options("tone-map order")
@setting_option("overwrite")
@json_option
@progress_options
def command(
    source: Path,
    output: Path | None,
    at: Time | None,
    suggest: int | None,
    sheet: bool,
    as_json: bool,
    **options: Any,
) -> None:
    """Export frames of INPUT as PNG, to paint over and use as keyframes with `stylize --painted`.

    The frame's timestamp is stored in the file and in its default name.
    """
    from scenivid.engine import StylizeSettings
    from scenivid.keyframes.frame import save_frame
    from scenivid.keyframes.suggest import suggest as suggest_frames

    if (at is None and not options["object"]) == (suggest is None and not sheet):
        raise click.UsageError("choose a frame with --at TIME or --object, or use --suggest N or --sheet")
    settings = StylizeSettings(**options)
    if settings.object:
        _export_marked(source, at, output or Path(), settings, as_json)
        return
    if sheet:
        _export_sheets(source, output or Path(), settings, suggest, as_json)
        return
    summary = {}
    if suggest is None:
        path, frame = save_frame(source, at or Fraction(0), output, settings)
        exported = [(path, frame.time)]
    else:
        with show_progress(source.name) as progress:
            suggestion = suggest_frames(
                source, suggest, output or Path(f"{source.stem}-frames"), settings, progress
            )
        exported = list(zip(suggestion.files, suggestion.times, strict=True))
        used, shots = len(set(suggestion.shots)), suggestion.shot_count
        origin = f" from {used} of {shots} shots" if shots > 1 else ""
        coverage = f"covering {100 * suggestion.shown:.0f} % of the content"
        terminal.say(f"{count_noun(len(exported), 'frame')}{origin}, {coverage}")
        terminal.say(f"this video needs about {count_noun(suggestion.needed, 'keyframe')}")
        summary = {"needed": suggestion.needed}
    if as_json:
        click.echo(
            json.dumps(
                {"frames": [{"file": str(path), "time": float(time)} for path, time in exported], **summary}
            )
        )
        return
    for path, _ in exported:
        terminal.out(str(path))


def _export_marked(source: Path, at: Time | None, output: Path, settings: Any, as_json: bool) -> None:
    from scenivid.engine.objects.marks import save_marked_frame

    with show_progress(source.name) as progress:
        frame = save_marked_frame(source, at, output, settings, progress)
    if as_json:
        objects = [{"object": one.value, "colour": one.colour, "found": one.is_found} for one in frame.marks]
        click.echo(
            json.dumps({"frames": [{"file": str(frame.path), "time": float(frame.time)}], "objects": objects})
        )
        return
    for mark in frame.marks:
        terminal.say(f"{mark.value} is {mark.colour if mark.is_found else 'not found in this frame'}")
    terminal.out(str(frame.path))


def _export_sheets(source: Path, output: Path, settings: Any, count: int | None, as_json: bool) -> None:
    from scenivid.keyframes.sheets.export import export_sheets
    from scenivid.keyframes.sheets.prompts import SHEET_PROMPTS

    with show_progress(source.name) as progress:
        export = export_sheets(source, output, settings, count, progress)
    sheets, prompt = export.sheets, SHEET_PROMPTS["anime"]
    if as_json:
        frames = [
            {"file": str(sheet.file), "time": float(time), "box": box}
            for sheet in sheets
            for time, box in zip(sheet.times, sheet.boxes, strict=True)
        ]
        files = [str(sheet.file) for sheet in sheets]
        missing = [float(time) for time in export.missing_shots]
        click.echo(
            json.dumps({"frames": frames, "sheets": files, "prompt": prompt, "missing_shots": missing})
        )
        return
    for sheet in sheets:
        terminal.out(str(sheet.file))
    which = (
        "the sheets to an image editor, in one conversation,"
        if sheets[1:]
        else "the sheet to an image editor"
    )
    terminal.say(f"Give {which} with this prompt. An online editor will see these frames.")
    terminal.say(prompt)
    terminal.say("Then pass the result to `scenivid stylize` with --painted.")
