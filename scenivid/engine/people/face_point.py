"""Parses `--keep-face` and `--character`. It is apart from `face_paths`, so that settings load no models."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from fractions import Fraction
from math import floor

from scenivid.anime.character_choices import CharacterChoices
from scenivid.errors import ConfigError
from scenivid.machine.times import FrameCount, Time, format_microseconds, parse_time
from scenivid.options import OPTIONS
from scenivid.video.frame_clock import FrameClock

_NUMBER = r"\d{1,8}(?:\.\d{1,20})?"
_POINT = re.compile(rf"({_NUMBER})%, ?({_NUMBER})%(?:@([\d:.]+[sf]?))?")
FRAME_AFTER_AT = re.compile(r"(?<=@)(?:\d+f|\d+(?::\d+){3})(?=\s*(?::[^\d]|$))")
_FILE_AND_POINT = re.compile(rf"(.+):({_NUMBER}%, ?{_NUMBER}%.*)", re.DOTALL)
_NAMING = re.compile(r"(?:(.*)[:,])?\s*is\s*=(.*)", re.DOTALL | re.IGNORECASE)
_UNTIMED = re.compile(r"(?<=\d%)\s*(?=:|$)")
_NAMING_FORM = "a value of its own, such as 40%,30%@7:is=62%,35%@1:05 or 40%,30%@7:is=other"
FILE_NEEDS_ONE_CAST = "a point can name its file only in `scenivid batch --one-cast`"


@dataclass(frozen=True)
class FacePoint:
    """A point in one frame, in fractions of its width and height from the top left corner."""

    x: float
    y: float
    time_s: Fraction
    """Seconds after the source's first frame."""

    @classmethod
    def parse(cls, text: object, start: Fraction | None = None) -> FacePoint:
        """Read `X%,Y%[@TIME]`, or raise `ConfigError`. The time defaults to `start`.

        A frame number or a timecode needs `resolve_points` first.
        """
        x, y, time = _split_point(text, Fraction(start or 0))
        if isinstance(time, FrameCount):
            raise ConfigError(f"{text}: give this time in seconds")
        return cls(x, y, time)

    @classmethod
    def rounded(cls, x: float, y: float, time_s: Fraction | float) -> FacePoint:
        """A short point within the frame."""
        x, y = (round(min(max(float(fraction), 0), 1), 3) for fraction in (x, y))
        return cls(x, y, Fraction(floor(1000 * time_s), 1000))

    def __str__(self) -> str:
        return f"{100 * self.x:g}%,{100 * self.y:g}%@{float(self.time_s):.10g}"


@dataclass(frozen=True)
class Naming:
    """A value of `--character` that says who a face is."""

    point: str
    same: str | None
    """A point on a face of that character; None for somebody else."""


def parse_naming(text: str) -> Naming | None:
    """Read `POINT:is=POINT` or `POINT:is=other`, or raise `ConfigError`; None for a value without `is`."""
    name, value = split_file(text)
    if not (match := _NAMING.fullmatch(value)):
        return None
    if name is not None:
        raise ConfigError(f"is= can't name a file: pass it to `scenivid stylize {name}`")
    point, same = match[1] or "", match[2].strip()
    naming = Naming(point, None if same.lower() == "other" else same)
    try:
        _split_point(point)
        _split_point(point if naming.same is None else same)
    except ConfigError as exc:
        raise ConfigError(f"is= needs {_NAMING_FORM}; got {text!r}") from exc
    return naming


def split_namings(character: Sequence[str] | None) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """The values of `--character` that make choices, and those that name a face."""
    namings = tuple(filter(parse_naming, character or ()))
    return tuple(value for value in character or () if value not in namings), namings


def parse_character(text: str) -> tuple[str | None, CharacterChoices]:
    """Split `[[FILE:]X%,Y%[@TIME]:]KEY=VALUE,...` into any point and its choices, or raise `ConfigError`.

    A `Naming` makes no choices.
    """
    if naming := parse_naming(text):
        return naming.point, CharacterChoices()
    point, colon, pairs = text.rpartition(":")
    _, place = split_file(point)
    if not colon or "=" in place or "=" not in pairs:
        return None, CharacterChoices.parse(text)
    _split_point(place)
    return point, CharacterChoices.parse(pairs)


def split_file(text: str) -> tuple[str | None, str]:
    """Split the file that a point names, if any, from the rest. Its name may contain any character."""
    match = _FILE_AND_POINT.fullmatch(text)
    return (match[1], match[2]) if match else (None, text)


def list_points(keep_face: Sequence[str] | None, character: Sequence[str] | None) -> list[str]:
    """The points in the values of both options, whose faces must be tracked."""
    return [*(keep_face or ()), *(point for point, _ in map(parse_character, character or ()) if point)]


def add_time(value: str, time: str) -> str:
    """Give each point of a value this time, unless it has one."""
    return _UNTIMED.sub(f"@{time}", value)


def resolve_points(values: Sequence[str] | None, clock: FrameClock) -> tuple[str, ...]:
    """Replace each frame number or timecode that follows an `@` with the seconds of that frame."""

    def to_seconds(match: re.Match[str]) -> str:
        time = parse_time(match[0])
        return match[0] if time is None else format_microseconds(clock.seconds(time))

    return tuple(FRAME_AFTER_AT.sub(to_seconds, value) for value in values or ())


def check_face_points(values: object) -> tuple[str, ...] | None:
    """Validate one value of `--keep-face` or a list, and return them as a tuple; None if there are none."""
    return _check_each("--keep-face", values, _split_point)


def check_characters(values: object) -> tuple[str, ...] | None:
    """The same for `--character`."""
    return _check_each("--character", values, parse_character)


def _split_point(text: object, default: Fraction = Fraction(0)) -> tuple[float, float, Time]:
    if match := _POINT.fullmatch(str(text)):
        x, y = float(match[1]) / 100, float(match[2]) / 100
        time = parse_time(match[3]) if match[3] else default
        is_valid = isinstance(time, FrameCount) or (time is not None and time <= OPTIONS["start"].maximum)
        if max(x, y) <= 1 and time is not None and is_valid:
            return x, y, time
    raise ConfigError(f"expected a point of the frame, such as 40%,30% or 40%,30%@1:05; got {text!r}")


def _check_each(option: str, values: object, parse: Callable[[str], object]) -> tuple[str, ...] | None:
    if values is None:
        return None
    texts = tuple(map(str, values if isinstance(values, list | tuple) else [values]))
    try:
        for text in texts:
            parse(text)
    except ConfigError as exc:
        raise ConfigError(f"{option}: {exc}") from exc
    return texts or None
