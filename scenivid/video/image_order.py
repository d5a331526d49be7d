"""The orders in which the file names of images can be read.

Where the names make several readings plausible, `reading.images.likeness` compares the images.
If those don't decide either, a running number does, or else a time, or else the whole name.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from itertools import pairwise
from statistics import median
from typing import TypeVar

import numpy as np

from scenivid.video.dated_names import MAX_NUMBER_STEP, TIME, DatedName, read_dates
from scenivid.video.signed_numbers import read_signed_numbers

T = TypeVar("T")

DEFAULT_READING = "default"
"""Stands for the running number, or else the time, or else the whole name."""
UNSIGNED = "unsigned"
"""Stands for the plausible readings other than "value"."""
_DESCRIPTIONS = {
    "name": "their names",
    "time": "the times in their names",
    "counter": "their running number",
    "wrapped": "their running number, which wraps around",
    "value": "the value of their number, with its sign and decimals",
}
_MIN_WRAP_RATIO = 20
"""A counter may wrap if its largest gap is this many times its step past 9999. Lost frames leave less."""
_MIN_WRAP_DIGITS = 3
"""No camera has a shorter counter, but many a looping clip has."""
_MAX_DELETED = 1000
"""A gap up to this size may be deleted frames, if more frames are left than it would hold."""
_MOST = 0.75
"""The share of the names that must follow a scheme. The others were repeated, or follow a lost image."""
_DIGITS = re.compile(r"([0-9]+)")
_MARK = re.compile(r"(?P<rest>.*?)(?:[-_.~ ]| ?\()(?P<mark>[0-9]{1,3})\)?")
"""How cameras tell the photographs of one second apart: " (1)", "-1" or "_01" at the end."""
_MAX_MARK = 99
"""No camera takes more photographs in a second."""
_MILLISECOND_DIGITS = 3
_MAX_JITTER = 0.25
"""Fraction of the usual interval by which those of a time-lapse may differ, plus a second of rounding."""
_MIN_REGULAR = 0.7
"""Share of its intervals that are regular. The others are pauses, such as nights."""
_MIN_SLOW_FRAMES = 8
"""Fewer photographs are often evenly spaced by chance, so they must also follow each other closely."""
_MAX_CLOSE_S = 600
"""The longest interval at which they do."""


@dataclass(frozen=True)
class ImageName:
    """The parts of a file name."""

    name: str
    rest: str
    """In lower case, without its suffix and its `mark`, and with `TIME` in place of its `date`."""
    date: DatedName | None = None
    mark: int | None = None
    """Its count among the photographs of one second."""

    @property
    def seconds(self) -> float:
        """Its time; 0 without one."""
        return self.date.seconds if self.date else 0.0

    @property
    def text(self) -> tuple[str, ...]:
        """What lies before, between and after the `numbers`."""
        return tuple(_DIGITS.split(self.rest)[::2])

    @property
    def numbers(self) -> tuple[int, ...]:
        return tuple(map(int, _DIGITS.findall(self.rest)))


@dataclass(frozen=True)
class Readings:
    """The orders that some file names allow."""

    orders: Mapping[str, list[str]]
    """The names for each value of `--order` that applies to them, beginning with `DEFAULT_READING`."""
    plausible: Sequence[str]
    """The readings among which the images may choose, the likeliest first."""
    is_ambiguous: bool
    """Whether they may mean yet another order, such as that of a 12-hour clock or of two cameras."""

    @property
    def default(self) -> str:
        return self.plausible[0]

    @property
    def is_disputed(self) -> bool:
        return self.is_ambiguous or bool(self.list_alternatives(self.default))

    def list_alternatives(self, reading: str) -> list[str]:
        """The readings that give another order."""
        return [other for other, names in self.orders.items() if names != self.orders[reading]]

    def describe(self, reading: str) -> str:
        """The note that this reading is used."""
        names = self.orders[reading]
        note = f"the images are ordered by {_DESCRIPTIONS[reading]}: from {names[0]} to {names[-1]}"
        flags = " or ".join(f"--order {other}" for other in self.list_alternatives(reading))
        return f"{note}; if that is wrong, use {flags}" if flags else note


def list_readings(names: Sequence[str]) -> Readings:
    """Sort the names in each way that applies to their most common form."""
    images = sorted(read_names(names), key=lambda image: (natural_key(image.name), image.name))
    usual = max(group_by(images, lambda image: image.text), key=len)
    has_times = _has_times(images)
    running = find_running_number(usual)
    counter = _find_counter(usual) if running is None else running
    orders = {}
    if any(image.date for image in images):
        orders["time"] = sorted(images, key=_time_key)
    orders["name"] = images
    if running is not None:
        orders |= _read_counter(sorted(images, key=_number_key) if has_times else images, running)
    elif counter is not None:
        orders |= _read_counter(
            sorted(images, key=lambda image: image.numbers[counter : counter + 1]), counter
        )
    varying = [column for column in _columns(usual) if len({*column}) > 1]
    if running is not None or (not has_times and len(usual) == len(images) and _counts_last(varying)):
        orders = {"counter": orders["counter"]} | orders
    has_doubtful_time = running is None and any(image.date and image.date.is_ambiguous for image in images)
    named = {reading: [image.name for image in order] for reading, order in orders.items()}
    may_wrap = counter is not None and _may_wrap([image.numbers[counter] for image in usual])
    plausible = _list_plausible(orders, may_wrap, trusts_counter=running is not None or has_doubtful_time)
    is_ambiguous = has_doubtful_time or len(varying) > 1
    if not has_times and (signed := read_signed_numbers(names)) is not None:
        named["value"] = list(signed.values)
        plausible.insert(0 if signed.is_likely else len(plausible), "value")
        is_ambiguous = is_ambiguous and not signed.is_likely
    return Readings(named, plausible, is_ambiguous)


def sort_names(names: Sequence[str]) -> list[str]:
    """Sort file names by their default reading."""
    readings = list_readings(names)
    return readings.orders[readings.default]


def find_wrap(counters: Sequence[str]) -> int:
    """The index at which rising numbers begin if they pass from 9999, or the like, to 0; otherwise 0."""
    gaps = [int(after) - int(before) for before, after in pairwise(counters)]
    wrapping_step = int(counters[0]) + 10 ** len(counters[-1]) - int(counters[-1])
    return gaps.index(max(gaps)) + 1 if gaps and max(gaps) >= _MIN_WRAP_RATIO * wrapping_step else 0


def read_names(names: Sequence[str]) -> list[ImageName]:
    """Split each name into its parts. What a number means depends on the other names."""
    images = _read_folder(frozenset(names))
    return [images[name] for name in names]


def find_running_number(images: Sequence[ImageName]) -> int | None:
    """The index of the number that counts these images, which have the same `text`; None if none does."""
    columns = _columns(sorted(images, key=_number_key))
    for index, values in enumerate(columns):
        steps = [after - before for before, after in pairwise(values)]
        if not steps or not steps[0] or min(steps) < 0 or len({*values}) < _MOST * len(values):
            continue  # it begins more than once
        follows_time = TIME in images[0].text[index]
        if follows_time and len(_DIGITS.findall(images[0].rest)[index]) == _MILLISECOND_DIGITS:
            is_count = median(steps) == 1  # unlike milliseconds
        else:
            is_count = median(steps) <= MAX_NUMBER_STEP or (len(steps) > 1 and len({*steps}) == 1)
        if is_count:
            return index
    return None


def frame_numbers(names: Sequence[str]) -> list[int]:
    """Each name's running number among times, or else its last number if nothing else varies; or none."""
    images = read_names(names)
    if not _has_times(images) and (signed := read_signed_numbers(names)) and signed.is_likely:
        are_whole = all(value.denominator == 1 for value in signed.values.values())
        return [int(signed.values[name]) for name in names] if are_whole else []
    if len({(image.text, image.mark) for image in images}) != 1:
        return []
    columns = _columns(images)
    if _has_times(images):
        index = find_running_number(images)
        return [] if index is None else list(columns[index])
    return list(columns[-1]) if columns and all(len({*column}) == 1 for column in columns[:-1]) else []


