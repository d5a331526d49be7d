"""Opens a URL in the user's browser."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import threading
from collections.abc import Mapping

import click


def has_desktop() -> bool:
    """Whether a graphical browser is available; otherwise a text browser would take over the terminal."""
    return sys.platform in ("darwin", "win32") or bool({"DISPLAY", "WAYLAND_DISPLAY"} & os.environ.keys())


def open_browser(address: str) -> None:
    """Show `address` in the default browser, without waiting for it."""
    opener = shutil.which("xdg-open") if getattr(sys, "frozen", False) and sys.platform == "linux" else None
    if opener is None:
        click.launch(address)
        return
    # os.environ must stay as it is: the portable build's own child processes need its libraries.
    options = {"env": system_environment(os.environ), "check": False, "start_new_session": True}
    threading.Thread(target=subprocess.run, args=([opener, address],), kwargs=options, daemon=True).start()


def system_environment(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the environment variables as they were before the portable build started.

    PyInstaller puts the build's folder into LD_LIBRARY_PATH and saves the user's value, if there was one. A
    browser that loads the build's older libstdc++ or libssl doesn't start.
    """
    restored = {name: value for name, value in environment.items() if name != "LD_LIBRARY_PATH"}
    if "LD_LIBRARY_PATH_ORIG" in restored:
        restored["LD_LIBRARY_PATH"] = restored.pop("LD_LIBRARY_PATH_ORIG")
    return restored
