"""Decides which keyframe paints a tracked face in each frame, and where optical flow takes over.

The whole track is known, so a handover ends before the mesh is lost, and a brief turn switches nothing.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from scenivid.imaging.geometry import Array
from scenivid.imaging.ramps import ramp
from scenivid.keyframes.paths import find_cheapest_path, find_runs
from scenivid.perception.faces.fader import HANDOVER_S, Fader

_TURN = (0.75, 0.62)  # radians from the nearest keyframe at which the mesh is given up, and taken up again
_SWITCH_COST = 0.06  # radian-seconds: a keyframe that is 7° nearer for half a second is worth a switch
_TIME_COST = 0.02  # radians added to all keyframes but the nearest in time, which therefore wins a tie
_SHORTEST_S = 2 * HANDOVER_S  # a shorter use of the mesh would only fade in and out


def schedule_keyframes(track: Array, keys: Sequence[int]) -> Array:
    """Return each keyframe's weight in each frame, [frames, keys]. What is missing to 1 is left to the flow.

    Args:
        track: one person's rows of `pose.SUMMARY`.
        keys: the rows that are painted.
    """
    times = track["time_s"]
    turns = np.arccos((track["direction"] @ track["direction"][keys].T).clip(-1, 1))
    apart_s = abs(times[:, None] - times[keys])
    is_other = apart_s > apart_s.min(1, keepdims=True)
    costs = (turns + _TIME_COST * is_other) * np.diff(times, prepend=times[0])[:, None]
    costs[is_other & (apart_s.min(1, keepdims=True) < HANDOVER_S)] = np.inf
    chosen = find_cheapest_path(costs, np.full(len(costs), _SWITCH_COST))

    # A moving average, which narrows near a keyframe so that this shows exactly as it was painted.
    reach_s = np.minimum(apart_s.min(1), HANDOVER_S / 2)
    totals = np.vstack([np.zeros(len(keys)), np.eye(len(keys))[chosen].cumsum(0)])
    first = np.searchsorted(times, times - reach_s)
    end = np.searchsorted(times, times + reach_s, "right")
    shares = (totals[end] - totals[first]) / (end - first)[:, None]
    return np.asarray(shares * _fade_levels(track, turns.min(1))[:, None])


def find_unpainted_turn(track: Array, keys: Sequence[int]) -> tuple[float, float] | None:
    """Return the duration and the middle, in seconds, of the longest turn away from all keyframes, if any."""
    turns = np.arccos((track["direction"] @ track["direction"][keys].T).clip(-1, 1)).min(1)
    runs = [run for run in find_runs(~_is_usable(track, turns)) if turns[run].max() > _TURN[1]]
    if not runs:
        return None
    rows = track[max(runs, key=len)]
    candidates = rows[rows["is_placed"]] if rows["is_placed"].any() else rows
    return float(np.ptp(rows["time_s"])), float(candidates["time_s"][len(candidates) // 2])


def is_steady(track: Array, time_s: float) -> bool:
    """Whether the mesh holds for more than a moment around a frame of the track."""
    return bool(_fade_levels(track, np.zeros(len(track)))[np.searchsorted(track["time_s"], time_s)])


def _is_usable(track: Array, turns: Array) -> Array:
    usable = np.zeros(len(track), np.bool_)
    switch = Fader(on=True)
    for row, turn in enumerate(turns):
        switch = switch.follow(ramp(turn, *_TURN), 1.0)
        usable[row] = switch.on and track["is_placed"][row]
    return usable


def _fade_levels(track: Array, turns: Array) -> Array:
    """The mesh's weight in each frame. It fades within each run of usable frames."""
    times = track["time_s"]
    padded = np.concatenate([[-np.inf], times, [np.inf]])
    levels = np.zeros(len(track))
    for run in find_runs(_is_usable(track, turns)):
        before_s = padded[run[0]]
        after_s = padded[run[-1] + 2]
        if after_s - before_s > _SHORTEST_S:
            levels[run] = np.minimum(times[run] - before_s, after_s - times[run]) / HANDOVER_S
    return levels.clip(0, 1)
