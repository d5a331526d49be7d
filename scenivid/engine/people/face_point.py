"""Parses `--keep-face` and `--character`. It is apart from `face_paths`, so that settings load no models."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from fractions import Fraction
from math import floor

from scenivid.anime.character_choices import CharacterChoices
from scenivid.errors import ConfigError
from scenivid.machine.text import parse_time
from scenivid.options import OPTIONS

_NUMBER = r"\d{1,8}(?:\.\d{1,20})?"
_POINT = re.compile(rf"({_NUMBER})%, ?({_NUMBER})%(?:@([\d:.]+s?))?")


@dataclass(frozen=True)
class FacePoint:
    """A point in one frame, in fractions of its width and height from the top left corner."""

    x: float
    y: float
    time_s: Fraction
    """Seconds after the source's first frame."""

    @classmethod
    def parse(cls, text: object, start: Fraction | None = None) -> FacePoint:
        """Read `X%,Y%[@TIME]`, or raise `ConfigError`. The time defaults to `start`."""
        if match := _POINT.fullmatch(str(text)):
            x, y = float(match[1]) / 100, float(match[2]) / 100
            time_s = parse_time(match[3]) if match[3] else Fraction(start or 0)
            if max(x, y) <= 1 and time_s is not None and time_s <= OPTIONS["start"].maximum:
                return cls(x, y, time_s)
        raise ConfigError(f"expected a point of the frame, such as 40%,30% or 40%,30%@1:05; got {text!r}")

    @classmethod
    def rounded(cls, x: float, y: float, time_s: Fraction | float) -> FacePoint:
        """A short point within the frame. Rounding the time up would select the next frame."""
        x, y = (round(min(max(float(fraction), 0), 1), 3) for fraction in (x, y))
        return cls(x, y, Fraction(floor(1000 * time_s), 1000))

    def __str__(self) -> str:
        return f"{100 * self.x:g}%,{100 * self.y:g}%@{float(self.time_s):.10g}"


def parse_character(text: str) -> tuple[str | None, CharacterChoices]:
    """Split `[X%,Y%[@TIME]:]KEY=VALUE,...` into its point, if any, and choices, or raise `ConfigError`."""
    point, colon, pairs = text.rpartition(":")
    if not colon or "=" in point or "=" not in pairs:
        return None, CharacterChoices.parse(text)
    FacePoint.parse(point)
    return point, CharacterChoices.parse(pairs)


def list_points(keep_face: Sequence[str] | None, character: Sequence[str] | None) -> list[str]:
    """The points in the values of both options, whose faces must be tracked."""
    return [*(keep_face or ()), *(point for point, _ in map(parse_character, character or ()) if point)]


def check_face_points(values: object) -> tuple[str, ...] | None:
    """Validate one value of `--keep-face` or a list, and return them as a tuple; None if there are none."""
    return _check_each("--keep-face", values, FacePoint.parse)


def check_characters(values: object) -> tuple[str, ...] | None:
    """The same for `--character`."""
    return _check_each("--character", values, parse_character)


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
