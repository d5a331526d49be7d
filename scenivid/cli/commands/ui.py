"""scenivid ui: start the web UI."""

from __future__ import annotations

import sys
from typing import Any
from urllib.parse import urlsplit

import click

from scenivid.cli import terminal
from scenivid.cli.browser import has_desktop, open_browser
from scenivid.cli.command import Command
from scenivid.cli.options import setting_option
from scenivid.cli.parameters import NonEmptyPath

_HEADINGS = {
    "Network": "phone host port name multi-user no-key",
    "Files and jobs": "folder home at-once device",
    "Other options": "open verbose debug help",
}


@click.command(
    "ui",
    cls=Command,
    headings=_HEADINGS,
    examples=("scenivid ui", "scenivid ui --phone", "scenivid ui --folder ~/Videos --port 8000"),
)
@click.option("--host", default="127.0.0.1", show_default=True, help="Address to listen on; 0.0.0.0 is all.")
@click.option("--phone", is_flag=True,
              help="Allow phones on the local network, and print the URL as a QR code.")  # fmt: skip
@click.option(
    "--port", type=click.IntRange(0, 65535), default=7860, show_default=True, help="0 picks a free port."
)
@click.option("--folder", "folders", multiple=True, type=NonEmptyPath(),
              help="Allow opening files under this folder by path; repeatable.")  # fmt: skip
@click.option("--home", type=NonEmptyPath(file_okay=False),
              help="Folder for jobs and uploads. [default: $SCENIVID_HOME/ui, or the user's state"
                   " directory]")  # fmt: skip
@click.option("--at-once", type=click.IntRange(1, 16), default=1, show_default=True, help="Concurrent jobs.")
@setting_option("device")
@click.option(
    "--multi-user", is_flag=True, help="Give each browser and each API secret its own files and jobs."
)
@click.option("--no-key", is_flag=True,
              help="Omit the key from the URL, which admits every account on this machine.")  # fmt: skip
@click.option("--name", "names", multiple=True, metavar="HOST",
              help="Additional host name to accept, for example behind a proxy; repeatable.")  # fmt: skip
@click.option("--open/--no-open", "browse", default=None,
              help="Open the web UI in a browser. [default: on a desktop]")  # fmt: skip
def command(host: str, phone: bool, browse: bool | None, **options: Any) -> None:
    """Start the web UI and its HTTP API. All processing happens on this machine.

    Its URL contains a key. Scripts find that URL in the file `address` in the --home folder.
    Jobs keep running when the browser is closed, and resume when the server is restarted.
    """
    from scenivid.machine.addresses import lan_url
    from scenivid.ui.server import ServerSettings, serve

    host = "0.0.0.0" if phone and host == "127.0.0.1" else host

    def on_ready(address: str) -> None:
        terminal.say(
            f"scenivid is running at {address} (press Ctrl-C to stop; jobs resume at the next start)", "ready"
        )
        parts = urlsplit(address)
        remote_url = lan_url(host, parts.port or 0, parts.path.removeprefix("/"))
        if remote_url is not None:
            terminal.say(f"on phones and other devices in this network: {remote_url}", "elsewhere")
            terminal.say("anyone who has this address can use it")
        elif phone:
            terminal.say("phones can't reach this machine: it is not connected to a network")
        if phone and remote_url is not None and sys.stderr.isatty():
            terminal.print_qr_code(remote_url)
        if browse or (browse is None and sys.stderr.isatty() and has_desktop()):
            open_browser(address)

    serve(ServerSettings(host, **options), on_ready)
