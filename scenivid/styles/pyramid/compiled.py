"""Runs a Pyramid network (see `styles.pyramid.network`) without PyTorch, in OpenVINO and kernels."""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING

import cv2
import numpy as np

from scenivid.imaging.colour import Matrix, to_planes
from scenivid.imaging.fields import rescale
from scenivid.imaging.jit.kernels import clamp, exp, kernel, lerp, lerp4
from scenivid.imaging.planes import half_size, is_finite
from scenivid.imaging.rows import resized_row, resizer, sample_position
from scenivid.pixels import PlanarImage, pad_planes
from scenivid.styles.colour_lut import Array, bake_lut_cached, look_up, pack_lut
from scenivid.styles.openvino_stylizer import CompiledNetwork, OpenVinoStylizer, convolve, upsample
from scenivid.styles.pyramid.params import LEVELS, MAX_OFFSET, MID_GREY, MULTIPLE, unet
from scenivid.styles.pyramid.patches import flatten_patches
from scenivid.styles.pyramid.shading import cel_shade
from scenivid.styles.tiling import round_up

if TYPE_CHECKING:
    from openvino import CompiledModel, Model, Node

_AVX2 = 11
"""OpenCV's CPU_AVX2, which has no name in Python."""


class CompiledPyramid(CompiledNetwork):
    """Runs `pyramid_graph`, and renders the frame from its outputs."""

    def __init__(self, model: OpenVinoStylizer, size: tuple[int, int], network: CompiledModel) -> None:
        super().__init__(model, size, network)
        self._lut = pack_lut(bake_lut_cached(model.params.look))
        self._plane_luts: dict[Matrix, Array] = {}
        self._local = threading.local()

    def paint(self, rgb: PlanarImage, cut: bool, state: object) -> tuple[PlanarImage, None]:
        out = np.empty((4, *self._size), np.float32)
        self._stylize(rgb, self._lut, out[0], out[1:3], out[3])
        return out, None

    def paint_planes(self, rgb: PlanarImage, matrix: Matrix) -> tuple[PlanarImage, PlanarImage, PlanarImage]:
        """Luma and chroma are linear in RGB, so the conversion is baked into the LUT."""
        if matrix not in self._plane_luts:
            luma, chroma = to_planes(
                np.ascontiguousarray(self._lut.reshape(1, -1, 4).T[:3]), matrix, whole=True
            )
            self._plane_luts[matrix] = np.hstack([luma, *chroma, luma]).ravel()
        luma, line = np.empty(self._size, np.float32), np.empty(self._size, np.float32)
        chroma = np.zeros((2, *half_size(*self._size)), np.float32)
        self._stylize(rgb, self._plane_luts[matrix], luma, chroma, line)
        return luma, chroma, line

    def _stylize(self, rgb: PlanarImage, lut: Array, first: Array, others: Array, line: Array) -> None:
        """Stylize a frame into the outputs of `_render`."""
        levels = [np.ascontiguousarray(pad_planes(rgb, MULTIPLE), np.float32)]
        for _ in range(LEVELS):
            levels.append(rescale(levels[-1], 0.5))
        fine, coarse = self._heads([levels[0], *levels[2:]])
        if not (is_finite(fine) and is_finite(coarse)):  # kernels would hide the failure
            first[:] = others[:] = line[:] = np.nan
            return
        flat = _mix(_mix(levels[3], levels[2], coarse), levels[1], fine)
        fields = fine[4:]
        _activate(fields.reshape(6, -1), float(self._params.kept))
        if self._params.shading:
            flat = cel_shade(flat, fields[4] / np.square(1 + np.square(fields[5:])), self._params.shading)
        if self._params.patches:
            flat = flatten_patches(flat, self._params.patches)
        _render(levels[0], cv2.merge([*flat, flat[0]]).ravel(), fields, lut, first, others, line)

    def _heads(self, images: list[Array]) -> list[Array]:
        """Run `unet` and return its outputs, which this thread's next call overwrites."""
        if not hasattr(self._local, "request"):
            self._local.request = self._network.create_infer_request()
        request = self._local.request
        for image, tensor in zip(images, request.input_tensors, strict=True):
            _interleave(image, tensor.data[0].reshape(len(image[0]) + 2, -1))
        return [output[0] for output in request.infer(share_outputs=True).values()]


@kernel
def _interleave(image: Array, out: Array) -> None:
    """Write [3, h, w] minus `MID_GREY` as channels-last rows with a repeated border, [h + 2, 3·(w + 2)]."""
    _, height, width = image.shape
    for y in range(height + 2):
        source, row = clamp(y - 1, 0, height - 1), out[y]
        for x in range(width):
            row[3 * x + 3] = image[0, source, x] - MID_GREY
            row[3 * x + 4] = image[1, source, x] - MID_GREY
            row[3 * x + 5] = image[2, source, x] - MID_GREY
        for channel in range(3):
            row[channel], row[channel - 3] = row[channel + 3], row[channel - 6]


@kernel
def _mix(coarse: Array, level: Array, head: Array) -> Array:
    """lerp(coarse ↑, level, gain) + shift, with the gain and the shift in the first four planes of `head`."""
    _, height, width = level.shape
    out, enlarged = np.empty((3, height, width), np.float32), resizer(coarse, height, width)
    for y in range(height):
        row = resized_row(enlarged, y)
        for c in range(3):
            for x in range(width):
                out[c, y, x] = lerp(row[c, x], level[c, y, x], head[0, y, x]) + head[c + 1, y, x]
    return out


