"""Reads the dates and times in the names of a time-lapse's photographs."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime
from itertools import pairwise
from math import inf
from statistics import median_low

TIME = "/"
"""Stands for the date and the time in the rest of a name. No file name contains it."""
MAX_NUMBER_STEP = 4
"""Unevenly spaced numbers count frames if they usually rise by at most this much."""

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
    "m": r"(?P<separator>[-_.:h]?)(?P<minute>\d\d)",
    "s": r"(?:(?P=separator)|m)(?P<second>\d\d)",
    "f": r"[.,s]?(?P<fraction>\d{3,6})",
    "p": r"(?:\W?(?P<half>[ap])m(?![a-z]))?",
    ":": r"(?=\d\d?[-.:h]\d\d[-.:m]\d)",  # without a date, only separators tell a time from a frame number
}
_SPELLINGS = (
    *(date + time for date in ("Y~M~D", "D~M~Y", "M~D~Y") for time in ("Thmsfp", "Thmsp", "Thmp", "")),
    *(date + time for date in ("y-M-D", "D-M-y", "M-D-y") for time in ("Thmsfp", "Thmsp")),
    ":hmsfp",
    ":hmsp",
)
_EXPRESSIONS = [
    rf"(?i)(?<!\d){''.join(_FIELDS[field] for field in spelling)}(?!\d)" for spelling in _SPELLINGS
]
"""They are compiled at their first use, since most runs have no image sequence."""
_NUMBER = re.compile(r"\d+")
_LAST_NUMBER = re.compile(r"(.*?)(\d+)\D*", re.DOTALL)
_LAST_SECOND = 59
_HOUR_S = 3600
_DAY_S = 24 * _HOUR_S


@dataclass(frozen=True)
class DatedName:
    """A file name that holds a date, a time or both."""

    seconds: float
    """Since an arbitrary moment."""
    rest: str
    """The name with `TIME` in their place."""
    has_clock: bool
    has_seconds: bool
    has_day: bool
    is_ambiguous: bool = False
    """Whether another spelling, or a 12-hour clock, fits the folder as well, and gives another order."""
    other_seconds: tuple[float, ...] = ()
    """Its time in each other spelling that fits the folder as well."""


def read_dates(stems: Sequence[str]) -> dict[str, DatedName]:
    """Read the names, without suffixes, that have the folder's spelling of dates; none unless most have it.

    Of the spellings that fit the most names, the one that explains the most of them wins. If day and month
    can still be exchanged, the shorter time-lapse is the likelier one.
    """

    def fit(dates: Mapping[str, DatedName]) -> tuple[int, int]:
        return len(dates), -sum(len(one.rest) for one in dates.values())

    def in_order(dates: Mapping[str, DatedName]) -> list[str]:
        return sorted(dates, key=lambda stem: dates[stem].seconds)

    def length_s(dates: Mapping[str, DatedName]) -> float:
        times = [one.seconds for one in dates.values()]
        return max(times) - min(times)

    typical = sorted(stems)[len(stems) // 2] if stems else ""
    expressions = map(re.compile, _EXPRESSIONS)
    readings = [_read_spelling(one, stems) for one in expressions if _read_date(one.search(typical))]
    best = max(map(fit, readings), default=(0, 0))
    if 2 * best[0] <= len(stems):
        return {}
    dates, *others = sorted((dates for dates in readings if fit(dates) == best), key=length_s)
    hours = {one.seconds % _DAY_S // _HOUR_S for one in dates.values()}
    may_have_12_hours = (min(hours), max(hours)) == (1, 12)
    if may_have_12_hours or any(in_order(other) != in_order(dates) for other in others):
        spellings = [other for other in others if other.keys() == dates.keys()]
        return {
            stem: replace(
                one, is_ambiguous=True, other_seconds=tuple(each[stem].seconds for each in spellings)
            )
            for stem, one in dates.items()
        }
    return dates


def _read_spelling(expression: re.Pattern[str], stems: Sequence[str]) -> dict[str, DatedName]:
    """Read the names that fit a spelling; none if it takes a frame number for a part of a time."""
    matches = {stem: match for stem in stems if (match := expression.search(stem))}
    dates = {stem: date for stem, match in matches.items() if (date := _read_date(match))}
    # Names that differ only in their digits mean the same: if 01-02-60 is no time, neither is 01-02-59.
    unread = {_NUMBER.sub("0", stem) for stem in stems if stem not in dates}
    if unread and any(_NUMBER.sub("0", stem) in unread for stem in dates):
        return {}
    if "hour" in expression.groupindex and _ends_in_count([matches[stem] for stem in dates]):
        return {}
    return dates if "day" in expression.groupindex else _pass_midnight(dates)


def _ends_in_count(matches: Sequence[re.Match[str]]) -> bool:
    """Whether the last number of these times counts frames, although each value would fit a clock."""
    has_fraction = "fraction" in matches[0].re.groupindex
    runs: dict[str, list[int]] = {}
    for match in matches:
        if not has_fraction and _NUMBER.search(match.string, match.end()):
            return False  # a frame number would be that later one
        last = _LAST_NUMBER.fullmatch(match.string, 0, match.end())
        assert last is not None
        runs.setdefault(last[1], []).append(int(last[2]))
    values = sorted(value for run in runs.values() for value in run)
    steps = [after - before for run in runs.values() for before, after in pairwise(sorted(run))]
    usual_step = median_low(steps) if 2 * len(steps) >= len(values) else inf
    is_consecutive = all(after == before + 1 for before, after in pairwise(values))
    if has_fraction:
        return usual_step == 1 or is_consecutive
    if len(runs) == 1 and values[-1] <= _LAST_SECOND:
        return usual_step <= MAX_NUMBER_STEP
    if usual_step != 1 or values[0] // 100 != values[-1] // 100:
        return False
    if len(runs) == 1:
        return True
    is_spelled_out = "day" in matches[0].re.groupindex and bool(matches[0]["separator"])
    carries = values[-1] % 100 == _LAST_SECOND
    begins_anew = all(min(run) <= 1 for run in runs.values())
    return (is_consecutive or begins_anew) and not (is_spelled_out or carries)


def _pass_midnight(dates: dict[str, DatedName]) -> dict[str, DatedName]:
    """Move times without a date to the next day, if they continue the evening without a pause."""
    times = sorted(one.seconds for one in dates.values())
    gaps = sorted((after - before, after) for before, after in pairwise(times))
    if len(gaps) < 2:
        return dates
    (second_longest, _), (longest, start) = gaps[-2:]
    across_midnight = times[0] + _DAY_S - times[-1]
    if not across_midnight <= 2 * second_longest < longest:
        return dates
    return {
        stem: replace(one, seconds=one.seconds + _DAY_S) if one.seconds < start else one
        for stem, one in dates.items()
    }


def _read_date(match: re.Match[str] | None) -> DatedName | None:
    if match is None:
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
        rest = match.string[: match.start()] + TIME + match.string[match.end() :]
        return DatedName(seconds, rest, "hour" in fields, "second" in fields, "day" in fields)
    return None
