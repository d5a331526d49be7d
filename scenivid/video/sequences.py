"""Separating the image sequences in a folder by their file names.

Programs write edge maps, masks and previews next to their results. Sorted by name, these would alternate in
one video.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from itertools import compress, groupby
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from scenivid.errors import InputError, count_noun, join_names
from scenivid.video.image_order import (
    ImageName,
    find_running_number,
    frame_numbers,
    group_by,
    has_signed_numbers,
    read_names,
)
from scenivid.video.patterns import match_pattern
from scenivid.video.signed_numbers import common_prefix, mask_numbers

_DIGITS = re.compile(r"([0-9]+)")
_MAX_VARIANTS = 6
"""A second number with at most this many values names a camera or render pass, not a time or scene. So many
times name runs."""
_MAX_LISTED = 4
"""Sequences that a message lists."""


def find_sequences(names: Sequence[str]) -> list[list[str]]:
    """The sequences among file names, each in the given order; none if most names belong to no sequence."""
    signed = [group for group in group_by(names, mask_numbers) if has_signed_numbers(group)]
    taken = {name for group in signed for name in group}
    unsigned = [image for image in read_names(names) if image.name not in taken]
    groups = group_by(unsigned, lambda image: image.text)
    for split in (_split_by_format, _split_by_variant, _split_by_run):
        groups = [part for group in groups for part in split(group)]
    sequences = signed + [[image.name for image in group] for group in groups if len(group) > 1]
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
        numbers = np.array([(counter - counters[0]) % 10**15 for counter in counters], np.int64)
        if (np.diff(numbers) > 0).all() and numbers[-1] - numbers[0] < max_step * len(names):
            return np.asarray(numbers - numbers[0])
    return np.arange(len(names))


def _parts(name: str) -> list[str]:
    """Split a name without its suffix into alternating text and numbers, starting with text."""
    return _DIGITS.split(name.rpartition(".")[0].lower())


def _numbers(name: str) -> tuple[int, ...]:
    return tuple(int(part) for part in _parts(name)[1::2])


def _split_by_format(images: list[ImageName]) -> list[list[ImageName]]:
    """Split the images by file suffix if a frame number occurs twice, as in 0001.png and 0001.jpg."""
    if len({(image.numbers, image.seconds, image.mark) for image in images}) == len(images):
        return [images]
    return group_by(images, lambda image: image.name.rpartition(".")[2].lower())


def _split_by_variant(images: list[ImageName]) -> list[list[ImageName]]:
    """Split the images by a camera or pass number, as in cam1_0001.png and cam2_0001.png, if any."""
    numbers = [image.numbers for image in images]
    times = [image.seconds for image in images]
    for index in range(len(images[0].numbers)):
        values = [each[index] for each in numbers]
        variants = dict.fromkeys(values)
        if not 1 < len(variants) <= _MAX_VARIANTS:
            continue
        counters = len({each[:index] + each[index + 1 :] for each in numbers})
        share_counters = len(variants) <= counters and 1.5 * counters <= len(images)
        turns = len(list(groupby(value for _, value in sorted(zip(times, values, strict=True)))))
        take_turns = len(variants) <= len({*times}) and turns > len(variants)
        if share_counters or take_turns:  # cameras needn't fire together
            return [list(compress(images, (value == one for value in values))) for one in variants]
    return [images]


def _split_by_run(images: list[ImageName]) -> list[list[ImageName]]:
    """Split the images by their time if that is the start of a run, whose count begins anew."""
    runs = group_by(images, lambda image: image.seconds)
    if len(runs) > _MAX_VARIANTS or len({image.numbers for image in images}) == len(images):
        return [images]
    return runs if sum(find_running_number(run) is not None for run in runs) > 1 else [images]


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
    start = common_prefix(names)
    end = common_prefix([name[len(start) :][::-1] for name in names])[::-1]
    return f"{start}*{end}"
