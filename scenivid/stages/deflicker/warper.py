"""Brings planes of the previous frame onto the current one: warped by the optical flow, in its light."""

from __future__ import annotations

import numpy as np

from scenivid.imaging.colour import rgb_to_ycbcr, ycbcr_to_rgb
from scenivid.imaging.planes import Plane, Planes, cv
from scenivid.imaging.resampling import resize, resize_linear
from scenivid.motion.sampler import FlowSampler


class Warper:
    """Warps planes of any size; those of one size share their coordinate maps. One thread at a time."""

    def __init__(self) -> None:
        self._flow: Plane | None = None
        self._maps: dict[tuple[int, ...], FlowSampler] = {}
        self._current: set[tuple[int, ...]] = set()

    def point(self, flow: Plane | None) -> None:
        """Set the flow for the next calls, as in `FlowSampler.point`; None if nothing moves."""
        self._flow, self._current = flow, set()

    def speed(self, size: tuple[int, ...]) -> Plane | None:
        """`FlowSampler.speed` for planes of this height and width; None if nothing moves."""
        return None if (maps := self._maps_for(size)) is None else maps.speed

    def linear(self, plane: Plane) -> Plane:
        """A plane, [h, w], warped with linear sampling; the plane itself if nothing moves."""
        return plane if (maps := self._maps_for(plane.shape)) is None else maps.fetch(plane)

    def cubic(self, planes: Plane) -> Plane:
        """Planes, [..., h, w], warped with cubic sampling, in a new array."""
        size = planes.shape[-2:]
        if (maps := self._maps_for(size)) is None:
            return planes.copy()
        warped = np.empty_like(planes)
        for plane, out in zip(planes.reshape(-1, *size), warped.reshape(-1, *size), strict=True):
            maps.fetch_cubic(plane, out)
        return warped

    def advanced(self, history: Planes, gain: Plane | None = None) -> Planes:
        """A history, warped and multiplied by `Mix.gain`, in new arrays."""
        warped = Planes(*map(self.cubic, history.arrays))
        if gain is not None and (gain != 1).any():
            planes = warped.luma, *warped.chroma
            low = np.dstack([resize(plane, gain.shape[:2]) for plane in planes])
            factor = rgb_to_ycbcr(gain)[..., 0]
            offset = rgb_to_ycbcr(ycbcr_to_rgb(low) * (gain - 1)) - (factor - 1)[..., None] * low
            for index, plane in enumerate(planes):
                cv.multiply(plane, resize_linear(factor, plane.shape), dst=plane)
                cv.add(plane, resize_linear(np.ascontiguousarray(offset[..., index]), plane.shape), dst=plane)
        return warped

    def _maps_for(self, size: tuple[int, ...]) -> FlowSampler | None:
        if self._flow is None:
            return None
        if size not in self._maps:
            self._maps[size] = FlowSampler((size[0], size[1]))
        if size not in self._current:
            self._maps[size].point(self._flow)
            self._current.add(size)
        return self._maps[size]
