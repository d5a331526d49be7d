"""A frame at output resolution as float planes that layers read and draw on, whatever its pixel format."""

from __future__ import annotations

from dataclasses import dataclass
from math import prod

import cv2
import numpy as np
from numpy.typing import ArrayLike

from scenivid.imaging import colour
from scenivid.imaging.colour import RGB_MATRIX
from scenivid.imaging.jit.kernels import kernel, lerp
from scenivid.imaging.placement import mix, to_host, update
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import halve, resize
from scenivid.imaging.tensors import array_module, is_tensor
from scenivid.pixels import Clip, StoredClip

Box = tuple[int, int, int, int]
"""Left, top, right and bottom in pixels; right and bottom are exclusive."""


@dataclass(frozen=True, eq=False)
class Canvas:
    """One frame as luma and chroma planes, modified in place. Unmodified pixels keep their exact values.

    On CUDA, the planes are tensors of the same shapes. They serve `copy`, `read`, `mix` and `placement`.
    """

    luma: Plane
    """Nominally 0..1, [H, W]."""
    chroma: Plane
    """Cb and Cr, -0.5..0.5: [2, H, W], or [2, H/2, W/2] for 4:2:0 video."""
    matrix: colour.Matrix
    alpha: Plane | None = None
    """Opacity, [H, W], of a result that is written as a layer of its own: `mix` then makes it transparent."""

    @classmethod
    def of(cls, frame: Clip | StoredClip) -> Canvas:
        """Copy a clip of one frame."""
        if isinstance(frame, Clip):
            rgb = np.multiply(frame.array[0], 1 / np.iinfo(frame.array.dtype).max, dtype=np.float32)
            return cls(*colour.to_planes(np.ascontiguousarray(rgb), RGB_MATRIX, whole=True), RGB_MATRIX)
        luma_levels, chroma_levels = colour.levels(frame.layout.full_range)
        chroma = np.empty(frame.chroma.shape[1:], np.float32)
        for plane, out in zip(frame.chroma[0], chroma, strict=True):
            colour.to_values(plane, chroma_levels, out)
        return cls(colour.to_values(frame.luma[0], luma_levels), chroma, colour.MATRICES[frame.layout.matrix])

    def as_clip(self, like: Clip | StoredClip) -> Clip | StoredClip:
        """Round to a clip with the format, timestamp and opacity of the one this canvas was made from."""
        if isinstance(like, Clip):
            white = np.iinfo(like.array.dtype).max
            rgb = colour.to_rgb(self.luma, self.chroma, self.matrix, clamped=True)
            pixels = np.rint(np.multiply(rgb, white, out=rgb), out=rgb).astype(like.array.dtype)
            own = None if self.alpha is None else np.rint(self.alpha * white).astype(pixels.dtype)[None, None]
            return Clip(pixels[None], like.pts, like.durations, like.opacity if own is None else own)
        luma_levels, chroma_levels = colour.levels(like.layout.full_range)
        luma, chroma = np.empty(like.luma.shape, np.uint8), np.empty(like.chroma.shape, np.uint8)
        colour.to_bytes(self.luma, luma_levels, luma[0])
        for plane, out in zip(self.chroma, chroma[0], strict=True):
            colour.to_bytes(plane, chroma_levels, out)
        return StoredClip(luma, chroma, like.layout, like.pts, like.durations)

    @property
    def size(self) -> tuple[int, int]:
        """Height and width in pixels."""
        return self.luma.shape[0], self.luma.shape[1]

    @property
    def step(self) -> int:
        """Luma pixels per chroma pixel along each axis: 1 or 2."""
        return int(self.luma.shape[0] // self.chroma.shape[1])

    @property
    def is_on_host(self) -> bool:
        """Whether the planes are arrays."""
        return not is_tensor(self.luma)

    @property
    def from_rgb(self) -> Plane:
        """The matrix that maps RGB to this canvas's Y, Cb and Cr, [3, 3]."""
        return colour.conversions(self.matrix)[0]

    def planes_of(self, code: str) -> list[float]:
        """Y, Cb and Cr of a colour that is written as '#rrggbb'."""
        return [float(part) for part in self.from_rgb @ (np.array(list(bytes.fromhex(code[1:]))) / 255)]

    def copy(self) -> Canvas:
        """A canvas with arrays of its own."""
        luma, chroma = (array_module(one).asarray(one, copy=True) for one in (self.luma, self.chroma))
        return Canvas(luma, chroma, self.matrix)

    def to_host(self) -> Canvas:
        """The canvas as arrays. It is a copy only if the canvas is on a GPU."""
        return Canvas(to_host(self.luma), to_host(self.chroma), self.matrix, self.alpha)

    def with_square_pixels(self, pixel_aspect: float) -> Canvas:
        """The canvas at its displayed width. `pixel_aspect` is a pixel's width divided by its height."""
        size = self.size[0], max(1, round(self.size[1] * pixel_aspect))
        if size == self.size:
            return self
        luma, *chroma = (resize(plane, size) for plane in (self.luma, *self.chroma))
        return Canvas(luma, np.stack(chroma), self.matrix)

    def read(self, box: Box | None = None, size: tuple[int, int] | None = None) -> Plane:
        """A region as RGB in 0..1, [h, w, 3].

        Args:
            box: a non-empty region inside the frame; None for the whole frame.
            size: height and width to which the region is resized; None keeps its size.
        """
        left, top, right, bottom = box or (0, 0, self.size[1], self.size[0])
        x0, y0, x1, y1 = whole = self.aligned((left, top, right, bottom))
        luma, step = self.luma[top:bottom, left:right], self.step
        chroma = list(self.chroma[:, y0 // step : y1 // step, x0 // step : x1 // step])
        if whole != (left, top, right, bottom):
            inner = slice(top - y0, bottom - y0), slice(left - x0, right - x0)
            chroma = [resize(plane, (y1 - y0, x1 - x0))[inner] for plane in chroma]
        planes = cv.merge([to_host(resize(plane, size or luma.shape)) for plane in (luma, *chroma)])
        rgb: Plane = cv.transform(planes, colour.conversions(self.matrix)[1])
        return np.clip(rgb, 0, 1, out=rgb)

    def over(self, box: Box, rgb: Plane, alpha: Plane) -> None:
        """Composite an image over a region inside the frame.

        Args:
            rgb: float32 in 0..1, not premultiplied, [h, w, 3] of the box's size.
            alpha: float32 in 0..1, [h, w].
        """
        left, top, right, bottom = box
        x0, y0, x1, y1 = self.aligned(box)
        luma, *chroma = cv.split(cv.transform(rgb, self.from_rgb))
        region = self.luma[top:bottom, left:right]
        region += alpha * (luma - region)

        def sampled(plane: Plane) -> Plane:
            if self.step == 1:
                return plane
            padding = top - y0, y1 - bottom, left - x0, x1 - right
            return halve(cv.copyMakeBorder(plane, *padding, cv2.BORDER_CONSTANT, value=0))

        keep, step = 1 - sampled(alpha), self.step
        for plane, out in zip(chroma, self.chroma, strict=True):
            region = out[y0 // step : y1 // step, x0 // step : x1 // step]
            region *= keep
            region += sampled(plane * alpha)

    def tint(self, left: int, top: int, cover: Plane, opacity: float, matrix: ArrayLike) -> None:
        """Blend a region of whole chroma pixels towards an affine function of its own colour.

        Args:
            cover: the weight of the new colour, 0..1, for the pixels from `left` and `top` on, [h, w].
            matrix: a row for each of Y, Cb and Cr: the factor of its own value, that of Y, and a constant.
        """
        cover, rows = (np.ascontiguousarray(part, np.float32) for part in (cover, matrix))
        assert (
            min(left, top) >= 0 and top + len(cover) <= self.size[0] and left + cover.shape[1] <= self.size[1]
        )
        _tint(self.luma, self.chroma, left, top, cover, float(opacity), rows)

    def mix(self, other: Canvas, share: Plane | float) -> None:
        """Blend towards a canvas of the same format; `share` is 0..1, a number or [h, w] of any size."""
        weight = np.full((1, 1), share, np.float32) if isinstance(share, float) else share
        if self.alpha is not None:
            self.alpha[:] *= 1 - resize(weight, self.size)
            return
        for plane, target in zip((self.luma, *self.chroma), (other.luma, *other.chroma), strict=True):
            weight = resize(weight, plane.shape) if weight.size > prod(plane.shape) else weight
            update(mix, plane, target, weight)

    def aligned(self, box: Box) -> Box:
        """The smallest box that contains `box` and consists of whole chroma pixels."""
        left, top, right, bottom = box
        step = self.step
        return left - left % step, top - top % step, right + -right % step, bottom + -bottom % step


@kernel
def _tint(
    luma: Plane, chroma: Plane, left: int, top: int, cover: Plane, opacity: float, matrix: Plane
) -> None:
    step, (height, width) = len(luma) // chroma.shape[1], cover.shape
    shares, lights = np.empty(width, np.float32), np.empty(width, np.float32)
    for y in range(0, height - step + 1, step):
        upper, lower = luma[top + y, left:], luma[top + y + step - 1, left:]
        if step == 1:
            for x in range(width):
                shares[x], lights[x] = opacity * cover[y, x], upper[x]
        else:
            above, below = cover[y], cover[y + 1]
            for x in range(width // 2):
                shares[x] = (
                    0.25 * opacity * (above[2 * x] + above[2 * x + 1] + below[2 * x] + below[2 * x + 1])
                )
                lights[x] = 0.25 * (upper[2 * x] + upper[2 * x + 1] + lower[2 * x] + lower[2 * x + 1])
        for index in range(2):
            row = chroma[index, (top + y) // step, left // step :]
            own, of_luma, constant = matrix[index + 1, 0], matrix[index + 1, 1], matrix[index + 1, 2]
            for x in range(width // step):
                row[x] = lerp(row[x], own * row[x] + of_luma * lights[x] + constant, shares[x])
        own, constant = matrix[0, 0] + matrix[0, 1], matrix[0, 2]
        for line in range(y, y + step):
            row, weights = luma[top + line, left:], cover[line]
            for x in range(width):
                row[x] = lerp(row[x], own * row[x] + constant, opacity * weights[x])
