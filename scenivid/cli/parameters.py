"""Parameter types of the command line: paths, times, rates, counts, numbers."""

from __future__ import annotations

import math
import sys
from collections.abc import Callable
from fractions import Fraction
from pathlib import Path
from typing import Any

import click

from scenivid.errors import ConfigError
from scenivid.machine.filenames import expand_home, parse_output, parse_path
from scenivid.machine.times import FORMS, Time, parse_time


class NonEmptyPath(click.Path):
    """A path that isn't empty, since an empty one would mean the current folder."""

    def __init__(self, dir_okay: bool = True, file_okay: bool = True) -> None:
        super().__init__(path_type=Path, dir_okay=dir_okay, file_okay=file_okay)

    def convert(self, value: Any, param: click.Parameter | None, context: click.Context | None) -> Any:
        if not str(value):
            self.fail("the name is empty")
        name, quote, _ = str(value).partition('"')
        if quote and sys.platform == "win32":  # where no name has one
            self.fail(f'Windows misreads a backslash before the closing quote: write "{name}" without it')
        text = expand_home(value) if isinstance(value, str) else value
        super().convert(text, param, context)
        return self._parse(text, context)

    def _parse(self, text: Path | str, context: click.Context | None) -> Path:
        return parse_path(text)


class OutputPath(NonEmptyPath):
    """An output that may be a file or a folder."""

    def _parse(self, text: Path | str, context: click.Context | None) -> Path:
        assert context is not None
        return context.with_resource(parse_output(text))


class Seconds(click.ParamType):  # type: ignore[type-arg]
    """A time or a length: seconds, a frame number or a timecode."""

    name = "time"

    def convert(self, value: Any, param: click.Parameter | None, context: click.Context | None) -> Time:
        if isinstance(value, Time):
            return value
        if (time := parse_time(str(value))) is None:
            self.fail(f"{value!r} is not a time: give {FORMS}")
        return time


class FrameRate(click.ParamType):  # type: ignore[type-arg]
    """A frame rate: 25, 23.976 or 30000/1001."""

    name = "rate"

    def convert(self, value: Any, param: click.Parameter | None, context: click.Context | None) -> Fraction:
        try:
            rate = Fraction(value)
        except (ValueError, ZeroDivisionError):
            rate = Fraction(0)
        if not 0 < rate <= 1000:
            self.fail(f"{value!r} is not a frame rate: give 25, 23.976 or 30000/1001")
        return rate


class CheckedText(click.ParamType):  # type: ignore[type-arg]
    """Text that `parse` accepts. It is checked here, so that an error names config.toml or the variable."""

    def __init__(self, name: str, parse: Callable[[str], object]) -> None:
        self.name = name
        self._parse = parse

    def convert(self, value: Any, param: click.Parameter | None, context: click.Context | None) -> str:
        try:
            self._parse(value)
        except ConfigError as exc:
            self.fail(str(exc))
        return str(value)


class CountOrWord(click.ParamType):  # type: ignore[type-arg]
    """A positive integer, or one of a few words."""

    name = "N"

    def __init__(self, *words: str) -> None:
        self.words = words

    def convert(self, value: Any, param: click.Parameter | None, context: click.Context | None) -> int | str:
        if value in self.words:
            return str(value)
        try:
            number = int(value)
        except ValueError:
            number = 0
        if number < 1:
            self.fail(f"{value!r} is neither a positive number nor one of: {', '.join(self.words)}")
        return number


class FiniteRange(click.FloatRange):
    """A number in a range, without inf and nan, which a range alone doesn't exclude."""

    name = "number"

    def convert(self, value: Any, param: click.Parameter | None, context: click.Context | None) -> float:
        number = float(super().convert(value, param, context))
        if not math.isfinite(number):
            self.fail(f"{value!r} is not a number")
        return number
