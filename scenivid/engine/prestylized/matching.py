"""Matches each frame of a source with a frame of the same video as stylized by another program.

The pairing that makes the two lengths most similar applies. If others are plausible too, the images decide.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from fractions import Fraction
from typing import Any

import numpy as np
from numpy.typing import NDArray

from scenivid.engine.prestylized.agreement import PairingJudge
from scenivid.errors import InputError, count_noun
from scenivid.video.pairing import FrameTimes, Pairing, list_pairings, nearest
from scenivid.video.reading.timestamps.timeline import format_seconds

MAX_MISSING_FRAMES = 8
"""How many frames may be missing at the end of a stylized video; its last frame is repeated for them."""
_END_TOLERANCE_S = 0.002
"""A stylized video counts as ended this much early, since containers round timestamps to milliseconds."""
_RATE_TOLERANCE = 0.02
"""Relative difference between the two frame rates above which the user gets a note."""


@dataclass(frozen=True, eq=False)
class FrameMatch:
    """The stylized frame for each source frame of a range that starts at frame `first`."""

    first: int
    indices: NDArray[np.int64]
    """For each source frame, the number of its stylized frame."""
    is_new: NDArray[np.bool_]
    """For each source frame, whether its stylized frame differs from that of the previous one."""
    notes: tuple[str, ...]
    """Messages for the user about repeated and dropped frames."""
    by_time: bool
    """Whether frames were matched by their times, and not by their order."""


def match_frames(
    source: FrameTimes, first: int, stop: int, stylized: FrameTimes, judge: PairingJudge | None = None
) -> FrameMatch:
    """Find the stylized frames for the source frames in `range(first, stop)`.

    `stylized` is assumed to cover either the whole source or only that range, whichever is closer in length.
    Without a `judge`, the lengths alone decide.

    Raises:
        InputError: the stylized video ends long before the range does.
    """
    trimmed = source.trim(first, stop)
    is_untrimmed = (first, stop) == (0, len(source.seconds))
    covered = [trimmed] if is_untrimmed else [source, trimmed]
    candidates = [one for part in covered for one in list_pairings(part, stylized)]
    pairing = min(candidates, key=lambda one: abs(one.length_ratio - 1))
    is_part = pairing.source is trimmed
    frames = slice(None) if is_part else slice(first, stop)
    if judge is not None:
        pairings = [pairing, *_list_alternatives(pairing)]
        pairing = pairings[judge.choose(first, [_assign(one, frames)[0] for one in pairings])]
    indices, past_end = _assign(pairing, frames)
    if np.count_nonzero(past_end) > MAX_MISSING_FRAMES:
        raise _too_short_error(trimmed, stylized, int(np.argmax(past_end)))
    notes = []
    if is_part and not is_untrimmed:
        notes.append(f"{stylized.name} is assumed to cover only the requested part")
    notes += _describe(indices, past_end, pairing, is_part or stop == len(source.seconds))
    is_new = np.diff(indices, prepend=-1) > 0
    return FrameMatch(first, indices.astype(np.int64), is_new, tuple(notes), pairing.by_time)


def _list_alternatives(pairing: Pairing) -> list[Pairing]:
    """The other pairings that the lengths allow, aligned at the beginning or at the end."""
    stylized, source = pairing.stylized, pairing.source
    if len(source.seconds) < 2:
        return []
    # FFmpeg extracts frames at a constant rate, which is a round number or the source's usual one.
    mean_hz = float(stylized.positions[-1] + 1) / max(source.duration_s, 1e-3)
    usual_hz = 1 / max(float(np.median(np.diff(source.seconds))), 1e-3)
    rates = usual_hz / max(round(usual_hz / mean_hz), 1), max(round(mean_hz), 1), mean_hz
    timings = [stylized] * stylized.timed + [stylized.at_rate(rate) for rate in rates]
    pairings = [Pairing(source, stylized, False), *(Pairing(source, one, True) for one in timings)]
    plausible = [one for one in pairings if abs(_surplus(one)) <= MAX_MISSING_FRAMES]
    return plausible + [replace(one, stylized=one.stylized.advance(_surplus(one))) for one in plausible]


def _surplus(pairing: Pairing) -> int:
    """The stylized frames that are left at the end; negative if some are missing."""
    return round(float(pairing.stylized.positions[-1] + 1) * (1 - 1 / max(pairing.length_ratio, 1e-3)))


def _assign(pairing: Pairing, frames: slice) -> tuple[NDArray[np.int64], NDArray[np.bool_]]:
    """Return the stylized frame for each of these frames of the source, and which lie past its end."""
    source, stylized = pairing.source, pairing.stylized
    if pairing.by_time:
        past_end = source.seconds[frames] > stylized.duration_s - _END_TOLERANCE_S
        return _match_times(stylized.seconds, source.seconds)[frames], past_end
    targets = source.positions[frames]
    indices = np.searchsorted(stylized.positions, targets, "right") - 1
    return np.maximum(indices, 0), targets > stylized.positions[-1]


def _match_times(stylized: NDArray[np.float64], targets: NDArray[np.float64]) -> NDArray[np.int64]:
    """For each target time, pick its mutual nearest stylized frame, or else the last one assigned so far."""
    owner, closest = nearest(targets, stylized), nearest(stylized, targets)
    order = np.arange(len(targets))
    previous = np.maximum(np.searchsorted(owner, order, "right") - 1, 0)
    return np.where(owner[closest] == order, closest, np.minimum(previous, closest))


def _describe(
    indices: NDArray[Any], past_end: NDArray[Any], pairing: Pairing, reaches_end: bool
) -> list[str]:
    """Return a note if frames are repeated or dropped, or if the frame rates differ."""
    source, stylized = pairing.source, pairing.stylized
    steps = np.diff(indices)
    dropped = int(np.maximum(steps - 1, 0).sum())
    dropped += len(stylized.seconds) - 1 - int(indices[-1]) if reaches_end else 0
    details = []
    if repeated := int(np.count_nonzero(steps[~past_end[1:]] == 0)):
        details.append(f"{count_noun(repeated, 'frame')} of the source without a stylized frame")
    if early := int(np.count_nonzero(stylized.positions < 0)):
        details.append(f"{count_noun(early, 'stylized frame')} left out at the beginning")
    if missing := int(past_end.sum()):
        details.append(
            f"the last stylized frame is reused for {count_noun(missing, 'more frame')} at the end"
        )
    if dropped:
        details.append(f"{count_noun(dropped, 'stylized frame')} left out")
    source_hz, stylized_hz = (
        len(video.seconds) / max(video.duration_s, 1e-3) for video in (source, stylized)
    )
    rates_differ = stylized.timed and abs(stylized_hz / source_hz - 1) > _RATE_TOLERANCE
    if not details and not rates_differ:
        return []
    method = "by time" if pairing.by_time else "one by one"
    rates = f" ({stylized_hz:.4g} frames per second, the source {source_hz:.4g})" if rates_differ else ""
    return ["; ".join([f"{stylized.name} is matched {method}{rates}", *details])]


def _too_short_error(source: FrameTimes, stylized: FrameTimes, first_missing: int) -> InputError:
    has, needs = count_noun(len(stylized.seconds), "frame"), str(len(source.seconds))
    if stylized.timed:
        has, needs = f"{has} in {stylized.duration_s:.3f} s", f"{needs} in {source.duration_s:.3f} s"
    end = format_seconds(Fraction(source.seconds[first_missing]))
    advice = f"stop at its end with --duration {end}, or " if first_missing else ""
    return InputError(
        f"{stylized.name} has {has}, and the source {needs}: stylize the rest, or {advice}give their frame "
        "rate with --painted-fps"
    )
