"""Aligns two versions of a video in time, although one may be an excerpt or have another frame rate.

Frames correspond by time, by their order, or by the numbers in their file names. If one of these rules gives
both inputs the same length, it applies. Otherwise the shorter input is searched for in the longer one.
"""

from __future__ import annotations

import logging
from dataclasses import dataclass
from fractions import Fraction
from itertools import islice

import numpy as np
from numpy.typing import NDArray

from scenivid.errors import InputError
from scenivid.video.reading.reader import VideoReader
from scenivid.video.sequences import sequence_positions

Edges = NDArray[np.float64]
"""The start of each frame, and the end of the last."""
_Rule = tuple[Edges, Edges]
"""The edges of both inputs in a common unit, from 0."""
_ROUNDING_S = 0.011
"""Frames that begin this close together are simultaneous, since GIF counts hundredths of a second."""
_SIDE, _PROBES, _PROBED_FRAMES = 32, 24, 240
"""The search compares thumbnails of this side, for this many frames among the first ones of the excerpt."""
_SEARCHED_FRAMES = 1000, 4000, 20_000
"""Frames searched in each round. The last number bounds the time and the memory."""
_MIN_SCORE, _CERTAIN_SCORE = 0.35, 0.8
"""Correlations that count as a match, and that end the search. Unrelated footage scores up to 0.1."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True, eq=False)
class Alignment:
    """The frames of the second input that overlap the first, in seconds after each input's first frame."""

    first: Edges
    second: Edges
    notes: tuple[str, ...]


def align(first: VideoReader, second: VideoReader, start: Fraction | None, has_rate: bool) -> Alignment:
    """Align two untrimmed files. The readers can't be used afterwards.

    Args:
        start: the time of `first` at which `second` begins, unless it is too long for that.
        has_rate: whether the user has given the frame rate of image sequences.

    Raises:
        InputError: the inputs have no frame in common from `start` on.
    """
    a, b = _edges(first), _edges(second)
    name_a, name_b = first.info.path.name, second.info.path.name
    timed = has_rate or not (first.info.names or second.info.names)
    by_order = np.arange(float(len(a))), np.arange(float(len(b)))
    rules = [(a, b)] if has_rate else [(a, b), by_order] if timed else [by_order]
    if not timed and second.info.names:
        numbers = sequence_positions(second.info.names)
        rules.append((by_order[0], np.append(numbers, numbers[-1] + 1.0)))
    index = min(int(np.searchsorted(a, float(start or 0) - 1e-6)), len(a) - 1)
    (u, v), notes = rules[0], []
    shift = u[index]
    if whole := next((rule for rule in rules if abs(rule[0][-1] - rule[1][-1]) < _slack(rule)), None):
        (u, v), shift = whole, 0
    elif start is None or shift + v[-1] > u[-1] + _slack((u, v)):
        stretched = a, b * a[-1] / b[-1]  # such as every other frame, extracted as images
        if found := _search(first, second, rules if has_rate else [*rules, stretched]):
            (u, v), shift = found
        else:
            notes.append(
                f"{name_a} and {name_b} differ in length and can't be aligned by their content: if they are "
                f"out of step, give --start{'' if timed else ' or --fps'}"
            )
    common = np.unique(np.clip(v + shift, u[index], u[-1]))
    if len(common) < 2:
        raise InputError(
            f"{name_a} and {name_b} have no frame in common from {float(start or 0):g} s on: lower --start"
        )
    shown, own = np.interp(common, u, a), np.interp(common, v + shift, b)
    nearest = a[_nearest(a, shown)]
    shown = np.where(abs(nearest - shown) < min(_ROUNDING_S, np.diff(shown).min() / 2), nearest, shown)
    if not whole or abs(a[-1] - b[-1]) > _slack((a, b)):
        notes.append(
            f"{name_a} from {shown[0]:.2f} to {shown[-1]:.2f} s (of {a[-1]:.2f} s) is matched with "
            f"{name_b} from {own[0]:.2f} to {own[-1]:.2f} s (of {b[-1]:.2f} s)"
        )
    own[0] = b[np.searchsorted(b, own[0] + 1e-6) - 1]  # the frame that is on screen then
    return Alignment(shown, own, tuple(notes))


def _edges(reader: VideoReader) -> Edges:
    assert reader.seconds is not None and reader.info.duration, "only pipes and still images have no times"
    return np.append(reader.seconds, float(reader.info.duration))


def _slack(rule: _Rule) -> float:
    """A difference in length that is less than a frame."""
    return 0.75 * max(float(np.median(np.diff(edges))) for edges in rule)


def _nearest(edges: Edges, values: Edges) -> NDArray[np.intp]:
    return np.searchsorted((edges[1:] + edges[:-1]) / 2, values)


def _search(first: VideoReader, second: VideoReader, rules: list[_Rule]) -> tuple[_Rule, float] | None:
    """Find the rule and the shift of `second` with which the images agree best; None if none is a match."""
    _log.info("Aligning the inputs by their content; --start skips this", extra={"event": "begun"})
    first.size = second.size = _SIDE, _SIDE
    clips = first.sdr_clips(1), second.sdr_clips(1)
    images: tuple[list[NDArray[np.float32]], ...] = [], []
    best, found = _MIN_SCORE, None
    for limit in _SEARCHED_FRAMES:
        for source, decoded in zip(clips, images, strict=True):
            decoded += (clip.array[0].mean(0, np.float32) for clip in islice(source, limit - len(decoded)))
        for rule in rules:
            part = int(rule[1][-1] <= rule[0][-1])
            short, long = rule[part], rule[1 - part]
            probes = np.unique(np.linspace(0, min(len(images[part]), _PROBED_FRAMES) - 1, _PROBES, dtype=int))
            wanted, available = _changes([images[part][i] for i in probes]), images[1 - part]
            shifts = long[long + short[-1] < long[-1] + _slack(rule)][:limit]
            for shift, frames in zip(
                shifts, _nearest(long[:-1], shifts[:, None] + short[probes]), strict=True
            ):
                if frames[-1] >= len(available):
                    break
                if (score := float(wanted @ _changes([available[i] for i in frames]))) > best:
                    best, found = score, (rule, shift if part else -shift)
        if best > _CERTAIN_SCORE or max(map(len, images)) < limit:
            break
    return found


def _changes(images: list[NDArray[np.float32]]) -> NDArray[np.float32]:
    """How the gradients change over time, as a unit vector. A style alters that less than the colours."""
    moving = images - np.mean(images, 0)
    vector = np.append(np.diff(moving, axis=1), np.diff(moving, axis=2))
    return np.asarray(vector / max(float(np.linalg.norm(vector)), 1.0))
