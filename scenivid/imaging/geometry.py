"""Small geometric tools: views into a frame, affine maps, curves and signed distances."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cache
from typing import Any

import cv2
import numpy as np
from numpy.typing import ArrayLike, NDArray

from scenivid.imaging.canvas import Box, Canvas
from scenivid.imaging.planes import cv
from scenivid.imaging.resampling import resize

Array = NDArray[Any]


@dataclass(frozen=True, eq=False)
class View:
    """A grid of pixels laid over a frame. In both, whole coordinates are the centres of pixels."""

    matrix: Array
    """Affine map from the grid's (x, y) to the frame's, [2, 3]."""
    size: tuple[int, int]
    """Height and width of the grid."""

    @classmethod
    def square(cls, centre: Array, side: float, pixels: int, roll: float = 0.0, mirror: bool = False) -> View:
        """A square of `side` frame pixels around `centre`, turned by `roll` radians."""
        linear = rotation(roll) * side / pixels * [-1 if mirror else 1, 1]
        return cls(np.column_stack([linear, centre - linear.sum(1) * (pixels - 1) / 2]), (pixels, pixels))

    @classmethod
    def over(cls, box: ArrayLike, size: tuple[int, int]) -> View:
        """An upright grid of this height and width that covers a box exactly."""
        corner, end = np.asarray(box, float).reshape(2, 2)
        steps = (end - corner) / size[::-1]
        return cls(np.column_stack([np.diag(steps), corner + steps / 2 - 0.5]), size)

    @property
    def scale(self) -> float:
        """Frame pixels per grid pixel."""
        (a, b, _), (c, d, _) = self.matrix.tolist()
        return float(abs(a * d - b * c) ** 0.5)

    def then(self, matrix: Array) -> View:
        """The same grid over the frame to which `matrix` maps the present one."""
        return View(compose(matrix, self.matrix), self.size)

    def to_frame(self, fractions: Array) -> Array:
        """Frame coordinates of points [n, 2] that are given as fractions of the grid's width and height."""
        return map_points(self.matrix, fractions * self.size[::-1] - 0.5)

    def box(self, size: tuple[int, int]) -> Box | None:
        """The part of a frame of this height and width that the grid covers, if any."""
        return bounds(self.to_frame(np.array([[0, 0], [1, 0], [0, 1], [1, 1]])), size, 2)

    def read(self, canvas: Canvas, border: int = cv2.BORDER_REPLICATE) -> Array:
        """The frame sampled on the grid without aliasing, float32 RGB."""
        return self._sample(canvas.read, canvas.size, border, (*self.size, 3))

    def read_luma(self, canvas: Canvas) -> Array:
        """The frame's luma, sampled as by `read`."""

        def region(box: Box, size: tuple[int, int]) -> Array:
            return resize(canvas.luma[box[1] : box[3], box[0] : box[2]], size)

        return self._sample(region, canvas.size, cv2.BORDER_REPLICATE, self.size).clip(0, 1)

    def _sample(
        self,
        region: Callable[[Box, tuple[int, int]], Array],
        frame: tuple[int, int],
        border: int,
        shape: tuple[int, ...],
    ) -> Array:
        if (box := self.box(frame)) is None:
            return np.zeros(shape, np.float32)
        # Reducing by a whole factor, from a multiple of it, is fast and doesn't shimmer when the box moves.
        factor = max(1, min(int(self.scale + 0.3), box[2] - box[0], box[3] - box[1]))
        factor -= factor % 2 * (factor > 2)  # halving is much faster than other factors
        left = box[0] - box[0] % factor
        top = box[1] - box[1] % factor
        width = (box[2] - left) // factor
        height = (box[3] - top) // factor
        image = region((left, top, left + width * factor, top + height * factor), (height, width))
        matrix = self.matrix / factor
        matrix[:, 2] += (0.5 - np.array([left, top])) / factor - 0.5
        return warp_affine(image, matrix, self.size, border)


def warp_affine(
    image: Array, matrix: Array, size: tuple[int, ...], border: int = cv2.BORDER_REPLICATE
) -> Array:
    """An image of `size` (height, width) whose pixel p is `image` at `matrix` · p."""
    flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
    return np.asarray(cv.warpAffine(image, matrix, size[::-1], flags=flags, borderMode=border))


