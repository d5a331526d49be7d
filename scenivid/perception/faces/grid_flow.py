"""The optical flow between the grids on which people are observed, which move and change their size."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.imaging.geometry import Array, View, compose, invert, map_points, sample_at, warp_affine
from scenivid.imaging.ramps import ramp
from scenivid.motion.sampler import displace, refine_flow

_DAMPING = 2e-5  # a squared gradient below which an area is too flat to refine its flow
_STILL_PX = 0.04
"""Refined motion below this is sensor noise."""


@dataclass(frozen=True, eq=False)
class GridFlow:
    """Backward optical flow between two grids: pixel p of `grid` was at p + (u, v) of `previous`."""

    grid: View
    previous: View
    u: Array
    v: Array

    @classmethod
    def of(cls, grid: View, previous: View, flow: Array | None, frame: tuple[int, int]) -> GridFlow:
        """Resample a flow that covers a frame of this height and width; None stands for no motion."""
        to_previous = invert(previous.matrix)
        rows, columns = grid.size
        steps = compose(to_previous, grid.matrix).astype(np.float32)
        u = np.tile(np.arange(columns, dtype=np.float32) * (steps[0, 0] - 1) + steps[0, 2], (rows, 1))
        v = np.tile(
            np.arange(rows, dtype=np.float32)[:, None] * (steps[1, 1] - 1) + steps[1, 2], (1, columns)
        )
        if flow is not None:
            to_frame = View.over((0, 0, *frame[::-1]), (flow.shape[0], flow.shape[1])).matrix
            to_flow = compose(invert(to_frame), grid.matrix)
            for axis, out in enumerate((u, v)):  # a flow is stored in planes, which OpenCV would interleave
                sampled = warp_affine(flow[..., axis], to_flow, grid.size)
                out += sampled * float(to_frame[axis, axis] * to_previous[axis, axis])
        return cls(grid, previous, u, v)

    def refine(self, now: Array, before: Array) -> GridFlow:
        """Add one Lucas-Kanade step that aligns `before`, on the previous grid, with `now`.

        The flow was estimated at a lower resolution and from frame to frame. Aligning with the filtered image
        keeps its errors from adding up, which would make lines creep.
        """
        u, v = refine_flow(self.u, self.v, now, before, _DAMPING)
        moving = ramp(abs(u) + abs(v), _STILL_PX, 2 * _STILL_PX)
        return GridFlow(self.grid, self.previous, u * moving, v * moving)

    def fetch(self, plane: Array) -> Array:
        """A plane of the previous grid on this one."""
        return displace(plane, (self.u, self.v))

    def advance(self, points: Array) -> Array:
        """Where points of the previous frame, [..., 2] in its pixels, are now."""
        before = map_points(invert(self.previous.matrix), points)
        places = map_points(invert(self.grid.matrix), points)
        for _ in range(3):
            places = before - np.stack([sample_at(part, places) for part in (self.u, self.v)], -1)
        return map_points(self.grid.matrix, places)
