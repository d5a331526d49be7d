"""The values of `--object`: `POINTS[@TIME]:[part,|whole,]ACTION`.

    64%,20%@11.6:keep                          one point
    50%,70%+52%,90%-50%,55%@1:05:draw          further points, which add (+) and subtract (-)
    40%,10%,70%,35%@98f:only                   a box: left, top, right, bottom; points may follow it
    50%,70%@0:part,colour=#c0392b              the part at that point, such as a dress, and not its wearer

Settings import this module, so it loads no models.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from fractions import Fraction
from typing import Literal, cast, get_args

from scenivid.anime.character_choices import Rgb, format_colour, parse_colour
from scenivid.errors import ConfigError
from scenivid.machine.times import FORMS, FrameCount, Time, parse_time
from scenivid.options import OPTIONS

Action = Literal["keep", "draw", "colour", "only"]
CEL_ACTIONS = "draw", "colour"
"""The actions that need a drawing with layers."""
Extent = Literal["auto", "part", "whole"]
"""Which of the model's readings of a selection is taken. With "auto", it is the one that it trusts most."""
Box = tuple[float, float, float, float]
"""Left, top, right and bottom, in fractions of the frame's width and height."""

MAX_POINTS = 32
_PERCENT = r"-?\d{1,8}(?:\.\d{1,20})?%"
_PLACE = rf"{_PERCENT}, ?{_PERCENT}(?:, ?{_PERCENT}, ?{_PERCENT})?"
_PLACES = re.compile(rf"{_PLACE}(?: ?[+-] ?{_PLACE})*", re.ASCII)
_SIGNED_PLACE = re.compile(rf"([+-]) ?({_PLACE})", re.ASCII)
_EXTENT = re.compile(r"(?:(part|whole) ?, ?)?(.*?)(?: ?, ?(part|whole))?", re.DOTALL)
_EXAMPLE = "such as 64%,20%@11.6:keep"


@dataclass(frozen=True)
class Point:
    """A click, in fractions of the upright frame's width and height from its top left corner."""

    x: float
    y: float
    adds: bool = True
    """False for a point that is not on the thing."""


@dataclass(frozen=True)
class Selection:
    """A thing in one frame. With the source, it determines all mattes. Invalid ones raise `ConfigError`."""

    points: tuple[Point, ...]
    time_s: Fraction
    """Seconds after the source's first frame."""
    box: Box | None = None
    extent: Extent = "auto"

    def __post_init__(self) -> None:
        values = [*(value for point in self.points for value in (point.x, point.y)), *(self.box or ())]
        if not all(0 <= value <= 1 for value in values):
            raise ConfigError("a point is outside the frame: give its place from 0% to 100%")
        if self.box and (self.box[0] >= self.box[2] or self.box[1] >= self.box[3]):
            raise ConfigError("the box is empty: give its left, top, right and bottom, in that order")
        if self.box is None and not any(point.adds for point in self.points):
            raise ConfigError("the selection is empty: add a point on the thing, or a box around it")
        if len(self.points) > MAX_POINTS:
            raise ConfigError(f"a selection can have at most {MAX_POINTS} points")

    def __str__(self) -> str:
        """`POINTS@TIME`, without the extent."""
        places = ["+" + _format_place(self.box)] if self.box else []
        for point in sorted(self.points, key=lambda point: not point.adds):
            places.append(("+" if point.adds else "-") + _format_place((point.x, point.y)))
        return f"{''.join(places).removeprefix('+')}@{float(self.time_s):.6f}".rstrip("0").rstrip(".")


@dataclass(frozen=True)
class ObjectEdit:
    """One value of `--object`: a selection, and what is done with it."""

    selection: Selection
    action: Action
    colour: Rgb | None = None
    """The lit paint, for the action "colour"."""

    @classmethod
    def parse(cls, text: str, start: Fraction | None = None) -> ObjectEdit:
        """Read a value, or raise `ConfigError`. The time defaults to `start`.

        A frame number or a timecode needs `resolve_points` first.
        """
        place, time, rest = _split(text)
        if isinstance(time, FrameCount):
            raise ConfigError(f"{text}: give this time in seconds")
        return _parse_parts(text, place, Fraction(start or 0) if time is None else time, rest)

    def __str__(self) -> str:
        """The form that `parse` reads."""
        extent = "" if self.selection.extent == "auto" else f"{self.selection.extent},"
        colour = "" if self.colour is None else f"={format_colour(self.colour)}"
        return f"{self.selection}:{extent}{self.action}{colour}"


def check_objects(values: object) -> tuple[str, ...] | None:
    """Validate one value of `--object` or a list, and return them as a tuple; None if there are none."""
    if values is None:
        return None
    texts = tuple(map(str, values if isinstance(values, list | tuple) else [values]))
    for text in texts:
        read_action(text)
    return texts or None


def read_action(text: str) -> Action:
    """The action of a value with any form of time. Raises `ConfigError` if any part of it is invalid."""
    place, _, rest = _split(text)
    return _parse_parts(text, place, Fraction(0), rest).action


def has_only(values: Sequence[str] | None) -> bool:
    """Whether any of the values limits the style to its thing."""
    return any(read_action(text) == "only" for text in values or ())


def _split(text: str) -> tuple[str, Time | None, str]:
    selection, _, rest = text.strip().rpartition(":")
    place, at, time_text = selection.partition("@")
    if not _PLACES.fullmatch(place.strip()):
        raise ConfigError(f"--object: expected points, a time and an action, {_EXAMPLE}; got {text!r}")
    time = parse_time(time_text) if at else None
    if at and (time is None or (isinstance(time, Fraction) and time > OPTIONS["start"].maximum)):
        raise ConfigError(f"--object {text}: give the time as {FORMS}")
    return place.strip(), time, rest


def _parse_parts(text: str, place: str, time_s: Fraction, rest: str) -> ObjectEdit:
    match = _EXTENT.fullmatch(rest.strip().lower())
    assert match
    extent = cast(Extent, match[1] or match[3] or "auto")
    try:
        points, box = _parse_places(place)
        return ObjectEdit(Selection(points, time_s, box, extent), *_parse_action(match[2]))
    except ConfigError as exc:
        raise ConfigError(f"--object {text}: {exc}") from exc


def _parse_places(text: str) -> tuple[tuple[Point, ...], Box | None]:
    points, box = [], None
    for sign, place in _SIGNED_PLACE.findall(f"+{text}"):
        x, y, *corner = (float(Fraction(number.strip(" %")) / 100) for number in place.split(","))
        if not corner:
            points.append(Point(x, y, sign == "+"))
        elif box is None and sign == "+":
            box = x, y, corner[0], corner[1]
        else:
            raise ConfigError("a selection can have only one box, which adds to it: use points for the rest")
    return tuple(points), box


def _parse_action(text: str) -> tuple[Action, Rgb | None]:
    name, equals, value = map(str.strip, text.partition("="))
    name = "colour" if name == "color" else name
    if name not in get_args(Action) or bool(equals) != (name == "colour"):
        raise ConfigError(f"the action must be keep, draw, colour=COLOUR or only, got {text!r}")
    return cast(Action, name), parse_colour(name, value) if equals else None


def _format_place(fractions: tuple[float, ...]) -> str:
    return ",".join(f"{round(100 * fraction, 4):g}%" for fraction in fractions)
