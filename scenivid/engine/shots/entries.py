"""Reads and validates the entries of `--shots`."""

from __future__ import annotations

import datetime
import os
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from difflib import get_close_matches
from fractions import Fraction
from itertools import pairwise
from math import ceil, floor
from pathlib import Path
from typing import Any

from scenivid.engine.keywords import check_toml_flag, check_toml_value, convert_time
from scenivid.engine.people.face_point import check_characters, check_face_points
from scenivid.errors import ConfigError, ScenividError
from scenivid.machine.arguments import describe_value
from scenivid.machine.filenames import expand_home
from scenivid.machine.times import Time
from scenivid.machine.toml import read_toml
from scenivid.objects.selection import check_objects
from scenivid.options import EMPTY_STYLE, LOOK_OPTIONS, OPTIONS, PROPAGATIONS
from scenivid.video.frame_clock import FrameClock

KEYFRAME_KEYS = "painted", "propagation"
_KEYS = ("at", "cut", *KEYFRAME_KEYS, *(name.replace("_", "-") for name in LOOK_OPTIONS))
POINT_CHECKS = {"keep_face": check_face_points, "character": check_characters, "object": check_objects}


@dataclass(frozen=True)
class ShotEntry:
    """What the user has chosen for one shot."""

    at: Time
    """Any time within the shot, counted from the source's first frame."""
    cut: bool | None = None
    """Whether a shot begins at that time, whatever is detected; None leaves that to the detection."""
    options: Mapping[str, Any] = field(default_factory=dict, hash=False)
    """Values for some of `LOOK_OPTIONS` and `KEYFRAME_KEYS`."""
    place: str = field(default="", compare=False)
    """Names the entry in errors."""
    index: Path | None = None
    """The file in which `track_entries` has stored the tracking of its keyframes."""

    @property
    def painted(self) -> tuple[str, ...]:
        """Its keyframes, as values of `--painted`."""
        return tuple(self.options.get("painted", ()))

    @property
    def has_effect(self) -> bool:
        return self.cut is not None or bool(self.options)

    @property
    def look_key(self) -> str:
        """Entries with the same key give the same settings. A point defaults to the time of its entry."""
        has_points = any(name in self.options for name in POINT_CHECKS)
        return repr((self.options, self.at if has_points else None, self.index))

    def as_json(self) -> dict[str, Any]:
        """The entry as `read_entries` takes it."""
        return {"at": self.time_text, **({} if self.cut is None else {"cut": self.cut}), **self.options}

    @property
    def time_text(self) -> str:
        """`at` as an option takes it."""
        return f"{float(self.at):.6f}" if isinstance(self.at, Fraction) else str(self.at)


Located = Sequence[tuple[int, ShotEntry]]
"""Entries with the frame at which each cuts, or else a frame of its shot, in the order of those frames."""


def read_entries(shots: object) -> tuple[ShotEntry, ...] | None:
    """Read the path of a TOML file, or a list of mappings with its keys; None if there are no entries.

    Raises:
        ConfigError: the file can't be read, or an entry is invalid.
    """
    if shots is None:
        return None
    origin, folder = "shots", Path()
    if isinstance(shots, str | os.PathLike):
        path = Path(shots)
        origin, folder, shots = str(path), path.parent, _read_tables(path)
    if not isinstance(shots, list | tuple):
        raise ConfigError(f"shots must be a file or a list of entries, got {describe_value(shots)}")
    entries = (_read_entry(one, f"{origin}: entry {number}", folder) for number, one in enumerate(shots, 1))
    return tuple(entries) or None


def locate_entries(entries: Iterable[ShotEntry], clock: FrameClock) -> Located:
    """Find the frames of entries, or raise `ConfigError` if one is beyond the end."""
    located = []
    for entry in entries:
        with errors_at(entry.place):
            time, starts = clock.seconds(entry.at), clock.starts
            if time >= clock.duration:
                end = f"the source ends at {float(clock.duration):.3f} s"
                raise ConfigError(f"the time is beyond the end, since {end}: choose an earlier one")
        frame = (ceil if entry.cut else floor)(starts.position(time))
        located.append((min(frame, starts.count - 1), entry))
    return sorted(located, key=lambda pair: pair[0])


def list_edits(located: Located) -> dict[int, bool]:
    """The frames at which entries add (True) or remove (False) a cut."""
    return {frame: entry.cut for frame, entry in located if entry.cut is not None}


