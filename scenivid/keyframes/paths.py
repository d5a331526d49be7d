"""Chooses among alternatives over time, such as the keyframe from which each frame takes a figure."""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray


def find_cheapest_path(costs: NDArray[Any], switch_costs: NDArray[Any]) -> NDArray[np.intp]:
    """Return the column of each row that minimizes the costs with those of switching (Viterbi).

    Args:
        switch_costs: for each row, the cost of taking another column than in the row before.
    """
    totals = costs.copy()
    for row in range(1, len(costs)):
        totals[row] += np.minimum(totals[row - 1], totals[row - 1].min() + switch_costs[row])
    path: NDArray[np.intp] = totals.argmin(1)
    for row in range(len(costs) - 2, -1, -1):
        if totals[row, path[row + 1]] <= totals[row].min() + switch_costs[row + 1]:
            path[row] = path[row + 1]
    return path


def find_runs(mask: NDArray[Any]) -> list[NDArray[np.intp]]:
    """Return the indices of each run of true values."""
    return [run for run in np.split(np.arange(len(mask)), np.flatnonzero(np.diff(mask)) + 1) if mask[run[0]]]
