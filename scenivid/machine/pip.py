"""The pip commands that messages recommend."""

from __future__ import annotations

import shutil
import sys
import sysconfig
from pathlib import Path


def install_command(extra: str, options: str = "") -> str:
    """The command that installs an extra.

    scenivid is not on PyPI, where its name could be somebody else's. The command therefore names it only if
    pip will find the installed copy, and read the extra from that, in any working directory.
    """
    from importlib import metadata  # slow to import

    if not getattr(sys, "frozen", False) and any(metadata.distributions(name="scenivid")):
        return pip_command(f'install "scenivid[{extra}]" {options}'.rstrip())
    return pip_command(f'install ".[{extra}]" {options}'.rstrip()) + " (in scenivid's folder)"


def pip_command(arguments: str) -> str:
    """The command that runs pip in this environment, even if it isn't activated, as with pipx or uv."""
    pip = shutil.which("pip")
    if getattr(sys, "frozen", False) or (pip and Path(pip).parent == Path(sysconfig.get_path("scripts"))):
        return f"pip {arguments}"
    python = f'"{sys.executable}"' if " " in sys.executable else sys.executable
    return f"{python} -m pip {arguments}"
