"""Which painted frame belongs to each frame of a source: two films of one scene, made by different programs.

Programs that paint take frames one by one and often write them with another rate, or drop some and keep the
time. So frames are matched by their order or by their time: whichever makes the films more alike in length.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from scenivid.errors import InputError, count_noun
from scenivid.video.reading.timestamps.timeline import format_seconds

MAX_MISSING_FRAMES = 8
"""Frames that may be missing at the end of a painted film: its last one stands in for them."""
_EARLY_S = 0.002
"""Seconds before its end at which a painted film counts as over: containers round times to milliseconds."""
_RATES = 0.02
"""Relative difference of two frame rates from which the user is told."""


@dataclass(frozen=True, eq=False)
class FrameTimes:
    """The frames of a film, as far as can be known without decoding them."""

    name: str
    seconds: NDArray[np.float64]
    """When each frame begins, counted from the first."""
    length: float
    """Seconds from the beginning of the first frame to the end of the last."""
    places: NDArray[np.int64]
    """Position of each frame, from 0. Numbers that are missing among the names of pictures leave gaps."""
    timed: bool = True
    """Whether the film has times of its own; a folder of pictures hasn't."""

    def part(self, first: int, stop: int) -> FrameTimes:
        """Frames `first` to `stop` - 1, as a film of their own."""
        end = self.length if stop == len(self.seconds) else float(self.seconds[stop])
        begin = float(self.seconds[first])
        places = self.places[first:stop] - self.places[first]
        return FrameTimes(self.name, self.seconds[first:stop] - begin, end - begin, places, self.timed)


@dataclass(frozen=True, eq=False)
class FrameMatch:
    """For each frame of a part of the source, the painted one that belongs to it."""

    first: int
    """Number of the part's first frame in the source."""
    indices: NDArray[np.int64]
    own: NDArray[np.bool_]
    """Whether this is the first frame that the painted one belongs to."""
    notes: tuple[str, ...]
    """Remarks for the user, in sentences."""


def match_frames(source: FrameTimes, first: int, stop: int, painted: FrameTimes) -> FrameMatch:
    """Match the frames `first` to `stop` - 1 of a source.

    Args:
        painted: shows the whole source, or that part of it alone: whichever is nearer to it in length.

    Raises:
        InputError: it ends long before the part does.
    """
    part = source.part(first, stop)
    whole = (first, stop) == (0, len(source.seconds))
    ways = (False, True) if painted.timed else (False,)
    in_a_row = replace(painted, places=np.arange(len(painted.seconds)))  # if the numbers count something else
    painted, shown, by_time = min(
        (
            (film, shown, by_time)
            for film in (painted, in_a_row)
            for shown in ([part] if whole else [source, part])
            for by_time in ways
        ),
        key=lambda choice: _difference(*choice),
    )
    skipped = 0 if shown is part else first
    if by_time:
        wanted = part.seconds + float(shown.seconds[skipped])
        found, late = _nearest(painted.seconds, wanted), wanted > painted.length - _EARLY_S
    else:
        wanted = part.places + shown.places[skipped]
        found, late = np.searchsorted(painted.places, wanted, "right") - 1, wanted > painted.places[-1]
    if np.count_nonzero(late) > MAX_MISSING_FRAMES:
        raise _too_short(part, painted, int(np.argmax(late)))
    notes = (
        [] if whole or shown is source else [f"{painted.name} is assumed to cover only the requested part"]
    )
    notes += _notes_on(found, late, shown, painted, by_time, stop == len(source.seconds) or shown is part)
    return FrameMatch(first, found.astype(np.int64), np.diff(found, prepend=-1) > 0, tuple(notes))


def sequence_positions(names: Sequence[str], sparse: int = 2) -> NDArray[np.int64]:
    """Position of each picture: its number, if the names number the pictures, even with gaps; else its rank.

    Args:
        sparse: at least one in so many must be there.
    """
    found = [re.findall(r"\d+", Path(name).stem) for name in names]
    rests = {re.sub(r"\d+(?=\D*$)", "", Path(name).stem) for name in names}
    if len(rests) == 1 and all(found):
        numbers = np.array([int(parts[-1][-15:]) for parts in found], np.int64)
        if (np.diff(numbers) > 0).all() and numbers[-1] - numbers[0] < sparse * len(names):
            return np.asarray(numbers - numbers[0])
    return np.arange(len(names))


def _nearest(painted: NDArray[np.float64], wanted: NDArray[np.float64]) -> NDArray[np.int64]:
    """For each time wanted the nearest painting that isn't nearer to another one, else the last before."""
    owner, nearest = _closest(wanted, painted), _closest(painted, wanted)
    order = np.arange(len(wanted))
    before = np.maximum(np.searchsorted(owner, order, "right") - 1, 0)
    return np.where(owner[nearest] == order, nearest, before)


def _closest(times: NDArray[np.float64], to: NDArray[np.float64]) -> NDArray[np.int64]:
    """Number of the time that is closest to each of others."""
    return np.searchsorted((times[1:] + times[:-1]) / 2, to)


def _difference(painted: FrameTimes, source: FrameTimes, by_time: bool) -> float:
    """Of their lengths, as a share of the source's."""
    if by_time:
        return abs(painted.length / max(source.length, 1e-3) - 1)
    return abs(float(painted.places[-1] + 1) / float(source.places[-1] + 1) - 1)


def _notes_on(
    found: NDArray[Any],
    late: NDArray[Any],
    source: FrameTimes,
    painted: FrameTimes,
    by_time: bool,
    to_the_end: bool,
) -> list[str]:
    """What was repeated and what left out, in a sentence, if anything was."""
    steps = np.diff(found)
    again = int(np.count_nonzero(steps[~late[1:]] == 0))
    left_out = int(np.maximum(steps - 1, 0).sum())
    left_out += len(painted.seconds) - 1 - int(found[-1]) if to_the_end else 0
    said = []
    if again:
        said.append(f"{count_noun(again, 'frame')} of the source without a stylized frame")
    if late.any():
        said.append(
            f"the last stylized frame is reused for {count_noun(int(late.sum()), 'more frame')} at the end"
        )
    if left_out:
        said.append(f"{count_noun(left_out, 'painted frame')} left out")
    rates = [len(film.seconds) / max(film.length, 1e-3) for film in (source, painted)]
    differ = painted.timed and abs(rates[1] / rates[0] - 1) > _RATES
    if not said and not differ:
        return []
    how = "by time" if by_time else "one by one"
    pace = f" ({rates[1]:.4g} frames per second, the source {rates[0]:.4g})" if differ else ""
    return [f"{painted.name} is matched {how}{pace}" + "".join(f"; {text}" for text in said)]


def _too_short(part: FrameTimes, painted: FrameTimes, there: int) -> InputError:
    """The painting ends with frame `there` of the part."""
    has, wanted = count_noun(len(painted.seconds), "frame"), str(len(part.seconds))
    if painted.timed:
        has, wanted = f"{has} in {painted.length:.3f} s", f"{wanted} in {part.length:.3f} s"
    until = (
        f"stop at its end with --duration {format_seconds(Fraction(part.seconds[there]))}, or "
        if there
        else ""
    )
    return InputError(
        f"{painted.name} has {has}, and the source {wanted}: stylize the rest, or {until}give their frame "
        "rate with --painted-fps"
    )
