"""The network of model versions 2 and 3 (see `network`), and its form without torch.

There, NumPy paints the small pictures, and OpenVINO runs the convolutions.
"""

from __future__ import annotations

from typing import Any

import cv2
import numpy as np

from scenivid.imaging.filters import to_uint8
from scenivid.imaging.ramps import smoothstep
from scenivid.pixels import PlanarImage, pad_planes
from scenivid.styles.colour_lut import Array
from scenivid.styles.families import Family
from scenivid.styles.legacy.redraw.look import paint_small
from scenivid.styles.legacy.redraw.shape import (
    AROUND,
    EDGE,
    FAINT,
    FULL,
    NARROW,
    SHRUNK,
    STRONG,
    WEAK,
    WIDE,
    RedrawParams,
)
from scenivid.styles.legacy.sequential import convolution
from scenivid.styles.openvino_stylizer import CompiledNetwork, OpenVinoStylizer

MOST = 2.0
"""The network finds shapes at a quarter of the frame's size, so small frames are enlarged, by up to this."""
_RISE = np.asarray(smoothstep(np.linspace(0, 1, 256), 0, 1), np.float32)
"""`smoothstep` for numbers of 8 bits: looked up, it takes a third of the time, and no eye sees the steps."""

_INNER = slice(EDGE * SHRUNK, -EDGE * SHRUNK)
"""The frame within the enlarged small picture, in rows and columns."""


class CompiledRedraw(CompiledNetwork):
    """Runs `redraw_graph`."""

    def paint(self, rgb: PlanarImage, cut: bool, state: object) -> tuple[PlanarImage, None]:
        height, width = self._size
        rgb = pad_planes(rgb, SHRUNK)
        rows, columns = rgb.shape[1] // SHRUNK, rgb.shape[2] // SHRUNK
        seen = [cv2.resize(plane, (columns, rows), interpolation=cv2.INTER_AREA) for plane in rgb]
        wide = np.stack([cv2.copyMakeBorder(plane, *(EDGE,) * 4, cv2.BORDER_REPLICATE) for plane in seen])
        small = paint_small(wide, self._params.look)
        drawn = self._infer(small)[0][EDGE:-EDGE, EDGE:-EDGE]
        painted = np.empty((4, rows * SHRUNK, columns * SHRUNK), np.float32)
        flat = painted[:3]
        # Four pixels side by side move as one number of 16 bytes, in a third of the time.
        four = drawn.view(np.complex128).reshape(rows, columns, 3, SHRUNK)
        flat.view(np.complex128).reshape(3, rows, SHRUNK, columns)[:] = four.transpose(2, 0, 3, 1)
        for plane, coarse in zip(flat, small, strict=True):
            enlarged = cv2.resize(coarse, None, fx=SHRUNK, fy=SHRUNK)
            cv2.add(plane, enlarged[_INNER, _INNER], dst=plane)
        lost = _luma(rgb) - _luma(flat)
        lost -= cv2.resize(cv2.resize(lost, (columns, rows), interpolation=cv2.INTER_AREA), lost.shape[::-1])
        shares = np.maximum(self._params.look.fine * _RISE, self._params.detail)
        flat += lost * _looked_up(shares, _blurred(np.abs(lost), *AROUND), WEAK, STRONG)
        np.clip(flat, 0, 1, out=flat)
        painted[3] = _lines(_luma(flat))
        return np.ascontiguousarray(painted[:, :height, :width]), None


def _lines(luma: Array) -> Array:
    """The dark sides of edges."""
    return _looked_up(_RISE, _blurred(luma, *WIDE) - _blurred(luma, *NARROW), FAINT, FULL)


def _looked_up(table: Array, value: Array, low: float, high: float) -> Array:
    """Its first entry for values up to `low`, its last from `high` on."""
    gain = 255 / (high - low)
    return np.asarray(cv2.LUT(to_uint8(value, gain, -low * gain), table), np.float32)


def _blurred(plane: Array, sigma: float, reach: int) -> Array:
    blurred = cv2.GaussianBlur(plane, (2 * reach + 1,) * 2, sigma, borderType=cv2.BORDER_REPLICATE)
    return np.asarray(blurred, np.float32)


def _luma(rgb: Array) -> Array:
    luma = cv2.addWeighted(rgb[0], 0.299, rgb[1], 0.587, 0)
    return np.asarray(cv2.scaleAdd(rgb[2], 0.114, luma), np.float32)


def redraw_graph(model: OpenVinoStylizer, size: tuple[int, int]) -> Any:
    """An openvino.Model: small pictures, [1, 3, h, w], to what is added to them enlarged, [1, h, w, 48] in
    the order of `pixel_shuffle`. Added in the graph, it would have to be put into another order first.
    """
    import openvino
    from openvino import opset13 as op

    rows, columns = (-(-side // SHRUNK) + 2 * EDGE for side in size)
    small = y = op.parameter([1, 3, rows, columns], np.float32, name="small")
    kernels = model.params.kernels()
    for number, shape in enumerate(kernels):
        depthwise = shape[1] == 1
        y = convolution(y, model, number, relu=number < len(kernels) - 1 and not depthwise)
    return openvino.Model([op.transpose(y, np.array([0, 2, 3, 1]))], [small], "redraw")


class _Graph(OpenVinoStylizer):
    params_type, graph, compiled_type = RedrawParams, redraw_graph, CompiledRedraw
    faster_in_int8 = True


def _network(params: Any) -> Any:
    from scenivid.styles.legacy.redraw.network import Redraw

    return Redraw(RedrawParams(**params))


FAMILY = Family(_network, _Graph.load, enlarge=MOST)
