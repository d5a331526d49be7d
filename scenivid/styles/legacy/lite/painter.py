"""Paints frames with a Lite network in OpenVINO: the first editions, and what `scenivid train lite` makes.

The network takes a frame extended and channels last, and at half the size for its brush.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Any

import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import halve
from scenivid.imaging.rows import resized_row, resizer
from scenivid.machine.kernels import clamp, kernel, lerp
from scenivid.machine.openvino_import import Inference
from scenivid.pixels import PlanarImage, pad_planes
from scenivid.styles.card import ModelCard
from scenivid.styles.interface import Stylizer
from scenivid.styles.legacy.lite.brush import EVEN, offset_of, places_of, sigma, taps_of
from scenivid.styles.legacy.lite.shape import BORDER, MULTIPLE, LiteParams
from scenivid.styles.tiling import TileBox


class LitePainter(Stylizer):
    """The network for frames of one size; safe to call from several threads."""

    engine, stateless = "openvino", True

    def __init__(
        self,
        name: str,
        windows: Sequence[tuple[TileBox, TileBox]],
        network: Any,
        params: LiteParams,
        short: bool,
    ) -> None:
        """Args:
        windows: boxes of the extended frame, and what must be looked at for each; all of one shape.
        network: compiled for that shape.
        short: as `lite_graph` has it.
        """
        self.card = ModelCard(name, "lite")
        self._windows, self._infer, self._params, self._short = windows, Inference(network), params, short

    def paint(self, rgb: PlanarImage, cut: bool, state: object) -> tuple[PlanarImage, None]:
        planes = [_border(plane, BORDER) for plane in pad_planes(rgb, MULTIPLE)]
        image = cv.convertScaleAbs(cv.merge(planes), alpha=255) if self._short else cv.merge(planes)
        brush = self._params.brush
        base = (
            _dab([halve(plane) for plane in planes], brush) if brush else np.full((3, 1, 1), 0.5, np.float32)
        )
        around = np.stack([_border(plane, 1) for plane in base])
        if len(self._windows) == 1:
            raw = self._run(image, around, self._windows[0][1])
        else:
            raw = np.empty((len(image) // 2, image.shape[1] // 2, 4 * (4 + self._params.line)), np.float32)
            for box, window in self._windows:
                raw[_half(box)] = self._run(image, around, window)[_half(box.relative_to(window))]
        return _lay_on(raw, np.ascontiguousarray(rgb), base), None

    def _run(self, image: NDArray[Any], around: PlanarImage, window: TileBox) -> NDArray[Any]:
        """Run the graph on a window of the extended frame; this thread's next call overwrites the result."""
        pixels = image[window.top : window.bottom, window.left : window.right]
        inputs = [pixels.reshape(len(pixels), -1, 6)]
        if self._params.tone:
            rows, columns = _half(window)
            inputs.append(around[:, rows.start : rows.stop + 2, columns.start : columns.stop + 2])
        raw: NDArray[Any] = self._infer(*inputs)[0]
        if self._short:  # NumPy has no bfloat16, which is the upper half of a float32
            raw = np.left_shift(raw.view(np.uint16), 16, dtype=np.uint32).view(np.float32)
        return raw


def extended_size(size: tuple[int, int]) -> tuple[int, int]:
    """Height and width of a frame made a multiple of what the network takes, with its border around."""
    height, width = (-(-side // MULTIPLE) * MULTIPLE + 2 * BORDER for side in size)
    return height, width


def _dab(planes: Sequence[Plane], radius: int) -> PlanarImage:
    """As `brush.dabbed`, between halving and enlarging: three planes, [h, w], to [3, h, w]."""
    side, far = 2 * taps_of(radius) + 1, offset_of(radius)
    brushes = np.zeros((2 * far + 1, 2 * far + 1), np.float32)
    for dy, dx in places_of(radius):
        brushes[far + dy, far + dx] += 1
    blur = partial(cv.GaussianBlur, ksize=(side, side), sigmaX=sigma(radius), borderType=cv.BORDER_REPLICATE)
    gather = partial(cv.filter2D, ddepth=-1, kernel=brushes, borderType=cv.BORDER_REPLICATE)
    means = [blur(plane) for plane in planes]
    even = 1 / (1 + EVEN * blur(sum((plane - mean) ** 2 for plane, mean in zip(planes, means, strict=True))))
    calm = even * np.sqrt(even)  # to the power of HARDNESS
    total = np.maximum(gather(calm), 1e-6)
    return np.stack([gather(mean * calm) / total for mean in means])


@kernel
def _lay_on(raw: Plane, rgb: PlanarImage, base: PlanarImage) -> PlanarImage:
    """Paint over the frame, x + c · (b − x) + p. In the graph, every step of this would go through memory.

    Args:
        raw: [H/2, W/2, 4 · (colours, maybe line, cover)] for the extended frame: of each, a 2×2 block.
        rgb: x, [3, h, w].
        base: b for the extended frame, at any size.
    """
    _, height, width = rgb.shape
    rows, columns, count = len(raw), raw.shape[1], raw.shape[2] // 4 - 1
    out, bases = np.empty((count, height, width), np.float32), resizer(base, 2 * rows, 2 * columns)
    paint = np.empty((count + 1, 2 * columns), np.float32)
    for y in range(height):
        blocks, under = raw[(y + BORDER) // 2], resized_row(bases, y + BORDER)
        for index in range(count + 1):
            at = 4 * index + 2 * (y % 2)
            for x in range(columns):
                paint[index, 2 * x], paint[index, 2 * x + 1] = blocks[x, at], blocks[x, at + 1]
        for index in range(3):
            for x in range(width):
                cover = clamp(paint[count, x + BORDER], 0.0, 1.0)
                paint[index, x + BORDER] += lerp(rgb[index, y, x], under[index, x + BORDER], cover)
        for index in range(count):
            for x in range(width):
                out[index, y, x] = clamp(paint[index, x + BORDER], 0.0, 1.0)
    return out


def _border(plane: Plane, width: int) -> Plane:
    return np.asarray(cv.copyMakeBorder(plane, *(width,) * 4, cv.BORDER_REPLICATE))


def _half(box: TileBox) -> tuple[slice, slice]:
    """Its rows and columns at half the size."""
    return slice(box.top // 2, box.bottom // 2), slice(box.left // 2, box.right // 2)
