"""Runs a Pyramid network (see `styles.pyramid.network`) without PyTorch, in OpenVINO and OpenCV."""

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
from scenivid.styles.int8 import quantize
from scenivid.styles.interface import Stylizer
from scenivid.styles.openvino_stylizer import ArrayWeights
from scenivid.styles.pyramid.filters import rescale
from scenivid.styles.pyramid.params import LEVELS, MAX_OFFSET, MID_GREY, MULTIPLE, PyramidParams, unet
from scenivid.styles.pyramid.patches import flatten_patches
from scenivid.styles.pyramid.shading import cel_shade

_BAND = 144 * 1280
"""Approximate number of pixels in each band of rows that is post-processed at once."""
_AVX2 = 11
"""OpenCV's CPU_AVX2, which has no name in Python."""


class CompiledPyramid(Stylizer):
    """The network compiled for one frame size. It is thread-safe."""

    engine, stateless = "openvino", True

    def __init__(self, name: str, size: tuple[int, int], network: Any, params: PyramidParams) -> None:
        """`network` is the `pyramid_graph` compiled for `size`, the height and width of the frames."""
        self.card = ModelCard(name, "pyramid")
        self._size, self._network = size, network
        self._source_weight, self._shading, self._patches = params.kept, params.shading, params.patches
        self._lut = lut_to_image(bake_lut(params.look))
        self._plane_luts: dict[Matrix, Array] = {}
        self._local = threading.local()

    def paint(self, rgb: PlanarImage, cut: bool, state: object) -> tuple[PlanarImage, None]:
        return self._stylize(rgb, self._lut), None

    def paint_planes(self, rgb: PlanarImage, matrix: Matrix) -> tuple[PlanarImage, PlanarImage, PlanarImage]:
        """Luma and chroma are linear in RGB, so the conversion is baked into the LUT."""
        if matrix not in self._plane_luts:
            *colours, spare = cv2.split(self._lut)
            luma, chroma = to_planes(np.stack(colours), matrix, whole=True)
            self._plane_luts[matrix] = np.dstack([luma, *chroma, spare])
        luma, blue, red, line = self._stylize(rgb, self._plane_luts[matrix])
        # Views would keep the full-size chroma in memory.
        return luma.copy(), np.stack([halve(blue), halve(red)]), line.copy()

    def _stylize(self, rgb: PlanarImage, lut: Array) -> Array:
        """Stylize a frame. The result, [4, H, W], has the LUT's three output channels and the line field."""
        height, width = self._size
        rgb = pad_planes(rgb, MULTIPLE)
        levels = [rgb]
        for _ in range(LEVELS):
            levels.append(rescale(levels[-1], 0.5))
        fine, coarse = self._heads([rgb, *levels[2:]])
        flat = levels[3]
        for size, head in ((levels[2], coarse), (levels[1], fine)):
            flat = rescale(flat, 2)
            _lerp(flat, size, head[0])
            flat += head[1:4]
        fields = fine[4:]
        offset, weights = fields[:2], fields[3:5]
        offset.clip(-MAX_OFFSET, MAX_OFFSET, out=offset)
        offset *= 0.5  # in half-resolution pixels
        np.divide(1, 1 + exp(-weights.clip(-30, 30)), out=weights)
        detail, ink = weights
        ink *= 1 - detail
        if self._source_weight:
            detail += self._source_weight * (1 - detail)
        if self._shading:
            flat = cel_shade(flat, ink / np.square(1 + np.square(fields[5:])), self._shading)
        if self._patches:
            flat = flatten_patches(flat, self._patches)
        half, styled = cv2.merge([*flat, flat[0]]), np.empty((4, *rgb.shape[1:]), np.float32)
        step = 2 * max(1, _BAND // width // 2)
        for top in range(0, height, step):
            rows = slice(top, top + step)
            self._render_band(styled[:, rows], rgb[:, rows], top, half, fields, lut)
        return np.ascontiguousarray(styled[:, :height, :width])

    def _heads(self, images: list[Array]) -> list[Array]:
        """Run `unet` and return its outputs, which this thread's next call overwrites."""
        if not hasattr(self._local, "request"):
            self._local.request = self._network.create_infer_request()
        request = self._local.request
        for image, tensor in zip(images, request.input_tensors, strict=True):
            padded = tensor.data[0]
            cv2.merge(list(image), padded[1:-1, 1:-1])
            padded[[0, -1]] = padded[[1, -2]]
            padded[:, [0, -1]] = padded[:, [1, -2]]
            padded -= MID_GREY
        return [output[0] for output in request.infer(share_outputs=True).values()]

    def _render_band(self, band: Array, frame: Array, top: int, half: Any, fields: Array, lut: Array) -> None:
        """Render the band of output rows that begins at `top`.

        Args:
            frame: the same rows of the source frame.
            half: the complete flat image at half resolution, [h, w, 4], for `sample`.
            fields: offset (x, y), side, detail, ink and distance, [6, h, w].
        """
        _, rows, columns = band.shape
        x, y, side, detail, ink, distance = _upsample_rows(fields, top, rows)
        side /= 1 + np.abs(side)
        x *= side
        x += np.arange(columns, dtype=np.float32) / 2 - 0.25
        y *= side
        y += np.arange(top, top + rows, dtype=np.float32)[:, None] / 2 - 0.25
        sample(half, x, y, band)
        flat = band[:3]
        _lerp(flat, frame, detail)
        np.clip(flat, 0, 1, out=flat)
        apply_to_planes(lut, band)
        distance *= distance
        distance += 1
        distance *= distance
        np.divide(ink, distance, out=band[3])


def _upsample_rows(planes: Array, top: int, rows: int) -> Array:
    """Upsample by 2 only the `rows` output rows that begin at `top`."""
    first = max(top // 2 - 1, 0)
    upsampled: Array = rescale(planes[:, first : (top + rows) // 2 + 1], 2)
    return upsampled[:, top - 2 * first :][:, :rows]


def _lerp(planes: Array, targets: Array, weight: Array) -> None:
    for plane, target in zip(planes, targets, strict=True):
        cv2.accumulateProduct(target - plane, weight, plane)


def pyramid_graph(weights: ArrayWeights[PyramidParams], size: tuple[int, int], int8: bool = False) -> Any:
    """Build `unet` as an openvino.Model for frames of `size`; `int8` needs `PyramidParams.spans`."""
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
            # With AVX2, a transposed convolution gives the same result in half the time.
            taps, border = np.array([0.25, 0.75, 0.75, 0.25], np.float32), np.array([0, 0, 1, 1])
            kernel = op.constant(np.tile(np.outer(taps, taps), (x.shape[1], 1, 1, 1, 1)))
            return op.group_convolution_backprop_data(
                op.pad(x, border, border, "edge"), kernel, [2, 2], pads_begin=[3, 3], pads_end=[3, 3]
            )

    padded = [-(-side // MULTIPLE) * MULTIPLE for side in size]
    images = [
        op.parameter([1, *(side // 2**level + 2 for side in padded), 3], np.float32)
        for level in (0, *range(2, LEVELS + 1))
    ]
    # OpenVINO convolves channels-last data, and OpenCV interleaves it in a third of OpenVINO's time.
    inputs = [op.transpose(image, np.array([0, 3, 1, 2])) for image in images]
    return openvino.Model(list(unet(Graph(), inputs)), images, "pyramid")
