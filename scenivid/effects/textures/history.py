"""Temporal filtering for textures.

Thresholds turn the faint changes that remain in a deflickered frame into lines and tones that pop in and out.
Each texture therefore blends its own fields with their history, warped along the optical flow.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

import numpy as np

from scenivid.effects.turns import Turn
from scenivid.imaging.filters import blend, gaussian_blur, sobel_magnitude, wide_blur
from scenivid.imaging.planes import Grey, Plane, Planes, cv
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize, resize_linear
from scenivid.motion.changes import find_plane_changes
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.sampler import FlowSampler, refine_flow

_STILL_PX = 0.025, 0.08
"""Flow, in its own pixels, up to which it counts as noise, and from which it counts in full."""
_MISMATCH = 0.16, 0.04
"""Differences in luma from the frame, in details and in broad areas, at which the history is dropped."""


@dataclass(frozen=True, eq=False)
class TextureMotion:
    """Backward motion, from a frame to the previous one, in pixels of the flow field."""

    flow: Plane
    """(u, v), [h, w, 2]."""
    pan: tuple[float, float]
    """The part of it that the camera causes, as one translation."""
    entered: Plane | None = None
    """As in `PlaneMotion`, at any size; None for nothing."""

    @classmethod
    def of(cls, motion: PlaneMotion | None, grey: Grey, previous: Grey) -> TextureMotion:
        """Take Analyse's flow, refined if it is coarser than `grey`. Plain areas move with the camera."""
        if motion is None:
            return cls(np.zeros((*grey.shape, 2), np.float32), (0.0, 0.0))
        flow, detail = motion.fine, _detail(grey)
        if flow is None or flow.shape[:2] != grey.shape:
            now, before = (gaussian_blur(image * np.float32(1 / 255), 0.7) for image in (grey, previous))
            flow = cv.merge(refine_flow(*motion.flow_at(grey.shape), now, before, 5e-5))
        camera, (x, y) = _camera(motion, flow, detail)
        camera = resize_linear(camera, grey.shape)
        u, v = cv.split(flow - camera)
        near = np.maximum(
            detail, smoothstep(wide_blur(detail, 8), 0.2, 0.5)
        )  # a plain cheek moves with its face
        share = near * _significance(np.sqrt(u * u + v * v))
        return cls(camera + cv.merge([u * share, v * share]), (x, y), motion.entered)


class History:
    """Blends named planes of one frame with those of the previous frame, and collects them for the next."""

    def __init__(
        self,
        luma: Plane,
        source: Planes,
        past: Mapping[str, Plane],
        motion: TextureMotion | None,
        weight: float,
        turn: Turn,
    ) -> None:
        """Compute the history's weight at each pixel.

        Args:
            luma: the frame at a reduced size, by which the flow is judged.
            source: the source frame, in which small changes are found. It must not be modified later.
            past: `kept` of the previous frame.
            motion: None at a cut.
            weight: of the history where the flow explains the frame, 0..1.
            turn: of this frame, by which `filter` waits until `past` has its plane.
        """
        self.kept: dict[str, Plane] = {
            "luma": luma,
            "source luma": source.luma,
            "source chroma": source.chroma,
        }
        self._past, self._motion = past, motion if weight > 0 else None
        self._turn = turn
        if self._motion is None:
            return
        self._flow = np.ascontiguousarray(np.moveaxis(self._motion.flow, 2, 0))
        # This plane is filtered like the others, so it shows all the error that their history has gathered.
        before = self._warp(past["luma"])
        error = cv.subtract(before, luma)
        fine, broad = np.abs(error), np.abs(wide_blur(error, 3))
        worst = cv.dilate(np.maximum(fine / _MISMATCH[0], broad / _MISMATCH[1]), None)
        # What moves is resampled in each frame and loses sharpness, so its history is kept shorter.
        speed = np.abs(self._flow).sum(0)
        limit = resize_linear(weight * (1 - 0.12 * np.minimum(speed / 2, 1)), luma.shape)
        self._weight = limit * np.maximum(1 - worst * worst, 0)
        if self._motion.entered is not None:
            self._weight *= 1 - resize(self._motion.entered, luma.shape)
        if "source luma" in past:  # optional in a restored state
            previous = Planes(self._warp(past["source luma"]), self._warp(past["source chroma"]))
            self._weight *= 1 - resize(find_plane_changes(source, previous), luma.shape)
        self.kept["luma"] = blend(luma, before, self._weight)

    def filter(self, name: str, plane: Plane, factor: float = 1.0) -> Plane:
        """A plane of any size, blended with its history. Neither it nor the result may be modified later.

        Args:
            factor: on the weight of the history.
        """
        with self._turn.in_order(name):
            if self._motion is not None:
                plane = blend(plane, self._warp(self._past[name]), self._weight, factor)
            self.kept[name] = plane
        return plane

    def _warp(self, plane: Plane) -> Plane:
        return FlowSampler(self._flow, plane.shape[-2:]).cubic(plane)


def _detail(grey: Grey) -> Plane:
    """1 where an image has more structure than its noise, and 0 where it is plain."""
    calm = gaussian_blur(grey.astype(np.float32), 1.3)
    slopes = cv.blur(sobel_magnitude(calm), (9, 9))
    noise = min(float(np.quantile(slopes[::4, ::4], 0.05)), 5.0)
    return np.asarray(smoothstep(slopes, 1.5 + 1.7 * noise, 6 + 2.5 * noise))


def _camera(motion: PlaneMotion, flow: Plane, detail: Plane) -> tuple[Plane, list[float]]:
    """The part of a flow that the camera causes, on a coarse grid, [h, w, 2], and its mean translation."""
    height, width = detail.shape
    if min(height, width) <= 24:
        return np.zeros((1, 1, 2), np.float32), [0.0, 0.0]
    size = -(-height // 8), -(-width // 8)
    camera = motion.camera_flow(size) * (width, height)
    residual = resize(flow, size) - camera
    misfit = np.abs(residual).sum(2)
    support = resize(detail, size) * (misfit < 0.2 + 0.5 * np.abs(camera).sum(2))
    weights = support[..., None] / (support.sum() + 1e-3)
    # The refined flow corrects the shift, whose errors would add up in a rigid pattern.
    inliers = (support / (1 + (misfit / 0.05) ** 2))[..., None]
    camera += (residual * inliers).sum((0, 1)) / (inliers.sum() + 1e-3)
    pan = (camera * weights).sum((0, 1))
    rest = camera - pan  # zoom, roll and perspective
    pan, rest = (part * _significance(np.sqrt((part * part * weights).sum())) for part in (pan, rest))
    # Only the scenery at the frame's edges tells a moving camera from a person who sways before a plain wall.
    edges = np.concatenate([support[1], support[-2], support[:, 1], support[:, -2]])
    trust = smoothstep(edges.mean(), 0.15, 0.3)
    return np.asarray((pan + rest) * trust, np.float32), (pan * trust).tolist()


def _significance(speed: Plane) -> Plane:
    return smoothstep(speed, *_STILL_PX)