def map_points(matrix: Array, points: ArrayLike) -> Array:
    """Points [..., 2] under an affine map [2, 3]."""
    array = np.asarray(points)
    if array.ndim == 2 and array.size and array.dtype == np.float64:  # NumPy is slow along an axis of two
        return np.asarray(cv.transform(array[None], matrix)[0])
    return np.asarray(array @ matrix[:, :2].T + matrix[:, 2])


def compose(outer: Array, inner: Array) -> Array:
    """The affine map that applies `inner` first."""
    (a, b, x), (c, d, y) = outer.tolist()  # faster than NumPy at this size
    (e, f, u), (g, h, v) = inner.tolist()
    top = a * e + b * g, a * f + b * h, a * u + b * v + x
    bottom = c * e + d * g, c * f + d * h, c * u + d * v + y
    return np.array((top, bottom), float)


def invert(matrix: Array) -> Array:
    """The inverse of an affine map."""
    return np.asarray(cv.invertAffineTransform(matrix))


def rotation(angle: float) -> Array:
    """The matrix that turns the x axis towards the y axis."""
    return np.array([[np.cos(angle), -np.sin(angle)], [np.sin(angle), np.cos(angle)]])


def bounds(points: Array, size: tuple[int, int], margin: int = 0) -> Box | None:
    """The pixels of an image of `size` that surround the points; None if there are none."""
    left, top = points.min(0).tolist()
    right, bottom = points.max(0).tolist()
    x0 = max(int(left) - margin, 0)
    y0 = max(int(top) - margin, 0)
    x1 = min(int(right) + 2 + margin, size[1])
    y1 = min(int(bottom) + 2 + margin, size[0])
    return (x0, y0, x1, y1) if x0 < x1 and y0 < y1 else None


def curve(points: ArrayLike) -> Array:
    """A smooth curve along a polygon, which keeps its ends."""
    controls = np.asarray(points, float)
    return np.asarray(_corner_cutting(len(controls)) @ controls)


@cache
def _corner_cutting(count: int) -> Array:
    """Three rounds of Chaikin's algorithm as a matrix."""
    weights = np.eye(count)
    for _ in range(3):
        here = weights[:-1]
        following = weights[1:]
        cut = np.stack([3 * here + following, here + 3 * following], 1).reshape(-1, count) / 4
        weights = np.vstack([weights[:1], cut[1:-1], weights[-1:]])
    return weights


def ellipse(centre: ArrayLike, width: float, height: float) -> Array:
    """The outline of an upright ellipse with these radii."""
    return np.asarray(centre + _CIRCLE * [width, height])


_CIRCLE = np.array([(np.cos(angle), np.sin(angle)) for angle in np.arange(40) * np.pi / 20])


def sample_at(image: Array, points: Array) -> Array:
    """An image at points [n, 2] or [m, n, 2], interpolated."""
    places = np.asarray(points, np.float32).reshape(-1, points.shape[-2], 2)
    values = cv.remap(image, places, None, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
    return np.asarray(values).reshape(*points.shape[:-1], *image.shape[2:])


def lerp(start: ArrayLike, end: ArrayLike, share: Array | float) -> Array:
    """As `imaging.jit.kernels.lerp`, but it also takes tuples of coordinates or colours; returns an array."""
    return np.asarray(np.add(start, share * np.subtract(end, start)))


def follow(old: ArrayLike, new: ArrayLike, slack: float) -> Array:
    """A dead band: changes within `slack` are ignored, and much larger ones are followed without lag."""
    return lerp(old, new, follow_share(abs(np.subtract(new, old)), slack))


def follow_share(change: Array, slack: float) -> Array:
    """The fraction of a change of this size that `follow` passes on (the non-negative garrote)."""
    return np.asarray(1 - (slack / np.maximum(change, slack)) ** 2)


def profile(values: Sequence[float], count: int) -> Array:
    """Evenly spaced values, interpolated for each point of a path, [count, 1]."""
    return np.asarray(np.interp(np.linspace(0, len(values) - 1, count), range(len(values)), values))[:, None]
