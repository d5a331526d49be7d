"""Separating the image sequences in a folder by their file names.

Programs write edge maps, masks and previews next to their results. Sorted by name, these would alternate in
one video.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Hashable, Mapping, Sequence
from functools import partial
from itertools import groupby, takewhile
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from scenivid.errors import InputError, count_noun, join_names
from scenivid.video.dated_names import DatedName, read_dates
from scenivid.video.patterns import match_pattern

_DIGITS = re.compile(r"([0-9]+)")
_MAX_VARIANTS = 6
"""A second number with at most this many values names a camera or render pass, not a time or scene."""
_MAX_LISTED = 4
"""Sequences that a message lists."""


def find_sequences(names: Sequence[str]) -> list[list[str]]:
    """The sequences among file names, each in the given order; none if most names belong to no sequence."""
    dates = read_dates(names)
    groups = _group_by(names, lambda name: tuple(_parts(dates[name].rest if name in dates else name)[::2]))
    groups = [part for group in groups for part in _split_by_format(group, dates)]
    sequences = [part for group in groups for part in _split_by_variant(group, dates) if len(part) > 1]
    return sequences if 2 * sum(map(len, sequences)) > len(names) else []


def select_sequence(folder: Path, names: Sequence[str]) -> list[str]:
    """The names that make up the folder's video: its sequence without stray images, or all if it has none.

    Raises:
        InputError: it holds several sequences.
    """
    sequences = find_sequences(names)
    if len(sequences) > 1:
        pattern = folder / _pattern(sequences[0])
        selected = len(match_pattern(pattern, list(names)))
        raise InputError(
            f'{folder} holds {describe_sequences(sequences)}: name one of them, as in "{pattern}" for '
            f'{selected} of the {len(names)} images, or "{folder / "*"}" for all'
        )
    if not sequences:
        return list(names)
    members = set(sequences[0])
    prefix, taken = _parts(sequences[0][0])[0], {_numbers(name)[:1] for name in members}

    def fills_a_gap(name: str) -> bool:  # a retouched frame, saved as 0005_fixed.png
        number = _numbers(name)[:1]
        return _parts(name)[0] == prefix and number not in taken and min(taken) < number < max(taken)

    return [name for name in names if name in members or fills_a_gap(name)]


def describe_sequences(sequences: Sequence[Sequence[str]]) -> str:
    """Describe several sequences for a message, each by a pattern that selects it."""
    names = [f"{_pattern(sequence)} ({count_noun(len(sequence), 'image')})" for sequence in sequences]
    return f"{len(sequences)} image sequences, {join_names(names, _MAX_LISTED)}"


def sequence_positions(names: Sequence[str], max_step: int = 2) -> NDArray[np.int64]:
    """Return the position of each image, from 0: by the number in its name, or else by its order.

    Args:
        max_step: the numbers are used only if they rise by at most this much on average.
    """
    if counters := frame_numbers(names):
        numbers = np.array([counter % 10**15 for counter in counters], np.int64)
        if (np.diff(numbers) > 0).all() and numbers[-1] - numbers[0] < max_step * len(names):
            return np.asarray(numbers - numbers[0])
    return np.arange(len(names))


def frame_numbers(names: Sequence[str]) -> list[int]:
    """The last number of each name; none if the names differ in anything else, or if it is part of a time."""
    stems = [Path(name).stem for name in names]
    digits = [re.findall(r"\d+", stem) for stem in stems]
    if not all(digits) or len({re.sub(r"\d+(?=\D*$)", "", stem) for stem in stems}) > 1:
        return []
    numbers = [int(groups[-1]) for groups in digits]
    is_time = len({one.seconds for one in read_dates(names).values()}) > 1
    # A short count after a date, as in 20260501_0001.png, reads as a time too.
    return [] if is_time and max(numbers) >= 60 else numbers


def _parts(name: str) -> list[str]:
    """Split a name without its suffix into alternating text and numbers, starting with text."""
    return _DIGITS.split(name.rpartition(".")[0].lower())


def _numbers(name: str) -> tuple[int, ...]:
    return tuple(int(part) for part in _parts(name)[1::2])


def _group_by(names: Sequence[str], key: Callable[[str], Hashable]) -> list[list[str]]:
    groups = defaultdict[Hashable, list[str]](list)
    for name in names:
        groups[key(name)].append(name)
    return list(groups.values())


def _split_by_format(names: list[str], dates: Mapping[str, DatedName]) -> list[list[str]]:
    """Split the names by file suffix if a frame number occurs twice, as in 0001.png and 0001.jpg."""
    if len({(_numbers(name), name in dates and dates[name].seconds) for name in names}) == len(names):
        return [names]
    return _group_by(names, lambda name: name.rpartition(".")[2].lower())


def _split_by_variant(names: list[str], dates: Mapping[str, DatedName]) -> list[list[str]]:
    """Split the names by a camera or pass number, as in cam1_0001.png and cam2_0001.png, if they have one."""
    is_dated = all(name in dates for name in names)
    numbers = {name: _numbers(dates[name].rest if is_dated else name) for name in names}
    for index in range(len(numbers[names[0]])):
        groups = _group_by(names, partial(lambda index, name: numbers[name][index], index))
        if is_dated:  # cameras needn't fire together, but they take turns
            by_time = sorted((dates[name].seconds, numbers[name][index]) for name in names)
            moments = len({seconds for seconds, _ in by_time})
            overlap = len(list(groupby(value for _, value in by_time))) > len(groups)
        else:
            moments = len({each[:index] + each[index + 1 :] for each in numbers.values()})
            overlap = 1.5 * moments <= len(names)
        if 1 < len(groups) <= min(_MAX_VARIANTS, moments) and overlap:
            return groups
    return [names]


def _pattern(names: Sequence[str]) -> str:
    """A pattern for all of these names, as `patterns.match_pattern` reads it."""
    first = _DIGITS.split(names[0])
    split_names = [parts for parts in map(_DIGITS.split, names) if len(parts) == len(first)]
    for index in range(1, len(first), 2):
        values = {parts[index] for parts in split_names}
        if len(values) > 1:
            width = min(map(len, values))
            first[index] = f"%0{width}d" if width > 1 else "%d"
    if len(match_pattern(Path("".join(first)), list(names))) == len(names):
        return "".join(first)
    start = _common_prefix(names)
    end = _common_prefix([name[len(start) :][::-1] for name in names])[::-1]
    return f"{start}*{end}"


def _common_prefix(names: Sequence[str]) -> str:
    columns = takewhile(lambda letters: len(set(letters)) == 1, zip(*names, strict=False))
    return "".join(letters[0] for letters in columns)