def has_signed_numbers(names: Sequence[str]) -> bool:
    """Whether the names differ only in a frame number that has a sign or a decimal fraction."""
    signed = read_signed_numbers(names)
    return signed is not None and signed.is_likely and not _has_times(read_names(names))


def is_time_lapse(names: Sequence[str]) -> bool:
    """Whether all names are dated at regular intervals, unlike the photos of a trip."""
    images = read_names(sort_names(names))
    moments = {(image.seconds, image.mark) for image in images if image.date}
    if not 2 < len(moments) == len(names):
        return False
    intervals = np.diff([image.seconds for image in images])
    usual = np.median(intervals)
    has_clock = any(image.date and image.date.has_clock for image in images)
    if has_clock and len(names) < _MIN_SLOW_FRAMES and usual > _MAX_CLOSE_S:
        return False
    return bool(np.mean(np.abs(intervals - usual) <= _MAX_JITTER * usual + 1) >= _MIN_REGULAR)


def natural_key(name: str) -> tuple[tuple[int, int | str], ...]:
    """Sort key under which frame2.png comes before frame10.png."""
    parts = re.split(r"(\d+)", name.lower())
    return tuple((0, int(part)) if part.isdecimal() else (1, part) for part in parts if part)


def group_by(items: Iterable[T], key: Callable[[T], Hashable]) -> list[list[T]]:
    """Group items by a key, keeping their order."""
    groups: dict[Hashable, list[T]] = {}
    for item in items:
        groups.setdefault(key(item), []).append(item)
    return list(groups.values())