def check_shots_differ(located: Located, separate: Callable[[int, int], bool]) -> None:
    """Raise `ConfigError` if the options of an entry would reach the shot of another.

    Args:
        separate: says whether two frames are in different shots.
    """
    shots = [(frame, entry) for frame, entry in located if entry.options or entry.cut is not False]
    for (first, earlier), (last, later) in pairwise(shots):
        needs_cut = earlier.options or (later.options and later.cut is not False)
        if first == last or (needs_cut and not later.cut and not separate(first, last)):
            raise ConfigError(
                f"{later.place}: this is the same shot as {earlier.place.rpartition(': ')[2]}:"
                " merge them, or add cut = true to the later one"
            )


@contextmanager
def errors_at(place: str) -> Iterator[None]:
    """Begin the message of a `ScenividError` with the place of an entry."""
    try:
        yield
    except ScenividError as error:
        error.args = (f"{place}: {error}",)
        raise


def _read_tables(path: Path) -> list[Any]:
    try:
        values = read_toml(path)
    except OSError as exc:
        raise ConfigError(f"{path} can't be read: {exc.strerror or exc}") from exc
    tables = values.pop("shot", [])
    if values or not isinstance(tables, list):
        key = next(iter(values), "shot")
        raise ConfigError(f"{path}: {key!r} is outside an entry: begin each entry with [[shot]]")
    return tables


def _read_entry(table: object, place: str, folder: Path) -> ShotEntry:
    if isinstance(table, ShotEntry):
        return table
    if not isinstance(table, Mapping) or "at" not in table:
        raise ConfigError(f'{place} has no time: add one within its shot, such as at = "4.9"')
    place = f"{place} (at {table['at']})"
    values = {str(key).replace("-", "_"): value for key, value in table.items()}
    given = values.pop("at")
    with errors_at(place):
        # TOML reads 00:01:30 without quotes as a time of day.
        at = convert_time("at", str(given) if isinstance(given, datetime.time) else given)
        cut = check_toml_flag("cut", values.pop("cut")) if "cut" in values else None
        options = {name: _check_option(name, value, folder) for name, value in values.items()}
        if "propagation" in options and not options.get("painted"):
            raise ConfigError("propagation needs keyframes: add painted to this entry")
    return ShotEntry(Fraction(str(at)) if isinstance(at, int | float) else at, cut, options, place)


def _check_option(name: str, value: Any, folder: Path) -> Any:
    """Return the value for `StylizeSettings`. Files are looked for in `folder` first."""
    key = name.replace("_", "-")
    if name == "painted":
        return _check_painted(value, folder)
    if name == "propagation":
        if value not in PROPAGATIONS:
            raise ConfigError(f"propagation must be one of {', '.join(PROPAGATIONS)}, got {value!r}")
        return value
    if name not in LOOK_OPTIONS:
        raise _refuse_key(key, name in OPTIONS)
    if name in POINT_CHECKS:
        return POINT_CHECKS[name](value)
    option = OPTIONS[name]
    is_file = option.kind in ("file", "path")
    if is_file and value in (None, "none"):
        return None
    if option.kind == "flag" or option.is_numeric or option.choices:
        return check_toml_value(name, value)
    if not isinstance(value, str | os.PathLike):
        raise ConfigError(f"{key} must be a name or a path, got {describe_value(value)}")
    text = expand_home(os.fspath(value))
    if not text.strip():
        raise ConfigError(EMPTY_STYLE if name == "style" else f"{key} is empty")
    is_name = not is_file and not Path(text).suffix
    return text if is_name or not (folder / text).exists() else str(folder / text)


def _check_painted(value: object, folder: Path) -> tuple[str, ...]:
    """Read one value of `--painted` or a list. With none, the shot loses the run's keyframes."""
    items = () if value in (None, "none") else value if isinstance(value, list | tuple) else [value]
    painted = []
    for item in items:
        if not isinstance(item, str | os.PathLike) or not os.fspath(item).strip():
            raise ConfigError(f"painted must be a path or a list of paths, got {describe_value(item)}")
        text = expand_home(os.fspath(item))
        is_near = any((folder / name).exists() for name in (text, text.rpartition("@")[0] or text))
        painted.append(str(folder / text) if is_near else text)
    return tuple(painted)


def _refuse_key(key: str, is_option: bool) -> ConfigError:
    if is_option:
        return ConfigError(f"{key} applies to the whole file: remove it, and pass --{key} to the run")
    similar = get_close_matches(key, _KEYS, n=1)
    advice = f"did you mean {similar[0]}?" if similar else f"valid keys: {', '.join(_KEYS)}"
    return ConfigError(f"unknown key {key!r}; {advice}")