@kernel
def _activate(fields: Array, source_weight: float) -> None:
    """Turn the network's offset (x, y), side, detail, ink and distance, [6, n], into those of `_render`."""
    for axis in range(2):
        for i in range(fields.shape[1]):
            fields[axis, i] = 0.5 * clamp(fields[axis, i], -MAX_OFFSET, MAX_OFFSET)  # in half-size pixels
    for i in range(fields.shape[1]):
        detail = 1.0 / (1.0 + exp(-fields[3, i]))
        fields[3, i], fields[4, i] = (
            lerp(detail, 1.0, source_weight),
            (1.0 - detail) / (1.0 + exp(-fields[4, i])),
        )


@kernel
def _render(
    frame: Array, half: Array, fields: Array, lut: Array, first: Array, others: Array, line: Array
) -> None:
    """Compute the last four formulas of `pyramid.network`.

    Args:
        frame: the padded source, [3, H, W].
        half: the flat image at half its size, with four interleaved channels and flattened.
        first, others: receive the LUT's outputs, [h, w] and [2, h, w]. If `others` has half the size,
            the means of 2×2 pixels are added to it.
    """
    (_, rows, columns), (height, width) = fields.shape, line.shape
    enlarged, corners = resizer(fields, 2 * rows, 2 * columns), np.empty(2 * columns, np.int32)
    shares, rgb = np.empty((3, 2 * columns), np.float32), np.empty((3, 2 * columns), np.float32)
    for y in range(height):
        field = resized_row(enlarged, y)
        for x in range(width):
            side = field[2, x] / (1.0 + abs(field[2, x]))
            left, shares[0, x] = sample_position(
                field[0, x] * side + 0.5 * np.float32(np.int32(x)) - 0.25, columns
            )
            top, shares[1, x] = sample_position(field[1, x] * side + 0.5 * np.float32(y) - 0.25, rows)
            corners[x] = 4 * (top * columns + left)
        for x in range(width):
            steps = (4, shares[0, x]), (4 * columns, shares[1, x])
            rgb[0, x], rgb[1, x], rgb[2, x], _ = lerp4(half, corners[x], steps)
        for c in range(3):
            for x in range(width):
                rgb[c, x] = lerp(rgb[c, x], frame[c, y, x], field[3, x])
        look_up(lut, rgb[0, :width], rgb[1, :width], rgb[2, :width], corners, shares)
        for x in range(width):
            spread = 1.0 + field[5, x] * field[5, x]
            first[y, x], line[y, x] = rgb[0, x], field[4, x] / (spread * spread)
        for c in range(2):
            if others.shape[1:] == line.shape:
                for x in range(width):
                    others[c, y, x] = rgb[c + 1, x]
                continue
            if width % 2:
                rgb[c + 1, width] = rgb[c + 1, width - 1]
            weight = 0.5 if y == height - 1 and height % 2 else 0.25
            for x in range(others.shape[2]):
                others[c, y // 2, x] += weight * (rgb[c + 1, 2 * x] + rgb[c + 1, 2 * x + 1])


def pyramid_graph(model: OpenVinoStylizer, size: tuple[int, int]) -> Model:
    """Build `unet` as an openvino.Model for frames of `size`."""
    import openvino
    from openvino import opset13 as op

    blocks = list(model.params.blocks())
    spans = dict(zip(blocks, model.params.spans, strict=True)) if model.precision == "int8" else {}

    class Graph:
        relu, softsign = staticmethod(op.relu), staticmethod(op.softsign)

        def convolve(self, name: str, x: Node) -> Node:
            weight, bias = (model.arrays[f"convolutions.{name}.{kind}"] for kind in ("weight", "bias"))
            stride, pad = 2 - weight.shape[2] % 2, int(name in blocks)
            return convolve(x, weight, bias, stride, pad, span=spans.get(name))

        def enlarge(self, x: Node) -> Node:
            if model.precision == "bf16" or not cv2.checkHardwareSupport(_AVX2):
                return upsample(x)
            # With AVX2, a transposed convolution gives the same result faster. In bf16 it is far slower.
            taps, border = np.array([0.25, 0.75, 0.75, 0.25], np.float32), np.array([0, 0, 1, 1])
            kernel = op.constant(np.tile(np.outer(taps, taps), (x.shape[1], 1, 1, 1, 1)))
            return op.group_convolution_backprop_data(
                op.pad(x, border, border, "edge"), kernel, [2, 2], pads_begin=[3, 3], pads_end=[3, 3]
            )

    padded = [round_up(side, MULTIPLE) for side in size]
    images = [
        op.parameter([1, *(side // 2**level + 2 for side in padded), 3], np.float32)
        for level in (0, *range(2, LEVELS + 1))
    ]
    # OpenVINO convolves channels-last data, and OpenCV interleaves it in a third of OpenVINO's time.
    inputs = [op.transpose(image, np.array([0, 3, 1, 2])) for image in images]
    return openvino.Model(list(unet(Graph(), inputs)), images, "pyramid")