def _list_plausible(
    orders: Mapping[str, Sequence[ImageName]], may_wrap: bool, trusts_counter: bool
) -> list[str]:
    """The readings that the names don't contradict.

    Images can mislead: those of one season look alike, and a loop ends as it begins. Only a running number
    can overrule a complete date, since a clock may be set back.
    """
    readings = [reading for reading in orders if may_wrap or reading != "wrapped"]
    counters = {"counter", "wrapped"}
    plausible = {reading for reading in readings if _follows_dates(orders[reading])}
    if trusts_counter and not plausible & counters:
        plausible |= counters
    return [reading for reading in readings if reading in plausible]


def _follows_dates(images: Sequence[ImageName]) -> bool:
    """Whether the complete dates never go back, in one of the spellings that fit them."""
    dates = [image.date for image in images if image.date and image.date.has_day]
    spellings = zip(*((date.seconds, *date.other_seconds) for date in dates), strict=True)
    return not dates or any(list(times) == sorted(times) for times in spellings)


def _may_wrap(numbers: Sequence[int]) -> bool:
    """Whether these may be a camera's numbers, whose largest gap is too large for deleted frames."""
    gap = max((after - before for before, after in pairwise(sorted(numbers))), default=0)
    return len(str(max(numbers))) >= _MIN_WRAP_DIGITS and gap > min(len(numbers), _MAX_DELETED)


def _time_key(image: ImageName) -> tuple[float, int]:
    return image.seconds, -1 if image.mark is None else image.mark


def _number_key(image: ImageName) -> tuple[object, ...]:
    return natural_key(image.rest), _time_key(image)


def _columns(images: Sequence[ImageName]) -> list[tuple[int, ...]]:
    """The values of each number, in images with the same `text`."""
    return list(zip(*(image.numbers for image in images), strict=True))


def _find_counter(images: Sequence[ImageName]) -> int | None:
    """The index of the last number that varies, in images with the same `text`, unless it repeats."""
    counts = {index: len({*column}) for index, column in enumerate(_columns(images))}
    last = max((index for index, count in counts.items() if count > 1), default=None)
    return last if last is not None and counts[last] == len(images) else None


def _read_counter(images: list[ImageName], index: int) -> dict[str, list[ImageName]]:
    """The readings of images that are sorted by their number at `index`. A stray image may lack it."""
    counters = ["".join(_DIGITS.findall(image.rest)[index : index + 1]) or "0" for image in images]
    start = find_wrap(counters)
    return {"counter": images} | ({"wrapped": images[start:] + images[:start]} if start else {})


def _counts_last(columns: Sequence[tuple[int, ...]]) -> bool:
    """Whether consecutive numbers follow one that never repeats, such as a clock, and unlike a scene."""
    if len(columns) != 2 or any(len({*column}) < len(column) for column in columns):
        return False
    return max(columns[1]) - min(columns[1]) + 1 == len(columns[1]) > 2


def _has_times(images: Sequence[ImageName]) -> bool:
    return len({image.seconds for image in images}) > 1


@lru_cache(maxsize=2)  # sorting, grouping and the notes read the same names
def _read_folder(names: frozenset[str]) -> dict[str, ImageName]:
    stems = {name: (name.rpartition(".")[0] or name).lower() for name in sorted(names)}
    dates = read_dates(list(dict.fromkeys(stems.values())))
    images = {
        name: ImageName(name, dates[stem].rest, dates[stem]) if stem in dates else ImageName(name, stem)
        for name, stem in stems.items()
    }
    timed = [_split_mark(image) for image in images.values() if image.date and image.date.has_seconds]
    return images | {image.name: image for image in _confirm_marks(timed)}


def _split_mark(image: ImageName) -> ImageName:
    match = _MARK.fullmatch(image.rest)
    return replace(image, rest=match["rest"], mark=int(match["mark"])) if match else image


def _confirm_marks(images: Sequence[ImageName]) -> Iterator[ImageName]:
    """Yield the images whose last number counts within a second, and is no camera, frame or millisecond."""
    for group in group_by(images, lambda image: image.text):
        by_second = group_by(sorted(group, key=_time_key), lambda image: (image.seconds, image.rest))
        marks = [image.mark for image in group if image.mark is not None]
        if not marks or max(marks) > _MAX_MARK:
            continue
        if len(marks) < len(group):  # the first of each second has no mark
            is_counted = _begin_with(None, by_second)
        else:
            # If each moment has several images, and the moments lie apart, they are cameras or runs.
            seconds = sorted({image.seconds for image in group})
            gaps = [after - before for before, after in pairwise(seconds)]
            sizes = Counter(map(len, by_second))
            is_one_camera = bool(gaps) and (median(gaps) <= 1 or 2 * sizes[1] >= len(by_second))
            follows_time = group[0].rest.rstrip("z").endswith(TIME)
            is_counted = is_one_camera and follows_time and _begin_with(min(marks), by_second[1:])
        if is_counted:
            yield from group


def _begin_with(mark: int | None, by_second: Sequence[Sequence[ImageName]]) -> bool:
    return sum(images[0].mark == mark for images in by_second) >= _MOST * len(by_second)
