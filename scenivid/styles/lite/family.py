"""The network of model version 1 and of `scenivid train lite` (see `network`), and its form without torch.

The OpenVINO graph takes the frame extended by `BORDER`, and `_lay_on` removes the border: each costs a copy
outside the graph, but a slow node inside it. All its tensors are channels-last, and are not concatenated or
reordered on the way, since each such node costs as much as a convolution.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from importlib import import_module
from typing import Any

import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.jit.kernels import clamp, kernel, lerp
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import halve
from scenivid.imaging.rows import resized_row, resizer
from scenivid.machine.cores import Threads
from scenivid.machine.openvino_import import import_openvino
from scenivid.pixels import PlanarImage, pad_planes
from scenivid.styles.colour_lut import Array
from scenivid.styles.families import Family
from scenivid.styles.interface import Stylizer
from scenivid.styles.lite.brush import EVEN, offset_of, places_of, sigma, taps_of
from scenivid.styles.lite.shape import (
    BORDER,
    MULTIPLE,
    SLOPE,
    LiteParams,
    apply_dial,
    receptive_radius,
)
from scenivid.styles.openvino_stylizer import CompiledNetwork, OpenVinoStylizer, convolve, upsample
from scenivid.styles.tiling import MIN_TILE, TileBox, round_up, windows

_Tiles = Sequence[tuple[TileBox, TileBox]]
"""Boxes of the extended frame, each with the window that the network runs on."""
_ALIKE = 51 * MULTIPLE
"""Pixels in a line from which on OpenVINO adds up bfloat16 in one and the same order. Where a convolution of
stride 2 gives 50 in a line or fewer, its kernel is another; the last such convolution gives a sixteenth."""
_ENLARGED = np.array([[0.25, 0.75, 0], [0, 0.75, 0.25]])
"""How each of two pixels comes from three of a line that is half as long."""
_TILE = 16
"""Channels that a matrix multiplication takes at once: fewer cost as much."""
_CHANNELS_FIRST = np.array([0, 3, 1, 2])
_CHANNELS_LAST = np.array([0, 2, 3, 1])


class _Graph(OpenVinoStylizer):
    params_type = LiteParams

    def apply_strength(self) -> None:
        names = [name for name, _, _, _ in self.params.convolutions()]
        self.arrays = apply_dial(self.arrays, names, float(self.strength))

    def compile(self, size: tuple[int, int], threads: Threads, tile: int | None = None) -> Stylizer:
        """Tiles are wider where the window around one would be narrower than both the frame and `_ALIKE`."""
        height, width = (round_up(side, MULTIPLE) + 2 * BORDER for side in size)
        reach = round_up(receptive_radius(self.params), MULTIPLE)
        side = max(height, width, MIN_TILE) if tile is None else tile
        tiles = list(windows(height, width, side, reach, MULTIPLE, _ALIKE))
        network = self.compile_graph(_GraphBuilder(self, tiles[0][1].shape).build(), threads)
        return CompiledLite(self, size, network, tiles)


class CompiledLite(CompiledNetwork):
    """Runs the graph on the extended frame, window by window."""

    def __init__(self, model: _Graph, size: tuple[int, int], network: Any, tiles: _Tiles) -> None:
        """`network` is compiled for the shape that all the windows of `tiles` have."""
        super().__init__(model, size, network)
        self._windows, self._short = tiles, model.precision == "bf16"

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
    calm = even * np.sqrt(even)  # to the power of 1.5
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


class _GraphBuilder:
    """Builds the nodes of `network.Lite`, up to its last convolutions, which are merged into one."""

    def __init__(self, model: OpenVinoStylizer, size: tuple[int, int]) -> None:
        """`size` is H and W, multiples of `MULTIPLE`."""
        self._op = import_openvino().opset13
        self._params, self._arrays, self._size = model.params, model.arrays, size
        self._short = model.precision == "bf16"
        """Whether the graph takes bytes and returns bfloat16; else float32 in [0, 1], and float32."""
        self._strides = {name: stride for name, _, _, stride in model.params.convolutions()}

    def build(self) -> Any:
        """An openvino.Model from RGB, two pixels at once, [1, H, W/2, 6], to [1, H/2, W/2, C] for `_lay_on`.

        A network with a tone map has the result of `_dab` as a second input, [1, 3, H/2 + 2, W/2 + 2]: at
        half the size, with one repeated pixel on each side.
        """
        op, (height, width) = self._op, self._size
        inputs = [op.parameter([1, height, width // 2, 6], np.uint8 if self._short else np.float32)]
        if self._params.tone:
            inputs.append(op.parameter([1, 3, height // 2 + 2, width // 2 + 2], np.float32))
        result = self._forward(*inputs)
        if self._short:
            result = op.convert(result, "bf16")
        return import_openvino().Model([result], inputs, "lite")

    def _forward(self, image: Any, base: Any = None) -> Any:
        op, params = self._op, self._params
        image = op.transpose(op.convert(image, "f32"), _CHANNELS_FIRST)
        quarter = self._act(self._seen(image, "stem", 2))
        quarter = self._blocks(quarter, "encode4", [1] * params.encode_blocks[0])
        eighth = self._blocks(self._conv(quarter, "down8"), "encode8", [1] * params.encode_blocks[1])
        deep = self._blocks(self._conv(eighth, "down16"), "middle", params.middle_dilations)
        y = op.add(eighth, upsample(self._conv(deep, "up8")))
        y = self._blocks(y, "decode8", [1] * params.decode_blocks[1])
        y = op.add(quarter, upsample(self._conv(y, "up4")))
        y = self._blocks(y, "decode4", [1] * params.decode_blocks[0])
        return op.transpose(self._end(self._spread(y), image, base), _CHANNELS_LAST)

    def _end(self, y: Any, image: Any, base: Any) -> Any:
        """The last layers. Colours of the map of tones are further channels beside those of `head`, left as
        they are by its activation: adding zeros costs less than putting channels beside each other."""
        op, head = self._op, self._params.head
        weight, bias = (
            np.concatenate([self._arrays[f"out.{kind}"], self._arrays[f"cover.{kind}"]])
            for kind in ("weight", "bias")
        )
        if base is None:
            y = self._act(op.add(self._conv(y, "head", 1), self._seen(image, "glance", 1)))
            return convolve(y, weight, bias, 1, 1)
        count = -(-(head + 3) // _TILE) * _TILE
        seen = op.add(self._seen(image, "glance", 1, (0, count)), self._tone(base, (head, count)))
        y = op.add(self._conv(y, "head", 1, places=(0, count)), seen)
        slopes = np.full(count, SLOPE, np.float32)
        slopes[head : head + 3] = 1
        wide = np.zeros((len(bias), count, 3, 3), np.float32)
        wide[:, :head], wide[:, head : head + 3] = weight, _enlarging(len(bias))
        return convolve(op.prelu(y, op.constant(slopes)), wide, bias, 1, 1)

    def _tone(self, base: Any, places: tuple[int, int]) -> Any:
        """The map of tones at half the size; its first weights enlarge what it reads."""
        block = self._arrays["tone.0.weight"]
        around = np.einsum("oiyx,yv,xw->oivw", block, _ENLARGED, _ENLARGED).astype(np.float32)
        tone = self._act(convolve(base, around, self._arrays["tone.0.bias"], 1, 0))
        return self._conv(self._act(self._conv(tone, "tone.2")), "tone.4", places=places)

    def _conv(
        self, x: Any, name: str, pad: int = 0, dilation: int = 1, places: tuple[int, int] | None = None
    ) -> Any:
        """`places`: where among how many channels its own begin; the others are 0."""
        weight, bias = (_placed(self._arrays[f"{name}.{kind}"], places) for kind in ("weight", "bias"))
        return convolve(x, weight, bias, self._strides[name], pad, dilation)

    def _seen(self, image: Any, name: str, pad: int, places: tuple[int, int] | None = None) -> Any:
        """A convolution of the image, two of whose pixels are read as one."""
        op, stride = self._op, self._strides[name]
        weight, bias = (_placed(self._arrays[f"{name}.{kind}"], places) for kind in ("weight", "bias"))
        before = -(-pad // 2)
        kernel = _paired(weight * np.float32(1 / 255 if self._short else 1), 2 * before - pad)
        after = kernel.shape[3] - before - stride // 2
        strides, begin, end = [stride, stride // 2], [pad, before], [pad, after]
        y = op.convolution(image, op.constant(kernel), strides, begin, end, [1, 1])
        return op.add(y, op.constant(bias.reshape(1, -1, 1, 1)))

    def _spread(self, y: Any) -> Any:
        """`up2` and its pixel shuffle: of the four pixels of a block, two lie beside each other already."""
        op, head, (height, width) = self._op, self._params.head, self._size
        weight, bias = (
            self._arrays[f"up2.{kind}"].reshape(head, 4, -1).swapaxes(0, 1) for kind in ("weight", "bias")
        )
        y = self._act(convolve(y, weight.reshape(4 * head, -1, 1, 1), bias.reshape(-1), 1, 0))
        y = op.transpose(y, _CHANNELS_LAST)
        blocks = op.reshape(y, np.array([height // 4, width // 4, 2, 2 * head]), False)
        rows = op.transpose(blocks, np.array([0, 2, 1, 3]))
        spread = op.reshape(rows, np.array([1, height // 2, width // 2, head]), False)
        return op.transpose(spread, _CHANNELS_FIRST)

    def _blocks(self, x: Any, name: str, dilations: Sequence[int]) -> Any:
        for index, dilation in enumerate(dilations):
            inner = self._act(self._conv(x, f"{name}.{index}.first", dilation, dilation))
            x = self._op.add(x, self._conv(inner, f"{name}.{index}.second", 1))
        return x

    def _act(self, x: Any) -> Any:
        return self._op.prelu(x, self._op.constant(np.array([SLOPE], np.float32)))


def _placed(array: Array, places: tuple[int, int] | None) -> Array:
    """Weights or bias with zeros for channels before and after: its first place, and how many there are."""
    if places is None:
        return array
    first, count = places
    placed = np.zeros((count, *array.shape[1:]), np.float32)
    placed[first : first + len(array)] = array
    return placed


def _paired(weight: Array, skipped: int) -> Array:
    """[out, 3, k, k] for an image two of whose pixels are one, the first `skipped` columns earlier."""
    out, colours, rows, columns = weight.shape
    pairs = -(-(skipped + columns) // 2)
    wide = np.zeros((out, colours, rows, 2 * pairs), np.float32)
    wide[..., skipped : skipped + columns] = weight
    turned = wide.reshape(out, colours, rows, pairs, 2).transpose(0, 4, 1, 2, 3)
    return np.ascontiguousarray(turned).reshape(out, 2 * colours, rows, pairs)


def _enlarging(places: int) -> Array:
    """Weights by which three colours of half the size become the first 12 of `places`: 2×2 pixels of each."""
    weight = np.zeros((places, 3, 3, 3), np.float32)
    for colour in range(3):
        weight[4 * colour : 4 * colour + 4, colour] = np.kron(_ENLARGED, _ENLARGED).reshape(4, 3, 3)
    return weight


def _network(params: Any) -> Any:
    from scenivid.styles.lite.network import Lite

    if len(params.get("widths", ())) == 4:  # the first release's, which has no line field
        legacy = import_module("scenivid.styles.legacy.old_lite")
        return legacy.OldLite(legacy.OldLiteParams(**params))
    return Lite(LiteParams(**params))


FAMILY = Family(_network, _Graph.load)
