"""Opens a URL in the user's browser."""

from __future__ import annotations

import html
import logging
import os
import shutil
import subprocess
import sys
import threading
from collections.abc import Mapping
from pathlib import Path
from tempfile import NamedTemporaryFile

import click

from scenivid.machine import atomic

_REDIRECT = '<!doctype html><meta http-equiv="refresh" content="0;url={0}"><a href="{0}">Open scenivid</a>'
_REDIRECT_LIFETIME_S = 120
"""Long enough for a browser's first start."""
_log = logging.getLogger(__name__)


def has_desktop() -> bool:
    """Whether a graphical browser is available; otherwise a text browser would take over the terminal."""
    return sys.platform in ("darwin", "win32") or bool({"DISPLAY", "WAYLAND_DISPLAY"} & os.environ.keys())


def open_browser(address: str) -> None:
    """Show `address` in the default browser, without waiting for it.

    The address contains a key, and every account can read the browser's arguments in the process list. The
    browser therefore opens a private file that redirects to the address.
    """
    if sys.platform == "win32":  # hides the arguments from other accounts
        _launch(address)
        return
    try:
        page = _write_redirect(address)
    except OSError as error:
        _log.warning("can't open a browser (%s): open the address yourself", error)
        return
    _launch(page.as_uri())


def _write_redirect(address: str) -> Path:
    """Write a short-lived page with mode 600. Ubuntu's browsers can't read /tmp or hidden folders."""
    with NamedTemporaryFile(prefix="scenivid-", suffix=".html", dir=Path.home(), delete=False) as file:
        page = Path(file.name)
        atomic.remove_at_exit(page)
        file.write(_REDIRECT.format(html.escape(address)).encode())
    timer = threading.Timer(_REDIRECT_LIFETIME_S, atomic.discard, [page])
    timer.daemon = True
    timer.start()
    return page


def _launch(url: str) -> None:
    opener = shutil.which("xdg-open") if getattr(sys, "frozen", False) and sys.platform == "linux" else None
    if opener is None:
        click.launch(url)
        return
    # os.environ must stay as it is: the portable build's own child processes need its libraries.
    options = {"env": system_environment(os.environ), "check": False, "start_new_session": True}
    threading.Thread(target=subprocess.run, args=([opener, url],), kwargs=options, daemon=True).start()


def system_environment(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the environment variables as they were before the portable build started.

    PyInstaller puts the build's folder into LD_LIBRARY_PATH and saves the user's value, if there was one. A
    browser that loads the build's older libstdc++ or libssl doesn't start.
    """
    restored = {name: value for name, value in environment.items() if name != "LD_LIBRARY_PATH"}
    if "LD_LIBRARY_PATH_ORIG" in restored:
        restored["LD_LIBRARY_PATH"] = restored.pop("LD_LIBRARY_PATH_ORIG")
    return restored
