"""scenivid live: stylize a camera, a file or a network stream in real time."""

from __future__ import annotations

import json
from fractions import Fraction
from pathlib import Path
from typing import Any

import click

from scenivid.cli import terminal
from scenivid.cli.browser import has_desktop, open_browser
from scenivid.cli.command import Command
from scenivid.cli.commands.stylize import settings_from
from scenivid.cli.options import VIDEO_HEADINGS, json_option, live_options, setting_option
from scenivid.cli.parameters import FiniteRange, Seconds
from scenivid.engine.applicability import STYLE_RULES
from scenivid.errors import count_noun
from scenivid.machine.filenames import resolve_unicode_form
from scenivid.machine.times import FrameCount, Time

EXAMPLES = ("scenivid live examples/clip.mp4 --no-open",)
_COMMON = "style strength ink sky faces only consistency rate size loop duration host port open"
_HEADINGS = {"Viewer": "host port open", **VIDEO_HEADINGS}


@click.command(
    "live", cls=Command, examples=EXAMPLES, headings=_HEADINGS, common=_COMMON, rules=(STYLE_RULES,)
)
@click.argument("source", metavar="CAMERA|FILE|URL")
@live_options
@setting_option("quality", "draft")
@click.option(
    "--rate",
    type=FiniteRange(1, 240),
    default=15,
    show_default=True,
    help="Target frame rate, from which the frame size is chosen.",
)
@click.option(
    "--size",
    type=click.IntRange(64, 4320),
    metavar="N",
    help="Shorter side in pixels. [default: the largest that reaches --rate]",
)
@click.option("--loop", is_flag=True, help="Play a file in a loop.")
@click.option("--duration", type=Seconds(), help="Stop after this duration; frames are counted at --rate.")
@click.option(
    "--host",
    default="127.0.0.1",
    show_default=True,
    help="Address to listen on; 0.0.0.0 allows other machines.",
)
@click.option(
    "--port", type=click.IntRange(0, 65535), default=0, help="Port to listen on. [default: any free port]"
)
@click.option("--open/--no-open", "browse", default=True, help="Open the viewer in a browser.")
@json_option
def command(
    source: str,
    rate: float,
    size: int | None,
    loop: bool,
    duration: Time | None,
    host: str,
    port: int,
    browse: bool,
    as_json: bool,
    **options: Any,
) -> None:
    """Stylize a webcam (0, /dev/video0), a file or a stream (http, https, rtsp) and show it in a browser.

    Frames are dropped when necessary to keep the latency low. Press Ctrl-C to stop.
    """
    from scenivid.live.controls import LiveControls
    from scenivid.live.loop import LiveSettings, Status, run_live
    from scenivid.live.server import LiveServer
    from scenivid.live.sources import display_name

    controls = LiveControls(settings_from(options))
    if (file := resolve_unicode_form(Path(source))).exists():
        source = str(file)
    if isinstance(duration, FrameCount):
        duration = duration.total(rate) / Fraction(rate)
    live = LiveSettings(rate, size, loop, None if duration is None else float(duration))

    def on_resize(status: Status) -> None:
        terminal.say(
            f"{status.size}: {status.fps:.1f} frames per second, {status.delay_ms:.0f} ms latency", "size"
        )

    with LiveServer(display_name(source), controls, host, port) as server:
        terminal.say(f"streaming at {server.address}", "address")
        if browse and has_desktop():
            open_browser(server.address)
        status = run_live(source, controls, live, server.show, on_resize)
    terminal.say(
        f"{count_noun(status.shown, 'frame')} shown, {status.dropped} dropped, last {status.size} at "
        f"{status.fps:.1f} frames per second, {status.delay_ms:.0f} ms latency",
        "done",
    )
    if as_json:
        terminal.out(json.dumps(vars(status)))
