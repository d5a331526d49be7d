"""The result of motion analysis for one frame, which every later stage reads."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property

import numpy as np

from scenivid.imaging.geometry import Array, sample_at
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize, resize_linear
from scenivid.motion.camera import Homography, fit_camera
from scenivid.motion.entering import Margins, find_entered
from scenivid.motion.sampler import displace

_STRETCHED = (0.7, 0.3)
"""A ramp of the area that a pixel had in the previous frame. A fast zoom stays above it."""


@dataclass(frozen=True, eq=False)
class PlaneMotion:
    """Backward optical flow with its confidence, at the resolution at which it was estimated."""

    flow: Plane
    """From the current frame to the previous one, (u, v) in pixels of this field, [h, w, 2]."""
    confidence: Plane
    """Confidence in the flow, 0..1, [h, w]."""
    assumed: Plane | None = None
    """The share of the flow that is assumed (see `motion.grain`), 0..1, of any size; None for none."""
    fine: Plane | None = None
    """The flow as `Effort.FINE` estimated it, at its higher resolution and before any check, [H, W, 2]."""
    margins: Margins = Margins()

    @cached_property
    def entered(self) -> Plane:
        """The share of each pixel that has entered at the edges, where no history is valid, [h, w]."""
        return np.asarray(find_entered(self._components, self.margins)[0])

    def add_entered(self, earlier: Plane | None, size: tuple[int, ...]) -> Plane:
        """`entered` at a height and width, together with what had entered up to the previous frame."""
        entered = resize(self.entered, size)
        if earlier is None:
            return entered
        return np.asarray(entered + (1 - entered) * displace(earlier, self.flow_at(size)))

    def find_uncovered(self, size: tuple[int, ...]) -> Plane:
        """1 where a warp stretches an edge over what a moving thing has uncovered, at a height and width.

        Unlike a comparison of colours, this also finds a wall that has the colour of the arm before it.
        """
        (u_y, u_x), (v_y, v_x) = map(np.gradient, self.flow_at(size))
        return ramp(np.asarray((1 + u_x) * (1 + v_y) - u_y * v_x), *_STRETCHED)

    @cached_property
    def camera(self) -> Homography:
        """The camera's motion from this frame to the previous one. It is fitted at first use."""
        if min(self.confidence.shape) < 8:  # too few samples
            return np.eye(3)
        measured = self.confidence
        if self.assumed is not None:
            measured = measured * (1 - resize(self.assumed, measured.shape))
        return fit_camera(self._components, measured + np.float32(0.003)).view

    def flow_at(self, size: tuple[int, ...]) -> tuple[Plane, Plane]:
        """The flow's u and v, resampled to a height and width and in pixels of that size."""
        u, v = (
            resize_linear(part * np.float32(size[axis] / part.shape[axis]), size)
            for part, axis in zip(self._components, (1, 0), strict=True)
        )
        return u, v

    def sample(self, points: Array, size: tuple[int, ...]) -> Array:
        """The flow at points of a frame of this height and width, in its pixels, [..., 2]."""
        scale = np.divide(self.flow.shape[:2], size)[::-1]
        places = (points + 0.5) * scale - 0.5
        return np.asarray(np.stack([sample_at(part, places) for part in self._components], -1) / scale)

    def camera_flow(self, size: tuple[int, ...]) -> Plane:
        """The flow that the camera alone causes, as a fraction of the frame's sides, [*size, 2]."""
        points = np.dstack(np.meshgrid(*((np.arange(side) + 0.5) / side for side in size[::-1])))
        return np.asarray(cv.perspectiveTransform(points, self.camera) - points, np.float32)

    @property
    def _components(self) -> Plane:
        """The flow as [2, h, w], which is how it is stored. OpenCV would copy all of `flow` in each call."""
        return np.moveaxis(self.flow, 2, 0)
