"""A Pyramid network (see `styles.pyramid.network`) without torch: in OpenVINO and OpenCV."""

from __future__ import annotations

import threading
from typing import Any

import cv2
import numpy as np

from scenivid.imaging.colour import Matrix, to_planes
from scenivid.imaging.oklab import exp
from scenivid.imaging.resampling import halve
from scenivid.pixels import PlanarImage, pad_planes
from scenivid.styles.card import ModelCard
from scenivid.styles.colour_lut import Array, apply_to_planes, bake_lut, lut_to_image, sample
from scenivid.styles.graph_weights import ArrayWeights
from scenivid.styles.int8 import quantize
from scenivid.styles.interface import Stylizer
from scenivid.styles.pyramid.filters import rescale
from scenivid.styles.pyramid.params import LEVELS, MAX_OFFSET, MID_GREY, MULTIPLE, PyramidParams, unet
from scenivid.styles.pyramid.patches import flatten_patches
from scenivid.styles.pyramid.shading import cel_shade

_BAND = 144 * 1280
"""Pixels that are finished at once, about."""
_AVX2 = 11
"""OpenCV's number for it, which has no name in Python."""


class CompiledPyramid(Stylizer):
    """The network for frames of one size; safe to call from several threads."""

    engine, stateless = "openvino", True

    def __init__(self, name: str, size: tuple[int, int], network: Any, params: PyramidParams) -> None:
        """Args:
        size: height and width of the frames.
        network: `pyramid_graph`, compiled for that size.
        """
        self.card = ModelCard(name, "pyramid")
        self._size, self._network = size, network
        self._kept, self._shading, self._patches = params.kept, params.shading, params.patches
        self._table = lut_to_image(bake_lut(params.look))
        self._plane_tables: dict[Matrix, Array] = {}
        self._local = threading.local()

    def paint(self, rgb: PlanarImage, cut: bool, state: object) -> tuple[PlanarImage, None]:
        return self._painted(rgb, self._table), None

    def paint_planes(self, rgb: PlanarImage, matrix: Matrix) -> tuple[PlanarImage, PlanarImage, PlanarImage]:
        """Planes are linear in RGB, so the table can hold them in its place."""
        if matrix not in self._plane_tables:
            *colours, spare = cv2.split(self._table)
            luma, chroma = to_planes(np.stack(colours), matrix, whole=True)
            self._plane_tables[matrix] = np.dstack([luma, *chroma, spare])
        luma, blue, red, line = self._painted(rgb, self._plane_tables[matrix])
        # Views would keep the full-size chroma in memory.
        return luma.copy(), np.stack([halve(blue), halve(red)]), line.copy()

    def _painted(self, rgb: PlanarImage, table: Array) -> Array:
        """The table's three channels, and the line."""
        height, width = self._size
        rgb = pad_planes(rgb, MULTIPLE)
        sizes = [rgb]
        for _ in range(LEVELS):
            sizes.append(rescale(sizes[-1], 0.5))
        fine, coarse = self._heads([rgb, *sizes[2:]])
        flat = sizes[3]
        for size, head in ((sizes[2], coarse), (sizes[1], fine)):
            flat = rescale(flat, 2)
            _lerp(flat, size, head[0])
            flat += head[1:4]
        fields = fine[4:]
        offset, shares = fields[:2], fields[3:5]
        offset.clip(-MAX_OFFSET, MAX_OFFSET, out=offset)
        offset *= 0.5  # in pixels of the half
        np.divide(1, 1 + exp(-shares.clip(-30, 30)), out=shares)
        share, ink = shares
        ink *= 1 - share
        if self._kept:
            share += self._kept * (1 - share)
        if self._shading:
            flat = cel_shade(flat, ink / np.square(1 + np.square(fields[5:])), self._shading)
        if self._patches:
            flat = flatten_patches(flat, self._patches)
        half, painted = cv2.merge([*flat, flat[0]]), np.empty((4, *rgb.shape[1:]), np.float32)
        step = 2 * max(1, _BAND // width // 2)
        for top in range(0, height, step):
            rows = slice(top, top + step)
            self._finish(painted[:, rows], rgb[:, rows], top, half, fields, table)
        return np.ascontiguousarray(painted[:, :height, :width])

    def _heads(self, pictures: list[Array]) -> list[Array]:
        """What `unet` says; overwritten by this thread's next call."""
        if not hasattr(self._local, "request"):
            self._local.request = self._network.create_infer_request()
        request = self._local.request
        for picture, tensor in zip(pictures, request.input_tensors, strict=True):
            seen = tensor.data[0]
            cv2.merge(list(picture), seen[1:-1, 1:-1])
            seen[[0, -1]] = seen[[1, -2]]
            seen[:, [0, -1]] = seen[:, [1, -2]]
            seen -= MID_GREY
        return [output[0] for output in request.infer(share_outputs=True).values()]

    def _finish(self, band: Array, frame: Array, top: int, half: Any, fields: Array, table: Array) -> None:
        """Fill the rows of the painting that begin at `top`.

        Args:
            frame: the same rows of the frame.
            half: the whole flat picture at half the size, [h, w, 4], for `sample`.
            fields: offset (x, y), side, share, ink and distance, [6, h, w].
        """
        _, rows, columns = band.shape
        x, y, side, share, ink, distance = _upsample_rows(fields, top, rows)
        side /= 1 + np.abs(side)
        x *= side
        x += np.arange(columns, dtype=np.float32) / 2 - 0.25
        y *= side
        y += np.arange(top, top + rows, dtype=np.float32)[:, None] / 2 - 0.25
        sample(half, x, y, band)
        flat = band[:3]
        _lerp(flat, frame, share)
        np.clip(flat, 0, 1, out=flat)
        apply_to_planes(table, band)
        distance *= distance
        distance += 1
        distance *= distance
        np.divide(ink, distance, out=band[3])


def _upsample_rows(planes: Array, top: int, rows: int) -> Array:
    """So many rows of the doubled planes, from `top` on."""
    first = max(top // 2 - 1, 0)
    doubled: Array = rescale(planes[:, first : (top + rows) // 2 + 1], 2)
    return doubled[:, top - 2 * first :][:, :rows]


def _lerp(planes: Array, towards: Array, share: Array) -> None:
    for plane, other in zip(planes, towards, strict=True):
        cv2.accumulateProduct(other - plane, share, plane)


def pyramid_graph(weights: ArrayWeights[PyramidParams], size: tuple[int, int], int8: bool = False) -> Any:
    """`unet` as an openvino.Model.

    Args:
        size: height and width of the frames.
        int8: whether the residual convolutions multiply whole numbers; needs `PyramidParams.spans`.
    """
    import openvino
    from openvino import opset13 as op

    blocks = list(weights.params.blocks())

    class Graph:
        relu, softsign = staticmethod(op.relu), staticmethod(op.softsign)

        def convolve(self, name: str, x: Any) -> Any:
            weight, bias = (weights.arrays[f"convolutions.{name}.{kind}"] for kind in ("weight", "bias"))
            kernel, pad = op.constant(weight), [int(name in blocks)] * 2
            if int8 and name in blocks:
                x, kernel = quantize(x, weight, weights.params.spans[blocks.index(name)])
            x = op.convolution(x, kernel, [2 - weight.shape[2] % 2] * 2, pad, pad, [1, 1])
            return x + op.constant(bias.reshape(1, -1, 1, 1))

        def enlarge(self, x: Any) -> Any:
            if not cv2.checkHardwareSupport(_AVX2):
                scales = np.full(2, 2, np.float32)
                return op.interpolate(x, scales, "linear_onnx", "scales", axes=np.array([2, 3]))
            # The same in half the time, where OpenVINO has a kernel for it.
            taps, border = np.array([0.25, 0.75, 0.75, 0.25], np.float32), np.array([0, 0, 1, 1])
            kernel = op.constant(np.tile(np.outer(taps, taps), (x.shape[1], 1, 1, 1, 1)))
            return op.group_convolution_backprop_data(
                op.pad(x, border, border, "edge"), kernel, [2, 2], pads_begin=[3, 3], pads_end=[3, 3]
            )

    padded = [-(-side // MULTIPLE) * MULTIPLE for side in size]
    pictures = [
        op.parameter([1, *(side // 2**level + 2 for side in padded), 3], np.float32)
        for level in (0, *range(2, LEVELS + 1))
    ]
    # Its convolutions want the channels last; OpenCV brings them there in a third of OpenVINO's time.
    seen = [op.transpose(picture, np.array([0, 3, 1, 2])) for picture in pictures]
    return openvino.Model(list(unet(Graph(), seen)), pictures, "pyramid")
