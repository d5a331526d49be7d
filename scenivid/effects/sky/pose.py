"""The camera as the sky sees it: rotation and zoom, without translation, because the sky is at infinity.

Image coordinates have their origin at the centre of the frame, x to the right and y down, in units of the
frame's long side. The sky's canvas has the units of the shot's first frame and its origin on the horizon. It
is flat where the first frame looks, and continues as a cylinder around the viewer.
"""

from __future__ import annotations

import math
from dataclasses import dataclass
from functools import cached_property

import numpy as np
from numpy.typing import NDArray

Points = NDArray[np.float64]
"""Coordinates along the first axis, [2 or 3, ...]."""
FLAT = 0.65
"""Distance from the first frame's centre within which the canvas is flat."""
_DETAIL_UP_TO = math.radians(62)
"""Elevation from which detail fades out, because the cylinder is pinched at the zenith."""
_PLAIN_FROM = math.radians(80)
"""Elevation at which it is gone."""


@dataclass(frozen=True)
class CameraPose:
    """The camera relative to the first frame of the shot.

    Pan and tilt are arc lengths rather than angles. They stay meaningful as the focal length goes to
    infinity, which describes a crop that slides over a still image.
    """

    pan: float = 0.0
    """Rotation to the right; it keeps growing past a full turn."""
    tilt: float = 0.0
    """Rotation upwards."""
    roll: float = 0.0
    """Rotation about the optical axis, in radians."""
    zoom: float = 0.0
    """Natural logarithm of the magnification."""
    wide: float = 1.0
    """The inverse square of the first frame's focal length, in which perspective is nearly linear."""
    horizon: float = 0.0
    """The y of the horizon in the first frame."""

    def rays(self, points: Points) -> Points:
        """Directions in the world (y down, z ahead at first) of image points, [2, n] to [3, n]."""
        local = np.vstack([points * (self._curvature / math.exp(self.zoom)), np.ones_like(points[:1])])
        return np.asarray(np.einsum("ji,jn->in", self._rotation, local))

    def project(self, rays: Points) -> Points:
        """The inverse of `rays`."""
        local = np.einsum("ij,jn->in", self._rotation, rays)
        return np.asarray(local[:2] / np.maximum(local[2], 1e-6) * (math.exp(self.zoom) / self._curvature))

    @property
    def turn(self) -> int:
        """Length of a full turn on the canvas, rounded so that a whole number of cloud groups fits."""
        return round(2 * (FLAT + (math.pi - math.atan(FLAT * self._curvature)) / self._curvature))

    def on_canvas(self, points: Points) -> tuple[Points, Points]:
        """Canvas coordinates of image points, [2, n], and how much detail the sky shows there, 0..1, [n]."""
        curvature = self._curvature
        pitch = math.atan(self._curvature * self.horizon)
        x, y, z = self.rays(points)
        heading = curvature * self.pan
        azimuth = heading + (np.arctan2(x, z) - heading + math.pi) % math.tau - math.pi
        turns = np.round(azimuth / math.tau)
        azimuth = azimuth - math.tau * turns
        elevation = np.arctan2(-y, np.hypot(x, z))
        reach = math.atan(FLAT * curvature)
        around = np.clip(azimuth, -reach, reach)
        up = np.clip(elevation, pitch - reach, pitch + reach)
        ray = np.stack([np.sin(around) * np.cos(up), -np.sin(up), np.cos(around) * np.cos(up)])
        across, down = CameraPose(wide=self.wide, horizon=self.horizon).project(ray)
        across += (np.abs(azimuth - around) / (math.pi - reach)) * (np.sign(azimuth) * self.turn / 2 - across)
        down -= (elevation - up) / curvature + self.horizon
        detail = np.clip((_PLAIN_FROM - np.abs(elevation)) / (_PLAIN_FROM - _DETAIL_UP_TO), 0, 1)
        return np.stack([across + self.turn * turns, down]), detail

    @property
    def _curvature(self) -> float:
        return math.sqrt(self.wide)

    @cached_property
    def _rotation(self) -> Points:
        """From the world to the camera."""
        yaw = self._curvature * self.pan
        pitch = math.atan(self._curvature * self.horizon) + self._curvature * self.tilt
        (cy, sy), (cp, sp), (cr, sr) = (
            (math.cos(angle), math.sin(angle)) for angle in (yaw, pitch, self.roll)
        )
        right = np.array([cy, 0, -sy])
        down = np.array([sp * sy, cp, sp * cy])
        return np.array([cr * right + sr * down, cr * down - sr * right, [cp * sy, -sp, cp * cy]])


def image_points(pixels: Points, size: tuple[int, ...]) -> Points:
    """Pixel coordinates (x, y), [2, n], of an image of `size` (height, width) as image coordinates."""
    return np.asarray((pixels + 0.5 - np.array([[size[1]], [size[0]]]) / 2) / max(size[:2]))
