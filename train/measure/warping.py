"""E_warp of short clips in memory. `scenivid eval flicker` measures it on files, frame by frame."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import pairwise
from typing import Any

import numpy as np

from scenivid.evaluation.warping import PairFlow, pair_flow, to_flow, warp_error

FlowFunction = Callable[[Any, Any], Any]
"""`flow(first, second)` as a `FlowEstimator` has it: from images like those given to [N, 2, H, W]."""


def motion_of(source: Any, flow: FlowFunction) -> list[PairFlow]:
    """Return the flow and mask of each of the T−1 pairs (t, t+1) of a clip, [T, 3, H, W] in [0, 1].

    Compute it once and pass it to `e_warp` for each result made from the same source.

    Args:
        source: an array, or a tensor on the CPU: what `flow` takes.
    """
    frames = [source[t : t + 1] for t in range(len(source))]
    return [
        pair_flow(to_flow(flow(now, after)), to_flow(flow(after, now))) for now, after in pairwise(frames)
    ]


def e_warp(styled: Any, motion: Sequence[PairFlow]) -> float:
    """The mean of `warp_error` over the pairs of a clip.

    Args:
        styled: RGB in [0, 1], [T, 3, H, W], an array or a tensor on the CPU.
        motion: `motion_of(source, flow)`, T−1 pairs.
    """
    frames = np.asarray(styled, np.float32)[:, None]
    pairs = zip(frames[:-1], frames[1:], motion, strict=True)
    return float(np.mean([warp_error(now, after, pair) for now, after, pair in pairs]))
