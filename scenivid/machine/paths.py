"""Folders for caches, state, user data and configuration.

Those marked XDG are the defaults on Linux, where the XDG variables override them; other systems have their
own conventions.
"""

from __future__ import annotations

import os
import re
import stat
import sys
import tempfile
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import lru_cache, wraps
from pathlib import Path
from typing import TypeVar

import platformdirs

from scenivid.errors import ConfigError
from scenivid.machine.file_version import file_version

SAMPLE_CLIP = Path(__file__).parents[1] / "ui" / "static" / "clip.mp4"
"""The package's copy of examples/clip.mp4, which the web UI serves too."""

_T = TypeVar("_T")
_NAME = "scenivid"
_DEVICE = re.compile(r"(con|prn|aux|nul|(com|lpt)[0-9¹²³]) *(\..*)?", re.IGNORECASE)


@dataclass(frozen=True)
class CachePart:
    """A folder of results that can be computed again."""

    subfolder: str
    about: str
    entries: str = ".*"
    """A regular expression for the names of its entries. In `$SCENIVID_HOME`, users may keep other files."""
    is_private: bool = True

    @property
    def folder(self) -> Path:
        return cache_dir() / self.subfolder


CACHE_PARTS = {
    "analyses": CachePart("compiled/analyses", "what was found in sources"),
    "cuts": CachePart("compiled/cuts", "the cuts of sources"),
    "mattes": CachePart("compiled/mattes", "the mattes of --object"),
    "painted": CachePart(
        "painted", "tracked keyframes", r"(window-)?[0-9a-f]{24}\b.*|step-costs\.json|\.[0-9a-f]{8}\.part"
    ),
    "kernels": CachePart("compiled/kernels", "compiled code", is_private=False),
    "models": CachePart("compiled/models", "compiled models, and digests of sources"),
    "tensorrt": CachePart("tensorrt", "TensorRT's engines", "TensorrtExecutionProvider_.*", is_private=False),
}
"""What `scenivid cache clear` may delete, besides the downloads."""


def cache_dir() -> Path:
    """The folder for what can be downloaded or made again: `$SCENIVID_HOME`, or the system's cache directory.

    That is `$XDG_CACHE_HOME/scenivid` or `~/.cache/scenivid` on Linux, `~/Library/Caches/scenivid` on macOS,
    and a folder in `%LOCALAPPDATA%` on Windows.
    """
    return _scenivid_home() or platformdirs.user_cache_path(_NAME, appauthor=False)


def weights_dir() -> Path:
    """The folder for the downloads that aren't shared with PyTorch."""
    return cache_dir() / "weights"


def data_dir() -> Path:
    """The folder for data such as learned styles: `$SCENIVID_HOME`, or `~/.local/share/scenivid` (XDG)."""
    return _scenivid_home() or platformdirs.user_data_path(_NAME, appauthor=False)


def config_file() -> Path:
    """The user's defaults: `config.toml` in `$SCENIVID_HOME`, or in `~/.config/scenivid` (XDG)."""
    return (_scenivid_home() or platformdirs.user_config_path(_NAME, appauthor=False)) / "config.toml"


def misnamed_config(path: Path) -> str | None:
    """Advice if the TOML file at `path` was saved under another suffix, which Explorer hides."""
    for misnamed in (f"{path}.txt", f"{path}.toml", f"{path}.rtf", str(path.with_suffix(".txt"))):
        if os.access(misnamed, os.F_OK):
            return f"{misnamed} is not read: save it as plain text with the name {path.name}"
    return None


def state_dir() -> Path:
    """The folder for jobs and records of outputs: `$SCENIVID_HOME`, or `~/.local/state/scenivid` (XDG)."""
    return _scenivid_home() or platformdirs.user_state_path(_NAME, appauthor=False)


def private_dir(name: str) -> Path:
    """Create and return a folder for what is derived from footage. Only the user can enter it.

    The other such folders become private too, since releases up to 2.1 left them open. A folder that can't be
    created is reported by whoever writes into it.
    """
    cache, state = cache_dir(), state_dir()
    folders = {key: cache / part.subfolder for key, part in CACHE_PARTS.items() if part.is_private}
    folders |= {"sheets": data_dir() / "sheets", "renders": state / "renders", "ui": state / "ui"}
    for folder in folders.values():
        if folder is folders[name] or os.path.isdir(folder):  # noqa: PTH112 (`Path.is_dir` can raise)
            with suppress(OSError):
                make_private(folder)
    return folders[name]


def make_private(folder: Path) -> None:
    """Create a folder if necessary, and close it to other users. On Windows, it inherits its parent's rights.

    Raises:
        OSError: it can't be created, or it is open and belongs to another user.
    """
    folder.mkdir(parents=True, exist_ok=True)
    if (mode := folder.stat().st_mode) & (stat.S_IRWXG | stat.S_IRWXO):
        folder.chmod(mode & stat.S_IRWXU)


def torch_weights_dir() -> Path:
    """The folder `checkpoints` in `torch.hub.get_dir()`, without loading torch."""
    if "torch" in sys.modules:
        return Path(sys.modules["torch"].hub.get_dir(), "checkpoints")
    _ensure_home()
    home = os.environ.get("TORCH_HOME") or Path(os.environ.get("XDG_CACHE_HOME") or "~/.cache") / "torch"
    return Path(home).expanduser() / "hub" / "checkpoints"


def is_reserved_name(name: str) -> bool:
    """Whether Windows reserves this file name for a device, whatever its suffix: `nul.mp4`."""
    return _DEVICE.fullmatch(name) is not None


def cached_by_file(function: Callable[..., _T], max_size: int = 64) -> Callable[..., _T]:
    """Cache a function, whose first argument is a file, until that file changes."""
    cached = lru_cache(max_size)(lambda version, *arguments: function(*arguments))

    @wraps(function)
    def call(path: Path, *rest: object) -> _T:
        return cached(file_version(path), path, *rest)

    return call


def _scenivid_home() -> Path | None:
    home = os.environ.get("SCENIVID_HOME")
    if not home:
        _ensure_home()
    return Path(home) if home else None


def _ensure_home() -> None:
    """Point HOME to a temporary folder if the user has no home, as in a service or `docker run --user 12345`.

    Raises:
        ConfigError: that folder belongs to another user.
    """
    try:
        Path.home()
    except RuntimeError:
        if sys.platform == "win32":  # where each user has a temporary folder
            os.environ["USERPROFILE"] = tempfile.gettempdir()
        else:
            home = Path(tempfile.gettempdir()) / f"home-of-{os.getuid()}"
            if home.exists() and home.stat().st_uid != os.getuid():
                raise ConfigError(
                    f"there is no home directory, and {home} belongs to another user: set HOME"
                ) from None
            os.environ["HOME"] = str(home)  # torch and other libraries read it too
