"""Brings a history of planes onto the next frame: warped by the optical flow, in the frame's light."""

from __future__ import annotations

import numpy as np

from scenivid.stages.deflicker.weights import Mix
from scenivid.stages.plane_tools import Maps, colours, cv, enlarged, planes_of, resized
from scenivid.stages.planes import Plane, Planes


class Warper:
    """Warps planes of any size, reusing its coordinate maps' memory. One thread at a time."""

    def __init__(self, cubic: bool = True) -> None:
        """`cubic`: whether sampling is cubic or linear."""
        self._cubic = cubic
        self._maps: dict[tuple[int, ...], Maps] = {}
        self._flow: Plane | None = None
        self._pointed: set[tuple[int, ...]] = set()

    def advanced(self, history: Planes, mix: Mix) -> Planes:
        """The history as the frame would show it, in new arrays."""
        self._flow, self._pointed = mix.flow, set()
        luma, chroma = self.warped(history.luma), np.empty_like(history.chroma)
        for plane, out in zip(history.chroma, chroma, strict=True):
            self.warped(plane, out)
        if (mix.gain != 1).any():
            low = np.dstack([resized(plane, mix.gain.shape[:2]) for plane in (luma, *chroma)])
            factor = planes_of(mix.gain)[..., 0]
            offset = planes_of(colours(low) * (mix.gain - 1)) - (factor - 1)[..., None] * low
            for index, plane in enumerate((luma, *chroma)):
                cv.multiply(plane, enlarged(factor, plane.shape), dst=plane)
                cv.add(plane, enlarged(np.ascontiguousarray(offset[..., index]), plane.shape), dst=plane)
        return Planes(luma, chroma, None if history.line is None else self.warped(history.line))

    def warped(self, plane: Plane, out: Plane | None = None) -> Plane:
        """One plane, warped by the flow that `advanced` was last given."""
        out = np.empty_like(plane) if out is None else out
        if self._flow is None:
            np.copyto(out, plane)
            return out
        if plane.shape not in self._maps:
            self._maps[plane.shape] = Maps((plane.shape[0], plane.shape[1]), self._cubic)
        maps = self._maps[plane.shape]
        if plane.shape not in self._pointed:
            maps.point(self._flow)
            self._pointed.add(plane.shape)
        return maps.fetch_cubic(plane, out) if self._cubic else maps.fetch(plane, out)
