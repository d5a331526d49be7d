"""Reads the dates and times in the names of a time-lapse's photographs."""

from __future__ import annotations

import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime

import numpy as np

_MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
_FIELDS = {
    "Y": r"(?P<year>(?:19|20)\d\d)",
    "y": r"(?P<year>\d\d)",
    "M": rf"(?P<month>\d\d|(?<!\d)\d(?!\d)|(?:{'|'.join(_MONTHS)})[a-z]*)",
    "D": r"(?P<day>\d\d|(?<!\d)\d(?!\d))",
    "-": r"[-_. ]",
    "~": r"[-_. ]?",
    "T": r"(?:[-_. t]{0,3}|.at.)",
    "h": r"(?P<hour>\d\d|(?<!\d)\d(?!\d))",
    "m": r"[-_.:h]?(?P<minute>\d\d)",
    "s": r"[-_.:m]?(?P<second>\d\d)(?:[.,s]?(?P<fraction>\d{3,6}))?",
    "p": r"(?:\W?(?P<half>[ap])m(?![a-z]))?",
    ":": r"(?=\d\d?[-.:h]\d\d[-.:m]\d)",  # without a date, only separators tell a time from a frame number
}
_SPELLINGS = (
    *(date + time for date in ("Y~M~D", "D~M~Y", "M~D~Y") for time in ("Thmsp", "Thmp", "")),
    *(date + "Thmsp" for date in ("y-M-D", "D-M-y", "M-D-y")),
    ":hmsp",
)
_EXPRESSIONS = [
    re.compile(rf"(?<!\d){''.join(_FIELDS[field] for field in spelling)}(?!\d)", re.IGNORECASE)
    for spelling in _SPELLINGS
]
_MAX_JITTER = 0.25
"""Fraction of the usual interval by which those of a time-lapse may differ, plus a second of rounding."""
_MIN_REGULAR = 0.7
"""Share of its intervals that are regular. The others are pauses, such as nights."""


@dataclass(frozen=True)
class DatedName:
    """A file name that holds a date, a time or both."""

    seconds: float
    """Since an arbitrary moment."""
    rest: str
    """The name with an @ in their place."""


def read_dates(names: Sequence[str]) -> dict[str, DatedName]:
    """Read the names that have the folder's spelling of dates; none unless most have it.

    Of the spellings that fit the most names, the one that explains the most of them wins. If day and month
    can still be exchanged, the shorter time-lapse is the likelier one.
    """

    def rank(dates: dict[str, DatedName]) -> tuple[float, ...]:
        unexplained = sum(len(one.rest) for one in dates.values())
        return len(dates), -unexplained, -np.ptp([one.seconds for one in dates.values()])

    typical = sorted(names)[len(names) // 2] if names else ""
    readings = (
        {name: date for name in names if (date := _read_date(expression, name))}
        for expression in _EXPRESSIONS
        if _read_date(expression, typical)
    )
    dates = max(readings, key=rank, default={})
    return dates if 2 * len(dates) > len(names) else {}


def is_time_lapse(names: Sequence[str]) -> bool:
    """Whether all names are dated at regular intervals, unlike the photos of a trip."""
    intervals = np.diff(sorted(one.seconds for one in read_dates(names).values()))
    if not 1 < len(intervals) == len(names) - 1 or not intervals.all():
        return False
    usual = np.median(intervals)
    return bool(np.mean(np.abs(intervals - usual) <= _MAX_JITTER * usual + 1) >= _MIN_REGULAR)


def _read_date(expression: re.Pattern[str], name: str) -> DatedName | None:
    if (match := expression.search(name)) is None:
        return None
    fields = {key: value.lower() for key, value in match.groupdict().items() if value}
    month = fields.get("month", "1")
    month_number = int(month) if month.isdecimal() else _MONTHS.index(month[:3]) + 1
    hour, minute, second = (int(fields.get(key, 0)) for key in ("hour", "minute", "second"))
    if "half" in fields:
        hour = hour % 12 + 12 * (fields["half"] == "p")
    year = int(("20" + fields.get("year", "00"))[-4:])
    with suppress(ValueError):
        time = datetime(year, month_number, int(fields.get("day", 1)), hour, minute, second)
        seconds = (time - datetime(2000, 1, 1)).total_seconds() + float("0." + fields.get("fraction", "0"))
        return DatedName(seconds, expression.sub("@", name, 1))
    return None
