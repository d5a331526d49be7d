"""The choices made in the window, as one value, and the command line that they stand for."""

from __future__ import annotations

import re
import shlex
import sys
from collections.abc import Mapping
from dataclasses import dataclass, fields, replace
from fractions import Fraction
from functools import lru_cache
from pathlib import Path
from types import MappingProxyType
from typing import Any

from scenivid.effects.settings import SKIES
from scenivid.engine.settings import OPTIONS, StylizeSettings, check_options
from scenivid.errors import ConfigError
from scenivid.styles.paths import installed_files
from scenivid.styles.zoo import entries
from scenivid.ui.storage import UPLOAD

FORMATS: Mapping[str, tuple[str, str | None]] = {
    "mp4": (".mp4", None),
    "mp4-hevc": (".mp4", "hevc"),
    "webm": (".webm", None),
    "mov-prores": (".mov", "prores"),
    "mkv-ffv1": (".mkv", "ffv1"),
    "gif": (".gif", None),
    "png": (".png", None),
    "jpg": (".jpg", None),
}
"""Formats of results: suffix, and codec where it isn't the suffix's usual one."""
IMAGE_FORMATS = ("png", "jpg")
STYLE_OPTIONS = (
    "style", "strength", "ink", "consistency", "paint", "sky", "glow", "faces", "face_strength", "only",
    "twos", "like",
)  # fmt: skip
"""What a look consists of."""
PAINTED = "painted"
"""Name of the style that painted frames make, and of the folder that holds them."""
_ALWAYS_SET = ("strength", "consistency", "paint")
"""The options of a style that can't be None."""
_MAX_KEYFRAMES = 50
"""Painted frames that a film can have here."""
Files = Mapping[str, Path]
"""The files of `Choices.uploads`, by the name of the option."""
NO_FILES: Files = MappingProxyType({})


@dataclass(frozen=True)
class Choices:
    """The dials. Those that are called like options of `scenivid stylize` are the same, with their ranges."""

    style: str = StylizeSettings.style
    strength: float = StylizeSettings.strength
    ink: float | None = StylizeSettings.ink
    consistency: float = StylizeSettings.consistency
    paint: int | str = StylizeSettings.paint
    start: float | None = None
    duration: float | None = None
    format: str | None = None
    """One of `FORMATS`; None: mp4 for what moves, png for a picture."""
    on_error: str = StylizeSettings.on_error
    painted: tuple[str, ...] | None = None
    """Uploads: frames of this film that were painted over. They take the place of `style`."""
    minutes: object = None
    """Without effect: earlier versions learnt from them for so long."""
    hdr: str | None = None
    sky: str | None = None
    """One of `SKIES`, or an upload. Here and below, None leaves it to the style."""
    glow: float | None = None
    faces: str | None = None
    face_strength: float | None = None
    only: str | None = None
    mask: str | None = None
    """An upload."""
    twos: bool | None = None
    like: str | None = None
    """An upload."""
    quality: str | None = None
    size: str | None = None

    def __post_init__(self) -> None:
        if self.painted is not None:
            object.__setattr__(self, "painted", _check_keyframes(self.painted))
            object.__setattr__(self, "style", PAINTED)
        if not (self.sky is None or self.sky in SKIES or _is_upload(self.sky)):
            raise ConfigError(f"sky must be one of {', '.join(SKIES)}, or an upload, got {self.sky!r}")
        for name in "mask", "like":
            if not ((value := getattr(self, name)) is None or _is_upload(value)):
                raise ConfigError(f"{name} must be an upload, got {value!r}")
        if not (self.twos is None or isinstance(self.twos, bool)):
            raise ConfigError(f"twos must be true or false, got {self.twos!r}")
        check_options(self)
        if self.duration == 0:
            raise ConfigError("duration must be more than 0 seconds")
        if self.format is not None and self.format not in [*FORMATS]:
            raise ConfigError(f"format must be one of {', '.join(FORMATS)}, got {self.format!r}")

    @classmethod
    def of(cls, values: Mapping[str, Any]) -> Choices:
        """Choices from the plain values of a request; those that are missing are the style's.

        Raises:
            ConfigError: one is unknown or out of range, or there is no such style here.
        """
        known = [field.name for field in fields(cls)]
        for name in values:
            if name not in known:
                raise ConfigError(f"unknown option {name!r}; known options: {', '.join(known)}")
        choices = cls(**values)
        own = _style_options(choices.style, _styles_version()) if choices.painted is None else {}
        return replace(choices, **{name: own[name] for name in _ALWAYS_SET if name in own.keys() - values})

    @property
    def uploads(self) -> dict[str, str]:
        """The options whose value is an upload, and those uploads."""
        return {name: value for name in ("sky", "mask", "like") if _is_upload(value := getattr(self, name))}

    def kind(self, still: bool) -> str:
        """The format of the result.

        Raises:
            ConfigError: a picture as a video, or the other way round.
        """
        if still and self.painted:
            raise ConfigError("painted keyframes need a video, and this is an image: choose a style")
        wanted = self.format or ("png" if still else "mp4")
        if still != (wanted in IMAGE_FORMATS):
            kinds = [name for name in FORMATS if (name in IMAGE_FORMATS) == still]
            raise ConfigError(f"{wanted} doesn't suit this source: choose one of {', '.join(kinds)}")
        return wanted

    def suffix(self, still: bool) -> str:
        """Suffix of the result's name."""
        return FORMATS[self.kind(still)][0]

    def arguments(self, still: bool, painted: str = PAINTED, files: Files = NO_FILES) -> list[str]:
        """Options of `scenivid stylize`: every dial, as the user's own defaults may be others.

        Args:
            still: the source is a picture.
            painted: the folder that holds the painted frames, if there are any.
            files: the paths that replace `uploads`.
        """
        found = ["--painted", painted] if self.painted else ["--style", self.style]
        for field in fields(self)[1:]:
            value = str(files[field.name]) if field.name in files else getattr(self, field.name)
            if (
                field.name in OPTIONS
                and value is not None
                and (field.name in STYLE_OPTIONS or value != field.default)
            ):
                flag = field.name.replace("_", "-")
                if isinstance(value, bool):
                    found.append(f"--{flag}" if value else f"--no-{flag}")
                else:
                    found += [f"--{flag}", format_value(value)]
        codec = FORMATS[self.kind(still)][1]
        return found + (["--codec", codec] if codec else [])

    def command(self, source: str, output: str, still: bool, files: Files = NO_FILES) -> str:
        """The command that gives the same result in a terminal."""
        names = [f"./{name}" if name.startswith("-") else name for name in (source, output)]
        titles = {name: Path(path.name) for name, path in files.items()}
        words = ["scenivid", "stylize", *names, *self.arguments(still, files=titles)]
        return " ".join(map(_powershell_quote, words)) if sys.platform == "win32" else shlex.join(words)

    def settings(self, device: str = "auto", files: Files = NO_FILES) -> StylizeSettings:
        """The choices as settings of the engine, without the range, the size and the format."""
        values: dict[str, Any] = {
            name: value for name in (*STYLE_OPTIONS, "quality") if (value := getattr(self, name)) is not None
        }
        values |= {name: files[name] for name in self.uploads}
        return StylizeSettings(device=device, **values)


