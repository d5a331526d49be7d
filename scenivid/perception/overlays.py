"""Finds burnt-in captions, emoji and logos, and filmed print. weights/overlay_matte.md is the model card."""

from __future__ import annotations

import math
import threading
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.machine.compiled_models import compile_cached, identify_model
from scenivid.machine.cores import Threads
from scenivid.machine.openvino_import import cpu_settings, has_bf16, import_openvino
from scenivid.perception import overlay_layers, segmenter
from scenivid.perception.overlay_layers import LEVELS, PRINT_STRIDE, find_overlays, find_print
from scenivid.perception.recall import recall_probabilities
from scenivid.perception.segmenter import Graph, Image, read_weights, require_openvino
from scenivid.perception.segmenter_network import SegmenterOperations

if TYPE_CHECKING:
    import torch

WEIGHTS = Path(__file__).parents[1] / "weights" / "overlay_matte.safetensors"
_LARGEST_AREA = 960 * 540
"""Pixels up to which a frame is examined at its own size."""
_MID_GREY = 127.5


@dataclass(frozen=True, eq=False)
class Lettering:
    """The network's probabilities for an image."""

    overlays: Image
    """That a pixel is part of an overlay, [h, w]."""
    printed: Image
    """That it lies in a line of text, filmed or not. This plane covers the image at an eighth of its size."""


OverlayNetwork = Callable[[Image], Lettering]
"""Takes sRGB in 0..1, [3, h, w] of any size."""


def network_size(height: int, width: int) -> tuple[int, int]:
    """The height and width at which a frame is examined. A frame is never enlarged."""
    scale = min(math.sqrt(_LARGEST_AREA / (height * width)), 1)
    return max(round(scale * height), 1), max(round(scale * width), 1)


@cache
def overlay_network(allow_bf16: bool = False) -> OverlayNetwork:
    """The network on the CPU. Deterministic, one thread per call; calls may be concurrent.

    Args:
        allow_bf16: compute in bf16 instead of float32 if the processor has it, which saves a third.

    Raises:
        DependencyError: OpenVINO isn't installed or doesn't load.
        CheckpointError: the weights are missing or damaged.
    """
    network = CompiledOverlayNetwork(WEIGHTS, allow_bf16)

    def examine(rgb: Image) -> Lettering:
        name, pixels = f"{network.identity} {rgb.shape}", _pad_and_quantize(rgb)
        return Lettering(*recall_probabilities(name, pixels, lambda: [*vars(network(rgb)).values()]))

    return examine


def cuda_overlay_network(device: torch.device | str) -> OverlayNetwork:
    """The same network on a GPU. It isn't kept, so its memory is freed with the run."""
    from scenivid.perception.segmenter_tensors import CudaNetwork

    network = CudaNetwork(WEIGHTS, device)

    def layers(op: SegmenterOperations, pixels: torch.Tensor) -> Any:
        outputs = _predict(op, pixels / _MID_GREY - 1)
        return op.concatenate([one.reshape(1, -1, *outputs[1].shape[2:]) for one in outputs])  # one download

    def examine(rgb: Image) -> Lettering:
        pixels = _pad_and_quantize(rgb)
        planes = network.run(layers, pixels)
        return _unpack(planes[:-1].reshape(4, pixels.shape[1] // 2, -1), planes[-1], rgb)

    return examine


class CompiledOverlayNetwork:
    """An `OverlayNetwork` that runs these weights with OpenVINO. It keeps the buffers of the latest size."""

    def __init__(self, weights: Path, allow_bf16: bool = False) -> None:
        require_openvino("Keeping captions")
        self._allow_bf16 = allow_bf16
        self._arrays = read_weights(weights)
        sources = (Path(one) for one in (__file__, overlay_layers.__file__, segmenter.__file__))
        self.identity = identify_model([weights, *sources], allow_bf16)
        """Names all that determines a result, besides the image."""
        self._requests: dict[tuple[int, int], Any] = {}
        self._lock = threading.Lock()

    def __call__(self, rgb: Image) -> Lettering:
        pixels = _pad_and_quantize(rgb)
        size = pixels.shape[1], pixels.shape[2]
        with self._lock:
            if size not in self._requests:
                self._requests = {size: self._compile(size).create_infer_request()}
            outputs = self._requests[size].infer([pixels[None]], share_outputs=True)
            return _unpack(outputs[0][0], outputs[1][0, 0], rgb)

    def _compile(self, size: tuple[int, int]) -> Any:
        def build() -> Any:
            openvino = import_openvino()
            op, graph = openvino.opset13, Graph(self._arrays)
            pixels = op.parameter([1, 3, *size], np.uint8)
            scaled = op.convert(pixels, np.float32) / op.constant(np.float32(_MID_GREY))
            return openvino.Model(_predict(graph, graph.offset(scaled, -1)), [pixels], "overlays")

        settings = cpu_settings(bf16=self._allow_bf16 and has_bf16(), threads=Threads(1, 1, 1))
        return compile_cached(build, settings, [], self.identity, size)


def _predict(op: SegmenterOperations, image: Any) -> list[Any]:
    blocks, features = find_overlays(op, image)
    return [op.sigmoid(blocks), op.sigmoid(find_print(op, *features))]


def _pad_and_quantize(rgb: Image) -> NDArray[np.uint8]:
    """The network's input. Eight bits take a quarter of the memory, and are what it was trained on."""
    _, h, w = rgb.shape
    padding = 0, -h % LEVELS[-1], 0, -w % LEVELS[-1]
    planes = (cv2.convertScaleAbs(plane, alpha=255) for plane in rgb)
    return np.stack([cv2.copyMakeBorder(plane, *padding, cv2.BORDER_REPLICATE) for plane in planes])


def _unpack(blocks: Image, printed: Image, rgb: Image) -> Lettering:
    """Interleave the four planes of `find_overlays`, and remove the padding from both outputs."""
    _, h, w = rgb.shape
    joined = np.empty((h, w), np.float32)
    for (row, column), plane in zip(np.ndindex(2, 2), blocks, strict=True):
        pixels = joined[row::2, column::2]
        pixels[:] = plane[: pixels.shape[0], : pixels.shape[1]]
    rows, columns = (max(round(side / PRINT_STRIDE), 1) for side in (h, w))
    return Lettering(joined, printed[:rows, :columns].copy())