def installed_styles() -> list[str]:
    """Styles by name that are on this machine, and 'none'. Files have no names: the page opens none."""
    return [*(entry.name for entry in entries() if entry.path is not None), "none"]


def _styles_version() -> tuple[object, ...]:
    """A value that changes when a style is installed, edited or removed."""
    try:
        return tuple((path, path.lstat().st_mtime_ns) for path in installed_files(""))
    except OSError:
        return ()


@lru_cache(maxsize=64)
def _style_options(name: str, installed: tuple[object, ...]) -> Mapping[str, Any]:
    """The options that a style sets. Listing the styles takes longer than a thumbnail, hence the cache.

    Raises:
        ConfigError: there is no such style here.
    """
    if name not in installed_styles():
        raise ConfigError(f"no style {name!r}; available: {', '.join(installed_styles())}")
    return StylizeSettings(name).look.options


def as_text(files: Files) -> dict[str, str]:
    """Files for JSON."""
    return {name: str(path) for name, path in files.items()}


def as_paths(files: Mapping[str, str]) -> dict[str, Path]:
    """The inverse of `as_text`."""
    return {name: Path(path) for name, path in files.items()}


def format_value(value: float | str) -> str:
    """A value as the command line takes it; numbers to six places: times to the microsecond."""
    return value if isinstance(value, str) else f"{value:.6f}".rstrip("0").rstrip(".")


def exact_time(value: float | None) -> Fraction | None:
    """A time as `scenivid stylize` reads it."""
    return None if value is None else Fraction(format_value(value))


def _powershell_quote(word: str) -> str:
    """A word as PowerShell takes it for itself: it ends a quotation at typographic quotes, too."""
    if re.fullmatch(r"[\w.:/\\-]+", word, re.ASCII):
        return word
    return "'" + re.sub("['‘’‚‛]", r"\g<0>\g<0>", word) + "'"


def _is_upload(value: object) -> bool:
    return isinstance(value, str) and value.startswith(UPLOAD)


def _check_keyframes(painted: object) -> tuple[str, ...]:
    if (
        not isinstance(painted, list | tuple)
        or not 0 < len(painted) <= _MAX_KEYFRAMES
        or not all(map(_is_upload, painted))
    ):
        raise ConfigError(f"painted must be a list of 1 to {_MAX_KEYFRAMES} uploads, got {painted!r}")
    return tuple(painted)
